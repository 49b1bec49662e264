"""The measurements that the README and docs/performance.md publish: `python -m glassraft.evaluation all`.

Start with cli.py, which lists the steps and runs them. tables.py chooses the benchmarks and the sizes for each table.
"""
