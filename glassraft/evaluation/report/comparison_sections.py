"""Report sections that vary one parameter of the load at a time, and the optional comparison with competitors."""

import io
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Final

from glassraft.evaluation.benchmarks import load_and_payload
from glassraft.evaluation.benchmarks.machine_baseline import Floors
from glassraft.evaluation.competitors import cli, workload
from glassraft.evaluation.harness import plots
from glassraft.evaluation.harness.plots import TITLES
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.harness.results import Result, Scenario, write_rows
from glassraft.evaluation.report.section_runner import Part, Setting
from glassraft.util.progress_bar import Advance

ABOUT: Final[Mapping[Scenario, str]] = {
    "messages": "So many jobs are submitted, one a command. Here and in the next comparisons a commit takes from its "
    "entry's append on the leader to its commit there, and a call from its arrival to its answer, as the nodes' event "
    "files have it; times are in milliseconds. In the last run the leader is killed with -9 after a third "
    "of them: what was under way to it, and what it had sent, is lost, and its clients wait for another.",
    "payload": "The same number of jobs, with larger arguments: each byte is escaped, sent, parsed, synced and stored "
    "on every node.",
    "nodes": "A commit waits for a majority: with more nodes the leader sends more, and all share this machine.",
    "clients": "Clients that come at the same time share a round of messages and a sync of each disk, up to what the "
    "processors can do.",
    "loss": "Of the messages between nodes so many are lost on purpose, each way. What is lost is sent again with the "
    "next heartbeat, so a commit waits for it only where a majority misses it.",
    "delay": "Each message between nodes is so late on purpose: a commit takes a round trip, twice the delay, and "
    "another one where a message with entries was under way as the job came, since a follower gets one at a time.",
}

TIMES: Final = ("commit p50", "p95", "p99", "call p50", "p95", "p99")
"""The headings of the latency columns, whose values are in milliseconds."""

COLUMNS: Final = ("run", "jobs/s", *TIMES, "messages sent", "lost", "elections")

RUN_S: Final = 5.0


def part(setting: Setting) -> Part:
    """Return the part that runs all load and payload scenarios, with one progress step per run."""
    points = load_and_payload.points(setting.is_quick) + load_and_payload.more_points(setting.is_quick)

    def run(advance: Advance) -> Iterator[Section]:
        for scenario in dict.fromkeys(point.scenario for point in points):
            results = []
            for point in points:
                if point.scenario == scenario:
                    note = partial(_note, advance)
                    results.append(load_and_payload.run(point, setting.nodes, setting.seed, note))
                    advance()
            picture = setting.draw(scenario, partial(plots.draw, results, scenario))
            yield section(results, scenario)._replace(picture=picture)
            yield multiples(results, setting.floors)

    return Part("comparisons", len(points), (3.0 if setting.is_quick else RUN_S) * len(points), run)


def _note(advance: Advance, steps: int = 1, note: str = "") -> None:
    """Forward a run's progress note without its steps, because the whole run counts as one step."""
    advance(0, note)


def section(results: Sequence[Result], scenario: Scenario) -> Section:
    """Return the section with the results of one scenario."""
    its = [result for result in results if result.point.scenario == scenario]
    file = io.StringIO(newline="")
    write_rows(its, file)
    return Section(TITLES[scenario], ABOUT[scenario], (COLUMNS, *map(_row, its)), raw=file.getvalue())


def multiples(results: Sequence[Result], floors: Floors) -> Section:
    """Return a section that gives the runs' latencies as multiples of the host's baseline latencies."""
    rows = [(str(result.point), *map(floors.multiples, _times(result))) for result in results]
    return Section(
        "",
        "These latencies as multiples of an fsync / a commit of SQLite / an empty call.",
        (("run", *TIMES), *rows),
    )


def _times(result: Result) -> Sequence[float]:
    return (*result.numbers.commit_ms.levels, *result.numbers.call_ms.levels)


def _row(result: Result) -> tuple[str, ...]:
    numbers, total = result.numbers, result.total()
    counts = (f"{total.sent:,}", f"{total.lost:,}", str(numbers.elections))
    times = [f"{value:.2f}" for value in _times(result)]
    return (str(result.point), f"{numbers.jobs_per_s:,.0f}", *times, *counts)


def parts(setting: Setting) -> Sequence[Part]:
    """Return a list with the part that measures the competitors, or an empty list if that was not requested."""
    if not setting.with_peers:
        return []
    peers = cli.installed()
    rounds, amount = (1, workload.QUICK) if setting.is_quick else (cli.ROUNDS, workload.WHOLE)

    def run(advance: Advance) -> Iterator[Section]:
        found = cli.measure(peers, rounds, amount, advance)
        table, *more = cli.sections(found, setting.floors)
        yield table._replace(picture=setting.draw("peers", partial(cli.draw, found)))
        yield from more

    steps = rounds * len(peers)
    return [Part("peers", steps, (10.0 if setting.is_quick else cli.ROUND_S) * steps, run)]
