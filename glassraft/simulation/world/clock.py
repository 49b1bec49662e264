"""Simulated time, and per-node clocks that can drift and jump. No real clock is ever read."""

from glassraft.simulation.settings import START_WALL_CLOCK_MS


class SimulatedTime:
    """The true time of a simulation, in seconds since its start. Nodes can read only their own clocks."""

    __slots__ = ("now",)

    def __init__(self) -> None:
        self.now = 0.0


class NodeClock:
    """A node's monotonic and wall clocks, which advance by `rate` seconds per simulated second.

    Time passes while a node waits for a slow disk, so the node can be ahead of the event loop. `busy_until` is
    the simulated time that its current iteration has reached.
    """

    def __init__(self, time: SimulatedTime, rate: float, wall_offset_ms: int) -> None:
        self._time = time
        self._rate = rate
        self._base_time = time.now
        self._base_monotonic = 0.0
        self._wall_offset_ms = wall_offset_ms
        self.busy_until = 0.0

    @property
    def now(self) -> float:
        """The true simulated time as this node has reached it, including any time spent waiting for its disk."""
        now, busy_until = self._time.now, self.busy_until
        return now if now > busy_until else busy_until

    def monotonic(self) -> float:
        """Return the node's monotonic clock reading in seconds."""
        now, busy_until = self._time.now, self.busy_until
        return self._base_monotonic + ((now if now > busy_until else busy_until) - self._base_time) * self._rate

    def to_monotonic(self, time: float) -> float:
        """Convert a simulated time to the node's monotonic clock reading, assuming the current rate."""
        return self._base_monotonic + (time - self._base_time) * self._rate

    def wall_ms(self) -> int:
        """Return the node's wall clock reading as Unix time in milliseconds."""
        return int(START_WALL_CLOCK_MS + self._wall_offset_ms + self.monotonic() * 1000)

    def to_simulated_time(self, monotonic: float) -> float:
        """Convert a monotonic clock reading to simulated time, assuming the current rate."""
        return self._base_time + (monotonic - self._base_monotonic) / self._rate

    def set_rate(self, rate: float) -> None:
        """Change the speed of the node's monotonic and wall clocks without changing their current readings."""
        self._base_monotonic, self._base_time = self.monotonic(), self.now
        self._rate = rate

    def advance_monotonic_to(self, monotonic: float) -> None:
        """Advance the monotonic clock to the given reading, and the wall clock equally. Never move them back."""
        self._base_monotonic, self._base_time = max(self.monotonic(), monotonic), self.now

    def step_wall_clock(self, by_ms: int) -> None:
        """Step the wall clock forwards or backwards, as an operator or a time server would."""
        self._wall_offset_ms += by_ms
