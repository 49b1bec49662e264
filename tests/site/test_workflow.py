"""Tests that the workflow that publishes the site installs what the build needs."""

import re
import subprocess
import sys
from importlib import metadata
from pathlib import Path

import pytest

from docs import __main__ as docs_command
from tests.__main__ import ALL_REQUIREMENTS, DOCS_REQUIREMENTS, read_package_names
from tests.support.scripts import ROOT


def test_workflow_installs_the_requirements_of_the_manual_before_it_builds() -> None:
    workflow = (ROOT / ".github" / "workflows" / "pages.yml").read_text(encoding="utf-8")
    assert re.findall(r"run: (.+)", workflow) == [
        "python -m pip install -r docs/requirements.txt",
        "python -m glassraft.site build build/website",
    ]


@pytest.mark.lengthy
def test_modules_that_build_the_site_import_without_the_other_packages_of_the_tests() -> None:
    others = {name for file in ALL_REQUIREMENTS if file != DOCS_REQUIREMENTS for name in read_package_names(file)}
    blocked = [name for name, owners in metadata.packages_distributions().items() if owners[0].lower() in others]
    assert "django" in blocked
    script = f"""
import sys
sys.modules.update(dict.fromkeys({blocked}))
import docs._ext.cli_reference, glassraft.site.build
"""
    subprocess.run([sys.executable, "-c", script], cwd=ROOT, check=True)


@pytest.mark.parametrize(
    ("requirements", "is_enough"),
    [("# A comment\npytest>=1\n", True), ("pytest==1.0\n", False), ("pytest>=1\nnot-installed>=1\n", False)],
)
def test_missing_package_or_other_version_is_noticed(
    requirements: str, is_enough: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "requirements.txt").write_text(requirements)
    monkeypatch.setattr(docs_command, "REQUIREMENTS", tmp_path / "requirements.txt")
    assert docs_command.has_pinned_tools() is is_enough
