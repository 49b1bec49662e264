"""A `SnapshotNode` compacts, sends and installs the job queue's real snapshots, in the simulator and the playground."""

from contextlib import ExitStack, closing
from dataclasses import replace
from random import Random

import pytest

from glassraft.events.types import validate_event
from glassraft.lab.adapter import server_class, without_extensions
from glassraft.lab.loading import SNAPSHOT_REFERENCE_PATH, load_source
from glassraft.lab.student_playground import create_playground
from glassraft.simulation.faults import kinds
from glassraft.simulation.faults.fault_schedule import FaultSchedulePhase, draw_fault_schedule
from glassraft.simulation.scenario import ScenarioError
from glassraft.simulation.single_run import draw_run_inputs, simulate
from glassraft.simulation.world.swappable_node_classes import NodeComponents
from tests.lab.fault_runs import FAULTS
from tests.lab.playground_models import model_of
from tests.lab.variants import load_variant

INSTALL = "        self.log = Log(snapshot, self.log[index + 1 :] if is_prefix else [])\n"
SEND = "self.send(peer, InstallSnapshot(self.current_term, self.id, self.log.snapshot))"
IS_NEW = "request.snapshot.last_included_index > self.commit_index"
COMPACT = "self.log = Log(snapshot, self.log[index + 1 :])"
REJECT = """if skipped > 0 and request.term == self.current_term:
            self.role = "follower"; self.reset_election_timer()
            return AppendEntriesReply(self.current_term, False, self.snapshot_index + 1)
        if skipped > 0:"""


def if_prefix(statements):
    return INSTALL, f"        if is_prefix: {statements}; return\n{INSTALL}"


CORRECT_VARIANTS = {
    "reference": [],
    "persists later": [("self.persist()  # This also", "#"), if_prefix(f"{COMPACT}; self.restore_state_machine()")],
    "ignores a prefix": [if_prefix("pass")],
    "applies its own entries": [if_prefix(f"self.commit_index = index; self.apply_committed_entries(); {COMPACT}")],
    "empties the log first": [
        (INSTALL, f"        if not is_prefix: del self.log[self.snapshot_index + 1 :]; self.persist()\n{INSTALL}")
    ],
    "skips the empty snapshot": [("self.restore(self", "self.snapshot_index and self.restore(self")],
    "optimistic": [(SEND, f"{SEND}; self.next_index[peer] = self.snapshot_index + 1")],
    "rejects compacted entries": [("if skipped > 0:", REJECT)],
}
SENDS_SNAPSHOT_AT_INDEX_5 = (
    "if self.next_index[peer] <= self.snapshot_index:",
    f"if self.last_log_index == 5: {SEND}\n        elif self.next_index[peer] <= self.snapshot_index:",
)
OLD_SNAPSHOT = "snapshot n1; propose n1 a; propose n1 b; propose n1 c"
N3_IS_BEHIND = "crash n3; propose n1 a; propose n1 b; snapshot n1; restart n3"
N3_HAS_PREFIX = "hold n3 -> n1; propose n1 a; snapshot n1; drop n3 -> n1; release n3 -> n1"


def load(*replacements):
    source = SNAPSHOT_REFERENCE_PATH.read_text("utf-8")
    for old, new in replacements:
        assert old in source, old
        source = source.replace(old, new)
    return load_source(source)


def run_seed(submission, seed, nodes=3):
    """Isolate the first leader until it needs a snapshot, and start random faults as it returns."""
    drawn = draw_run_inputs(seed).settings
    raft = replace(without_extensions(drawn.raft), kept_entries=4, kept_for_snapshot=15)
    faults = [kind.create_random for kind in (*FAULTS, kinds.CrashSnapshotReceiver)]
    (phase,) = draw_fault_schedule(Random(seed), (3.0,), faults, exclusive=True)
    later = [replace(fault, at=fault.at + 4.5) for fault in phase.faults]
    return simulate(
        seed,
        replace(drawn, nodes=nodes, standby_hosts=0, raft=raft),
        schedule=(FaultSchedulePhase(7.5, (kinds.IsolateNode(1.5, "leader", 3.3), *later)),),
        parts=NodeComponents(server=server_class(submission)),
    )


@pytest.fixture
def play():
    with ExitStack() as stack:

        def run(submission, script, options="leader=n1"):
            playground = stack.enter_context(closing(create_playground(submission, f"cluster 3 {options}")))
            for line in script.split("; "):
                playground.run_step(line)
                assert "BROKEN" not in str(playground.current.transcript)
            return playground

        yield run


def events_of(playground, name):
    return [event for event in map(vars, playground.events) if event["event"] == name]


