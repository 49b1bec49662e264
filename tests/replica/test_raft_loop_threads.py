"""The threads that run the Raft loop: each input is processed once and in order, and the timer never spins."""

import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

import pytest

from glassraft.raft.messages import AppendEntries
from glassraft.replica import raft_loop_threads
from glassraft.replica.loop_inputs import (
    CommandApplied,
    CommandRequest,
    DeadlineReached,
    Input,
    InspectReplicaRequest,
    RequestNotServed,
)
from glassraft.replica.raft_loop_threads import (
    MAX_INPUTS_PER_ITERATION,
    MAX_ITERATIONS_ON_REQUEST_THREAD,
    RaftLoopDriver,
)
from tests.replica.fakes import FakeCompletion, MemoryDisk, RealClock, ReplicaHarness, success_reply
from tests.support.live_cluster import eventually

TIMEOUT_S = 20.0


class StubReplica:
    """A stand-in for a replica, whose iterations call the test's `on_iteration` callback."""

    def __init__(self) -> None:
        self.clock = RealClock()
        self.deadline = float("inf")
        self.batches: list[list[Any]] = []
        self.on_iteration: Callable[[list[Any]], None] = lambda inputs: None
        self.has_more = False
        self.stopping = False
        self.pending_proposals: dict[int, str] = {}
        self.running_thread: threading.Thread | None = None
        self.concurrent_reads = 0

    @property
    def commands_can_wait(self) -> bool:
        return bool(self.pending_proposals)

    @property
    def next_deadline(self) -> float:
        if self.running_thread not in (None, threading.current_thread()):
            self.concurrent_reads += 1
        return self.deadline

    def run_once(self, replica: object, inputs: list[Any]) -> bool:
        assert self.running_thread is None, "two turns at once"
        self.running_thread = threading.current_thread()
        try:
            self.batches.append(list(inputs))
            self.on_iteration(inputs)
            return self.has_more
        finally:
            self.running_thread = None

    @property
    def processed(self) -> list[Any]:
        """All processed inputs in order, except those from the timer."""
        return [item for batch in self.batches for item in batch if not isinstance(item, DeadlineReached)]


@pytest.fixture
def stub(monkeypatch: pytest.MonkeyPatch) -> StubReplica:
    made = StubReplica()
    monkeypatch.setattr(raft_loop_threads, "run_once", made.run_once)
    return made


@pytest.fixture
def driver(stub: StubReplica) -> Iterator[RaftLoopDriver]:
    """A running driver for the stub replica."""
    failures: list[BaseException] = []
    made = RaftLoopDriver(stub, failures.append)  # type: ignore[arg-type]
    made.failures = failures  # type: ignore[attr-defined]
    made.start()
    yield made
    stub.on_iteration = lambda inputs: None
    stub.has_more = False
    made.stop()


def as_input(name: object) -> Input:
    """Cast any object to an input. The stub replica accepts all types."""
    return name  # type: ignore[return-value]


def make_command(name: str) -> CommandRequest:
    """Return a command whose result is ignored."""
    return CommandRequest(name, "{}", FakeCompletion())


def run_concurrently(*targets: Callable[[], None]) -> None:
    """Run the functions concurrently, and wait for all of them to finish."""
    threads = [threading.Thread(target=target) for target in targets]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(TIMEOUT_S)
        assert not thread.is_alive(), "a thread waits for ever"


# Many threads


def test_idle_driver_processes_input_on_calling_thread(stub: StubReplica, driver: RaftLoopDriver) -> None:
    threads: list[threading.Thread] = []
    stub.on_iteration = lambda inputs: threads.append(threading.current_thread())
    threads.clear()
    driver.enqueue(as_input("x"))
    assert threads == [threading.current_thread()]
    assert stub.processed == ["x"]


def test_inputs_are_processed_once_and_in_order_per_thread(stub: StubReplica, driver: RaftLoopDriver) -> None:
    names, each = range(8), 400

    def make_producer(name: int) -> Callable[[], None]:
        return lambda: [driver.enqueue(as_input((name, n))) for n in range(each)] and None

    run_concurrently(*(make_producer(name) for name in names))
    eventually(lambda: len(stub.processed) == len(names) * each)
    by_thread = defaultdict(list)
    for name, n in stub.processed:
        by_thread[name].append(n)
    assert by_thread == {name: list(range(each)) for name in names}


