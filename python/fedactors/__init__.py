"""A training script joins a federation with three calls::

    import fedactors as fa
    from fedactors.torch import from_torch, to_torch

    fa.init(from_torch(model.state_dict()))
    while fa.is_running():
        task = fa.receive()
        model.load_state_dict(to_torch(task.weights))
        loss = train(model, task.data)
        fa.send(from_torch(model.state_dict()), patients=812, loss=loss)

Without a node, the script runs a single round locally. See docs/research/scripts.md in the FedActors guide.

For analyses, the API resembles statsmodels (see docs/research/python-and-r.md)::

    study = fa.simulation(frame, hospital="centre")      # or, in a federation: fa.study("heparin")
    study.glm("died ~ arm + age", family="binomial").summary()
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from operator import length_hint
from typing import Any, TypeVar

from . import safetensors, torch
from ._command import JobError, unlock
from ._networks import read_image
from ._program import Program, Stopped
from ._results import AdaptedModel, JobWarning, Report, Result
from ._studies import (
    Profile,
    Simulation,
    Study,
    amend,
    datasets,
    dictionary,
    dossier,
    mock,
    profile,
    propose,
    simulation,
    study,
    terms,
    write_network,
    write_study,
)
from ._task import Task
from ._version import VERSION as __version__
from .networks._inputs import Image, Mask

__all__ = [
    "__version__",
    # For networks.
    "Image",
    "Mask",
    "read_image",
    "terms",
    "write_network",
    # For researchers.
    "AdaptedModel",
    "JobError",
    "JobWarning",
    "Profile",
    "Report",
    "Result",
    "Simulation",
    "Study",
    "amend",
    "datasets",
    "dictionary",
    "dossier",
    "mock",
    "profile",
    "propose",
    "simulation",
    "study",
    "unlock",
    "write_study",
    # For training scripts.
    "Stopped",
    "Task",
    "init",
    "is_running",
    "progress",
    "receive",
    "safetensors",
    "send",
    "steps",
    "torch",
]

_program: Program | None = None
_Batch = TypeVar("_Batch")


def init(weights: Mapping[str, Any]) -> None:
    """Initialises the script. Call it once, before the training loop.

    :param weights: The model's initial weights: name -> NumPy array or PyTorch tensor. In a federation, the job's start
        weights replace the values; names, shapes and types stay. Integer tensors never leave the hospital.
    """
    global _program
    if _program is not None:
        _program.close()
        _program = None
    _program = Program(weights)


def is_running() -> bool:
    """Waits for the next task. Returns False when no tasks remain."""
    return _begun().is_running()


def receive() -> Task:
    """Returns the next task, waiting for it if necessary.

    It seeds the global generators of Python, NumPy and PyTorch with ``task.seed``.

    :raises Stopped: there is no further task.
    """
    return _begun().receive()


def send(
    weights: Mapping[str, Any],
    patients: int,
    loss: float | None = None,
    predictions: Any = None,
    outcomes: Any = None,
    metrics: Mapping[str, Any] | None = None,
    pictures: Mapping[str, bytes] | None = None,
) -> None:
    """Sends the task's result to the node. Predictions and metrics are used only in round 0, the evaluation round.

    :param weights: The trained weights, with the names and shapes that ``init`` had.
    :param patients: The number of patients the script trained on.
    :param loss: The mean training loss.
    :param predictions: In round 0, what the *received* model predicts for each row with ``held_out`` = 1: the
        probability of yes, a number in the target's unit, or one probability for each of ``task.classes``. NaN
        excludes the patient from the evaluation.
    :param outcomes: The true outcomes for the same rows: 0 or 1, a number, the index of the class, or 0 or 1 for each
        label.
    :param metrics: Name -> one value for each held-out patient, for the *received* model. NaN leaves a patient out.
        Only the metrics that the job declares leave the hospital.
    :param pictures: Caption -> the content of a PNG file. They are ignored unless ``task.wants_pictures``.
    :raises ValueError: a name or a shape is wrong, or a weight or an outcome is not finite. The task stays open.
    """
    _begun().send(weights, patients, loss, predictions, outcomes, metrics or {}, pictures or {})


def progress(done: int, total: int | None = None) -> None:
    """Tells the hospital's node how many steps of this task are done. The hub does not see this."""
    if _program is not None:
        _program.progress(done, total)


def steps(batches: Iterable[_Batch], epoch: int = 0, epochs: int = 1) -> Iterator[_Batch]:
    """Yields the batches, and reports progress after each::

    for epoch in range(5):
        for images, labels in fa.steps(loader, epoch, epochs=5):
    """
    length = length_hint(batches)
    for done, batch in enumerate(batches, 1):
        yield batch
        progress(epoch * length + done, epochs * length or None)


def _begun() -> Program:
    if _program is None:
        raise RuntimeError("Call fedactors.init(weights) first.")
    return _program
