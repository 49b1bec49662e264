"""Describes the simple view's summary and queue for screen readers."""

from collections.abc import Sequence
from typing import NamedTuple

from glassraft.gui.narration.job_cards import make_job_card
from glassraft.gui.playback.skipped_events import omit_outdated_entry
from glassraft.gui.scene import RenderContext
from glassraft.gui.scene.simple import simple_view

DESCRIBED_JOBS = 3


class SummaryText(NamedTuple):
    announcement: str = ""
    """The short text that is spoken whenever it changes."""
    lines: Sequence[str] = ()
    """The texts that the user can read at any time."""


def describe_summary(context: RenderContext) -> SummaryText:
    headline, explanation, steps, events, hint, note = simple_view.choose_statements(context)
    lines = [each.text for each in (headline, explanation, note, hint) if each is not None]
    lines += [f"Step {number}, {step.mark}: {step.text}" for number, step in enumerate(steps, 1)]
    lines += [f"Earlier: {event.text}" for event in events]
    cards = [make_job_card(context.model, job, None) for job in context.model.metrics.recent_jobs()[:DESCRIBED_JOBS]]
    lines += [f"{card.title}: {card.state} {card.owner_and_payments}".rstrip() for card in cards]
    skipped = context.view.skipped_events
    if skipped is not None:
        skipped = omit_outdated_entry(skipped, context.model)
    return SummaryText(context.view.notice or (skipped or headline).text, lines)
