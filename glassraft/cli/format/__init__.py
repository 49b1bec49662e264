"""Formatting of command output. output.py prints; the other modules are pure functions, starting with jobs.py."""
