"""Tests that the annotations of the job options agree with their table."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, get_origin

import pytest

from glassraft import JobQueue
from glassraft.jobqueue.commands.job_options import JOB_OPTIONS_BY_NAME
from glassraft.tasks.options import CallOptions
from glassraft.tasks.times import Duration, Instant

TYPES_BY_KIND = {"name": str, "integer": int, "duration": Duration, "timestamp": Instant, "job": Any}
CONTAINERS_BY_KIND = {"list": Sequence, "json": Mapping}


def test_every_option_but_the_call_itself_is_annotated() -> None:
    assert CallOptions.__annotations__.keys() == JOB_OPTIONS_BY_NAME.keys() - {"task", "args", "kwargs"}


@pytest.mark.parametrize("name", CallOptions.__annotations__)
def test_annotation_matches_the_kind(name: str) -> None:
    option, annotation = JOB_OPTIONS_BY_NAME[name], CallOptions.__annotations__[name]
    if option.kind in CONTAINERS_BY_KIND:
        assert get_origin(annotation) is CONTAINERS_BY_KIND[option.kind]
    else:
        assert annotation == (Literal[option.choices] if option.choices else TYPES_BY_KIND[option.kind])


def test_docstring_of_submit_describes_every_option() -> None:
    assert [name for name in CallOptions.__annotations__ if f"`{name}`" not in JobQueue.submit.__doc__] == []
