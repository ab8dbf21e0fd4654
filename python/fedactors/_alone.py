from __future__ import annotations

import atexit
import csv
import itertools
import os
import shutil
import sys
import tempfile
from pathlib import Path
from typing import Any, Callable, Dict, Iterable, Optional

import numpy as np

from . import safetensors
from ._task import PatientTask, Result, Task

START = "start.safetensors"

_TRIED_ROWS = 8


class Alone:
    """Stands in for the node when a data scientist runs the script on its own: one round, with the script's weights."""

    def __init__(self, weights: Dict[str, np.ndarray]) -> None:
        # All numbers of a job have one type.
        safetensors.write(START, weights, np.result_type(np.float32, *(array.dtype for array in weights.values())))
        self._has_begun = False

    def next(self) -> Optional[Task]:
        if self._has_begun:
            return None
        self._has_begun = True
        data = Path(os.environ.get("FEDACTORS_DATA", "."))
        # A cache that lasted would hide changes of the script from its next run.
        folder = Path(tempfile.mkdtemp(prefix="fedactors-"))
        atexit.register(shutil.rmtree, folder, ignore_errors=True)
        return Task(safetensors.read(START), data, round=1, seed=1, job="alone", settings={}, folder=folder)

    def next_with_patients(self) -> Optional[PatientTask]:
        """Tries the first rows of ``patients.csv``, each as a patient, if there is such a file."""
        task = self.next()
        if task is None:
            return None
        rows = 0
        if (task.data / "patients.csv").exists():
            with open(task.data / "patients.csv", newline="", encoding="utf-8") as file:
                rows = len(list(itertools.islice(csv.DictReader(file), _TRIED_ROWS)))
        places = [{"first": row, "rows": 1, "seed": row} for row in range(rows)]
        return PatientTask(**vars(task), tensors=tuple(task.weights), places=places)

    def finish_each(self, results: Iterable[np.ndarray], report: Callable[[], Dict[str, Any]]) -> None:
        tried = sum(1 for _ in results)
        error = report()["error"]
        outcome = f"tried {tried} gradients" if tried > 0 else "no patients.csv to try"
        failure = "" if error is None else f" The first error: {error}."
        print(f"fedactors: without a node: {outcome}.{failure} Start weights: {START}", file=sys.stderr)

    def progress(self, done: int, total: Optional[int]) -> None:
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
        print(f"fedactors: one round without a node: {', '.join(facts)}. Start weights: {START}", file=sys.stderr)

    def close(self) -> None:
        pass
