"""Tests of the list of a submission's steps, for each fate of its entry, and of the order of the hints."""

from dataclasses import replace

import pytest

from glassraft.events import ReplayedNode, decode_event
from glassraft.gui.drawing.shapes import ZOrder
from glassraft.gui.event_sources.base import NodeConnectionStatus
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.submissions import Submission
from glassraft.gui.narration.submission_steps import RETRY_EXPECTED_S, find_followed_submission
from glassraft.gui.narration.summary import RecentEvent
from glassraft.gui.scene.cluster_diagram import cluster_panel
from glassraft.gui.scene.render_context import WindowCapabilities
from glassraft.gui.scene.simple import queue_panel, simple_view
from glassraft.gui.scene.simple.hints import LINK_FAULT_WATCH_S, Action
from glassraft.narration.node_records import NodeStarted, StartFailed
from glassraft.replica.replica import COMMIT_OR_READ_TIMEOUT_S
from tests.gui.event_streams import EventScript
from tests.gui.scripted_runs import ALL_FEATURES, FINISHED_JOB, FIVE_NODES, KILL_AT_ONE_COPY, LOST_AND_RETRIED, show
from tests.gui.simulated_viewing import SLOW_RECORDING, watch_submission
from tests.gui.text_fit import find_text_problems, measure_widest_font

KILL_AT_TWO_COPIES = "cut n1 n2 | n3 n4 n5; submit c n1 x; crash n1; heal"


def list_steps(script, **options):
    return [f"{step.mark}: {step.text}" for step in simple_view.choose_statements(show(script, **options)).steps]


def choose_action(context):
    return simple_view.choose_statements(context).hint.action


def test_steps_keep_their_words_when_ticked_off_and_outlast_the_job_and_its_leader():
    before = list_steps(f"{FIVE_NODES}; hold * -> *; propose n1 x")
    after = list_steps(f"{FIVE_NODES}; {FINISHED_JOB}; crash n1")
    assert [step.partition(":")[0] for step in before] == ["done", "done", "pending", "pending"]
    assert after == [step.replace("pending", "done") for step in before]
    assert "n1" not in after[-1], "a killed node does not respond"


@pytest.mark.parametrize("nodes", [1, 2, 5])
def test_append_is_called_unsafe_only_if_the_commit_needs_another_copy(nodes):
    append = list_steps(f"cluster {nodes} leader=n1; propose n1 x")[1]
    assert ("does not make it safe" in append) == (nodes > 1)


@pytest.mark.sampled(2)
@pytest.mark.parametrize("script", [f"{FIVE_NODES}; {FINISHED_JOB}; crash n1", LOST_AND_RETRIED])
def test_finished_steps_disappear_when_a_later_leader_is_elected(script):
    assert list_steps(script)
    assert list_steps(f"{script}; crash n2; timeout n3") == []


def is_followed(model):
    return find_followed_submission(model, model, None) is not None


@pytest.mark.parametrize("fault", ["crash n4", "crash n4; restart n4", "restart n1; crash n1", "cut n3 | n4; heal"])
def test_interrupted_steps_yield_to_a_fault_after_the_retry(fault):
    assert not is_followed(show(f"{LOST_AND_RETRIED}; {fault}").model)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("shown", "has_steps"), [("", True), ("; run 1; crash n4; run 1", False)])
def test_rewound_steps_yield_only_to_a_fault_before_the_displayed_time(shown, has_steps):
    present = show(f"{LOST_AND_RETRIED}; run 1; crash n4; run 2").model
    model = show(LOST_AND_RETRIED + shown).model
    model.discard_history_and_display_state()
    assert (find_followed_submission(model, present, None) is not None) == has_steps


def test_interrupted_steps_yield_to_a_pause_and_do_not_return():
    model = show(f"{LOST_AND_RETRIED}; run 1").model
    for state in ("silent", "running"):
        model.now += 2
        model._apply_node_connection_status(NodeConnectionStatus(4, state, model.now))
        assert not is_followed(model)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    "script",
    [
        f"{LOST_AND_RETRIED}; restart n1; run 11",
        f"{FIVE_NODES}; {KILL_AT_ONE_COPY}; timeout n2; crash n4",
        f"{FIVE_NODES}; cut n1 | n2 n3 n4 n5; submit c n1 x; timeout n2; again c n2; heartbeat n2; heal; run 1",
    ],
)
def test_interrupted_steps_outlast_a_repair_and_a_fault_before_the_retry(script):
    assert is_followed(show(script).model)


