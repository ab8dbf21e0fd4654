from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Dict, Optional, Tuple, Union

import numpy as np


@dataclass(frozen=True)
class Task:
    """One round of training at this hospital, or one test of a model."""

    weights: Dict[str, np.ndarray]
    """The model to start from, with the names, shapes and types that the script gave to ``init``."""

    data: Path
    """A folder with this task's patients: ``patients.csv``, and the files and folders that its columns name. Read the
    table anew for each task: a task that trains has the validation patients as its held-out rows, and never the
    test patients."""

    round: int
    """Rounds count from 1. In round 0, the script only tests the model, and sends the weights back unchanged."""

    seed: int
    """Seeds the script's random numbers, so that a repeated task gives the same result. Below 2**32."""

    job: str
    """The job's name."""

    settings: Dict[str, Union[bool, int, float, str]]
    """The job's ``model.settings``, with the keys as the job file writes them. Empty if the script runs alone."""

    folder: Path
    """A writable folder for caches, checkpoints and curves. It lasts for all rounds of this job, also across restarts.
    It is temporary if the script runs alone."""

    classes: Tuple[str, ...] = ()
    """The target's classes or labels, in the order of their numbers. Empty for other targets."""

    wants_pictures: bool = False
    """Whether ``send`` passes pictures on. Only a simulation asks for them, once, for its report."""


@dataclass(frozen=True)
class Result:
    """What a script made of a task."""

    weights: Dict[str, np.ndarray]
    patients: int
    loss: Optional[float]
    predictions: Optional[np.ndarray]
    outcomes: Optional[np.ndarray]
    metrics: Dict[str, np.ndarray]
    pictures: Dict[str, bytes]
