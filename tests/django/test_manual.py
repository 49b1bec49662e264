"""A test that the examples in docs/how-to/django.md work as the files of a new project."""

import shutil
from pathlib import Path

import pytest

from tests.django.processes import GLASSRAFT, MANAGE, PROJECT, project_environment, run
from tests.support.examples import find_examples
from tests.support.scripts import ROOT


@pytest.mark.lengthy
def test_examples_form_a_project_whose_checks_and_test_pass(tmp_path: Path) -> None:
    environment = project_environment(PYTHONPATH=str(ROOT), DJANGO_SETTINGS_MODULE="")
    assert run([*MANAGE, "startproject", "mysite", tmp_path], tmp_path, environment).returncode == 0
    assert run([*GLASSRAFT, "init"], tmp_path, environment).returncode == 0
    (tmp_path / "shop").mkdir()
    for name in ("__init__.py", "models.py"):
        shutil.copy(PROJECT / "shop" / name, tmp_path / "shop")
    for example in find_examples(ROOT / "docs" / "how-to" / "django.md"):
        path = tmp_path / example.partition("\n")[0].removeprefix("# ")
        with path.open("a" if path.name == "settings.py" else "w", encoding="utf-8") as file:
            file.write(example)
    process = run([*MANAGE, "test", "--settings", "mysite.settings"], tmp_path, environment)
    assert process.returncode == 0, process.stderr
    assert "Ran 1 test" in process.stderr
    assert "no issues" in process.stdout + process.stderr
