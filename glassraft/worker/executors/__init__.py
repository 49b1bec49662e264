"""Executors, which run jobs in processes, threads or an external pool.

Read base.py first, then threads.py, processes.py and external.py. The other modules support these.
"""
