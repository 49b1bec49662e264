"""The benchmarks. Each module is a command: `python -m glassraft.evaluation NAME`, with hyphens in the name.

A module's docstring is also its `--help` text. The modules can be read in any order; latency.py is a simple example.
"""
