"""Sample logs of five nodes for the tests of the Logs panel."""

from glassraft.events import decode_event
from glassraft.gui.drawing.theme import LIGHT_THEME
from glassraft.gui.export import svg
from glassraft.gui.model.cluster_model import ClusterModel
from glassraft.gui.model.event_history import EventHistory
from glassraft.gui.playback.playback import Playback
from glassraft.gui.scene import RenderContext, draw_panel
from glassraft.gui.view_state import ViewState
from glassraft.jobqueue import ids
from glassraft.jobqueue.machine.cluster_ids import derive_log_index_to_job_id_offset
from tests.gui.event_streams import MEMBERS, EventScript

CLUSTER_ID = "4-seed"
LAPTOP_SIZE = (615, 260)


def job_id(index, position=0):
    return ids.format_job_id(ids.make_job_id(index + derive_log_index_to_job_id_offset(CLUSTER_ID), position))


def start_cluster(*operations):
    """Return the events of five nodes whose leader, n1, has appended a no-op entry and then the operations."""
    script = EventScript()
    script.start(*script.members)
    for event in script.events:
        if event["event"] == "state":
            event["cluster_id"] = CLUSTER_ID
    script.elect(1, 2, 3)
    for operation in operations:
        script.append(1, 1, operation)
    return script


def load(script):
    model = ClusterModel(script.members)
    assert model.load_recorded_events(map(decode_event, script.events), budget_s=float("inf"))
    return model


class RunningJob:
    """The Logs panel of five nodes that have stored a no-op, a submission, a claim and five clock entries."""

    def __init__(self, **view):
        self.script, history = start_cluster(), EventHistory()
        self.model, self.view = ClusterModel(MEMBERS, history), ViewState(**view)
        self.playback, self.time = Playback(self.model, history, live=True), 0.0
        self.append("noop", nodes=MEMBERS[1:])
        for operation, count in (("Submit", 1), ("Take", 1), ("Tick", 5)):
            self.append(operation, count)

    def append(self, operation, count=1, nodes=MEMBERS, term=1):
        for node in nodes if count else ():
            self.script.append(node, count, operation, term)
        return self.draw()

    def draw(self):
        self.model.load_recorded_events(map(decode_event, self.script.events), budget_s=float("inf"))
        self.script.events.clear()
        self.time += 1
        model = self.playback.model
        context = RenderContext(
            model, self.view, LIGHT_THEME, svg.measure_text, *LAPTOP_SIZE, self.time, playback=self.playback
        )
        picture = draw_panel("logs", context)
        self.shapes = {shape.key: shape for shape in picture.shapes}
        self.targets = [area.target for area in picture.clickable_areas]
        return self

    @property
    def headings(self):
        """The headings of the columns that hold an entry."""
        columns = sorted({target[3] for target in self.targets if target[0] == "cell"})
        return [self.shapes[f"index {column}"].text for column in columns]

    def read_row(self, node):
        columns = [target[3] for target in self.targets if target[:2] == ("cell", node)]
        keys = [[f"row {node} {column} {name}" for name in ("command", "job")] for column in columns]
        return [" ".join(self.shapes[key].text for key in cell if key in self.shapes) for cell in keys]
