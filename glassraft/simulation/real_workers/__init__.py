"""Runs in which workers make their decisions with the real `WorkerCore`, instead of the model in actors/workers.py.

Reading order: world.py (the settings and faults of such a run), workload.py, driver.py, which performs the core's
actions with queue_requests.py, processes.py and executor.py, and then safety_check.py and progress_check.py.

The website lacks glassraft/worker, so it must not import this package.
"""
