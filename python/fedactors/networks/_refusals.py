"""Refuses a network with the line of the researcher's own code."""

from __future__ import annotations

import gc
import inspect
import linecache
import os
import pickle
import random
import sys
import traceback
from types import FrameType
from typing import Any, Callable, Optional
from unittest import mock

import numpy as np

Line = Optional[tuple[str, int]]
_LIBRARIES = (os.path.dirname(os.path.dirname(__file__)) + os.sep, os.path.dirname(os.__file__) + os.sep, "<frozen")


class ExportError(ValueError):
    """A network cannot travel as data. The message gives the reason, a remedy, and the line of code.

    No remedy suits every network, so each message also points to scripts, which have none of these limits.
    """

    def __init__(self, message: str, line: Line = None) -> None:
        message += " Or use a script: see docs/research/scripts.md."
        line = line or find_line()
        if line:
            message += f'\n  File "{line[0]}", line {line[1]}\n    {linecache.getline(*line).strip()}'
        super().__init__(message)


def find_line(error: BaseException | None = None) -> Line:
    """Returns the innermost line outside of libraries that has raised the error, or else that is running."""
    frames = reversed(list(traceback.walk_tb(error.__traceback__))) if error else traceback.walk_stack(sys._getframe())
    return next(((frame.f_code.co_filename, line) for frame, line in frames if _is_own(frame.f_code)), None)


def find_definition(function: Any) -> Line:
    """Returns the first line of a function or of a module's ``forward``, unless a library defines it."""
    code = getattr(inspect.unwrap(getattr(function, "forward", function)), "__code__", None)
    return (code.co_filename, code.co_firstlineno) if code and _is_own(code) else None


def _is_own(code: Any) -> bool:
    return not code.co_filename.startswith(_LIBRARIES) and "-packages" + os.sep not in code.co_filename


def refuse_foreign_draws(compute: Callable[[], Any]) -> None:
    """Refuses a computation that uses any generator of Python or NumPy."""
    kinds = {random.Random, *np.random.BitGenerator.__subclasses__()}
    generators = [item for item in gc.get_objects() if type(item) in kinds]
    line = None

    def read_states() -> tuple[bytes, int]:
        states = [item.getstate() if type(item) is random.Random else item.state for item in generators]
        return pickle.dumps(states), entropy.call_count

    def follow(frame: FrameType, event: str, _: Any) -> Any:
        nonlocal line
        if not _is_own(frame.f_code) or read_states() != before:
            return None
        line = (frame.f_code.co_filename, frame.f_lineno)
        return follow

    # A new generator of NumPy takes its seed from here.
    with mock.patch("random._urandom", wraps=os.urandom) as entropy:
        before = read_states()
        compute()
        if read_states() == before:
            return
        # Repeat it line by line, to find the draw.
        before = read_states()
        debugger = sys.gettrace()
        sys.settrace(follow)
        try:
            compute()
        finally:
            sys.settrace(debugger)
        if read_states() != before:
            raise ExportError(
                "The code draws from Python's or NumPy's random generator, so every row would get the same draw. "
                "Use torch.rand with torch.where, or random_flip and random_affine of fedactors.torch.",
                line,
            )
