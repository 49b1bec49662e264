"""Tests of `glassraft init`, of `python -m glassraft`, and of the messages that help with a new installation."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from glassraft.auth.accounts import AccountsFile
from glassraft.auth.credentials import load_user_credentials
from glassraft.cli import main
from glassraft.cli.commands import init
from glassraft.config import load
from glassraft.util.suggested_commands import REQUIREMENTS_BY_EXTRA
from tests.support.scripts import ROOT


@pytest.fixture(autouse=True)
def command_in_empty_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("GLASSRAFT_CLUSTER", raising=False)
    monkeypatch.setattr(sys, "argv", ["glassraft"])


def test_config_has_production_settings() -> None:
    assert main(["init"]) == 0
    config = load("config.json")
    assert (len(config.nodes), config.warnings, config.allow_faults) == (3, (), False)
    assert (config.raft.pre_vote, config.raft.quick_elections) == (True, True)


@pytest.mark.parametrize("kept", ["config.json", "tasks.py"])
def test_existing_file_is_kept(kept: str, capsys: pytest.CaptureFixture[str]) -> None:
    mine = '{"nodes": [{"id": 1, "host": "localhost", "port": 1}]}'
    Path(kept).write_text(mine)
    assert main(["init"]) == 0
    output = capsys.readouterr().out
    assert (Path(kept).read_text(), Path("config.json").exists()) == (mine, True)
    assert f"Kept {kept}" in output
    assert ("submit greet" in output) == (kept == "config.json")


def test_each_project_gets_secrets_of_its_own_without_openssl(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setenv("PATH", "")
    secrets = []
    for project in (tmp_path / "shop", tmp_path / "toy"):
        project.mkdir()
        monkeypatch.chdir(project)
        assert main(["init"]) == 0
        config = load("config.json")
        assert (config.secrets, config.access) == (Path("secrets.json").resolve(), "required")
        accounts = AccountsFile(Path("secrets.json"), require_peer=True)()
        secrets += [account.secrets for account in accounts.by_name.values()]
    assert len(set(secrets)) == len(secrets)


def test_second_run_changes_nothing() -> None:
    assert main(["init"]) == 0
    before = {path: path.read_bytes() for path in Path().iterdir()}
    assert main(["init"]) == 0
    assert {path: path.read_bytes() for path in Path().iterdir()} == before


@pytest.mark.parametrize(("host", "is_written"), [("127.0.0.1", True), ("10.0.0.1", False)])
def test_clone_gets_the_missing_secrets_unless_other_hosts_have_them(host: str, is_written: bool) -> None:
    Path("config.json").write_text(init.CONFIG_TEXT.replace("127.0.0.1", host).replace("secrets.json", "team.json"))
    assert main(["init"]) == 0
    assert set(os.listdir()) - {".gitignore", "config.json"} == ({"team.json"} if is_written else set())
    assert "/team.json" in Path(".gitignore").read_text().splitlines()


def test_older_project_gets_no_secrets_but_is_told_that_it_is_open(capsys: pytest.CaptureFixture[str]) -> None:
    Path("config.json").write_text('{"nodes": [{"id": 1, "host": "localhost", "port": 1}]}')
    assert main(["init"]) == 0
    assert not Path("secrets.json").exists()
    assert 'config.json has no "secrets"' in capsys.readouterr().out
    assert Path("tasks.py").exists()


def test_secret_of_another_cluster_is_named(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("GLASSRAFT_SECRET", "apps:for-staging")
    assert main(["init"]) == 0
    assert "First unset GLASSRAFT_SECRET" in capsys.readouterr().out
    hint = load_user_credentials(load("config.json")).rejection_hint
    assert "GLASSRAFT_SECRET, which may be meant for another cluster: unset it to use" in hint


def test_secrets_of_another_program_are_left_alone() -> None:
    Path("secrets.json").write_text('{"SECRET_KEY": "mine"}')
    assert main(["init"]) == 0
    assert Path("secrets.json").read_text() == '{"SECRET_KEY": "mine"}'
    assert load("config.json").secrets == Path("glassraft-secrets.json").resolve()
    assert "nodes" in AccountsFile(Path("glassraft-secrets.json"))().by_name


def test_config_of_another_program_is_rejected_and_nothing_is_written(capsys: pytest.CaptureFixture[str]) -> None:
    Path("config.json").write_text('{"theme": "dark"}')
    assert main(["init"]) != 0
    assert os.listdir() == ["config.json"]
    assert "belongs to another program" in capsys.readouterr().err


@pytest.mark.skipif(not shutil.which("git"), reason="needs Git")
@pytest.mark.parametrize("existing", [None, b".env", b"# caf\xe9\r\n.env\r\n"])
def test_git_adds_the_project_but_no_private_file(existing: bytes | None) -> None:
    private = ["data/node-1.queue.db-wal", "data/damaged/node-1-7/node-1.raft.db", "data/cluster.json"]
    private += ["logs/node-1.2.jsonl", "logs/node-1.log", "logs/launcher.jsonl", "run.pyz"]
    private += ["tls/authority.key", "tls-new/node-1.key", "orders.backup", "orders.backup.x.part"]
    private += ["orders.backup.cluster-a28e90e5e09ed"]
    private += ["queue.db", "queue.db-wal", ".queue.db.lock", "jobs.csv.submitting"]
    public = ["data/prices.csv", "logs/README.md", "shop/backup.py", "compose.backup.yml", "tls/authority.pem"]
    if existing is not None:
        Path(".gitignore").write_bytes(existing)
        private.append(".env")
    assert main(["init"]) == 0
    for path in map(Path, private + public):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    subprocess.run(["git", "init", "--quiet"], check=True)
    added = subprocess.check_output(["git", "ls-files", "--others", "--exclude-per-directory=.gitignore"], text=True)
    assert sorted(added.split()) == sorted([".gitignore", "config.json", "tasks.py", *public])
    assert Path(".gitignore").read_bytes().startswith(existing or b"")


def test_commands_name_the_new_config_if_another_cluster_is_selected(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("GLASSRAFT_CLUSTER", "elsewhere.json")
    assert main(["init"]) == 0
    assert capsys.readouterr().out.count("--config config.json") == 2


def test_config_option_is_rejected_and_nothing_is_written() -> None:
    assert main(["init", "--config", "other.json"]) == 2
    assert os.listdir() == []


def test_module_suggests_itself_and_ignores_files_named_like_standard_modules() -> None:
    Path("argparse.py").write_text("raise SystemExit(9)")
    command = [sys.executable, "-m", "glassraft", "init"]
    process = subprocess.run(command, env=os.environ | {"PYTHONPATH": str(ROOT)}, capture_output=True, text=True)
    assert "    python -m glassraft cluster run --headless --tasks tasks.py" in process.stdout, process.stderr


@pytest.mark.parametrize("extra", REQUIREMENTS_BY_EXTRA)
def test_install_hint_lists_the_requirements_of_the_extra(extra: str) -> None:
    lines = (ROOT / "requirements" / f"{extra}.txt").read_text(encoding="utf-8").splitlines()
    assert REQUIREMENTS_BY_EXTRA[extra] == tuple(line for line in lines if not line.startswith("#"))


def test_cluster_run_in_a_clone_names_init_before_any_node_starts() -> None:
    Path("config.json").write_text(init.CONFIG_TEXT)
    command = [sys.executable, "-m", "glassraft", "cluster", "run", "--headless"]
    process = subprocess.run(command, env=os.environ | {"PYTHONPATH": str(ROOT)}, capture_output=True, text=True)
    [error] = process.stderr.splitlines()
    assert "run python -m glassraft init next to config.json" in error
    assert (process.returncode, os.listdir()) == (2, ["config.json"])
