"""The scenario language: scripts that control a simulated cluster one command at a time.

docs/correctness.md lists the commands and has an example. Read in this order: interpreter.py, syntax.py,
commands/, world.py, network.py, transcript.py, differential.py.
"""

from glassraft.simulation.scenario.interpreter import CHOICE, SEEN, Scenario, glossary
from glassraft.simulation.scenario.syntax import ScenarioError
from glassraft.simulation.scenario.transcript import Block, clusters, parse, play, played

__all__ = [
    "CHOICE",
    "SEEN",
    "Block",
    "Scenario",
    "ScenarioError",
    "clusters",
    "glossary",
    "parse",
    "play",
    "played",
]
