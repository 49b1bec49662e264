"""The runtime of one node, which connects the Raft algorithm to a disk, a network and the job queue.

Read loop_inputs.py (what a node reacts to), replica.py and leadership.py (its state) and raft_loop.py (step, persist,
send, apply) first. Continue with input_handlers.py, proposals.py, raft_loop_threads.py (threads) and
peer_connections.py. Each remaining module adds one feature and can be read alone.
"""
