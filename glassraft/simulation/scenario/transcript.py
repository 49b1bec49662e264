"""Files of scenarios: what is done, and what came of it, so that a run can be compared whole.

A file is a row of blocks: lines of a scenario, `---`, what came of them, an empty line. All blocks
of a file act on one cluster, until a line makes another one.
"""

from dataclasses import dataclass, field

from glassraft.simulation.scenario.interpreter import Scenario
from glassraft.simulation.scenario.syntax import ScenarioError

OUTCOME = "---"


@dataclass
class Block:
    """Lines as written, with comments and empty ones, and what came of them."""

    lines: list[str] = field(default_factory=list)
    outcome: list[str] = field(default_factory=list)

    def written(self) -> str:
        """As it stands in the file."""
        return "".join(line + "\n" for line in [*self.lines, OUTCOME, *self.outcome])


def play(text: str) -> str:
    """Play a transcript's lines; the same text with what came of them now."""
    return "\n".join(block.written() for block in played(text))


def played(text: str, scenario: Scenario | None = None) -> list[Block]:
    """The blocks of a transcript, with what came of their lines now.

    Raises ScenarioError at the first line that cannot be carried out, with its number.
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
    """The transcripts of each of its clusters, for who can follow only one at a time."""
    found: list[list[Block]] = []
    for block in (piece for each in parse(text) for piece in _by_cluster(each)):
        if not found or any(line.startswith("cluster ") for line in block.lines):
            found.append([])
        found[-1].append(block)
    return ["\n".join(block.written() for block in blocks) for blocks in found]


def _by_cluster(block: Block) -> list[Block]:
    """Where several clusters begin in a block, as in a file that was never played: one for each, with its remarks."""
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
    """The blocks of a transcript, as written."""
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
