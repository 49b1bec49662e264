"""Tests of loading task files: inside packages, with conflicting or unusual names, and from any directory.

Each test uses a subprocess, because modules stay imported. The worker's child processes load the files again.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from tests.support.scripts import ROOT, run_script

PROGRAM = "import sys; from glassraft.cli import main; sys.exit(main())"

RUN = """
if __name__ == "__main__":
    import json, os, threading
    import email, queue as before
    from glassraft import JobQueue, Worker
    from glassraft.tasks.loader import import_task_module
    from glassraft.tasks.registry import TASKS

    os.chdir({folder!r})
    for named in {named!r}:
        import_task_module(named)
    import calendar, email.mime, queue
    assert queue is before and calendar.monthrange
    with JobQueue.embedded() as jobs:
        worker = Worker(jobs, slots=1, executor="processes")
        thread = threading.Thread(target=worker.run)
        thread.start()
        try:
            print(json.dumps({{name: jobs.submit(name, max_attempts=1).result(60) for name in TASKS}}))
        finally:
            worker.stop()
            thread.join()
"""


def run(folder: Path, *named: str) -> Any:
    """Run each task of the given modules in a worker started in `directory`, and return the results by task name."""
    programs = folder / "programs"
    programs.mkdir()
    out, _ = run_script(RUN.format(folder=str(folder), named=named), programs)
    return json.loads(out)


def write(folder: Path, **files: str) -> None:
    """Write `files`, which maps relative paths to contents, under `directory`."""
    for name, text in files.items():
        file = folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


def a_task(name: str, returns: str) -> str:
    return f"from glassraft import task\n@task(name={name!r})\ndef run(): return {returns}\n"


@pytest.mark.thorough
def test_files_of_one_name_are_both_themselves(tmp_path: Path) -> None:
    for kind in ("orders", "bills"):
        write(tmp_path / kind, **{"tasks.py": a_task(kind, "__file__")})
    found = run(tmp_path, "orders/tasks.py", str(tmp_path / "bills/tasks.py"))
    assert found == {kind: str(tmp_path / kind / "tasks.py") for kind in ("orders", "bills")}


@pytest.mark.thorough
def test_any_file_name_will_do_also_one_that_the_standard_library_has(tmp_path: Path) -> None:
    names = ("email", "queue", "calendar", "signal", "json", "my-tasks", "tasks.v2", "two words", "2nd")
    write(tmp_path, **{f"{name}.py": a_task(name, repr(f"by {name}")) for name in names})
    assert run(tmp_path, *(f"{name}.py" for name in names)) == {name: f"by {name}" for name in names}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("package", "named"),
    [("shop", "shop/mail/tasks.py"), ("email", "email.mail.tasks"), ("my.app", "my.app/mail/tasks")],
)
def test_a_file_in_a_package_has_its_relative_imports(tmp_path: Path, package: str, named: str) -> None:
    write(
        tmp_path,
        **{
            f"{package}/__init__.py": "",
            f"{package}/mail/__init__.py": "",
            f"{package}/mail/texts.py": "PREFIX = 'to '",
            f"{package}/mail/tasks.py": f"from .texts import PREFIX\n{a_task('greet', 'PREFIX')}",
        },
    )
    assert run(tmp_path, named) == {"greet": "to "}


@pytest.mark.thorough
def test_two_folders_modules_of_one_name_are_refused_with_both_places(tmp_path: Path) -> None:
    """Regression: Python caches modules by name, so the second file's tasks used the first file's helpers."""
    for kind in ("orders", "bills"):
        text = f"def run():\n    import {kind}_only, helpers\n    return helpers.KIND\n"
        write(tmp_path / kind, **{"tasks.py": f"from glassraft import task\n@task(name={kind!r})\n{text}"})
        write(
            tmp_path / kind, **{"helpers.py": f"KIND = {kind!r}\n", f"{kind}_only.py": "import same\n", "same.py": ""}
        )
    assert run(tmp_path, "orders/tasks.py") == {"orders": "orders"}
    (tmp_path / "programs").rename(tmp_path / "before")
    with pytest.raises(AssertionError) as refused:
        run(tmp_path, "orders/tasks.py", "bills/tasks.py")
    own, other = (tmp_path / kind / "helpers.py" for kind in ("bills", "orders"))
    assert f"imports helpers, and would get {other} instead of {own}:" in str(refused.value)


def list_tasks(folder: Path, *named: str) -> "subprocess.CompletedProcess[str]":
    """Run `glassraft tasks` on the given files, with the current directory first on `sys.path`."""
    options = [word for name in named for word in ("--tasks", name)]
    return subprocess.run(
        [sys.executable, "-c", PROGRAM, "tasks", *options],
        cwd=folder,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        timeout=60,
    )


@pytest.mark.parametrize("name", ["email", "json", "queue", "signal"])
def test_a_file_here_takes_no_standard_module_s_place_for_the_command(name: str, tmp_path: Path) -> None:
    write(tmp_path, **{f"{name}.py": a_task("send", "1")})
    assert list_tasks(tmp_path, f"{name}.py").stdout.startswith("send()")


def test_a_file_without_a_task_is_refused_but_not_one_that_gathers_others(tmp_path: Path) -> None:
    """Otherwise the worker would start without the tasks that the user meant to add."""
    write(tmp_path, **{"bad.py": "def greet(): ...\n", "chores.py": a_task("dust", "1")})
    write(tmp_path, **{"all.py": "import chores\n", "some.py": "from chores import run\n"})
    assert list_tasks(tmp_path, "chores.py", "all.py", "some.py").stdout.startswith("dust()")
    refused = list_tasks(tmp_path, "chores.py", "bad.py")
    assert refused.returncode == 2
    assert "--tasks bad.py: it has no task: put @task before a function" in refused.stderr
