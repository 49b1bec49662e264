"""Whether nodes keep their promises when the power fails: `python -m glassraft.evaluation.power_loss`.

A cluster (simulated.py) and a single node.py (real.py) are recorded by strace: each write, sync and name that they give
their files, and what they promise in between. In replay the power fails after each step, and a disk keeps what was
synced and any part of the rest (disk.py). From what is left the node must start, with all that it had promised
(replay.py). Some of those starts are recorded as well, with clusters that are restored or go on alone (lives.py), and
the power fails again. Exit status 1 where a node broke a promise.
"""

import argparse
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from random import Random
from typing import Final

from glassraft.evaluation.harness.entry_point import program
from glassraft.evaluation.power_loss import durability_checks, trials
from glassraft.evaluation.power_loss.strace import NotRecorded
from glassraft.evaluation.power_loss.trials import Recordings, Trial
from glassraft.simulation.world import sqlite_disks
from glassraft.util.argparse_types import at_least
from glassraft.util.progress_bar import Progress

RUNS: Final = 3
SECONDS: Final = 3.0
MOST_SECONDS: Final = 60.0
"""Of a run's writes all are in memory."""

MOST_WAYS: Final = 1_000.0

SHOWN: Final = 10
"""So many broken promises are told in full."""


@program
def main(arguments: Sequence[str] | None = None) -> int:
    """0 where every node went on with what it had promised."""
    options = _parse(arguments)
    durability_checks.short_logs()
    tried, broken = 0, 0
    folder = sqlite_disks.run_folder()
    try:
        for seed in range(options.seed, options.seed + options.runs):
            for trial in _play(seed, options, folder / f"{seed}"):
                tried += 1
                if trial.broke:
                    broken += 1
                    _tell(f"seed {seed}, {trial}", broken, trial, options.keep)
    except NotRecorded as error:
        print(f"power_loss: {error}", file=sys.stderr)
        return 1
    finally:
        sqlite_disks.remove(folder)
    verdict = f"{broken:,} times a node broke a promise" if broken else "each node went on as promised"
    print(f"{tried:,} power failures: {verdict}")
    return 1 if broken else 0


def _play(seed: int, options: argparse.Namespace, folder: Path) -> Iterator[Trial]:
    """Record one run, and let the power fail after each of its steps."""
    folder.mkdir()
    random = Random(seed)
    cluster = trials.record_cluster(folder / "cluster", seed, options.seconds)
    lives = trials.record_lives(folder / "lives", cluster, random)
    node = trials.record_node(folder / "node")
    # Those who start go on alone from there: each has a queue of its own.
    groups: list[Recordings] = [cluster, node, *({name: recording} for name, recording in lives.items())]
    steps = sum(len(recording.steps) for group in groups for recording in group.values())
    with Progress(f"power failures of seed {seed}", round(steps * options.ways)) as progress:
        for group in groups:
            for trial in trials.try_out(group, folder / "left", random, options.ways):
                yield trial
                progress.advance()


def _tell(text: str, number: int, trial: Trial, keep: Path | None) -> None:
    """A broken promise; with `keep` what the power failure left stays for whoever looks into it."""
    if number > SHOWN:
        return
    if keep is not None:
        trials.write(trial.moment, keep / f"{number}")
        text = f"{text} ({keep / f'{number}'})"
    print(text)


def _parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python -m glassraft.evaluation.power_loss",
        description="Record what nodes write and sync, and let the power fail after each step, in replay.",
    )
    parser.add_argument("--runs", type=at_least(1), default=RUNS, help=f"clusters to record (default {RUNS})")
    parser.add_argument(
        "--seed", type=int, default=1, help="of the first; the next has the next one (default 1)"
    )
    parser.add_argument(
        "--seconds", type=float, default=SECONDS, help=f"simulated, that each runs (default {SECONDS:g})"
    )
    parser.add_argument(
        "--ways",
        type=float,
        default=1.0,
        help="in which a power failure leaves the disk, after each step; 0.1: after one step in ten (default 1)",
    )
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the files of broken promises here")
    options = parser.parse_args(arguments)
    if not 0 < options.ways <= MOST_WAYS:
        parser.error(f"--ways {options.ways:g}: more than 0, and at most {MOST_WAYS:g}")
    if not 0 < options.seconds <= MOST_SECONDS:
        parser.error(f"--seconds {options.seconds:g}: more than 0, and at most {MOST_SECONDS:g}")
    return options


if __name__ == "__main__":
    sys.exit(main())
