"""The `secrets` and `certs` commands, which create credentials and TLS certificates."""

import argparse
from pathlib import Path

from glassraft.auth.secret_generation import (
    DEFAULT_ACCOUNTS,
    create_secrets_file,
    make_certificates,
    rotate_account_secret,
)
from glassraft.cli import options as args
from glassraft.cli.options import CommandRegistry
from glassraft.config import load
from glassraft.errors import BadArgument
from glassraft.rpc.authorization import ACCESS_RIGHTS
from glassraft.util.non_raising_logging import log_info


def add_commands(commands: CommandRegistry) -> None:
    parser = commands.add("secrets", _create_or_rotate_secrets_command)
    parser.add_argument("file", type=Path, metavar="FILE", help='the file that "secrets" names in config.json')
    parser.add_argument("name", nargs="?", help="the account that gets a new secret; its old secrets stay valid")
    parser.add_argument(
        "--may", metavar="PERMISSION,...", help=f"the account's permissions: {', '.join(ACCESS_RIGHTS)}"
    )
    parser.add_argument(
        "--only-new",
        action="store_true",
        help="revoke all of the account's secrets except the newest, without creating one",
    )
    parser = commands.add("certs", _create_certificates_command)
    parser.add_argument("folder", type=Path, metavar="DIRECTORY", help='the directory that "tls" names in config.json')
    parser.add_argument(
        "--node",
        action="append",
        default=[],
        metavar="ID=HOST",
        help="create a certificate for this node only, even if config.json does not list it (repeatable)",
    )


def _create_or_rotate_secrets_command(options: argparse.Namespace) -> int:
    path: Path = options.file
    if options.name is None:
        if options.may or options.only_new:
            raise BadArgument("--may and --only-new need an account name: secrets FILE NAME")
        create_secrets_file(path)
        log_info(
            f"created {path} with secrets for {', '.join(DEFAULT_ACCOUNTS)}. To enable authentication, "
            "add to config.json:"
        )
        log_info(f'  "secrets": "{path}"')
        return 0
    rights = options.may.split(",") if options.may else ()
    if rotate_account_secret(path, options.name, rights, only_new=options.only_new):
        log_info(f"{path}: created the account {options.name}; its secret is in the file")
    else:
        log_info(f"{path}: {options.name} has {'only its newest secret' if options.only_new else 'a new secret'}")
    return 0


def _create_certificates_command(options: argparse.Namespace) -> None:
    path = args.selected_config_path(options)
    if path is None:
        raise BadArgument("certs needs the nodes' addresses from config.json: use --config FILE")
    config = load(path)
    hosts = dict(map(_parse_node_option, options.node)) or {node.id: node.host for node in config.nodes}
    directory: Path = options.folder
    log_info(f"Created {', '.join(make_certificates(directory, config.cluster, hosts))} in {directory}.")
    if config.tls is None:
        log_info(f'To enable TLS, add "tls": "{directory}" to config.json.')
    log_info(
        "Each node needs authority.pem and its own two files. Keep authority.key secret: it is needed only to issue "
        "certificates."
    )


def _parse_node_option(text: str) -> tuple[int, str]:
    id, separator, host = text.partition("=")
    has_port = host.count(":") == 1 or "]" in host
    if not separator or not id.isdecimal() or not host or " " in host or "/" in host or has_port:
        raise BadArgument(f"--node must be ID=HOST without a port, such as 6=10.0.0.9, not {text!r}")
    return int(id), host
