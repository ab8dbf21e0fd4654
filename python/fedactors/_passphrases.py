"""Keeps the passphrase of each identity folder in this process's memory. It reaches the program only through a pipe."""

from __future__ import annotations

import getpass
import os
import sys

REFUSED = "FA-7205"

known: dict[str, str] = {}
"""By the absolute path of the identity folder."""


def find_folder(identity: str | None) -> str:
    """Returns the folder whose key the program will open."""
    return os.path.abspath(identity or os.environ.get("FEDACTORS_IDENTITY") or "")


def ask(folder: str) -> str | None:
    """Asks without an echo. Returns None if nobody can answer, as in a script or a notebook that runs unattended."""
    has_keyboard = sys.stdin is not None and sys.stdin.isatty()
    if not has_keyboard and "ipykernel" not in sys.modules:
        return None
    try:
        return getpass.getpass(f"Passphrase for {folder}: ") or None
    except (EOFError, NotImplementedError):
        return None
