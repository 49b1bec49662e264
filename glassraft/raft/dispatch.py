"""The rules that apply in every role: higher terms, expired timers and completed disk writes (Figure 2).

A node runs every function in this module. `INPUT_HANDLERS` in server.py lists its handler for each input.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from glassraft.raft import election, replication
from glassraft.raft.inputs import Persisted, TimerTick
from glassraft.raft.messages import Message

if TYPE_CHECKING:
    from glassraft.raft.core import CoreServer

Handler = Callable[[Any, Any], None]
"""A function that takes a server and one input."""


def update_term(server: "CoreServer", message: Message) -> None:
    """Adopt the term of a request or reply, and become a follower, if that term is higher (§5.1)."""
    if server.rules.term_is_newer(message.term, server.current_term):
        server.become_follower(message.term, None, "term_is_newer")


def with_term_check(handler: Handler) -> Handler:
    """Wrap a message handler, so that `update_term` runs first."""

    def handle(server: "CoreServer", message: Message) -> None:
        update_term(server, message)
        handler(server, message)

    return handle


def on_tick(server: "CoreServer", event: TimerTick) -> None:
    """Send a heartbeat or start an election, if its timer has expired (§5.2)."""
    if server.role == "leader":
        if server.now >= server.heartbeat_due:
            server.on_heartbeat_timeout()
    elif server.now >= server.election_deadline:
        server.on_election_timeout()


def on_persisted(server: "CoreServer", event: Persisted) -> None:
    """Record a completed disk write. Only then do a server's own vote and entries count towards a majority."""
    server.durable_state = event.hard_state
    if server.log.has_matching_entry(event.last_log):
        server.durable_index = max(server.durable_index, event.last_log.index)
    server.log.evict_from_memory(server.durable_index, server.log.last_index - server.last_applied)
    election.count_own_vote(server)
    if server.role == "leader":
        replication.advance_commit_index(server)
