"""Functions that read a lesson's commands and the conditions on an explanation card."""

from pathlib import Path

from glassraft.explain import Answer
from glassraft.simulation.scenario import parse_transcript, split_by_cluster

LESSONS = Path(__file__).parents[2] / "lessons" / "classic"


def lesson_script(name: str, blocks: int | None = None) -> str:
    """Return the commands in the first part of a lesson, limited to the first `blocks` blocks if given."""
    text = (LESSONS / name).read_text(encoding="utf-8")
    return "\n".join(line for block in parse_transcript(split_by_cluster(text)[0])[:blocks] for line in block.lines)


def condition_rows(answer: Answer) -> list[tuple[str, bool | None, str]]:
    return [(each.words, each.holds, each.values) for each in answer.conditions]
