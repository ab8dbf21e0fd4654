"""Answers a job with noise for patients: one gradient, or one patient's predictions, after the other."""

from __future__ import annotations

import functools
import json
import logging
import random
import sys
import traceback
from pathlib import Path
from types import MappingProxyType
from typing import Any, Callable, Dict, List, Mapping, Optional, Sequence, Union

import numpy as np

from ._layout import to_array

Weights = Mapping[str, np.ndarray]

_log = logging.getLogger("fedactors")


class Patient:
    """One patient. Patients with equal rows are equal, so ``functools.cache`` can keep her tensors for all rounds."""

    data: Path
    """The folder with the files that her rows name. It has no other file, and has hers only during this call."""

    settings: Mapping[str, Any]
    """The job's ``model.settings``."""

    def __init__(
        self, rows: Union[bytes, Sequence[Mapping[str, str]]], data: Path, settings: Optional[Mapping[str, Any]] = None
    ) -> None:
        """:param rows: Her rows, or their JSON."""
        self._json = rows if isinstance(rows, bytes) else json.dumps(rows).encode()
        self.data = data
        self.settings = {} if settings is None else settings

    @functools.cached_property
    def rows(self) -> List[Dict[str, str]]:
        """Her rows, from the name of a column to its text. A missing value is empty."""
        rows: List[Dict[str, str]] = json.loads(self._json)
        return rows

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Patient) and self._json == other._json

    def __hash__(self) -> int:
        return hash(self._json)


Gradient = Callable[[Weights, Patient], Mapping[str, Any]]
Predict = Callable[[Weights, Patient], Any]


class Answers:
    """Computes the numbers of single patients, for one model."""

    def __init__(self, weights: Weights, tensors: Sequence[str]) -> None:
        """:param tensors: The order of the tensors in a gradient."""
        # A script that changed the weights would pass one patient on to the next.
        self._weights = MappingProxyType({name: _protect(array) for name, array in weights.items()})
        self._tensors = tensors

    def differentiate(self, gradient: Gradient, patient: Patient) -> np.ndarray:
        found = gradient(self._weights, patient)
        parts = [to_array(found[name]) for name in self._tensors]
        for name, part in zip(self._tensors, parts):
            if part.shape != self._weights[name].shape:
                raise ValueError(f"The gradient of {name} has the shape {part.shape}, not {self._weights[name].shape}.")
        return _require_finite(np.concatenate([part.ravel() for part in parts]))

    def predict(self, predict: Predict, patient: Patient, count: int) -> np.ndarray:
        """:param count: The numbers in the predictions of all her rows."""
        found = predict(self._weights, patient)
        if isinstance(found, (list, tuple)):  # its items may be tensors
            found = [to_array(value) for value in found]
        return _require_finite(to_array(found).reshape(count))


def describe_failure(error: Exception) -> str:
    """Logs where a patient has failed. Returns the error's text, which may quote one of her values."""
    _log_once(type(error).__name__, "".join(traceback.format_tb(error.__traceback__)))
    return f"{type(error).__name__}: {error}"[:500]


def is_out_of_memory(error: Exception) -> bool:
    """PyTorch has an error of its own for a GPU."""
    return isinstance(error, MemoryError) or type(error).__name__ == "OutOfMemoryError"


def seed(number: int) -> None:
    """Seeds the global generators for one patient."""
    random.seed(number)
    np.random.seed(number)
    torch = sys.modules.get("torch")
    if torch is not None:
        # torch.manual_seed takes a millisecond, because it prepares every kind of device.
        torch.default_generator.manual_seed(number)
        if torch.cuda.is_initialized():
            torch.cuda.manual_seed_all(number)


@functools.lru_cache(None)
def _log_once(kind: str, place: str) -> None:
    _log.warning("A patient adds nothing, because of a %s at:\n%s", kind, place)


def _require_finite(numbers: np.ndarray) -> np.ndarray:
    numbers = numbers.astype("<f8", copy=False)
    if not np.isfinite(numbers).all():
        raise ValueError("The result contains NaN or infinity.")
    return numbers


def _protect(array: np.ndarray) -> np.ndarray:
    view = array.view()
    view.flags.writeable = False
    return view
