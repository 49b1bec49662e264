"""Limits that keep the log short, so that a lagging node needs a snapshot."""

SHORT_LOG_LIMITS = {"kept_log_entries": 40, "kept_for_snapshot_entries": 400}
