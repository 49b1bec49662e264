"""An answer to "why": the question's conditions in order, of which the first that is not met is the reason.

Only data and its form as text. Whoever asks decides: why/ of events, jobqueue/machine/dispatch/wait_reasons.py of
a job.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace


@dataclass(frozen=True, slots=True)
class Condition:
    """What must hold, and what was compared to see whether it does."""

    words: str
    holds: bool | None
    """None: not known, or not reached since one before it does not hold."""
    values: str = ""
    section: str = ""


@dataclass(frozen=True, slots=True)
class Answer:
    """A question in words, its conditions in order, and what follows from them in a sentence."""

    question: str
    conditions: tuple[Condition, ...]
    conclusion: str

    @property
    def reason(self) -> Condition | None:
        """The first condition that does not hold; None where all hold, or it is not known."""
        return next((each for each in self.conditions if each.holds is False), None)

    @property
    def section(self) -> str:
        """Where the paper gives the reason."""
        return self.reason.section if self.reason else ""

    def __str__(self) -> str:
        """As text, a line for each condition."""
        signs = {True: "+", False: "x", None: "."}
        rows = [f"  {signs[each.holds]} {each.words:50} {each.values}".rstrip() for each in self.conditions]
        return "\n".join([f"{self.question} {self.section}".rstrip(), *rows, self.conclusion])


def answer(question: str, conditions: Sequence[Condition], conclusion: str) -> Answer:
    """The answer in which nothing counts as reached behind the first condition that does not hold."""
    reached = []
    is_reached = True
    for each in conditions:
        reached.append(each if is_reached else replace(each, holds=None))
        is_reached &= each.holds is not False
    return Answer(question, tuple(reached), conclusion)
