"""The verdict of the lab on a student's Raft, as a `lab_verdict` event records it."""

from pathlib import PurePath
from typing import NamedTuple

from glassraft.events.reader import Event


class LabVerdict(NamedTuple):
    """A rule that a student's code broke on one node. types.py describes the fields."""

    node: int
    check: str
    rule: str
    section: str
    explanation: str
    file: str
    line: int | None = None
    line_text: str = ""

    @classmethod
    def from_event(cls, event: Event) -> "LabVerdict":
        texts = (event.get(name, "") for name in ("check", "rule", "section", "explanation", "file"))
        check, rule, section, explanation, file = texts
        return cls(
            event["node"], check, rule, section, explanation, file, event.get("line"), event.get("line_text", "")
        )

    @property
    def event_fields(self) -> dict[str, object]:
        """The fields of the event that records this verdict."""
        return {name: value for name, value in self._asdict().items() if value is not None}

    @property
    def source_location(self) -> str:
        """The responsible line, as in "my_raft.py, line 7: self.role = 'leader'", or "" if none is known."""
        if not self.line:
            return ""
        location, text = f"{PurePath(self.file).name}, line {self.line}", self.line_text.strip()
        return f"{location}: {text}" if text else location
