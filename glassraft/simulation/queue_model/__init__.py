"""A reference model of the queue: a second, simple implementation that the state machine must agree with.

The model uses plain dictionaries instead of SQLite, and sorts and scans everything instead of using indexes. It
reads the state machine's constants, because a run may override them.

Start with model.py, which applies an entry. Its base classes are in timers.py, attempts.py and submit.py. They use
job.py, declarations.py and limits.py.
"""
