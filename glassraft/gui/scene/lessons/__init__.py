"""A lesson's text and highlights, and its pictures of queues and logs without Raft. Start with lesson.py."""
