"""Outcome counters and timing histograms per task, for /metrics. They are local to a node and only in memory."""

from collections import Counter
from collections.abc import Iterable
from typing import Final

from glassraft.util.histogram import Histogram

MAX_TASKS_WITH_METRICS: Final = 100
OTHER_TASKS: Final = "(other)"
"""The name under which all tasks beyond the first `MAX_TASKS_WITH_METRICS` are counted."""
BUCKETS_S: Final = (0.01, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 30.0, 120.0, 600.0, 3_600.0)


class TaskMetrics:
    """The outcomes and timings of one task's jobs since the state machine was loaded."""

    def __init__(self) -> None:
        self.attempts: Counter[str] = Counter()
        self.entered_states: Counter[str] = Counter()
        self.run_times = Histogram(BUCKETS_S)
        self.waiting_times = Histogram(BUCKETS_S)


class MetricsByTask:
    """The metrics of a limited number of tasks."""

    def __init__(self, known_tasks: Iterable[str]) -> None:
        self.tasks: dict[str, TaskMetrics] = {}
        for task in known_tasks:
            self.get_or_create(task)

    def get_or_create(self, task: str) -> TaskMetrics:
        name = task if task in self.tasks or len(self.tasks) < MAX_TASKS_WITH_METRICS else OTHER_TASKS
        if name not in self.tasks:
            self.tasks[name] = TaskMetrics()
        return self.tasks[name]
