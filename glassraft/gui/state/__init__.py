"""The state that a window draws, built by replaying events.

Start with `cluster_model.py`. It passes each event to the trackers, whose interface is in `tracker.py`, and delegates
to `role_timeline.py` and `message_animation.py`.

`event_history.py` and `playback.py` reconstruct past states, and `view_state.py` holds the user's
selections. `slow_motion.py` replays what `elections.py` and `replication_rounds.py` find, in causal order. `summary.py`
chooses the statements about a moment from `leadership_statements.py`, `replication_statements.py` and `job_summary.py`,
with facts from `replication_progress.py` and `leader_changes.py`. `causality.py`, `playground_state.py`
and `scripted_timers.py` each serve one view. `job_cards.py` words the facts about jobs that `metrics.py` collects.
`submission_steps.py` lists the steps of a submission, whose fate `submissions.py` follows.
`user_requests.py` covers the time before a leader has accepted it.
`notable_events.py` collects the `past_statements.py` that are listed when no steps are current.
`link_changes.py` adds the `link_statements.py`, and `received_messages.py` the causes of step-downs.
`submission_history.py` adds the lines about jobs, which only the card with all events has.
`shared_lines.py` merges repetitions, and `event_ranking.py` chooses the lines that stay.
`skipped_events.py` finds what the user missed by acting during a replay.
`milestones.py` finds what must be shown after a pause. `configurations.py` compares the nodes' lists of voters.
"""