def test_inputs_enqueued_during_iteration_form_next_batch(stub: StubReplica, driver: RaftLoopDriver) -> None:
    in_first, proceed = threading.Event(), threading.Event()

    def hold_the_first(inputs: list[Any]) -> None:
        if "first" in inputs:
            in_first.set()
            assert proceed.wait(TIMEOUT_S)

    stub.on_iteration = hold_the_first
    first = threading.Thread(target=driver.enqueue, args=(as_input("first"),))
    first.start()
    assert in_first.wait(TIMEOUT_S)
    for n in range(5):
        driver.enqueue(as_input(n))  # returns immediately, because another thread runs the loop
    proceed.set()
    first.join(TIMEOUT_S)
    assert [batch for batch in stub.batches if batch != [DeadlineReached()]] == [["first"], [0, 1, 2, 3, 4]]


def test_input_enqueued_by_loop_itself_is_processed_in_next_iteration(
    stub: StubReplica, driver: RaftLoopDriver
) -> None:
    stub.on_iteration = lambda inputs: driver.enqueue(as_input("inner")) if inputs == ["outer"] else None
    driver.enqueue(as_input("outer"))
    assert stub.processed == ["outer", "inner"]


def test_inputs_per_iteration_are_limited(stub: StubReplica, driver: RaftLoopDriver) -> None:
    def enqueue_many(inputs: list[Any]) -> None:
        if inputs == ["go"]:
            for n in range(MAX_INPUTS_PER_ITERATION + 10):
                driver.enqueue(as_input(n))

    stub.on_iteration = enqueue_many
    driver.enqueue(as_input("go"))
    sizes = [len(batch) for batch in stub.batches if batch != [DeadlineReached()]]
    assert max(sizes) == MAX_INPUTS_PER_ITERATION
    assert len(stub.processed) == MAX_INPUTS_PER_ITERATION + 11


def test_timer_thread_takes_over_after_iteration_limit(stub: StubReplica, driver: RaftLoopDriver) -> None:
    """Each iteration enqueues another input, so the caller would never return unless the timer thread took over."""
    caller = threading.current_thread()
    by_caller = by_others = 0
    enough = threading.Event()

    def enqueue_another(inputs: list[Any]) -> None:
        nonlocal by_caller, by_others
        if threading.current_thread() is caller:
            by_caller += 1
        else:
            by_others += 1
        if by_others < 50:
            driver.enqueue(as_input("next"))
        else:
            enough.set()

    stub.on_iteration = enqueue_another
    driver.enqueue(as_input("first"))
    assert by_caller <= MAX_ITERATIONS_ON_REQUEST_THREAD
    assert enough.wait(TIMEOUT_S), "nobody took over"


def test_timer_thread_takes_over_long_backlog(stub: StubReplica, driver: RaftLoopDriver) -> None:
    """An interrupted iteration leaves work to do even though no input arrives."""
    counted = Counter[str]()
    finished = threading.Event()

    def backlog(inputs: list[Any]) -> None:
        counted["me" if threading.current_thread() is threading.main_thread() else "others"] += 1
        stub.has_more = counted.total() < 40
        if not stub.has_more:
            finished.set()

    stub.has_more = True
    stub.on_iteration = backlog
    driver.enqueue(as_input("first"))
    assert finished.wait(TIMEOUT_S)
    assert counted["me"] <= MAX_ITERATIONS_ON_REQUEST_THREAD


# Batching of commands


def test_command_is_processed_immediately_if_none_is_pending(stub: StubReplica, driver: RaftLoopDriver) -> None:
    for name in ("a", "b"):
        driver.enqueue(make_command(name))
        assert stub.processed[-1].op == name


def test_commands_are_batched_while_proposals_are_pending(stub: StubReplica, driver: RaftLoopDriver) -> None:
    stub.pending_proposals = {1: "under way"}
    run_concurrently(*[lambda: driver.enqueue(make_command("x"))] * 3)
    assert stub.processed == []
    driver.enqueue(as_input("answer"))
    assert [len(batch) for batch in stub.batches if "answer" in batch] == [4]


