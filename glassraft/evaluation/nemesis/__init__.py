"""Fault injection into a real cluster under load, in the style of Jepsen: `python -m glassraft.evaluation faults`.

Start with cli.py. fault_schedule.py draws faults from a seed, and faults.py injects them into the cluster of
cluster.py, while workload.py runs clients. checker.py looks for violated guarantees, and report.py summarises the
run. Each node runs faulty_node.py, whose clock and disk are controlled through clock_disk_faults.py.

The faults kill, pause, partition and replace nodes, degrade links, fill disks, fail fsync, skew clocks and transfer
leadership. A majority always remains, and `--seed` fixes the faults, but not the timing. Afterwards the history of
queue settings must be linearizable, every acknowledged job must be done with its idempotent effect applied once, no
node may have exited, and the event logs must satisfy the invariants.
"""
