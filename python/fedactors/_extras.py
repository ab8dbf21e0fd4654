"""Tells the user which extra installs a missing package."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

EXTRAS = {
    "pandas": "tables",
    "torch": "torch",
    "PIL": "torch",
    "nibabel": "torch",
    "pydicom": "torch",
    "onnx": "onnx",
    "google": "onnx",
}
"""The smallest extra that provides each optional module."""


@contextmanager
def optional_imports() -> Iterator[None]:
    """Adds the installation command to the error if the block imports an optional module that is missing."""
    try:
        yield
    except ModuleNotFoundError as error:
        module = (error.name or "").partition(".")[0]
        if module not in EXTRAS:
            raise
        message = f'No module named {error.name!r}. Install it with: pip install "fedactors[{EXTRAS[module]}]"'
        raise ModuleNotFoundError(message, name=error.name) from error
