"""The writer of a real node's events, with the files that its configuration asks for."""

from collections.abc import Callable

from glassraft.config import Config
from glassraft.events.writer import EventWriter
from glassraft.node.terminal_log import NodeLogWithTerminal


class NodeEventWriter(EventWriter):
    """Writes the trace `node-N.jsonl` and the readable `node-N.log`, unless `log_events` is off."""

    def __init__(self, config: Config, id: int, *, ring: int, whole_state: Callable[[], dict[str, object]]) -> None:
        path, max_bytes, keep = config.log_file(id), config.limits.event_file_bytes, config.limits.event_files_kept
        log = NodeLogWithTerminal(
            id, path.with_suffix(".log"), max_bytes=max_bytes, keep=keep, runs_student_code=bool(config.student_raft)
        )
        super().__init__(
            id,
            path if config.log_events else None,
            max_bytes=max_bytes,
            keep=keep,
            ring=ring,
            whole_state=whole_state,
            log_heartbeats=config.log_heartbeats,
            observer=log if config.log_events else None,
        )
