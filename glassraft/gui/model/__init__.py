"""The facts about a cluster at one moment, built by replaying its events.

Start with `cluster_model.py`. It passes each event to the trackers, whose interface is in `tracker.py`, and adds it to
`event_history.py`, from which earlier models are rebuilt. The other modules can be read in any order:

- Nodes: `role_timeline.py`, `elections.py`, `leader_changes.py`, `term_colours.py`, `scripted_timers.py` and
  `rule_usage.py`.
- Messages and entries: `message_animation.py`, `causality.py`, `replication_rounds.py` and `replication_progress.py`.
- Requests: `user_requests.py` until a leader has accepted one, and then `submissions.py`; `client_latency.py`.
- Jobs: `metrics.py`, with `job_counts.py`, `recent_jobs.py`, `entry_jobs.py` and `job_catalog.py`.
- Workers: `workers.py`, with `lease_clock.py`.
- The list of past events: `notable_events.py`. `link_changes.py` adds the network faults, `received_messages.py` the
  causes of step-downs, and `submission_history.py` the lines about jobs.
"""
