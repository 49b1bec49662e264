"""The replicated job queue: its commands, its state machine and the queries on its tables.

Read states.py (the job life cycle) and ids.py first. Then read commands/ (validating and encoding a log entry),
machine/ (applying it) and queries/ (reading the result). The other modules support these. docs/guarantees.md
describes the semantics.
"""
