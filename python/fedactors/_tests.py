"""Keeps a task that only tests from training, and from reading the patients of another task."""

from __future__ import annotations

import functools
import logging
import os
import sys
from typing import Any, Callable

from ._task import Task

_TABLE = "patients.csv"

_log = logging.getLogger("fedactors")
_is_testing = False
_read_folders: set[str] = set()


def begin(task: Task | None) -> None:
    """Call it when the script receives a task, and with None outside of tasks."""
    global _is_testing
    _is_testing = task is not None and task.round == 0
    _watch_tables()
    torch = sys.modules.get("torch")
    if torch is not None:
        _guard_steps(torch.optim.Optimizer, torch.nn.Parameter)


def check_table(task: Task) -> None:
    """Refuses the figures of a script that has read the table of a training task, but never the table of a test."""
    folder = os.path.realpath(task.data)
    others = {other for other in _read_folders if os.path.dirname(other) == os.path.dirname(folder)}
    if task.round == 0 and others and folder not in others:
        raise ValueError(
            "The script tests on the patients of an earlier task. Only a task of round 0 has the held-out patients. "
            f"Read task.data / '{_TABLE}' anew in each task."
        )


def _guard_steps(optimizer: type[Any], parameter: type) -> None:
    """Lets all optimizers of PyTorch skip their steps in a test. The node checks the weights all the same."""
    for kind in optimizer.__subclasses__():
        step = vars(kind).get("step")
        if callable(step) and not hasattr(step, "skips_in_tests"):
            kind.step = _skip_in_tests(step, parameter)
        _guard_steps(kind, parameter)


def _skip_in_tests(step: Callable[..., Any], parameter: type) -> Callable[..., Any]:
    @functools.wraps(step)
    def guarded(self: Any, *arguments: Any, **options: Any) -> Any:
        # A test may optimize other tensors, for example an input for a picture.
        tensors = (tensor for group in self.param_groups for tensor in group["params"])
        if not _is_testing or not any(isinstance(tensor, parameter) for tensor in tensors):
            return step(self, *arguments, **options)
        _advise()
        closure = arguments[0] if arguments else options.get("closure")
        return closure() if callable(closure) else None

    vars(guarded)["skips_in_tests"] = True
    return guarded


@functools.lru_cache(None)  # once
def _advise() -> None:
    _log.warning("Round 0 only tests, so the optimizer skips its steps. To save time, train only if task.round > 0.")


@functools.lru_cache(None)  # once: nobody can remove such a hook
def _watch_tables() -> None:
    def note(event: str, arguments: tuple[Any, ...]) -> None:
        # Mode and flags follow. A table that the script writes is not the node's.
        if event == "open" and isinstance(arguments[0], (str, os.PathLike)) and not arguments[2] & os.O_WRONLY:
            folder, name = os.path.split(arguments[0])
            if name == _TABLE:
                _read_folders.add(os.path.realpath(folder))

    sys.addaudithook(note)
