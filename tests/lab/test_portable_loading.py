"""Annotations and unused imports do not decide whether a file loads, whichever Python grades it."""

import sys
from types import SimpleNamespace

import pytest

from glassraft.lab.errors import StudentError
from glassraft.lab.loading import load_source
from tests.lab.grading import report_for
from tests.lab.variants import HEADER, REFERENCE, load_variant

HANDLER = "def on_request_vote(self, request: RequestVote)"


def assert_passes_elections(submission):
    assert report_for(submission, ["elections"], range(1)).passed


def read_error(source, **options):
    with pytest.raises(StudentError) as raised:
        load_source(source, **options)
    return raised.value.line, raised.value.message


@pytest.fixture(autouse=True)
def turtle_imports(monkeypatch):
    """Make every import of turtle fail, as in a Python without Tk, and return a list with an item per attempt."""
    attempts = []

    def find_spec(name, path, target=None):
        if name == "turtle":
            attempts.append(name)
            raise ModuleNotFoundError("No module named '_tkinter'")

    monkeypatch.delitem(sys.modules, "turtle", raising=False)
    monkeypatch.setattr(sys, "meta_path", [SimpleNamespace(find_spec=find_spec), *sys.meta_path])
    return attempts


@pytest.mark.parametrize("annotation", ["Undefined", "Raft", "'RequestVote' | None"])
def test_handler_whose_annotation_cannot_be_evaluated_passes(annotation):
    assert_passes_elections(load_variant((HANDLER, HANDLER.replace("RequestVote", annotation))))


@pytest.mark.parametrize(
    "code",
    [
        "peers: Dict[int, int] = {}",
        "def helper() -> Undefined: pass",
        "import dataclasses\n@dataclasses.dataclass\nclass Peer:\n  next: Peer",
        "import typing\nclass Peer(typing.NamedTuple):\n  next: Peer",
        "import dataclasses\n@dataclasses.dataclass\nclass Peer:\n  next: 'Peer' | None = None",
    ],
)
def test_undefined_name_in_another_annotation_is_harmless(code):
    load_source(f"{code}\n{REFERENCE}")


@pytest.mark.parametrize(
    "code",
    [
        "def helper(x: List[int], *rest: 'int' | None) -> Undefined: pass",
        "class Peer: next: Peer",
        "def helper(x: int): pass\n        assert helper.__annotations__['x'] is int",
    ],
)
def test_annotation_inside_a_handler_is_harmless(code):
    assert_passes_elections(load_variant(("self.votes = {self.id}", f"{code}\n        self.votes = {{self.id}}")))


def test_undefined_name_in_an_annotation_does_not_hide_the_real_error():
    assert read_error("def f(x: Undefined): pass\n1 / 0") == (2, "ZeroDivisionError: division by zero")


def test_annotations_that_the_file_makes_strings_keep_their_text():
    code = "def f():\n  def g(x: int): pass\n  return g\nassert f().__annotations__['x'] == 'int'"
    load_source(f"from __future__ import annotations\n{code}\n{REFERENCE}")


def test_file_that_reads_its_annotations_gets_objects():
    load_source(f"def f(x: int): pass\nassert f.__annotations__['x'] is int\n{REFERENCE}")


def test_error_is_that_of_the_file_as_written_and_the_file_prints_once():
    printed = []
    source = "print('loading')\ndef f(x: int): pass\nassert f.__annotations__['x'] is int\n1 / 0"
    assert read_error(source, on_print=printed.append) == (4, "ZeroDivisionError: division by zero")
    assert printed == ["loading\n"]


@pytest.mark.parametrize(
    "code",
    [
        "import turtle",
        "from turtle import position",
        "import turtle as drawing\nturtle = 1\nprint(turtle)",
        "from turtle import position\ndef f(position): return position",
        "from turtle import position\ndef f():\n  position = 0\n  position += 1",
        "from turtle import position\nclass Peer:\n  def position(self): pass",
        "import os, turtle\nos.sep",
        "from typing import Any, OnlyInNewerPython\nx = Any",
        "import numpy",
        "from . import helpers",
    ],
)
def test_unused_import_that_fails_is_harmless(code):
    load_source(f"{code}\n{REFERENCE}")


def test_unused_import_that_succeeds_is_kept():
    load_source(f"import math\nassert eval('math.pi') > 3\n{REFERENCE}")


@pytest.mark.parametrize(
    "code",
    [
        "from turtle import Raft",
        "from turtle import *",
        "import turtle.shapes\nturtle.shapes",
        "from turtle import speed\nclass Peer: speed = speed",
        "from turtle import speed\nspeed += 1",
        "import turtle\ndel turtle",
        "from turtle import position, heading\ndef f(): return [position for _ in ()]",
        f"from turtle import Vec2D\n{HEADER} def on_start(self):\n  place: Vec2D = 1",
        f"from turtle import Vec2D\n{HEADER} def helper(self, place: Vec2D): pass",
    ],
)
def test_used_import_that_fails_is_the_error(code):
    assert read_error(code) == (1, "ModuleNotFoundError: No module named '_tkinter'")


def test_failing_import_is_tried_once_and_not_at_every_start_of_a_node(turtle_imports):
    assert_passes_elections(load_source(f"from turtle import position\ndef f(x: Undefined): pass\n{REFERENCE}"))
    assert len(turtle_imports) == 1
