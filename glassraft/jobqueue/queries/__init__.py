"""Read-only queries on the queue's tables. Start with reader.py, which uses the other modules."""
