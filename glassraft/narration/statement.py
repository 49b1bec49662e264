"""The base class of everything that the window and the logs say about a cluster."""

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
