"""The panel for moving through time: timeline.py for a real cluster, and history_tree.py for a playground."""