def test_copies_that_arrive_after_a_kill_are_counted_separately():
    killed = f"{FIVE_NODES}; hold n1 -> *; submit c n1 x; crash n1"
    step = "failed: n1 was killed at 1 of 5 copies, before the commit."
    assert list_steps(killed)[0] == step
    assert list_steps(f"{killed}; release n1 -> *")[0] == f"{step} Its messages still reached 4 more nodes."


def test_steps_stay_through_a_second_election_while_the_client_retries():
    steps = list_steps(f"{FIVE_NODES}; {KILL_AT_ONE_COPY}; timeout n2; heartbeat n2; crash n2; timeout n3")
    assert steps[-1] == "pending: The client repeats its request until a leader responds."


def test_no_reason_is_given_why_a_ready_job_has_not_started():
    """The window knows nothing of paused queues, limits, or the tasks that workers support."""
    explanation = simple_view.choose_statements(show(f"{FIVE_NODES}; propose n1 x; heartbeat n1")).explanation
    assert explanation.text.endswith("It waits for a free worker.")


def test_entry_with_one_copy_is_lost_and_the_retry_creates_the_job():
    assert list_steps(LOST_AND_RETRIED) == [
        "failed: n1 was killed at 1 of 5 copies, before the commit.",
        "failed: The client got no response, so it must retry.",
        "failed: n2 was elected without entry 2, so that entry is lost.",
        "done: The retry reached a majority, and created job x.",
    ]


def test_deletion_names_the_job_that_the_retry_created():
    explanation = simple_view.choose_statements(show(f"{LOST_AND_RETRIED}; restart n1; run 1")).explanation.text
    assert explanation.startswith("n1 deleted entry 2")
    assert explanation.endswith("retry has already created job x.")


def test_entry_on_a_minority_can_survive_and_makes_the_retry_a_duplicate():
    script = f"{FIVE_NODES}; {KILL_AT_TWO_COPIES}; timeout n2; again c n2; heartbeat n2"
    assert list_steps(script)[2:] == [
        "done: n2 was elected with entry 2, and committed it.",
        "done: The retry was recognised as a duplicate of job x.",
    ]
    assert "majority" not in simple_view.choose_statements(show(script)).explanation.text


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        (f"{FIVE_NODES}; {KILL_AT_ONE_COPY}", "pending: Entry 2 survives if"),
        (f"{FIVE_NODES}; {KILL_AT_TWO_COPIES}; timeout n3", "failed: n3 was elected without entry 2"),
        (f"{FIVE_NODES}; cut n1 | n2 n3 n4 n5; submit c n1 x; timeout n2", "failed: n1 lost its leadership at 1 of 5"),
        (
            "cluster 2 leader=n1; cut n1 | n2; submit c n1 x; crash n1; heal; restart n1; timeout n1",
            "done: n1 was elected again, and committed entry 2",
        ),
        (
            f"{FIVE_NODES}; cut n1 | n2 n3 n4 n5; timeout n2; submit c n1 x; heartbeat n2; crash n1",
            "failed: n2 was elected without entry 2",
        ),
        ("cluster 1 leader=n1; submit c n1 x; crash n1", "done: Once a majority (1 of 1)"),
    ],
)
def test_steps_give_the_outcome_that_occurred(script, expected):
    assert any(step.startswith(expected) for step in list_steps(script))


@pytest.mark.parametrize(
    ("error_after_s", "is_acknowledged"), [(COMMIT_OR_READ_TIMEOUT_S - 0.1, True), (COMMIT_OR_READ_TIMEOUT_S, False)]
)
def test_commit_after_the_requests_own_timeout_is_not_acknowledged(error_after_s, is_acknowledged):
    leader = ReplayedNode(1, role="leader", term=1)
    submission = Submission(leader=1, term=1, log_index=2, voter_count=3)
    error = {"event": "answer", "term": 1, "ts": error_after_s, "method": "Submit", "outcome": "outcome_unknown"}
    submission.record_event(decode_event(error), leader)
    submission.record_event(decode_event({"event": "apply", "ts": 200.0, "term": 1, "last": 2}), leader)
    assert submission.is_acknowledged == is_acknowledged


