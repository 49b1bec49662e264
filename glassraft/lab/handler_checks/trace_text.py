"""The text in which a handler test shows states, messages and what a handler did."""

import re
from collections.abc import Iterator, Mapping, Sequence

from glassraft.lab.interface import AppendEntriesReply, Entry, Node
from glassraft.lab.snapshot_interface import Log, Snapshot
from glassraft.lab.student_node import CallResult, StudentNode

MAX_SHOWN_ENTRIES = 8
WIDTH = 98

ENTRY_LEGEND = "Entries are shown as (term,command). A log is shown from index 1, without the placeholder."


def format_entries(entries: Sequence[Entry]) -> str:
    """Return text such as "[(1,a) (1,b) (2,c)]"."""
    shown = [f"({term},{command!s:.20})" for term, command in entries[:MAX_SHOWN_ENTRIES]]
    if len(entries) > MAX_SHOWN_ENTRIES:
        shown.append(f"and {len(entries) - MAX_SHOWN_ENTRIES} more")
    return f"[{' '.join(shown)}]"


def format_value(value: object) -> str:
    """Return an attribute or a field of a message as a student would write it, or a list of entries in short form."""
    if isinstance(value, Snapshot):
        return f"<snapshot up to index {value.last_included_index}, term {value.last_included_term}>"
    if isinstance(value, list | tuple):
        return format_entries(value)
    return f'"{str.__str__(value)}"' if isinstance(value, str) else repr(value)


def format_message(message: tuple[object, ...]) -> str:
    """Return a request or reply with its fields, except for unused conflict hints."""
    fields: Mapping[str, object] = message._asdict()  # type: ignore[attr-defined]
    if isinstance(message, AppendEntriesReply):
        fields = {name: value for name, value in fields.items() if value or not name.startswith("conflict")}
    return f"{type(message).__name__}({', '.join(f'{name}={format_value(value)}' for name, value in fields.items())})"


def describe_state(raft: Node) -> dict[str, str]:
    """Return the text of each attribute of Figure 2 that matters in the node's role, by name."""
    state = {name: format_value(getattr(raft, name)) for name in ("role", "current_term", "voted_for")}
    state["log"] = _format_log(raft.log)
    state |= {name: format_value(getattr(raft, name)) for name in ("commit_index", "last_applied")}
    if raft.role == "leader":
        state |= {name: str(dict(getattr(raft, name))) for name in ("next_index", "match_index")}
    return state


def _format_log(log: Sequence[Entry]) -> str:
    if isinstance(log, Log) and log.snapshot.last_included_index:
        return f"{format_value(log.snapshot)}{format_entries(log.retained[1:])}"
    return format_entries(log[1:])


def format_state(state: Mapping[str, str]) -> str:
    return ", ".join(f"{name}={value}" for name, value in state.items())


def describe_effects(node: StudentNode, result: CallResult, before: Mapping[str, str]) -> Iterator[str]:
    """Yield one line for each kind of thing that the node's last handler did."""
    after = describe_state(node.raft)
    if changes := {name: value for name, value in after.items() if before.get(name) != value}:
        yield f"sets {format_state(changes)}"
    applied = [item for item in result.applied if isinstance(item, Entry)]
    actions = {
        "resets its election timer": result.timer_resets,
        "calls persist()": result.persisted,
        "calls restore()": len(applied) < len(result.applied),
        f"applies {format_entries(applied)}": applied,
    }
    if any(actions.values()):
        yield ", ".join(text for text, happened in actions.items() if happened)
    is_saved = {
        "current_term": node.saved_term == node.raft.current_term,
        "voted_for": node.saved_vote == node.raft.voted_for,
        "log": node.saved_log == node.log,
    }
    if unsaved := [name for name in changes if not is_saved.get(name, True)]:
        yield f"does not call persist() after changing {' and '.join(unsaved)}"
    receivers: dict[str, dict[str, None]] = {}
    for peer, request, _ in result.sent:
        receivers.setdefault(format_message(request), {})[f"n{peer}"] = None
    for text, peers in list(receivers.items())[:3]:
        yield f"sends {', '.join(peers)} {text}"
    if len(receivers) > 3:
        yield f"sends {len(receivers) - 3} other requests"
    if result.reply is not None:
        yield f"returns {format_message(result.reply)}"


def wrap(line: str) -> list[str]:
    """Break a long line between the fields of a state or message, and indent the continuation."""
    first, *fields = re.split(r"(?<=,) (?=\w+=)| (?=to its request)", line)
    lines = [first]
    for field in fields:
        if len(lines[-1]) + 1 + len(field) <= WIDTH:
            lines[-1] += f" {field}"
        else:
            lines.append(f"        {field}")
    return lines


def shows_entries(lines: Sequence[str]) -> bool:
    """Return True if the lines need `ENTRY_LEGEND`."""
    return any("[(" in line for line in lines)
