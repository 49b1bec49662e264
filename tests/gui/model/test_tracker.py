"""Tests of the selection of a tracker's handlers."""

from glassraft.events import records
from glassraft.gui.model.tracker import Tracker, after_replay, find_handlers


class Base(Tracker):
    def record_gap(self, event, context):
        pass

    @after_replay
    def inherited(self, event: records.Role, context):
        return "inherited"

    @after_replay
    def overridden(self, event: records.Role, context):
        return "base"

    @after_replay
    def registered_twice(self, event: records.Role, context):
        return "base"


class Derived(Base):
    def overridden(self, event, context):
        return "overridden"

    @after_replay
    def registered_twice(self, event: records.Role, context):
        return "registered twice"

    @after_replay
    def added(self, event: records.Role, context):
        return "added"


def call_handlers(tracker):
    return [handle(None, None) for handle in find_handlers([tracker], records.Role).after_replay]


def test_subclass_inherits_and_overrides_handlers():
    assert call_handlers(Derived()) == ["inherited", "overridden", "registered twice", "added"]


def test_base_class_gets_no_handler_of_its_subclass():
    assert call_handlers(Base()) == ["inherited", "base", "base"]
