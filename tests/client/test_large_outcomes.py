"""Tests that the size of an outcome never causes its loss, and that payloads are measured in UTF-8."""

import json
import logging
from collections.abc import Iterator
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from glassraft import Cancel, JobQueue, Snooze, task
from glassraft.attempts.invocation import run_task
from glassraft.client.job_claim_api import WorkerApiMixin
from glassraft.client.worker_client import WorkerClient
from glassraft.jobqueue.commands import commands
from glassraft.jobqueue.validators import (
    LOOSEST_COMMAND_SIZE_LIMITS,
    MAX_ERROR_BYTES,
    MAX_PAYLOAD_BYTES,
    MAX_TRACEBACK_BYTES,
    SizeLimits,
    TooLarge,
    encode_payload,
)

HUGE = 1_000_000


@task
def raises_huge_text(kind: str) -> None:
    text = "<&>" * HUGE
    raise {"error": ValueError(text), "cancel": Cancel(text), "snooze": Snooze(1, text)}[kind]


def claimed_job(kind: str) -> dict[str, Any]:
    names = {"id": "c16j00", "task": raises_huge_text.name, "queue": "default"}
    return {**names, "args": [kind], "kwargs": {}, "attempt": 1, "token": 1, "timeout_ms": None}


@pytest.mark.parametrize("kind", ["error", "cancel", "snooze"])
def test_huge_text_is_truncated_before_it_leaves_the_job_process(kind: str) -> None:
    assert len(run_task(claimed_job(kind)).error) == MAX_ERROR_BYTES


def test_huge_message_leaves_room_for_the_frames_in_traceback_and_log(caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.ERROR):
        traceback = run_task(claimed_job("error")).traceback
    for text in (traceback, caplog.text):
        assert len(text) <= MAX_TRACEBACK_BYTES
        assert "in raises_huge_text" in text
        assert "ValueError: <&>" in text
    assert caplog.records[0].exc_info is not None


class RecordingTransport:
    def __init__(self) -> None:
        self.sizes: list[int] = []

    def call(self, *params: object) -> dict[str, str]:
        self.sizes.append(len(str(params)))
        return {"jobs": '[{"ok": true, "state": "dead"}]'}


@pytest.mark.parametrize("character", ["<", "\x1b", "\ud800", "😀"])
def test_client_truncates_texts_before_sending_them(character: str) -> None:
    client: Any = WorkerApiMixin()
    transport, text = RecordingTransport(), character * HUGE
    client._worker_client = WorkerClient(transport, None)
    client.fail("c16j00", 1, text, text)
    client.fail_many([("c16j00", 1, text, text, True)])
    client.release("c16j00", 1, 0, text)
    client.release_many([("c16j00", 1, 0, text)])
    client.cancel_attempt("c16j00", 1, text)
    assert max(transport.sizes) < HUGE / 2


@pytest.fixture
def queue() -> Iterator[JobQueue]:
    with JobQueue.inline() as queue:
        yield queue


def test_payload_of_non_ascii_text_within_the_limit_is_accepted(queue: JobQueue) -> None:
    assert queue.submit(echoes, "ж" * 130_000).result() == "ж" * 130_000


@task
def echoes(text: str) -> str:
    return text


@given(st.text(st.sampled_from('\\u04d8"\n\0\x80ж\u07ff\u0800\ud7ff\ue000€😀')))
def test_payload_limit_counts_utf8_bytes_exactly(text: str) -> None:
    size = len(json.dumps(text, ensure_ascii=False).encode())
    assert encode_payload(text, "result", SizeLimits(max_payload_bytes=size)) == json.dumps(text)
    with pytest.raises(TooLarge, match=f"result is (at least )?{size} bytes"):
        encode_payload(text, "result", SizeLimits(max_payload_bytes=size - 1))


@pytest.mark.lengthy
@pytest.mark.parametrize(("character", "size"), [("ж", 2), ("😀", 4), ("\ud800", 2), ("\x7f", 6), ('"', 2)])
def test_largest_result_fits_into_a_command(character: str, size: int) -> None:
    text = character * ((MAX_PAYLOAD_BYTES - 2) // size)
    commands.check_complete_jobs_command([["c16j00", 1, text]], LOOSEST_COMMAND_SIZE_LIMITS)
    with pytest.raises(TooLarge, match="result is"):
        commands.check_complete_jobs_command([["c16j00", 1, text + character]], LOOSEST_COMMAND_SIZE_LIMITS)
