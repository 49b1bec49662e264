"""A simulated cluster in which messages wait, and the moment that its own event files tell of."""

import pathlib

from glassraft.events import Fold, read_all
from glassraft.explain import ClusterState
from glassraft.simulation.scenario import Scenario


class Stage:
    """A scenario, and the moment that its events tell of."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.scenario = Scenario(record=folder)
        self.folder = folder

    def run(self, script: str) -> "Stage":
        """Each line in turn."""
        for line in script.strip().splitlines():
            self.scenario.run(line.strip())
        return self

    def moment(self) -> ClusterState:
        """As the window would fold it; who runs and what is held, the simulator knows."""
        world = self.scenario.world
        up = [node for node in world.nodes.values() if node.replica is not None]
        for node in up:
            node.event_writer.flush()
        fold = Fold()
        for event in read_all(self.folder):
            fold.apply(event)
        return ClusterState.of(
            fold,
            running={node.id for node in up if not node.paused},
            paused={node.id for node in up if node.paused},
            held=[carried.input_event.metadata.id for carried in world.network.held],
        )

    def broken(self) -> list[str]:
        """The properties that did not hold."""
        return [line for line in self.scenario.lines if line.startswith("BROKEN")]
