"""The version is higher than that of every release, so that `pip install --upgrade` replaces an installed one."""

import tomllib
from pathlib import Path

import glassraft
from tests.support.scripts import ROOT

VERSION_BY_RELEASE = {
    "ef30842": "0.1.0",
    "56c858f": "0.1.0",
    "2968de2a": "0.2.0",
    "22dfa11b": "0.3.0",
    "23dd1dc7": "0.4.0",
    "06118482": "0.5.0",
    "9b1b9a37": "0.6.0",
    "3a24e5ab": "0.7.0",
    "0738c962": "0.7.1",
    "50353e12": "0.8.0",
    "b0f36228": "0.9.0",
    "7725c426": "0.9.1",
    "61c6d6ba": "0.10.0",
    "a9619990": "0.10.1",
    "5a979a7d": "0.10.2",
    "5570a73e": "0.10.3",
    "9489039b": "0.10.4",
    "78365d39": "0.11.0",
}


def parse_version(text: str) -> tuple[int, ...]:
    return tuple(map(int, text.split(".")))


def test_version_exceeds_every_released_version() -> None:
    assert parse_version(glassraft.__version__) > max(map(parse_version, VERSION_BY_RELEASE.values()))


def test_every_release_with_stored_data_has_its_version_listed() -> None:
    releases = {archive.name.split(".")[0].split("_")[0] for archive in Path(__file__).parent.glob("*.tar.xz")}
    assert releases == VERSION_BY_RELEASE.keys()


def test_package_metadata_reads_the_version_from_the_package() -> None:
    settings = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))
    assert "version" not in settings["project"]
    assert settings["tool"]["setuptools"]["dynamic"]["version"] == {"attr": "glassraft.__version__"}
