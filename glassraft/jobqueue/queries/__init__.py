"""Read-only queries on the queue's tables. Start with reader.py, which uses queues.py, batches.py and schedules.py."""
