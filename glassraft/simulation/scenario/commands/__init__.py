"""The commands of the scenario language."""
