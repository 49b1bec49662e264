"""The choice of the moment that a window shows: the present, a paused or rewound moment, or a slow-motion replay.

Start with `playback.py`, which rebuilds earlier models from the event history. `slow_motion.py` replays elections and
rounds of replication in causal order. `milestones.py` finds what must be shown after a pause, and `skipped_events.py`
what the user missed by acting during a replay. `playground_state.py` plays the steps of a simulated cluster.
"""
