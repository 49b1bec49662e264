"""Validation and canonical encoding of the queue's commands, before they are appended to the log.

Read records.py (a worker's requests) and commands.py (the envelope and each operation's arguments) first.
job_options.py, declarations.py, queue_options.py, schedule_options.py and cluster_settings.py define the options,
job_filters.py and text_conditions.py the job filters, and cron.py the cron syntax.
None of these modules performs I/O.
"""
