"""Tests that the sections of the documentation that are generated from the code are up to date.

After changing their source, run `python -m tests tests/docs --update-transcripts` and review the diff.
"""

import re
from collections.abc import Callable, Sequence
from dataclasses import asdict
from functools import partial
from itertools import groupby

import pytest

from glassraft.cli import exit_codes
from glassraft.cli.format.cluster import format_setting_value
from glassraft.gui.controllers.key_bindings import KEY_BINDINGS, KeyBinding
from glassraft.gui.windows.playground import PlaygroundWindow
from glassraft.jobqueue import states
from glassraft.jobqueue.commands.cluster_settings import DEFAULTS, SETTING_DESCRIPTIONS, SETTING_RANGES
from glassraft.lab import budgets
from glassraft.rpc.xmlrpc_faults import FAULT_KIND_BY_NAME
from glassraft.simulation.scenario.interpreter import format_command_help
from glassraft.simulation.scenario.transcript import regenerate_transcript
from tests.docs import api_reference, option_reference, performance_tables, wire_reference
from tests.support.scripts import ROOT

EXAMPLE_SCENARIO = """\
# §5.3: n3 misses an entry, so the new leader must find where n3's log ends.
cluster 3 leader=n1
quiet
cut n3
propose n1 a b
crash n1
restart n1
heal
show n1 n3
timeout n1
---
"""


def states_table() -> Sequence[str]:
    rows = [f"| {state} | {states.STATE_DESCRIPTIONS[state]} |" for state in states.STATES]
    return ["| State | Meaning |", "|---|---|", *rows]


def transitions_table() -> Sequence[str]:
    """Return the table, with one row for each run of consecutive events that have the same transitions."""
    rows = ["| Event | From → to |", "|---|---|"]
    for moves, events in groupby(states.TRANSITIONS, states.TRANSITIONS.__getitem__):
        sources: dict[str, list[str]] = {}
        for before, afters in moves.items():
            sources.setdefault(", ".join(afters) or "(deleted)", []).append(before or "(new)")
        shown = "; ".join(f"{', '.join(befores)} → {after}" for after, befores in sources.items())
        rows.append(f"| {', '.join(events).replace('_', ' ')} | {shown} |")
    return rows


def settings_table() -> Sequence[str]:
    rows = ["| Setting | Default | Minimum | Maximum | Meaning |", "|---|---|---|---|---|"]
    for name, default in asdict(DEFAULTS).items():
        shown = name.removesuffix("_ms")
        values = [
            format_setting_value(shown, value / 1_000 if name.endswith("_ms") else value)
            for value in (default, *SETTING_RANGES[name])
        ]
        rows.append(f"| `{shown}` | {' | '.join(values)} | {SETTING_DESCRIPTIONS[name]} |")
    return rows


def faults_table() -> Sequence[str]:
    kinds = sorted(FAULT_KIND_BY_NAME.values(), key=lambda each: each.code)
    rows = [f"| {each.code} | `{each.name}` | {each.meaning} | {each.detail} |" for each in kinds]
    return ["| Code | Name | Meaning | Details |", "|---|---|---|---|", *rows]


def budgets_table() -> Sequence[str]:
    count = budgets.BACKTRACKING_ENTRIES
    return [
        "| Situation | Budget |",
        "|---|---|",
        f"| Nothing fails for {budgets.STABLE_LEADER_S} s | no new term |",
        f"| No commands arrive | at most {budgets.MAX_IDLE_REQUESTS_PER_HEARTBEAT} requests per follower and "
        "heartbeat interval |",
        f"| Commands arrive one at a time | at most {budgets.MAX_REQUESTS_PER_COMMAND} further requests per follower "
        "and command |",
        f"| Commands arrive one at a time | each entry sent to each follower at most {budgets.MAX_SENDS_PER_ENTRY} "
        "times on average |",
        f"| A follower lacks {count} entries, or has {count} conflicting entries of one term | at most "
        f"{budgets.MAX_BACKTRACKING_PROBES} different values of `prev_log_index` rejected |",
    ]


def keys_table(title: str, keys: Sequence[KeyBinding]) -> Sequence[str]:
    return [f"| Key | {title} |", "|---|---|", *(f"| `{key.label}` | {key.description} |" for key in keys)]


def playground_keys_table() -> Sequence[str]:
    own_keys = [key for key in PlaygroundWindow.key_bindings if key not in KEY_BINDINGS]
    return keys_table("Action in a playground", own_keys)


def code_block(text: str) -> Sequence[str]:
    return ["```text", *text.splitlines(), "```"]


SECTION_GENERATORS: dict[tuple[str, str], Callable[[], Sequence[str]]] = {
    ("config.md", "keys"): option_reference.config_keys_table,
    ("reference/cli.md", "commands"): option_reference.commands_table,
    ("reference/options.md", "options"): option_reference.job_options_table,
    ("reference/options.md", "states"): states_table,
    ("reference/options.md", "transitions"): transitions_table,
    ("reference/options.md", "settings"): settings_table,
    ("reference/cli.md", "statuses"): lambda: code_block(exit_codes.HELP_EPILOG),
    **{
        ("reference/api.md", name): partial(api_reference.format_section, name)
        for name in api_reference.NAMES_BY_SECTION
    },
    ("reference/api.md", "django"): api_reference.format_django_section,
    ("../README.md", "scenarios"): performance_tables.readme_scenarios_table,
    ("../README.md", "figures"): performance_tables.readme_table,
    **{("performance.md", name): generate for name, generate in performance_tables.GENERATORS_BY_SECTION.items()},
    ("lab.md", "budgets"): budgets_table,
    ("reference/window.md", "keys"): lambda: keys_table("Action", KEY_BINDINGS),
    ("reference/window.md", "playground_keys"): playground_keys_table,
    ("wire.md", "faults"): faults_table,
    ("wire.md", "metrics"): wire_reference.metrics_table,
    **{("wire.md", name): partial(wire_reference.format_methods, name) for name in wire_reference.METHODS_BY_SECTION},
    ("scenarios.md", "scenario"): lambda: code_block(regenerate_transcript(EXAMPLE_SCENARIO)),
    ("scenarios.md", "commands"): lambda: code_block(format_command_help()),
}


@pytest.mark.parametrize("page", sorted({page for page, _ in SECTION_GENERATORS}))
def test_generated_sections_are_up_to_date(page: str, request: pytest.FixtureRequest) -> None:
    """One test handles all sections of a page, so that parallel updates cannot overwrite each other."""
    path = ROOT / "docs" / page
    regenerated = recorded = path.read_text(encoding="utf-8")
    for name in [name for each, name in SECTION_GENERATORS if each == page]:
        match = re.search(rf"<!-- {name}: .*? -->\n(.*?)<!-- /{name} -->", regenerated, re.DOTALL)
        assert match is not None, name
        section = "".join(f"{line}\n" for line in SECTION_GENERATORS[page, name]())
        regenerated = regenerated[: match.start(1)] + section + regenerated[match.end(1) :]
    if request.config.getoption("--update-transcripts"):
        path.write_text(regenerated, encoding="utf-8", newline="\n")
        return
    assert recorded.splitlines() == regenerated.splitlines(), (
        f"{path.name} no longer describes the code. After an intended change, this failure is harmless. Update the "
        "page: python -m tests tests/docs/test_generated_sections.py --update-transcripts"
    )
