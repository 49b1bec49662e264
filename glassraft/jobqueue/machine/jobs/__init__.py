"""The life cycle of a job: submission, attempts, retries and administration."""
