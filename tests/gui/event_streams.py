"""Synthetic event streams, which let the GUI tests run without any nodes.

`EventScript` builds events as nodes would write them. `build_sample_run` returns a complete run whose final state
exercises most of the display. `FakeClusterSource` generates events in real time.
"""

import time
from typing import Any

from glassraft.events import Event, decode_event
from glassraft.gui.event_sources.base import EventBatch, EventBatchOrStatusUpdate, NodeConnectionStatus

MEMBERS = [1, 2, 3, 4, 5]


def make_batch(node: int, events: list[Event], arrived: float, caught_up: bool = True) -> EventBatch:
    return EventBatch(node, list(map(decode_event, events)), arrived, caught_up)


class EventScript:
    """Builds the events of several nodes. Each event's timestamp is `start_time` plus `elapsed_s`."""

    def __init__(self, start_time: float = 1000.0, members: list[int] | None = None) -> None:
        self.members = members or MEMBERS
        self.start_time, self.elapsed_s = start_time, 0.0
        self.events: list[Event] = []
        self.terms = dict.fromkeys(self.members, 0)
        self.last_indexes = dict.fromkeys(self.members, 0)
        self.leader = 0
        self._clock = 0
        self._seqs = dict.fromkeys(self.members, 0)
        self._message_count = 0

    def write(self, node: int, event: str, why: str = "", **fields: Any) -> Event:
        """Append and return an event of the node at the current time."""
        self._clock += 1
        self._seqs[node] += 1
        now = self.start_time + self.elapsed_s
        line: Event = {
            "ts": now,
            "mono": now,
            "clock": self._clock,
            "node": node,
            "seq": self._seqs[node],
            "event": event,
            "term": self.terms[node],
        }
        if why:
            line["why"] = why
        line.update(fields)
        self.events.append(line)
        return line

    def start(self, *nodes: int) -> None:
        """Start the nodes with empty logs."""
        for node in nodes:
            self.write(
                node,
                "start",
                pid=1000 + node,
                version="0",
                host="127.0.0.1",
                port=7400 + node,
                cluster="c",
                members=self.members,
                names={},
                reason="it was started",
            )
            self.write(
                node,
                "state",
                role="follower",
                voted_for=None,
                leader_id=None,
                commit_index=0,
                last_applied=0,
                last_log_index=0,
                last_log_term=0,
                first_log_index=1,
                log=[],
                peers={},
                members=self.members,
                pid=1000 + node,
            )
            self.reset_timer(node)

    def reset_timer(self, node: int, duration: float = 1.0) -> None:
        """Restart the node's election timer."""
        self.write(node, "timer", "heard_leader", kind="election", duration=duration)

    def set_term(self, node: int, term: int, why: str = "term_is_newer") -> None:
        """Set the node's term, and write an event if it changed."""
        old_term, self.terms[node] = self.terms[node], term
        if old_term != term:
            self.write(node, "term", why, was=old_term)

    def send_message(
        self, src: int, dst: int, kind: str, *, received: bool = True, lost: str = "", **fields: Any
    ) -> None:
        """Send a message. By default, it is received half a millisecond later."""
        self._message_count += 1
        id, term = f"n{src}-{self._message_count}", self.terms[src]
        common = {"kind": kind, "id": id, **fields, "msg_term": term}
        sent = self.write(src, "send", to=dst, **common)
        if lost:
            self.write(src, "lost", lost, to=dst, kind=kind, id=id)
        elif received:
            self.elapsed_s += 0.0005
            self.write(dst, "receive", sent=sent["clock"], sent_ts=sent["ts"], **{"from": src}, **common)

    def start_election(self, node: int) -> None:
        """Make the node start an election and vote for itself."""
        self.set_term(node, self.terms[node] + 1, "election_timeout_elapsed")
        self.write(node, "role", "election_timeout_elapsed", role="candidate", was="follower", leader_id=None)
        self.write(node, "vote", "votes_for_itself", candidate=node, granted=True)
        self.reset_timer(node)
        self.write(node, "votes", granted=[node], refused=[], needed=len(self.members) // 2 + 1)

    def elect(self, node: int, *voters: int) -> None:
        """Elect the node with the votes of `voters`, and append its no-op entry."""
        self.start_election(node)
        term = self.terms[node]
        for voter in voters:
            self.send_message(node, voter, "RequestVote", last=[term - 1, self.last_indexes[node]])
            self.set_term(voter, term)
            if self.leader == voter:
                self.write(voter, "role", "term_is_newer", role="follower", was="leader", leader_id=None)
                self.reset_timer(voter)
            self.write(voter, "vote", "candidate_log_is_up_to_date", candidate=node, granted=True)
            self.send_message(voter, node, "RequestVoteReply", granted=True)
            granted = sorted([node, *voters[: voters.index(voter) + 1]])
            self.write(node, "votes", granted=granted, refused=[], needed=3)
        self.leader = node
        self.write(node, "role", "is_majority", role="leader", was="candidate", leader_id=node)
        self.append(node, 1, "noop")
        for voter in voters:
            self.write(voter, "leader", "heard_leader_of_its_term", leader_id=node)

    def append(self, node: int, count: int, command: str = "Submit", term: int | None = None) -> None:
        """Append `count` entries to the node's log."""
        first = self.last_indexes[node] + 1
        self.last_indexes[node] += count
        kind = "noop" if command == "noop" else "command"
        operation = "Noop" if command == "noop" else command
        rows = [[index, term or self.terms[node], kind, operation] for index in range(first, first + count)]
        self.write(node, "append", entries=rows)

    def replicate(self, leader: int, follower: int, count: int = 0, command: str = "Submit", **options: Any) -> None:
        """Send an AppendEntries with `count` entries, and the reply if the request arrives."""
        last = self.last_indexes[follower]
        self.send_message(
            leader,
            follower,
            "AppendEntries",
            prev=[self.terms[leader], last],
            count=count,
            first=last + 1,
            commit=0,
            round=self._message_count,
            **options,
        )
        if options.get("lost") or not options.get("received", True):
            return
        round = self._message_count - 1
        self.reset_timer(follower)
        if count:
            self.append(follower, count, command, self.terms[leader])
        self.send_message(
            follower, leader, "AppendEntriesReply", success=True, round=round, match=self.last_indexes[follower]
        )
        if count:
            self.write(
                leader,
                "progress",
                peer=follower,
                next=self.last_indexes[follower] + 1,
                match=self.last_indexes[follower],
            )

    def commit(self, node: int, index: int, was: int, holders: list[int] | None = None) -> None:
        """Advance the node's commit index from `was` to `index`."""
        extra = {"holders": holders} if holders else {}
        self.write(node, "commit", "commit_index_by_majority", index=index, was=was, **extra)

    def apply(self, node: int, first: int, last: int, *jobs: tuple[str, str, str], **fields: object) -> None:
        """Apply the entries from `first` to `last`. Each job is an ID, an old state and a new state."""
        self.write(node, "apply", first=first, last=last, jobs=[list(job) for job in jobs], **fields)


def build_sample_run() -> EventScript:
    """Return a 12-second run with three successive leaders, an unreachable node and a lagging candidate."""
    script = EventScript()
    script.start(*MEMBERS)
    script.elapsed_s = 0.4
    for node in MEMBERS:
        script.set_term(node, 1)
    script.elect(1, 2, 3, 4, 5)
    for follower in (2, 3, 4, 5):
        script.replicate(1, follower, 1, "noop")
    for node in MEMBERS:
        script.append(node, 7, "Submit", 2)
        script.commit(node, 8, 0, MEMBERS if node == 1 else None)
    script.apply(1, 1, 8, *((f"9f2{number}", "", "ready") for number in range(7)))
    script.elapsed_s = 2.9
    script.elect(4, 1, 2, 3, 5)
    for node, count in ((1, 3), (2, 3), (3, 3), (5, 2)):
        script.append(node, count, "Take", 3)
    script.append(4, 4, "Take")
    script.commit(4, 10, 8, [1, 2, 3, 4, 5])
    for node in (1, 2, 3, 5):
        script.commit(node, 11, 8)
    script.elapsed_s = 7.5
    script.replicate(4, 1)
    script.elapsed_s = 7.6
    script.elect(3, 1, 2)
    for node, count in ((1, 6), (2, 7), (3, 7)):
        script.append(node, count, "Complete", 4)
    for node in (1, 2, 3):
        script.commit(node, 17, 11, [1, 2, 3] if node == 3 else None)
    script.apply(3, 12, 17, ("9f20", "ready", "running"), ("9f20", "running", "succeeded"))
    for peer, next_index in ((1, 19), (2, 20), (4, 14), (5, 12)):
        script.write(3, "progress", peer=peer, next=next_index, match=next_index - 1)
    script.elapsed_s = 11.9
    script.start_election(5)
    script.send_message(5, 2, "RequestVote", last=[3, 11])
    script.send_message(5, 3, "RequestVote", last=[3, 11])
    script.send_message(5, 1, "RequestVote", last=[3, 11], lost="connection broke")
    script.send_message(5, 4, "RequestVote", last=[3, 11], lost="connection refused")
    for node in (1, 2):
        script.reset_timer(node, 1.1)
    script.replicate(3, 2, 3)
    script.replicate(3, 1, 1)
    script.replicate(3, 4, received=False)
    return script


class FakeClusterSource:
    """A live event source whose leader sends heartbeats and occasional entries. Its nodes can be killed."""

    is_live = True

    def __init__(self, members: list[int] | None = None, jobs_per_s: float = 3.0) -> None:
        self.script = EventScript(0.0, members)
        self.members = self.script.members
        self.leader = self.members[len(self.members) // 2]
        self.down_nodes: dict[int, str] = {}
        self._jobs_per_s = jobs_per_s
        self._drained_count = 0
        self._last_heartbeat_at = self._last_entry_at = 0.0
        self._committed = 0
        self._statuses: list[NodeConnectionStatus] = [NodeConnectionStatus(id, "running", 0.0) for id in self.members]

    def start(self) -> None:
        """Start all nodes and elect a leader immediately."""
        script = self.script
        script.elapsed_s = time.time()
        script.start(*self.members)
        followers = [id for id in self.members if id != self.leader]
        script.elect(self.leader, *followers)
        self._last_entry_at = self._last_heartbeat_at = script.elapsed_s

    def kill(self, id: int, state: str = "refusing") -> None:
        """Make the node stop responding. Pass the state "silent" to simulate a pause."""
        self.down_nodes[id] = state
        self._statuses.append(NodeConnectionStatus(id, state, time.time()))  # type: ignore[arg-type]

    def revive(self, id: int) -> None:
        """Restart a killed node, or resume a paused one."""
        if self.down_nodes.pop(id) == "refusing":
            self.script.start(id)
            self.script.last_indexes[id] = 0
            self.script.set_term(id, self.script.terms[self.leader])
            self.script.append(id, self.script.last_indexes[self.leader], term=self.script.terms[self.leader])
        self._statuses.append(NodeConnectionStatus(id, "running", time.time()))

    def take_pending_updates(self) -> list[EventBatchOrStatusUpdate]:
        """Return the events and status changes since the previous call."""
        self._generate_events(time.time())
        fresh = self.script.events[self._drained_count :]
        self._drained_count = len(self.script.events)
        statuses, self._statuses = self._statuses, []
        items: list[EventBatchOrStatusUpdate] = list(statuses)
        for id in self.members:
            events = [event for event in fresh if event["node"] == id]
            if events:
                items.append(make_batch(id, events, time.time()))
        return items

    def stop(self) -> None:
        """Do nothing, because this source has no threads."""

    def _generate_events(self, now: float) -> None:
        script = self.script
        script.elapsed_s = max(script.elapsed_s, now)
        if self.leader in self.down_nodes:
            return
        others = [id for id in self.members if id != self.leader and id not in self.down_nodes]
        if now - self._last_heartbeat_at >= 0.1:
            self._last_heartbeat_at = now
            for follower in self.members:
                if follower in others:
                    script.replicate(self.leader, follower)
                elif follower != self.leader:
                    lost = "connection refused" if self.down_nodes[follower] == "refusing" else ""
                    script.replicate(self.leader, follower, lost=lost, received=False)
        if now - self._last_entry_at >= 1 / self._jobs_per_s:
            self._last_entry_at = now
            script.append(self.leader, 1)
            for follower in others:
                if not script.last_indexes[follower]:
                    script.replicate(self.leader, follower, 1, "noop")
                script.replicate(
                    self.leader, follower, script.last_indexes[self.leader] - script.last_indexes[follower]
                )
            last = script.last_indexes[self.leader]
            job = f"9f2{last % 10}"
            for id in (self.leader, *others):
                script.commit(id, last, self._committed, [self.leader, *others] if id == self.leader else None)
                script.apply(id, self._committed + 1, last, (job, "", "ready"))
            self._committed = last
