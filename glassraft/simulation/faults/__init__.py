"""Fault injection for the simulator.

Reading order: kinds.py (the kinds of faults), fault_schedule.py (the faults that a seed draws), targeted/ (faults
with several steps), damage_kinds.py (the random disk faults).
"""
