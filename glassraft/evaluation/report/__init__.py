"""Every scenario in one run, told in one report: `python -m glassraft.evaluation all`.

part.py says what a part of it is; comparisons.py, failures.py, load.py and others.py have them. What they measure with
can also be run alone. command.py runs them under one progress bar and writes the report.
"""
