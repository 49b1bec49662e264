"""Compares the statements of the windows and the logs with the simulator's own state.

Headlines, hints, job cards and log lines are objects of subclasses of `Statement`, which hold the facts behind their
words. The tests check those facts, and the window's header, in three kinds of run:

- A random user submits jobs, kills nodes and cuts links, also in a window that cannot control nodes.
- Scenarios add leadership transfers, full disks and entries that Pause holds. For membership changes, repairs and a
  double vote, they check only the header and the logs.
- Other runs drop events. Nothing may be false once the gap is detectable.

Every subclass is compared at least once, except those that only real nodes log (`NOT_COMPARED` in test_statements.py).
A subclass can have several wordings, and the runs may not produce all of them. Clean stops and clock skew are not
covered. The tests assume that the window notices a kill or a pause immediately, whereas a real one needs a moment.

Read in this order: state.py (what is true), recording.py (how that is captured), activity.py (what happens),
viewings.py (who watches), registry.py (how a statement finds its check), and then the `*_checks.py` modules.
"""
