"""The log files of real nodes."""

import io
from contextlib import closing

import pytest

from glassraft import JobQueue
from glassraft.narration.log_filter import LogFilter
from glassraft.narration.log_printer import LogPrinter
from tests.support.live_cluster import Cluster


@pytest.mark.lengthy
def test_logs_tell_of_a_job_and_a_failover_and_the_trace_has_no_gap(make_config):
    config = make_config(3, log_heartbeats=False)
    with closing(Cluster(config)) as cluster:
        cluster.start()
        with JobQueue(tuple(config.addresses().values())) as queue:
            job = queue.submit("nap", 1)
        old = cluster.leader()
        cluster.kill(old.id)
        new = cluster.leader(other_than=old.id)
        cluster.restart(old.id)
        cluster.wait_until_caught_up()
    logs = {id: config.log_file(id).with_suffix(".log").read_text("utf-8") for id in config.members()}
    assert f"({job.id}) is submitted (task nap)" in logs[new.id]
    assert f'role=leader term={new.term} kind=election msg="becomes leader of term {new.term}' in logs[new.id]
    assert "its last run logged no shutdown" in logs[old.id]
    LogPrinter(config.folders.logs, LogFilter(), io.StringIO(), pytest.fail).print_existing()


@pytest.mark.thorough
def test_node_writes_no_log_without_log_events(make_config):
    config = make_config(1, log_events=False)
    with closing(Cluster(config)) as cluster:
        cluster.start()
        cluster.leader()
    assert not list(config.folders.logs.glob("*"))
