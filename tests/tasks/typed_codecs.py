"""The conversion of typed values without a queue."""

from glassraft.tasks.pydantic_codec import CallCodec


def make_codec(annotation):
    def echo(value): ...

    echo.__annotations__ = {"value": annotation, "return": annotation}
    return CallCodec("echo", echo)


def send_argument(codec, value):
    args, _ = codec.decode_call(*codec.encode_call([value], {}))
    return args[0]


def send_result(codec, value):
    return codec.decode_result(codec.encode_result(value))
