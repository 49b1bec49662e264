"""The invariants and other properties that are checked during a simulation.

Reading order:

- raft_invariants.py: Raft's safety properties.
- queue_invariants.py: the queue's guarantees, and the comparison with the reference model in `queue_model`.
- attempt_invariants.py: the bound on the starts of a task, and the claims that must cost a job nothing.
- client_history.py, job_linearizability_model.py, linearizability.py: linearizability of what clients observed.
- coverage_observer.py: counts of the notable events in a run.
"""
