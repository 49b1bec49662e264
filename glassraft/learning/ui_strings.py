"""The English strings of the learning pages and the lesson window, collected here for translation.

Each string is a key in the files of lessons/languages. Words in braces are placeholders.
"""

from typing import Final

LEARN: Final = "Learn"
MY_CLUSTER: Final = "My cluster"
PLAYGROUND: Final = "Playground"

TITLE: Final = "See it happen, then say why"
ABOUT: Final = "Each lesson is a real run of the real code. Stop anywhere, change what happens, come back."
SOME_DONE: Final = "{done} of {count} done · {minutes} min"
ALL_DONE: Final = "all done"
LIVE: Final = "live"
GO_ON_THERE: Final = "go on"

BREAK: Final = "Break a rule"
BREAK_ABOUT: Final = "The shortest run in which it matters, beside that run intact."
RULES: Final = "{count} rules"
PROVED: Final = "No shorter run can break them"
FOUND: Final = "The shortest that was found"
ALL_RULES: Final = "All {count} …"
RULES_PAGE: Final = "All rules"
BROKEN: Final = "With the rule broken"
INTACT: Final = "Intact"
THEY_PART: Final = "They part here. {how}"
DUEL_STEP: Final = "step {at} of {count} · {length}"
NEXT_RULE: Final = "Another rule"

TEST: Final = "Test yourself"
TEST_ABOUT: Final = (
    "The quiz of the Raft user study, with runs in place of drawings. After an hour of lectures students reached 26 of"
    " 60 points."
)
TEST_SIZE: Final = "8 questions · 15 min"
TEST_BEST: Final = "your best: {best} of 60 points"
BEGIN: Final = "Begin"

BEAT: Final = "Beat it"
BEAT_ABOUT: Final = (
    "You are the network: lose, double and delay what you like. Safety cannot be beaten. What else can?"
)
BEAT_BEST: Final = "your best, in moves: {moves}"
BEAT_SAFETY: Final = "Two truths"
BEAT_LIVENESS: Final = "No leader"
BEAT_BROKEN: Final = "With a rule off"

PAPER: Final = "The paper, by section"
PAPER_ABOUT: Final = (
    "Its rules, each as a run to watch: elections, missing entries, changes of members, reads."
)
PAPER_PLAYED: Final = "Rules and figures of the paper and the dissertation, each played message by message."
PAPER_SEEN: Final = "Of Figure 2's {count} rules you have seen {seen} at work. Not yet: {next}."
OPEN: Final = "Open"

TEACHERS: Final = "For teachers"
TEACHERS_ABOUT: Final = (
    "A session of 45 minutes, what to ask, what students answer. Handouts as PNG and SVG. Everything runs without a"
    " network, on any machine with Python."
)
LARGE: Final = "Large text"
PLAN: Final = "Session plan"
STILL: Final = "Without motion"
MOVING: Final = "With motion"
LESSON: Final = "Lesson {number}"

STEP: Final = "step {at} of {count} · {minutes} min left"
DONE: Final = "done"
ON_YOUR_OWN: Final = "You play on your own, and the lesson waits. What you do is a branch below."
OVER: Final = "That was it. Go back to any step, or play on from here."
OVER_WITH_SCORE: Final = (
    "That was it. {right} of {asked} answers were right. Go back to any step, or play on from here."
)
TO_LESSON: Final = "Back to the lesson"
LET_IT_HAPPEN: Final = "Let it happen"
HAPPENS: Final = "It happens …"
GO_ON: Final = "Go on"
SKIP: Final = "Skip"
CLOSE: Final = "Close"
BACK: Final = "Back"

ALL: Final = tuple(
    value for name, value in list(globals().items()) if name.isupper() and isinstance(value, str)
)
