"""Glassraft's own tasks, which use the database."""

from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection, transaction

from glassraft import task
from shop.models import Order

_abandoned_blocks = []


@task(max_attempts=1)
def describe():
    return [Order._meta.label, settings.SECRET_KEY]


@task(max_attempts=1)
def server_process():
    """Return the ID of the PostgreSQL process that serves this job's connection."""
    with connection.cursor() as cursor:
        cursor.execute("select pg_backend_pid()")
        return cursor.fetchone()[0]


@task(max_attempts=1)
async def server_process_async():
    return await sync_to_async(server_process.function)()


@task(max_attempts=1)
def abandon_transaction():
    _abandoned_blocks.append(transaction.atomic())
    _abandoned_blocks[-1].__enter__()
    return server_process()


@task(max_attempts=1)
def sleep_in_database():
    with connection.cursor() as cursor:
        cursor.execute("select pg_sleep(600)")


@task(max_attempts=1)
async def sleep_in_database_async():
    await sync_to_async(sleep_in_database.function)()
