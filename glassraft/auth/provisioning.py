"""Generation of a cluster's secrets file, its certificate authority (CA) and its node certificates.

Certificates are created with the `openssl` command, because the standard library cannot create them.
"""

import ipaddress
import json
import os
import secrets
import shutil
import subprocess
import tempfile
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any, Final

from glassraft.auth.accounts import accounts_in
from glassraft.errors import ConfigError
from glassraft.rpc.authorization import Right
from glassraft.rpc.sockets import without_interface
from glassraft.rpc.tls import AUTHORITY
from glassraft.util import text_input

DAYS: Final = "3650"

LONGEST_NAME: Final = 64
"""Maximum length of the CA's common name (RFC 5280, ub-common-name)."""

EVERYBODY: Final[Mapping[str, Collection[Right]]] = {
    "nodes": ["peer"],
    "operator": ["client", "worker", "watch", "admin", "faults"],
    "apps": ["client", "worker"],
}
"""The accounts in a new secrets file and their rights: for nodes, operators and applications."""


def make_secrets(path: Path) -> None:
    """Create a secrets file that only its owner can read. Raises `ConfigError` if the file exists."""
    rows = {name: {"secret": _new(), "may": list(rights)} for name, rights in EVERYBODY.items()}
    try:
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
            file.write(_text(rows))
    except FileExistsError:
        raise ConfigError(
            f"{path} is there already: name somebody in it, to give him another secret"
        ) from None
    except OSError as error:
        raise ConfigError(f"{path}: cannot be written: {error.strerror or error}") from error


def change_secret(path: Path, name: str, may: Collection[str], *, only_new: bool) -> None:
    """Add a new secret to an account, creating the account if necessary. Non-empty `rights` replace its rights.

    With `only_new`, an existing account gets no new secret and keeps only its newest one.
    """
    rows = text_input.parse(text_input.text(path), path)
    known = accounts_in(json.dumps(rows), path).by_name.get(name)
    if known is None and not may:
        raise ConfigError(f"{path}: {name} is new: say with --may what he may do")
    old = known.secrets if known else ()
    own = old[:1] if only_new and old else (_new(), *old)
    rows[name] = {"secret": own[0] if len(own) == 1 else own, "may": list(may) or rows[name]["may"]}
    accounts_in(json.dumps(rows), path)
    _replace(path, _text(rows))


def _new() -> str:
    return secrets.token_urlsafe(24)


def _text(rows: Mapping[str, Any]) -> str:
    return json.dumps(rows, indent=2) + "\n"


def _replace(path: Path, text: str, mode: int = 0o600) -> None:
    """Replace a file atomically, since running nodes may read it. It is private until `mode` is applied.

    Symbolic links are followed, and root preserves the owner, because nodes often run as another user.
    """
    there = path.resolve()
    try:
        file, name = tempfile.mkstemp(dir=there.parent, prefix=f".{there.name}.")
    except OSError as error:
        raise ConfigError(f"{path}: cannot be written: {error.strerror or error}") from error
    try:
        with os.fdopen(file, "w") as opened:
            opened.write(text)
        if os.name == "posix":
            if there.exists() and os.geteuid() == 0:
                os.chown(name, there.stat().st_uid, there.stat().st_gid)
            os.chmod(name, mode)
        os.replace(name, there)
    except OSError as error:
        Path(name).unlink(missing_ok=True)
        raise ConfigError(f"{path}: cannot be written: {error.strerror or error}") from error


# Certificates

# These include the extensions that Python 3.13 requires (VERIFY_X509_STRICT; RFC 5280 §4.2.1).
_EXTENSIONS: Final = """\
[req]
distinguished_name = name
[name]
[authority]
basicConstraints = critical, CA:TRUE
keyUsage = critical, keyCertSign, cRLSign
subjectKeyIdentifier = hash
[node]
basicConstraints = critical, CA:FALSE
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth, clientAuth
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
subjectAltName = {names}
"""


