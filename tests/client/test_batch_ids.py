"""Tests that a batch's ID or handle can stand for its name."""

from glassraft import JobQueue


def test_handle_of_a_named_batch_is_accepted_as_its_name(tmp_path) -> None:
    with JobQueue.embedded(tmp_path / "queue.db") as queue:
        batch = queue.batch("invoices")
        job = queue.submit("task", batch=batch)
        assert queue.get(job)["batch"] == "invoices"
        assert queue.close_batch(batch)["ready"] == 1
