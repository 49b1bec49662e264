"""Small utilities that know nothing about Raft or the queue."""
