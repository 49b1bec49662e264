"""Tests of `AutoRestartingProcess`, which restarts the worker with exponential backoff unless the worker was asked
to stop."""

import pytest

from glassraft.supervisor import ManagedProcess
from tests.supervisor.fake_nodes import ExitRecorder, MakeSupervisor
from tests.support.live_cluster import eventually


def test_crashed_worker_restarts_with_exponential_backoff(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    supervisor = make_supervisor(worker="import sys; sys.exit('no cluster')")
    supervisor.workers["w1"].first_delay_s = 0.01
    supervisor.workers.start_all()
    eventually(lambda: len(exits.list) >= 4)
    delays = [end.again_s for end in exits.list[:4]]
    assert delays == [0.01, 0.02, 0.04, 0.08]
    assert exits.list[0].reason == "exit status 1: no cluster"


def test_stopped_worker_is_not_restarted(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    supervisor = make_supervisor()
    supervisor.workers.start_all()
    supervisor.workers.stop_all(grace_s=5)
    assert [end.again_s for end in exits.list] == [None]
    assert not supervisor.workers["w1"].process.alive


def test_worker_can_be_stopped_while_restart_is_pending(make_supervisor: MakeSupervisor, exits: ExitRecorder) -> None:
    supervisor = make_supervisor(worker="import sys; sys.exit(1)")
    supervisor.workers["w1"].first_delay_s = 60
    supervisor.workers.start_all()
    eventually(lambda: exits.list)
    supervisor.workers.stop_all(grace_s=1)
    assert len(exits.list) == 1


def test_kill_all_kills_nodes_even_if_worker_exits_concurrently(
    make_supervisor: MakeSupervisor, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The worker exits between the liveness check and the signal."""
    supervisor = make_supervisor()
    supervisor.start(1)
    supervisor.workers.start_all()
    supervisor.workers["w1"].process.kill()
    is_alive, seen = ManagedProcess.alive.__get__, iter([True])
    with monkeypatch.context() as patched:
        patched.setattr(ManagedProcess, "alive", property(lambda process: next(seen, is_alive(process))))
        supervisor.kill_all()
    assert supervisor.alive() == []
