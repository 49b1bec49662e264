"""Everything that the windows and the logs say about random activity is true. `GLASSRAFT_SEEDS` runs more seeds."""

import inspect
import os
import sys
from collections.abc import Callable, Iterator, Sequence
from functools import cache

import pytest

from glassraft.events import EventRecord, records
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.narration.node_log_statements import CustomCommandApplied
from glassraft.narration.node_records import DeclarationChanged, StartFailed
from glassraft.narration.replication_records import NoQuorumReturned
from glassraft.narration.statement import Statement
from glassraft.narration.worker_log_statements import (
    WorkerClaimed,
    WorkerRejected,
    WorkerReported,
    WorkerRequestFailed,
    WorkerStarted,
    WorkerStopped,
)
from tests.support.sampling import mostly_lengthy, mostly_thorough
from tests.truth import wording
from tests.truth.registry import CHECKS, check_counts, checked_statements
from tests.truth.runs import check_seed, choose_setting
from tests.truth.scenarios import SCENARIOS, SCRIPTS, SCRIPTS_WITHOUT_FRAME_CHECKS

SEEDS = int(os.environ.get("GLASSRAFT_SEEDS", "12"))
QUICK_SEEDS = 4
QUICK_SCENARIOS = (*SCRIPTS, *SCRIPTS_WITHOUT_FRAME_CHECKS, "by hand", "awaited leader")

NOT_COMPARED = {
    CustomCommandApplied: "the simulator proposes only built-in commands",
    DeclarationChanged: "only the RPC service proposes declarations, and these runs do not use that service",
    StartFailed: "only the entry point of a real process writes it",
    NoQuorumReturned: "only the RPC service logs this response, and the simulator does not run that service",
    **dict.fromkeys(
        (WorkerStarted, WorkerStopped, WorkerClaimed, WorkerReported, WorkerRejected, WorkerRequestFailed),
        "only a real worker writes it; tests/worker/test_log_file.py compares it with a queue's responses",
    ),
}
"""The kinds of statement that the simulator cannot produce."""


@cache
def run_once(run: Callable[..., None], *arguments: int) -> set[type[Statement]]:
    """Return the kinds of statement that pass their check in a run. A run that has passed is not repeated."""
    before = check_counts.copy()
    run(*arguments)
    return set(check_counts - before)


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    "seed", mostly_lengthy(range(SEEDS), *range(SEEDS)[:QUICK_SEEDS]), ids=lambda seed: f"{choose_setting(seed)}-{seed}"
)
def test_every_statement_is_true(seed: int) -> None:
    run_once(check_seed, seed)


@pytest.mark.sampled(4)
@pytest.mark.parametrize("name", mostly_lengthy(SCENARIOS, *QUICK_SCENARIOS))
def test_every_statement_of_a_scenario_is_true(name: str) -> None:
    run_once(SCENARIOS[name])


@pytest.mark.lengthy
@pytest.mark.parametrize("seed", mostly_thorough(range(SEEDS // 6)))
def test_every_statement_is_true_if_the_window_cannot_control_nodes(seed: int) -> None:
    check_seed(seed, "by hand")


def list_kinds(base: type[Statement] = Statement) -> Iterator[type[Statement]]:
    """Yield the product's concrete statements. `dataclass(slots=True)` leaves behind a class that no module has."""
    for kind in base.__subclasses__():
        is_current = getattr(sys.modules[kind.__module__], kind.__name__, None) is kind
        if is_current and kind.__module__.startswith("glassraft.") and not inspect.isabstract(kind):
            yield kind
        yield from list_kinds(kind)


def test_every_kind_of_statement_has_a_check_or_a_reason_for_none() -> None:
    assert set(list_kinds()) - CHECKS.keys() == NOT_COMPARED.keys()


@pytest.mark.lengthy
def test_every_kind_of_statement_with_a_check_is_compared_in_a_quick_seed_or_a_scenario() -> None:
    compared: set[type[Statement]] = set()
    for seed in range(QUICK_SEEDS):
        compared |= run_once(check_seed, seed)
    for scenario in SCENARIOS.values():
        compared |= run_once(scenario)
    assert [kind.__name__ for kind in CHECKS if kind not in compared] == []


def test_statements_are_worded_as_in_the_reviewed_examples(request: pytest.FixtureRequest) -> None:
    """With `--update-transcripts`, add the new wordings of the seeds that have run."""
    examples = wording.read_examples()
    if request.config.getoption("--update-transcripts"):
        examples = wording.add_examples(examples, checked_statements.values())
        wording.EXAMPLES_FILE.write_text(wording.format_examples(examples), "utf-8")
    expected = wording.EXAMPLES_FILE.read_text("utf-8").splitlines()
    assert wording.format_examples(examples).splitlines() == expected, "run --update-transcripts, and read the diff"


@pytest.mark.parametrize("example", ["RenamedStatement(node=1)", "StartFailed(renamed_field=1)"])
def test_outdated_example_is_reported_instead_of_dropped(example, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(wording, "EXAMPLES_FILE", tmp_path / "wordings.txt")
    wording.EXAMPLES_FILE.write_text(f"{example}\n    n1 failed.\n", "utf-8")
    with pytest.raises(AssertionError, match="update or delete this example"):
        wording.read_examples()


def test_playground_that_stops_before_the_commit_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    find_next_stop = PlaygroundDisplayState._find_next_stop

    def stop_before_commit(state: PlaygroundDisplayState, events: Sequence[EventRecord], first: int) -> int:
        end = find_next_stop(state, events, first)
        return end - 1 if end - first > 1 and isinstance(events[end - 1], records.Commit) else end

    monkeypatch.setattr(PlaygroundDisplayState, "_find_next_stop", stop_before_commit)
    with pytest.raises(AssertionError, match=r"a majority without a commit|is false"):
        check_seed(6, "playground")
