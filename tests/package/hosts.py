"""Imitations of the manual's hosts, on which its commands run with only addresses and directories replaced.

The host 10.0.0.N becomes the loopback address 127.0.0.N, and its system directories move into a temporary directory.
Glassraft, openssl and curl are real. The commands that would change the system are stand-ins, and no others are on
the PATH, so a new command in the manual fails until it is listed here.
"""

import configparser
import os
import re
import shlex
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from tests.package.commands import COMMAND_TIMEOUT_S
from tests.support.live_cluster import eventually
from tests.support.scripts import ROOT

REAL_COMMANDS = ("cat", "cp", "curl", "date", "dirname", "env", "ln", "ls", "mkdir", "mv", "openssl", "sed")

STAND_INS = {
    "useradd": "true",
    "chown": 'while [ "$1" != glassraft: ]; do shift || exit 1; done; shift; ls "$@" >/dev/null',
    "install": '[ "$1" = -d ] && for last; do :; done && mkdir -p "$last"',
    "scp": """
        for last; do :; done; address=${last%%:*}; root=$(dirname "$HOME")/host${address##*.}
        while [ $# -gt 1 ]; do
            cp "$1" "$root${last#*:}" && sed -i "s|$HOME|$root|g" "$root${last#*:}${1##*/}" && shift || exit 1
        done""",
    "sudo": '[ "$1 $2" = "-u glassraft" ] && shift 2 && exec "$@"',
    "journalctl": '[ "$1" = -u ] && cat "$HOME/$2.log"',
    "python3.15": '[ "$1 $2" = "-m venv" ] && mkdir -p "$3/bin" && cp "$HOME/bin/pip" "$3/bin/"',
    "pip": 'for last; do :; done; [ "$1" = install ] && ls "$last/installed" && ln -sf "$PWD/$last/installed" '
    '"$(dirname "$0")/glassraft"',
}
"""Shell scripts, by command. `pip install .` links to a command that the test has installed in advance.

`Host.run` handles systemctl itself, so that the test owns every process.
"""

REPEAT_INTERVAL_S = 0.3

SYSTEM_DIRECTORIES = ("/etc", "/opt", "/usr/local/bin", "/var/lib", "/backups")
_ABSOLUTE_PATH = re.compile(r"""(?<=[\s"=])/[\w/.@-]*|^/[\w/.@-]*""")
_IP_ADDRESS = re.compile(r"\b\d+\.\d+\.\d+\.\d+\b")


