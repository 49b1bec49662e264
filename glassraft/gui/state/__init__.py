"""The state that a window draws, built by replaying events.

Start with `cluster_model.py`. It delegates to `role_timeline.py`, `message_animation.py`, `metrics.py`,
`entry_jobs.py` and `client_latency.py`.
`event_history.py` and `playback.py` reconstruct past states, and `view_state.py` holds the user's selections.
`slow_motion.py` replays the elections that `elections.py` finds, in causal order.
`quorum.py`, `causality.py`, `playground_state.py`, `scripted_timers.py` and `simulation_clock.py` each serve one view.
"""
