"""Tests that the page of a bulk operation explains its rejections without revealing a hidden key."""

import pytest

from glassraft import JobQueue
from tests.web.support import make_app

KEY = "ada_lovelace"


@pytest.mark.parametrize("hide_arguments", [False, True])
def test_held_key_is_shown_only_if_arguments_are(hide_arguments: bool) -> None:
    with JobQueue.embedded() as queue:
        cancelled = queue.submit("mail", key=KEY)
        queue.cancel(cancelled)
        queue.submit("mail", key=KEY)
        retry = queue.retry_where(state="cancelled")
        assert retry.wait(timeout=30).refused == 1
        page = make_app(queue, hide_arguments=hide_arguments).test_client().get(f"/bulk/{retry.id}").text
    assert f"of job {cancelled} is held" in page
    assert (KEY in page) is not hide_arguments
