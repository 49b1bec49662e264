"""The fixture that creates simulated clusters for the tests of `glassraft.explain`."""

import pathlib
from collections.abc import Callable, Iterator

import pytest

from tests.explain.harness import Stage


@pytest.fixture
def stage(tmp_path: pathlib.Path) -> Iterator[Callable[[str], Stage]]:
    """Yield a function that creates a cluster from a script, such as `make_cluster_from("cluster 3 leader=n1")`."""
    made: list[Stage] = []

    def make(script: str) -> Stage:
        folder = tmp_path / str(len(made))
        folder.mkdir()
        made.append(Stage(folder))
        return made[-1].run(script)

    yield make
    for each in made:
        each.scenario.close()
