"""The invariants and other properties that are checked during a simulation.

Reading order:

- raft_invariants.py: Raft's safety properties.
- queue_invariants.py: comparison of the state machine with the reference model in `queue_model`.
- outages.py, schedules.py, task_routing.py: guarantees that depend on clocks or workers, which the model lacks.
- client_history.py, job_model.py, linearizability.py: linearizability of what clients observed.
- coverage_probes.py: counts of the notable situations that a run reached.
"""
