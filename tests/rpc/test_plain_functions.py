"""Tests that any function that the standard library's server accepts can be an RPC method."""

import xmlrpc.client
from collections.abc import Sequence

import pytest

from glassraft.rpc.method_argument_checking import RpcMethod
from glassraft.rpc.server import RpcServer
from glassraft.rpc.xmlrpc_faults import Fault
from tests.docs.wire_reference import METHODS


def greet(name, greeting="Hello", *, mark="!", **options):
    """Greet the caller."""
    return f"{greeting}, {name}{mark}"


def scale(values: list, factor: float) -> list[float]:
    return [value * factor for value in values]


def total(first: int, *others: int) -> int:
    return first + sum(others)


def loosely_typed(items: Sequence[str], limit: int | None, other: "Undefined" = 0) -> tuple:  # noqa: F821
    return items, limit


@pytest.mark.parametrize(
    ("function", "arguments", "result", "signatures"),
    [
        (greet, ["Ada"], "Hello, Ada!", [["any"] * 2, ["any"] * 3]),
        (greet, [7, "Hi"], "Hi, 7!", [["any"] * 2, ["any"] * 3]),
        (lambda: 1, [], 1, [["any"]]),
        (lambda *values: values, [1, "a", [2.5]], [1, "a", [2.5]], [["any"], ["any"] * 2]),
        (max, [1, 3, 2], 3, [["any"], ["any"] * 2]),
        (scale, [[1, 2], 2], [2.0, 4.0], [["array", "array", "double"]]),
        (total, [1, 2, "3", 4.0], 10, [["int"] * 2, ["int"] * 3]),
        (loosely_typed, [["a"], 1], [["a"], 1], [["any"] * 3, ["any"] * 4]),
    ],
)
def test_function_is_callable_and_described(function, arguments, result, signatures):
    server = RpcServer("127.0.0.1", 0)
    server.register_function(function, "Method")
    server.start()
    try:
        with xmlrpc.client.ServerProxy(f"http://127.0.0.1:{server.port}") as proxy:
            assert proxy.Method(*arguments) == result
            assert proxy.system.methodSignature("Method") == signatures
            assert proxy.system.methodHelp("Method") == (function.__doc__ or "").strip()
    finally:
        server.stop()


def test_registration_works_as_a_decorator():
    server = RpcServer("127.0.0.1", 0)
    try:
        assert server.register_function(greet) is greet
        assert server.register_function(name="Hello")(greet) is greet
        assert {"greet", "Hello"} <= set(server.system_listMethods())
    finally:
        server.stop()


@pytest.mark.parametrize(
    ("function", "arguments", "problem"),
    [
        (greet, [], r"Method\(any name, \[any greeting]\) was called with 0"),
        (greet, [1, 2, 3], "was called with 3"),
        (total, [], r"Method\(int first, \[int others\.\.\.]\) was called with 0"),
        (total, [1, 2, "x"], "the parameter others must be an int"),
    ],
)
def test_wrong_arguments_are_rejected(function, arguments, problem):
    with pytest.raises(Fault, match=problem):
        RpcMethod("Method", function)(*arguments)


@pytest.mark.parametrize("name", METHODS)
def test_every_parameter_of_the_nodes_methods_is_checked(name):
    _, *parameter_types = RpcMethod(name, METHODS[name]).signatures()[-1]
    assert "any" not in parameter_types
