"""Scenarios for the statements that random activity seldom or never produces. Each returns after checking them."""

from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from functools import partial

import pytest

from glassraft.events.network_fault_types import MAX_HOLD_S
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export.svg import measure_text
from glassraft.gui.narration.unaccepted_requests import RequestUnaccepted
from glassraft.gui.playback.playground_state import PlaygroundDisplayState
from glassraft.gui.scene.render_context import RenderContext, WindowCapabilities
from glassraft.gui.scene.simple.hints import Action
from glassraft.gui.view_state import ViewState
from glassraft.jobqueue.commands import commands
from glassraft.playground.playground import Playground
from tests.truth.header_checks import check_header
from tests.truth.lecture import open_lecture
from tests.truth.membership_checks import check_membership
from tests.truth.past_event_checks import check_past_events
from tests.truth.recording import Recorder
from tests.truth.runs import check_frame, check_logs
from tests.truth.state import History
from tests.truth.worker_lecture import follow_hints_about_workers

UNSERVED_JOB = {"task": "resize", "queue": "unserved"}

SCRIPTS = {
    "split vote": "cluster 5; hold * -> *; timeout n1 n2",
    "disruption": "cluster 3 leader=n1; cut n3; run 1.5; heal; heartbeat n1",
    "denied vote": "cluster 5 leader=n1; cut n1 n2 n3 | n4 n5; propose n1 a; crash n1; heal; timeout n4; timeout n2",
    "disruption without a cut": "cluster 3 leader=n1; hold n1 -> n3; run 1.5",
    "transfer during an isolation": "cluster 3 leader=n1; cut n3; run 1.5; transfer n1 n2",
    "equal sides": "cluster 4 leader=n1; cut n1 n2 | n3 n4; heal; pause n2; pause n3",
    "two deletions": "cluster 5 leader=n1; cut n1 n2 | n3 n4 n5; propose n1 a; timeout n3; heal; heartbeat n3",
    "paused leader": "cluster 3 leader=n1; pause n1; timeout n2; resume n1",
    "every node killed": "cluster 3 leader=n1; crash n1 n2 n3",
    "long pause": "cluster 3 leader=n1 check_quorum=on; pause n1; hold * -> n1; run 3; resume n1; run 0.1; release",
    "isolated leader": "cluster 3 leader=n1 check_quorum=on; cut n1; run 3",
    "one cut link": "cluster 4 leader=n1 check_quorum=on; cut n1 -> n2; run 2; cut n2 -> n3",
    "leader without followers": "cluster 3 leader=n1 check_quorum=on; crash n2 n3; run 3",
    "worker": "cluster 3 leader=n1; propose n1 a; take worker n1; complete worker n1",
    "crashed worker": (
        "cluster 3 leader=n1; propose n1 a; take worker n1; crash worker; wait 3; heartbeat n1; take worker n1"
    ),
    "two payments": (
        "cluster 3 leader=n1; propose n1 a; take w1 n1; pay w1 n1; pause w1; wait 3; heartbeat n1; "
        "take w2 n1; pay w2 n1 idempotent=on; resume w1; complete w1 n1; crash w2"
    ),
    "late renewal": "cluster 3 leader=n1; propose n1 a; take w1 n1; wait 3; heartbeat n1; extend w1 n1",
    "paid twice and once": (
        "cluster 3 leader=n1; propose n1 a b; take w1 n1; pay w1 n1; take w2 n1; pay w2 n1 idempotent=on; crash w1 w2; "
        "restart w1; wait 3; heartbeat n1; take w1 n1; pay w1 n1; take w2 n1; pay w2 n1 idempotent=on; complete w1 n1"
    ),
    "lease without a leader": "cluster 3 leader=n1; propose n1 a; take w1 n1; cut n1; crash n1; heal; timeout n2",
    "retry": "cluster 3 leader=n1; propose n1 a; take w1 n1; fail w1 n1; run 2; take w2 n1; complete w2 n1",
    "idle worker": "cluster 3 leader=n1; workers w1; pause w1; resume w1; crash w1; restart w1",
    "reads": "cluster 3 leader=n1; read n1 r; propose n1 a b; read n1 r; read n2 r; cut n1; read n1 r",
    "lease read": "cluster 3 leader=n1 check_quorum=on leases=on; propose n1 a; heartbeat n1; cut n1; read n1 r",
    "duplicate": "cluster 3 leader=n1; submit client n1 a; again client n1; again client n2",
    "rejected change": "cluster 3 leader=n1; remove n2 n3; hold n2 -> * AppendEntries; timeout n2; remove n2 n1",
    "entry of an old term": "cluster 3 leader=n1 batch=1; cut n1; propose n1 a; crash n1; restart n1; heal; timeout n1",
    "two leaders append": (
        "cluster 3 leader=n1; cut n1; hold n2 -> n3 AppendEntries; timeout n2; propose n1 a; wait 0.2; release"
    ),
    "transfer": "cluster 3 leader=n1; transfer n1 n2; cut n3; transfer n2 n3; wait 1.3; heartbeat n2",
    "comment": "cluster 3; # The first election begins.; timeout n1",
    "snapshot requested again": (
        "cluster 3 leader=n1 kept=1 compact=1; crash n3; propose n1 a b c d; run 0.5; restart n3; "
        "crash n3 before place; heartbeat n1; run 0.3; restart n3; run 2"
    ),
}

