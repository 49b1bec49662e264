"""Tests of the thread that runs a process's async jobs."""

import asyncio
import queue
from contextlib import closing
from unittest.mock import Mock

from glassraft.attempts.repeated_cancellation import INTERRUPTION_MESSAGE
from glassraft.worker.executors import event_loop


def test_interrupted_job_can_tell_the_workers_cancellation_from_others(monkeypatch):
    reports = queue.SimpleQueue()

    async def run_until_cancelled(*_):
        try:
            reports.put("started")
            await asyncio.Event().wait()
        except asyncio.CancelledError as cancellation:
            reports.put(cancellation.args)

    monkeypatch.setattr(event_loop.invocation, "run_task_async", run_until_cancelled)
    monkeypatch.setattr(event_loop, "start_process", Mock())
    monkeypatch.setattr(event_loop, "stop_process", Mock())
    with closing(event_loop.EventLoopThread(Mock(), Mock(), Mock())) as thread:
        thread.start(None)
        thread.submit_job(1, {}, Mock())
        assert reports.get(timeout=60) == "started"
        thread.cancel_job(1)
        assert reports.get(timeout=60) == (INTERRUPTION_MESSAGE,)
