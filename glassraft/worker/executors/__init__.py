"""Executors, which run jobs in processes, threads or an external pool."""
