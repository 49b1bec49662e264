"""The state that a window draws, built by replaying events.

Start with `cluster_model.py`. It delegates to `role_timeline.py`, `message_animation.py`, `metrics.py` and
`client_latency.py`. `event_history.py` and `playback.py` reconstruct past states, and `view_state.py` holds the user's
selections. `slow_motion.py` replays the elections that `elections.py` finds, in causal order. `summary.py`,
`causality.py`, `playground_state.py` and `scripted_timers.py` each serve one view.
"""