def make_certificates(folder: Path, cluster: str, hosts: Mapping[int, str]) -> list[str]:
    """Create a key and a certificate for each node, and a CA if there is none. Return the new certificates' names.

    Existing files are replaced only after everything has been generated. Raises `ConfigError` if `openssl` is
    missing or fails, or if the directory has only one of the CA's certificate and key.
    """
    openssl = shutil.which("openssl")
    if openssl is None:
        raise ConfigError("certificates are made by the program openssl: install it first")
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ConfigError(f"{folder}: no folder for certificates: {error.strerror or error}") from error
    authority, authority_key = folder / AUTHORITY, folder / "authority.key"
    if authority.exists() != authority_key.exists():
        there, missing = sorted((authority, authority_key), key=Path.exists, reverse=True)
        raise ConfigError(
            f"{folder} has {there.name} and not {missing.name}, and both are needed for more certificates: "
            "make them where you keep both"
        )
    subject = f"/CN={_common_name(cluster)}"
    with tempfile.TemporaryDirectory() as scratch:
        extensions, request = Path(scratch) / "extensions", Path(scratch) / "request"
        made: list[Path] = []  # each certificate's key is in the same directory

        def run(*words: object) -> None:
            _run(openssl, *map(str, words))

        if not authority.exists():
            authority, authority_key = Path(scratch) / AUTHORITY, Path(scratch) / authority_key.name
            extensions.write_text(_EXTENSIONS.format(names="DNS:localhost"))
            run("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", authority_key)
            run(
                *("req", "-x509", "-new", "-sha256", "-key", authority_key, "-days", DAYS, "-subj", subject),
                *("-config", extensions, "-extensions", "authority", "-out", authority),
            )
            made.append(authority)
        for id, host in hosts.items():
            certificate = Path(scratch) / f"node-{id}.pem"
            key = certificate.with_suffix(".key")
            extensions.write_text(_EXTENSIONS.format(names=_names(host)))
            run("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key)
            run("req", "-new", "-key", key, "-subj", f"/CN=n{id}", "-config", extensions, "-out", request)
            run(
                *("x509", "-req", "-sha256", "-in", request, "-CA", authority, "-CAkey", authority_key),
                *("-set_serial", f"0x{secrets.token_hex(16)}", "-days", DAYS),
                *("-extfile", extensions, "-extensions", "node", "-out", certificate),
            )
            made.append(certificate)
        for certificate in made:
            key = certificate.with_suffix(".key")
            _replace(folder / key.name, key.read_text())
            _replace(folder / certificate.name, certificate.read_text(), 0o644)
    return [certificate.name for certificate in made]


def _common_name(cluster: str) -> str:
    """Derive a non-empty common name for the CA from the cluster name, using characters that `openssl` always
    accepts.
    """
    letters = [letter for letter in cluster if letter.isascii() and (letter.isalnum() or letter in " -_.")]
    return "".join(letters).strip()[:LONGEST_NAME] or "glassraft"


def _names(host: str) -> str:
    """Return the subjectAltName value for a node: its own host, localhost and 127.0.0.1."""
    names = {"DNS:localhost", "IP:127.0.0.1"}
    try:
        names.add(f"IP:{ipaddress.ip_address(without_interface(host))}")
    except ValueError:
        names.add(f"DNS:{host}")
    return ", ".join(sorted(names))


def _run(*words: str) -> None:
    """Run an `openssl` command with a umask that keeps keys private. Raises `ConfigError` if it fails."""
    private = {"umask": 0o077} if os.name == "posix" else {}
    done = subprocess.run(words, capture_output=True, text=True, stdin=subprocess.DEVNULL, **private)  # type: ignore[call-overload]
    if done.returncode:
        raise ConfigError(
            f"openssl {words[1]} refused: {done.stderr.strip().splitlines()[-1:] or 'no reason'}"
        )
