"""A model checker that visits every reachable state of a small cluster of real Raft servers.

See docs/correctness.md. Read in this order: server_state.py, interning.py, server_transition_cache.py (one server,
one event), safety_checks.py, cluster_model.py, successors_per_rpc_round.py and successors_per_event.py (successor
states), messages_in_flight.py and symmetry.py (state reduction), visited_states_shard.py, search.py, cli.py.
"""
