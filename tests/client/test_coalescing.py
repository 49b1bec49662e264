"""Tests of request coalescing: concurrent callers share an RPC, but each has its own result, error and deadline."""

import threading
import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

import pytest

from glassraft import JobQueue
from glassraft.client import coalescing
from glassraft.client.coalescing import RequestCoalescer
from glassraft.errors import NoQuorum, OutcomeUnknown
from glassraft.rpc.faults import Fault
from tests.conftest import MakeCluster
from tests.support.forks import in_a_fork
from tests.support.live_cluster import eventually


class Nodes(RequestCoalescer[str, str]):
    """A fake server behind a `RequestCoalescer`. The call for "first" blocks until released, so others queue up."""

    def __init__(self, refuses: Callable[[str], Exception | None] = lambda text: None) -> None:
        super().__init__()
        self.calls: list[Sequence[str]] = []
        self.may_go_on = threading.Event()
        self.calling: RequestCoalescer[str, str] = self
        self._refuses = refuses

    def ask(self, text: str) -> str:
        return self.calling.send(text, len(text))

    def one(self, text: str) -> str:
        return self.some([text])[0]

    def some(self, texts: Sequence[str]) -> Sequence[str]:
        self.calls.append(texts)
        if texts == ["first"]:
            self.may_go_on.wait(10)
        for text in texts:
            error = self._refuses(text)
            if error is not None:
                raise error
        return [text.upper() for text in texts]

    _send_one, _send_many = one, some

    def ask_together(self, *texts: str) -> list[Any]:
        """Send `texts` while the first call is in flight, and return the result or the exception of each."""

        def ask(text: str) -> Any:
            try:
                return self.ask(text)
            except Exception as error:
                return error

        with ThreadPoolExecutor(len(texts) + 1) as threads:
            first = threads.submit(ask, "first")
            eventually(lambda: bool(self.calls))
            others = []
            for count, text in enumerate(texts, start=1):
                others.append(threads.submit(ask, text))
                eventually(lambda: len(self.calling._waiting) == count)  # noqa: B023 - called at once
            self.may_go_on.set()
            assert first.result() == "FIRST"
            return [other.result() for other in others]


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Raise the wait timeout, so that a busy host does not split requests that should be coalesced."""
    monkeypatch.setattr(coalescing, "WAIT_TIMEOUT_S", 5.0)


def test_who_comes_alone_is_served_at_once() -> None:
    nodes = Nodes()
    assert [nodes.ask(text) for text in ("a", "b")] == ["A", "B"]
    assert nodes.calls == [["a"], ["b"]]


def test_who_comes_meanwhile_goes_together_and_has_his_own_answer() -> None:
    nodes = Nodes()
    assert nodes.ask_together("a", "b", "c") == ["A", "B", "C"]
    assert nodes.calls == [["first"], ["a", "b", "c"]]


def test_threads_that_come_again_and_again_stay_together(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the threads would split into two groups that alternate between sending and waiting."""
    monkeypatch.setattr(coalescing, "LINGER_FRACTION", 1e9)
    monkeypatch.setattr(coalescing, "MAX_LINGER_S", 10.0)
    nodes = Nodes()
    with ThreadPoolExecutor(4) as threads:
        own = threads.submit(lambda: [nodes.ask(text) for text in ("first", "a", "b", "c")])
        eventually(lambda: bool(nodes.calls))
        others = [threads.submit(lambda: [nodes.ask(text) for text in "xyz"]) for _ in range(3)]
        eventually(lambda: len(nodes.calling._waiting) == 3)
        nodes.may_go_on.set()
        assert own.result() == ["FIRST", "A", "B", "C"]
        assert [other.result() for other in others] == [["X", "Y", "Z"]] * 3
    assert [len(call) for call in nodes.calls] == [1, 4, 4, 4]


def test_who_does_not_come_again_is_waited_for_once() -> None:
    nodes = Nodes()
    nodes.ask_together("a", "b", "c")
    assert nodes.calling._expected_count == 3
    assert nodes.ask("d") == "D"
    assert nodes.calling._expected_count == 1


def test_a_refusal_is_for_who_earned_it() -> None:
    fault = Fault.named("not_found", "there is no job to come after")
    nodes = Nodes(lambda text: fault if text == "bad" else None)
    a, bad, c = nodes.ask_together("a", "bad", "c")
    assert (a, c) == ("A", "C")
    assert isinstance(bad, Fault)
    assert bad.name == "not_found"
    assert nodes.calls[1] == ["a", "bad", "c"]
    assert sorted(nodes.calls[2:]) == [["a"], ["bad"], ["c"]]


