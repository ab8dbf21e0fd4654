from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

import numpy as np


@dataclass(frozen=True)
class Task:
    """One round of training at this hospital, or one evaluation of a model."""

    weights: dict[str, np.ndarray]
    """The model to start from, with the names, shapes and types that the script gave to ``init``."""

    data: Path
    """A folder with this task's patients: ``patients.csv``, and the files and folders that its columns name. Reload the
    table for every task, because the held-out rows of a training task are the validation patients, never the test
    patients.
    """

    round: int
    """Rounds count from 1. In round 0, the script only evaluates the model and sends the weights back unchanged."""

    seed: int
    """Seeds the script's random numbers, so that a repeated task gives the same result. Below 2**32."""

    job: str
    """The job's name."""

    settings: dict[str, bool | int | float | str]
    """The job's ``model.settings``, with the keys as the job file writes them. Empty if the script runs alone."""

    folder: Path
    """A writable folder for caches, checkpoints and curves. It lasts for all rounds of this job, also across restarts.
    It is temporary if the script runs alone."""

    classes: tuple[str, ...] = ()
    """The target's classes or labels, in the order of their numbers. Empty for other targets."""

    wants_pictures: bool = False
    """Whether ``send`` passes pictures on. Only a simulation asks for them, once, for ``patient-data.html``."""


@dataclass(frozen=True)
class Result:
    """A script's output for one task."""

    weights: dict[str, np.ndarray]
    patients: int
    loss: float | None
    predictions: np.ndarray | None
    outcomes: np.ndarray | None
    metrics: dict[str, np.ndarray]
    pictures: dict[str, bytes]
