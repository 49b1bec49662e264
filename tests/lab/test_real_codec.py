"""The simulator passes messages as they are, so each one that the adapter sends must survive XML-RPC unchanged."""

from random import Random

from glassraft.jobqueue.commands.commands import encode_noop
from glassraft.lab.adapter import server_class
from glassraft.raft.inputs import Persisted, TimerTick
from glassraft.raft.log import Log
from glassraft.raft.messages import AppendEntries, AppendEntriesReply, Entry
from glassraft.raft.ready import HardState
from glassraft.rpc import codec, raft_codec
from tests.lab.variants import load_variant

ELECTED = '            self.role = "leader"\n'


def through_xml(*values):
    return codec.decode_call(codec.encode_call("Method", values))[1]


def transmit(message):
    header = raft_codec.RaftMessageHeader("n1-1", 1, 1, message.sender, "cluster")
    if isinstance(message, raft_codec.Request):
        method, params = raft_codec.encode_request(message, header)
        return raft_codec.decode_request(method, through_xml(*params), message.receiver)[0]
    (struct,) = through_xml(raft_codec.reply_to_struct(message, header))
    return raft_codec.reply_from_struct(type(message).__name__.removesuffix("Reply"), struct, message.receiver)[0]


def test_every_message_of_an_election_and_a_log_repair_is_unchanged():
    submission = load_variant(
        (ELECTED, f"{ELECTED}            self.log.append(Entry(self.current_term, None)); self.persist()\n"),
        ("conflict_index=self.first_index_of_term(prev)", "conflict_index=1, conflict_term=self.log[prev].term"),
    )
    servers = {}
    for id, term in ((1, 3), (2, 2), (3, 4)):  # n2 has a conflicting entry, and n3 refuses its vote.
        log = Log(terms=[(term, 1)], tail=[Entry(1, term, "noop", encode_noop(term))])
        options = {"hard_state": HardState(5), "log": log, "noop_command": lambda now: encode_noop(9)}
        servers[id] = server_class(submission)(id, (1, 2, 3), random=Random(id), **options)
    pending, sent = [(servers[1], TimerTick())], []
    for server, event in pending:
        server.step(event, server.next_deadline if isinstance(event, TimerTick) else server.now)
        ready = server.ready()
        server.step(Persisted(ready.hard_state or server.durable_state, server.log.last), server.now)
        sent += ready.messages_after
        pending += [(servers[message.receiver], transmit(message)) for message in ready.messages_after]

    assert [event for _, event in pending[1:]] == sent
    assert servers[1].commit_index == 3
    assert servers[1].student.log == servers[2].student.log == servers[3].student.log
    assert any(message.conflict_term for message in sent if isinstance(message, AppendEntriesReply))
    assert all(message.round > 2**32 for message in sent if isinstance(message, AppendEntries))
