"""Sample measurements for the tests of the evaluation's reports."""

from glassraft.evaluation.harness.event_metrics import MessageCount, Percentiles, RunMetrics
from glassraft.evaluation.harness.load_test_results import LoadRunResult, LoadRunSpec


def make_result(spec: LoadRunSpec, jobs: int = 100) -> LoadRunResult:
    metrics = RunMetrics(
        jobs=jobs,
        calls=jobs,
        rejected={},
        duration_s=0.5,
        commit_latency_ms=Percentiles(0.8, 1.2, 2.5, jobs),
        request_latency_ms=Percentiles(1.0, 1.5, 3.0, jobs),
        messages={"AppendEntries": MessageCount(210, 200), "AppendEntriesReply": MessageCount(200, 199)},
        loss_reasons={"connection refused": 11},
        elections=1,
        messages_under_load=MessageCount(400, 391),
    )
    return LoadRunResult(
        spec, nodes=3, seed=7, acknowledged=jobs, metrics=metrics, client_latencies_ms=[2.0] * (jobs - 1) + [900.0]
    )


RESULTS = [
    make_result(LoadRunSpec("messages", 100, 64)),
    make_result(LoadRunSpec("messages", 100, 64, kill=True)),
    make_result(LoadRunSpec("payload", 50, 1024)),
]
