"""The base class of the claims about a cluster that tests/truth can compare with a simulation.

The answers of `glassraft.explain`, the cards of messages and the text about a student's Raft are plain strings.
"""

from abc import ABC, abstractmethod


class Statement(ABC):
    """A claim about a cluster, such as "entry 7 is committed with 3 of 5 copies".

    A subclass is a frozen dataclass whose fields are all the facts that its text states. A fact that is unknown is
    None, and the text omits it. The tests in tests/truth compare the fields with the state of a simulated cluster.
    """

    __slots__ = ()

    @property
    @abstractmethod
    def text(self) -> str:
        """The statement in English."""
