"""Helpers that write a scripted run and the launcher's events to a log directory."""

import json

from tests.gui.event_streams import EventScript


def save(script, directory):
    for node in script.members:
        lines = [json.dumps(event, separators=(",", ":")) + "\n" for event in script.events if event["node"] == node]
        (directory / f"node-{node}.jsonl").write_text("".join(lines), encoding="ascii")
    return directory


def record(script, directory, node, kind, **fields):
    """Append an event to the launcher's log, with a second of idle time before and after it."""
    now = script.start_time + script.elapsed_s + 1
    script.elapsed_s += 2
    event = {"ts": now, "mono": now, "clock": 0, "node": node, "seq": 0, "event": "fault"}
    with (directory / "launcher.jsonl").open("a", encoding="ascii") as file:
        print(json.dumps(event | {"process": 1000 + node, "kind": kind, "text": ""} | fields), file=file)


def elected_script():
    script = EventScript(members=[1, 2, 3])
    script.start(1, 2, 3)
    script.elect(1, 2, 3)
    return script
