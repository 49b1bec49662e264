"""Tests of task registration: name conflicts, re-registration of the same function, signatures and options."""

import functools
import importlib
import re
import sys
from argparse import Namespace
from collections.abc import Callable
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

from glassraft.cli.task_arguments import parse_task_arguments
from glassraft.cli.task_modules import load_tasks
from glassraft.errors import BadArgument
from glassraft.tasks import registry
from glassraft.worker.required_modules import modules_of

ImportSource = Callable[[str], ModuleType]


pytestmark = pytest.mark.usefixtures("tasks_as_before")


@pytest.fixture
def import_source(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ImportSource:
    """Return a function that writes and imports a task module. The modules are unloaded at teardown."""
    monkeypatch.syspath_prepend(tmp_path)
    before = set(sys.modules)

    def imported(text: str, name: str = "places_written") -> ModuleType:
        (tmp_path / f"{name}.py").write_text(f"from glassraft import task\n{text}")
        importlib.invalidate_caches()
        return importlib.import_module(name)

    yield imported  # type: ignore[misc]
    for name in set(sys.modules) - before:
        del sys.modules[name]


def test_child_processes_import_task_modules_in_given_order(import_source: ImportSource, tmp_path: Path) -> None:
    """A module without tasks may set up state that the task modules need."""
    (tmp_path / "a_shop.py").write_text("from glassraft import task\n@task\ndef order(): pass")
    (tmp_path / "set_up.py").write_text("import a_shop")
    load_tasks(Namespace(tasks=[str(tmp_path / "set_up.py")]))
    assert modules_of([registry.TASKS["order"]]) == ["set_up", "a_shop"]


DUPLICATE_NAME_CASES = {
    "one after the other": ("@task\ndef a(): ...\n@task\ndef a(): ...\n", 2, 4),
    "under one decorator": (
        "from tests.tasks.factories import logged\n@task\n@logged\ndef a(): ...\n@task\n@logged\ndef b(): ...\n",
        3,
        6,
    ),
    "from one factory": ("from tests.tasks.factories import times\na = task(times(2))\nb = task(times(3))\n", 3, 4),
    "in a loop": ("for n in 1, 2:\n    task(name='same')(lambda n=n: n)\n", 3, 3),
}


@pytest.mark.parametrize(("text", "first", "second"), DUPLICATE_NAME_CASES.values(), ids=DUPLICATE_NAME_CASES)
def test_duplicate_task_name_is_rejected_with_both_locations(
    import_source: ImportSource, tmp_path: Path, text: str, first: int, second: int
) -> None:
    file = tmp_path / "places_written.py"
    with pytest.raises(BadArgument, match="two tasks are named") as caught:
        import_source(text)
    assert f"at {file}:{first} and at {file}:{second}:" in str(caught.value)


def test_duplicate_task_name_across_files_is_rejected(import_source: ImportSource, tmp_path: Path) -> None:
    import_source("@task\ndef report(): ...\n", "places_orders")
    with pytest.raises(BadArgument, match=r"places_orders\.py:2 and at .*places_bills\.py:3:"):
        import_source("\n@task\ndef report(): ...\n", "places_bills")


def test_factory_can_create_tasks_with_distinct_names(import_source: ImportSource) -> None:
    text = "from tests.tasks.factories import times\nfor n in 2, 3:\n    task(name=f'times {n}')(times(n))\n"
    import_source(text)
    assert [registry.TASKS[f"times {n}"](10) for n in (2, 3)] == [20, 30]


def test_reloaded_module_replaces_its_tasks(import_source: ImportSource, tmp_path: Path) -> None:
    """This happens if a file runs both as a script and as a module, or is reloaded after a change."""
    module = import_source("@task\ndef answer(): return 41\n")
    (tmp_path / "places_written.py").write_text(
        "from glassraft import task\n\n\n@task\ndef answer(): return 42  # now\n"
    )
    importlib.reload(module)
    assert registry.TASKS["answer"]() == 42


def test_task_redefined_interactively_replaces_old_one() -> None:
    typed: dict[str, object] = {"__name__": "__main__"}
    for n in (1, 2):
        cell = f"from glassraft import task\n@task\ndef typed(): return {n}"
        exec(compile(cell, f"/tmp/ipykernel_1/{n}.py", "exec"), typed)
    assert registry.TASKS["typed"]() == 2


def test_closure_task_can_be_redefined_only_if_old_one_is_unreferenced() -> None:
    """This happens in a parametrised test."""

    def run(n: int) -> Any:
        @registry.task
        def local() -> int:
            return n

        return local

    assert run(1)() == 1
    held = run(2)
    with pytest.raises(BadArgument, match="two tasks are named 'local'"):
        run(3)
    assert registry.TASKS["local"] is held


def test_app_factory_can_register_equivalent_task_again() -> None:
    """The tasks are equivalent, so the first may still be referenced, for example by its own body."""

    def make_app() -> Any:
        @registry.task
        def countdown(n: int) -> int:
            return countdown(n - 1) if n else 0

        return countdown

    assert make_app()(2) == 0
    held = make_app()
    assert make_app() is not held
    assert registry.TASKS["countdown"](2) == 0


def test_bound_method_task_holds_its_name_until_object_is_collected() -> None:
    class Sender:
        def __init__(self) -> None:
            self.send = registry.task(name="sends")(self._send)

        def _send(self) -> int:
            return id(self)

    assert Sender().send()
    held = Sender()
    with pytest.raises(BadArgument, match="two tasks are named 'sends'"):
        Sender()
    assert held.send() == id(held)


def test_child_processes_import_module_that_registered_task(import_source: ImportSource) -> None:
    """The module of the decorator that created the function is not enough."""
    module = import_source("from tests.tasks.factories import logged\n@task(name='a')\n@logged\ndef a(): ...\n")
    assert modules_of([module.a]) == [module.__name__, "tests.tasks.factories"]


def test_task_accepts_keyword_argument_named_self() -> None:
    @registry.task(name="any")
    def named(**kwargs: Any) -> Any:
        return kwargs["self"]

    assert named.spec(self=1)["kwargs"] == {"self": 1}
    assert named(self=1) == 1


def test_signature_is_computed_once_per_task(monkeypatch: pytest.MonkeyPatch) -> None:
    @registry.task(name="doubles")
    def doubles(number: int) -> None: ...

    calls, get_signature = [], registry.get_signature
    monkeypatch.setattr(registry, "get_signature", lambda function: calls.append(1) or get_signature(function))
    for number in range(3):
        doubles.options(priority=number).spec(number)
    with pytest.raises(BadArgument, match="too many"):
        doubles.options(priority=1).spec(1, 2)
    assert len(calls) == 1


def test_spec_rejects_kwargs_option_with_hint() -> None:
    @registry.task(name="greets")
    def greets(address: str) -> None: ...

    with pytest.raises(BadArgument, match="pass keyword arguments directly, because kwargs= is only"):
        greets.spec(kwargs={"address": "a"})


@pytest.mark.parametrize("price", ["'Decimal'", "Decimal"])
def test_annotation_may_use_type_checking_only_import(import_source: ImportSource, price: str) -> None:
    total = import_source(f"@task\ndef total(price: {price}, count: int): return price * count\n").total
    assert total.spec(3, count=4)["args"] == (3,)
    assert total.call.startswith("total(price: 'Decimal', count: ")
    assert parse_task_arguments(["3", "4"], total.function) == [3, 4]
    assert parse_task_arguments(["true", "4"], total.function) == [True, 4]
    with pytest.raises(BadArgument, match="missing a required argument: 'count'; the task's signature is total"):
        total.spec(3)


def test_relative_import_error_suggests_dotted_module_name(tmp_path: Path) -> None:
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop" / "orders.py").write_text("from .models import Order")
    file = str(tmp_path / "shop" / "orders.py")
    with pytest.raises(
        BadArgument, match=re.escape(f"as part of its package, use --tasks shop.orders from the directory {tmp_path}")
    ):
        load_tasks(Namespace(tasks=[file]))


def test_same_callable_can_be_registered_twice() -> None:
    plain = functools.partial(print)
    registered = registry.task(name="prints")(plain)
    assert registry.task(name="prints")(plain).function is registered.function


@pytest.mark.parametrize("errors", [ValueError, [ValueError], (ValueError,), ((ValueError, OSError),)])
def test_retry_on_and_give_up_on_accept_class_or_sequence(errors: Any) -> None:
    def fails() -> None: ...

    assert registry.task(name="fails.1", retry_on=errors)(fails).may_retry(ValueError())
    assert not registry.task(name="fails.2", give_up_on=errors)(fails).may_retry(ValueError())


@pytest.mark.parametrize("errors", ["ValueError", ["ValueError"], 5, int])
def test_give_up_on_rejects_non_exception_at_registration(errors: Any) -> None:
    with pytest.raises(BadArgument, match="give_up_on must be exception classes"):
        registry.task(give_up_on=errors)(lambda: None)


@pytest.mark.parametrize("option", [{"key": "k"}, {"delay": 5}, {"delay_ms": 5}, {"batch": "b"}])
def test_option_that_a_job_by_name_would_ignore_is_rejected_at_registration(option: Any) -> None:
    [name] = option
    with pytest.raises(BadArgument, match=rf"pass it with each job, as in \.options\({name}=\.\.\.\)"):
        registry.task(name="report", **option)(lambda: None)
    assert "report" not in registry.TASKS


def test_positional_task_name_error_suggests_name_keyword() -> None:
    with pytest.raises(BadArgument, match=r"@task\(name='send_mail'\)"):
        registry.task("send_mail")  # type: ignore[call-overload]


@pytest.mark.parametrize(
    ("earlier", "later"), [("delay", "at"), ("at", "delay"), ("deadline", "start_within"), ("start_within", "deadline")]
)
def test_later_option_replaces_its_earlier_alternative(earlier: str, later: str) -> None:
    values: dict[str, Any] = {"delay": 5, "at": 2_000_000_000, "start_within": 5, "deadline": 2_000_000_000}
    report = registry.Submittable("report", lambda: None, {"priority": 1})
    first = report.options(**{earlier: values[earlier]})
    assert first.options(**{later: values[later]}).job_options == {"priority": 1, later: values[later]}
    unset: dict[str, Any] = {later: None}
    assert first.options(**unset).job_options[earlier] == values[earlier]
    with pytest.raises(BadArgument):
        report.options(**{name: values[name] for name in (earlier, later)})
