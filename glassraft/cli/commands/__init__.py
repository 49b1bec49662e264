"""The subcommands, one group per module. Read submit.py and inspect_jobs.py first."""