@pytest.mark.parametrize(
    "error", [OutcomeUnknown("lost"), NoQuorum("down"), Fault.named("internal", "a bug")], ids=repr
)
def test_what_may_have_been_done_is_not_done_again(error: Exception) -> None:
    nodes = Nodes(lambda text: None if text == "first" else error)
    found = nodes.ask_together("a", "b")
    assert [repr(each) for each in found] == [repr(error)] * 2
    assert found[0] is not found[1]  # Each thread adds its own traceback.
    assert len(nodes.calls) == 2


def test_one_that_is_refused_among_others_is_refused_alone() -> None:
    """The nodes respond to completions in this way, with a separate result for each item."""
    nodes = Nodes()
    stale = Fault.named("stale_token", "another has it")
    nodes.calling._send_many = lambda texts: [stale if text == "b" else text for text in texts]
    assert nodes.ask_together("a", "b", "c") == ["a", stale, "c"]


def test_much_travels_in_several_calls_and_what_is_large_alone() -> None:
    nodes = Nodes()
    texts = [str(number) * 80_000 for number in range(5)]
    assert nodes.ask_together(*texts) == texts
    assert [len(call) for call in nodes.calls] == [1, 3, 2]
    large = "x" * coalescing.MAX_COMBINED_BYTES
    assert nodes.ask(large) == large.upper()


