"""The simulator warns about each option that has no effect, and continues."""

import pytest

from glassraft.simulation.__main__ import parse_arguments


@pytest.mark.parametrize(
    ("used", "unused"),
    [
        ("", "--nodes=3 --late=0 --by-messages --most-states=9"),
        ("--seeds 2 --first 1 --failures 2 --jobs 2 --disk-faults", "--tries=2 --within=0"),
        ("--executor dask://127.0.0.1:1 --real-workers", "--jobs=2"),
        ("--seed 0 --record out --real-workers", "--seeds=1000 --first=0 --jobs=1 --failures=2 --nodes=5"),
        ("--seed 3 --shrink --broken votes-twice", "--tries=2 --within=5"),
        ("--broken all --tries 2 --within 5 --jobs 2", "--seeds=5 --first=1 --executor=dask://127.0.0.1:1"),
        ("--shortest votes-twice --jobs 2", "--nodes=3 --broken=votes-twice --seed=1 --shrink"),
        ("--shortest changes-before-its-first-commit", "--jobs=2"),
        (
            "--exhaustive --nodes 2 --terms 2 --entries 1 --crashes 1 --late 1 --batch 1 --record out",
            "--shortest=votes-twice",
        ),
        ("--exhaustive --by-messages --most-states 9 --broken votes-twice --jobs 2", "--seed=1 --record=out --late=1"),
        ("--play file --record out --broken votes-twice", "--exhaustive --seed=1"),
    ],
)
def test_only_options_without_effect_cause_warnings(used: str, unused: str, capsys: pytest.CaptureFixture[str]) -> None:
    parse_arguments(f"{used} {unused}".split())
    output = capsys.readouterr()
    warnings = {line.partition(" has no effect ")[0] for line in output.err.splitlines()}
    assert warnings == {f"warning: {option.partition('=')[0]}" for option in unused.split()}
    assert not output.out
