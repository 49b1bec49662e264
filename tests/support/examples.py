"""Execution of the Python examples in a Markdown page, for the current documentation and for released copies."""

import re
from pathlib import Path
from typing import Any

from glassraft import JobQueue, queue_choice
from tests.support.scripts import ROOT


def find_examples(page: Path, language: str = "python") -> list[str]:
    """Return the contents of a page's fenced code blocks in one language."""
    return re.findall(rf"^```{language}\n(.*?)^```", page.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)


def read_section(page: str, heading: str) -> str:
    """Return the text below a heading of a how-to page, up to the next heading, as one line."""
    text = (ROOT / "docs" / "how-to" / page).read_text(encoding="utf-8")
    [section] = re.findall(rf"^#+ {re.escape(heading)}\n(.*?)(?=^##|\Z)", text, re.DOTALL | re.MULTILINE)
    return " ".join(section.split())


def run_examples(page: Path, directory: Path) -> dict[str, Any]:
    """Run a page's examples in order and in one namespace, with an inline queue in place of a cluster.

    The examples create their files in `directory`. The caller must reset the task registry and the configured queue.

    Returns:
        The namespace, with everything that the examples defined.
    """
    examples = find_examples(page)
    assert examples
    names: dict[str, Any] = {"__name__": "__main__"}
    opened: set[object] = set()
    try:
        for example in examples:
            example = re.sub(r'Queue\(("(\w+/)?config.json")?\)', "Queue.inline()", example)
            example = re.sub(
                r"from (mail_tasks import welcome|tasks import greet)\n", "", example
            )  # an example above is that file
            example = re.sub(r'"(\w+\.db)"', lambda match: repr(str(directory / match[1])), example)
            exec(compile(example, page.name, "exec"), names)
            opened |= {names.get("queue"), queue_choice.SOURCES.configured}
    finally:  # An example may skip the test.
        for queue in opened:
            if isinstance(queue, JobQueue):
                queue.close()
    return names
