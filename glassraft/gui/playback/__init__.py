"""The choice of the moment that a window shows: the present, a paused or rewound moment, or a slow-motion replay.

Start with `playback.py`, which rebuilds earlier models from the event history. `slow_motion.py` replays elections and
rounds of replication in causal order. `milestones.py` finds what must be shown after a pause, and `skipped_events.py`
what the user missed by acting during a replay. `playground_state.py` plays the steps of a simulated cluster.

Slow motion does not replay workers' requests, bookkeeping or repeated failed elections, and resuming skips to the
present under load. The timeline shows the whole of a recorded run, but 30 seconds of a running cluster at a time. The
history is limited:

- Before the last million events (about 40 MB), the window cannot rewind or show a card.
- Before the last 2,000 descriptions of events, which a few hundred failed elections use up, the list of events is
  empty, and `[` finds only the moments when a node was killed or stopped.
- Before a node's last 4,000 changes of role or term, its lane in the timeline is blank.
- Before a node's last 2,000 or so restarts, a recorded run has only the kills that cluster.py or a script recorded.
"""
