"""The choice of each term's colour, so that a new leader never looks like the previous one.

Terms take the palette's colours in turn. After some failed elections, that would lead back to the last leader's colour.
"""

from dataclasses import dataclass

from glassraft.events import EventsMissed, records
from glassraft.gui.drawing.theme import TERM_HUES, find_palette_index
from glassraft.gui.model.tracker import EventContext, Tracker, after_replay


@dataclass(slots=True)
class TermColours(Tracker):
    """The terms at which the palette skips a colour. A term keeps its colour once it has been recorded."""

    skips: tuple[int, ...] = ()
    _highest_term: int = 0
    _leader_term: int = 0

    def record_gap(self, event: EventsMissed, context: EventContext) -> None:
        """Keep everything, because a colour claims nothing."""

    @after_replay
    def _record_node(self, event: records.Role | records.State | records.Term, context: EventContext) -> None:
        node = context.node
        for _, _, term in node.log:
            self._record_term(term, has_leader=True)
        # A deposed leader logs the higher term before its new role, but does not lead that term.
        self._record_term(node.term, has_leader=node.role == "leader" and not isinstance(event, records.Term))

    def _record_term(self, term: int, *, has_leader: bool) -> None:
        if term > self._highest_term:
            self._highest_term = term
            if self._leader_term and self._find_hue(term) == self._find_hue(self._leader_term):
                self.skips += (term,)
        if has_leader:
            self._leader_term = max(self._leader_term, term)

    def _find_hue(self, term: int) -> str:
        return TERM_HUES[find_palette_index(term, self.skips)]
