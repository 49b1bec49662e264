"""A model checker that visits every reachable state of a small cluster of real Raft servers.

See docs/correctness.md. Read in this order: server_state.py, interning.py, transitions.py (one server, one
event), history.py (the safety properties), cluster.py, macro_steps.py and message_steps.py (successor states),
message_set.py and symmetry.py (state reduction), search.py, shard.py, shard_pool.py, report.py, cli.py.
"""
