"""The sources of the events that a window shows: running nodes, recorded files and simulations.

Read `base.py`, `live_cluster.py` and `reorder_buffer.py` first. `adaptive_poll_rate.py` and
`routine_batches.py` reduce the CPU cost of watching a busy cluster. `job_details.py` fetches the results of
jobs. `recorded_runs.py` packs and corrects recorded events.
"""
