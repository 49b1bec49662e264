"""The files for what is measured. Programs look at them before they measure, so that no figure is lost to a name."""

import argparse
import os
from pathlib import Path

from glassraft.evaluation.harness import plots


def check(*files: Path) -> None:
    """Raises OSError where one of them cannot be written. What is in them stays."""
    for file in files:
        is_new = not os.path.lexists(file)
        with file.open("ab"):
            pass
        if is_new:
            file.unlink()


def picture(text: str) -> Path:
    """An argument that names a picture to draw, a PNG unless it says otherwise."""
    file = Path(text) if Path(text).suffix else Path(f"{text}.png")
    try:
        kinds = plots.kinds()
        check(file)
    except plots.NoMatplotlib as error:
        raise argparse.ArgumentTypeError(str(error)) from None
    except OSError as error:
        raise argparse.ArgumentTypeError(f"{file} cannot be written: {error.strerror}") from None
    if file.suffix[1:].lower() not in kinds:
        raise argparse.ArgumentTypeError(f"{file} is no picture that can be drawn: {', '.join(kinds)}")
    return file