def replay_submissions(script):
    model = ClusterModel(script.members)
    model.apply_playground_step(map(decode_event, script.events), {})
    return model.submissions


@pytest.mark.parametrize(("appended_at", "deciding_terms"), [(1.0, []), (9.0, [2])])
def test_old_leaders_entry_counts_as_lost_only_if_it_followed_the_successors_commit(appended_at, deciding_terms):
    script = EventScript(start_time=0.0)
    script.write(1, "state", role="leader", term=1)
    script.write(2, "state", log=[[1, 2, 1], [3, 3, 2]])
    script.write(2, "commit", ts=5.0, index=3, was=0)
    script.write(1, "append", term=1, ts=appended_at, entries=[[3, 1, "command", "Submit"]])
    log = replay_submissions(script)
    assert [each.deciding_term for each in log.recent] == deciding_terms


@pytest.mark.parametrize(("id", "leader", "is_kept"), [(1, 1, True), (2, None, True), (2, 2, False)])
def test_submission_is_forgotten_only_if_a_nodes_earlier_events_are_missing(id, leader, is_kept):
    script = EventScript(start_time=0.0)
    script.write(1, "state", role="leader", term=1)
    script.write(1, "append", term=1, ts=1.0, entries=[[2, 1, "command", "Submit"]])
    script.write(id, "state", term=id, ts=2.0, leader_id=leader, seq=3, pid=7)
    assert bool(replay_submissions(script).recent) == is_kept
    # Old events arrive one node at a time.
    script.write(1, "append", term=1, ts=1.0, entries=[[3, 1, "command", "Submit"]])
    assert bool(replay_submissions(script).recent) == is_kept


def test_submission_of_an_unknown_client_is_not_taken_for_a_retry():
    assert (
        list_steps(LOST_AND_RETRIED, is_button=False)[0] == "done: The client sends a job to n2, the leader of term 2."
    )


@pytest.mark.parametrize(("width", "height"), [(580, 250), (624, 215), (358, 290)])
def test_lost_quorum_and_all_steps_fit_together(width, height):
    context = show(f"{FIVE_NODES}; {KILL_AT_ONE_COPY}; crash n2; crash n3")
    drawing = simple_view.draw(replace(context, width=width, height=height))
    assert {"alarm", "explanation 0", "step 3 pending", "hint 0"} <= {shape.key for shape in drawing.shapes}
    assert list(find_text_problems(drawing, width, height)) == []


def test_hints_invite_the_early_kill_then_a_partition_then_the_logs():
    first_job = f"{FIVE_NODES}; {FINISHED_JOB}"
    early_kill = f"{first_job}; hold n1 -> *; propose n1 y; crash n1; timeout n2; release n1 -> *; restart n1; run 1"
    partition = f"{early_kill}; cut n1 | n2; heal"
    actions = [choose_action(show(script)) for script in (first_job, early_kill, partition)]
    assert actions == [Action.SUBMIT_AND_KILL, Action.PARTITION, Action.READ_LOG]


def test_hints_invite_a_pause_only_on_a_real_cluster():
    idle = show(f"{FIVE_NODES}; {FINISHED_JOB}")
    context = show(f"{FIVE_NODES}; {FINISHED_JOB}; hold n1 -> *; propose n1 y", is_button=False)
    context.model.submissions.recent[-1].was_slowed = True
    context.model.leader.slow_index = context.model.leader.last_index
    assert (choose_action(idle), choose_action(context)) == (Action.SUBMIT_AND_KILL, Action.KILL_LEADER_NOW)
    idle.model.leader.is_simulated = False
    context.model.leader.is_simulated = False
    assert (choose_action(idle), choose_action(context)) == (Action.PAUSE_AND_SUBMIT, Action.PAUSE_NOW)


@pytest.mark.parametrize(
    ("record", "text"),
    [
        (NodeStarted(1, True, 4321, "1.2.3", "abrupt"), "n1 restarts after a crash."),
        (StartFailed(1, 4321, "1.2.3", "its port is in use"), "n1 fails to start: its port is in use."),
    ],
)
def test_main_sentence_has_no_process_id_or_version(record, text):
    assert RecentEvent(1, 0.0, record).text == text
    assert "process 4321 (version 1.2.3)" in record.text


