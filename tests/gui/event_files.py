"""Writes the synthetic sample run as the event files that real nodes would produce."""

from pathlib import Path

from glassraft.events import EventWriter
from tests.gui.event_streams import MEMBERS, story

COMMON = frozenset(("ts", "mono", "clock", "node", "seq", "event", "term", "why"))


def write_logs(folder: Path) -> None:
    """Write one event file per node of the sample run to the directory."""
    script, moment = story(), [0.0]
    for node in MEMBERS:
        writer = EventWriter(
            node,
            folder / f"node-{node}.jsonl",
            max_bytes=10**9,
            keep=2,
            ring=64,
            whole_state=dict,
            now=lambda: moment[0],
            mono=lambda: moment[0],
        )
        for event in script.events:
            if event["node"] == node:
                moment[0] = event["ts"]
                writer.heard(event["clock"] - 1)
                fields = {name: value for name, value in event.items() if name not in COMMON}
                writer.write(event["event"], event["term"], event.get("why", ""), **fields)
        writer.close()
