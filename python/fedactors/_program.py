from __future__ import annotations

import dataclasses
import math
import os
import random
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np

from . import _tests
from ._alone import Alone
from ._layout import Layout, to_array
from ._node import Node
from ._task import Result, Task


class Stopped(Exception):
    """``receive`` was called, but there is no further task."""


class Program:
    """Checks the order of a script's calls, and what it sends."""

    def __init__(self, weights: Mapping[str, Any]) -> None:
        self._layout = Layout(weights)
        _tests.begin(None)
        self._node = _connect(self._layout.split(weights))
        self._ready: Task | None = None  # the script has not received it yet
        self._open: Task | None = None  # the script has not sent its result yet

    def is_running(self) -> bool:
        if self._open is not None:
            raise RuntimeError(f"Round {self._open.round} has no result yet: call fedactors.send(...) first.")
        if self._ready is None:
            task = self._node.next()
            if task is not None:
                weights = self._layout.join(task.weights)
                self._ready = dataclasses.replace(task, weights=weights)
        return self._ready is not None

    def receive(self) -> Task:
        if not self.is_running() or self._ready is None:
            raise Stopped("There is no further task. Call fedactors.receive() only while fedactors.is_running().")
        self._open, self._ready = self._ready, None
        _tests.begin(self._open)
        _seed(self._open.seed)
        return self._open

    def progress(self, done: int, total: int | None) -> None:
        self._node.progress(done, total)

    def send(
        self,
        weights: Mapping[str, Any],
        patients: int,
        loss: Any,
        predictions: Any,
        outcomes: Any,
        metrics: Mapping[str, Any],
        pictures: Mapping[str, bytes],
    ) -> None:
        if self._open is None:
            raise RuntimeError("There is no task to answer: call fedactors.receive() first.")
        if (predictions is None) != (outcomes is None):
            raise ValueError("Send predictions and outcomes together.")
        p, y = (None if values is None else _to_numbers(values) for values in (predictions, outcomes))
        if p is not None and y is not None:
            _check_predictions(p, y)
        measured = {name: _read_metric(name, values) for name, values in metrics.items()}
        if p is not None or measured:
            _tests.check_table(self._open)
        drawn = {str(caption): _check_picture(png) for caption, png in pictures.items()}
        trained = self._layout.split(weights)
        for name, array in trained.items():
            if not np.isfinite(array).all():
                raise ValueError(f"{name} contains NaN or infinity. Perhaps the learning rate is too high.")
        known = None if loss is None or not math.isfinite(loss) else float(loss)  # JSON has no infinity
        self._node.finish(Result(trained, int(patients), known, p, y, measured, drawn))
        self._open = None
        _tests.begin(None)

    def close(self) -> None:
        self._node.close()


def _connect(weights: dict[str, np.ndarray]) -> Node | Alone:
    folder = os.environ.get("FEDACTORS_TRAINER")
    if not folder:
        return Alone(weights)
    return Node(Path(folder))


def _seed(seed: int) -> None:
    """So a task gives the same result in a new process."""
    random.seed(seed)
    np.random.seed(seed)
    if "torch" in sys.modules:
        sys.modules["torch"].manual_seed(seed)


def _check_predictions(predictions: np.ndarray, outcomes: np.ndarray) -> None:
    if predictions.ndim not in (1, 2) or outcomes.ndim not in (1, 2):
        raise ValueError(
            f"Predictions have the shape {predictions.shape}, and outcomes {outcomes.shape}. Send one number for each "
            "held-out row, or one for each class or label. For masks, compute a metric such as Dice."
        )
    if len(predictions) != len(outcomes):
        raise ValueError(f"There are {len(predictions)} predictions but {len(outcomes)} outcomes.")
    if not np.isfinite(outcomes).all():
        raise ValueError("The outcomes contain NaN or infinity.")


def _to_numbers(values: Any) -> np.ndarray:
    if isinstance(values, (list, tuple)):  # its items may be tensors on a GPU
        values = [to_array(value) for value in values]
    return to_array(values).astype(np.float64)


def _read_metric(name: str, values: Any) -> np.ndarray:
    array = _to_numbers(values)
    if array.ndim == 0:
        raise ValueError(
            f"The metric {name} is one number, but a mean does not say for how many patients it stands. Send one "
            "number for each held-out patient, and NaN where the metric is undefined."
        )
    if array.size != len(array):
        raise ValueError(f"The metric {name} has the shape {array.shape}. Send one number for each held-out patient.")
    return array.reshape(-1)


def _check_picture(png: Any) -> bytes:
    if not isinstance(png, bytes) or not png.startswith(b"\x89PNG"):
        raise ValueError("A picture is the content of a PNG file, as bytes.")
    return png
