"""One attempt at a job: the call of its task, in whichever process or thread runs it.

Reading order: invocation.py, attempt_outcome.py, current_job_context.py, then hooks.py, hook_context.py and
process_hooks.py. The other modules support these. The package `worker` decides when and where an attempt runs.
"""
