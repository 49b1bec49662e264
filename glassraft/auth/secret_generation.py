"""Generation of a cluster's secrets file, its certificate authority (CA) and its node certificates.

Certificates are created with the `openssl` command, because the standard library cannot create them.
"""

import ipaddress
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any, Final

from glassraft.auth.accounts import parse_accounts
from glassraft.errors import ConfigError
from glassraft.rpc.authorization import AccessRight
from glassraft.rpc.sockets import strip_ipv6_zone
from glassraft.rpc.tls import CA_FILE_NAME
from glassraft.util import text_file_decoding

CERTIFICATE_VALIDITY_DAYS: Final = "3650"

MAX_COMMON_NAME_LENGTH: Final = 64
"""Maximum length of the CA's common name (RFC 5280, ub-common-name)."""

DEFAULT_ACCOUNTS: Final[Mapping[str, Collection[AccessRight]]] = {
    "nodes": ["peer"],
    "operator": ["client", "worker", "watch", "admin", "faults"],
    "apps": ["client", "worker"],
}
"""The accounts in a new secrets file and their rights: for nodes, operators and applications."""


def create_secrets_file(path: Path) -> None:
    """Create a secrets file that only its owner can read. Raises `ConfigError` if the file exists."""
    rows = {name: {"secret": _generate_secret(), "may": list(rights)} for name, rights in DEFAULT_ACCOUNTS.items()}
    try:
        with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "w") as file:
            file.write(_format_secrets_file(rows))
    except FileExistsError:
        raise ConfigError(f"{path} already exists: to rotate a secret, specify the name of an account") from None
    except OSError as error:
        raise ConfigError(f"{path}: cannot be written: {error.strerror or error}") from error


def rotate_account_secret(path: Path, name: str, rights: Collection[str], *, only_new: bool) -> bool:
    """Add a new secret to an account, creating the account if necessary. Non-empty `rights` replace its rights.

    With `only_new`, an existing account gets no new secret and keeps only its newest one. Return True if the
    account was created.
    """
    rows = text_file_decoding.parse_json(text_file_decoding.read_text(path), path)
    account = parse_accounts(json.dumps(rows), path).by_name.get(name)
    if account is None and not rights:
        raise ConfigError(f"{path}: {name} is a new account: specify its permissions with --may")
    old = account.secrets if account else ()
    kept = old[:1] if only_new and old else (_generate_secret(), *old)
    rows[name] = {"secret": kept[0] if len(kept) == 1 else kept, "may": list(rights) or rows[name]["may"]}
    parse_accounts(json.dumps(rows), path)
    _write_atomically(path, _format_secrets_file(rows))
    return account is None


def _generate_secret() -> str:
    return secrets.token_urlsafe(24)


def _format_secrets_file(rows: Mapping[str, Any]) -> str:
    return json.dumps(rows, indent=2) + "\n"


def _write_atomically(path: Path, text: str, mode: int = 0o600) -> None:
    """Replace a file atomically, since running nodes may read it. Only the owner has access until `mode` is applied.

    Symbolic links are followed. An existing file keeps its mode, and root preserves the owner, because nodes often
    run as another user.
    """
    target = path.resolve()
    try:
        file, name = tempfile.mkstemp(dir=target.parent, prefix=f".{target.name}.")
    except OSError as error:
        raise ConfigError(f"{path}: cannot be written: {error.strerror or error}") from error
    try:
        with os.fdopen(file, "w") as opened:
            opened.write(text)
        if sys.platform != "win32":
            if target.exists() and os.geteuid() == 0:
                os.chown(name, target.stat().st_uid, target.stat().st_gid)
            os.chmod(name, target.stat().st_mode if target.exists() else mode)
        os.replace(name, target)
    except OSError as error:
        Path(name).unlink(missing_ok=True)
        raise ConfigError(f"{path}: cannot be written: {error.strerror or error}") from error


# Certificates

