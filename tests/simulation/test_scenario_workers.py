"""Tests of the scenario commands for workers' processes and payments."""

from contextlib import closing

import pytest

from glassraft.events import records
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import ScenarioError, run_transcript

SETUP = "cluster 3 leader=n1\nworkers w1 w2\npropose n1 invoice\ntake w1 n1\n"
HANDOVER = "wait 3\nheartbeat n1\ntake w2 n1\n"


def run(script: str) -> list[str]:
    return [line for block in run_transcript(script) for line in block.outcome]


def test_each_change_of_a_workers_process_is_an_event() -> None:
    script = SETUP + "pause w1\nresume w1\ncrash n1 n2 n3\ncrash w1 w2\nrestart n1 w1\ntake w2 n1\ntake w3 n1"
    with closing(Playground.from_script(script)) as playground:
        changes = [
            f"{each.kind} {each.worker}" for each in playground.events if isinstance(each, records.WorkerProcess)
        ]
    assert ", ".join(changes) == (
        "start w1, start w2, pause w1, resume w1, kill w1, kill w2, start w1, start w2, start w3"
    )


def test_report_of_a_resumed_worker_is_rejected_after_its_lease_expired() -> None:
    assert "n1 rejects w1's Complete, stale token" in run(f"{SETUP}pause w1\n{HANDOVER}resume w1\ncomplete w1 n1")


@pytest.mark.parametrize(
    ("option", "second"),
    [("", "w2 pays, the ledger has 2 payments"), ("idempotent=on", "w2 skips the payment, the ledger has 1 payment")],
)
def test_second_attempt_pays_again_unless_it_is_idempotent(option: str, second: str) -> None:
    transcript = run(f"{SETUP}pay w1 n1 {option}\ncrash w1\n{HANDOVER}pay w2 n1 {option}")
    assert [line for line in transcript if "ledger" in line] == ["w1 pays, the ledger has 1 payment", second]


def test_restarted_worker_does_not_get_the_response_to_an_earlier_claim() -> None:
    with pytest.raises(ScenarioError, match="w2 has not claimed a job"):
        run(f"{SETUP}propose n1 b\nhold * -> *\ntake w2 n1\ncrash w2\nrestart w2\nrelease\ncomplete w2 n1")


@pytest.mark.parametrize(
    ("lines", "error"),
    [
        ("workers w1", "there is already a worker w1"),
        ("workers n4", "'n4' cannot be the name of a worker"),
        ("restart w1", "cannot restart w1, because it is running"),
        ("crash w1\npause w1", "cannot pause w1, because it is killed"),
        ("pause w1\ncomplete w1 n1", "w1 is paused"),
        ("pause w2\ntake w2 n1", "w2 is paused"),
        ("pay w2 n1", "w2 has not claimed a job"),
        ("pay w1 n1\npay w1 n1", "already reached the payment"),
        ("pay w1 n1 twice=on", "unknown option 'twice'; choose from idempotent"),
    ],
)
def test_impossible_worker_command_is_rejected(lines: str, error: str) -> None:
    with pytest.raises(ScenarioError, match=error):
        run(SETUP + lines)
