"""Code that the benchmarks share.

options.py defines their common options. clients.py, workers.py and cluster_control.py generate load and control a
cluster. audit.py and effect_store.py check guarantees. analysis.py computes metrics from event files, and
results.py, plots.py and report_document.py present them.
"""
