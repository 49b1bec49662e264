"""Tests that the documentation's links resolve and that its command lines parse."""

import re
import shlex
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

import cluster
from glassraft.cli.app import build_parser
from glassraft.lab.cli import build_parser as build_lab_parser
from glassraft.node.arguments import parse_arguments as parse_node_arguments
from glassraft.simulation.__main__ import parse_arguments as parse_simulation
from tests.support.examples import find_examples
from tests.support.scripts import ROOT

PAGES = [
    ROOT / "README.md",
    ROOT / "CONTRIBUTING.md",
    *sorted((ROOT / "docs").rglob("*.md")),
    *sorted((ROOT / "glassraft").rglob("*.md")),
    ROOT / "logs" / "README.md",
]


def read_prose(page: Path) -> str:
    """Return the page's text without code blocks."""
    text = re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.DOTALL | re.MULTILINE)
    return re.sub(r"^ {4}.*$", "", text, flags=re.MULTILINE)


def anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub generates for the page's headings."""
    headings = re.findall(r"^#+ (.+)$", read_prose(page), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_relative_links_and_anchors_resolve(page: Path) -> None:
    for target in re.findall(r"\]\(([^)\s]+)\)", read_prose(page)):
        if "://" in target:
            continue
        file, _, anchor = target.partition("#")
        linked_file = (page.parent / file).resolve() if file else page
        assert linked_file.exists(), target
        assert not anchor or anchor in anchors(linked_file), target


@pytest.mark.parametrize("entrance", ["learn", "use"])
def test_sidebar_has_the_reading_order_of_each_entrance(entrance: str) -> None:
    listed = re.findall(r"^\d+\. \[.+?\]\((.+?)\.md\)", read_prose(ROOT / "docs" / f"{entrance}.md"), re.MULTILINE)
    toctree = "\n".join([f"Overview <{entrance}>", *listed, "```"])
    assert toctree in (ROOT / "docs" / "index.md").read_text(encoding="utf-8")


def test_map_of_the_source_lists_every_package_once() -> None:
    source = ROOT / "glassraft"
    listed = re.findall(r"^\| `(\w+)` \|", read_prose(source / "README.md"), re.MULTILINE)
    assert sorted(listed) == sorted(file.parent.name for file in source.glob("*/__init__.py"))


@pytest.mark.thorough
def test_pages_mentioned_in_source_exist() -> None:
    directories = (".ci", "deploy", "docs", "examples", "glassraft", "tests")
    for file in [*ROOT.glob("*.py"), *(file for each in directories for file in (ROOT / each).rglob("*.py"))]:
        if file.is_relative_to(ROOT / "tests" / "released"):
            continue  # These name the pages of a past release.
        for page in re.findall(r"\bdocs/[\w/-]+\.md", file.read_text(encoding="utf-8")):
            assert (ROOT / page).exists(), f"{file}: {page}"


GLASSRAFT_PARSER = build_parser()


def parse_glassraft_command(arguments: list[str]) -> object:
    """Parse the arguments of `glassraft`, which passes some commands on to node.py and cluster.py."""
    match arguments:
        case ["node", *rest] if rest:
            return parse_node_arguments(rest)
        case ["lab", *rest]:
            return build_lab_parser().parse_args(rest)
        case ["cluster", "run", *rest]:
            sys.argv[1:] = rest
            return cluster.parse_arguments()
        case ["cluster", "members" | "lead" | "add" | "remove", *_]:
            sys.argv[1:] = arguments[1:]
            return cluster.parse_arguments()
    return GLASSRAFT_PARSER.parse_args(arguments)


PARSERS: dict[str, Callable[[list[str]], object]] = {
    "python jobs.py ": parse_glassraft_command,
    "glassraft ": parse_glassraft_command,
    "python cluster.py": lambda arguments: cluster.parse_arguments(),
    "python node.py ": parse_node_arguments,
    "python -m glassraft.lab ": build_lab_parser().parse_args,
    "python -m glassraft.simulation ": parse_simulation,
}


def documented_commands() -> Iterator[str]:
    """Yield the indented code lines and inline code spans of all pages."""
    for page in PAGES:
        text = re.sub(r"^```.*?^```", "", page.read_text(encoding="utf-8"), flags=re.DOTALL | re.MULTILINE)
        for block, inline in re.findall(r"^ {4}(\S.*)|(?<!`)`([^`]+)`", text, re.MULTILINE):
            yield " ".join((block or inline).split())


@pytest.mark.parametrize(
    ("program", "command"),
    sorted({(start, each) for each in documented_commands() for start in PARSERS if each.startswith(start)}),
)
def test_documented_command_parses(program: str, command: str, monkeypatch: pytest.MonkeyPatch) -> None:
    command_line = re.split(r" \\?\| ", command.removeprefix(program))[0]  # Drop the rest of a pipeline.
    arguments = shlex.split(command_line)
    monkeypatch.setattr(sys, "argv", ["a program", *arguments])
    try:
        PARSERS[program](arguments)
    except SystemExit as stopped:
        if stopped.code:  # --help and --version exit with 0.
            raise


@pytest.mark.parametrize(
    "page", [*PAGES, *(ROOT / "examples").rglob("*.md")], ids=lambda page: str(page.relative_to(ROOT))
)
def test_no_command_ends_with_a_comment(page: Path) -> None:
    """An interactive zsh and cmd.exe would pass the comment to the program."""
    text = page.read_text(encoding="utf-8")
    indented = re.findall(r"^ {4}.*", re.sub(r"^```.*?^```", "", text, flags=re.DOTALL | re.MULTILINE), re.MULTILINE)
    fenced = "".join(find_examples(page, "(?:sh|bash|shell|console)")).splitlines()
    assert [line for line in (*indented, *fenced) if re.search(r"\S\s+#", line)] == []
