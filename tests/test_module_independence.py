"""Nothing imports a test module, so that each can be changed alone. Shared code belongs in a support module."""

import re

import pytest

from tests.support.scripts import ROOT

TEST_MODULE_IMPORT = re.compile(
    r"""
      from\ (?:tests|\.)[\w.]*\btest_\w+\ import
    | from\ (?:tests|\.)[\w.]*\ import\ (?:\([\w\s,]*|[\w ,]*)\btest_\w+
    | import(?:\ |_module\(["'])tests[\w.]*\.test_\w+
    """,
    re.VERBOSE,
)
"""Unlike a search of the syntax tree, a pattern also finds the imports of scripts in strings."""


def test_no_test_module_is_imported() -> None:
    files = [*ROOT.glob("tests/**/*.py"), *(path for path in ROOT.glob(".ci/*") if path.is_file())]
    imports = [
        f"{file.relative_to(ROOT)}: {statement}"
        for file in files
        for statement in TEST_MODULE_IMPORT.findall(file.read_text(encoding="utf-8"))
    ]
    assert imports == [], "move the shared code to a support module"


@pytest.mark.parametrize(
    "statement",
    [
        "from tests.raft.{} import chunk",
        "from .{} import chunk",
        "from tests.raft import cluster, {}",
        "from tests.raft import (\n    cluster,\n    {},\n)",
        "import tests.raft.{}",
        "import_module('tests.raft.{}')",
    ],
)
def test_each_form_of_import_is_found_only_for_a_test_module(statement: str) -> None:
    assert TEST_MODULE_IMPORT.search(statement.format("test_votes"))
    assert not TEST_MODULE_IMPORT.search(statement.format("latest_votes"))
