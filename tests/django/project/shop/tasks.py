"""Django tasks."""

import asyncio
import functools
import json
import threading

from django.http import QueryDict
from django.tasks import task

import glassraft
from shop.models import Order


@task
def add(a, b):
    """Add two numbers."""
    return a + b


@task(priority=5)
async def echo_async(value):
    return (value,)


@task(takes_context=True, max_attempts=3)
def succeed_second_time(context):
    if context.attempt == 1:
        raise ValueError("not yet")
    result = context.task_result
    return [context.attempt, result.status, result.errors[0].exception_class_path, result.enqueued_at is not None]


@task(takes_context=True)
async def snooze_once(context):
    return glassraft.Snooze(0) if glassraft.current_job().attempt == 1 else context.attempt


@task
def fail_by_name(name):
    {
        "json": lambda: json.loads("{"),
        "nested": lambda: Order.objects.get(pk=-1),
        "syntax": lambda: compile("a b: c", "file", "exec"),
        "empty": lambda: next(iter(())),
    }[name]()


@task(max_attempts=3, give_up_on=KeyError)
def give_up():
    raise KeyError("for good")


@task(max_attempts=3)
def return_by_name(name):
    return {
        "model": Order(),
        "integer key": {1: "one"},
        "nan": float("nan"),
        "too large": "x" * 2**20,
        "form": [QueryDict("to=ann&to=bob")],
        "colliding keys": {1: "number", "1": "text"},
    }[name]


@task(takes_context=True)
def describe_own_task(context):
    own = context.task_result.task
    return [own.priority, own.queue_name, own.run_after and own.run_after.timestamp()]


@task(takes_context=True)
def describe_own_result(context):
    return [context.task_result.id, context.task_result.enqueued_at is not None]


@task(max_attempts=3)
def raise_group(name):
    error = {"snooze": glassraft.Snooze(60), "give up": glassraft.GiveUp("for good")}[name]
    raise ExceptionGroup("requests", [error])


@task
def read_cents(order_id):
    return Order.objects.get(pk=order_id).cents


@task(max_attempts=3)
def cancel_itself():
    raise glassraft.Cancel("not needed")


@task(timeout=1)
def hang():
    threading.Event().wait()


@task(timeout=1, max_attempts=2, retry_on=glassraft.JobTimedOut, backoff={"delays": [3_600]})
async def hang_async():
    await asyncio.Event().wait()


@task
def repeat(text, count):
    return text * count


@task
def count_orders():
    return Order.objects.count()


@task
async def count_orders_async():
    return await Order.objects.acount()


@task
def enqueue_another():
    return add.enqueue(1, 2).id


@task(backend="other")
def declared_elsewhere():
    return "elsewhere"


def with_currency(function):
    @functools.wraps(function)
    def wrapper(cents):
        return function(cents, "EUR")

    return wrapper


@task
@with_currency
def price(cents, currency):
    return f"{cents} {currency}"


@glassraft.task
def native(value):
    return value
