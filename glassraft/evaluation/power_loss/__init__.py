"""Power-loss testing: record a node's writes and syncs, then replay them with a power loss after each step.

Start with cli.py and trials.py. strace.py records the three `*_workload.py` modules, which log their guarantees
through guarantee_log.py. disk_model.py decides what survives, and replay.py checks the result.
"""
