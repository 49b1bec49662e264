"""The input of every function that draws a panel: the cluster's state, the user's selections and the theme."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from glassraft.gui.drawing.shapes import TextWidthFunction, truncate_text
from glassraft.gui.drawing.theme import Theme
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.playback.playback import Playback
from glassraft.gui.statements.past_statements import PastEvent
from glassraft.gui.view_state import OptionalPart, ViewState
from glassraft.narration.narrator import EventSentence

if TYPE_CHECKING:
    from glassraft.explain import MajorityOverlap, PeerKnowledge
    from glassraft.gui.playback.playground_state import SimulationClock
    from glassraft.learning.lesson_runner_base import LessonRunner
    from glassraft.playground.history_tree import HistoryStep
    from glassraft.simulation.scenario.interpreter import LessonPicture

_KEYBOARD_CLAUSE: Final = re.compile(r"(,? or|[,;:]) press .*")
_TOUCH_VERBS: Final = {"click": "tap", "Click": "Tap", "right-click": "long-press", "Right-click": "Long-press"}


@dataclass(frozen=True, slots=True)
class WindowCapabilities:
    """The actions that a window offers, its header label, and whether it shows a running cluster or a recording."""

    can_submit: bool = False
    can_fault_links: bool = False
    can_add_node: bool = False
    has_lessons: bool = False
    is_live: bool = True
    label: str = ""
    can_open_playground: bool = False
    """Whether the user can continue from the displayed cluster state in the interactive simulator."""
    suggests_opening_log: bool = False
    """Whether the nodes' log files are on this host, and the user has not opened one yet."""
    has_menus: bool = True
    can_control_nodes: bool = True
    """Whether the user can kill and restart nodes. It is false if they were started by hand."""
    can_show_all_events: bool = False
    has_started_nodes: bool = False
    """Whether the nodes were started after the window had opened. One that has no events yet is then starting."""
    can_control_workers: bool = False
    can_submit_samples: bool = False
    """Whether the window has the menu of sample jobs."""


