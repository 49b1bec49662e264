"""The sources of the events that a window shows: live nodes, recorded files and simulations.

Read `base.py`, `live.py` and `reorder_buffer.py` first. `poll_policy.py` and `fast_scan.py` reduce the CPU cost
of watching a busy cluster. `archive.py`, `simulated.py` and `end_of_run.py` support recorded runs.
"""
