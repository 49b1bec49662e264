"""Retention and deletion of finished jobs.

Read pruning.py, then sparing.py, delete_job_rows.py and prunable_job_id_ranges.py.
"""
