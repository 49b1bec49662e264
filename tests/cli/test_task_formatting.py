"""The tables of `stats --by-task`."""

from glassraft.cli.format.tasks import format_task_stats
from tests.support.queue_driver import START_MS, new_queue


def test_table_of_errors_omits_label_of_pattern() -> None:
    with new_queue() as queue:
        queue.submit(task="a", max_attempts=1)
        queue.fail(*queue.take_one(), "order 7 is late")
        stats = queue.reader.task_stats("a", START_MS)
    assert format_task_stats(stats).endswith("order * is late")
    assert stats["tasks"][0]["errors"][0]["pattern"] == "order * is late [v2]"
