"""A mapping that is not a `dict` loses no more values than a `dict` does."""

import builtins
from collections import OrderedDict
from collections.abc import Mapping
from types import MappingProxyType

import pytest

from glassraft import BadArgument, JobQueue, task

pytestmark = pytest.mark.usefixtures("tasks_as_before")

FROZENDICT = getattr(builtins, "frozendict", dict)  # The tests under Wine have Python 3.14.


@pytest.mark.parametrize("value", [FROZENDICT({1: 2, "1": 3}), [FROZENDICT(a={1: 2})]])
def test_frozendict_with_other_keys_than_strings_is_rejected(value):
    with JobQueue.inline() as queue, pytest.raises(BadArgument, match="the key 1 is not a string"):
        queue.submit("echo", value)


@pytest.mark.parametrize("kind", [dict, FROZENDICT, OrderedDict, MappingProxyType])
@pytest.mark.parametrize("annotation", [dict[int, int], Mapping[int, int], FROZENDICT[int, int]])
def test_typed_task_rejects_only_keys_that_become_equal(annotation, kind):
    pytest.importorskip("pydantic")

    @task(typed=True)
    def add_up(values: annotation) -> int:
        return sum(values.values())

    with JobQueue.inline() as queue:
        assert queue.submit(add_up, kind({1: 1, "2": 2})).result() == 3
        with pytest.raises(BadArgument, match="keys that become equal"):
            queue.submit(add_up, kind({1: 1, "1": 2}))


def test_typed_task_rejects_keys_that_become_equal_in_json():
    pytest.importorskip("pydantic")

    @task(typed=True)
    def count(values: FROZENDICT[int | str, int]) -> int:
        return len(values)

    with JobQueue.inline() as queue, pytest.raises(BadArgument):
        queue.submit(count, FROZENDICT({1: 1, "1": 2}))
