"""A model checker that visits every reachable state of a small cluster of real Raft servers.

See docs/correctness.md. Read in this order: server_state.py, interning.py, transitions.py (one server, one event),
safety_checks.py, cluster_model.py, round_trip_moves.py and single_event_steps.py (successor states),
messages_in_flight.py and symmetry.py (state reduction), search.py, state_shard.py, shard_pool.py, report.py,
cli.py.
"""
