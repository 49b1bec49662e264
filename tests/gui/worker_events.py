"""Synthetic events about workers, for the tests of their model and their tiles."""

from collections.abc import Sequence

from tests.gui.event_streams import EventScript

LEASE_MS = 10_000


class WorkerScript(EventScript):
    """A cluster whose leader n1 commits and applies one entry per call. Lease time equals `elapsed_s`."""

    def __init__(self, start_time: float = 1000.0, members: list[int] | None = None) -> None:
        super().__init__(start_time, members)
        self.start(*self.members)
        self.elect(1, *self.members[1:])
        self.commit(1, 1, 0, self.members)
        self.apply(1, 1, 1)

    @property
    def lease_time_ms(self) -> int:
        return round(self.elapsed_s * 1000)

    @property
    def next_index(self) -> int:
        return self.last_indexes[1] + 1

    def run_entry(self, operation: str, *jobs: tuple[str, str, str], **fields: object) -> int:
        index = self.next_index
        self.append(1, 1, operation)
        self.commit(1, index, index - 1, self.members)
        self.apply(1, index, index, *jobs, **fields)
        return index

    def claim(self, worker: str, jobs: Sequence[str], *, is_old_release: bool = False) -> int:
        """Submit jobs, let a worker claim them, and return their token."""
        submitted = [[self.next_index, len(jobs), "submitted", "nap"]]
        self.run_entry("Submit", *((job, "", "ready") for job in jobs), causes=submitted)
        fields: dict[str, object] = {"causes": [[self.next_index, len(jobs), "taken", worker]]}
        if not is_old_release:
            fields["lease_clock_ms"] = self.lease_time_ms
            fields["claims"] = [[self.next_index, len(jobs), self.lease_time_ms + LEASE_MS, LEASE_MS]]
        return self.run_entry("Take", *((job, "ready", "running") for job in jobs), **fields)

    def renew(self, worker: str, jobs: Sequence[str], token: int) -> None:
        row = [self.next_index, worker, token, self.lease_time_ms + LEASE_MS, LEASE_MS, list(jobs)]
        self.run_entry("Extend", lease_clock_ms=self.lease_time_ms, renewals=[row])

    def complete(self, job: str) -> None:
        causes = [[self.next_index, 1, "completed", ""]]
        self.run_entry("Complete", (job, "running", "succeeded"), causes=causes, lease_clock_ms=self.lease_time_ms)
