"""The threads that run the Ready loop: each input is processed once and in order, and the timer never spins."""

import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from glassraft.raft.messages import AppendEntries
from glassraft.replica import driver as drivers
from glassraft.replica.driver import MAX_INPUTS_PER_ITERATION, MAX_ITERATIONS_PER_CALLER, Driver
from glassraft.replica.inputs import Applied, CommandRequest, DeadlineReached, Input, InspectRequest, NotServed
from tests.replica.fakes import Bench, MemoryDisk, RealClock, Waiter, accepted
from tests.support.live_cluster import eventually

ENOUGH_S = 20.0


class Stub:
    """A stand-in for a replica, whose iterations call the test's `on_iteration` callback."""

    def __init__(self) -> None:
        self.clock = RealClock()
        self.deadline = float("inf")
        self.turns: list[list[Any]] = []
        self.during: Callable[[list[Any]], None] = lambda inputs: None
        self.has_more = False
        self.stopping = False
        self.pending_proposals: dict[int, str] = {}
        self.in_a_turn: threading.Thread | None = None
        self.looked_at_during_a_turn = 0

    @property
    def next_deadline(self) -> float:
        if self.in_a_turn not in (None, threading.current_thread()):
            self.looked_at_during_a_turn += 1
        return self.deadline

    def turn(self, replica: object, inputs: list[Any]) -> bool:
        assert self.in_a_turn is None, "two turns at once"
        self.in_a_turn = threading.current_thread()
        try:
            self.turns.append(list(inputs))
            self.during(inputs)
            return self.has_more
        finally:
            self.in_a_turn = None

    @property
    def stepped(self) -> list[Any]:
        """All processed inputs in order, except those from the timer."""
        return [item for turn in self.turns for item in turn if not isinstance(item, DeadlineReached)]


@pytest.fixture
def stub(monkeypatch: pytest.MonkeyPatch) -> Stub:
    made = Stub()
    monkeypatch.setattr(drivers, "run_once", made.turn)
    return made


@pytest.fixture
def driver(stub: Stub) -> Iterator[Driver]:
    """A running driver for the stub replica."""
    failures: list[BaseException] = []
    made = Driver(stub, failures.append)  # type: ignore[arg-type]
    made.failures = failures  # type: ignore[attr-defined]
    made.start()
    yield made
    stub.during = lambda inputs: None
    stub.has_more = False
    made.stop()


def item(name: object) -> Input:
    """Cast any object to an input. The stub replica accepts all types."""
    return name  # type: ignore[return-value]


def command(name: str) -> CommandRequest:
    """Return a command whose result is ignored."""
    return CommandRequest(name, "{}", Waiter())


def in_threads(*targets: Callable[[], None]) -> None:
    """Run the functions concurrently, and wait for all of them to finish."""
    threads = [threading.Thread(target=target) for target in targets]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(ENOUGH_S)
        assert not thread.is_alive(), "a thread waits for ever"


# Many threads


def test_an_idle_node_steps_on_the_thread_that_brings(stub: Stub, driver: Driver) -> None:
    threads: list[threading.Thread] = []
    stub.during = lambda inputs: threads.append(threading.current_thread())
    threads.clear()
    driver.enqueue(item("x"))
    assert threads == [threading.current_thread()]
    assert stub.stepped == ["x"]


def test_everything_is_stepped_once_and_in_order_for_each_thread(stub: Stub, driver: Driver) -> None:
    names, each = range(8), 400

    def bring(name: int) -> Callable[[], None]:
        return lambda: [driver.enqueue(item((name, n))) for n in range(each)] and None

    in_threads(*(bring(name) for name in names))
    eventually(lambda: len(stub.stepped) == len(names) * each)
    by_thread = defaultdict(list)
    for name, n in stub.stepped:
        by_thread[name].append(n)
    assert by_thread == {name: list(range(each)) for name in names}


def test_what_gathers_during_a_turn_is_stepped_together_in_the_next(stub: Stub, driver: Driver) -> None:
    in_first, may_go_on = threading.Event(), threading.Event()

    def hold_the_first(inputs: list[Any]) -> None:
        if "first" in inputs:
            in_first.set()
            assert may_go_on.wait(ENOUGH_S)

    stub.during = hold_the_first
    first = threading.Thread(target=driver.enqueue, args=(item("first"),))
    first.start()
    assert in_first.wait(ENOUGH_S)
    for n in range(5):
        driver.enqueue(item(n))  # returns immediately, because another thread runs the loop
    may_go_on.set()
    first.join(ENOUGH_S)
    assert [turn for turn in stub.turns if turn != [DeadlineReached()]] == [["first"], [0, 1, 2, 3, 4]]


