"""Tests that the course teaches each term in the step that first uses it. A title may announce a term."""

import re
from pathlib import Path

import pytest

from glassraft.gui.pages.glossary import GLOSSARY_PATH, read_glossary
from glassraft.learning.course import read_lesson, read_lessons_by_id

ROOT = Path(__file__).parents[2]
COURSE = read_lessons_by_id(ROOT / "lessons")

TERMS = {
    "consensus": "agree despite failures is called consensus",
    "Raft": "Raft is a consensus algorithm",
    "leader": "elect one leader. It writes every change",
    "log": "in a list, called the log",
    "majority": "more than half of the servers",
    "node": "servers, called nodes",
    "cluster": "form a cluster",
    "follower": "followers, which only respond",
    "election timer": "its election timer, which expires",
    "election timeout": "a random time, the election timeout",
    "candidate": "n1 becomes a candidate",
    "term": "a new term, a numbered period",
    "RequestVote": "sends each node a RequestVote message",
    "AppendEntries": "announces itself with an AppendEntries message",
    "heartbeat": "called a heartbeat",
    "entr(y|ies)|log entry": "a list of entries that hold commands",
    "no-op( entry)?": "no-op entry, which has no command",
    "index": "position is its index",
    "(un)?commit": "can no longer be lost is called committed",
    "replicat(e|ion)": "replicates it: it sends copies",
    "acknowledge": "that is, report success",
    "matchIndex": "matchIndex, the highest index known to be replicated",
    "commitIndex": "commitIndex, the highest committed index",
    "appl(y|ies|ied)": "applies the entry: its state machine",
    "state machine": "state machine, the job queue",
    "leaderCommit": "the leader's commitIndex from leaderCommit",
    "lastApplied": "lastApplied, the index of the last applied entry",
    "volatile": "volatile: after a restart",
    "lastLog(Index|Term)": "last entry, lastLogIndex and lastLogTerm",
    "up-to-date": "more up-to-date: it ends in a later term",
    "step(s|ped)? down": "steps down, which means",
    "prevLog(Index|Term)": "the preceding entry by prevLogIndex and prevLogTerm",
    "consistency check": "This consistency check",
    "nextIndex": "nextIndex, the next entry to send",
    "replicas?": "copies, or replicas",
    "conflict": "(same index, different term)",
    "(network )?partition": "A network partition separates",
    "split brain": "split brain, in which",
    "check-quorum": "With check-quorum, a leader steps down",
    "split vote": "This is a split vote",
    "currentTerm": "term (currentTerm)",
    "votedFor": "vote (votedFor)",
    "persist(ent)?": "persistent state: it writes them to disk",
    "leaderId": "the leader's name, leaderId",
    "candidateId|voteGranted": "the name in the request, candidateId, so n2 repeats its answer, voteGranted",
    "idempotent": "idempotent: a second copy changes nothing",
    "session|sequence number": "has a session ID, c1, and gives each request a sequence number",
    "Log Matching": "This is the Log Matching Property",
    "State Machine Safety": "State Machine Safety: all nodes must apply",
    "leader stickiness": "This is called leader stickiness",
    "PreVote": "This is called PreVote",
    "stale read|linearizable( read)?": "This is a stale read. A linearizable read must",
    "ReadIndex": "This is called ReadIndex",
    "lease( read)?": "That period is the leader's lease",
    "clock drift": "clock drift, the difference",
    "configuration|member(ship)?": "list of members, its configuration",
    "learner": "a learner: it receives entries but has no vote",
    "(log )?compact(ion)?": "This is log compaction",
    "snapshot": "a snapshot: the state after",
    "quorum": "a majority, also called a quorum",
    "(leadership )?transfer": "asks n1 to transfer leadership",
    "TimeoutNow": "and then sends TimeoutNow",
    "claim": "Workers claim jobs from the queue",
    "fencing token": "a higher number, its fencing token",
    "stable storage": "stable storage: what a node has synced",
    "checksum": "a checksum, a number computed",
    "scrub": "a scrub, which verifies",
    "Election Safety": "Election Safety: at most one leader",
    "deposed": "deposed, or replaced",
    "Leader Completeness": "This is Leader Completeness",
    "invariant": "an invariant, a property",
    "liveness": "liveness, which means",
}
"""A pattern for each term, and the words with which the course teaches it."""


def list_step_texts(lesson):
    steps = (step for part in lesson.parts for step in part.steps)
    return [" ".join((step.text, *(choice.text for choice in step.choices), step.explanation)) for step in steps]


def uses(text, term):
    return re.search(rf"(?<![\w-])({term})(s|d|e[sd]|[tr]?ing|(?<=t)ted|red)?\b", text, re.IGNORECASE)


STEPS = [(lesson, text) for lesson in COURSE.values() for text in list_step_texts(lesson)]


@pytest.mark.parametrize(("term", "teaching"), TERMS.items(), ids=TERMS)
def test_first_step_that_uses_a_term_teaches_it(term, teaching):
    assert teaching in next(text for _, text in STEPS if uses(text, term))


def test_every_raft_term_of_the_glossary_that_the_course_uses_is_in_the_table():
    entries = [
        each for each in read_glossary(ROOT / GLOSSARY_PATH) if not each.heading.startswith(("Queue", "Entries"))
    ]
    used = [term for each in entries for term in each.term.split(", ") if any(uses(text, term) for _, text in STEPS)]
    assert [term for term in used if not any(re.fullmatch(pattern, term) for pattern in TERMS)] == []


@pytest.mark.parametrize("file", sorted((ROOT / "lessons" / "live").glob("*.txt")), ids=lambda file: file.stem)
def test_live_lesson_uses_only_terms_that_are_taught_in_it_or_up_to_its_simulated_version(file):
    live = read_lesson(file)
    taught = " ".join(text for lesson, text in STEPS if lesson.position <= COURSE[live.number].position)
    text = " ".join(list_step_texts(live))
    assert [term for term, teaching in TERMS.items() if uses(text, term) and teaching not in taught + text] == []


def test_first_live_lesson_teaches_the_pre_votes_of_its_cluster():
    lessons = map(read_lesson, (ROOT / "lessons" / "live").glob("*.txt"))
    first = min(lessons, key=lambda lesson: COURSE[lesson.number].position)
    assert TERMS["PreVote"] in list_step_texts(first)[0]


def test_no_cluster_sends_pre_votes_before_they_are_taught():
    parts = (part for lesson in COURSE.values() for part in lesson.parts)
    assert TERMS["PreVote"] in next(part for part in parts if "pre_vote=on" in part.setup_lines[0]).steps[0].text
