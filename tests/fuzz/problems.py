"""The check of how a parser handles one input, which the tests and the fuzzer share."""

import time

from glassraft.util import console
from tests.fuzz.parsers import MAX_PARSE_S, Parser


def find_problem(parser: Parser, data: bytes) -> str:
    """Describe how the parser mishandled `data`, or return an empty string if it behaved correctly."""
    started = time.thread_time()
    try:
        parser.run(data)
    except parser.expected_errors as error:
        if not console.escape_to_single_line(str(error)).isprintable():
            return f"its refusal cannot be printed: {error!r}"
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    elapsed = time.thread_time() - started
    return f"took {elapsed:.1f} s" if elapsed > MAX_PARSE_S else ""
