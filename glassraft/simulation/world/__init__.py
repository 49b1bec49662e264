"""The simulated environment: the event loop, nodes, network, disks and clocks.

Reading order: world.py (the event loop), node.py (one host), then clock.py, network.py, raft_disk.py, queue_disk.py
and snapshots.py (the parts of a host). sqlite_disks.py puts the disks on real files, event_recording.py writes
event files, and node_components.py lets mutants replace production code. constant_overrides.py and
overridable_constants.py shrink production limits so that short runs reach them.
"""
