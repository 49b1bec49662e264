"""Executors, which run jobs in processes, threads or an external pool.

Read base.py first, then thread_executor.py, process_executor.py and futures_and_dask.py. The other modules support
these. child_main.py and windows_job_object.py run inside job processes.
"""