def test_held_command_is_processed_when_pending_proposals_finish(stub: StubReplica, driver: RaftLoopDriver) -> None:
    """The next input, which would flush the command, may not arrive for a long time."""

    def end(inputs: list[Any]) -> None:
        if "answer" in inputs:
            driver.enqueue(make_command("x"))
            stub.pending_proposals = {}

    stub.pending_proposals = {1: "under way"}
    stub.on_iteration = end
    driver.enqueue(as_input("answer"))
    assert [type(item) for item in stub.processed] == [str, CommandRequest]


def test_batched_commands_share_one_sync_and_one_message() -> None:
    harness = ReplicaHarness()
    harness.become_leader()
    driver = RaftLoopDriver(harness.replica, print)
    driver.enqueue(harness.make_submit()[0])
    [request] = harness.network.pop_sent(AppendEntries, 2)
    harness.effects.clear()
    for _ in range(3):
        driver.enqueue(harness.make_submit()[0])
    assert harness.effects == []
    driver.enqueue(harness.incoming(success_reply(request)))
    assert [effect for effect in harness.effects if effect.startswith("save")] == ["save None [3, 4, 5]"]
    [request] = harness.network.pop_sent(AppendEntries, 2)
    assert [entry.index for entry in request.entries] == [3, 4, 5]


def test_command_is_not_held_if_links_are_slow() -> None:
    harness = ReplicaHarness()
    harness.become_leader()
    harness.server.settings = replace(harness.settings, pipeline_batches=8, slow_link_s=0.0)
    driver = RaftLoopDriver(harness.replica, print)
    for _ in range(3):
        driver.enqueue(harness.make_submit()[0])
    assert harness.server.log.last_index == 4


def test_command_is_held_at_most_until_next_heartbeat() -> None:
    """The followers may be down and never reply."""
    harness = ReplicaHarness()
    harness.become_leader()
    driver = RaftLoopDriver(harness.replica, print)
    for _ in range(2):
        driver.enqueue(harness.make_submit()[0])
    assert harness.server.log.last_index == 2
    assert harness.replica.next_deadline <= harness.clock.monotonic() + harness.settings.heartbeat_s
    driver.enqueue(DeadlineReached())
    assert harness.server.log.last_index == 3


# The timer


def test_timer_enqueues_deadline_reached_when_due(stub: StubReplica, driver: RaftLoopDriver) -> None:
    stub.on_iteration = lambda inputs: setattr(
        stub, "deadline", float("inf") if inputs == [DeadlineReached()] else soon
    )
    soon = time.monotonic() + 0.05
    driver.enqueue(as_input("a deadline is made"))
    eventually(lambda: stub.batches[-1] == [DeadlineReached()])
    assert soon <= time.monotonic() < soon + 5


def test_earlier_deadline_wakes_timer(stub: StubReplica, driver: RaftLoopDriver) -> None:
    def set_deadline(deadline: float) -> None:
        stub.on_iteration = lambda inputs: setattr(
            stub, "deadline", float("inf") if inputs == [DeadlineReached()] else deadline
        )
        driver.enqueue(as_input("x"))

    set_deadline(time.monotonic() + 3600)
    time.sleep(0.01)  # whether or not the timer is asleep yet, it must notice the next deadline
    set_deadline(time.monotonic() + 0.02)
    eventually(lambda: stub.batches[-1] == [DeadlineReached()])


@pytest.mark.thorough
def test_timer_does_not_read_replica_during_iteration(stub: StubReplica, driver: RaftLoopDriver) -> None:
    """Deadlines are computed from state that an iteration changes."""
    stub.deadline = time.monotonic() - 1

    def slow(inputs: list[Any]) -> None:
        time.sleep(0.05)

    stub.on_iteration = slow
    for _ in range(5):
        driver.enqueue(as_input("x"))
    stub.deadline = float("inf")
    driver.enqueue(as_input("x"))
    assert stub.concurrent_reads == 0


