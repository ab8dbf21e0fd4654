"""Finds and starts the programs that the wheel of a platform holds."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path


def find_program(name: str) -> str | None:
    """Returns the path of a program, or None if this package was installed without programs."""
    return shutil.which(name, path=str(Path(__file__).parent / "bin"))


def run_client() -> None:
    _run("fedactors")


def run_node() -> None:
    _run("fedactors-node")


def _run(name: str) -> None:
    program = find_program(name)
    if program is None:
        sys.exit(f"The program {name} is missing from the package, or may not be executed. Install the wheel again.")
    # A simulation then runs networks and scripts in this environment, also if it is not activated.
    os.environ.setdefault("FEDACTORS_PYTHON", sys.executable)
    command = [program, *sys.argv[1:]]
    # Windows cannot replace a process.
    if os.name == "nt":
        sys.exit(subprocess.call(command))
    os.execv(program, command)
