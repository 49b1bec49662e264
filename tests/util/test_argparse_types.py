"""Numbers that make no sense are refused where they are read, before anything is started."""

from argparse import ArgumentTypeError
from importlib import import_module

import pytest

from glassraft.util import argparse_types


def test_numbers_within_their_bounds_are_read() -> None:
    assert [argparse_types.at_least(0)("0"), argparse_types.at_least(3)("12")] == [0, 12]
    assert [argparse_types.above_0("0.5"), argparse_types.above_0("1e3")] == [0.5, 1000.0]


@pytest.mark.parametrize("text", ["2", "-5", "3.5", "nan", "many", ""])
def test_other_numbers_are_no_whole_ones(text: str) -> None:
    with pytest.raises(ArgumentTypeError, match="from 3 on"):
        argparse_types.at_least(3)(text)


@pytest.mark.parametrize("text", ["0", "-1", "nan", "inf", "soon", ""])
def test_other_numbers_are_not_above_0(text: str) -> None:
    with pytest.raises(ArgumentTypeError, match="above 0"):
        argparse_types.above_0(text)


@pytest.mark.parametrize(
    ("program", "given"),
    [
        ("evaluation.anatomy", "--submissions 3"),
        ("evaluation.catch_up", "--jobs -1"),
        ("evaluation.costs", "--runs 0"),
        ("evaluation.crowd", "--jobs 9"),
        ("evaluation.cycle", "--runs 0"),
        ("evaluation.cycle", "--jobs 600"),
        ("evaluation.effects", "--jobs 0"),
        ("evaluation.elections", "--trials 0"),
        ("evaluation.endurance", "--rounds 0"),
        ("evaluation.endurance", "--nodes 2"),
        ("evaluation.footprint", "--jobs -1"),
        ("evaluation.gaps", "--trials 0"),
        ("evaluation.latency", "--runs 0"),
        ("evaluation.outage", "--down nan"),
        ("evaluation.outage", "--down -1"),
        ("evaluation.real_elections", "--trials 0"),
        ("evaluation.steady", "--minutes inf"),
        ("evaluation.steady", "--minutes 0.05"),
        ("evaluation.watching", "--runs 0"),
        ("evaluation.watching", "--window-core -1"),
        ("evaluation.__main__", "--nodes 2"),
        ("evaluation.__main__", "all --nodes 2"),
        ("evaluation.__main__", "all --steady nan"),
        ("evaluation.__main__", "faults --minutes nan"),
        ("evaluation.__main__", "peers --rounds 0"),
        ("evaluation.power_loss.__main__", "--runs 0"),
        ("simulation.__main__", "--seeds 3 --jobs 0"),
        ("simulation.__main__", "--seeds 0"),
        ("simulation.__main__", "--failures 0"),
        ("simulation.__main__", "--broken all --tries 0"),
        ("simulation.__main__", "--broken all --within -1"),
        ("simulation.__main__", "--exhaustive --nodes 0"),
        ("simulation.__main__", "--exhaustive --terms 0"),
        ("simulation.__main__", "--exhaustive --late -1"),
        ("simulation.__main__", "--exhaustive --most-states 0"),
    ],
)
def test_programs_refuse_numbers_that_make_no_sense(
    program: str, given: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as end:
        import_module(f"glassraft.{program}").main(given.split())
    assert end.value.code == 2
    assert given.split()[-2] in capsys.readouterr().err.splitlines()[-1]
