"""Event files without routine heartbeats are small, and every reader gets the same story from them."""

import io
import json
import math
from itertools import pairwise

import pytest

from glassraft.events import EventWriter, Fold, InvariantChecker, read_all
from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_printer import LogPrinter
from tests.gui.simulated_viewing import FAULTY_NETWORK_RECORDING, JOB_RECORDING
from tests.support.replayed_writer import write_events_again


@pytest.fixture(scope="module", params=[JOB_RECORDING, FAULTY_NETWORK_RECORDING], ids=lambda path: path.name)
def directories(request, tmp_path_factory):
    """Return two directories with the same run of real nodes: with and without heartbeats."""
    events, found = list(read_all(request.param)), []
    for log_heartbeats in (True, False):
        found.append(tmp_path_factory.mktemp("logs"))
        for node in range(1, 6):
            write_events_again(events, node, found[-1] / f"node-{node}.jsonl", log_heartbeats=log_heartbeats)
    return found


@pytest.mark.thorough
def test_replay_gives_the_same_states_and_checks_every_event(directories):
    states = []
    for directory in directories:
        fold, checker, unread = Fold(), InvariantChecker(), []
        for event in read_all(directory, unread=unread):
            fold.apply(event)
            assert not checker.take(event, fold.nodes[event["node"]])
        assert (unread, checker.unchecked) == ([], 0)
        states.append({id: node.whole() for id, node in fold.nodes.items()})
    assert states[0] == states[1]


@pytest.mark.sampled(2)
def test_logs_command_prints_the_same_elections_and_jobs_without_a_warning(directories):
    texts = []
    for directory in directories:
        output = io.StringIO()
        LogPrinter(directory, LogFilter(kinds=["election", "node"]), output, pytest.fail).print_existing()
        texts.append(output.getvalue())
    assert "times out after" in texts[0]
    assert texts[0] == texts[1]


@pytest.mark.thorough
def test_window_shows_the_same_nodes_as_running_at_the_end(directories):
    states = []
    for directory in directories:
        model = ClusterModel(range(1, 6))
        model.load_recorded_events(RecordedEventSource(directory).events(), budget_s=math.inf)
        states.append([model.node_availability(id) for id in model.node_ids])
    assert states[0] == states[1]


@pytest.mark.sampled(2)
def test_messages_that_carry_entries_and_their_replies_are_kept(directories):
    def received_entries(directory):
        events = [event for event in read_all(directory) if event["event"] == "receive"]
        requests = {(each["node"], each["term"], each["first"]) for each in events if each.get("count")}
        return requests, {(each["from"], each["term"], each["match"]) for each in events if each.get("success")}

    assert received_entries(directories[0]) == received_entries(directories[1])


class IdleLeader:
    """The writer of a leader whose clock advances by one heartbeat interval at a time."""

    def __init__(self, path):
        self.now = 1000.0
        clock = lambda: self.now  # noqa: E731
        options = {"max_bytes": 10**9, "keep": 1, "ring": 16_384, "whole_state": dict, "log_heartbeats": False}
        self.writer = EventWriter(1, path, now=clock, mono=clock, **options)
        self.writer.write("start", 1, pid=1)

    def run(self, seconds):
        """Send heartbeats to n2, and the same entries again and again to n3, which is down."""
        for _ in range(seconds * 10):
            self.now += 0.1
            self.writer.write("send", 1, to=2, kind="AppendEntries", id="a", first=6, count=0)
            origin = {"from": 2, "sent": 1, "sent_ts": self.now}
            self.writer.write("receive", 1, kind="AppendEntriesReply", id="b", success=True, match=5, **origin)
            self.writer.write("send", 1, to=3, kind="AppendEntries", id="c", first=3, count=3)
            self.writer.write("lost", 1, "not connected", to=3, kind="AppendEntries", id="c")
            self.writer.flush()


@pytest.mark.thorough
def test_idle_leader_with_a_dead_follower_writes_about_one_line_in_ten_seconds(tmp_path):
    leader = IdleLeader(tmp_path / "node-1.jsonl")
    leader.run(600)
    leader.writer.close()
    times = [json.loads(line)["ts"] for line in (tmp_path / "node-1.jsonl").read_text().splitlines()]
    assert len(times) < 130
    assert max(later - earlier for earlier, later in pairwise(times)) < 10.2


def test_window_gets_the_heartbeats_and_then_the_start_of_a_restarted_node(tmp_path):
    leader = IdleLeader(tmp_path / "node-1.jsonl")
    leader.run(1)
    lines, seq = leader.writer.since(0, 1000)
    assert len(lines) > 40
    leader.writer.close()
    restarted = IdleLeader(tmp_path / "node-1.jsonl")
    restarted.run(5)
    restarted.writer.close()
    first = json.loads(restarted.writer.since(seq, 1)[0][0])
    assert (first["event"], first["seq"] > seq) == ("start", True)
    unread = []
    assert [event["event"] for event in read_all(tmp_path, unread=unread)].count("start") == 2
    assert unread == []
