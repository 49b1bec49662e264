"""Real servers on loopback for the dashboard's tests: a WSGI server or `glassraft web`, and nginx in front of it."""

import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from tests.support.live_cluster import eventually
from tests.support.requirements import skip_or_fail
from tests.support.scripts import ROOT

TIMEOUT_S = 60

NGINX_CONFIG = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
    access_log off;
    client_body_temp_path temp;
    proxy_temp_path temp;
    fastcgi_temp_path temp;
    scgi_temp_path temp;
    uwsgi_temp_path temp;
    server {{
        listen 127.0.0.1:{port};
        {locations}
    }}
}}
"""


@contextmanager
def run_server(command: list[str], port: int, directory: Path) -> Iterator[str]:
    """Start a server, and yield its URL once it listens."""

    def is_listening() -> bool:
        assert process.poll() is None, f"{command} exited"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    environment = os.environ | {"PYTHONPATH": str(ROOT), "HOME": str(directory)}
    with subprocess.Popen(command, cwd=directory, env=environment) as process:
        try:
            eventually(is_listening, TIMEOUT_S)
            yield f"http://127.0.0.1:{port}"
        finally:
            process.terminate()


def run_nginx(locations: str, port: int, directory: Path) -> AbstractContextManager[str]:
    """Run nginx with the given `location` blocks, or skip the test if it is missing."""
    nginx = shutil.which("nginx") or shutil.which("/usr/sbin/nginx")
    if nginx is None:
        skip_or_fail("nginx is not installed (Debian: .ci/install-programs)")
    (directory / "nginx.conf").write_text(NGINX_CONFIG.format(port=port, locations=locations))
    return run_server([nginx, "-p", str(directory), "-c", "nginx.conf", "-e", "stderr"], port, directory)
