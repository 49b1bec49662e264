"""Transcript files, which hold a scenario script together with its output so that tests can compare them.

A transcript is a sequence of blocks. Each block consists of script lines, `---`, the output of those lines and a
blank line. All blocks act on the same cluster until a `cluster` command creates another.
"""

from dataclasses import dataclass, field

from glassraft.simulation.scenario.interpreter import Scenario
from glassraft.simulation.scenario.syntax import ScenarioError

OUTCOME = "---"


@dataclass
class Block:
    """One section of a transcript: script lines, including comments and blank lines, and their output."""

    lines: list[str] = field(default_factory=list)
    outcome: list[str] = field(default_factory=list)

    def written(self) -> str:
        """Return the block as it appears in a transcript file."""
        return "".join(line + "\n" for line in [*self.lines, OUTCOME, *self.outcome])


def play(text: str) -> str:
    """Run a transcript and return its text with the recorded output replaced by the actual output."""
    return "\n".join(block.written() for block in played(text))


def played(text: str, scenario: Scenario | None = None) -> list[Block]:
    """Run a transcript and return its blocks with the actual output.

    Raises:
        ScenarioError: A line cannot be executed. The message includes its line number.
    """
    scenario = scenario or Scenario()
    blocks = parse(text)
    number = 0
    try:
        for block in blocks:
            for line in block.lines:
                number += 1
                scenario.run(line)
            number += len(block.outcome) + 2
            block.outcome, scenario.lines = scenario.lines, []
    except ScenarioError as error:
        raise ScenarioError(f"line {number}: {error}") from None
    finally:
        scenario.close()
    return blocks


def clusters(text: str) -> list[str]:
    """Split a transcript into one transcript per `cluster` command."""
    found: list[list[Block]] = []
    for block in (piece for each in parse(text) for piece in _by_cluster(each)):
        if not found or any(line.startswith("cluster ") for line in block.lines):
            found.append([])
        found[-1].append(block)
    return ["\n".join(block.written() for block in blocks) for blocks in found]


def _by_cluster(block: Block) -> list[Block]:
    """Split a block before each further `cluster` command, which keeps the comments directly above it.

    A block can contain several clusters if the file has no recorded output yet.
    """
    pieces: list[list[str]] = [[]]
    for line in block.lines:
        if line.startswith("cluster ") and any(each.startswith("cluster ") for each in pieces[-1]):
            before = pieces[-1]
            remarks: list[str] = []
            while before[-1].startswith("#"):
                remarks.insert(0, before.pop())
            pieces.append(remarks)
        pieces[-1].append(line)
    *earlier, last = pieces
    return [*(Block(lines) for lines in earlier), Block(last, block.outcome)]


def parse(text: str) -> list[Block]:
    """Parse a transcript into blocks without running it."""
    blocks = [Block()]
    in_outcome = False
    for line in text.splitlines():
        if in_outcome and line.strip():
            blocks[-1].outcome.append(line)
        elif in_outcome:
            blocks.append(Block())
            in_outcome = False
        elif line.strip() == OUTCOME:
            in_outcome = True
        else:
            blocks[-1].lines.append(line)
    if not in_outcome and not blocks[-1].lines:
        blocks.pop()
    return blocks
