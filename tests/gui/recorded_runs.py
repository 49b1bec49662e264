"""A function that loads a recorded run for the window's tests."""

from glassraft.gui.event_sources.base import RecordedEventSource
from glassraft.gui.model.cluster_model import ClusterModel


def load_run(directory):
    source = RecordedEventSource(directory)
    model = ClusterModel(source.ids)
    assert model.load_recorded_events(source.events(), budget_s=float("inf"))
    return model