@pytest.mark.parametrize("width", [358, 580])
@pytest.mark.parametrize(("kills", "has_quorum"), [("crash n1", True), ("crash n1; crash n2; crash n3", False)])
def test_queue_says_that_no_result_can_be_recorded_only_without_a_quorum(kills, has_quorum, width):
    drawing = queue_panel.draw(replace(show(f"{FIVE_NODES}; propose n1 x; take w n1; {kills}"), width=width))
    assert any("no result can be recorded" in getattr(shape, "text", "") for shape in drawing.shapes) != has_quorum
    assert list(find_text_problems(drawing, width, 250)) == []


def test_role_label_masks_the_lines_behind_it():
    drawing = cluster_panel.draw(replace(show(f"{FIVE_NODES}; cut n1 n2 | n3 n4 n5"), height=600))
    shapes = {shape.key: shape for shape in drawing.shapes}
    label, mask = shapes["n1 caption"], shapes["n1 caption mask"]
    assert shapes["side 0"].layer <= ZOrder.LINKS < mask.layer < label.layer
    assert mask.x1 - mask.x0 > measure_widest_font(label.text, label.font)
    assert mask.y0 < label.y < mask.y1


def test_last_hint_leads_to_the_lessons():
    context = show(f"cluster 1 leader=n1; {FINISHED_JOB}")
    with_logs = replace(ALL_FEATURES, has_lessons=True)
    assert choose_action(replace(context, features=with_logs)) == Action.READ_LOG
    without_logs = WindowCapabilities(can_submit=True, has_lessons=True)
    assert choose_action(replace(context, features=without_logs)) == Action.OPEN_LESSONS


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("is_held", "action"), [(True, Action.KILL_OR_RESUME), (False, Action.RESUME_PLAYBACK)])
def test_pause_invites_a_kill_only_while_the_entry_is_held(is_held, action):
    viewing = watch_submission(-1.0, SLOW_RECORDING)
    viewing.playback.toggle_pause()
    context = replace(show(FIVE_NODES), model=viewing.playback.model, playback=viewing.playback)
    context.view.shows_held_entry = is_held
    assert choose_action(context) == action


def test_hint_waits_for_the_retry_but_not_for_a_client_that_gave_up():
    context = show(f"{FIVE_NODES}; {KILL_AT_ONE_COPY}; timeout n2")
    assert choose_action(context) == Action.WATCH_RETRY
    context.model.now += RETRY_EXPECTED_S + 1
    assert choose_action(context) == Action.RESTART_OR_KILL


def test_hints_skip_what_is_impossible():
    assert choose_action(show(f"{FIVE_NODES}; {FINISHED_JOB}", is_button=False)) == Action.KILL_LEADER
    assert choose_action(show(f"cluster 1 leader=n1; {FINISHED_JOB}")) == Action.READ_LOG
    two_nodes = show(f"cluster 2 leader=n1; {FINISHED_JOB}")
    assert choose_action(two_nodes) == Action.PARTITION
    assert choose_action(replace(two_nodes, features=WindowCapabilities(can_submit=True))) == Action.SUBMIT


@pytest.mark.parametrize(
    ("script", "action"),
    [
        (FIVE_NODES, Action.SUBMIT),
        (f"{FIVE_NODES}; {FINISHED_JOB}", Action.STOP_BY_HAND),
        (f"{FIVE_NODES}; {FINISHED_JOB}; crash n5", Action.RESTART_BY_HAND),
    ],
)
def test_hints_for_nodes_started_by_hand_offer_no_click_on_a_process(script, action):
    context = replace(show(script), features=replace(ALL_FEATURES, can_control_nodes=False))
    assert choose_action(context) == action


def test_partition_can_be_watched_before_the_hint_to_heal_it():
    context = show(f"{FIVE_NODES}; cut n1 | n2 n3 n4 n5")
    assert choose_action(context) == Action.WATCH_PARTITION
    assert choose_action(replace(context, animation_time=LINK_FAULT_WATCH_S)) == Action.HEAL


