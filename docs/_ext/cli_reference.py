"""A Sphinx extension that replaces a comment in docs/reference/cli.md with the help of every command."""

import argparse
from collections.abc import Callable, Iterator
from unittest import mock

from sphinx.application import Sphinx

import cluster
import visualizer
from glassraft.cli.app import build_parser
from glassraft.evaluation import __main__ as evaluation
from glassraft.node.arguments import parse_arguments as parse_node_arguments
from glassraft.simulation import __main__ as simulation

PLACEHOLDER = "<!-- The site inserts the help of every command here. -->"
HELP_COLUMNS = 88

SCRIPTS: dict[str, Callable[[], object]] = {
    "python cluster.py": cluster.parse_arguments,
    "python node.py": parse_node_arguments,
    "python visualizer.py": visualizer.main,
    "python -m glassraft.simulation": simulation.parse_arguments,
    "python -m glassraft.evaluation": lambda: evaluation.main([]),
}
"""For each program, a function that builds its parser and then parses the command line."""


class ParserBuilt(BaseException):
    """Stops a program before it parses its command line. The argument is its parser."""


def capture_parser(start: Callable[[], object]) -> argparse.ArgumentParser:
    """Run `start` until it calls `parse_args`, and return the parser."""

    def stop(parser: argparse.ArgumentParser, *_: object) -> None:
        raise ParserBuilt(parser)

    try:
        with mock.patch.object(argparse.ArgumentParser, "parse_args", stop):
            start()
    except ParserBuilt as built:
        return built.args[0]
    raise RuntimeError(f"{start} did not parse a command line")


def format_sections(command: str, parser: argparse.ArgumentParser, level: int = 2) -> Iterator[str]:
    """Yield a Markdown section with the help of `command`, and one for each of its subcommands."""
    parser.prog = command
    yield f"{'#' * level} {command}\n\n```text\n{parser.format_help()}```\n"
    for action in parser._actions:
        if isinstance(action, argparse._SubParsersAction):
            for name, subparser in action.choices.items():
                yield from format_sections(f"{command} {name}", subparser, level + 1)


def insert_help(_app: Sphinx, _page: str, source: list[str]) -> None:
    if PLACEHOLDER not in source[0]:
        return
    parsers = {"glassraft": build_parser(), **{name: capture_parser(start) for name, start in SCRIPTS.items()}}
    with mock.patch.dict("os.environ", COLUMNS=str(HELP_COLUMNS), PYTHON_COLORS="0"):
        sections = [section for name, parser in parsers.items() for section in format_sections(name, parser)]
    source[0] = source[0].replace(PLACEHOLDER, "\n".join(sections))


def setup(app: Sphinx) -> None:
    app.connect("source-read", insert_help)
