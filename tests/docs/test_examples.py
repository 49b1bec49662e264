"""Tests that the Python examples in README.md and docs/guide.md run."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

import glassraft
from glassraft import configure
from glassraft.tasks import default_queue
from tests.support.scripts import ROOT


@pytest.fixture(autouse=True)
def as_before(tasks_as_before: None) -> Iterator[None]:
    """Remove the tasks and the default queue that the examples register."""
    yield
    configure(None)


@pytest.mark.parametrize("path", [ROOT / "README.md", ROOT / "docs" / "guide.md"], ids=lambda path: path.name)
def test_the_examples_run(path: Path, tmp_path: Path) -> None:
    """The examples run in order, with an inline queue in place of a cluster."""
    examples = re.findall(r"^```python\n(.*?)^```", path.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)
    assert examples
    names: dict[str, object] = {"__name__": "__main__"}
    opened: set[object] = set()
    for example in examples:
        example = re.sub(r'Queue\(("config.json")?\)', "Queue.inline()", example)
        example = example.replace("from mail_tasks import welcome\n", "")  # Defined by an earlier example.
        example = example.replace('"accounts.db"', repr(str(tmp_path / "accounts.db")))
        exec(compile(example, path.name, "exec"), names)
        opened |= {names.get("queue"), default_queue._configured_queue}
    for queue in opened:
        if isinstance(queue, glassraft.JobQueue):
            queue.close()