def test_what_is_brought_from_within_a_turn_is_stepped_by_the_next(stub: Stub, driver: Driver) -> None:
    stub.during = lambda inputs: driver.enqueue(item("inner")) if inputs == ["outer"] else None
    driver.enqueue(item("outer"))
    assert stub.stepped == ["outer", "inner"]


def test_one_turn_steps_no_more_than_so_many(stub: Stub, driver: Driver) -> None:
    def bring_many(inputs: list[Any]) -> None:
        if inputs == ["go"]:
            for n in range(MAX_INPUTS_PER_ITERATION + 10):
                driver.enqueue(item(n))

    stub.during = bring_many
    driver.enqueue(item("go"))
    sizes = [len(turn) for turn in stub.turns if turn != [DeadlineReached()]]
    assert max(sizes) == MAX_INPUTS_PER_ITERATION
    assert len(stub.stepped) == MAX_INPUTS_PER_ITERATION + 11


def test_a_thread_that_drives_for_others_is_relieved(stub: Stub, driver: Driver) -> None:
    """Each iteration enqueues another input, so the caller would never return unless the timer thread took over."""
    mine = threading.current_thread()
    by_me = by_others = 0
    enough = threading.Event()

    def bring_another(inputs: list[Any]) -> None:
        nonlocal by_me, by_others
        if threading.current_thread() is mine:
            by_me += 1
        else:
            by_others += 1
        if by_others < 50:
            driver.enqueue(item("next"))
        else:
            enough.set()

    stub.during = bring_another
    driver.enqueue(item("first"))
    assert by_me <= MAX_ITERATIONS_PER_CALLER
    assert enough.wait(ENOUGH_S), "nobody took over"


def test_a_thread_is_relieved_of_a_long_backlog_too(stub: Stub, driver: Driver) -> None:
    """An interrupted iteration leaves work to do even though no input arrives."""
    counted = Counter[str]()
    finished = threading.Event()

    def backlog(inputs: list[Any]) -> None:
        counted["me" if threading.current_thread() is threading.main_thread() else "others"] += 1
        stub.has_more = counted.total() < 40
        if not stub.has_more:
            finished.set()

    stub.has_more = True
    stub.during = backlog
    driver.enqueue(item("first"))
    assert finished.wait(ENOUGH_S)
    assert counted["me"] <= MAX_ITERATIONS_PER_CALLER


# Batching of commands


def test_a_command_alone_never_waits(stub: Stub, driver: Driver) -> None:
    for name in ("a", "b"):
        driver.enqueue(command(name))
        assert stub.stepped[-1].op == name


def test_commands_that_come_while_others_are_under_way_share_the_next_turn(stub: Stub, driver: Driver) -> None:
    stub.pending_proposals = {1: "under way"}
    in_threads(*[lambda: driver.enqueue(command("x"))] * 3)
    assert stub.stepped == []
    driver.enqueue(item("answer"))
    assert [len(turn) for turn in stub.turns if "answer" in turn] == [4]


def test_a_command_is_not_left_when_what_was_under_way_ends_meanwhile(stub: Stub, driver: Driver) -> None:
    """The next input, which would flush the command, may not arrive for a long time."""

    def end(inputs: list[Any]) -> None:
        if "answer" in inputs:
            driver.enqueue(command("x"))
            stub.pending_proposals = {}

    stub.pending_proposals = {1: "under way"}
    stub.during = end
    driver.enqueue(item("answer"))
    assert [type(item) for item in stub.stepped] == [str, CommandRequest]


def test_commands_that_come_together_share_a_sync_and_a_message() -> None:
    bench = Bench()
    bench.become_leader()
    driver = Driver(bench.replica, print)
    driver.enqueue(bench.command()[0])
    [request] = bench.network.take(AppendEntries, 2)
    bench.effects.clear()
    for _ in range(3):
        driver.enqueue(bench.command()[0])
    assert bench.effects == []
    driver.enqueue(bench.arrives(accepted(request)))
    assert [effect for effect in bench.effects if effect.startswith("save")] == ["save None [3, 4, 5]"]
    [request] = bench.network.take(AppendEntries, 2)
    assert [entry.index for entry in request.entries] == [3, 4, 5]


def test_a_command_waits_no_longer_than_until_the_next_heartbeat() -> None:
    """The followers may be down and never reply."""
    bench = Bench()
    bench.become_leader()
    driver = Driver(bench.replica, print)
    for _ in range(2):
        driver.enqueue(bench.command()[0])
    assert bench.server.log.last_index == 2
    assert bench.replica.next_deadline <= bench.clock.monotonic() + bench.settings.heartbeat_s
    driver.enqueue(DeadlineReached())
    assert bench.server.log.last_index == 3


