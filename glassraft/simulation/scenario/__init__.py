"""Scenarios by hand, on the simulator's own cluster: docs/correctness.md has the words and an example.

`play` plays a transcript, `Scenario` one line after the other. scenario.py comes first.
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