SCRIPTS_WITHOUT_FRAME_CHECKS = {
    "membership": "cluster 3 leader=n1 spare=1; add n1 n4; run 0.3; remove n1 n2",
    "replayed queue": "cluster 3 leader=n1; damage n2 queue lost_file; scrub n2; heartbeat n1",
    "replaced queue": (
        "cluster 3 leader=n1 kept=1 compact=1; propose n1 a b c; run 0.5; damage n2 queue lost_file; scrub n2; run 1"
    ),
    "damaged entry": "cluster 3 leader=n1; propose n1 a b; run 0.5; damage n2 raft bit_flip 2; scrub n2",
    "rejoin": "cluster 3 leader=n1; damage n2 raft lost_file; scrub n2; run 2",
    "refused repair": "cluster 1 leader=n1; damage n1 raft lost_file; scrub n1",
    "lost entries": "cluster 3 leader=n1; copy n2; propose n1 a; crash n2; restore n2; restart n2; heartbeat n1",
    "wiped disk": "cluster 3 leader=n1; empty n2",
    "two votes": "cluster 3 broken=votes-twice; hold * -> *; timeout n1 n3; release n1 -> n2; release n3 -> n2",
}
"""The checks of frames assume fixed members, intact disks and a correct Raft. These get only the checks that do not."""


def check_script(script: str, *, checks_frames: bool) -> None:
    """Run commands, which semicolons separate, in a playground. Check the window after each, and then the logs."""
    setup, *lines = script.split("; ")
    history = History("playground", script=lines)
    with pytest.MonkeyPatch.context() as patch:
        recorder = Recorder(history, patch)
        with closing(Playground([setup])) as playground:
            display = PlaygroundDisplayState(playground)
            for line in lines:
                playground.run_step(line)
                display.refresh()
                context = _make_context(display)
                if checks_frames:
                    check_frame(context, history)
                else:
                    check_header(history.shown_in(context))
                    check_membership(history.shown_in(context))
                    check_past_events(history.shown_in(context))
            check_logs(recorder, display.model)


def _make_context(display: PlaygroundDisplayState) -> RenderContext:
    view = ViewState(shows_details=False)
    features = WindowCapabilities(is_live=False)
    return RenderContext(
        display.model, view, LIGHT_THEME, measure_text, 700, 650, features=features, playground_step=display.step
    )


def control_nodes_by_hand() -> None:
    with open_lecture("by hand", size=3) as lecture:
        lecture.world.send("Submit", commands.check_submit_jobs_command([UNSERVED_JOB]))
        lecture.wait_for_hint(Action.STOP_BY_HAND)
        lecture.cluster.perform_node_operation("kill", lecture.world.newest_leader.id)
        lecture.wait_for_hint(Action.RESTART_BY_HAND)