@pytest.mark.thorough
@pytest.mark.sampled(4, others="lengthy")
@pytest.mark.parametrize(("seed", "name"), list(enumerate(CORRECT_VARIANTS)))
def test_correct_solution_installs_snapshots_in_the_simulator(seed, name):
    result = run_seed(load(*CORRECT_VARIANTS[name]), seed)
    assert result.failure is None
    assert result.coverage["snapshots_installed"]


@pytest.mark.thorough
@pytest.mark.sampled(3, others="lengthy")
@pytest.mark.parametrize("name", CORRECT_VARIANTS)
@pytest.mark.parametrize("setup", [N3_IS_BEHIND, N3_HAS_PREFIX], ids=["behind", "prefix"])
def test_follower_receives_a_snapshot_and_restarts(play, setup, name):
    script = f"{setup}; run 0.5; unplug n3; restart n3; propose n1 c; run 0.5"
    playground = play(load(*CORRECT_VARIANTS[name]), script)
    model = model_of(playground)
    assert model.node(3).last_applied == model.node(1).last_index
    assert len(events_of(playground, "install")) == ((setup, name) != (N3_HAS_PREFIX, "ignores a prefix"))
    assert not [problem for event in map(vars, playground.events) for problem in validate_event(event)]


def test_entries_after_an_installed_snapshot_stay_on_disk(play):
    never_commits = (
        "super().on_append_entries(request)",
        "super().on_append_entries(request._replace(leader_commit=0))",
    )
    node = model_of(
        play(load(SENDS_SNAPSHOT_AT_INDEX_5, never_commits), f"{OLD_SNAPSHOT}; propose n1 d; unplug n2; restart n2")
    ).node(2)
    assert (node.first_log_index, node.last_index) == (2, 4)


@pytest.mark.lengthy
def test_long_transfer_neither_restarts_nor_causes_an_election(play):
    playground = play(load(), f"{N3_IS_BEHIND}; play 15", "leader=n1 chunk=4000 kept=2")
    offsets = [event["offset"] for event in events_of(playground, "send") if event["kind"] == "InstallSnapshot"]
    offsets = offsets[: offsets.index(max(offsets))]
    assert offsets == sorted(offsets)
    assert 10 < len(set(offsets)) > len(offsets) / 4
    assert (len(events_of(playground, "install")), model_of(playground).node(3).term) == (1, 1)


def test_restarted_leader_sends_a_snapshot_before_it_can_commit(play):
    """Its job queue is ahead of the student's snapshot, and creating the file outlasts an election timeout."""
    restart = "crash n3; snapshot n1; propose n1 a; snapshot n1; propose n1 b; run 0.3; crash n1 n2; restart n1 n3"
    model = model_of(play(load(), f"{restart}; stall n1; timeout n1; run 3; unstall n1; run 1"))
    assert (model.node(3).term, model.node(3).first_log_index, model.node(3).last_applied) == (2, 4, 4)


def test_reply_to_a_stale_snapshot_deposes_the_leader(play):
    playground = play(load(), f"{N3_IS_BEHIND}; cut n1 | n2 n3; timeout n3; heal n1 | n3; heartbeat n1")
    assert model_of(playground).node(1).role == "follower"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("changes", "script", "expected"),
    [
        ([("self.persist()  # The leader", "#")], f"{N3_IS_BEHIND}; heartbeat n1", "call persist() before replying"),
        ([("self.restore(self.log.snapshot)", "pass")], f"{N3_IS_BEHIND}; heartbeat n1", "Call restore("),
        ([("self.restore(self.log.snapshot)", "pass")], "snapshot n1; crash n1; restart n1", "Call restore("),
        (
            [SENDS_SNAPSHOT_AT_INDEX_5, (IS_NEW, "True")],
            f"{OLD_SNAPSHOT}; propose n1 d",
            "Never move the state machine back",
        ),
        (
            [SENDS_SNAPSHOT_AT_INDEX_5, (IS_NEW, "True"), ("is_prefix = ", "is_prefix = False and ")],
            f"{OLD_SNAPSHOT}; snapshot n2 n3; propose n1 d",
            "has replaced a newer one",
        ),
        (
            [("if request.term == self.current_term:", "if True:")],
            f"{N3_IS_BEHIND}; cut n1 | n2 n3; timeout n3; heal n1 | n3; heartbeat n1",
            "Compare the terms first",
        ),
        (
            [("self.last_applied = self.snapshot_index", "self.last_applied = max(0, self.snapshot_index - 1)")],
            f"{N3_IS_BEHIND}; run 0.5",
            "continue after the snapshot",
        ),
    ],
)
def test_mistake_is_explained(play, changes, script, expected):
    assert expected in model_of(play(load(*changes), script)).verdict.explanation


def test_snapshot_command_explains_what_it_needs(play):
    with pytest.raises(ScenarioError, match="SnapshotNode"):
        play(load_variant(), "snapshot n1")
    with pytest.raises(ScenarioError, match="no applied entries"):
        play(load(), "snapshot n1; snapshot n1")
