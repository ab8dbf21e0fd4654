from __future__ import annotations

import atexit
import os
import shutil
import sys
import tempfile
from pathlib import Path

import numpy as np

from . import safetensors
from ._task import Result, Task

START = "start.safetensors"


class Alone:
    """Stands in for the node when a data scientist runs the script on its own: one round, with the script's weights."""

    def __init__(self, weights: dict[str, np.ndarray]) -> None:
        # All numbers of a job have one type.
        safetensors.write(START, weights, np.result_type(np.float32, *(array.dtype for array in weights.values())))
        self._has_begun = False

    def next(self) -> Task | None:
        if self._has_begun:
            return None
        self._has_begun = True
        data = _find_data()
        # A cache that lasted would hide changes of the script from its next run.
        folder = Path(tempfile.mkdtemp(prefix="fedactors-"))
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        return Task(safetensors.read(START), data, round=1, seed=1, job="alone", settings={}, folder=folder)

    def progress(self, done: int, total: int | None) -> None:
        pass

    def finish(self, result: Result) -> None:
        facts = [f"{result.patients} patients"]
        if result.loss is not None:
            facts.append(f"loss {result.loss:.4f}")
        if result.predictions is not None:
            facts.append(f"{len(result.predictions)} predictions")
        for name, values in result.metrics.items():
            known = values[~np.isnan(values)]
            facts.append(f"{name} {known.mean():.4f}" if known.size > 0 else f"no value of {name}")
        print(f"fedactors: one round without a node: {', '.join(facts)}. Initial weights: {START}", file=sys.stderr)

    def close(self) -> None:
        pass


def _find_data() -> Path:
    return Path(os.environ.get("FEDACTORS_DATA", "."))
