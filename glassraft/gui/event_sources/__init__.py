"""The sources of the events that a window shows: running nodes, recorded files and simulations.

Read `base.py`, `live_cluster.py` and `reorder_buffer.py` first. `poll_policy.py` and `partial_parsing.py` reduce
the CPU cost of watching a busy cluster. `run_archive.py`, `simulated_timestamps.py` and `down_node_detection.py`
support recorded runs.
"""
