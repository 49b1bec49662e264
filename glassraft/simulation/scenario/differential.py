"""One script played twice, with a rule broken and with it kept: where the two part, the rule has mattered.

A line that only one of them can carry out is skipped in the other, with the reason: who was not elected has no
heartbeat. lessons/rules has such scripts. Next: transcript.py, which plays a file once.
"""

import re
from typing import Final, NamedTuple

from glassraft.simulation.scenario.interpreter import Scenario
from glassraft.simulation.scenario.syntax import ScenarioError
from glassraft.simulation.scenario.transcript import parse

BROKEN_RULE: Final = re.compile(r" broken=[\w-]+")

BROKEN: Final = "BROKEN "
"""How a scenario tells of a property that does not hold."""


class Heading(NamedTuple):
    """What the first lines of a script in lessons/rules say of it, each after a #."""

    title: str
    """What becomes of it if the rule is broken."""
    section: str
    """Of the paper or the dissertation, or the page that has the rule."""
    says: str
    """The rule, in plain words."""
    breaks: str
    """The property that does not hold any longer."""
    length: str
    """How long its shortest run is, and how that is known."""

    @classmethod
    def of(cls, text: str) -> "Heading":
        """Raises ValueError where there are no such lines."""
        title, rule, breaks, length = (line.removeprefix("# ") for line in text.splitlines()[:4])
        section, _, says = rule.partition(": ")
        return cls(title, section, says, breaks.removeprefix("Breaks: ").rstrip("."), length)


class Played(NamedTuple):
    """One line, and what came of it."""

    line: str
    outcome: list[str]
    problem: str = ""
    """Why it could not be carried out."""


def written(text: str) -> str:
    """The lines of a script, without what came of them when it was written."""
    return "".join(line + "\n" for block in parse(text) for line in block.lines)


def with_all_rules(text: str) -> str:
    """The same script for a cluster that breaks none."""
    return BROKEN_RULE.sub("", text)


def line_by_line(text: str) -> list[Played]:
    """What comes of each line of a script, of those that do something."""
    scenario, found = Scenario(), []
    try:
        for line in [line for block in parse(text) for line in block.lines]:
            problem = ""
            try:
                scenario.run(line)
            except ScenarioError as error:
                problem = str(error)
            if line.partition("#")[0].strip():
                found.append(Played(line, scenario.lines, problem))
            scenario.lines = []
    finally:
        scenario.close()
    return found


def broken_in(played: list[Played]) -> list[str]:
    """The properties that broke, in order."""
    told = [line for each in played for line in each.outcome if line.startswith(BROKEN)]
    return [line.removeprefix(BROKEN).partition(":")[0] for line in told]


def shortened(text: str, property: str) -> str:
    """The script without the lines that it does not need to break this property with the rule alone."""
    lines = text.splitlines()
    at = len(lines)
    while at > 0:
        at -= 1
        fewer = [*lines[:at], *lines[at + 1 :]]
        if _does_something(lines[at]) and _parts(fewer, property):
            lines = fewer
            at = len(lines)  # what was needed for this line may be needless, too
    return "\n".join(lines) + "\n"


def _does_something(line: str) -> bool:
    return line.partition(" ")[0] not in ("", "#", "cluster", "quiet", "show", "logs", "jobs")


def _parts(lines: list[str], property: str) -> bool:
    text = "\n".join(lines)
    if property not in broken_in(line_by_line(text)):
        return False
    return not broken_in(line_by_line(with_all_rules(text)))
