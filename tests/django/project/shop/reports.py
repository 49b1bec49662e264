"""A task module that is found only because the settings list it."""

from django.tasks import task


@task
def report():
    return "report"
