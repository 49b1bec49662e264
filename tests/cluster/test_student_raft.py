"""`cluster.py --raft` and `node.py --raft` run a student's Raft in real processes, apart from any real cluster."""

import os
import shutil
import signal
import sys

import pytest

from glassraft import JobQueue
from glassraft.config import load, reader
from glassraft.errors import GlassraftError
from glassraft.events import reader as events
from glassraft.lab.loading import REFERENCE_PATH, SNAPSHOT_REFERENCE_PATH
from glassraft.rpc.leader_client import LeaderClient
from glassraft.supervisor import fetch_node_status, wait_for_leader
from glassraft.supervisor.admin_client import add_server, remove_server, transfer_leadership
from tests.cluster.in_process import run_without_nodes
from tests.node.in_process import fail_to_start
from tests.support.live_cluster import eventually, write_config

pytestmark = pytest.mark.thorough

REFERENCE = REFERENCE_PATH.read_text("utf-8")
ON_COMMAND = "        self.log.append(Entry(self.current_term, command))\n"


@pytest.fixture
def raft(tmp_path):
    file = tmp_path / "my läb" / "my_raft.py"
    file.parent.mkdir()
    file.write_text(REFERENCE, "utf-8")
    return file


def read_files(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir()}


@pytest.mark.lengthy
@pytest.mark.skipif(sys.platform != "linux", reason="finds the nodes in /proc")
def test_jobs_survive_a_killed_leader_and_a_restart(make_config, run_cluster, run_node, raft):
    config = make_config(3, heartbeat_ms=100, election_timeout_ms=(600, 1200), disk={"scrub_interval_s": 1})
    process = run_cluster(config, "--raft", str(raft))
    process.wait_for_line("The nodes run your Raft, .*my_raft.py")
    leader = process.wait_for_leader()
    with JobQueue(config.path, timeout_s=60) as queue:
        before = queue.submit("primes", 1, 100)
        os.kill(process.node_pid(leader), signal.SIGKILL)
        after = queue.submit("primes", 1, 1000)
        assert [queue.result(job, 60) for job in (before, after)] == [25, 168]
        applied = fetch_node_status(config, wait_for_leader(config, 60).id, timeout_s=20)["last_applied"]
    restarted = run_node(config, "--raft", str(raft), id=leader).wait_until_serving()
    eventually(lambda: restarted.state()["last_applied"] >= applied)
    process.stop()
    assert restarted.stop() == 0
    assert not [line for line in process.lines if "Warning" in line or "Traceback" in line]
    assert not config.folders.data.exists()
    assert not config.folders.logs.exists()
    logged = list(events.read_node(config.with_student_raft(raft).folders.logs, leader))
    assert {event["why"] for event in logged if event["event"] in ("role", "vote")} == {"student"}


@pytest.mark.lengthy
def test_jobs_survive_adding_snapshots_installing_one_and_killing_all_nodes(make_config, run_node, raft):
    limits = {"kept_log_entries": 10, "max_batch_bytes": 4096}
    config = make_config(3, heartbeat_ms=100, election_timeout_ms=(600, 1200), limits=limits)

    def start(ids, *options):
        started = [run_node(config, "--raft", str(raft), *options, id=id) for id in ids]
        return [node.wait_until_serving() for node in started]

    def kill(nodes):
        for node in nodes:
            node.process.kill()
            node.wait_for_exit()

    with JobQueue(config.path, timeout_s=60) as queue:
        nodes = start((1, 2, 3), "--new")
        jobs = [queue.submit("primes", 1, 100)]
        kill(nodes)

        shutil.copy(SNAPSHOT_REFERENCE_PATH, raft)
        nodes = start((1, 2))
        jobs += [queue.submit("primes", 1, 100) for _ in range(30)]
        eventually(lambda: all(node.state()["first_log_index"] > 10 for node in nodes))
        nodes += start((3,))
        eventually(lambda: nodes[2].state()["last_applied"] > len(jobs))
        logs = config.with_student_raft(raft).folders.logs
        eventually(lambda: any(event["event"] == "install" for event in events.read_node(logs, 3)))
        kill(nodes)

        nodes = start((2, 3))
        jobs.append(queue.submit("primes", 1, 100))
        assert all(queue.get(job) for job in jobs)
        eventually(lambda: nodes[0].state()["digest"] == nodes[1].state()["digest"])
        kill(nodes)

    raft.write_text(REFERENCE, "utf-8")
    status, errors = fail_to_start(config, "--raft", str(raft), id=3)
    assert (status, "needs `class Raft(SnapshotNode)`" in errors, "Traceback" in errors) == (2, True, False)


@pytest.mark.lengthy
def test_raft_that_never_elects_a_leader_is_reported(make_config, run_cluster, raft):
    shutil.copy(REFERENCE_PATH.with_name("skeleton.py"), raft)
    process = run_cluster(make_config(1), "--raft", str(raft), "--no-worker")
    process.wait_for_line("No leader: .* check the elections in my_raft.py")
    process.stop()


def test_syntax_error_is_reported_once_before_anything_starts(make_config, run_cluster, raft):
    raft.write_text("\n\ndef (\n")
    process = run_cluster(make_config(3), "--raft", str(raft))
    assert process.wait_for_exit() == 2
    (line,) = process.lines
    assert "my_raft.py, line 3: SyntaxError" in line
    assert list(raft.parent.iterdir()) == [raft]


