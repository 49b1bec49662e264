"""The names that the previous release's manual showed still exist.

`RELEASE-documented.json` lists the modules that the manual ran with `-m` as `commands`. Its `names` are the dotted
paths of the API reference, and those that a page or an example imported.
"""

import json
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.released.mixed_cluster import PREVIOUS_RELEASE
from tests.support.missing_packages import require_packages
from tests.support.scripts import ROOT


@pytest.mark.thorough
def test_every_documented_name_exists():
    require_packages("django", "flask")
    documented = json.loads(Path(__file__).with_name(f"{PREVIOUS_RELEASE}-documented.json").read_text("utf-8"))
    controls = ["glassraft.NoSuchClass", "glassraft.Job.no_such_member"]
    paths = json.dumps([*documented["names"], *controls])
    command = [sys.executable, "-m", "tests.released.missing_names"]
    assert subprocess.check_output(command, input=paths, cwd=ROOT, text=True).split() == controls
    for module in documented["commands"]:
        assert find_spec(module).submodule_search_locations is None or find_spec(f"{module}.__main__")
