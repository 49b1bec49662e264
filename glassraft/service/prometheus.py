"""Formatting of metrics in the Prometheus text exposition format, version 0.0.4."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import accumulate
from typing import Literal

from glassraft.util.histogram import Histogram

MEDIA_TYPE = "text/plain; version=0.0.4; charset=utf-8"


@dataclass(frozen=True, slots=True)
class Metric:
    """A metric and its samples, each a tuple of name suffix (such as `_bucket`), labels and value."""

    name: str
    kind: Literal["gauge", "counter", "histogram"]
    help: str
    samples: Iterable[tuple[str, Mapping[str, str], float]] = field(default=())


def make_single_sample_metric(name: str, help: str, value: float, **labels: str) -> Metric:
    """Return a metric with one sample: a counter if its name ends in `_total`, otherwise a gauge."""
    return Metric(name, _infer_metric_type(name), help, [("", labels, value)])


def make_labelled_metric(name: str, help: str, label: str, values: Mapping[str, float]) -> Metric:
    """Return a counter or gauge with one sample for each value of a label."""
    return Metric(name, _infer_metric_type(name), help, [("", {label: key}, value) for key, value in values.items()])


def _infer_metric_type(name: str) -> Literal["gauge", "counter"]:
    return "counter" if name.endswith("_total") else "gauge"


def make_histogram_metric(name: str, help: str, values: Histogram) -> Metric:
    """Return a histogram metric with cumulative buckets, the last of which (`+Inf`) counts all values."""
    totals = list(accumulate(values.counts))
    bounds = [*(_format_number(bound) for bound in values.bounds), "+Inf"]
    buckets = [("_bucket", {"le": bound}, float(total)) for bound, total in zip(bounds, totals, strict=True)]
    return Metric(name, "histogram", help, [*buckets, ("_sum", {}, values.sum), ("_count", {}, float(totals[-1]))])


def make_labelled_histogram_metric(name: str, help: str, label: str, values: Mapping[str, Histogram]) -> Metric:
    """Return a metric with one histogram for each value of a label."""
    samples = [
        (suffix, {label: key, **labels}, value)
        for key, histogram in values.items()
        for suffix, labels, value in make_histogram_metric(name, help, histogram).samples
    ]
    return Metric(name, "histogram", help, samples)


def format_metrics(metrics: Iterable[Metric]) -> str:
    """Return the metrics in the Prometheus text format, omitting those without samples."""
    return "".join(line + "\n" for each in metrics for line in _format_metric_lines(each))


def _format_metric_lines(metric: Metric) -> Iterator[str]:
    samples = list(metric.samples)
    if samples:
        yield f"# HELP {metric.name} {_escape_special_characters(metric.help, quotes=False)}"
        yield f"# TYPE {metric.name} {metric.kind}"
    for suffix, labels, value in samples:
        pairs = ",".join(f'{name}="{_escape_special_characters(text)}"' for name, text in labels.items())
        label_set = f"{{{pairs}}}" if pairs else ""
        yield f"{metric.name}{suffix}{label_set} {_format_number(value)}"


def _escape_special_characters(text: str, quotes: bool = True) -> str:
    escaped = text.replace("\\", "\\\\").replace("\n", "\\n")
    return escaped.replace('"', '\\"') if quotes else escaped


def _format_number(value: float) -> str:
    return str(int(value)) if value == int(value) else repr(float(value))