# These include the extensions that Python 3.13 requires (VERIFY_X509_STRICT; RFC 5280 §4.2.1).
_OPENSSL_CONFIG_TEMPLATE: Final = """\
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


def make_certificates(directory: Path, cluster: str, hosts: Mapping[int, str]) -> list[str]:
    """Create a key and a certificate for each node, and a CA if there is none. Return the new certificates' names.

    Existing files are replaced only after everything has been generated. Raises `ConfigError` if `openssl` is
    missing or fails, or if the directory has only one of the CA's certificate and key.
    """
    openssl = shutil.which("openssl")
    if openssl is None:
        raise ConfigError("openssl is required to create certificates: install it first")
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise ConfigError(f"{directory}: cannot create the certificate directory: {error.strerror or error}") from error
    ca_file, ca_key = directory / CA_FILE_NAME, directory / "authority.key"
    if ca_file.exists() != ca_key.exists():
        present, missing = sorted((ca_file, ca_key), key=Path.exists, reverse=True)
        raise ConfigError(
            f"{directory} has {present.name} but not {missing.name}, and both are needed to sign certificates: run "
            "this command on the host that has both"
        )
    subject = f"/CN={_ca_common_name(cluster)}"
    with tempfile.TemporaryDirectory() as scratch:
        extensions, request = Path(scratch) / "extensions", Path(scratch) / "request"
        created: list[Path] = []  # each certificate's key is in the same directory

        def run(*args: object) -> None:
            _run_openssl(openssl, *map(str, args))

        if not ca_file.exists():
            ca_file, ca_key = Path(scratch) / CA_FILE_NAME, Path(scratch) / ca_key.name
            extensions.write_text(_OPENSSL_CONFIG_TEMPLATE.format(names="DNS:localhost"))
            run("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", ca_key)
            run(
                "req", "-x509", "-new", "-sha256", "-key", ca_key,
                "-days", CERTIFICATE_VALIDITY_DAYS, "-subj", subject,
                "-config", extensions, "-extensions", "authority", "-out", ca_file,
            )  # fmt: skip
            created.append(ca_file)
        for id, host in hosts.items():
            certificate = Path(scratch) / f"node-{id}.pem"
            key = certificate.with_suffix(".key")
            extensions.write_text(_OPENSSL_CONFIG_TEMPLATE.format(names=_subject_alt_names(host)))
            run("ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", key)
            run("req", "-new", "-key", key, "-subj", f"/CN=n{id}", "-config", extensions, "-out", request)
            run(
                "x509", "-req", "-sha256", "-in", request, "-CA", ca_file, "-CAkey", ca_key,
                "-set_serial", f"0x{secrets.token_hex(16)}", "-days", CERTIFICATE_VALIDITY_DAYS,
                "-extfile", extensions, "-extensions", "node", "-out", certificate,
            )  # fmt: skip
            created.append(certificate)
        for certificate in created:
            key = certificate.with_suffix(".key")
            _write_atomically(directory / key.name, key.read_text())
            _write_atomically(directory / certificate.name, certificate.read_text(), 0o644)
    return [certificate.name for certificate in created]


def _ca_common_name(cluster: str) -> str:
    """Derive a non-empty common name for the CA from the cluster name, using only characters that `openssl` accepts."""
    letters = [letter for letter in cluster if letter.isascii() and (letter.isalnum() or letter in " -_.")]
    return "".join(letters).strip()[:MAX_COMMON_NAME_LENGTH] or "glassraft"


def _subject_alt_names(host: str) -> str:
    """Return the subjectAltName value for a node: its own host, localhost and 127.0.0.1."""
    names = {"DNS:localhost", "IP:127.0.0.1"}
    try:
        names.add(f"IP:{ipaddress.ip_address(strip_ipv6_zone(host))}")
    except ValueError:
        names.add(f"DNS:{host}")
    return ", ".join(sorted(names))


def _run_openssl(*args: str) -> None:
    """Run an `openssl` command with a umask that keeps keys private. Raises `ConfigError` if it fails."""
    private = {"umask": 0o077} if os.name == "posix" else {}
    result = subprocess.run(args, capture_output=True, text=True, stdin=subprocess.DEVNULL, **private)  # type: ignore[call-overload]
    if result.returncode:
        raise ConfigError(f"openssl {args[1]} failed: {result.stderr.strip().splitlines()[-1:] or 'no error message'}")