# The timer


def test_the_timer_brings_the_time_when_a_deadline_comes(stub: Stub, driver: Driver) -> None:
    stub.during = lambda inputs: setattr(stub, "deadline", float("inf") if inputs == [DeadlineReached()] else soon)
    soon = time.monotonic() + 0.05
    driver.enqueue(item("a deadline is made"))
    eventually(lambda: stub.turns[-1] == [DeadlineReached()])
    assert soon <= time.monotonic() < soon + 5


def test_an_earlier_deadline_wakes_the_timer(stub: Stub, driver: Driver) -> None:
    def make(deadline: float) -> None:
        stub.during = lambda inputs: setattr(
            stub, "deadline", float("inf") if inputs == [DeadlineReached()] else deadline
        )
        driver.enqueue(item("x"))

    make(time.monotonic() + 3600)
    time.sleep(0.01)  # whether or not the timer is asleep yet, it must notice the next deadline
    make(time.monotonic() + 0.02)
    eventually(lambda: stub.turns[-1] == [DeadlineReached()])


def test_nobody_looks_at_the_replica_while_a_turn_runs(stub: Stub, driver: Driver) -> None:
    """Deadlines are computed from state that an iteration changes."""
    stub.deadline = time.monotonic() - 1

    def slow(inputs: list[Any]) -> None:
        time.sleep(0.05)

    stub.during = slow
    for _ in range(5):
        driver.enqueue(item("x"))
    stub.deadline = float("inf")
    driver.enqueue(item("x"))
    assert stub.looked_at_during_a_turn == 0


def test_the_timer_does_not_spin_while_another_thread_drives(stub: Stub, driver: Driver) -> None:
    in_turn, may_go_on = threading.Event(), threading.Event()
    stub.deadline = time.monotonic() + 0.01

    def hold(inputs: list[Any]) -> None:
        if "hold" in inputs:
            in_turn.set()
            assert may_go_on.wait(ENOUGH_S)
            stub.deadline = float("inf")

    stub.during = hold
    driver.enqueue(item("makes the deadline known"))
    holding = threading.Thread(target=driver.enqueue, args=(item("hold"),))
    holding.start()
    assert in_turn.wait(ENOUGH_S)
    time.sleep(0.3)  # well past the deadline
    may_go_on.set()
    holding.join(ENOUGH_S)
    held = next(place for place, turn in enumerate(stub.turns) if item("hold") in turn)
    assert sum(item == DeadlineReached() for turn in stub.turns[held:] for item in turn) <= 4


def test_an_idle_timer_sleeps(stub: Stub, driver: Driver) -> None:
    driver.enqueue(item("x"))
    turns = len(stub.turns)
    time.sleep(0.1)
    assert len(stub.turns) == turns


# Inspection


def test_look_shows_the_replica_between_two_turns(stub: Stub, driver: Driver) -> None:
    stub.during = lambda inputs: [item.callback(stub) for item in inputs if isinstance(item, InspectRequest)] and None
    seen: list[object] = []
    driver.inspect(seen.append)
    assert seen == [stub]


def test_an_error_of_who_looks_is_his_own(stub: Stub, driver: Driver) -> None:
    """The exception must not reach the Ready loop, where it would stop the node."""
    stub.during = lambda inputs: [item.callback(stub) for item in inputs if isinstance(item, InspectRequest)] and None

    def break_down(replica: object) -> None:
        raise RuntimeError("cannot see")

    with pytest.raises(RuntimeError, match="cannot see"):
        driver.inspect(break_down)
    driver.enqueue(item("still alive"))
    assert "still alive" in stub.stepped
    assert not driver.failures  # type: ignore[attr-defined]


# Failure and shutdown


def test_a_failure_is_told_once_and_stops_all(stub: Stub, driver: Driver) -> None:
    def fail(inputs: list[Any]) -> None:
        if "bad" in inputs:
            raise ValueError("broken")

    stub.during = fail
    in_threads(*[lambda: driver.enqueue(item("bad"))] * 4)
    assert [str(error) for error in driver.failures] == ["broken"]  # type: ignore[attr-defined]
    turns = len(stub.turns)
    in_threads(*[lambda: driver.enqueue(item("later"))] * 4)
    assert len(stub.turns) == turns
    eventually(lambda: not driver._timer.is_alive())
    assert not driver._inbox


def test_stop_ends_the_timer_and_no_turn_follows(stub: Stub) -> None:
    driver = Driver(stub, print)  # type: ignore[arg-type]
    driver.start()
    driver.stop()
    assert not driver._timer.is_alive()
    turns = len(stub.turns)
    driver.enqueue(item("late"))
    assert len(stub.turns) == turns