def open_window_before_the_leader_responds() -> None:
    with open_lecture(size=3) as lecture:
        lecture.reopen_window()
        lecture.cluster.unpolled_nodes.add(lecture.world.newest_leader.id)
        lecture.wait(1)


def detect_exit_of_leader() -> None:
    with open_lecture(size=3) as lecture:
        lecture.world.settings = replace(lecture.world.settings, detects_leader_exit=True)
        lecture.cluster.perform_node_operation("kill", lecture.world.newest_leader.id)
        lecture.wait(1)


def submit_without_a_majority() -> None:
    """The waiting request replaces the steps of an earlier job, and gets its own when the majority returns."""
    with open_lecture("landing") as lecture:
        window = lecture.window
        window.submit_job()
        lecture.wait_until(lambda: [step.mark for step in lecture.steps] == ["done"] * 4)
        earlier_index = lecture.steps[0].log_index
        victims = sorted(window.model.node_ids, key=lambda id: id != window.model.leader.id)[:3]
        for id in victims:
            window.toggle_node(id)
        lecture.wait(2)
        window.submit_job()
        lecture.wait(12)
        assert lecture.steps == [RequestUnaccepted("submit", "pending")]
        window.toggle_node(victims[0])
        lecture.wait_until(lambda: lecture.steps != [RequestUnaccepted("submit", "pending")])
        assert lecture.steps[0].log_index > earlier_index
        lecture.wait_until(lambda: [step.mark for step in lecture.steps] == ["done"] * 4)


def fill_disk_of_follower() -> None:
    with open_lecture(size=3) as lecture:
        follower = next(node for node in lecture.world.running_nodes if node.server.role == "follower")
        follower.is_full = True
        lecture.wait(3)
        follower.is_full = False
        lecture.wait(3)


def purge_jobs() -> None:
    with open_lecture(size=1) as lecture:
        lecture.world.send("Submit", commands.check_submit_jobs_command([UNSERVED_JOB] * 6))
        lecture.wait(0.5)
        lecture.world.send("Cancel", commands.check_cancel_jobs_command({"queue": "unserved"}))
        lecture.wait(0.5)
        lecture.world.send("Purge", commands.check_purge_jobs_command({"queue": "unserved"}))
        lecture.wait_without_checks(0.5)  # The checks of the cards assume that a job is never removed.


def hold_entry_until(ending: str) -> None:
    with open_lecture(size=3) as lecture:
        earlier_job = UNSERVED_JOB | {"delay_ms": 5_000} if ending == "timer" else UNSERVED_JOB
        lecture.world.send("Submit", commands.check_submit_jobs_command([earlier_job]))
        lecture.wait(0.5)
        lecture.wait(1)
        lecture.submit(UNSERVED_JOB)
        lecture.pause_at(1)
        if ending == "hold_limit":
            lecture.wait_without_checks(MAX_HOLD_S - 1)
        lecture.wait_until(lambda: lecture.window.view.moved_on)
        assert lecture.window.view.moved_on.ending == ending


SCENARIOS: dict[str, Callable[[], None]] = {
    **{name: partial(check_script, script, checks_frames=True) for name, script in SCRIPTS.items()},
    **{
        name: partial(check_script, script, checks_frames=False)
        for name, script in SCRIPTS_WITHOUT_FRAME_CHECKS.items()
    },
    "by hand": control_nodes_by_hand,
    "awaited leader": open_window_before_the_leader_responds,
    "exit of the leader": detect_exit_of_leader,
    "waiting submission": submit_without_a_majority,
    "full disk": fill_disk_of_follower,
    "purge": purge_jobs,
    "hints about workers": follow_hints_about_workers,
    "timer ends a hold": partial(hold_entry_until, "timer"),
    "time limit ends a hold": partial(hold_entry_until, "hold_limit"),
}
