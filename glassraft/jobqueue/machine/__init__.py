"""The replicated state machine of the job queue: its SQLite tables and the effect of each command on them.

The code is deterministic and uses no clock, thread or socket. Read state_machine.py (applying an entry), store.py
(writes and their hash) and schema.py (the tables) first. Then read jobs/ (the job life cycle), sessions.py,
timers.py, dispatch/ (which jobs a worker receives), workflows/ (dependencies and batches), retention/ and
schedules.py. The other modules support these.
"""
