"""The runtime of one node, which connects the Raft algorithm to a disk, a network and the job queue.

Read inputs.py (what a node reacts to), replica.py (its state) and ready_loop.py (step, persist, send, apply)
first. Continue with handlers.py, proposals.py, driver.py (threads) and peers.py (connections). Each remaining
module adds one feature and can be read alone.
"""
