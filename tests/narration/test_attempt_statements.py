"""Tests of the three logs' sentences about workers, expired leases, rejected tokens and payments."""

import io

import pytest

from glassraft.events import decode_event, records
from glassraft.jobqueue.ids import parse_job_id
from glassraft.narration.attempt_statements import WorkerChanged, describe_attempt_event
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_printer import LogPrinter
from glassraft.narration.node_log import MAX_BURST_LINES
from tests.explain.harness import ScenarioHarness
from tests.narration.logging_node import Node, read_lines

FENCING = """
    cluster 3 leader=n1
    workers w1 w2 w3
    propose n1 a
    take w1 n1
    pay w1 n1
    pause w1
    crash w3
    wait 3
    heartbeat n1
    take w2 n1
    pay w2 n1 idempotent=on
    resume w1
    complete w1 n1
    heartbeat n1
"""
ATTEMPT = {"index": 9, "job": "a200", "worker": "w1", "token": 3}
REJECTION = ATTEMPT | {"op": "Extend", "current_token": 7, "current_worker": "w2", "state": "running"}


@pytest.fixture(scope="module")
def fencing(tmp_path_factory):
    directory = tmp_path_factory.mktemp("fencing")
    harness = ScenarioHarness(directory).run(FENCING)
    harness.cluster_state()
    harness.scenario.close()
    return directory


def print_log(directory, **selection):
    output = io.StringIO()
    LogPrinter(directory, LogFilter(**selection), output, pytest.fail).print_existing()
    return [line.split("  ", 1)[1] for line in output.getvalue().splitlines() if not line.startswith("--")]


def test_life_of_a_job_has_its_payments_its_expiry_its_rejection_and_only_its_own_workers(fencing):
    lines = print_log(fencing, job=parse_job_id("a200"), kinds=["job", "worker"])
    assert [line.removeprefix("n1 applies ").replace("job 2 (a200)", "J") for line in lines] == [
        "entry 2: J is submitted (task a)",
        "entry 3: J is claimed by worker w1 with token 3",
        "entry 4: worker w1 with token 3 reports that J has paid, and the ledger now has 1 payment for it",
        "worker w1 is paused",
        "entry 5: J is returned to the queue (attempt 1, the lease of worker w1 with token 3 expired)",
        "entry 6: J is claimed by worker w2 with token 6 (attempt 2)",
        "entry 7: worker w2 with token 6 reports that J skipped its payment, "
        "because the ledger already has 1 payment for it",
        "worker w1 is resumed",
        "entry 8: rejects the completion of J by worker w1 with token 3, "
        "because worker w2 has since claimed it with token 6",
    ]


@pytest.mark.parametrize("nodes", [(), (2,)])
def test_printed_log_states_each_fact_once_although_every_node_writes_it(fencing, nodes):
    lines = print_log(fencing, nodes=nodes)
    facts = "expired", "returned to the queue", "has paid", "skipped its payment", "rejects", "claimed by worker w2"
    assert [sum(fact in line for line in lines) for fact in facts] == [1] * len(facts), lines
    assert any("the lease of worker w1 with token 3 expired" in line for line in lines)


def test_kind_worker_selects_the_lines_about_processes(fencing):
    assert print_log(fencing, kinds=["worker"]) == [
        *(f"worker {name} starts" for name in ("w1", "w2", "w3")),
        "worker w1 is paused",
        "worker w3 is killed",
        "worker w1 is resumed",
    ]


def test_exit_of_a_worker_has_its_reason():
    event = records.WorkerProcess(worker="w1", kind="exit", text="exit status 1")
    assert WorkerChanged.from_record(event).text == "worker w1 exits: exit status 1"


@pytest.mark.parametrize(
    ("changes", "ending"),
    [
        ({}, "by worker w1 with token 3, because worker w2 has since claimed it with token 7"),
        ({"current_token": 3}, "by worker w1 with token 3, because that attempt has ended"),
        ({"worker": "", "token": 8}, "with token 8, because the job never had that token"),
        (
            {"worker": "", "state": "", "others": 2},
            "with token 3, because the job does not exist; it rejects 2 more requests",
        ),
    ],
)
def test_rejection_gives_its_reason(changes, ending):
    event = decode_event({"event": "rejected", **REJECTION, **changes})
    assert describe_attempt_event(event, "").text == f"applies entry 9: rejects the renewal of job 2 (a200) {ending}"


def test_node_log_has_one_line_for_an_expiry(tmp_path):
    node = Node(tmp_path)
    change = {"jobs": [["a200", "running", "ready"]], "causes": [[9, 1, "lease_expired", ""]], "attempts": []}
    node.writer.write("apply", 1, first=9, last=9, **change)
    node.write("lease_expired", **ATTEMPT, state="ready")
    node.writer.close()
    assert [line["msg"] for line in read_lines(node.path)] == [
        "applies entry 9: job 2 (a200) is returned to the queue "
        "(attempt 1, the lease of worker w1 with token 3 expired)"
    ]


def test_node_log_counts_a_flood_of_rejections_and_payments(tmp_path):
    node = Node(tmp_path)
    for _ in range(500):
        node.write("rejected", **REJECTION)
        node.write("payment", **ATTEMPT, count=1, skipped=False)
    node.writer.close()
    lines = read_lines(node.path)
    assert len(lines) == MAX_BURST_LINES + 1
    assert len(lines) + int(lines[-1]["omitted"]) == 1000
