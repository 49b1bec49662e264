"""Running a trial of an operator's action on the right kind of cluster, and the table of the outcomes."""

from collections import Counter
from collections.abc import Sequence
from contextlib import AbstractContextManager
from itertools import product

from glassraft.cli.format.jobs import format_table
from glassraft.evaluation.disk_faults.cluster import OperatedCluster
from glassraft.evaluation.disk_faults.operated_embedded_queue import open_embedded_queue
from glassraft.evaluation.disk_faults.operated_in_process import open_operated_simulation
from glassraft.evaluation.disk_faults.operated_real_cluster import open_operated_real_cluster
from glassraft.evaluation.disk_faults.operator_cases import Action, Layout, OperatorCase
from glassraft.evaluation.disk_faults.operator_trial import (
    OUTCOME_LEGEND,
    OperatorOutcome,
    OperatorResult,
    OperatorTrial,
)


def run_operator_trial(case: OperatorCase, is_real: bool = False) -> OperatorResult:
    with _open_cluster(case, is_real) as cluster:
        return OperatorTrial(case, cluster).run()


def _open_cluster(case: OperatorCase, is_real: bool) -> AbstractContextManager[OperatedCluster]:
    if case.layout is Layout.EMBEDDED:
        return open_embedded_queue(case, in_child_process=is_real)
    return open_operated_real_cluster(case) if is_real else open_operated_simulation(case)


def format_operator_outcomes(results: Sequence[OperatorResult]) -> str:
    """Return the number of trials with each outcome, by layout, affected nodes and kind of action, and a legend."""
    groups: dict[tuple[str, str, str], Counter[OperatorOutcome]] = {
        key: Counter() for key in product(Layout, ("one", "all"), dict.fromkeys(action.kind for action in Action))
    }
    for result in results:
        case = result.case
        groups[case.layout, "all" if case.is_on_all_nodes else "one", case.action.kind][result.outcome] += 1
    groups["all", "", ""] = Counter(result.outcome for result in results)
    rows = [
        [*key, f"{counts.total():,}", *(f"{counts[outcome]:,}" for outcome in OperatorOutcome)]
        for key, counts in groups.items()
        if counts
    ]
    legend = [f"{outcome}: {text}" for outcome, text in OUTCOME_LEGEND.items()]
    return "\n".join([format_table(["layout", "nodes", "action", "trials", *OperatorOutcome], rows), "", *legend])
