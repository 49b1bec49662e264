"""The type of the two ends of a `multiprocessing.Pipe`, which is a different class on Windows."""

import sys

if sys.platform == "win32":
    from multiprocessing.connection import PipeConnection

    Connection = PipeConnection
else:
    from multiprocessing.connection import Connection as Connection
