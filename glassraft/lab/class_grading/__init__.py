"""Grading a whole class, for the `class` command.

submissions.py finds the files, isolation.py grades each in a temporary directory, and result_files.py writes the
results.
"""
