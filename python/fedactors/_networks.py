"""Turns a job with a ``torch.nn.Module`` into one that names a network file. docs/research/pytorch.md is the guide."""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Callable, Union

import numpy as np

from ._command import PathLike
from ._extras import optional_imports
from .networks._inputs import Image, Mask
from .safetensors import replaced

Inputs = Union[str, Image, Sequence[Union[str, Image]]]

Describe = Callable[[Mapping[str, Any]], Mapping[str, Any]]
"""Sends a job to ``fedactors notebook terms``, which answers with its terms, its outcome and its classes."""


def read_image(path: PathLike, column: Image | Mask, *, image: PathLike | None = None) -> np.ndarray:
    """Returns the float32 array that a network receives for a file, or for a folder with a DICOM series.

    :param image: For a mask, the path of its row's first image. The mask is then read onto that image's grid, as it is
        at a hospital.
    :raises ValueError: a hospital would skip the row of this file. The message says why.
    """
    from .networks.images import decode_image, decode_mask, read_grid  # a node runs that module as a program

    if column.shape is None:
        raise ValueError("Give the mask its shape, as in fa.Mask('mask', shape=(1, 64, 64)).")
    with optional_imports():
        if isinstance(column, Image):
            return decode_image(_read_files(path), column.shape, column.window)[0]
        grid = None if image is None else read_grid(_read_files(image))
        return decode_mask(_read_files(path), column.shape, column.list_classes(), grid)


def restore_masks(cells: Sequence[Any], grids: Sequence[Any], shape: Sequence[int]) -> Any:
    """Puts each predicted mask onto the grid of its row's first image. A row without a prediction is filled with NaN.

    :param cells: The network's probabilities for each row, as base64.
    :returns: One array if all rows have the same size, or else a list of arrays.
    """
    from .networks._scans import Grid
    from .networks.images import restore

    masks = {
        row: restore(np.frombuffer(base64.b64decode(cell), "<f4").reshape(shape), Grid(**json.loads(grid)))
        for row, (cell, grid) in enumerate(zip(cells, grids))
        if isinstance(grid, str)
    }
    sizes = {mask.shape for mask in masks.values()}
    missing = np.full(next(iter(sizes)) if len(sizes) == 1 else shape, np.nan, np.float32)
    rows = [masks.get(row, missing) for row in range(len(cells))]
    return np.stack(rows) if len(sizes) == 1 else rows


def is_module(model: Any) -> bool:
    """Needs no import of PyTorch."""
    return callable(model) and hasattr(model, "named_parameters")


def outline(target: Any, inputs: Inputs) -> dict[str, Any]:
    """Returns the keys of a job file that name these columns."""
    columns = [one.column if isinstance(one, Image) else one for one in _to_list(inputs)]
    return {"target": target.column if isinstance(target, Mask) else target, "inputs": columns}


def export_job(job: Mapping[str, Any], describe: Describe) -> bytes:
    """Returns the network file of a job whose model is a module."""
    from .networks.export import export

    target = job.get("target")
    inputs = _to_list(job.get("inputs", []))
    if target is None or not inputs:
        raise TypeError("A network needs a target and a list of inputs, and takes no formula.")
    mask = target if isinstance(target, Mask) else None
    section = target if isinstance(target, Mapping) else {"column": target}
    columns = describe(
        {"dictionary": job.get("dictionary"), "variables": job.get("variables"), **select(section["column"], inputs)}
    )
    if "classes" in section:
        columns = {**columns, "outcome": "class", "classes": section["classes"]}
    return export(
        job["model"],
        images=[one for one in inputs if isinstance(one, Image)],
        terms=columns["terms"],
        outcome="mask" if mask else columns["outcome"],
        classes=len(columns["classes"]),
        mask=mask,
        loss=job.get("loss"),
        augment=job.get("augment"),
        trains=job.get("analysis") != "validate",
    )


def select(target: Any, inputs: Inputs) -> dict[str, Any]:
    """As ``outline``, without images and masks."""
    others = [one for one in _to_list(inputs) if not isinstance(one, Image)]
    return {"target": None if isinstance(target, Mask) else target, "inputs": others}


def store(job: Any, describe: Describe, folder: str) -> Any:
    """Exports a job's module into a file below the folder. Any other job stays as it is."""
    if not isinstance(job, Mapping) or not is_module(job.get("model")):
        return job
    content = export_job(job, describe)
    path = Path(folder, "networks", f"{hashlib.sha256(content).hexdigest()[:16]}.safetensors")
    write(path, content)
    keys = {key: value for key, value in job.items() if key not in ("loss", "augment", "environment")}
    model = {"kind": "torch", "file": str(path)}
    if "environment" in job:
        model["environment"] = job["environment"]
    return {**keys, **outline(job["target"], job["inputs"]), "model": model}


def store_planned(plan: Mapping[str, Any], describe: Describe, folder: str) -> Mapping[str, Any]:
    """As ``store``, for each job of a study's plan."""
    jobs = plan.get("jobs")
    if isinstance(jobs, Mapping):
        return {**plan, "jobs": {name: store(job, describe, folder) for name, job in jobs.items()}}
    if isinstance(jobs, (list, tuple)):
        return {**plan, "jobs": [store(job, describe, folder) for job in jobs]}
    return plan


def write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with replaced(path) as file:
        file.write(content)


def _read_files(path: PathLike) -> list[bytes]:
    files = sorted(Path(path).glob("[!.]*")) if Path(path).is_dir() else [Path(path)]
    return [file.read_bytes() for file in files]


def _to_list(inputs: Inputs) -> list[str | Image]:
    return [inputs] if isinstance(inputs, (str, Image)) else list(inputs)
