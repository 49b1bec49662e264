"""The state that a window draws, built by replaying events."""
