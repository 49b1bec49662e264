"""The playground: a simulated cluster in which nothing happens until somebody lets it happen.

Each act is a line of a scenario (docs/correctness.md), so what was played can be saved, edited and tested.
playground.py comes first, and with naming.py alone needs the simulator; runs.py has what was played, as a tree,
moment.py begins one with what a real cluster was like, and goal.py says how far a player is where a lesson asks for
something. Next: gui/windows/playground.py, which draws it.
"""
