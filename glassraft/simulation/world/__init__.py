"""The simulated environment: the event loop, nodes, network, disks and clocks.

Reading order: world.py (the event loop), node.py (one host), then clock.py, network.py, raft_disk.py, queue_disk.py
and snapshots.py (the parts of a host). sqlite_disks.py puts the disks on real files, event_recording.py writes
event files, and swappable_node_classes.py lets mutants replace production code. patch_production_limits.py and
production_limit_catalog.py shrink production limits so that short runs reach them.

disk_damage.py damages a node's files and repairs them. It uses rejoin.py (the removal and return of a node) and
membership_admin.py (the requests to the leader).
"""
