"""Dependencies between jobs, and batches."""
