"""The subcommands, one group per module."""
