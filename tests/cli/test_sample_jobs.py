"""Tests of the sample tasks in jobs.py."""

import json
import stat
import struct
import sys
import tempfile
import zlib
from pathlib import Path

import pytest

import jobs
from glassraft import GiveUp, JobQueue
from glassraft.attempts.current_job_context import NullWorkerChannel, use_as_current_job
from glassraft.tasks.registry import TASKS


def count_primes_naively(start: int, stop: int) -> int:
    return sum(
        number > 1 and all(number % divisor for divisor in range(2, number)) for number in range(start, stop + 1)
    )


def test_primes_counts_17984_up_to_200000() -> None:
    assert jobs.primes(1, 200_000) == 17_984


@pytest.mark.parametrize(
    ("start", "stop"), [(1, 1), (2, 2), (2, 3), (3, 2), (-7, 30), (0, 0), (4, 4), (9, 25), (90, 200)]
)
def test_primes_matches_naive_count_on_small_ranges(start: int, stop: int) -> None:
    assert jobs.primes(start, stop) == count_primes_naively(start, stop)


def test_primes_is_correct_across_sieve_segment_boundary() -> None:
    edge = 1 << 18
    whole = jobs.primes(1, 2 * edge)
    assert jobs.primes(1, edge - 1) + jobs.primes(edge, 2 * edge) == whole == 43_390


@pytest.fixture
def checkout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A directory that the tasks take for both the checkout and the temporary directory."""
    (tmp_path / "docs").mkdir()
    (tmp_path / "secrets.json").write_text("private", encoding="utf-8")
    monkeypatch.setattr(jobs, "__file__", str(tmp_path / "jobs.py"))
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    return tmp_path


def test_word_count_ignores_case_and_punctuation(checkout: Path) -> None:
    file = checkout / "docs" / "index.md"
    file.write_text("One fish, two fish.\nRed fish -- blue (fish)!\n", encoding="utf-8")
    assert jobs.word_count("docs/index.md", 2) == {"lines": 2, "words": 8, "most_common": [("fish", 4), ("one", 1)]}


@pytest.mark.parametrize("name", ["secrets.json", "docs/../secrets.json", "{}/secrets.json", "docs", "docs/lab.md"])
def test_word_count_rejects_a_file_that_is_not_a_page_of_the_manual(checkout: Path, name: str) -> None:
    with pytest.raises(GiveUp, match="reads only pages of the manual"):
        jobs.word_count(name.format(checkout))


@pytest.mark.skipif(sys.platform == "win32", reason="needs symbolic links")
def test_word_count_follows_no_link_out_of_the_manual(checkout: Path) -> None:
    (checkout / "docs" / "index.md").symlink_to(checkout / "secrets.json")
    with pytest.raises(GiveUp, match="reads only pages of the manual"):
        jobs.word_count("docs/index.md")


def test_mandelbrot_can_be_repeated_and_leaves_one_file(checkout: Path) -> None:
    assert jobs.mandelbrot(8, 8) == jobs.mandelbrot(8, 8)
    assert sorted(path.suffix for path in checkout.iterdir()) == ["", ".json", ".png"]


@pytest.mark.skipif(sys.platform == "win32", reason="needs symbolic links")
def test_mandelbrot_does_not_write_through_a_link_with_its_name(checkout: Path) -> None:
    picture = Path(str(jobs.mandelbrot(8, 8)["path"]))
    picture.unlink()
    picture.symlink_to(checkout / "secrets.json")
    jobs.mandelbrot(8, 8)
    assert (checkout / "secrets.json").read_text(encoding="utf-8") == "private"
    assert picture.lstat().st_mode == stat.S_IFREG | 0o600


def test_pi_estimate_is_deterministic_and_close() -> None:
    assert jobs.pi(20_000, seed=1) == jobs.pi(20_000, seed=1)
    assert abs(jobs.pi(20_000, seed=1) - 3.14159) < 0.05


def test_mandelbrot_writes_valid_png(checkout: Path) -> None:
    result = jobs.mandelbrot(64, 48, 20)
    (file,) = checkout.glob("*.png")
    data = file.read_bytes()
    assert result == {"path": str(file), "bytes": len(data)}
    assert data.startswith(b"\x89PNG\r\n\x1a\n")
    chunks = {}
    offset = 8
    while offset < len(data):
        (size,) = struct.unpack(">I", data[offset : offset + 4])
        kind, body = data[offset + 4 : offset + 8], data[offset + 8 : offset + 8 + size]
        assert struct.unpack(">I", data[offset + 8 + size : offset + 12 + size]) == (zlib.crc32(kind + body),)
        chunks[kind] = body
        offset += 12 + size
    assert struct.unpack(">II", chunks[b"IHDR"][:8]) == (64, 48)
    pixels = zlib.decompress(chunks[b"IDAT"])
    assert len(pixels) == 48 * (1 + 3 * 64)
    inside = 24 * (1 + 3 * 64) + 1 + 3 * 46  # The point 0 belongs to the set.
    assert pixels[inside : inside + 3] == b"\0\0\0"
    assert pixels[1:4] != b"\0\0\0"


def test_collatz_finds_longest_chain() -> None:
    assert jobs.collatz(10) == {"number": 9, "steps": 19}
    assert jobs.collatz(10_000) == {"number": 6_171, "steps": 261}


def test_sorting_race_reports_every_algorithm() -> None:
    assert set(jobs.sorting_race(200)) == {"bubble", "insertion", "merge", "sorted"}


def test_flaky_succeeds_at_probability_0_and_fails_at_1() -> None:
    assert jobs.flaky(0) == "good luck"
    with pytest.raises(RuntimeError, match="simulated failure"):
        jobs.flaky(1)


def test_sample_tasks_have_summaries_and_nap_returns_json() -> None:
    samples = [each for each in TASKS.values() if each.function.__module__ == "jobs"]
    assert len(samples) >= 6
    assert all(each.summary.endswith(".") for each in samples)
    json.dumps(jobs.nap(0.0))


@pytest.mark.parametrize(
    ("task", "notes", "result"),
    [
        (jobs.demo_payment, ["demo ledger: payments=1", "demo ledger: payments=2"], "paid 2 times"),
        (jobs.demo_idempotent_payment, ["demo ledger: payments=1", "demo ledger: payments=1 skipped=1"], "paid once"),
    ],
)
def test_second_attempt_reports_the_ledgers_count_although_the_first_reported_nothing(task, notes, result) -> None:
    channel, reports = NullWorkerChannel(), []
    channel.report_progress = reports.append
    with JobQueue.embedded() as queue:
        queue.submit(task)
        [claimed] = queue.take("w1")
    for _ in range(2):
        with use_as_current_job(claimed, channel):
            returned = task(0)
    assert ([report.note for report in reports], returned) == (notes, result)


def test_demo_retry_fails_twice_and_then_succeeds() -> None:
    job = {"id": "c16j00", "task": "demo_retry", "queue": "default", "attempt": 1, "token": 1, "timeout_ms": None}
    for failures in (0, 1):
        with use_as_current_job({**job, "failures": failures}), pytest.raises(RuntimeError, match="simulated"):
            jobs.demo_retry(seconds=0)
    with use_as_current_job({**job, "failures": 2}):
        assert jobs.demo_retry(seconds=0) == "succeeded in attempt 3"
