"""Tests of the site's files. Those that use a built site need Node.js, but no browser."""

import gzip
import json
import os
import re
import shutil
from functools import cache
from pathlib import Path

import pytest

from glassraft.errors import GlassraftError
from glassraft.site import build
from glassraft.site.__main__ import main
from glassraft.site.build import read_python_licence
from glassraft.site.build_cache import CACHE_ENV_VAR, cached_directory, read_files
from glassraft.site.first_picture import render_first_pictures, render_lesson_pictures
from glassraft.site.npm_packages import NPM_PROJECT
from glassraft.site.python_archives import collect_app_files
from glassraft.site.serve import COMPRESSIBLE_TYPES
from tests.site.visitor import visit
from tests.support.site import PICTURED_LESSONS

MAX_DOWNLOAD_BYTES = 12_000_000


def test_build_without_node_says_what_to_install_and_writes_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    assert main(["build", str(tmp_path / "site")]) == 1
    assert "'node' is not on the PATH; install Node.js 26 or newer" in capsys.readouterr().err
    assert list(tmp_path.iterdir()) == []


@pytest.mark.skipif(os.name == "nt", reason="the fake programs are shell scripts")
@pytest.mark.parametrize(
    ("version", "message"),
    [("v16.20.2", "with Node.js v16.20.2; install"), ("v26.1.0", "npm exited with status 1:\nregistry is unreachable")],
)
def test_old_node_or_failed_download_is_reported_and_not_cached(
    version: str, message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    for name, script in {"node": f"echo {version}", "npm": "echo registry is unreachable; exit 1"}.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv(CACHE_ENV_VAR, str(tmp_path / "cache"))
    assert main(["build", str(tmp_path / "site")]) == 1
    assert message in capsys.readouterr().err
    assert list(tmp_path.glob("cache/*")) == []


def test_cache_entry_is_rebuilt_only_if_its_inputs_change(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(CACHE_ENV_VAR, str(tmp_path))
    filled: list[Path] = []
    first, same, other = (cached_directory("part", {"a": content}, filled.append) for content in (b"1", b"1", b"2"))
    assert first == same != other
    assert len(filled) == 2


def test_every_npm_package_is_pinned_by_a_hash_and_names_no_registry() -> None:
    packages = json.loads((NPM_PROJECT / "package-lock.json").read_bytes())["packages"]
    assert packages.pop("")["dependencies"] == json.loads((NPM_PROJECT / "package.json").read_bytes())["dependencies"]
    for name, package in packages.items():
        assert package["integrity"].startswith("sha512-"), name
        assert "resolved" not in package, name


def test_first_pictures_are_reproducible_and_show_a_leader() -> None:
    pictures = render_first_pictures()
    assert pictures == render_first_pictures()
    assert len(set(pictures.values())) == 4
    assert all(b"leader" in picture.lower() for picture in pictures.values())


@pytest.mark.lengthy
def test_recorded_steps_have_the_texts_that_their_links_open_and_four_pictures() -> None:
    files = render_lesson_pictures([1])
    recorded = json.loads(files["1.json"])
    for language, steps in recorded["texts"].items():
        assert len(steps) == len(recorded["places"]) == steps[0]["content"]["step_count"]
        with visit(f"lesson=1&step={len(steps)}&lang={language}") as visitor:
            assert visitor.page.last("lesson") == steps[-1]
    pictures = [files[f"1-{len(steps)}{suffix}.svg"] for suffix in ("", "-dark", "-narrow", "-narrow-dark")]
    assert len(set(pictures)) == 4
    assert all(b"leader" in picture.lower() for picture in pictures)


@pytest.mark.lengthy
def test_every_step_of_every_lesson_is_recorded() -> None:
    lessons = [json.loads(content) for name, content in render_lesson_pictures().items() if name.endswith(".json")]
    assert len(lessons) > 20
    for lesson in lessons:
        assert len(lesson["places"]) == lesson["texts"]["English"][0]["content"]["step_count"]
        assert all(place["box"] for place in lesson["places"])


@pytest.mark.thorough
def test_browser_code_imports_only_modules_that_are_shipped() -> None:
    grimp = pytest.importorskip("grimp")  # import-linter installs it.
    graph = grimp.build_graph("glassraft", exclude_type_checking_imports=True, cache_dir=None)
    paths = (name.removesuffix(".py").removesuffix("/__init__") for name in collect_app_files())
    shipped = {path.replace("/", ".") for path in paths}
    # A window imports the Tk surface only if it is given no other.
    for module in ("glassraft.gui.tk", *graph.find_descendants("glassraft.gui.tk")):
        graph.remove_module(module)
    for module in graph.modules - {"glassraft"}:  # Python imports a module's package first.
        graph.add_import(importer=module, imported=module.rpartition(".")[0])
    assert graph.find_upstream_modules("glassraft.site.app", as_package=True) - shipped == set()


@pytest.mark.thorough
def test_whole_download_is_under_12_mb(site_directory: Path) -> None:
    """The sum includes the editor and many pictures, so it is more than any one visit needs."""
    files = read_files(site_directory, "index.html", "app-*/**/*", "python-*/*")
    sizes = (
        len(gzip.compress(content, 6) if Path(name).suffix in COMPRESSIBLE_TYPES else content)
        for name, content in files.items()
    )
    assert sum(sizes) < MAX_DOWNLOAD_BYTES


@pytest.mark.thorough
def test_page_has_a_policy_and_only_relative_addresses_that_exist(site_directory: Path) -> None:
    page = (site_directory / "index.html").read_text(encoding="utf-8")
    assert page.index(build.CONTENT_SECURITY_POLICY) < page.index("<script")
    for address in re.findall(r'\b(?:src|srcset|href)="([^"#]+)', page):
        assert not address.startswith("/")
        assert (site_directory / address).exists(), address


@pytest.mark.thorough
def test_licences_cover_everything_that_is_shipped(site_directory: Path) -> None:
    licences = (site_directory / "licences.txt").read_text(encoding="utf-8")
    for text in ("Mozilla Public License", "PYTHON SOFTWARE FOUNDATION LICENSE", "@codemirror/view", "@lezer/python"):
        assert text in licences
    for name in ("Emscripten", "musl", "libffi", "Zstandard", "expat", "libmpdec", "mimalloc", "Sphinx", "Furo"):
        assert f"\n{name}\n---" in licences


def test_licence_of_another_python_version_is_never_shipped() -> None:
    with pytest.raises(GlassraftError, match=r"Python 3\.99\.1.*Python-3\.99\.txt"):
        read_python_licence("3.99.1")


@pytest.mark.lengthy
def test_edit_renames_only_the_directory_of_the_app(
    site_directory: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def hashed_directories(site: Path) -> set[str]:
        return {path.name for path in site.glob("*-*") if path.is_dir()}

    monkeypatch.setattr(build, "render_lesson_pictures", cache(render_lesson_pictures))  # Both builds need the same.
    build.build_site(tmp_path / "site", docs=False, pictured_lessons=PICTURED_LESSONS)
    assert read_files(tmp_path / "site", "**/*") == read_files(site_directory, "**/*")

    static = shutil.copytree(build.STATIC_DIRECTORY, tmp_path / "static")
    (static / "main.js").write_text("// edited")
    monkeypatch.setattr(build, "STATIC_DIRECTORY", static)
    build.build_site(tmp_path / "site", docs=False, pictured_lessons=PICTURED_LESSONS)
    before, after = hashed_directories(site_directory), hashed_directories(tmp_path / "site")
    assert len(after) == 2
    assert [name.partition("-")[0] for name in before & after] == ["python"]
