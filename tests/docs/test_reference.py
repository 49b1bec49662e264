"""Tests that the reference pages cover every configuration key and public name."""

import re
from dataclasses import fields

import glassraft
from glassraft.config import model
from tests.support.scripts import ROOT


def read_page(name: str) -> str:
    return (ROOT / "docs" / name).read_text(encoding="utf-8")


def test_every_key_of_a_config_section_is_documented() -> None:
    sections = {
        "timings": model.Timings,
        "raft": model.RaftOptions,
        "limits": model.Limits,
        "disk": model.DiskSettings,
        "folders": model.Folders,
        "worker": model.WorkerSettings,
    }
    keys = [f"{name}.{field.name}" for name, section in sections.items() for field in fields(section)]
    assert [key for key in keys if f"| `{key}` |" not in read_page("config.md")] == []


def test_api_page_lists_exactly_the_public_names() -> None:
    listed = re.findall(r'^<a id="glassraft\.(\w+)"></a>$', read_page("reference/api.md"), re.MULTILINE)
    assert set(listed) == set(glassraft.__all__)
