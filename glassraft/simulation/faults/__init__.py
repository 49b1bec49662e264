"""Fault injection for the simulator.

Reading order: kinds.py (the kinds of faults), plan.py (the fault schedule that a seed draws), targeted/ (faults
with several steps), disk_wipe.py (recovery from a lost disk).
"""