class Process:
    """A command that keeps running, such as a node, with its output in a file."""

    def __init__(self, command: str, environment: dict[str, str], log: Path) -> None:
        self._log = log
        with log.open("wb") as output:
            self._process = subprocess.Popen(
                ["/bin/bash", "-c", command],
                cwd=environment["PWD"],
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

    @property
    def output(self) -> str:
        return self._log.read_text(encoding="utf-8")

    def wait_for(self, text: str) -> None:
        """Wait until the process has printed `text`, and fail if it exits first."""
        eventually(lambda: text in self.output or self._process.poll() is not None, COMMAND_TIMEOUT_S)
        assert text in self.output

    def stop(self) -> None:
        """Stop the process as Ctrl-C or systemd would, and check that it exits with status 0."""
        self._process.terminate()
        assert self._process.wait(COMMAND_TIMEOUT_S) == 0, self.output

    def kill(self) -> None:
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()


class Host:
    """One host, with a shell whose current directory and exported variables persist between commands."""

    def __init__(self, number: int, root: Path, port: int) -> None:
        self.number, self.root, self.port = number, root, port
        self.services: dict[str, Process] = {}
        self._processes: list[Process] = []
        for directory in (*SYSTEM_DIRECTORIES, "/etc/systemd/system", "/bin"):
            self.path(directory).mkdir(parents=True, exist_ok=True)
        for name in REAL_COMMANDS:
            (root / "bin" / name).symlink_to(shutil.which(name) or name)
        for name, script in STAND_INS.items():
            (root / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
            (root / "bin" / name).chmod(0o755)
        self._login_environment = {"HOME": str(root), "PATH": f"{root}/usr/local/bin:{root}/bin", "PYTHONUTF8": "1"}
        self.environment = self._login_environment | {"PWD": str(root)}

    def path(self, name: str) -> Path:
        """Return the real location of an absolute path on this host."""
        return self.root / name.lstrip("/")

    def enter_checkout(self, installed: Path) -> None:
        """Change to a new checkout, in which `pip install .` installs the command `installed`."""
        checkout = self.root / f"checkout-{len(list(self.root.glob('checkout-*')))}"
        of_release = installed.with_name("deploy")  # An old release does not know the options of today's units.
        shutil.copytree(of_release if of_release.exists() else ROOT / "deploy", checkout / "deploy")
        (checkout / "installed").symlink_to(installed)
        self.environment["PWD"] = str(checkout)

    def translate(self, text: str) -> str:
        """Replace the manual's addresses and directories, and check that nothing else is reachable through `text`."""
        text = re.sub(r"\b10\.(\d+\.\d+\.\d+)\b", r"127.\1", text)
        text = re.sub(r"\b7401\b", str(self.port), text)
        assert all(address.startswith("127.") for address in _IP_ADDRESS.findall(text)), text
        assert all(path.startswith(SYSTEM_DIRECTORIES) for path in _ABSOLUTE_PATH.findall(text)), text
        return _ABSOLUTE_PATH.sub(lambda match: f"{self.root}{match[0]}", text)

    def write(self, name: str, text: str) -> None:
        self.path(name).write_text(self.translate(text), encoding="utf-8")

    def copy_from(self, other: "Host", names: Iterable[str]) -> None:
        """Copy files in /etc/glassraft from another host, keeping their permissions."""
        for name in names:
            target = self.path("/etc/glassraft") / name
            target.parent.mkdir(exist_ok=True)
            shutil.copy(other.path("/etc/glassraft") / name, target)

    def run(self, *commands: str) -> str:
        """Run commands in order, check that each succeeds, and return the output of the last."""
        output = ""
        for command in commands:
            if command.startswith("systemctl "):
                self._run_systemctl(*shlex.split(command, comments=True)[1:])
                continue
            status, output = self.attempt(command)
            assert status == 0, f"on host {self.number}, `{command}` exited with {status}:\n{output}"
        return output

    def repeat(self, command: str, until: Callable[[str], object] = lambda output: True) -> None:
        """Repeat a command until it succeeds and its output satisfies `until`."""
        deadline = time.monotonic() + COMMAND_TIMEOUT_S
        while True:
            status, output = self.attempt(command)
            if status == 0 and until(output):
                return
            assert time.monotonic() < deadline, f"on host {self.number}, `{command}` exited with {status}:\n{output}"
            time.sleep(REPEAT_INTERVAL_S)

    def attempt(self, command: str) -> tuple[int, str]:
        """Run one command, and return its exit status and output."""
        script = f'{self.translate(command)}\nstatus=$?; env -0 >"$HOME/environment"; exit $status'
        process = subprocess.run(
            ["/bin/bash", "-c", script],
            cwd=self.environment["PWD"],
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
            timeout=COMMAND_TIMEOUT_S,
        )
        variables = (self.root / "environment").read_text(encoding="utf-8").split("\0")[:-1]
        self.environment = dict(variable.split("=", 1) for variable in variables)
        return process.returncode, process.stdout

    def start(self, command: str) -> Process:
        """Start a command that keeps running in the foreground of another terminal."""
        return self._spawn(command, self.environment, f"terminal-{len(self._processes)}")

    def power_off(self) -> None:
        """Kill all of the host's processes."""
        for process in self._processes:
            process.kill()
        self.services.clear()

    def _spawn(self, command: str, environment: dict[str, str], name: str) -> Process:
        self._processes.append(Process(self.translate(command), environment, self.root / f"{name}.log"))
        return self._processes[-1]

    def _run_systemctl(self, *arguments: str) -> None:
        """Start or stop a service as the installed unit file describes it."""
        action, service = " ".join(arguments[:-1]), arguments[-1]
        assert action in ("enable --now", "disable --now", "start", "restart", "stop"), action
        if action not in ("enable --now", "start") and service in self.services:
            self.services.pop(service).stop()
        if action not in ("disable --now", "stop") and service not in self.services:
            name, at, instance = service.partition("@")
            unit = configparser.ConfigParser(interpolation=None)
            unit.read_string(self.path(f"/etc/systemd/system/{name}{at}.service").read_text(encoding="utf-8"))
            settings = unit["Service"]
            self.path(f"/var/lib/{settings['StateDirectory']}").mkdir(exist_ok=True)
            environment = self._login_environment | {"PWD": str(self.path(settings["WorkingDirectory"]))}
            if "EnvironmentFile" in settings:
                lines = self.path(settings["EnvironmentFile"]).read_text(encoding="utf-8").splitlines()
                environment |= dict(line.split("=", 1) for line in lines)
            self.services[service] = self._spawn(settings["ExecStart"].replace("%i", instance), environment, service)