def test_nobody_waits_long_for_another(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(coalescing, "WAIT_TIMEOUT_S", 0.05)
    nodes = Nodes()
    with ThreadPoolExecutor(1) as threads:
        first = threads.submit(nodes.ask, "first")
        eventually(lambda: bool(nodes.calls))
        assert nodes.ask("a") == "A"
        assert not first.done()
        nodes.may_go_on.set()
        assert first.result() == "FIRST"
    assert nodes.ask("b") == "B"


@pytest.mark.parametrize("is_to_call", [False, True])
def test_who_is_interrupted_leaves_the_others_served(is_to_call: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """Ctrl-C arrives while the thread waits, or just as it is about to send on behalf of the others."""
    nodes = Nodes()

    class Interrupted(coalescing._PendingRequest[str, str]):
        def __init__(self, item: str, size: int) -> None:
            super().__init__(item, size)
            self.gate, self.own_gate = self, self.gate  # type: ignore[assignment]

        def acquire(self, timeout: float = -1) -> bool:
            if is_to_call:
                nodes.may_go_on.set()
                self.own_gate.acquire()
            raise KeyboardInterrupt

        def release(self) -> None:
            self.own_gate.release()

    with ThreadPoolExecutor(2) as threads:
        first = interrupted_beside_another(nodes, threads, monkeypatch, Interrupted)
        other = threads.submit(nodes.ask, "a")
        nodes.may_go_on.set()
        assert (first.result(), other.result()) == ("FIRST", "A")
    assert not nodes.calling._is_call_in_flight


def interrupted_beside_another(
    nodes: Nodes, threads: ThreadPoolExecutor, monkeypatch: pytest.MonkeyPatch, wish: type[Any]
) -> Future[str]:
    """Start a call, send a second request whose wait is interrupted, and return the future of the first."""
    first = threads.submit(nodes.ask, "first")
    eventually(lambda: bool(nodes.calls))
    with monkeypatch.context() as patched:
        patched.setattr(coalescing, "_PendingRequest", wish)
        with pytest.raises(KeyboardInterrupt):
            nodes.ask("interrupted")
    return first


def test_who_is_interrupted_just_as_he_is_chosen_to_call_leaves_that_to_others(monkeypatch: pytest.MonkeyPatch) -> None:
    nodes = Nodes()
    chosen, is_gone = threading.Event(), threading.Event()

    class Lock:
        """A lock that blocks the thread that chose the next sender until that sender has left."""

        def __init__(self) -> None:
            self.own = threading.Lock()

        def __enter__(self) -> None:
            self.own.acquire()
            self.waited = len(nodes.calling._waiting)

        def __exit__(self, *_: object) -> None:
            was_chosen = nodes.may_go_on.is_set() and self.waited > len(nodes.calling._waiting)
            self.own.release()
            if was_chosen and not chosen.is_set():
                chosen.set()
                is_gone.wait(10)

    class Interrupted(coalescing._PendingRequest[str, str]):
        def __init__(self, item: str, size: int) -> None:
            super().__init__(item, size)
            self.gate = self  # type: ignore[assignment]

        def acquire(self, timeout: float = -1) -> bool:
            nodes.may_go_on.set()
            chosen.wait(10)
            raise KeyboardInterrupt

        def release(self) -> None: ...

    nodes.calling._lock = Lock()  # type: ignore[assignment]
    with ThreadPoolExecutor(1) as threads:
        first = interrupted_beside_another(nodes, threads, monkeypatch, Interrupted)
        is_gone.set()
        assert first.result() == "FIRST"
    assert not nodes.calling._is_call_in_flight


def test_a_process_that_was_forked_off_waits_for_nobody_of_the_other() -> None:
    nodes = Nodes()
    with ThreadPoolExecutor(1) as threads:
        first = threads.submit(nodes.ask, "first")
        eventually(lambda: bool(nodes.calls))
        began = time.monotonic()
        assert in_a_fork(lambda: nodes.ask("a")) == "A"
        assert time.monotonic() - began < coalescing.WAIT_TIMEOUT_S
        nodes.may_go_on.set()
        first.result()


@pytest.mark.thorough
def test_jobs_of_many_threads_are_there_once_and_bad_ones_are_refused(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(3)
    with JobQueue(cluster.config.path) as queue, ThreadPoolExecutor(16) as threads:
        gone = queue.submit("later")
        queue.cancel(gone)
        queue.purge(gone)

        def submit(number: int) -> str:
            try:
                return str(queue.submit("later", number, **({"after": [gone]} if number % 10 == 0 else {})))
            except Fault as fault:
                return fault.name

        found = list(threads.map(submit, range(400)))
        assert [name for name in found if name == "not_found"] == found[::10]
        jobs = {job: number for number, job in enumerate(found) if number % 10}
        assert len(jobs) == 360
        assert {job: queue.get(job)["args"] for job in list(jobs)[:50]} == {
            job: [number] for job, number in list(jobs.items())[:50]
        }
        assert sum(queue.stats()["states"].values()) == 360

        taken = [(job["id"], job["token"]) for job in queue.take("w", count=100)]

        def complete(number: int) -> str:
            job, token = taken[number]
            try:
                return queue.complete(job, token - (number % 10 == 0), number)
            except Fault as fault:
                return fault.name

        ends = list(threads.map(complete, range(100)))
        assert ends == ["succeeded" if number % 10 else "stale_token" for number in range(100)]
        assert [queue.get(taken[number][0])["result"] for number in (1, 42, 99)] == [1, 42, 99]


@pytest.mark.parametrize("is_quiet", [False, True])
def test_who_gets_no_job_of_those_taken_together_waits_by_himself(is_quiet: bool) -> None:
    """This applies only if the caller wants to wait and the worker is not quiet."""
    calls = []
    with JobQueue("127.0.0.1:1") as queue:

        def take(method: str, worker: str, queues: str, count: int, *_: Any, **__: Any) -> dict[str, Any]:
            calls.append((method, worker, queues, count))
            return {"jobs": '[{"id":"a1"}]', "quiet": is_quiet}

        queue._session_client.call = take  # type: ignore[method-assign]
        assert queue._get_take_coalescer is not None
        now = time.monotonic()
        first, hasty, patient = queue._get_take_coalescer("w", '["default"]', 30_000)._send_many([now, now, now + 60])
    assert calls == [("Take", "w", '["default"]', 3)]
    assert (first, hasty) == ([{"id": "a1"}], [])
    assert patient == ([] if is_quiet else None)


def test_threads_that_take_a_job_each_share_calls_and_get_each_once(make_cluster: MakeCluster) -> None:
    cluster = make_cluster(1)
    with JobQueue(cluster.config.path) as queue, ThreadPoolExecutor(8) as threads:
        waiting = [threads.submit(queue.take, "w", wait=20) for _ in range(8)]
        jobs = queue.submit_many([("later", [number]) for number in range(200)])
        found = [job["id"] for taken in waiting for job in taken.result()]
        assert len(found) == 8

        def take_all() -> list[str]:
            mine = []
            while taken := queue.take("w"):
                mine += [job["id"] for job in taken]
            return mine

        for ids in [threads.submit(take_all) for _ in range(8)]:
            found += ids.result()
    assert sorted(found) == sorted(jobs)
