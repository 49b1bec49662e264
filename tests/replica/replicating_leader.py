"""A leader with simulated followers, for the tests of slow replication."""

import json
from dataclasses import replace
from typing import Any

from glassraft.events import Event
from glassraft.raft.messages import AppendEntries
from glassraft.replica.loop_inputs import CommandApplied, CommandRequest, DeadlineReached
from glassraft.replica.peer_status import PeerStatus
from tests.replica.fakes import SETTINGS, FakeCompletion, ReplicaHarness, success_reply


class Leader(ReplicaHarness):
    """An elected leader whose followers reply at once, unless they are in `down`."""

    def __init__(self, size: int = 5) -> None:
        settings = replace(SETTINGS, heartbeat_s=0.25, election_shortest_s=0.6, election_longest_s=1.2)
        super().__init__(size, settings=settings)
        self.down: set[int] = set()
        self.low_on_disk: set[int] = set()
        self._clicks = 0
        self.become_leader()
        self.run_for(0.5)

    def run_for(self, seconds: float) -> None:
        end = self.clock.now + seconds
        self.deliver_replies()
        while (deadline := self.replica.next_deadline) <= end:
            self.clock.now = deadline
            self.run_once(DeadlineReached())
            self.deliver_replies()
        self.clock.now = end

    def deliver_replies(self) -> None:
        while requests := [each for each in self.network.pop_sent(AppendEntries) if each.receiver not in self.down]:
            for request in requests:
                shortage = "full" if request.receiver in self.low_on_disk else ""
                status = PeerStatus(self.queue.machine.capabilities.version, shortage)
                reply = self.incoming(success_reply(request))
                self.run_once(reply._replace(metadata=reply.metadata._replace(status=status)))

    def click(self, **changes: Any) -> FakeCompletion:
        self._clicks += 1
        request, completion = self.make_submit()
        fields = {"session": f"{self._clicks:02}" * 16, "number": 1, "low": 1, "slow_in_term": self.server.current_term}
        self.run_once(request._replace(**fields | changes))
        self.deliver_replies()
        return completion

    def start_job(self, **options: Any) -> list[Any]:
        """Submit and claim a job, let the cluster become quiet, and return the job's ID and token."""
        self.submit(**options)
        take, claimed = self.make_take()
        self.run_once(take)
        self.run_for(1.5)
        return read_jobs(claimed)[0]

    def send(self, operation: str, arguments: str) -> FakeCompletion:
        completion = FakeCompletion()
        self.run_once(CommandRequest(operation, arguments, completion))
        return completion

    def holders(self, index: int) -> set[int]:
        return {self.id, *(id for id, progress in self.server.progress.items() if progress.match_index >= index)}

    def events(self, name: str = "") -> list[Event]:
        lines, _ = self.writer.since(0, 4096)
        return [event for event in map(json.loads, lines) if name in ("", event["event"])]

    def endings(self) -> list[str]:
        return [event["why"] for event in self.events("slow_replication") if event["over"]]


def read_jobs(completion: FakeCompletion) -> Any:
    assert isinstance(completion.result, CommandApplied)
    assert completion.result.outcome.response is not None
    return completion.result.outcome.response["jobs"]
