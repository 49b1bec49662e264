"""Tests of the number of usable CPUs under affinity masks and cgroup quotas."""

import os
from pathlib import Path

import pytest

from glassraft import Worker
from glassraft.util.available_cpus import count_available_cpus
from tests.support.in_memory_queue import InMemoryQueue

V1 = "cgroup cgroup rw,cpu,cpuacct"
V2 = "cgroup2 cgroup2 rw"


def v1_quota(microseconds: int) -> dict[str, str]:
    return {"cpu.cfs_quota_us": f"{microseconds}\n", "cpu.cfs_period_us": "100000\n"}


@pytest.mark.parametrize(
    ("membership", "filesystem", "root", "files", "expected"),
    [
        ("0::/", V2, "/", {"cpu.max": "200000 100000\n"}, 2),
        ("0::/", V2, "/", {"cpu.max": "150000 100000\n"}, 2),
        ("0::/", V2, "/", {"cpu.max": "10000 100000\n"}, 1),
        ("0::/", V2, "/", {"cpu.max": "max 100000\n"}, 8),
        ("0::/", V2, "/", {"cpu.max": "6400000 100000\n"}, 8),
        ("0::/", V2, "/", {"cpu.max": "unknown"}, 8),
        ("0::/pod/app", V2, "/", {"pod/cpu.max": "300000 100000", "pod/app/cpu.max": "max 100000"}, 3),
        ("0::/mine", V2, "/", {"other/cpu.max": "100000 100000"}, 8),
        ("3:cpuset:/x\n2:cpu,cpuacct:/docker/1f\n0::/", V1, "/docker/1f", v1_quota(400_000), 4),
        ("2:cpu,cpuacct:/", V1, "/", v1_quota(-1), 8),
        ("2:cpu,cpuacct:/", "cgroup cgroup rw,cpuset", "/", v1_quota(100_000), 8),
    ],
)
def test_cgroup_quota_limits_cpus(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    membership: str,
    filesystem: str,
    root: str,
    files: dict[str, str],
    expected: int,
) -> None:
    monkeypatch.setattr(os, "process_cpu_count", lambda: 8)
    mount_point = tmp_path / "control groups"
    for name, text in files.items():
        (mount_point / name).parent.mkdir(parents=True, exist_ok=True)
        (mount_point / name).write_text(text)
    escaped = mount_point.as_posix().replace(" ", "\\040")
    (tmp_path / "cgroup").write_text(membership + "\n")
    (tmp_path / "mountinfo").write_bytes(f"37 36 0:33 {root} {escaped} rw shared:9 - {filesystem}\n".encode())
    assert count_available_cpus(tmp_path) == expected


def test_default_concurrency_follows_cpu_affinity(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "process_cpu_count", lambda: 1)
    queue = InMemoryQueue()
    assert Worker(queue, executor="threads").slots == 1
    queue.close()
