"""The English strings of the learning pages and the lesson window, collected here for translation.

Each string is a key in the files of lessons/languages. Words in braces are placeholders.
"""

from typing import Final

LANGUAGE_TAG: Final = "en"
"""Each language file translates this to its own BCP 47 tag, which selects the voice of a screen reader."""

LEARN_PAGE_HEADING: Final = "Learn"
OPEN_MY_CLUSTER_BUTTON: Final = "My cluster"
OPEN_PLAYGROUND_BUTTON: Final = "Playground"

HOME_PAGE_TITLE: Final = "Learn Raft by predicting what it does"
HOME_PAGE_DESCRIPTION: Final = (
    "Each lesson runs the real Raft code. You can stop at any step, experiment, and then return to the lesson."
)
START_LESSON_BUTTON: Final = "Start lesson {number}"
RESUME_LESSON_BUTTON: Final = "Continue lesson {number}"
CHAPTER_PROGRESS_LABEL: Final = "{done} of {count} done · {minutes} min"
CHAPTER_COMPLETE_LABEL: Final = "all done"
REAL_CLUSTER_LESSON_LABEL: Final = "live"
CLUSTER_STARTING_LABEL: Final = "starting…"
RESUME_LESSON_LABEL: Final = "resume"

BROKEN_RULES_TITLE: Final = "Break a rule"
BROKEN_RULES_DESCRIPTION: Final = "Compare a run with and without each rule."
RULE_LESSON_COUNT_LABEL: Final = "{count} rules"
MINIMAL_COUNTEREXAMPLES_HEADING: Final = "Shortest possible counterexamples"
SHORTEST_FOUND_EXAMPLES_HEADING: Final = "Shortest known counterexamples"
LIST_RULE_LESSONS_LINK_TEXT: Final = "All {count} …"
LIST_RULE_LESSONS_BUTTON: Final = "All rules"
RUN_WITH_RULE_BROKEN_TITLE: Final = "With the rule broken"
RUN_WITH_RULE_OBEYED_TITLE: Final = "With correct Raft"
COMPARED_RUNS_DIVERGE_MESSAGE: Final = "The runs diverge here. {how}"
COMPARISON_STEP_COUNTER_LABEL: Final = "step {at} of {count} · {length}"
NEXT_RULE_LESSON_BUTTON: Final = "Another rule"

QUIZ_TITLE: Final = "Quiz"
QUIZ_DESCRIPTION: Final = "The quiz from the Raft user study, with simulated runs in place of diagrams."
QUIZ_LENGTH_LABEL: Final = "{count} questions · 14 min"
QUIZ_BEST_SCORE_LABEL: Final = "your best: {best} of {count}"
START_QUIZ_BUTTON: Final = "Start"

CHALLENGE_TITLE: Final = "Challenges"
CHALLENGE_DESCRIPTION: Final = (
    "You control the network: drop, duplicate and delay messages. Raft stays safe, but can you stop its progress?"
)
CHALLENGE_BEST_SCORE_LABEL: Final = "your best, in moves: {moves}"
SAFETY_CHALLENGE_BUTTON: Final = "Violate safety"
LIVENESS_CHALLENGE_BUTTON: Final = "Prevent elections"
BROKEN_RULE_CHALLENGE_BUTTON: Final = "Exploit a broken rule"

RAFT_PAPER_TITLE: Final = "The paper, by section"
RAFT_PAPER_CARD_DESCRIPTION: Final = (
    "Watch scenarios for leader election, log replication, membership changes and reads."
)
RAFT_PAPER_PAGE_DESCRIPTION: Final = (
    "Rules and figures of the paper and the dissertation, each played message by message."
)
FIGURE_2_RULES_SEEN_MESSAGE: Final = "You have seen {seen} of the {count} rules in the Rules tab. Still to see: {next}"
OPEN_BUTTON: Final = "Open"

