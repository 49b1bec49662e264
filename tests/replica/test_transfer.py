"""Leadership transfer in the replica: the handling of requests during a transfer, and the RPC that starts one."""

import threading

import pytest

from glassraft.errors import BadArgument
from glassraft.raft.messages import AppendEntries, LogPosition, TimeoutNow, TimeoutNowReply
from glassraft.replica.inputs import (
    Applied,
    DeadlineReached,
    NotServed,
    ReadRequest,
    ShutDown,
    TransferCompleted,
    TransferRequest,
)
from glassraft.rpc.faults import Fault
from tests.replica.fakes import Bench, Waiter, opening
from tests.service.service_harness import Desk
from tests.support.live_cluster import eventually


def hand_over(bench: Bench, target: int | None = 3) -> Waiter:
    waiter = Waiter()
    bench.turn(TransferRequest(waiter, target))
    return waiter


def of_new_leader(bench: Bench, leader: int = 3, term: int = 0) -> AppendEntries:
    term = term or bench.server.current_term + 1
    last = bench.server.log.last
    return AppendEntries(leader, 1, term, last, (opening(last.index + 1, term),), 1, 1)


def test_what_comes_meanwhile_is_held_until_it_is_known_who_leads(led: Bench) -> None:
    """The leader accepts no commands (diss. §3.10). Holding them saves clients from searching for the next leader."""
    hand_over(led)
    item, waiter = led.command()
    led.turn(item)
    led.turn(led.arrives(TimeoutNowReply(3, 1, 2)))  # n3 starts an election, so n1 steps down
    take, taken = led.take()
    read = Waiter()
    led.turn(take, ReadRequest(read))
    assert (waiter.result, taken.result, read.result) == (None, None, None)
    led.turn(led.arrives(of_new_leader(led, term=2)))
    assert led.server.leader_id == 3
    assert [each.result for each in (waiter, taken, read)] == [NotServed("not_leader")] * 3


def test_where_nobody_takes_the_lead_over_the_leader_serves_what_it_held(led: Bench) -> None:
    hand_over(led)
    item, waiter = led.command()
    led.turn(item)
    led.pass_time(1.3)
    led.turn(DeadlineReached())
    led.acknowledge()
    assert isinstance(waiter.result, Applied)


def test_a_command_under_way_is_answered_by_who_handed_over() -> None:
    """The new leader has the entry and commits it, so the outcome is known."""
    five = Bench(5)
    five.become_leader()
    item, waiter = five.command()
    five.turn(item)
    hand_over(five, 3)
    five.acknowledge(3)  # n1 and n3 are not a majority of five
    five.turn(five.arrives(TimeoutNowReply(3, 1, 2)))
    assert waiter.result is None
    last = five.server.log.last
    five.turn(five.arrives(AppendEntries(3, 1, 2, last, (), last.index, 1)))
    assert isinstance(waiter.result, Applied)


def test_a_node_that_stops_lets_go_what_it_held(led: Bench) -> None:
    hand_over(led)
    item, waiter = led.command()
    led.turn(item)
    led.turn(ShutDown())
    assert waiter.result == NotServed("shutting_down")


def test_a_follower_that_stops_names_the_leader_and_does_not_stand() -> None:
    bench = Bench()
    bench.turn(bench.arrives(AppendEntries(2, 1, 1, LogPosition(0, 0), (opening(1, 1),), 1, 1)))
    bench.turn(ShutDown())
    item, waiter = bench.command()
    bench.turn(item, bench.arrives(TimeoutNow(2, 1, 1)))
    assert waiter.result == NotServed("not_leader")
    assert (bench.server.role, bench.server.current_term) == ("follower", 1)


def test_whoever_asked_is_told_who_leads(led: Bench) -> None:
    waiter = hand_over(led)
    assert [message.receiver for message in led.network.take(TimeoutNow)] == [3]
    led.turn(led.arrives(of_new_leader(led)))
    assert waiter.result == TransferCompleted(3, 2)


def test_whoever_asked_is_told_when_it_is_given_up(led: Bench) -> None:
    waiter = hand_over(led)
    led.pass_time(1.3)
    led.turn(DeadlineReached())
    assert waiter.result == NotServed("transfer_failed")


def test_whoever_asked_is_told_that_the_node_stops(led: Bench) -> None:
    waiter = hand_over(led)
    led.turn(ShutDown())
    assert waiter.result == NotServed("shutting_down")


def test_a_tick_that_is_due_waits_and_makes_no_haste(led: Bench) -> None:
    led.submit(delay_ms=1_000)
    hand_over(led)
    led.pass_time(1.1)
    led.acknowledge()
    before = led.server.log.last_index
    assert not led.turn(DeadlineReached())
    assert led.server.log.last_index == before
    assert led.replica.next_deadline > led.clock.now + 0.01


def test_a_waiting_take_is_served_after_a_transfer_that_failed(led: Bench) -> None:
    item, waiter = led.take()
    led.turn(item)
    led.submit()
    led.acknowledge()
    assert waiter.result is not None
    item, waiter = led.take("another")
    hand_over(led)
    led.turn(item)
    led.pass_time(1.3)
    led.turn(DeadlineReached())
    led.submit()
    led.acknowledge()
    assert waiter.result is not None


# The TransferLeadership RPC


@pytest.fixture
def desk() -> Desk:
    desk = Desk(3)
    desk.bench.become_leader()
    return desk


def test_the_method_says_who_leads_then(desk: Desk) -> None:
    answers: list[object] = []
    asking = threading.Thread(target=lambda: answers.append(desk.call("TransferLeadership", 3)))
    asking.start()
    eventually(lambda: desk.bench.server.transfer)
    desk.driver.enqueue(desk.bench.arrives(of_new_leader(desk.bench)))
    asking.join(20)
    assert answers == [{"leader_id": 3, "term": 2}]


def test_a_target_that_is_no_voter_is_a_bad_argument(desk: Desk) -> None:
    with pytest.raises(BadArgument, match="target is 9, which is no voter"):
        desk.call("TransferLeadership", 9)


def test_nobody_to_hand_over_to() -> None:
    desk = Desk(1)
    desk.bench.become_leader()
    with pytest.raises(Fault, check=lambda fault: fault.detail == {"why": "no_target"}):
        desk.call("TransferLeadership")


def test_a_follower_names_the_leader_to_ask() -> None:
    desk = Desk(3)
    desk.bench.turn(desk.bench.arrives(AppendEntries(2, 1, 1, LogPosition(0, 0), (opening(1, 1),), 1, 1)))
    with pytest.raises(Fault, check=lambda fault: fault.detail.get("leader_id") == 2):
        desk.call("TransferLeadership", 1)


def test_a_client_is_told_whom_to_ask(desk: Desk) -> None:
    hand_over(desk.bench)
    desk.driver.enqueue(desk.bench.arrives(of_new_leader(desk.bench)))
    with pytest.raises(Fault, match="ask n3") as caught:
        desk.call("Submit", "", 0, 0, '{"task": "nothing"}')
    assert (caught.value.name, caught.value.detail["leader_id"]) == ("not_leader", 3)
