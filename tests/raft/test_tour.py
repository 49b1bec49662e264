"""The tour of the Raft code shows the current source, and its example program runs.

After changing a function that the tour quotes, run `python -m tests tests/raft/test_tour.py --update-transcripts`.
"""

import ast
import re
import subprocess
import sys
from textwrap import dedent

from tests.support.scripts import ROOT

TOUR = ROOT / "glassraft" / "raft" / "TOUR.md"
EXCERPT = re.compile(r"<!-- (\S+\.py) (\S+) -->\n(?:```python\n.*?```\n)?", re.DOTALL)


def source_without_docstring(file, qualified_name):
    source = (TOUR.parent / file).read_text("utf-8")
    node = ast.parse(source)
    for name in qualified_name.split("."):
        node = next(each for each in node.body if getattr(each, "name", None) == name)
    docstring = range(node.body[0].lineno, node.body[0].end_lineno + 1) if ast.get_docstring(node) else ()
    lines = source.splitlines(keepends=True)
    return dedent("".join(lines[n - 1] for n in range(node.lineno, node.end_lineno + 1) if n not in docstring))


def current_excerpt(match):
    file, name = match.groups()
    return f"<!-- {file} {name} -->\n```python\n# {file}\n{source_without_docstring(file, name)}```\n"


def test_excerpts_match_the_source(request):
    page = TOUR.read_text("utf-8")
    current, count = EXCERPT.subn(current_excerpt, page)
    assert count > 10
    if request.config.getoption("--update-transcripts"):
        TOUR.write_text(current, "utf-8")
    else:
        assert page == current, (
            "You edited a function that TOUR.md quotes. This failure is harmless. Undo the edit, or update the page: "
            "python -m tests tests/raft/test_tour.py --update-transcripts"
        )


def test_example_elects_and_commits_without_loading_an_extension():
    example = re.search(r"```python\n(from random .*?)```", TOUR.read_text("utf-8"), re.DOTALL)[1]
    program = example + "import sys; print(*sys.modules)"
    run = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, timeout=60)
    assert run.returncode == 0, run.stderr
    assert "glassraft.raft.core" in run.stdout.split()
    assert "glassraft.raft.extensions" not in run.stdout.split()


def test_table_names_functions_of_the_reference_and_the_core():
    rows = re.findall(r"^\| (`.*`) \| \[(\S+)]\S+ (`.*`) \|$", TOUR.read_text("utf-8"), re.MULTILINE)
    assert len(rows) >= 10
    for reference_names, core_file, core_names in rows:
        for file, names in ("../lab/reference.py", reference_names), (core_file, core_names):
            for name in re.findall(r"\w+", names):
                assert f"def {name}(" in (TOUR.parent / file).read_text("utf-8")


def test_quoted_row_is_in_the_table_of_handlers():
    [row] = re.findall(r"^    messages\..*$", TOUR.read_text("utf-8"), re.MULTILINE)
    assert row in (TOUR.parent / "server.py").read_text("utf-8").splitlines()


def test_functions_named_beside_a_link_are_in_that_file():
    places = re.findall(r"(\w+)`\s+(?:in |\()\[[\w/.]+]\((\S+?\.py)\)", TOUR.read_text("utf-8"))
    assert len(places) >= 8
    for name, file in places:
        assert re.search(rf"def {name}\(|^{name}:", (TOUR.parent / file).read_text("utf-8"), re.MULTILINE), name
