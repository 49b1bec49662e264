"""What people and workers read of the queue's tables, beside the machine that writes them: one job, lists, counts."""
