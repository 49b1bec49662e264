"""What the tests of answers share: clusters made by a script."""

import pathlib
from collections.abc import Callable, Iterator

import pytest

from tests.explain.harness import Stage


@pytest.fixture
def stage(tmp_path: pathlib.Path) -> Iterator[Callable[[str], Stage]]:
    """Makes a cluster by the lines of a script: stage("cluster 3 leader=n1")."""
    made: list[Stage] = []

    def make(script: str) -> Stage:
        folder = tmp_path / str(len(made))
        folder.mkdir()
        made.append(Stage(folder))
        return made[-1].run(script)

    yield make
    for each in made:
        each.scenario.close()
