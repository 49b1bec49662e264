"""Retention and deletion of finished jobs. Read pruning.py, then delete.py and id_ranges.py."""
