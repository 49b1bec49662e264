"""Inject random faults into a loaded cluster and check its guarantees."""

import argparse
import random
import shutil
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from glassraft.client.client import JobQueue
from glassraft.errors import GlassraftError
from glassraft.evaluation.harness.clients import Clients
from glassraft.evaluation.harness.effect_store import Sink
from glassraft.evaluation.harness.options import add_plot
from glassraft.evaluation.nemesis import checker, plan
from glassraft.evaluation.nemesis.checker import Finding
from glassraft.evaluation.nemesis.cluster import Arena
from glassraft.evaluation.nemesis.faults import fault
from glassraft.evaluation.nemesis.plan import Stroke
from glassraft.evaluation.nemesis.report import Happened, draw, table
from glassraft.evaluation.nemesis.workload import REGISTER_S, Load
from glassraft.simulation.mutants.raft import ZOO
from glassraft.simulation.world.raft_disk import RaftDisk
from glassraft.util import console
from glassraft.util.argparse_types import above_0
from glassraft.util.console import command_line
from glassraft.util.progress_bar import Progress

MINUTES: Final = 10.0
END_TIMEOUT_S: Final = 30.0
"""Timeout in seconds for the requests of the final check, after all faults have been healed."""

BREAKABLE: Final = sorted(name for name, rule in ZOO.items() if rule.parts.make_disk is RaftDisk)
"""The mutants that real nodes can run. The others modify the simulator's disk."""


class Run:
    """One fault-injection run, which lasts for the given time or until a guarantee is found to be violated."""

    def __init__(self, folder: Path, nodes: int, seed: int, seconds: float, rule: str = "") -> None:
        self.findings: list[Finding] = []
        self.faults: list[Happened] = []
        self._folder, self._nodes, self._seed, self._seconds = folder, nodes, seed, seconds
        self._sink = folder / "sink.db"
        self._arena = Arena(
            nodes, folder, rule, lambda text: self.findings.append(Finding(self._now(), text))
        )
        self._began = time.monotonic()
        self._stopped = threading.Event()
        self._in_force: list[str] = []
        self._checked: set[str] = set()

    def play(self) -> None:
        """Run the workload under faults, heal them and check the results. Raise `GlassraftError` if startup fails."""
        with Sink(self._sink) as sink:
            sink.create()
        with self._arena:
            self._began, began = time.monotonic(), time.time()
            self.load = Load(self._arena, str(self._sink), self._seed, self._began)
            with self.load.going():
                self._disturb()
            print("all is healed; looking for broken promises", file=sys.stderr)
            addresses = list(self._arena.config.addresses().values())
            with JobQueue(addresses, timeout_s=END_TIMEOUT_S) as queue:
                self.findings += checker.of_jobs(self.load.promises, queue, self._sink)
            self._arena.cluster.stop()
        (self._folder / "faults.txt").write_text(
            "".join(f"{fault}\n" for fault in self.faults), encoding="utf-8"
        )
        self.findings += checker.of_registers(self.load.registers, self._checked)
        self.findings += checker.of_events(self._arena.cluster.logs, began)

    def _now(self) -> float:
        return time.monotonic() - self._began

    def _disturb(self) -> None:
        strokes = plan.hands(self._seed, self._nodes)
        hands = Clients(len(strokes), strokes, self._work)
        try:
            self._watch(hands)
        finally:
            self._stopped.set()
        try:
            hands.join()
        except GlassraftError as error:
            self.findings.append(Finding(self._now(), f"the cluster did not come back: {error}"))

    def _watch(self, hands: Clients) -> None:
        whole = round(self._seconds)
        with Progress("seconds", whole) as progress:
            while self._now() < self._seconds and not self.findings and not hands.failed:
                time.sleep(min(1.0, self._seconds))
                progress.is_at(min(round(self._now()), whole), ", ".join(self._in_force))
                self._look()

    def _look(self) -> None:
        """Check the effects and the registers that are out of use, so that the run stops soon after a violation."""
        with Sink(self._sink) as sink:
            self.findings += checker.of_effects(sink.effects(), self._now())
        done = int(self.load.settled_until() / REGISTER_S)
        keys = {f"register-{number}" for number in range(done)} - self._checked
        if keys:
            history = [operation for operation in list(self.load.registers) if operation.key in keys]
            self.findings += checker.of_registers(history)
            self._checked |= keys

    def _work(self, strokes: Iterator[Stroke]) -> None:
        for stroke in strokes:
            if self._stopped.wait(stroke.rest_s):
                return
            began = self._now()
            with fault(self._arena, stroke) as who:
                words = f"{who} {stroke.kind}".strip()
                self._in_force.append(words)
                self._stopped.wait(stroke.lasts_s)
                self._in_force.remove(words)
            self.faults.append(Happened(stroke.kind, who, began, self._now()))


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--minutes", type=above_0, default=MINUTES, help=f"(default {MINUTES:g})")
    parser.add_argument("--nodes", type=int, default=3, choices=(3, 5), help="(default 3)")
    parser.add_argument("--seed", type=int, help="random seed for the faults (default: a new one each time)")
    add_plot(parser, "the calls and faults over time")
    parser.add_argument("--keep", action="store_true", help="keep the nodes' files also where all is well")
    parser.add_argument(
        "--broken", metavar="RULE", default="", choices=("", *BREAKABLE),
        help="let all nodes break this rule, to see that it is found: " + ", ".join(BREAKABLE),
    )  # fmt: skip


def run_command(options: argparse.Namespace) -> int:
    """Run the fault test. Return 1 if a guarantee was violated or the cluster did not start."""
    seed = random.SystemRandom().randrange(1_000_000) if options.seed is None else options.seed
    folder = Path(tempfile.mkdtemp(prefix="glassraft-faults-"))
    run = Run(folder, options.nodes, seed, options.minutes * 60, options.broken)
    print(f"seed {seed}, {options.nodes} nodes, files in {folder}", file=sys.stderr)
    try:
        run.play()
        console.print_line("\n".join([table(run.faults, run.load.calls), *_said(run, folder)]))
        if options.plot:
            draw(run.faults, run.load.calls, options.plot)
            console.print_line(f"wrote {options.plot}")
    except (GlassraftError, OSError) as error:
        print(f"faults: {error}; the nodes' files are in {folder}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print(f"faults: interrupted; the nodes' files are in {folder}", file=sys.stderr)
        return console.INTERRUPTED
    if not run.findings and not options.keep:
        shutil.rmtree(folder, ignore_errors=True)
    return 1 if run.findings else 0


def _said(run: Run, folder: Path) -> Iterator[str]:
    promises = run.load.promises
    answered = sum(call.is_answered for call in run.load.calls)
    jobs = len(promises.acknowledged)
    yield f"{len(run.load.calls):,} calls, {answered:,} of them answered; {jobs:,} jobs acknowledged"
    if not run.findings:
        yield "every call is explained by some order, every acknowledged job has its effect once, all invariants held"
        return
    yield "BROKEN PROMISES:"
    for finding in sorted(run.findings, key=lambda finding: finding.at_s or float("inf")):
        yield str(finding)
    yield f"To look at it: {command_line('python', 'visualizer.py', '--logs', folder / 'logs')}"
