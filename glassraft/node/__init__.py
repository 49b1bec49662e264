"""Startup and shutdown of a node's process. The node.py script combines these modules.

Read components.py (the parts of a node), node_event_writer.py (its log files), arguments.py and startup.py (its start
modes) first. The modes are in bootstrap.py (creating a cluster), join.py (adding a node), forced_recovery.py and
post_recovery_fencing.py (continuing after a majority is lost), and address_change.py (moving members to other
addresses). For damaged disks, read scrubber.py, repair.py and rejoin.py, with its helpers repair_record.py,
repair_client.py and standby_server.py. shutdown.py and os_limits.py handle signals, errors and resource limits.
open_address.py keeps a node without secrets off the network.
preflight.py holds the checks that cluster.py runs before it starts any node. failed_start.py logs a failed start.
terminal_log.py and saved_node_count.py serve a node that is started by hand.
thread_errors.py logs exceptions on background threads. launcher_pipe.py detects that the whole cluster is stopping.
"""
