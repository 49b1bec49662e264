"""Tests that the standard terms of the field lead to the right page.

The site's search ranks a match in a heading above one in the text, and a reader who lands on a section sees its first
sentence. Each term must therefore be in one of those two places.
"""

import re

import pytest

from tests.support.scripts import ROOT

TERMS_BY_PAGE = {
    "architecture.md": ["group commit", "log compaction"],
    "config.md": ["clock drift"],
    "correctness.md": ["deterministic simulation", "fault injection", "model checking", "mutation testing"],
    "guarantees.md": ["at-least-once", "backpressure", "clock skew", "network partition", "split brain"],
    "how-to/authentication.md": ["authentication", "permissions"],
    "how-to/backup.md": ["disaster recovery"],
    "how-to/deduplication.md": ["deduplication"],
    "how-to/deployment.md": ["bootstrap", "Docker"],
    "how-to/high-availability.md": ["failover", "high availability"],
    "how-to/hooks-and-tracing.md": ["middleware"],
    "how-to/idempotency.md": ["fencing token", "idempotent"],
    "how-to/membership.md": ["leadership transfer"],
    "how-to/monitoring.md": ["health check", "readiness"],
    "how-to/periodic-jobs.md": ["periodic", "recurring"],
    "how-to/rate-limits.md": ["rate limit", "tenant", "token bucket"],
    "how-to/retries.md": ["dead-letter", "exponential backoff"],
    "how-to/rolling-upgrade.md": ["rolling upgrade"],
    "how-to/submit-jobs.md": ["enqueue", "serialization"],
    "how-to/workers.md": ["concurrency", "graceful shutdown", "visibility timeout"],
    "performance.md": ["benchmark", "scaling"],
    "reference/options.md": ["timestamp"],
    "reference/cli.md": ["environment variable"],
}


def headings_with_first_sentences(page: str) -> list[str]:
    text = (ROOT / "docs" / page).read_text(encoding="utf-8")
    prose = re.sub(r"^```.*?^```|^ {4}[^\n]*", "", text, flags=re.DOTALL | re.MULTILINE)
    sections = re.split(r"^#+ ", prose, flags=re.MULTILINE)[1:]
    return [re.split(r"\. |\|", " ".join(section.split()))[0] for section in sections]


@pytest.mark.parametrize(("term", "page"), [(term, page) for page, terms in TERMS_BY_PAGE.items() for term in terms])
def test_term_is_in_a_heading_or_first_sentence(term: str, page: str) -> None:
    assert any(term.lower() in opening.lower() for opening in headings_with_first_sentences(page))
