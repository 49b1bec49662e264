"""The text output of the `inspect` command. A fact that could not be read from a damaged file is None."""

import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from glassraft.cli.format.cluster import format_size
from glassraft.cli.format.jobs import format_labelled_line
from glassraft.util import console


def format_data_directory(report: Mapping[str, Any]) -> str:
    """Format one block per node, and name the most up-to-date log if there are several nodes."""
    blocks = [_format_node(node, report["directory"]) for node in report["nodes"]]
    if len(blocks) > 1:
        blocks.append(_describe_comparison(report["nodes"], report["most_up_to_date"]))
    return "\n\n".join(blocks)


def _format_node(node: Mapping[str, Any], directory: str) -> str:
    title = f"n{node['id']} in {directory}" + (" (running, so these values are changing)" if node["running"] else "")
    rows = [format_labelled_line(label, console.escape_to_single_line(text)) for label, text in _list_facts(node)]
    return "\n".join([console.escape_to_single_line(title), *rows])


def _list_facts(node: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    cluster = f"{node['cluster'] or '?'}, ID {node['cluster_id']}"
    vote = "no vote" if node["voted_for"] is None else f"voted for n{node['voted_for']}"
    yield "cluster", "unknown" if node["cluster_id"] is None else cluster
    yield "term", "unknown" if node["term"] is None else f"{node['term']}, {vote}"
    yield "log", _describe_log(node)
    yield "last applied", _describe_last_applied(node)
    members = [f"n{each['id']} at {each['address']}{'' if each['voter'] else ' (learner)'}" for each in node["members"]]
    yield from _label_first("members", members or ["unknown"])
    counts = ", ".join(f"{count:,} {state}" for state, count in (node["jobs"] or {}).items() if count)
    yield "jobs", "unknown" if node["jobs"] is None else counts or "none"
    yield from _label_first("Raft file", _describe_file(node["raft_file"]))
    yield from _label_first("queue file", _describe_file(node["queue_file"]))
    yield from _label_first("notes", node["notes"])
    if repair := node["repair"]:
        yield "repair", f"in progress, at stage {repair['stage']}: {repair['cause']}"
    yield from _label_first("damaged copies", node["damaged_copies"])


def _label_first(label: str, lines: Sequence[str]) -> Iterator[tuple[str, str]]:
    return ((label if number == 0 else "", line) for number, line in enumerate(lines))


def _describe_log(node: Mapping[str, Any]) -> str:
    first, last = node["first_log_index"], node["last_log_index"]
    if last is None:
        return "unknown"
    if last == 0:
        return "empty"
    start = "all compacted" if first is None else f"starts at entry {first}"
    return f"{start}, ends at entry {last} of term {node['last_log_term']}"


def _describe_last_applied(node: Mapping[str, Any]) -> str:
    if not node["last_applied"]:
        return "unknown" if node["last_applied"] is None else "nothing"
    try:
        when = time.strftime("%Y-%m-%d %H:%M:%S %z", time.localtime(node["last_applied_ms"] / 1_000))
    except OverflowError, OSError, ValueError:
        when = "an invalid time"
    return f"entry {node['last_applied']}, from {when}"


def _describe_file(file: Mapping[str, Any]) -> list[str]:
    facts = [file["name"]]
    if file["state"] != "missing":
        facts.append(format_size(file["size"]))
    if file["format"] is not None:
        facts.append(f"format {file['format']}")
    return [f"{', '.join(facts)}: {file['state']}", *filter(None, [file["problem"]])]


def _describe_comparison(nodes: Sequence[Mapping[str, Any]], best: Sequence[int]) -> str:
    if len({node["cluster_id"] for node in nodes} - {None}) > 1:
        return "These nodes belong to different clusters, so their logs cannot be compared."
    if not best:
        return "No node has a usable Raft file."
    text = f"Most up-to-date log: {_format_names(best)}."
    ignored = [node["id"] for node in nodes if node["raft_file"]["state"] in ("damaged", "missing", "unreadable")]
    return f"{text} Not compared, for lack of a usable Raft file: {_format_names(ignored)}." if ignored else text


def _format_names(ids: Sequence[int]) -> str:
    return ", ".join(f"n{id}" for id in ids)
