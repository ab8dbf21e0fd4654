"""Answers the tasks of a job with noise for patients: one gradient, or one patient's predictions, after the other."""

from __future__ import annotations

import csv
import logging
import random
import sys
import traceback
from dataclasses import dataclass, field
from pathlib import Path
from types import MappingProxyType
from typing import Any, Callable, Dict, Iterator, List, Mapping, Optional, Sequence, Tuple

import numpy as np

from ._layout import to_array
from ._task import PatientTask

Weights = Mapping[str, np.ndarray]

_log = logging.getLogger("fedactors")


@dataclass(frozen=True, eq=False)
class Patient:
    """One patient. The same patient is the same object in every round, so ``functools.cache`` can keep her tensors."""

    rows: List[Dict[str, str]]
    """Her rows of ``patients.csv``, as ``csv.DictReader`` gives them. The column ``patient`` is left out, because its
    number depends on the other patients."""

    data: Path
    """The folder with the files that her rows name. Read only her own files."""

    settings: Mapping[str, Any] = field(default_factory=dict)
    """The job's ``model.settings``."""


Gradient = Callable[[Weights, Patient], Mapping[str, Any]]
Predict = Callable[[Weights, Patient], Any]


class PatientTable:
    """Reads ``patients.csv`` once for all tasks that have the same file."""

    def __init__(self) -> None:
        self._version: Optional[Tuple[Any, ...]] = None
        self._rows: List[Dict[str, str]] = []
        self._patients: Dict[int, Patient] = {}

    def list(self, data: Path, places: Sequence[Mapping[str, int]], settings: Mapping[str, Any]) -> List[Patient]:
        """Returns the patients at these places of the table."""
        self._read(data / "patients.csv")
        for place in places:
            first = place["first"]
            if first not in self._patients:
                self._patients[first] = Patient(self._rows[first : first + place["rows"]], data, settings)
        return [self._patients[place["first"]] for place in places]

    def _read(self, path: Path) -> None:
        status = path.stat()
        version = (path, status.st_ino, status.st_size, status.st_mtime_ns)
        if version == self._version:
            return
        with open(path, newline="", encoding="utf-8") as file:
            self._rows = list(csv.DictReader(file))
        for row in self._rows:
            row.pop("patient", None)
        self._version, self._patients = version, {}


class Answers:
    """The results of one task. An error of one patient changes nothing for the others."""

    def __init__(self, task: PatientTask, weights: Weights, patients: List[Patient]) -> None:
        self._task = task
        self._patients = patients
        # A script that changed the weights would pass one patient on to the next.
        self._weights = MappingProxyType({name: _protect(array) for name, array in weights.items()})
        self.failed = 0
        self.error: Optional[str] = None

    def list_gradients(self, gradient: Gradient) -> Iterator[np.ndarray]:
        """A gradient that fails is all zeros."""
        length = sum(self._weights[name].size for name in self._task.tensors)
        return self._list(lambda patient: self._flatten(gradient(self._weights, patient)), lambda _: np.zeros(length))

    def list_predictions(self, predict: Predict) -> Iterator[np.ndarray]:
        """Predictions that fail are NaN."""

        def compute(patient: Patient) -> np.ndarray:
            found = predict(self._weights, patient)
            if isinstance(found, (list, tuple)):  # its items may be tensors
                found = [to_array(value) for value in found]
            return to_array(found).astype(np.float64).reshape(count(patient))

        def count(patient: Patient) -> int:
            return len(patient.rows) * self._task.outputs

        return self._list(compute, lambda patient: np.full(count(patient), np.nan))

    def _list(
        self, compute: Callable[[Patient], np.ndarray], replace: Callable[[Patient], np.ndarray]
    ) -> Iterator[np.ndarray]:
        for patient, place in zip(self._patients, self._task.places):
            _seed(place["seed"])
            try:
                numbers = compute(patient)
                if not np.isfinite(numbers).all():
                    raise ValueError("The result contains NaN or infinity.")
            except Exception as error:  # the end of the script would take all other patients with it
                self._note(error)
                numbers = replace(patient)
            yield numbers

    def _flatten(self, gradient: Mapping[str, Any]) -> np.ndarray:
        parts = [to_array(gradient[name]) for name in self._task.tensors]
        for name, part in zip(self._task.tensors, parts):
            if part.shape != self._weights[name].shape:
                raise ValueError(f"The gradient of {name} has the shape {part.shape}, not {self._weights[name].shape}.")
        return np.concatenate([part.ravel() for part in parts]).astype(np.float64)

    def _note(self, error: Exception) -> None:
        self.failed += 1
        if self.error is None:
            self.error = f"{type(error).__name__}: {error}"[:500]
            # The message may quote a value of the patient, so the log gets only the place.
            place = "".join(traceback.format_tb(error.__traceback__))
            _log.warning("A patient adds nothing, because of a %s at:\n%s", type(error).__name__, place)


def _protect(array: np.ndarray) -> np.ndarray:
    view = array.view()
    view.flags.writeable = False
    return view


def _seed(seed: int) -> None:
    random.seed(seed)
    np.random.seed(seed)
    torch = sys.modules.get("torch")
    if torch is not None:
        # torch.manual_seed takes a millisecond, because it prepares every kind of device.
        torch.default_generator.manual_seed(seed)
        if torch.cuda.is_initialized():
            torch.cuda.manual_seed_all(seed)
