"""Client sessions in the reference model, which run each sequence number at most once (diss. §6.3)."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from glassraft.jobqueue.fields import HOUR_MS
from glassraft.jobqueue.machine import sessions
from glassraft.simulation.queue_model.submit import Answer


@dataclass
class Session:
    """One client's session in the reference model."""

    used_ms: int
    check_ms: int
    """Cluster time at which the session is next checked for expiry."""
    low: int
    answers: dict[int, tuple[str, Any, Answer]] = field(default_factory=dict)
    """The operation, arguments and response of each executed command, by sequence number."""


class Sessions:
    """The reference model's table of client sessions."""

    def __init__(self, saw: Counter[str]) -> None:
        self._saw = saw
        self._known: dict[str, Session] = {}

    def expire(self, now_ms: int) -> None:
        """Remove sessions that have been idle for their time to live, checking a bounded number per call."""
        known = self._known
        to_check = sorted((each.check_ms, name) for name, each in known.items() if each.check_ms <= now_ms)
        for _, name in to_check[: sessions.EXPIRY_BUDGET]:
            known[name].check_ms = known[name].used_ms + _ttl_ms(name)
            if known[name].check_ms <= now_ms:
                del known[name]

    def recall(self, command: Mapping[str, Any], now_ms: int) -> Answer | None:
        """Return the stored response or a rejection code for a command, or None if the command must run."""
        name, number, low = command["s"], command["n"], command["low"]
        if not name:
            return None
        session = self._known.get(name)
        if session is None:
            if number > 1:
                return "session_expired"
            self._known[name] = Session(now_ms, now_ms + _ttl_ms(name), low)
            return None
        session.used_ms, session.low = now_ms, max(session.low, low)
        if number < session.low:
            self._saw["numbers_below_the_lowest"] += 1
            return "stale_number"
        if number not in session.answers:
            return None
        op, arguments, answer = session.answers[number]
        if op != command["op"]:
            return "bad_argument"
        if op not in ("Take", "SetSchedule") and arguments != command["a"]:
            return "stale_number"
        self._saw["refusals_repeated" if isinstance(answer, str) else "answered_from_the_session"] += 1
        return answer

    def remember(self, command: Mapping[str, Any], answer: Answer) -> None:
        """Store a command's response. A Take request that claimed no jobs does not use up its number."""
        if command["s"] and (command["op"] != "Take" or isinstance(answer, str) or answer["jobs"]):
            self._known[command["s"]].answers[command["n"]] = (command["op"], command["a"], answer)


def _ttl_ms(name: str) -> int:
    _, _, seconds = name.partition("-")
    return int(seconds) * 1_000 if seconds else HOUR_MS