def test_stop_without_start_and_twice_is_no_error(stub: Stub) -> None:
    driver = Driver(stub, print)  # type: ignore[arg-type]
    driver.stop()
    driver.stop()


@pytest.fixture
def lone() -> Iterator[tuple[Bench, Driver]]:
    """A real replica that leads a single-node cluster, and its running driver."""
    bench = Bench(size=1, clock=RealClock())
    driver = Driver(bench.replica, print)
    driver.start()
    eventually(lambda: bench.server.role == "leader")
    yield bench, driver
    driver.stop()


def test_real_commands_from_many_threads_are_all_answered(lone: tuple[Bench, Driver]) -> None:
    bench, driver = lone
    waiters = []

    def submit() -> None:
        for _ in range(50):
            item, waiter = bench.command()
            waiter.effects = None
            waiters.append(waiter)
            driver.enqueue(item)

    in_threads(*[submit] * 6)
    eventually(lambda: all(waiter.result is not None for waiter in waiters))
    indexes = [waiter.result.index for waiter in waiters if isinstance(waiter.result, Applied)]
    assert len(set(indexes)) == 300


class SlowDisk(MemoryDisk):
    def save(self, *what: Any) -> None:
        time.sleep(0.002)
        super().save(*what)


def test_stop_tells_everybody_though_others_keep_bringing() -> None:
    """Stopping a busy node must finish, and resolve commands only as applied or not served."""
    bench = Bench(size=1, clock=RealClock())
    bench.replica.disk = SlowDisk(bench.effects, bench.disk.hard_state, [])
    driver = Driver(bench.replica, print)
    driver.start()
    eventually(lambda: bench.server.role == "leader")
    waiters = []
    stopping = threading.Event()

    def submit() -> None:
        while not stopping.is_set():
            item, waiter = bench.command()
            waiter.effects = None
            driver.enqueue(item)
            waiters.append(waiter)
            # If another thread set this, 10,000 commands might come first, which is more than the log retains.
            if len(waiters) > 100:
                stopping.set()

    def stop() -> None:
        assert stopping.wait(10)
        driver.stop()

    in_threads(*[submit] * 4, stop)
    assert {type(waiter.result) for waiter in waiters} <= {Applied, NotServed}


def test_a_deadline_is_not_missed_between_two_threads(lone: tuple[Bench, Driver]) -> None:
    """Delayed jobs become ready while many other inputs are being processed."""
    bench, driver = lone
    for n in range(30):
        item, waiter = bench.command(delay_ms=20 + n)
        waiter.effects = None
        driver.enqueue(item)
    counts: dict[str, int] = {}

    def look() -> bool:
        driver.inspect(lambda replica: counts.update(replica.queue.machine.counts()))
        return counts["ready"] == 30

    eventually(look)


# Stall detection


def test_who_looks_does_not_drive(stub: Stub, driver: Driver) -> None:
    """Otherwise, a stalled disk could block the caller beyond its timeout."""
    threads: list[threading.Thread] = []

    def during(inputs: list[Any]) -> None:
        for item in inputs:
            if isinstance(item, InspectRequest):
                threads.append(threading.current_thread())
                item.callback(stub)  # type: ignore[arg-type]

    stub.during = during
    driver.inspect(lambda replica: None)
    assert len(threads) == 1
    assert threads[0] is not threading.current_thread()


def test_a_turn_that_stalls_is_told_without_another(stub: Stub, driver: Driver) -> None:
    stalled, goes_on = threading.Event(), threading.Event()

    def during(inputs: list[Any]) -> None:
        if "stall" in inputs:
            stalled.set()
            goes_on.wait(ENOUGH_S)

    stub.during = during
    assert driver.stalled_for_s() == 0.0
    stalling = threading.Thread(target=lambda: driver.enqueue(item("stall")))
    stalling.start()
    assert stalled.wait(ENOUGH_S)
    eventually(lambda: driver.stalled_for_s() > 0.05)
    with pytest.raises(TimeoutError):
        driver.inspect(lambda replica: None, timeout_s=0.05)
    goes_on.set()
    stalling.join()
    eventually(lambda: driver.stalled_for_s() == 0.0)


def test_a_deadline_that_nobody_keeps_is_told_as_well(stub: Stub) -> None:
    idle = Driver(stub, lambda error: None)  # type: ignore[arg-type]  # its timer is not started
    stub.deadline = stub.clock.monotonic() - 3.0
    idle.enqueue(item("x"))
    assert idle.stalled_for_s() == pytest.approx(3.0, abs=0.5)
