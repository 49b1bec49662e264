"""Other queues and replicated logs by the same work, where that is asked for."""

from collections.abc import Iterator, Sequence
from functools import partial

from glassraft.evaluation.competitors import cli, workload
from glassraft.evaluation.harness.report_document import Section
from glassraft.evaluation.report.section_runner import Part, Setting
from glassraft.util.progress_bar import Advance


def parts(setting: Setting) -> Sequence[Part]:
    """One, or none."""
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
