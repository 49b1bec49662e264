"""Module paths, names and `python -m` entry points of the released versions keep working."""

import importlib
import pickle
import pkgutil
import re
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

import glassraft
from glassraft._compat import MODULES, SECTIONS, current_path
from glassraft.simulation.scenario import regenerate_transcript
from glassraft.simulation.world.production_limit_catalog import OVERRIDABLE_CONSTANTS
from tests.support.scripts import ROOT

EF30842 = {
    "glassraft": "AsyncJob AsyncJobQueue BadArgument Batch Bulk Cancel ConfigError CurrentJob Fault GiveUp "
    "GlassraftError Job JobFailed JobLogFilter JobQueue NoCluster NoJob NoQueue NoQuorum "
    "NotFinished OutcomeUnknown PartlySubmitted Progress ResultsGone Snooze StorageError Task "
    "Worker chain configure current_job group map on_failure on_success task using",
    "glassraft.config": "Config DEFAULT_PATH Folders Limits NodeAddress Timings WorkerSettings load parse",
    "glassraft.errors": "BadArgument ConfigError GlassraftError JobFailed NoCluster NoJob NoQueue NoQuorum "
    "NotFinished OutcomeUnknown PartlySubmitted ResultsGone StorageError",
    "glassraft.jobqueue.cli": "main",
    "glassraft.jobqueue.tasks": "BadArgument CallOptions Errors GiveUp Job Submittable TASKS Task "
    "TaskOptions load modules_of task",
    "glassraft.pytest_plugin": "JobQueue ManualClock job_clock job_queue using",
    "glassraft.testing": "Job JobQueue ManualClock Submittable assert_submitted default_queue drain run_ready "
    "submitted",
    "glassraft.jobqueue.client": "JobFailed JobQueue NoCluster NoQuorum NotFinished OutcomeUnknown PartlySubmitted",
}
"""The exported names of release ef30842, by module."""

RELEASED = {
    f"{release} {module}": (module, names)
    for release in ("ef30842", "56c858f")
    for line in Path(__file__).with_name(f"{release}_names.txt").read_text("utf-8").splitlines()
    for module, _, names in [line.partition(" ")]
}
"""The modules of each release with their public names. Internal code that has been replaced is not listed."""

NEEDS_OPTIONAL_PACKAGE = ("tkinter", "_tkinter", "pysyncobj")


@contextmanager
def skip_without_optional_package():
    try:
        yield
    except ImportError as error:
        if error.name in NEEDS_OPTIONAL_PACKAGE:
            pytest.skip(f"{error.name} is not installed")
        raise


def import_or_skip(module):
    with skip_without_optional_package():
        return importlib.import_module(module)


def run_python(*arguments):
    return subprocess.run([sys.executable, *arguments], cwd=ROOT, capture_output=True, text=True, timeout=120)


@pytest.mark.parametrize(("module", "names"), [*EF30842.items(), *RELEASED.values()], ids=[*EF30842, *RELEASED])
def test_released_names_can_be_imported(module, names):
    with skip_without_optional_package():  # A name that has moved imports its new module on access.
        imported = importlib.import_module(module)
        assert [name for name in names.split() if not hasattr(imported, name)] == []


def test_released_names_of_the_node_script_can_be_imported():
    names = (
        "CLOCK_SAMPLE_TTL_HEARTBEATS DEFERRED_REPLICATION_INTERVAL_S EVENTS_IN_MEMORY MAX_PIPELINED_BATCHES Node "
        "STOP_GRACE_S SystemClock THREAD_SWITCH_INTERVAL_S TRANSFER_TIMEOUT_S choose_raft main parse_arguments "
        "raft_settings run"
    )
    assert set(names.split()) <= set(dir(importlib.import_module("node")))


@pytest.mark.thorough
@pytest.mark.parametrize("old", MODULES)
def test_old_path_is_the_same_module_object(old):
    current = import_or_skip(f"glassraft.{MODULES[old]}")
    parent, _, child = f"glassraft.{old}".rpartition(".")
    namespace = {}
    exec(f"from {parent} import {child}", namespace)
    assert namespace[child] is importlib.import_module(f"glassraft.{old}") is current
    assert current.__spec__.name == current.__name__ == f"glassraft.{MODULES[old]}"


def test_every_line_after_the_header_is_a_section_or_one_alias():
    """The file is read without checks, to keep imports fast."""
    lines = (
        (ROOT / "glassraft" / "_compat" / "aliases.txt").read_text("utf-8").partition("\n[modules]\n")[2].splitlines()
    )
    assert lines
    assert [line for line in lines if not re.fullmatch(r"|\[[\w.]+\]|\S+ (=|->) [\w.:]+|\w+ := .+", line)] == []


@pytest.mark.parametrize("module", [module for module, lines in SECTIONS.items() if " := " in lines])
def test_retired_constant_is_evaluated_once(module):
    imported = import_or_skip(f"glassraft.{module}")
    for name in re.findall(r"^(\w+) := ", SECTIONS[module], re.M):
        assert getattr(imported, name) is getattr(imported, name)


def test_no_alias_hides_a_current_module():
    """Importing an old path sets an attribute on its parent, which may be a current package."""
    current = {each.name.removeprefix("glassraft.") for each in pkgutil.walk_packages(glassraft.__path__, "glassraft.")}
    for old, new in MODULES.items():
        parent, _, child = old.rpartition(".")
        attribute = f"{MODULES.get(parent, parent)}.{child}".lstrip(".")
        assert old not in current
        assert attribute == new or attribute not in current, old


@pytest.mark.thorough
def test_old_submodule_can_be_imported_from_its_package_in_a_new_process():
    program = (
        "from glassraft.window import tape\n"
        "from glassraft.jobqueue.client import client_batches, JobQueue\n"
        "import glassraft.simulation.coups.reading\n"
        "print(tape.__name__, client_batches.__name__, glassraft.simulation.coups.reading.__name__)"
    )
    assert run_python("-c", program).stdout.split() == [
        "glassraft.gui.state.event_history",
        "glassraft.client.batches",
        "glassraft.simulation.faults.targeted.reads",
    ]


def test_unknown_names_and_modules_still_fail():
    with pytest.raises(ImportError, match="cannot import name 'nothing'"):
        exec("from glassraft.window import nothing")
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("glassraft.window.nothing")


def test_pickle_with_an_old_module_path_loads():
    assert pickle.loads(b"cglassraft.jobqueue.tasks.outcomes\nGiveUp\n.") is glassraft.GiveUp


def test_scenario_accepts_the_released_names_of_tunables():
    options = Path(__file__).with_name("56c858f_tunables.txt").read_text("utf-8").split()
    assert {current_path(option.partition("=")[0]) for option in options} <= set(OVERRIDABLE_CONSTANTS)
    assert "n1 becomes leader in term 1" in regenerate_transcript(f"cluster 3 {' '.join(options)}\ntimeout n1\n")