@pytest.mark.lengthy
def test_exception_stops_the_node_with_the_students_line(make_config, run_node, raft):
    config = make_config(1)
    raft.write_text(REFERENCE.replace(ON_COMMAND, "        {}['oops']\n"), "utf-8")
    line = REFERENCE[: REFERENCE.index(ON_COMMAND)].count("\n") + 1
    status, errors = run_node(config, "--raft", str(raft), "--new").wait_for_status_and_errors()
    assert status == 70
    assert f"my_raft.py, line {line}: KeyError" in errors.splitlines()[-1]
    assert "Traceback" not in errors
    assert 'File "' not in errors
    last = list(events.read_node(config.with_student_raft(raft).folders.logs, 1))[-1]
    assert last["event"] == "stop"
    assert "KeyError" in last["reason"]

    raft.write_text(REFERENCE.replace("self.votes: set[int] = set()", "1 / 0"), "utf-8")
    status, errors = run_node(config, "--raft", str(raft)).wait_for_status_and_errors()
    assert (status, "ZeroDivisionError" in errors, "Traceback" in errors) == (2, True, False)


def test_solution_of_stage_1_rejects_a_job_with_the_reason(make_config, run_node, raft):
    config = make_config(1)
    raft.write_text(REFERENCE.replace(ON_COMMAND, ""), "utf-8")
    run_node(config, "--raft", str(raft), "--new").wait_until_serving()
    with JobQueue(config.path, timeout_s=60) as queue, pytest.raises(GlassraftError, match="n1 appends nothing"):
        queue.submit("primes", 1, 100)


def test_solution_without_persist_serves_jobs_and_refuses_what_figure_2_lacks(make_config, run_node, raft, ports):
    config = make_config(1)
    raft.write_text(REFERENCE.replace("self.persist()", "pass"), "utf-8")
    node = run_node(config, "--raft", str(raft), "--new").wait_until_leader()
    assert node.submit()
    client = LeaderClient(list(config.addresses().values()))
    (port,) = ports.take(1)
    for request in (
        lambda: transfer_leadership(client, 0),
        lambda: remove_server(client, 1, 20),
        lambda: add_server(client, 2, ("127.0.0.1", port), 20, print),
    ):
        with pytest.raises(GlassraftError, match="Figure 2 has no"):
            request()
    client.close()

    _, errors = fail_to_start(config, "--join", str(config.node(1)), "--port", str(port), id=2)
    assert "runs a Raft from the lab" in errors
    assert not config.raft_files()


@pytest.mark.parametrize("option", ["--join", "--recover", "--from"])
def test_option_beyond_figure_2_is_refused(make_config, raft, option):
    status, errors = fail_to_start(make_config(1), "--raft", str(raft), option, "1")
    assert status == 2
    assert f"omit {option}" in errors


@pytest.mark.lengthy
@pytest.mark.parametrize("is_student_first", [False, True])
def test_the_two_rafts_do_not_bootstrap_together(make_config, run_node, raft, is_student_first):
    config = make_config(2)
    first, second = [(), ("--raft", str(raft))][:: -1 if is_student_first else 1]
    waiting = run_node(config, "--new", *first, id=1)
    eventually(lambda: waiting.call("Founders"))
    status, errors = fail_to_start(config, "--new", *second, id=2)
    assert status == 2
    assert "cannot form a cluster" in errors
    assert not config.raft_files()
    assert not config.with_student_raft(raft).raft_files()


@pytest.mark.lengthy
def test_neither_raft_touches_the_files_of_the_other(make_config, run_cluster, run_node, raft):
    config = make_config(1)
    lab = config.with_student_raft(raft)
    production = run_node(config, "--new").wait_until_leader()
    status, lines = run_without_nodes(config, "--raft", str(raft), "--fresh")
    assert status == 2
    assert "in use" in lines[-1]
    assert "--config FILE" in lines[-1]
    assert not lab.folders.data.exists()
    production.stop()
    real_files = read_files(config.folders.data)

    process = run_cluster(config, "--raft", str(raft), "--fresh", "--no-worker")
    process.wait_for_line(f"every client and worker of 127.0.0.1:{config.node(1).port} reaches this cluster")
    process.wait_for_leader()
    status, lines = run_without_nodes(config, "--fresh")
    assert status == 2
    assert "in use" in lines[-1]
    process.stop()
    assert read_files(config.folders.data) == real_files
    assert load(lab.derived_file()).folders == lab.folders

    pointed = write_config(raft.parent, [config.node(1).port], folders={"data": str(lab.folders.data)})
    assert 'belongs to the cluster "the Raft in my_raft.py"' in fail_to_start(pointed)[1]
    shutil.rmtree(lab.folders.data)
    shutil.copytree(config.folders.data, lab.folders.data)
    assert 'belongs to the cluster "glassraft"' in fail_to_start(config, "--raft", str(raft))[1]


@pytest.mark.lengthy
def test_damaged_file_is_reported_and_not_repaired(make_config, run_node, raft):
    config = make_config(1)
    run_node(config, "--raft", str(raft), "--new").wait_until_leader().stop()
    config.with_student_raft(raft).raft_file(1).write_bytes(b"damaged" * 1000)
    status, errors = fail_to_start(config, "--raft", str(raft))
    assert status == 2
    assert "damaged" in errors
    assert "--fresh" in errors


def test_student_needs_no_configuration_file(raft, tmp_path, monkeypatch):
    monkeypatch.setattr(reader, "DEFAULT_PATH", tmp_path / "config.json")
    config = reader.load_with_student_raft(None, raft)
    assert config.members() == (1, 2, 3, 4, 5)
    assert reader.parse(config.to_json(), config.path) == config
