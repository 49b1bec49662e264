"""Tests that docs/wire.md documents every method, and that its example client works."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.docs.wire_reference import METHODS
from tests.support.live_cluster import Cluster

DOCUMENT = (Path(__file__).parents[2] / "docs" / "wire.md").read_text("utf-8")


def test_every_method_is_documented_once_with_a_help_text() -> None:
    assert sorted(re.findall(r"^#### `(\w+)\(.*\n\n\w", DOCUMENT, re.MULTILINE)) == sorted(METHODS), (
        "If you added a method, this failure is harmless. Give it a docstring, list it in "
        "tests/docs/wire_reference.py, and run: python -m tests tests/docs --update-transcripts"
    )


@pytest.mark.lengthy
def test_example_client_submits_job(make_cluster: Callable[..., Cluster]) -> None:
    first, second, _ = (f"{node.host}:{node.port}" for node in make_cluster(3).config.nodes)
    [example] = re.findall(r"^```python\n(.*?)^```", DOCUMENT, re.DOTALL | re.MULTILINE)
    namespace: dict[str, Any] = {}
    exec(example.replace("127.0.0.1:7401", first).replace("127.0.0.1:7402", second), namespace)
    job = json.loads(namespace["client"].call("Get", namespace["job"])["job"])
    assert (job["task"], job["args"]) == ("primes", [1, 200000])
