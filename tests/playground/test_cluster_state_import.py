"""Tests of `cluster_state_to_script`: an imported cluster has the original state, and continues to follow Raft's
rules."""

from collections.abc import Sequence
from contextlib import closing

import pytest

from glassraft.events import Fold, ReplayedNode
from glassraft.explain import ClusterState, build_loss_scenario
from glassraft.playground.cluster_state_import import cluster_state_to_script, with_basic_raft_settings
from glassraft.playground.playground import Playground
from glassraft.simulation.scenario import Scenario, ScenarioError


def replay_events(playground: Playground) -> Fold:
    fold = Fold()
    for event in playground.events:
        fold.apply(event)
    return fold


def cluster_state(playground: Playground) -> ClusterState:
    running = {id for id, state in playground.current.process_states.items() if state == "running"}
    return ClusterState.of(
        replay_events(playground), running, held=[each.id for each in playground.current.held_messages]
    )


def make_playground(size: int, lines: Sequence[str]) -> Playground:
    playground = Playground.with_node_count(size)
    for line in lines:
        playground.run_without_delivering_messages(line)
    return playground


ELECTED = ("timeout n1", "flow", "propose n1 a", "flow")
SETUPS = {
    "nothing has happened": (),
    "a leader with followers": ELECTED,
    "an entry on its way": (*ELECTED, "propose n1 b", "release n1 -> n2 AppendEntries 1"),
    "an election": (*ELECTED, "timeout n3", "release n3 -> n2 RequestVote 1"),
    "a dead leader": (*ELECTED, "propose n1 b", "crash n1"),
    "a server that learns": (*ELECTED, "machine\nadd n1 n4"),
    "a server that was removed": (*ELECTED, "remove n1 n3\nflow"),
}


@pytest.mark.parametrize("lines", SETUPS.values(), ids=SETUPS)
def test_import_preserves_node_state(lines: Sequence[str]) -> None:
    before = make_playground(3, lines)
    after = Playground(cluster_state_to_script(cluster_state(before)))
    assert after.current.error == ""
    one, other = replay_events(before), replay_events(after)
    for id, node in one.nodes.items():
        is_up = before.current.process_states[id] == "running"
        ignored = {"pid"} if is_up else {"pid", "role", "leader_id", "peers"}
        original, imported = (
            {k: v for k, v in each.whole().items() if k not in ignored} for each in (node, other.nodes[id])
        )
        assert imported == original
        assert not is_up or other.nodes[id].votes_granted == node.votes_granted
    assert before.current.process_states == after.current.process_states
    before.close()
    after.close()


def test_imported_cluster_elects_leader_and_commits() -> None:
    before = make_playground(5, (*ELECTED, "propose n1 b", "release n1 -> n2 AppendEntries 1", "crash n1"))
    after = Playground(cluster_state_to_script(cluster_state(before)))
    for line in ("timeout n3", "flow", "timeout n2", "flow"):
        after.run_without_delivering_messages(line)
    nodes = replay_events(after).nodes
    assert nodes[2].role == "leader", "n3 lacks the entry that n2 has, so n2 refuses it its vote"
    after.run_without_delivering_messages("propose n2 c")
    after.run_without_delivering_messages("flow")
    assert replay_events(after).nodes[5].commit_index == nodes[2].last_index
    before.close()
    after.close()


@pytest.mark.sampled(3)
@pytest.mark.parametrize("dead", [(), ("crash n1",), ("crash n2 n3",)])
def test_loss_scenario_loses_entry_of_imported_pre_vote_cluster(dead: Sequence[str]) -> None:
    """The original cluster uses pre-vote, which the playground turns off."""
    before = Playground(["cluster 5 leader=n1 pre_vote=on check_quorum=on", "hold * -> *"])
    for line in ("heartbeat n1", "flow", "propose n1 b", *dead):
        before.run_without_delivering_messages(line)
    state = cluster_state(before)
    entry = state.node(1).last_index, state.node(1).last_term
    after = Playground([*cluster_state_to_script(state), *build_loss_scenario(with_basic_raft_settings(state), *entry)])
    nodes = replay_events(after).nodes.values()
    assert max(node.commit_index for node in nodes) >= entry[0]
    assert all(
        node.term_at(entry[0]) != entry[1] for node in nodes if after.current.process_states[node.id] == "running"
    )
    before.close()
    after.close()


