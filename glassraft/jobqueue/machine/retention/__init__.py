"""Retention and deletion of finished jobs."""
