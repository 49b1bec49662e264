"""Job dependencies and batches. Read dependencies.py, cascade.py, batches.py and cycles.py, in that order."""