@dataclass(frozen=True, slots=True)
class RenderContext:
    """Everything needed to draw one panel: the cluster's state, the user's selections, the theme and the size.

    `model` is the cluster at the point in time that `playback` selects, or at present if `playback` is None.
    `animation_time` is the clock for animations, in seconds.
    """

    model: ClusterModel
    view: ViewState
    theme: Theme
    measure: TextWidthFunction
    width: float
    height: float
    animation_time: float = 0.0
    features: WindowCapabilities = field(default_factory=WindowCapabilities)
    playback: Playback | None = None
    playground_step: "HistoryStep | None" = None
    """The user action whose result the interactive simulator is displaying, or None in other windows."""
    comparison_title: str = ""
    """A heading for the cluster, set only if two clusters are compared side by side. Neither is then clickable."""
    lesson_runner: "LessonRunner | None" = None
    peer_knowledge: "Mapping[int, PeerKnowledge | None] | None" = None
    """The chosen node's knowledge of each peer, if the user views the cluster from one node's perspective."""
    highlighted_majorities: "MajorityOverlap | None" = None
    """The nodes to highlight after a click on a log entry: those that store it, and those that elected the leader."""
    is_polling_slowly: bool = False
    """Whether the window polls the nodes only rarely, to save CPU time. Messages are then not shown."""
    has_next_lesson: bool = False
    """Whether the course has another lesson after the one that `lesson_runner` runs."""
    is_touch: bool = False
    """Whether the user points with a finger, and probably has no keyboard."""
    simulation_clock: "SimulationClock | None" = None
    """Whether a playground runs, and how fast. None in other windows, including lessons and challenges."""

    @property
    def is_simulation_running(self) -> bool:
        return self.simulation_clock is not None and self.simulation_clock.is_running

    @property
    def is_message_delivery_manual(self) -> bool:
        """Whether messages wait for the user to deliver them, as in a playground that neither runs nor replays."""
        return self.playground_step is not None and self.shows_latest_state and not self.is_simulation_running

    @property
    def latest_cluster_model(self) -> ClusterModel:
        """The most recent known state of the cluster, even while the user has rewound to an earlier time."""
        return self.model if self.playback is None else self.playback.present

    @property
    def runs_student_code(self) -> bool:
        """Whether the cluster runs a student's Raft, so that the window must not give reasons for what it does."""
        return self.latest_cluster_model.runs_student_code

    @property
    def shows_latest_state(self) -> bool:
        """Whether the display follows the latest cluster state instead of an earlier point in time."""
        return self.playback is None or self.playback.is_showing_present

    @property
    def is_traffic_too_heavy(self) -> bool:
        """Whether a running cluster replicates entries too often for them to be drawn."""
        is_following = self.features.is_live and self.model is self.latest_cluster_model
        return is_following and self.model.now < self.model.rounds.crowded_until

    @property
    def narrated_events(self) -> Sequence[EventSentence]:
        """The descriptions of the cluster's events up to the displayed point in time."""
        return self.model.sentences if self.playback is None else self.playback.event_descriptions()

    @property
    def notable_events(self) -> Sequence[PastEvent]:
        """The last few notable events up to the displayed point in time, oldest first."""
        return self.model.notable_events.list_latest() if self.playback is None else self.playback.list_notable_events()

    @property
    def all_notable_events(self) -> Sequence[PastEvent]:
        """All retained notable events up to the displayed point in time, oldest first."""
        if self.playback is None:
            return self.model.notable_events.list_all()
        return self.playback.list_all_notable_events()

    @property
    def violated_invariants(self) -> Sequence[str]:
        """The names of the invariants that were violated up to the displayed point in time."""
        return (
            [alarm.violated_invariant for alarm in self.model.violations]
            if self.playback is None
            else self.playback.violated_invariants()
        )

    @property
    def invites_actions(self) -> bool:
        """Whether this is the simple view of a running cluster on which the user can act."""
        is_current = self.shows_latest_state or self.view.shows_held_entry
        is_watching = self.lesson_runner is None and is_current and not self.is_message_delivery_manual
        return is_watching and self.features.can_submit and not self.shows("details")  # Others are read-only.

    @property
    def does_click_kill_node(self) -> bool:
        """Whether a click on a node kills or restarts it at once."""
        return self.invites_actions and self.features.can_control_nodes

    @property
    def does_click_kill_worker(self) -> bool:
        """Whether a click on a worker kills or restarts it at once. In a lesson, it opens the worker's menu."""
        is_current = self.shows_latest_state or self.view.shows_held_entry
        return is_current and self.features.can_control_workers and self.lesson_runner is None

    @property
    def lesson_picture(self) -> "LessonPicture | None":
        """The picture that a lesson shows instead of the usual one, unless the learner is exploring Raft itself."""
        runner = self.lesson_runner
        if runner is None or self.playground_step is None:
            return None
        if self.view.shows_details or runner.is_learner_experimenting or self.view.perspective_node is not None:
            return None
        return runner.current_part.picture

    def shows(self, part: OptionalPart) -> bool:
        """Return whether to draw a part of the picture that the simple view leaves out until it is needed."""
        return self.view.shows_details or part in self.view.revealed

    def commit_index(self, id: int) -> int:
        """Return a node's commit index as of the last time the header was drawn, so that all panels agree."""
        return self.view.commit_indexes.get(id, self.model.node(id).commit_index)

    def is_leader(self, id: int) -> bool:
        """Return whether to draw a node as the leader. In one node's perspective, that node's belief decides."""
        if self.peer_knowledge is not None and id in self.peer_knowledge and self.view.perspective_node is not None:
            return self.model.node(self.view.perspective_node).leader_id == id
        return self.model.node(id).role == "leader" and self.model.is_node_running(id)

    def word_hint(self, hint: str) -> str:
        """Return a hint, which is written for a mouse and a keyboard, in the words for the user's device.

        On a touch screen, "click a node, or press ?" becomes "tap a node". Keys must come last, after "or press" or
        after punctuation and "press", because the rest of the hint is dropped there.
        """
        if not self.is_touch:
            return hint
        return re.sub(r"[\w-]+", lambda word: _TOUCH_VERBS.get(word[0], word[0]), _KEYBOARD_CLAUSE.sub("", hint))

    def truncate_text(self, text: str, font: str, width: float) -> str:
        return truncate_text(text, font, width, self.measure)

    def format_last_contact(self, id: int, *, is_short: bool = False) -> str:
        """Return a label such as "last seen 3.2 s ago", or "not seen yet" if the node has never reported."""
        if self.model.node(id).has_missed_events:
            return "events missing"
        age_s = self.model.seconds_since_node_activity(id)
        if age_s is None:
            return "played by the test" if self.latest_cluster_model.is_handler_test else "not seen yet"
        age = f"{age_s:.1f} s ago" if age_s < 100 else f"{age_s / 60:.0f} min ago"
        return age if is_short else f"last seen {age}"

    def format_elapsed_time(self, ts: float) -> str:
        """Format a timestamp as the seconds since the start of the displayed run, such as "12.840"."""
        return f"{ts - (self.latest_cluster_model.start_time or ts):.3f}"
