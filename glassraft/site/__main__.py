"""`python -m glassraft.site`: build the website, or serve it on this computer."""

import argparse
import contextlib
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from glassraft.errors import GlassraftError
from glassraft.site.build import build_site
from glassraft.site.serve import SiteServer
from glassraft.util.console import quote_command

PROGRAM: Final = "python -m glassraft.site"


def create_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog=PROGRAM, description="The lessons, the playground and the lab as a website.")
    commands = parser.add_subparsers(dest="command", required=True)
    build = commands.add_parser("build", help="write the static site (needs Node.js and npm)")
    build.add_argument("directory", type=Path, metavar="DIR", help="a new or empty directory, or an earlier build")
    build.add_argument("--no-docs", action="store_true", help="leave out the documentation site")
    build.add_argument("--no-compile", action="store_true", help="ship Python source, for tracebacks with source lines")
    build.add_argument("--no-pictures", action="store_true", help="leave out the lessons' still pictures")
    build.add_argument("--no-solutions", action="store_true", help="leave out the lab's solutions, for a course")
    serve = commands.add_parser("serve", help="serve a built site on the loopback interface")
    serve.add_argument("directory", type=Path, metavar="DIR", help="the directory that 'build' wrote")
    serve.add_argument("--port", type=int, default=8000, help="0 selects a free port (default: %(default)s)")
    serve.add_argument("--prefix", default="/", metavar="PATH", help="the URL prefix (default: %(default)s)")
    return parser


def main(arguments: Sequence[str] | None = None) -> int:
    """Run a command and return its exit status."""
    options = create_parser().parse_args(arguments)
    try:
        if options.command == "build":
            print("Building the site. The first build downloads Pyodide, and may take a few minutes.", flush=True)
            build_site(
                options.directory,
                docs=not options.no_docs,
                compiles=not options.no_compile,
                pictured_lessons=() if options.no_pictures else None,
                solutions=not options.no_solutions,
            )
            print(f"Built the site. To view it, run: {PROGRAM} serve {quote_command(str(options.directory))}")
        else:
            with SiteServer(options.directory, options.port, options.prefix) as server:
                print(f"Serving {server.url} (press Ctrl-C to stop)", flush=True)
                with contextlib.suppress(KeyboardInterrupt):
                    server.serve_forever()
    except (GlassraftError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
