"""Tests that the wheel and the source distribution contain everything that the extras need."""

import shutil
import sys
import tarfile
import zipfile
from pathlib import Path

import pytest

from tests.__main__ import ALL_REQUIREMENTS
from tests.package.commands import run
from tests.support.scripts import ROOT

pytestmark = pytest.mark.thorough


def package_files() -> set[str]:
    """Return the files of the package, including its templates and static files but not its guides."""
    files = [path for path in (ROOT / "glassraft").rglob("*") if path.is_file() and "__pycache__" not in path.parts]
    return {path.relative_to(ROOT).as_posix() for path in files if path.suffix not in ("", ".md")}


def test_wheel_contains_every_file_of_the_package(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        assert package_files() - set(archive.namelist()) == set()


def test_wheel_requires_packages_only_for_its_extras(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        [name] = [name for name in archive.namelist() if name.endswith(".dist-info/METADATA")]
        requirements = [line for line in archive.read(name).decode().splitlines() if line.startswith("Requires-Dist")]
    assert {line.partition("extra == ")[2] for line in requirements} == {'"django"', '"typed"', '"web"', '"test"'}


@pytest.mark.lengthy
def test_source_distribution_contains_what_the_wheel_is_built_from(wheel: Path, tmp_path: Path) -> None:
    pytest.importorskip("setuptools", minversion="77")
    script = f"from setuptools import build_meta; build_meta.build_sdist({str(tmp_path)!r})"
    process = run(sys.executable, "-c", script, directory=wheel.parent / "source")
    assert process.returncode == 0, process.stderr
    [built] = tmp_path.glob("*.tar.gz")
    with tarfile.open(built) as archive:
        names = {name.partition("/")[2] for name in archive.getnames()}
    extras = {f"requirements/{path.name}" for path in (ROOT / "requirements").iterdir()}
    assert {*package_files(), *extras, *ALL_REQUIREMENTS} - names == set()


@pytest.mark.lengthy
def test_rebuild_in_the_same_checkout_omits_deleted_files(wheel: Path, tmp_path: Path) -> None:
    pytest.importorskip("setuptools", minversion="77")
    checkout = shutil.copytree(wheel.parent / "source", tmp_path / "checkout")
    (checkout / "glassraft/util/plurals.py").unlink()
    (checkout / "lessons/contents.txt").unlink()
    script = f"from setuptools import build_meta; build_meta.build_wheel({str(tmp_path)!r})"
    process = run(sys.executable, "-c", script, directory=checkout)
    assert process.returncode == 0, process.stderr
    with zipfile.ZipFile(wheel) as old, zipfile.ZipFile(tmp_path / wheel.name) as new:
        omitted = set(old.namelist()) - set(new.namelist())
    assert omitted == {"glassraft/util/plurals.py", "glassraft/programs/lessons/contents.txt"}


def test_build_into_the_checkout_keeps_the_source(wheel: Path, tmp_path: Path) -> None:
    pytest.importorskip("setuptools", minversion="77")
    checkout = shutil.copytree(wheel.parent / "source", tmp_path / "checkout")
    process = run(sys.executable, "setup.py", "build_py", "--build-lib", ".", directory=checkout)
    assert process.returncode == 0, process.stderr
    assert (checkout / "glassraft/__init__.py").exists()