def test_import_restores_unfinished_jobs() -> None:
    before = make_playground(3, (*ELECTED, "heartbeat n1", "flow"))
    jobs = [("primes", "ready"), ("nap", "running"), ("pi", "succeeded"), ("two words", "ready")]
    after = Playground(cluster_state_to_script(cluster_state(before), jobs))
    after.run_without_delivering_messages("jobs n1")
    assert after.current.transcript == ["n1 holds nap running, primes ready"]
    after.run_without_delivering_messages("take w1 n1")
    after.run_without_delivering_messages("flow")
    after.run_without_delivering_messages("jobs n1")
    assert after.current.transcript == ["n1 holds nap running, primes running"]
    before.close()
    after.close()


@pytest.mark.parametrize(
    ("lines", "complaint"),
    [
        (["given n1 king"], "unknown node state 'king'; choose from leader, candidate"),
        (["given n1 leader size=3"], "unknown node option 'size'"),
        (["given n1 leader log=2*3,1*1"], "terms must increase"),
        (["given n1 leader log=1*0"], "each needs at least one entry"),
        (["given n1 leader log=1*2 commit=3"], "between 0 and the last log index 2, not 3"),
        (["given n1 leader term=x"], "'x' is not a non-negative integer"),
        (["given n1 leader", "begin"], "n2 has no initial state"),
        (["sent n1 to n2 RequestVote"], "expected -> between the sender and the receiver"),
        (["sent n1 -> n2 Hello"], "unknown message type 'Hello'"),
        (["sent n1 -> n2 RequestVote term=2"], "has a missing or invalid field: 'last'"),
        (["sent n1 -> n2 AppendEntries term=2 prev=0@0 count=7"], "count exceeds the sender's log"),
    ],
)
def test_impossible_state_raises_scenario_error(lines: Sequence[str], complaint: str) -> None:
    scenario = Scenario()
    for line in ("cluster 3", *lines[:-1]):
        scenario.run(line)
    with pytest.raises(ScenarioError, match=complaint):
        scenario.run(lines[-1])
    scenario.close()


@pytest.mark.parametrize("ids", [(11, 12, 13), (1, 2, 4), (2, 30, 100)])
def test_import_keeps_node_ids_and_adds_no_node(ids: tuple[int, ...]) -> None:
    nodes = {id: ReplayedNode(id, members=list(ids)) for id in ids}
    leader, added = ids[0], ids[-1] + 1
    with closing(Playground(cluster_state_to_script(ClusterState(nodes, running=ids)))) as playground:
        assert tuple(playground.current.process_states) == ids
        playground.run_step(f"timeout n{leader}\nflow\nmachine\nadd n{leader} n{added}\nflow")
        followed = {id: node.leader_id for id, node in replay_events(playground).nodes.items()}
        assert followed == dict.fromkeys((*ids, added), leader)
        with pytest.raises(ScenarioError, match=f"there is no n3: the cluster has n{leader}, "):
            playground.run_step("crash n3")


def test_member_without_events_is_imported_as_down() -> None:
    nodes = {id: ReplayedNode(id, members=[1, 2, 3]) for id in (1, 3)}
    with closing(Playground(cluster_state_to_script(ClusterState(nodes, running=(1, 3))))) as playground:
        assert playground.current.process_states == {1: "running", 2: "refusing", 3: "running"}


@pytest.mark.parametrize("names", ["n1,n2", "n1,n2,n2", "n1,n2,n2,n3"])
def test_cluster_needs_one_name_per_node(names: str) -> None:
    with pytest.raises(ScenarioError, match="names must list 3 different nodes"):
        Playground([f"cluster 3 names={names}"])


def test_jobs_are_omitted_if_a_configuration_entry_leaves_no_room_for_them() -> None:
    with closing(make_playground(3, ("timeout n1", "flow", "remove n1 n3", "flow", "heartbeat n1", "flow"))) as before:
        state = cluster_state(before)
    for node in state.nodes.values():
        node.commit_index = 2
    script = cluster_state_to_script(state, [("nap", "running")])
    assert not any(line.startswith("holds") for line in script)
