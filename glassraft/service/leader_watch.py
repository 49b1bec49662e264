"""Notices at once that the leader's process has ended: by a connection that ends with it.

A connection that breaks proves nothing, as networks and servers end those of the living, too. So the leader is called
again then: where nobody listens, or who answers does not lead, it is gone. A machine that vanishes closes nothing, and
one that is cut off does not answer: there the election timeout decides, as ever. Next: raft/election.py,
on_leader_gone.

A leader that is heard, and lets nobody in, is told so: replica/unreachable_leader.py.
"""

import contextlib
import threading
import time
from collections.abc import Callable
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.raft.configuration import Address
from glassraft.raft.inputs import LeaderGone
from glassraft.replica.link_faults import Links
from glassraft.replica.replica import Replica
from glassraft.rpc.client import Connection, ConnectionFailed
from glassraft.rpc.client_credentials import OPEN, Access

LOOK_EVERY_S: Final = 0.1
"""How often it is looked whether another leads."""

ANSWERS_WITHIN_S: Final = 1.0

CALLS_EVERY_S: Final = 2.0
"""How often it is seen whether the leader can still be called."""

UNCALLED_S: Final = 5.0
"""A leader that could not be called for so long, and is heard all the same, is told."""

LOOKS, LOOK_AGAIN_S = 20, 0.005


class LeaderWatch(threading.Thread):
    """One node's."""

    def __init__(
        self, replica: Replica, bring: Callable[[LeaderGone], None], links: Links, access: Access = OPEN
    ) -> None:
        super().__init__(name="leader watch", daemon=True)
        self._replica, self._bring, self._links, self._access = replica, bring, links, access
        self._stopping = threading.Event()
        self._failing = 0, 0.0
        """The leader that could not be called last, and since when (monotonic seconds)."""

    def run(self) -> None:
        """Watch whoever leads, until told to stop."""
        while not self._stopping.wait(LOOK_EVERY_S):
            leader = self._replica.server.leader_id
            address = self._replica.addresses.get(leader or 0)
            if leader is not None and leader != self._replica.server.id and address is not None:
                self._watch(leader, address)
            elif leader == self._replica.server.id:
                self._can_call()  # whoever led before may lead again, much later

    def stop(self) -> None:
        """Returns once nothing is brought any more."""
        self._stopping.set()
        if self.is_alive():
            self.join(ANSWERS_WITHIN_S)

    def _watch(self, leader: int, address: Address) -> None:
        """Until it leads no longer, or its connection ends."""
        with self._connection(address) as connection:
            self._call(connection, leader)
            call_at = time.monotonic() + CALLS_EVERY_S
            while not self._stopping.is_set() and self._replica.server.leader_id == leader:
                if time.monotonic() >= call_at:
                    # Who is in already may stay where nobody else comes in.
                    with self._connection(address) as another:
                        self._call(another, leader)
                    call_at = time.monotonic() + CALLS_EVERY_S
                if connection.ends_within(LOOK_EVERY_S):
                    is_disturbed = leader in self._links.there or leader in self._links.back  # on purpose
                    if not is_disturbed and self._is_gone(address):
                        self._bring(LeaderGone(leader))
                    return

    def _call(self, connection: Connection, leader: int) -> None:
        """See whether the leader can be called, and have it told where that is not so for long."""
        try:
            connection.call("Ping", timeout_s=ANSWERS_WITHIN_S)
        except ConnectionFailed:
            now = time.monotonic()
            if self._failing[0] != leader:
                self._failing = leader, now
            self._replica.not_called = leader if now - self._failing[1] >= UNCALLED_S else 0
            return
        except GlassraftError:
            pass  # it answers
        self._can_call()

    def _can_call(self) -> None:
        """Nobody leads who cannot be called, as far as is known."""
        self._failing, self._replica.not_called = (0, 0.0), 0

    def _is_gone(self, address: Address) -> bool:
        """Whether nobody listens there, or whoever does leads no longer."""
        for _ in range(LOOKS):
            with self._connection(address) as connection:
                try:
                    who = connection.call("Ping", timeout_s=ANSWERS_WITHIN_S)
                    return isinstance(who, dict) and who.get("role") != "leader"
                except ConnectionFailed as error:
                    if error.is_refused:
                        return True
                    if not isinstance(error.__cause__, ConnectionError):
                        return False
                except GlassraftError:
                    return False
            time.sleep(LOOK_AGAIN_S)  # taken and broken: the process is just ending
        return False

    def _connection(self, address: Address) -> contextlib.closing[Connection]:
        return contextlib.closing(
            Connection(*address, connect_timeout_s=ANSWERS_WITHIN_S, access=self._access)
        )
