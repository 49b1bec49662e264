"""Tests that neither `git add .` nor the build of the image takes the private files that the manual creates."""

import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]

PRIVATE_FILES = [
    *("secrets.json", "deploy/secrets.json", "deploy/.env", "apps", "tls/node-1.key", "tls-new/authority.key"),
    *("orders.backup", "orders.backup.x1.part", "data/node-1.raft.db", "logs/node-1.2.jsonl.gz", "run.pyz"),
    *("queue.db", "queue.db-wal", "queue.db-checksums", ".queue.db.lock", "jobs.csv.submitting"),
    *("submissions/ada.py", "marks.csv", "marks/ada/results.json", "lab-results.csv"),
]


def list_build_context() -> list[str]:
    """Return the paths that .dockerignore admits, after its first pattern has excluded everything."""
    lines = (ROOT / ".dockerignore").read_text(encoding="utf-8").splitlines()
    first, *others = (line for line in lines if not line.startswith("#"))
    assert first == "*"
    return [line[1:] for line in others if line.startswith("!")]


def is_in_build_context(name: str) -> bool:
    return any(Path(name).is_relative_to(path) for path in list_build_context())


def test_git_ignores_private_files(tmp_path):
    if shutil.which("git") is None or subprocess.run(["git", "--version"], capture_output=True).returncode:
        pytest.skip("Git is missing")
    shutil.copy(ROOT / ".gitignore", tmp_path)
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    command = ["git", "check-ignore", *PRIVATE_FILES, "logs/README.md", "config.json", "apps/views.py"]
    assert subprocess.run(command, cwd=tmp_path, capture_output=True, text=True).stdout.splitlines() == PRIVATE_FILES


def test_build_context_has_no_private_files():
    assert [name for name in PRIVATE_FILES if is_in_build_context(name)] == []


def test_build_context_has_every_file_that_the_package_is_built_from():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    needed = [
        "pyproject.toml",
        "setup.py",
        "glassraft",
        project["project"]["readme"],
        *project["project"]["license-files"],
    ]
    for extra in project["tool"]["setuptools"]["dynamic"]["optional-dependencies"].values():
        needed += extra["file"]
    for line in (ROOT / "MANIFEST.in").read_text(encoding="utf-8").splitlines():
        command, *patterns = line.split()
        patterns = patterns[:1] if command == "recursive-include" else patterns
        needed += [path.relative_to(ROOT).as_posix() for pattern in patterns for path in ROOT.glob(pattern)]
    assert [name for name in needed if not is_in_build_context(name)] == []
