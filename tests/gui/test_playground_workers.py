"""Tests of the workers of a running playground, without a window."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing

import pytest

from glassraft.events import records
from glassraft.gui.controllers.playground import MAX_WORKERS, PlaygroundControlsWithWorkers
from glassraft.gui.controllers.playground_worker import choose_worker_commands
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.playground.playground import Playground
from glassraft.site.app.address import LinkError
from glassraft.site.app.playground_links import decode_steps, describe_script
from glassraft.site.app.script_limits import check_steps, create_playground

SETUP = "cluster 3 leader=n1 batch=1 heartbeat=0.25\nhold * -> *\nworkers w1 w2"


class Session:
    """A playground whose simulation and workers run as they do in a window."""

    def __init__(self, playground: Playground) -> None:
        self.playground = playground
        self.state = PlaygroundDisplayState(playground)
        self.controls = PlaygroundControlsWithWorkers(playground, lambda: self.state.model)

    def play_until(self, condition: Callable[[], object], limit_s: float = 20) -> float:
        """Let the simulation run until `condition` holds, and return the simulated seconds."""
        for tick in range(round(limit_s * 10) + 1):
            self.state.refresh()
            if condition():
                return tick / 10
            self.controls.submit_waiting_jobs()
            if commands := choose_worker_commands(self.playground.current, self.state.model):
                self.playground.run_without_delivering_messages(*commands)
            self.playground.play(100)
        raise AssertionError(self.playground.script_lines())

    def job_of(self, worker: str) -> str:
        return self.playground.current.workers[worker].job

    def has_succeeded(self, job: str) -> bool:
        return job in self.playground.current.job_results

    def list_events[T](self, kind: type[T]) -> list[T]:
        return [each for each in self.playground.events if isinstance(each, kind) and each.node == 1]


Start = Callable[..., Session]


@pytest.fixture
def start() -> Iterator[Start]:
    with ExitStack() as stack:
        yield lambda script=SETUP: Session(stack.enter_context(closing(Playground.from_script(script))))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("kind", "job", "last_payment"),
    [("payment", "payment1", (2, False)), ("idempotent_payment", "idempotent1", (1, True))],
)
def test_job_of_a_killed_worker_moves_and_pays_again_unless_idempotent(start: Start, kind, job, last_payment) -> None:
    session = start()
    session.controls.submit_sample_job(kind)
    session.play_until(lambda: session.list_events(records.Payment))
    session.controls.perform_worker_operation("kill", "w1")
    assert session.play_until(lambda: session.job_of("w2") == job) <= 3, "15 seconds on the screen"
    session.play_until(lambda: session.has_succeeded(job))
    assert [(each.count, each.skipped) for each in session.list_events(records.Payment)] == [(1, False), last_payment]


@pytest.mark.thorough
def test_resumed_worker_is_rejected_once_and_then_takes_another_job(start: Start) -> None:
    session = start()
    session.controls.submit_sample_jobs()
    session.play_until(lambda: session.job_of("w1"))
    session.controls.perform_worker_operation("pause", "w1")
    session.play_until(lambda: session.job_of("w2"))
    session.controls.perform_worker_operation("resume", "w1")
    session.controls.submit_sample_jobs()
    session.play_until(lambda: session.job_of("w1") == "b")
    assert [(each.job, each.worker, each.current_worker) for each in session.list_events(records.Rejected)] == [
        ("a", "w1", "w2")
    ]


@pytest.mark.thorough
@pytest.mark.parametrize("fault", ["crash n1", "cut n1", "pause n1"])
@pytest.mark.parametrize("after_ms", [100, 600])
def test_loss_of_the_leader_costs_no_lease(start: Start, fault: str, after_ms: int) -> None:
    session = start()
    session.controls.submit_sample_jobs()
    session.play_until(lambda: session.job_of("w1"))
    session.playground.play(after_ms)
    session.playground.run_step(fault)
    session.play_until(lambda: session.has_succeeded("a"))
    assert not any(isinstance(each, records.LeaseExpired) for each in session.playground.events)


@pytest.mark.thorough
def test_failing_job_waits_for_a_leader_and_succeeds_in_its_third_attempt(start: Start) -> None:
    session = start(SETUP.replace(" leader=n1", ""))
    session.controls.submit_sample_job("failing")
    session.play_until(lambda: session.has_succeeded("failing1"))
    assert session.state.model.metrics.jobs["failing1"].attempt == 3


@pytest.mark.thorough
def test_link_reproduces_a_burst_on_an_added_worker(start: Start) -> None:
    session = start()
    assert session.controls.add_worker() == "w3 was started"
    session.controls.submit_many_jobs()
    session.play_until(lambda: all(map(session.job_of, ("w1", "w2", "w3"))))
    session.controls.perform_worker_operation("kill", "w3")
    with closing(create_playground(decode_steps(describe_script(session.playground)[0]))) as other:
        assert (other.events, other.current.workers) == (session.playground.events, session.playground.current.workers)


@pytest.mark.thorough
def test_worker_of_an_earlier_release_finishes_its_job(start: Start) -> None:
    session = start("cluster 3 leader=n1\npropose n1 a\ntake worker n1 lease=10\nhold * -> *")
    session.play_until(lambda: session.has_succeeded("a"))
    assert list(session.playground.current.workers) == ["worker"]


def test_payment_without_a_number_in_a_saved_script_still_pays(start: Start) -> None:
    session = start(f"{SETUP}\npropose n1 payment")
    session.play_until(lambda: session.list_events(records.Payment))


def test_script_without_workers_gets_two_for_its_first_job(start: Start) -> None:
    session = start("cluster 3 leader=n1\npropose n1 a\nhold * -> *")
    session.play_until(lambda: session.playground.current.workers and session.job_of("w1") == "a")
    assert list(session.playground.current.workers) == ["w1", "w2"]


def test_lease_drains_between_events_and_stops_without_a_leader(start: Start) -> None:
    def play_and_measure(duration_ms: int) -> float:
        session.playground.play(duration_ms)
        session.state.refresh()
        model = session.state.model
        return model.workers.remaining_ms(model.workers.find_lease("a"), model.now)

    session = start(f"{SETUP}\npropose n1 a\nflow\ntake w1 n1\nflow")
    assert [play_and_measure(20) for _ in range(2)] == pytest.approx([1980, 1960], abs=1)
    session.playground.run_step("crash n1")
    assert play_and_measure(200) == pytest.approx(1960, abs=1)


def test_undo_revives_a_killed_worker(start: Start) -> None:
    session = start()
    session.controls.perform_worker_operation("kill", "w1")
    assert session.controls.can_perform_worker_operation("pause", "w1") == (False, "it is not running")
    session.playground.undo()
    assert session.controls.can_perform_worker_operation("restart", "w1") == (False, "it is already running")


def test_number_of_workers_is_limited(start: Start) -> None:
    session = start()
    while session.controls.can_perform_worker_operation("add", "")[0]:
        session.controls.add_worker()
    assert len(session.playground.current.workers) == MAX_WORKERS
    with pytest.raises(LinkError, match="51 workers"):
        check_steps(["cluster 3", *(f"workers w{number}" for number in range(51))])