def test_timer_does_not_spin_while_another_thread_runs_loop(stub: StubReplica, driver: RaftLoopDriver) -> None:
    in_iteration, proceed = threading.Event(), threading.Event()
    stub.deadline = time.monotonic() + 0.01

    def hold(inputs: list[Any]) -> None:
        if "hold" in inputs:
            in_iteration.set()
            assert proceed.wait(TIMEOUT_S)
            stub.deadline = float("inf")

    stub.on_iteration = hold
    driver.enqueue(as_input("makes the deadline known"))
    holding = threading.Thread(target=driver.enqueue, args=(as_input("hold"),))
    holding.start()
    assert in_iteration.wait(TIMEOUT_S)
    time.sleep(0.3)  # well past the deadline
    proceed.set()
    holding.join(TIMEOUT_S)
    held = next(position for position, batch in enumerate(stub.batches) if as_input("hold") in batch)
    assert sum(item == DeadlineReached() for batch in stub.batches[held:] for item in batch) <= 4


def test_timer_runs_no_iterations_without_deadline(stub: StubReplica, driver: RaftLoopDriver) -> None:
    driver.enqueue(as_input("x"))
    iteration_count = len(stub.batches)
    time.sleep(0.1)
    assert len(stub.batches) == iteration_count


# Inspection


def test_inspect_passes_replica_to_callback(stub: StubReplica, driver: RaftLoopDriver) -> None:
    stub.on_iteration = lambda inputs: (
        [item.callback(stub) for item in inputs if isinstance(item, InspectReplicaRequest)] and None
    )
    seen: list[object] = []
    driver.inspect_replica(seen.append)
    assert seen == [stub]


def test_inspect_callback_error_is_raised_only_in_caller(stub: StubReplica, driver: RaftLoopDriver) -> None:
    """The exception must not reach the Raft loop, where it would stop the node."""
    stub.on_iteration = lambda inputs: (
        [item.callback(stub) for item in inputs if isinstance(item, InspectReplicaRequest)] and None
    )

    def failing_callback(replica: object) -> None:
        raise RuntimeError("cannot see")

    with pytest.raises(RuntimeError, match="cannot see"):
        driver.inspect_replica(failing_callback)
    driver.enqueue(as_input("still alive"))
    assert "still alive" in stub.processed
    assert not driver.failures  # type: ignore[attr-defined]


# Failure and shutdown


def test_failure_is_reported_once_and_stops_loop(stub: StubReplica, driver: RaftLoopDriver) -> None:
    def fail(inputs: list[Any]) -> None:
        if "bad" in inputs:
            raise ValueError("broken")

    stub.on_iteration = fail
    run_concurrently(*[lambda: driver.enqueue(as_input("bad"))] * 4)
    assert [str(error) for error in driver.failures] == ["broken"]  # type: ignore[attr-defined]
    iteration_count = len(stub.batches)
    run_concurrently(*[lambda: driver.enqueue(as_input("later"))] * 4)
    assert len(stub.batches) == iteration_count
    eventually(lambda: not driver._timer.is_alive())
    assert not driver._inbox


def test_stop_ends_timer_and_prevents_further_iterations(stub: StubReplica) -> None:
    driver = RaftLoopDriver(stub, print)  # type: ignore[arg-type]
    driver.start()
    driver.stop()
    assert not driver._timer.is_alive()
    iteration_count = len(stub.batches)
    driver.enqueue(as_input("late"))
    assert len(stub.batches) == iteration_count


def test_stop_is_safe_before_start_and_when_repeated(stub: StubReplica) -> None:
    driver = RaftLoopDriver(stub, print)  # type: ignore[arg-type]
    driver.stop()
    driver.stop()


@pytest.fixture
def running_leader() -> Iterator[tuple[ReplicaHarness, RaftLoopDriver]]:
    """A real replica that leads a single-node cluster, and its running driver."""
    harness = ReplicaHarness(size=1, clock=RealClock())
    driver = RaftLoopDriver(harness.replica, print)
    driver.start()
    eventually(lambda: harness.server.role == "leader")
    yield harness, driver
    driver.stop()


