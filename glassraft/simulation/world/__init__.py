"""The simulated environment: the event loop, nodes, network, disks and clocks.

Reading order: world.py (the event loop), node.py (one host), then clock.py, network.py, raft_disk.py,
queue_disk.py and snapshots.py (the parts of a host). sqlite_disks.py puts the disks on real files, recording.py
writes event files, and components.py lets mutants replace production code. tunables.py and tunable_table.py
shrink production limits so that short runs reach them.
"""
