"""Everything that the windows and the logs say about random activity is true. `GLASSRAFT_SEEDS` runs more seeds."""

import os

import pytest

from tests.support.sampling import mostly_thorough
from tests.truth.runs import check_seed, choose_setting

SEEDS = int(os.environ.get("GLASSRAFT_SEEDS", "24"))
QUICK_SEEDS = 4


@pytest.mark.parametrize(
    "seed",
    mostly_thorough(range(SEEDS), *range(SEEDS)[:QUICK_SEEDS]),
    ids=lambda seed: f"{choose_setting(seed)}-{seed}",
)
def test_every_statement_is_true(seed: int) -> None:
    check_seed(seed)
