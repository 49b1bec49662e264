"""The tasks' declarations in the queue's reference model, and the options that they give to jobs by name."""

from collections.abc import Mapping
from typing import Any

from glassraft.jobqueue.states import QUEUED_STATES
from glassraft.simulation.queue_model.job import Job

type Options = Mapping[str, Any]


class DeclarationTable:
    def __init__(self) -> None:
        self.by_task: dict[str, dict[str, Options]] = {}
        """The declared options of each task, by their queue."""

    def has_other_queue(self, task: str) -> bool:
        return task in self.by_task and "default" not in self.by_task[task]

    def must_move(self, job: Job) -> bool:
        """Return True if a job waits in the default queue only because it came before its task's declaration."""
        return job.may_move and job.state in QUEUED_STATES and self.has_other_queue(job.task)

    def is_same_work(self, holder: Options, item: Options) -> bool:
        """Return True if the holder of a key may stand for a submitted job."""
        declared = (self._select(item) or {}).get("partition")
        partitions = [None, declared] if leaves_open(holder, "partition") else [holder.get("partition")]
        return holder["task"] == item["task"] and item.get("partition") in partitions

    def _select(self, item: Options) -> Options | None:
        """Return a task's only declaration, or else the one for the queue that a job names."""
        by_queue = self.by_task.get(item["task"], {})
        if len(by_queue) == 1:
            return next(iter(by_queue.values()))
        return None if leaves_open(item, "queue") else by_queue.get(item.get("queue", "default"))

    def is_ambiguous(self, item: Options) -> bool:
        return self.fill_in(item, may_debounce=False) is None

    def fill_in(self, item: Options, *, may_debounce: bool) -> Options | None:
        """Return a submitted job with its task's options, or None if its name is ambiguous."""
        if item["task"] not in self.by_task:
            return item
        selected = self._select(item)
        if "complete" in item:
            return None if selected is None and item.get("queue", "default") == "default" else item
        if selected is None:
            return None
        settled = {*item, *item.get("without", ())}
        declared = {name: value for name, value in selected.items() if name not in settled}
        can_debounce = may_debounce and not (item.get("after") or item.get("batch") or item.get("unique_for_ms"))
        if "key" not in item or (declared.get("on_conflict") == "debounce" and not can_debounce):
            declared.pop("on_conflict", None)
        if {**declared, **item}.get("on_conflict") != "debounce" or not can_debounce:
            declared.pop("max_wait_ms", None)
        if "deadline_ms" in item:
            declared.pop("start_within_ms", None)
        return {"queue": "default", **declared, **item}


def leaves_open(item: Options, option: str) -> bool:
    return not {"complete", option} & {*item, *item.get("without", ())}
