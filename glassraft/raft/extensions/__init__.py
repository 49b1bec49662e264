"""The extensions of basic Raft. Each module holds the state and the handlers of one, and can be read on its own.

- pre_vote.py: a server checks that it could win before it starts an election (diss. §9.6).
- check_quorum.py: voters stay with a live leader, and a leader without a majority steps down (diss. §4.2.3, §6.2).
- reads.py: linearizable reads by ReadIndex or by a leader lease (§8, diss. §6.4).
- membership.py: adding and removing servers (diss. §4).
- transfer.py: leadership transfer (diss. §3.10).
- compaction.py and snapshots.py: log compaction and InstallSnapshot (§7).
- flow_control.py: limits on what a leader accepts and sends.
- pipelining.py: several batches in flight to a follower whose link is slow (diss. §10.2.2).
- state_machine_repair.py: a server that has lost its state machine keeps voting, and is sent a snapshot.
- lost_entries.py: detection of logs that have lost acknowledged or committed entries.

handlers.py runs them around the handlers of basic Raft. The basic modules never import this package.
"""
