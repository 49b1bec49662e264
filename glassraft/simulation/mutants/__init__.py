"""Mutation testing: clusters that each break one rule, to show that the simulator's checks detect bugs.

Reading order: base.py (how to declare a mutant), raft.py and queue.py (the mutants), runner.py.
"""
