"""Grading a whole class, for the `class` command.

submissions.py finds the files with download_names.py, foreign_files.py and solution_code.py, and isolation.py grades
each in a temporary directory. A verdict stops at each stage's first failure, so partial_credit.py runs the remaining
checks. marks.py converts their results to points, with a deduction for unsafe_failures.py. student_results.py compares
a student's files, and asks doubts.py whether the mark could be wrong. result_files.py and gradescope.py format the
results.
"""
