"""A histogram with fixed buckets, for metrics."""

from bisect import bisect_left


class Histogram:
    """A histogram with inclusive upper bucket bounds, which also keeps the sum of its values."""

    def __init__(self, bounds: tuple[float, ...]) -> None:
        self.bounds = bounds
        self.counts = [0] * (len(bounds) + 1)
        """The number of values in each bucket. The last bucket holds the values above all bounds."""
        self.sum = 0.0

    def add(self, value: float, times: int = 1) -> None:
        self.counts[bisect_left(self.bounds, value)] += times
        self.sum += value * times
