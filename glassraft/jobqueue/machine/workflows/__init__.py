"""Job dependencies and batches (named groups of jobs).

Read dependencies.py, link_statuses.py, outcome_propagation.py, job_batches.py and dependency_cycles.py, in that order.
restoration.py, pending_restorations.py, retry_order.py and postponed_retries.py handle retries. named_maps.py makes a
`map` safe to repeat.
"""
