"""Compares the statements of the windows and the logs with the simulator's own state.

Read in this order: state.py (what is true), recording.py (how that is captured), activity.py (what happens),
viewings.py (who watches), registry.py (how a statement finds its check), and then the `*_checks.py` modules.
"""
