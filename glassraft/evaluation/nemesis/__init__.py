"""Fault injection into a real cluster under load, in the style of Jepsen: `python -m glassraft.evaluation faults`.

Start with cli.py. fault_schedule.py draws faults from a seed, and faults.py injects them into the cluster of
cluster.py, while workload.py runs clients. checker.py looks for violated guarantees, and report.py summarises the
run. Each node runs faulty_node.py, whose clock and disk are controlled through clock_disk_faults.py.
"""