@pytest.mark.parametrize(
    ("faults", "hint"),
    [
        ("cut n5; pause n5", "Click n5 to resume it before you repair its links."),
        ("cut n5; pause n5; pause n4", "Click n5 to resume it before you repair its links."),
        ("cut n5; pause n4", "Click “Heal all” to repair the network."),
        ("cut n4; cut n5; pause n5", "Click “Heal all” to repair the network."),
    ],
)
def test_hint_asks_to_resume_a_paused_node_if_only_its_links_are_cut(faults, hint):
    context = show(f"{FIVE_NODES}; {faults}")
    context.model.link_fault_at = context.model.now - LINK_FAULT_WATCH_S - 1
    assert simple_view.choose_statements(context).hint.text == hint


def test_old_partition_is_not_watched_again():
    context = show(f"{FIVE_NODES}; cut n1 | n2 n3 n4 n5")
    context.model.link_fault_at = context.model.now - LINK_FAULT_WATCH_S - 1
    assert choose_action(context) == Action.HEAL


def test_hint_does_not_ask_to_restart_a_starting_node():
    context = show(f"{FIVE_NODES}; crash n5")
    model = context.model
    model.statuses[5] = NodeConnectionStatus(5, "refusing", model.now)
    assert choose_action(context) == Action.RESTART_OR_KILL
    model.restart_requests[5] = model.now
    assert choose_action(context) == Action.SUBMIT


def test_no_experiment_is_suggested_while_a_node_starts():
    context = show(f"cluster 3 leader=n1; {FINISHED_JOB}; crash n1; timeout n2")
    model = context.model
    model.statuses[1] = NodeConnectionStatus(1, "refusing", model.now)
    model.restart_requests[1] = model.now
    assert simple_view.choose_statements(context).hint is None


def test_partition_is_not_suggested_if_a_missing_node_would_cost_the_quorum():
    context = show(f"cluster 3 leader=n1; {FINISHED_JOB}")
    context.model.statuses[3] = NodeConnectionStatus(3, "unreachable", context.model.now)
    assert choose_action(context) == Action.READ_LOG


@pytest.mark.parametrize(
    ("script", "is_counted"),
    [
        (f"{KILL_AT_ONE_COPY}; timeout n2; hold * -> *; again c n2", True),
        (f"{KILL_AT_TWO_COPIES}; timeout n2; hold * -> *; again c n2", False),
        ("propose n1 x; hold * -> *; take w n1", False),
    ],
)
def test_copies_are_not_counted_again_for_a_committed_job(script, is_counted):
    context = show(f"{FIVE_NODES}; {script}")
    for panel in (simple_view, cluster_panel):
        texts = [getattr(shape, "text", "") for shape in panel.draw(replace(context, height=600)).shapes]
        assert any(text.endswith(("1 of 5 copies", "copies confirmed")) for text in texts) == is_counted
    assert is_counted or simple_view.choose_statements(context).explanation


def test_committed_entry_is_called_safe_during_the_delay_and_invites_the_kill():
    context = show(f"{FIVE_NODES}; hold n1 -> n5; propose n1 x; take w n1")
    context.model.leader.slow_index = 2
    assert simple_view.choose_statements(context).explanation.text.startswith("The entry is safe now. ")
    assert choose_action(context) == Action.KILL_LEADER_DURING_JOB


def test_kill_is_not_invited_if_the_job_in_the_picture_has_already_finished(monkeypatch):
    script = f"{FIVE_NODES}; propose n1 x; take w n1"
    context = show(script)
    assert choose_action(context) == Action.KILL_LEADER_DURING_JOB
    monkeypatch.setattr(type(context), "latest_cluster_model", show(f"{script}; complete w n1").model)
    assert choose_action(context) != Action.KILL_LEADER_DURING_JOB


@pytest.mark.parametrize(("width", "is_hint_first"), [(374, True), (580, False)])
def test_hint_is_above_the_headline_only_in_a_narrow_panel(width, is_hint_first):
    drawing = simple_view.draw(replace(show(FIVE_NODES), width=width, height=290))
    shapes = {shape.key: shape for shape in drawing.shapes}
    assert (shapes["hint 0"].y < shapes["headline"].y) == is_hint_first
    assert list(find_text_problems(drawing, width, 290)) == []
