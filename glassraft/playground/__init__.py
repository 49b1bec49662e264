"""The playground: a simulated cluster that the user can run, pause, step through and rewind.

Each action is a scenario command (docs/scenarios.md), so a session can be saved, edited and tested. Read in this
order: playground.py, history_tree.py, worker_snapshots.py, job_name_mapping.py, cluster_state_import.py,
challenge_goals.py, cluster_state_diff.py. Only playground.py and job_name_mapping.py depend on the simulator. The
window is in gui/windows/playground.py.
"""
