"""Tests that the manual's example for Node.js can call a cluster that requires TLS and secrets."""

import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from glassraft import JobQueue
from glassraft.auth.secret_generation import create_secrets_file, make_certificates
from tests.conftest import MakeCluster
from tests.support.examples import find_examples
from tests.support.scripts import ROOT


@pytest.mark.lengthy
@pytest.mark.skipif(shutil.which("npm") is None, reason="Node.js is not installed")
@pytest.mark.skipif(shutil.which("openssl") is None, reason="openssl is not installed")
def test_node_js_client_can_submit_over_tls_only_with_secret(make_cluster: MakeCluster, tmp_path: Path) -> None:
    if subprocess.run(["npm", "install", "--no-audit", "xmlrpc@1.3.2"], cwd=tmp_path, capture_output=True).returncode:
        pytest.skip("npm cannot get the package xmlrpc")
    create_secrets_file(tmp_path / "secrets.json")
    make_certificates(tmp_path / "tls", "test", dict.fromkeys((1, 2, 3), "127.0.0.1"))
    cluster = make_cluster(3, secrets=str(tmp_path / "secrets.json"), tls=str(tmp_path / "tls"))
    secret = json.loads((tmp_path / "secrets.json").read_text())["apps"]["secret"]
    [example] = find_examples(ROOT / "docs" / "how-to" / "submit-jobs.md", "js")

    def submit(script: str) -> str:
        port = cluster.config.node(cluster.leader().id).port
        (tmp_path / "submit.js").write_text(script.replace("7401", str(port)), "utf-8")
        command, environment = ["node", "../submit.js"], os.environ | {"GLASSRAFT_SECRET": f"apps:{secret}"}
        process = subprocess.run(command, cwd=tmp_path / "tls", env=environment, capture_output=True, timeout=60)
        return process.stdout.decode().strip()

    with JobQueue(cluster.config.path) as queue:
        assert queue.get(submit(example))["args"] == ["größe.png", 100]
    assert "this cluster requires authentication" in submit(example.replace("basic_auth: {user, pass},", ""))
