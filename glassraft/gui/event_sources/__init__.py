"""The sources of the events that a window shows: running nodes, recorded files and simulations.

Read `base.py`, `live_cluster.py` and `reorder_buffer.py` first. `adaptive_poll_rate.py` and
`routine_batches.py` reduce the CPU cost of watching a busy cluster. `job_details.py` fetches the results of
jobs. `recorded_runs.py` packs and corrects recorded events.

The sources limit how accurate the display is:

- A message that is not received within three seconds is marked as lost, because no event reports a lost reply.
- Events contain no results, so those are read from a node, with the 60 newest jobs from before the window opened.
- After a kill or a pause, a node's earlier state is shown for a moment. Only cluster.py and scripts record pauses, and
  only cluster.py a failed start. A node that is down keeps its last known log, even if its files were deleted.
- A node counts as unreachable if connecting takes more than 0.5 s. The window waits for as long as a response keeps
  arriving, so events appear late over a slow link, and a pause in the middle of a response is noticed about 3 s later.
- Before a node's oldest remaining event, or without its file, its state is unknown, so the window declines "Try from
  here" and the cards about any node's role or entries. Without the events of a restart, it stays down until its next
  event.
- Without heartbeat events, the view of what a node knows can show an older message as the last that it received.
- A worker's request is drawn just after its entry is applied. Under load, only a line to the leader is drawn, and only
  jobs that have run for a second are named.
- Lease time is estimated between entries, so a bar may move slightly after an election. A window that opens late, or
  misses events, learns of a lease at its next renewal. The event files of 0.11.0 have no leases, and older ones may
  have no workers.
- Under load, polling slows down once the cluster does nothing but commit more than about 150 entries per second.
"""
