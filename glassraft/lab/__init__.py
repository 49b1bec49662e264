"""The lab, in which students write their own Raft and run it in the simulator, the window and real processes.

Read interface.py, which is what a student is given, and then reference.py, which is a complete solution.
snapshot_interface.py and reference_snapshots.py extend them for the optional snapshot stage.

Every use of a student's file goes through three modules. loading.py compiles it, student_node.py calls its handlers
and checks their types, and adapter.py makes it a `Server` that the simulator, the playground and a real node can run.
snapshot_adapter.py and snapshot_transfer.py connect a `SnapshotNode` to that server's snapshot files.
student_playground.py runs that server in a playground, which playground_window.py shows.

grader.py runs the checks: handler_checks/ tests single handlers, and runs/ has the scenarios and random seeds. These
use a small simulator of their own, which takes one message at a time, so that a failure can be shrunk message by
message. blame.py finds the line to report, and debugging.py runs one check under pdb. commands/ has the command line,
and class_grading/ grades a directory of submissions.
"""

from glassraft.lab.interface import AppendEntries, AppendEntriesReply, Entry, Node, RequestVote, RequestVoteReply
from glassraft.lab.snapshot_interface import InstallSnapshot, InstallSnapshotReply, Log, Snapshot, SnapshotNode

__all__ = [
    "AppendEntries",
    "AppendEntriesReply",
    "Entry",
    "InstallSnapshot",
    "InstallSnapshotReply",
    "Log",
    "Node",
    "RequestVote",
    "RequestVoteReply",
    "Snapshot",
    "SnapshotNode",
]
