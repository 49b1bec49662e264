"""The worker's logger, which its modules share."""

import logging
from typing import Final

LOGGER: Final = logging.getLogger("glassraft.worker")
