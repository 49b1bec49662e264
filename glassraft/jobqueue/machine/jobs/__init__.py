"""The life cycle of a job: submission, attempts, retries and administration.

Read submit.py, attempts.py, releases.py and backoff.py first, then admin_commands.py with retry.py, edit_queued_job.py
and bulk_operations.py. unique_keys.py, history.py and counts.py maintain the data that accompanies jobs.
key_resolution.py and debounce.py build on unique keys. declarations.py, queue_moves.py, declared_options.py and
attempt_limits.py give a job that is submitted by name its task's options.
"""
