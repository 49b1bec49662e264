"""The tasks that the worker in compose.yaml runs. Replace them with your own."""

from glassraft import task


@task
def greet(name: str) -> str:
    return f"Hello, {name}!"