TEACHERS_SECTION_TITLE: Final = "For teachers"
TEACHERS_SECTION_DESCRIPTION: Final = (
    "A plan for a 45-minute class, with questions and likely answers. Save handouts as PNG or SVG. The desktop"
    " version runs offline, on any computer with Python."
)
LARGE_TEXT_BUTTON: Final = "Large text"
TEACHING_PLAN_BUTTON: Final = "Teaching plan"
DISABLE_ANIMATIONS_BUTTON: Final = "Turn animations off"
ENABLE_ANIMATIONS_BUTTON: Final = "Turn animations on"
SEARCH_TITLE: Final = "Search"
SEARCH_PROMPT: Final = "Search by question, term or lesson number"
SEARCH_NO_RESULTS_MESSAGE: Final = "Nothing matches. Try a lesson number, or a term such as commitIndex."
SEARCH_LESSONS_HEADING: Final = "Lessons"
SEARCH_STEP_LABEL: Final = "step {at}"
GLOSSARY_TITLE: Final = "Glossary"
GLOSSARY_DESCRIPTION: Final = "Choose a term to find the lessons that use it."

LESSON_HEADING: Final = "Lesson {number}"

LESSON_PROGRESS_LABEL: Final = "step {at} of {count} · {minutes} min left"
QUIZ_PROGRESS_LABEL: Final = "question {at} of {count} · {minutes} min left"
LESSON_DONE_LABEL: Final = "done"
RIGHT_ANSWER_MESSAGE: Final = "That is right."
OTHER_ANSWER_MESSAGE: Final = "The right answer is {letter}."
LEARNER_EXPERIMENTING_MESSAGE: Final = (
    "The lesson is paused while you experiment. Your actions form a new branch in the history below."
)
LEARNER_INTERFERED_MESSAGE: Final = (
    "You have changed the cluster, so this step may not have run as described, and no answer is marked."
    " Reopen the lesson to get a new cluster."
)
LESSON_END_MESSAGE: Final = "You have finished. You can go back to any step, or experiment from here."
LESSON_END_WITH_SCORE_MESSAGE: Final = (
    "You have finished, with a score of {right} out of {asked}. You can go back to any step, or experiment from here."
)
RETURN_TO_LESSON_BUTTON: Final = "Back to the lesson"
RUN_LESSON_STEP_BUTTON: Final = "Run this step"
SHOW_ANSWER_BUTTON: Final = "Show the answer"
LESSON_STEP_RUNNING_LABEL: Final = "Running …"
CONTINUE_BUTTON: Final = "Continue"
SKIP_BUTTON: Final = "Skip"
CLOSE_BUTTON: Final = "Close"
NEXT_LESSON_BUTTON: Final = "Next lesson"
BACK_BUTTON: Final = "Back"

QUEUE_TITLE: Final = "{server}'s queue"
EMPTY_LABEL: Final = "empty"
SERVER_DOWN_LABEL: Final = "failed"
SERVER_HAS_CROWN_MESSAGE: Final = "{server} has a crown."
SERVER_CUT_OFF_MESSAGE: Final = "{server} is cut off from {peers}."
MAJORITY_LABEL: Final = "majority"
JOB_WAITING_LABEL: Final = "waiting"
JOB_RUNNING_LABEL: Final = "on {worker}"
JOB_DONE_LABEL: Final = "finished"
JOB_ABANDONED_LABEL: Final = "given up"
JOB_LOST_LABEL: Final = "lost"
CLIENT_TITLE: Final = "Client"
CLIENT_SUBMITTING_LABEL: Final = "submits {jobs}"
WORKER_TITLE: Final = "Worker {worker}"
WORKER_IDLE_LABEL: Final = "has no job"
WORKER_ASKING_LABEL: Final = "asks {server}"
WORKER_UNANSWERED_LABEL: Final = "no response"
WORKER_RUNNING_LABEL: Final = "runs {jobs}"
WORKER_DONE_LABEL: Final = "finished {jobs}"
JOB_RUNS_ONCE_MESSAGE: Final = "{job} runs once"
JOB_RUNS_REPEATEDLY_MESSAGE: Final = "{job} runs {count} times"
LOGS_TITLE: Final = "Each server's log"
ADD_JOB_LABEL: Final = "add {job}"
HAND_OUT_JOB_LABEL: Final = "hand out {job}"
FINISH_JOB_LABEL: Final = "finish {job}"
COPIES_LABEL: Final = "on {stored} of {count}"

ALL_STRINGS: Final = tuple(
    value for name, value in list(globals().items()) if name.isupper() and isinstance(value, str)
)
