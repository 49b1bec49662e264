"""Selection of the jobs that a worker receives: limits, partitions and task matching."""
