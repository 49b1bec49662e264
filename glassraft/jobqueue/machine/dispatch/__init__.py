"""Selection of the jobs that a worker receives: limits, queue partitions and task matching.

A queue is "partitioned" if it is fair or limits its partitions. Read limits.py and queues.py first. For
partitioned queues, continue with partitions.py, partition_cache.py, partition_selection.py and
partition_settings.py. matching.py finds jobs for workers that support only some tasks, and wait_reasons.py
explains why a job is waiting.
"""
