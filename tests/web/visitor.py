"""A visitor who uses the dashboard through its links and buttons."""

import html
import re
from typing import Any

from glassraft import JobQueue
from glassraft.web import create_app


class Visitor:
    """A visitor who follows links and presses buttons by their labels."""

    def __init__(self, queue: JobQueue, prefix: str = "", **options: Any) -> None:
        app = create_app(queue, trust_loopback=True, **options)
        app.testing = True  # This keeps the sampler's thread from starting.
        self._client = app.test_client()
        self._prefix = prefix
        self.html = ""

    def open(self, url: str, status: int = 200) -> str:
        return self._request("GET", self._prefix + url, status)

    def follow(self, label: str) -> str:
        links = re.findall(r'<a [^>]*?href="([^"]*)"[^>]*>(.*?)</a>', self.html, re.DOTALL)
        return self._request("GET", html.unescape(next(url for url, inner in links if to_text(inner) == label)))

    def press(self, label: str) -> str:
        forms = re.findall(r'<form method="post" action="([^"]*)">(.*?)</form>', self.html, re.DOTALL)
        url, inner = next(form for form in forms if to_text(form[1]) == label)
        return self._request("POST", html.unescape(url), data=_read_fields(inner))

    def submit_filters(self, label: str, status: int = 200, **typed: str) -> str:
        """Type into the form of filters, and press a bulk button."""
        [form] = re.findall(r'<form [^>]*id="filters".*?</form>', self.html, re.DOTALL)
        buttons = re.findall(r'<button [^>]*form="filters" formaction="([^"]*)">(.*?)</button>', self.html, re.DOTALL)
        url = next(url for url, inner in buttons if to_text(inner) == label)
        return self._request("GET", url, status, query_string=_read_fields(form) | typed)

    def _request(self, method: str, url: str, status: int = 200, **options: Any) -> str:
        assert url.startswith(self._prefix)
        base_url = f"http://localhost{self._prefix}"
        response = self._client.open(url.removeprefix(self._prefix), method=method, base_url=base_url, **options)
        if response.status_code == 303:
            return self._request("GET", response.location, status)
        assert response.status_code == status, response.text
        self.html = response.text
        return to_text(self.html)


def _read_fields(form: str) -> dict[str, str]:
    return {name: html.unescape(value) for name, value in re.findall(r'name="(\w+)" value="([^"]*)"', form)}


def to_text(markup: str) -> str:
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", markup)).split())
