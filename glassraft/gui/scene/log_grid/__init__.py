"""The Logs panel: a row of log entries for each node. Start with log_panel.py."""
