"""Simulated clients, workers and administrators, which generate the load of a run.

Reading order: retrying_client_call.py (one call and its retries), clients.py and workers.py (plain jobs), then
random_job_options.py, follow_up_job_workers.py and job_admin.py (all other queue operations), and schedule_admin.py.
map_callers.py and workflow_retrier.py make sequences of calls that the others would rarely make by chance.
declarer.py changes the tasks' declarations.
"""