def test_commands_from_many_threads_are_all_applied(running_leader: tuple[ReplicaHarness, RaftLoopDriver]) -> None:
    harness, driver = running_leader
    completions = []

    def submit() -> None:
        for _ in range(50):
            item, completion = harness.make_submit()
            completion.effects = None
            completions.append(completion)
            driver.enqueue(item)

    run_concurrently(*[submit] * 6)
    eventually(lambda: all(completion.result is not None for completion in completions))
    indexes = [completion.result.index for completion in completions if isinstance(completion.result, CommandApplied)]
    assert len(set(indexes)) == 300


class SlowDisk(MemoryDisk):
    def save_hard_state_and_log(self, *args: Any) -> None:
        time.sleep(0.002)
        super().save_hard_state_and_log(*args)


def test_stop_under_load_resolves_all_commands() -> None:
    """Stopping a busy node must finish, and resolve commands only as applied or not served."""
    harness = ReplicaHarness(size=1, clock=RealClock())
    harness.replica.disk = SlowDisk(harness.effects, harness.disk.hard_state, [])
    driver = RaftLoopDriver(harness.replica, print)
    driver.start()
    eventually(lambda: harness.server.role == "leader")
    completions = []
    stopping = threading.Event()

    def submit() -> None:
        while not stopping.is_set():
            item, completion = harness.make_submit()
            completion.effects = None
            driver.enqueue(item)
            completions.append(completion)
            # If another thread set this, 10,000 commands might come first, which is more than the log retains.
            if len(completions) > 100:
                stopping.set()

    def stop() -> None:
        assert stopping.wait(10)
        driver.stop()

    run_concurrently(*[submit] * 4, stop)
    assert {type(completion.result) for completion in completions} <= {CommandApplied, RequestNotServed}


def test_deadlines_are_not_missed_while_commands_arrive(running_leader: tuple[ReplicaHarness, RaftLoopDriver]) -> None:
    """Delayed jobs become ready while many other inputs are being processed."""
    harness, driver = running_leader
    for n in range(30):
        item, completion = harness.make_submit(delay_ms=20 + n)
        completion.effects = None
        driver.enqueue(item)
    counts: dict[str, int] = {}

    def all_ready() -> bool:
        driver.inspect_replica(lambda replica: counts.update(replica.queue.machine.job_counts_by_state()))
        return counts["ready"] == 30

    eventually(all_ready)


# Stall detection


def test_inspect_does_not_run_loop_on_calling_thread(stub: StubReplica, driver: RaftLoopDriver) -> None:
    """Otherwise, a stalled disk could block the caller beyond its timeout."""
    threads: list[threading.Thread] = []

    def on_iteration(inputs: list[Any]) -> None:
        for item in inputs:
            if isinstance(item, InspectReplicaRequest):
                threads.append(threading.current_thread())
                item.callback(stub)  # type: ignore[arg-type]

    stub.on_iteration = on_iteration
    driver.inspect_replica(lambda replica: None)
    assert len(threads) == 1
    assert threads[0] is not threading.current_thread()


def test_stalled_iteration_is_detected_while_still_running(stub: StubReplica, driver: RaftLoopDriver) -> None:
    stalled, proceed = threading.Event(), threading.Event()

    def on_iteration(inputs: list[Any]) -> None:
        if "stall" in inputs:
            stalled.set()
            proceed.wait(TIMEOUT_S)

    stub.on_iteration = on_iteration
    assert driver.stalled_for_s() == 0.0
    stalling = threading.Thread(target=lambda: driver.enqueue(as_input("stall")))
    stalling.start()
    assert stalled.wait(TIMEOUT_S)
    eventually(lambda: driver.stalled_for_s() > 0.05)
    with pytest.raises(TimeoutError):
        driver.inspect_replica(lambda replica: None, timeout_s=0.05)
    proceed.set()
    stalling.join()
    eventually(lambda: driver.stalled_for_s() == 0.0)


def test_missed_deadline_counts_as_stall(stub: StubReplica) -> None:
    idle = RaftLoopDriver(stub, lambda error: None)  # type: ignore[arg-type]  # its timer is not started
    stub.deadline = stub.clock.monotonic() - 3.0
    idle.enqueue(as_input("x"))
    assert idle.stalled_for_s() == pytest.approx(3.0, abs=0.5)
