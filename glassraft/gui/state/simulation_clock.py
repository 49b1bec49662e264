"""Whether a playground's simulation runs, and how much simulated time a frame covers."""

from dataclasses import dataclass
from typing import Final

from glassraft.simulation.scenario.network import TICK_MS

SIMULATED_MS_PER_S: Final = 200
"""The pace at speed 1: a message travels for half a second, and an election timeout lasts three to six seconds."""

SPEEDS: Final = (1.0, 2.0, 4.0, 0.5)

MAX_IDLE_MS: Final = 100_000
"""Simulated time without a user's action after which to pause. It bounds the history, which then still fits a link."""


@dataclass(slots=True)
class SimulationClock:
    is_running: bool = False
    speed: float = SPEEDS[0]
    _due_ms: float = 0.0
    _idle_ms: int = 0

    def cycle_speed(self) -> None:
        self.speed = SPEEDS[(SPEEDS.index(self.speed) + 1) % len(SPEEDS)]

    def take_due_ms(self, elapsed_s: float) -> int:
        """Return the time to simulate after `elapsed_s` real seconds, in whole ticks. The rest is kept for later."""
        ticks, self._due_ms = divmod(self._due_ms + elapsed_s * self.speed * SIMULATED_MS_PER_S, TICK_MS)
        self._idle_ms += int(ticks) * TICK_MS
        return int(ticks) * TICK_MS

    def reset_idle_time(self) -> None:
        self._idle_ms = 0

    @property
    def is_idle_too_long(self) -> bool:
        return self._idle_ms >= MAX_IDLE_MS
