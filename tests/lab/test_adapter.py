"""Any correct solution runs behind the adapter, and a mistake ends in a broken property or a `StudentError`."""

from random import Random

import pytest

from glassraft.jobqueue.commands.commands import encode_noop
from glassraft.lab.adapter import server_class
from glassraft.raft.inputs import Persisted, Propose, Read, TimerTick, TransferLeadership
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry, LogPosition, RequestVoteReply
from glassraft.raft.ready import HardState
from glassraft.simulation.scenario import Scenario
from tests.lab.fault_runs import find_failure
from tests.lab.variants import load_variant

ELECTED = '            self.role = "leader"\n'
RESEND = "if self.next_index[peer] != old_next_index and self.next_index[peer] <= self.last_log_index:"
CORRECT_VARIANTS = {
    "reference": [],
    "one entry per request": [("PER_REQUEST = 64", "PER_REQUEST = 1")],
    "whole log": [("first = self.next_index[peer]", "first = 1"), ("PER_REQUEST = 64", "PER_REQUEST = 10**9")],
    "only heartbeats": [("if self.next_index[peer] == self.last_log_index:", "if False:"), (RESEND, "if False:")],
    "own no-op": [(ELECTED, f"{ELECTED}            self.log += [Entry(self.current_term, None)]; self.persist()\n")],
    "copied log": [("self.log.append(entry)", "self.log = [Entry(*each) for each in self.log] + [entry]")],
    "tuples": [("entries=self.log[", "entries=tuple(self.log)[")],
    "list cleared later": [("self.send(peer, request)", "self.send(peer, request); request.entries.clear()")],
    "commit index that falls": [("max(self.commit_index, min(", "max(0, min(")],
    "leader persists late": [
        ("command))\n        self.persist()", "command))"),
        ("self.commit_index = index", "self.persist(); self.commit_index = index"),
    ],
}
COMMAND = encode_noop(1)


def step(server, event):
    """Step one input, complete its disk write, and return the `Ready` that asked for the write."""
    server.step(event, server.next_deadline if isinstance(event, TimerTick) else server.now)
    ready = server.ready()
    server.step(Persisted(ready.hard_state or server.durable_state, server.log.last), server.now)
    return ready


def elect(submission, term=0):
    """Return the leader of three nodes, and the last request that it has sent to n2."""
    options = {"random": Random(0), "hard_state": HardState(term), "noop_command": lambda now: COMMAND}
    server = server_class(submission)(1, (1, 2, 3), **options)
    step(server, TimerTick())
    ready = step(server, RequestVoteReply(2, 1, term + 1, True))
    return server, [message for message in ready.messages_after if message.receiver == 2][-1]


def acknowledge(request):
    return AppendEntriesReply(request.receiver, request.sender, request.term, True, request.round)


@pytest.fixture
def run_script():
    scenario = Scenario()

    def run(submission, script):
        scenario.student_server = server_class(submission)
        for line in script.split(";"):
            scenario.run(line)
        return scenario

    yield run
    scenario.close()


@pytest.mark.thorough
@pytest.mark.sampled(3, others="lengthy")
@pytest.mark.parametrize(("seed", "name"), list(enumerate(CORRECT_VARIANTS)))
def test_correct_solution_passes_the_simulator(seed, name):
    assert find_failure(load_variant(*CORRECT_VARIANTS[name]), seed) is None


@pytest.mark.thorough
@pytest.mark.parametrize("nodes", [1, 2, 5])
def test_reference_passes_with_any_cluster_size(nodes):
    assert find_failure(load_variant(), 20, nodes) is None


@pytest.mark.thorough
@pytest.mark.sampled(2, others="lengthy")
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("self.persist()  # Otherwise", "# Otherwise", "Votes are durable"),
        ("self.persist()  # The leader", "# The leader", "Acknowledged entries are durable"),
        ("self.apply(self.log[self.last_applied])", "pass", "Reads are served"),
        ("self.apply(self.log[self.last_applied])", "self.apply(self.log[1])", "the next index to apply is 2"),
        ("self.last_applied < self.commit_index", "self.last_applied < self.last_log_index", "only committed"),
        ("self.commit_index = index", "self.commit_index = index + 9; return", "but the log ends at"),
        ("Entry(self.current_term, command)", "Entry(self.current_term, 'no-op')", "no client submitted"),
        ("Entry(self.current_term, command)", "Entry(self.current_term + 1, command)", "terms never decrease"),
        (RESEND, "for _ in range(2):", "floods the network"),
    ],
)
def test_mistake_is_reported(old, new, expected):
    assert expected in str(find_failure(load_variant((old, new)), 1))


def test_trace_events_infer_votes_and_give_no_reason_of_glassraft():
    server, _ = elect(load_variant())
    step(server, AppendEntries(3, 1, 2, LogPosition(0, 0), (Entry(1, 2, "noop", COMMAND),), 1, 1))
    events = server.take_trace_events()
    assert {event.why for event in events} == {"student"}
    assert [event.fields["granted"] for event in events if event.event == "votes"] == [[1], [1, 2]]
    assert (server.role, server.leader_id) == ("follower", 3)


def test_reply_to_a_request_from_before_a_restart_is_dropped():
    _, old_request = elect(load_variant())
    server, request = elect(load_variant(), term=1)
    step(server, acknowledge(old_request)._replace(term=2))
    assert server.commit_index == 0
    step(server, acknowledge(request))
    assert server.commit_index == 1


def test_deposed_leader_applies_nothing_in_the_output_that_replaces_its_proposal():
    server, _ = elect(load_variant())
    step(server, Propose("client", COMMAND))
    entries = (Entry(2, 2, "noop", COMMAND),)
    ready = step(server, AppendEntries(3, 1, 2, LogPosition(1, 1), entries, 2, 1))
    assert (ready.truncate_from, [entry.index for entry in ready.committed]) == (2, [1])
    assert server.ready().committed == entries


def test_read_waits_for_a_reply_to_a_later_request():
    server, earlier = elect(load_variant())
    step(server, Read("reader"))
    later = step(server, TimerTick()).messages_after[0]
    assert step(server, acknowledge(earlier)).reads == []
    assert step(server, acknowledge(later)).reads == ["reader"]


def test_leader_without_on_command_rejects_clients_and_keeps_leading():
    server, _ = elect(load_variant(("self.log.append(Entry(self.current_term, command))", "return")))
    assert step(server, Propose("client", COMMAND)).rejected == [("client", "not_appended")]
    assert step(server, Read("reader")).rejected == [("reader", "not_appended")]
    assert step(server, TransferLeadership("operator")).rejected == [("operator", "unsupported")]
    assert (server.role, server.accepts_proposals) == ("leader", False)


def test_script_can_declare_a_leader(run_script):
    script = "cluster 3; given n1 leader term=2 vote=n1 log=1*1,2*1; given n2 follower term=2 vote=n1"
    scenario = run_script(load_variant(), f"{script}; given n3 follower term=1; begin; heartbeat n1; heartbeat n1")
    assert [node.machine.applied_index for node in scenario.world.nodes.values()] == [2, 2, 2]
