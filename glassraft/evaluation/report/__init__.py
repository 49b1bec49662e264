"""The combined benchmark report: `python -m glassraft.evaluation all`.

Start with parts.py, which defines a part of the report. comparison_sections.py, failure_sections.py and
load_sections.py build the parts from the benchmarks. cli.py runs them under one progress bar and writes the
report.
"""
