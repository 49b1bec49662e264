"""Differential runs: execute a script with and without its broken rule to show why the rule matters.

A command that is possible in only one of the runs is skipped in the other, and the error is recorded. For
example, a node that was not elected cannot send a heartbeat. The scripts are in lessons/rules.
"""

import re
from typing import Final, NamedTuple

from glassraft.simulation.scenario.interpreter import Scenario
from glassraft.simulation.scenario.syntax import ScenarioError
from glassraft.simulation.scenario.transcript import parse

BROKEN_RULE: Final = re.compile(r" broken=[\w-]+")

BROKEN: Final = "BROKEN "
"""Prefix of a transcript line that reports a property violation."""


class Heading(NamedTuple):
    """The four comment lines that begin a script in lessons/rules."""

    title: str
    """Sentence that describes the consequence of breaking the rule."""
    section: str
    """Section of the paper or dissertation, or documentation page, that defines the rule."""
    says: str
    """The Raft rule, stated in plain language."""
    breaks: str
    """Name of the property that the script violates."""
    length: str
    """Length of the shortest violating run, and whether it is proved to be minimal."""

    @classmethod
    def of(cls, text: str) -> "Heading":
        """Parse the first four lines of a script. Raise ValueError if the script is shorter."""
        title, rule, breaks, length = (line.removeprefix("# ") for line in text.splitlines()[:4])
        section, _, says = rule.partition(": ")
        return cls(title, section, says, breaks.removeprefix("Breaks: ").rstrip("."), length)


class Played(NamedTuple):
    """A script line and the output that it produced."""

    line: str
    outcome: list[str]
    problem: str = ""
    """Error message if the line could not be executed, otherwise empty."""


def written(text: str) -> str:
    """Return the script lines of a transcript without the recorded output."""
    return "".join(line + "\n" for block in parse(text) for line in block.lines)


def with_all_rules(text: str) -> str:
    """Return the script with every `broken=RULE` option removed."""
    return BROKEN_RULE.sub("", text)


def line_by_line(text: str) -> list[Played]:
    """Run a script and return the output or error of each command, continuing after errors."""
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
    """Return the names of the properties that a run violated, in order."""
    told = [line for each in played for line in each.outcome if line.startswith(BROKEN)]
    return [line.removeprefix(BROKEN).partition(":")[0] for line in told]


def shortened(text: str, property: str) -> str:
    """Remove every command that is not needed to violate `property_name` only when the rule is broken."""
    lines = text.splitlines()
    at = len(lines)
    while at > 0:
        at -= 1
        fewer = [*lines[:at], *lines[at + 1 :]]
        if _does_something(lines[at]) and _parts(fewer, property):
            lines = fewer
            at = len(lines)  # Start again: other lines may have been needed only by this one.
    return "\n".join(lines) + "\n"


def _does_something(line: str) -> bool:
    return line.partition(" ")[0] not in ("", "#", "cluster", "quiet", "show", "logs", "jobs")


def _parts(lines: list[str], property: str) -> bool:
    """Return True if the script violates the property with the broken rule, and nothing without it."""
    text = "\n".join(lines)
    if property not in broken_in(line_by_line(text)):
        return False
    return not broken_in(line_by_line(with_all_rules(text)))
