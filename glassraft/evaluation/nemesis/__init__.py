"""Fault injection into a real cluster under load, in the style of Jepsen: `python -m glassraft.evaluation faults`.

Start with cli.py. plan.py draws a fault schedule from a seed, and faults.py applies it to the cluster of
cluster.py, while workload.py runs clients. checker.py looks for violated guarantees, and report.py summarises the
run. Each node runs faulty_node.py, whose clock and disk are controlled through fault_control.py.
"""
