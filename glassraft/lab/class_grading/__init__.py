"""Grading a whole class, for the `class` command.

submissions.py finds the files, and isolation.py grades each in a temporary directory. A verdict stops at each stage's
first failure, so partial_credit.py runs the remaining checks, and marks.py converts their results to points.
result_files.py and gradescope.py format the results.
"""
