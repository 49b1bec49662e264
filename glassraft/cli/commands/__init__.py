"""The subcommands, which command_table.py assigns to modules. Read submit.py and inspect_jobs.py first."""
