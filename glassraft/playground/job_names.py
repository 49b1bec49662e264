"""Jobs by the names that a script gives them: nodes tell of a job by its id, which stands in no script.

playground.py takes the names for what it shows, and visualizer.py for a scenario that it plays.
"""

import json
import sys
from pathlib import Path

from glassraft.events import Event
from glassraft.jobqueue import ids
from glassraft.jobqueue.commands import commands
from glassraft.raft.messages import Entry
from glassraft.raft.ready import TraceEvent
from glassraft.simulation.scenario import Scenario
from glassraft.simulation.world.node import Node


class NamingScenario(Scenario):
    """A scenario that is recorded, and knows by which names its jobs were submitted."""

    def __init__(self, record: Path) -> None:
        """`record`: the folder for the event files."""
        super().__init__(record)
        self._folder = record
        self._names: dict[str, dict[int, str]] = {}
        """By id, and by the node that has it: where a rule is broken, they may have different jobs under one id."""
        self._alike: dict[str, list[str]] = {}
        """By name, the ids of the jobs that were submitted under it."""

    def noted(self, node: Node, note: TraceEvent) -> None:
        """A server noted what happened: once an entry is committed, its jobs have their ids."""
        if note.event == "commit":
            was, index = note.fields["was"], note.fields["index"]
            for entry in node.server.log.slice(was + 1, max_entries=index - was, max_bytes=sys.maxsize):
                self._learn(node.id, entry)
        super().noted(node, note)

    def _learn(self, node: int, entry: Entry) -> None:
        if commands.op_of(entry.command) != "Submit":
            return
        for position, job in enumerate(json.loads(entry.command)["a"]["jobs"]):
            id = ids.to_text(ids.number(entry.index, position))
            alike = self._alike.setdefault(job["task"], [])
            if id not in alike:
                alike.append(id)
            again = f" ({alike.index(id) + 1})" if id != alike[0] else ""
            self._names.setdefault(id, {}).setdefault(node, job["task"] + again)

    def by_name(self, event: Event) -> Event:
        """The same event, with names in the place of the ids."""
        if event["event"] != "apply":
            return event
        return event | {"jobs": [[self._name(event["node"], id), *move] for id, *move in event["jobs"]]}

    def _name(self, node: int, id: str) -> str:
        """Who got a job with a snapshot has committed no entry with it: then another's name for it is taken."""
        names = self._names.get(id, {})
        return names.get(node) or next(iter(names.values()), id)

    def name_recorded(self) -> None:
        """Put the names into the files, once the scenario is closed."""
        for file in self._folder.glob("node-*.jsonl"):
            events = map(json.loads, file.read_text("utf-8").splitlines())
            lines = [json.dumps(self.by_name(event), separators=(",", ":")) for event in events]
            file.write_text("\n".join([*lines, ""]), "utf-8")
