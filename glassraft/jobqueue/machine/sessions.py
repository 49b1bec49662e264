"""Exactly once (diss. §6.3): a client's session, its commands' numbers, and the answers stored for them.

A session begins with its first command. A number already answered gets the same answer; one
below the lowest still awaited is refused, never run; so is one that cannot be answered truly: it was
another command's, or a Take's whose jobs are its no more. A session unused for its ttl expires.
"""

import json
import zlib
from typing import Any, Final

from glassraft.jobqueue import ids
from glassraft.jobqueue.fields import HOUR_MS, SECOND_MS
from glassraft.jobqueue.machine.store import Rejection, Store
from glassraft.jobqueue.machine.versions import V3
from glassraft.util.json_encoder import make_encoder

MARKS_KEPT: Final = 10_000
"""How many sessions are remembered between two commands; the tables have all."""
EXPIRY_BUDGET: Final = 64
"""How many sessions a command looks at for expiry: apart from, and beside, the rows that come due."""

RESERVED_SHARE: Final = 10
"""A tenth of all sessions is for whoever does not submit: workers must go on, and people must be able to help."""

SESSION: Final = "SELECT low FROM sessions WHERE id = ?"
HIGHEST: Final = "SELECT max(number) FROM answers WHERE session = ?"
ANSWER: Final = "SELECT answer FROM answers WHERE session = ? AND number = ?"
TO_CHECK: Final = "SELECT id, used_ms FROM sessions WHERE check_ms <= ? ORDER BY check_ms, id LIMIT ?"

_encode = make_encoder(sort_keys=True)  # canonical JSON; the machine's own answers need no check


def ttl_ms(session: str) -> int:
    """How long a session lives unused: it is written in the session's name where it is not an hour."""
    _, _, seconds = session.partition("-")
    return int(seconds) * SECOND_MS if seconds else HOUR_MS


def mark_of(op: str, command: str) -> int:
    """By which a command is known again as its client wrote it; 0 where a node writes some of it anew each time.

    Against mistakes, not against malice: a checksum does.
    """
    if op in ("Take", "SetSchedule"):
        return 0
    return zlib.crc32(command[command.index(',"a":') :].encode())


def recall(
    store: Store, op: str, session: str, number: int, low: int, mark: int
) -> dict[str, Any] | Rejection | None:
    """The answer that this number already has, or why it gets none; None when it is to be run now."""
    marks = _marks(store, session)
    if marks is None:
        return _open(store, op, session, number, low)
    known_low, highest = marks
    new_low = max(known_low, low)
    store.session_marks[session] = (new_low, highest)
    store.write("session used", [(store.now_ms, new_low, session)])
    if new_low > known_low:
        store.write("answers below", [(session, new_low)])
    if store.rules.number_is_over(number, new_low):
        message = f"number {number} of the session is below {new_low}, the lowest that its client awaits"
        return Rejection("stale_number", message, {"number": number, "low": new_low})
    if number > highest:
        return None
    stored = store.read(ANSWER, (session, number)).fetchone()
    if stored is None:
        return None
    first_op, answer, refusal, *first = json.loads(stored[0])
    if first_op != op:
        message = (
            f"number {number} of the session was a {first_op}, so it cannot be a {op}: number commands anew"
        )
        return Rejection("bad_argument", message, {"number": number})
    if first:  # the machine was at THIRD
        store.done_at, first_mark = first
        if first_mark != mark:
            message = f"number {number} of the session was another {op}, which is done: number commands anew"
            return Rejection("stale_number", message, {"number": number, "low": new_low})
    if refusal is not None:
        return Rejection(*refusal)
    told: dict[str, Any] = answer
    if op != "Take" or not told["jobs"]:
        return told
    kept = _still_leased(store, told)
    if kept["jobs"]:
        return kept
    message = (
        f"number {number} of the session was a Take, whose leases are all over: take under the next number"
    )
    return Rejection("stale_number", message, {"number": number, "low": new_low})


def is_settled(store: Store, session: str, number: int) -> bool:
    """Whether `recall` has an answer for this number, so that it need not wait for anything."""
    if not session:
        return False
    row = store.read(SESSION, (session,)).fetchone()
    if row is None:
        return number > 1
    if number < row[0]:
        return True
    return store.read(ANSWER, (session, number)).fetchone() is not None


def remember(
    store: Store, op: str, session: str, number: int, answer: dict[str, Any] | Rejection, mark: int
) -> None:
    """Stores the answer of a command that was run, or refused for what it asked: [op, answer, refusal, index, mark]."""
    stored: list[Any] = [op, None, list(answer)] if isinstance(answer, Rejection) else [op, answer, None]
    if store.since(V3):
        if op == "Take" and not isinstance(answer, Rejection) and not answer["jobs"]:
            return
        stored += [store.index, mark]
    store.write("answer", [(session, number, _encode(stored))])
    low, highest = store.session_marks[session]
    store.session_marks[session] = (low, max(highest, number))


def expire(store: Store) -> None:
    """Looks at the sessions whose time to look has come: ends those unused for their ttl, puts off the rest.

    A session in use is not touched on the way, so using it costs no write to the index.
    """
    if store.first_session_check_ms is None or store.first_session_check_ms > store.now_ms:
        return
    for session, used_ms in store.read(TO_CHECK, (store.now_ms, EXPIRY_BUDGET)).fetchall():
        ends_ms = used_ms + ttl_ms(session)
        if ends_ms > store.now_ms:
            store.write("session checked", [(ends_ms, session)])
        else:
            store.write("session expired", [(session,)])
            store.write("answers of", [(session,)])
            store.session_marks.pop(session, None)
            store.sessions -= 1
    store.find_first_session_check()


def _marks(store: Store, session: str) -> tuple[int, int] | None:
    """The session's low and the highest number that has an answer; None where there is no such session.

    Remembered, since nearly every command of a session is its newest: that one needs no look into the tables.
    """
    marks = store.session_marks.get(session)
    if marks is None:
        row = store.read(SESSION, (session,)).fetchone()
        if row is None:
            return None
        if len(store.session_marks) >= MARKS_KEPT:
            store.session_marks.clear()
        highest = store.read(HIGHEST, (session,)).fetchone()[0] or 0
        marks = store.session_marks[session] = (row[0], highest)
    return marks


def _open(store: Store, op: str, session: str, number: int, low: int) -> Rejection | None:
    if number > 1:
        message = (
            f"no command 1 of this session is known, so its command {number} was not run: it has expired, or never"
            " begun; begin a new one with number 1"
        )
        return Rejection("session_expired", message, {"session": session, "number": number})
    most = store.cluster.max_sessions
    if op == "Submit":
        most -= most // RESERVED_SHARE
    if store.sessions >= most:
        message = (
            f"there are {store.sessions:,} sessions, as many as may be: try again when some have expired"
        )
        return Rejection("full", message, {"sessions": store.sessions})
    check_ms = store.now_ms + ttl_ms(session)
    store.write("session", [(session, store.now_ms, low, check_ms)])
    store.sessions += 1
    store.session_marks[session] = (low, 0)
    if store.first_session_check_ms is None or check_ms < store.first_session_check_ms:
        store.first_session_check_ms = check_ms
    return None


def _still_leased(store: Store, answer: dict[str, Any]) -> dict[str, Any]:
    """A Take asked again gets the same jobs, less those whose token is no longer valid."""
    kept = []
    for text, token in answer["jobs"]:
        job = store.job(ids.from_text(text))
        if job is not None and store.rules.token_is_valid(job.state, job.token, token):
            kept.append([text, token])
    return {"jobs": kept}
