"""The choice of which thread runs a node's Raft loop, and when.

A thread adds its input to the inbox and then runs the loop, unless another thread is already running it. This
technique is called flat combining. Under load, inputs accumulate while a batch is being written, so batches grow
automatically. An idle node responds without any thread switch. Only one thread at a time uses the Raft server, the
disk and the queue, so they need no locks of their own.
"""

import math
import threading
import time
from collections import deque
from collections.abc import Callable

from glassraft.replica.loop_inputs import (
    CommandRequest,
    Completion,
    DeadlineReached,
    Input,
    InspectReplicaRequest,
    LeadershipTransferRequest,
    ShutDown,
)
from glassraft.replica.raft_loop import run_once
from glassraft.replica.replica import Replica

MAX_ITERATIONS_ON_REQUEST_THREAD = 8
"""Maximum iterations of the node's Raft loop that a request thread runs. The timer thread runs the rest."""

MAX_INPUTS_PER_ITERATION = 2_000
"""Maximum number of messages and requests handled per loop iteration, so that heartbeats are never delayed long."""

MAX_TIMER_SLEEP_S = 3600.0

REPLICA_INSPECTION_TIMEOUT_S = 10.0
FAILURE_POLL_INTERVAL_S = 0.05


class RaftLoopDriver:
    """The runner of a node's Raft loop, on one thread at a time. It calls `on_failure` once if the loop raises."""

    def __init__(self, replica: Replica, on_failure: Callable[[BaseException], None]) -> None:
        self._replica = replica
        self._on_failure = on_failure
        self._inbox: deque[Input] = deque()
        self._loop_lock = threading.Lock()
        self._stopped = False
        self._failed = False
        self._has_more_work = False
        self._timer_must_run_loop = False
        self._iteration_started_at = math.inf
        # Cached after each iteration, because the timer thread must not read the replica during one.
        self._deadline = math.inf
        self._timer_wakes_at = 0.0
        self._timer_condition = threading.Condition()
        self._timer = threading.Thread(target=self._run_timer_thread, name="timer", daemon=True)

    def start(self) -> None:
        """Run the Raft loop once, which logs the node's initial state, and start the timer thread."""
        self.enqueue(DeadlineReached())
        self._timer.start()

    def enqueue(self, item: Input) -> None:
        """Queue a message or request for the node's Raft loop, and run the loop unless another thread is running it.

        While earlier proposals are pending, a command waits for the next input, usually a follower's reply.
        Concurrent commands therefore share one iteration, disk sync and message, and a lone command never waits.
        On a slow link a command does not wait either, because the leader pipelines its batches.

        Safe to call from any thread and from within the loop. After a failure, inputs are discarded.
        """
        self._inbox.append(item)
        if type(item) is CommandRequest and self._replica.commands_can_wait:
            return
        self._try_run_loop()

    def inspect_replica(
        self, callback: Callable[[Replica], None], timeout_s: float = REPLICA_INSPECTION_TIMEOUT_S
    ) -> None:
        """Call `callback` with the replica inside the node's Raft loop and wait for it, or raise `TimeoutError`.

        The timer thread runs the loop if it can, so that a stalled disk cannot block the caller past `timeout_s`.
        """
        done = threading.Event()
        errors: list[Exception] = []

        def call_and_notify(replica: Replica) -> None:
            try:
                callback(replica)
            except Exception as error:  # re-raised in the caller; it must not stop the node
                errors.append(error)
            finally:
                done.set()

        self._inbox.append(InspectReplicaRequest(call_and_notify))
        if self._timer.is_alive():
            self._hand_loop_to_timer_thread()
        else:
            self._try_run_loop()
        deadline = time.monotonic() + timeout_s
        while not done.wait(min(timeout_s, FAILURE_POLL_INTERVAL_S)):
            if self._failed or self._stopped or time.monotonic() >= deadline:  # a stopped loop never calls back
                raise TimeoutError("the node is too busy to report its state")
        if errors:
            raise errors[0]

    def stalled_for_s(self) -> float:
        """Return the seconds for which the Raft loop's current iteration has been running or overdue. Never blocks."""
        since = min(self._iteration_started_at, self._deadline)
        return max(0.0, self._replica.clock.monotonic() - since)

    def transfer_leadership(self, timeout_s: float) -> None:
        """If this node is the leader, transfer leadership before stopping and wait for the result (diss. §3.10).

        The loop keeps running and holds client requests until it can redirect them to the new leader.
        """
        if self._replica.server.role == "leader" and not self._failed:
            completion = Completion()
            self.enqueue(LeadershipTransferRequest(completion, None))
            completion.wait(timeout_s)

    def stop_serving_clients(self) -> None:
        """Process the inputs that are already queued, and fail the client requests that are still waiting.

        The loop keeps running until `stop` is called, so that later requests are rejected instead of ignored.
        """
        self._inbox.append(ShutDown())
        with self._loop_lock:
            while self._inbox and not self._replica.stopping and not self._failed:
                self._run_iteration()
        self._try_run_loop()

    def stop(self) -> None:
        """Fail the waiting client requests, then stop the node's Raft loop and the timer thread."""
        self.stop_serving_clients()
        with self._loop_lock:
            self._stopped = True
        self._wake_timer_thread()
        if self._timer.is_alive() and self._timer is not threading.current_thread():
            self._timer.join()

    def _try_run_loop(self) -> None:
        remaining = MAX_ITERATIONS_ON_REQUEST_THREAD
        # Check the inbox again after releasing the lock, so that an input added just before is not missed.
        while (self._inbox or self._has_more_work) and not self._stopped:
            if not remaining:
                return self._hand_loop_to_timer_thread()
            if not self._loop_lock.acquire(blocking=False):
                return
            try:
                self._run_iteration()
            finally:
                self._loop_lock.release()
            remaining -= 1

    def _run_iteration(self) -> None:
        """Run the node's Raft loop once with the queued inputs. The caller must hold `_loop_lock`."""
        inbox = self._inbox
        if self._failed or self._stopped:
            return inbox.clear()
        inputs: list[Input] = []
        while inbox and len(inputs) < MAX_INPUTS_PER_ITERATION:
            inputs.append(inbox.popleft())
        self._iteration_started_at = self._replica.clock.monotonic()
        try:
            self._has_more_work = run_once(self._replica, inputs)
            self._deadline = self._replica.next_deadline
        except BaseException as error:
            self._stop_after_error(error)
        finally:
            self._iteration_started_at = math.inf
        if self._deadline < self._timer_wakes_at:
            self._wake_timer_thread()

    def _stop_after_error(self, error: BaseException) -> None:
        self._failed = True
        self._has_more_work = False
        self._wake_timer_thread()
        self._on_failure(error)

    def _hand_loop_to_timer_thread(self) -> None:
        self._timer_must_run_loop = True
        self._wake_timer_thread()

    def _wake_timer_thread(self) -> None:
        with self._timer_condition:
            self._timer_condition.notify()

    def _run_timer_thread(self) -> None:
        """Run the node's Raft loop whenever a deadline passes or another thread hands the loop to this thread."""
        monotonic = self._replica.clock.monotonic
        while not self._stopped and not self._failed:
            if self._timer_must_run_loop:
                self._timer_must_run_loop = False
                self._try_run_loop()
            if self._deadline <= monotonic():
                # The iteration that handles this input computes the next deadline.
                self._deadline = math.inf
                self.enqueue(DeadlineReached())
            with self._timer_condition:
                # From this point, any thread that sets an earlier deadline wakes the timer.
                self._timer_wakes_at = math.inf
                if not (self._timer_must_run_loop or self._stopped or self._failed):
                    self._timer_wakes_at = self._deadline
                    sleep_s = self._timer_wakes_at - monotonic()
                    self._timer_condition.wait(min(max(0.0, sleep_s), MAX_TIMER_SLEEP_S))
                self._timer_wakes_at = 0.0
