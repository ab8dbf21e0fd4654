"""Turns files into a network's images and masks, and its predicted masks back into files.

docs/research/pytorch.md gives the rules. What a row receives depends only on its own files and on the job. A node runs
this module in a process of its own, which never imports PyTorch.
"""

from __future__ import annotations

import gzip
import io
import itertools
import json
import logging
import warnings
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from typing import Any, Optional

import numpy as np

from ._formats import check_size, open_scan
from ._frames import serve
from ._scans import Grid, ImageError, LabelError, Scan, ShapeError, check_field, orient, place

Labels = Optional[Sequence[Sequence[int]]]
"""For each channel of a mask, the values that belong to it."""

_LUMA = np.array([0.299, 0.587, 0.114], np.float32).reshape(3, 1, 1, 1)  # ITU-R BT.601
_DECLARE_LABELS = "Declare the values to segment, as in fa.Mask('mask', labels=[1, 2, 4])."


@contextmanager
def _fixed_errors() -> Iterator[None]:
    try:
        yield
    except (ImageError, ImportError):
        raise
    except Exception as error:  # a decoder can raise anything, and may quote the file
        raise ImageError("The file is damaged or incomplete.") from error


@_fixed_errors()
def decode_image(
    files: Sequence[bytes], shape: Sequence[int], window: Sequence[float] | None = None
) -> tuple[np.ndarray, Grid]:
    """Returns float32 pixels of this shape, from 0 to 1, and the file's own grid."""
    # A window clips the values, so it must come before the stretching.
    scan = open_scan(files, size=shape[-2:] if window is None else None)
    values = _scale(scan, window)
    if scan.is_colour and shape[0] == 1:
        values = (values * _LUMA).sum(0, keepdims=True)
    if len(values) not in (1, shape[0]):
        raise ShapeError("The file has another number of channels than the job.")
    pixels = _resize(orient(values, scan.grid), shape[1:]).clip(0, 1)
    return np.broadcast_to(pixels, shape).copy(), scan.grid


@_fixed_errors()
def read_grid(files: Sequence[bytes]) -> Grid:
    """Returns the grid of an image."""
    return open_scan(files).grid


@_fixed_errors()
def decode_mask(
    files: Sequence[bytes], shape: Sequence[int], labels: Labels = None, image: Grid | None = None
) -> np.ndarray:
    """Returns float32 of this shape, with 1 inside each class and 0 outside.

    :param image: The grid of the mask's image. Default: the mask's own.
    """
    mask = open_scan(files, is_mask=True)
    for grid in (mask.grid, image or mask.grid):
        check_size(grid.shape[1], grid.shape[2], grid.shape[0] * shape[0])
    inside = _split_classes(mask, shape[0], labels)
    if image is not None:
        inside = place(inside, mask, image)
    shares = _resize(orient(inside, image or mask.grid), shape[1:])
    # A lesion smaller than one of the network's pixels keeps one pixel, or its patient would count as healthy.
    for channel in shares:
        if channel.any():
            channel.flat[channel.argmax()] = 1
    # A turned mask keeps its file's memory order, but the node reads the bytes row by row.
    return np.ascontiguousarray(shares >= 0.5, np.float32)


def restore(probabilities: np.ndarray, grid: Grid) -> np.ndarray:
    """Returns a network's output on the grid of its input, with the channels first.

    The other axes are those that nibabel gives for a NIfTI file, and Pillow or pydicom for any other.
    """
    values = _move_to_grid(probabilities, grid)
    if grid.is_flat:
        values = values[:, 0]
    return np.moveaxis(values.T, -1, 0) if grid.format == "nifti" else values


def encode_mask(probabilities: np.ndarray, grid: Grid, labels: Labels = None) -> tuple[bytes, str]:
    """Returns a file with the most probable label of each voxel on the grid of the input, and its extension."""
    is_picture = grid.is_flat and grid.format != "nifti"
    if labels is None and is_picture and len(probabilities) == 1:
        labels = [[255]]  # a viewer would show the label 1 as black
    values = _choose_labels(_move_to_grid(probabilities, grid), labels or _number_channels(len(probabilities)))
    if is_picture:
        import PIL.Image

        file = io.BytesIO()
        PIL.Image.fromarray(values[0]).save(file, "PNG")
        return file.getvalue(), ".png"
    from nibabel.nifti1 import Nifti1Image

    volume = Nifti1Image((values[0] if grid.is_flat else values).T, grid.affine and np.array(grid.affine))
    if grid.affine is None and grid.spacing is not None:
        volume.header.set_zooms(grid.spacing[: volume.ndim])
    return gzip.compress(volume.to_bytes(), mtime=0), ".nii.gz"


def _scale(scan: Scan, window: Sequence[float] | None) -> np.ndarray:
    if window is not None:
        low, high = window
    elif scan.white is not None:
        low, high = 0, scan.white
    else:
        low, high = float(scan.values.min()), float(scan.values.max())
    if high - low > float(np.finfo(np.float32).max):
        raise ImageError("The file has values that are too large.")
    values = scan.values.clip(np.float32(low), np.float32(high))
    values -= low
    values /= (high - low) or 1
    return 1 - values if scan.is_inverted else values


def _number_channels(channels: int) -> list[list[int]]:
    return [[label] for label in range(1, channels + 1)]


def _split_classes(mask: Scan, channels: int, labels: Labels) -> np.ndarray:
    """Returns for each class whether each voxel belongs to it."""
    values = np.rint(mask.values)
    if not values.any() and np.abs(mask.values).max() > 1e-3:
        raise LabelError("The mask's values all round to 0. Save its labels as whole numbers.")
    if mask.is_bilevel:
        if channels > 1 or (labels and not {1, 255} & set(labels[0])):
            raise LabelError("A JPEG or 1-bit mask cannot hold the job's labels. Save the mask as an 8-bit PNG.")
        return values > 0
    if mask.is_colour and (values == values[0]).all():
        values = values[:1]
    if len(values) > 1 and not mask.is_layered:
        if mask.is_colour and channels == 1:
            values = np.tensordot(np.array([65536, 256, 1], np.float32), values, 1)[None]  # one number for each colour
        if labels or len(values) != channels:
            raise LabelError(
                "The mask has colours or channels instead of the job's labels. Save it with one channel or a palette."
            )
        return np.stack([_find_only_label(channel) for channel in values])
    if labels is None and channels == 1:
        return _find_only_label(values).any(0, keepdims=True)
    if labels is None and (values.min() < 0 or values.max() > channels):
        raise LabelError(f"The mask has values other than 0 to {channels}. {_DECLARE_LABELS}")
    return np.stack([np.isin(values, entry).any(0) for entry in labels or _number_channels(channels)])


def _find_only_label(values: np.ndarray) -> np.ndarray:
    inside = values != 0
    if inside.any() and np.ptp(values[inside]) > 0:
        raise LabelError(f"The mask has several values besides 0. {_DECLARE_LABELS}")
    if inside.all() and values.flat[0] not in (1, 255, 65535):
        raise LabelError(f"The mask's background is not 0. {_DECLARE_LABELS}")
    return inside


def _choose_labels(probabilities: np.ndarray, labels: Sequence[Sequence[int]]) -> np.ndarray:
    """Gives each voxel the label whose classes agree best with the prediction. This also inverts nested classes."""
    listed = list(dict.fromkeys(itertools.chain(*labels)))
    background = 255 if 0 in listed else 0
    chosen = np.full(probabilities.shape[1:], background, np.min_scalar_type(max(listed)))
    best = np.zeros(chosen.shape, np.float32)
    for label in listed:
        score = sum(channel - 0.5 for channel, entry in zip(probabilities, labels) if label in entry)
        chosen[score > best] = label
        np.maximum(best, score, out=best)
    return chosen


def _move_to_grid(probabilities: np.ndarray, grid: Grid) -> np.ndarray:
    stored = np.empty((len(probabilities), *grid.shape), np.float32)
    oriented = orient(stored, grid)
    for source, target in zip(probabilities, oriented):
        target[...] = _stretch_volume(source.reshape(-1, *source.shape[-2:]), *target.shape)
    return stored


def _resize(values: np.ndarray, size: Sequence[int]) -> np.ndarray:
    if len(size) == 2 and values.shape[1] > 1:
        raise ShapeError("The file is a volume, but the job's shape has no depth.")
    depth, height, width = (1, *size)[-3:]
    if depth > 1 and values.shape[1] == 1:
        raise ShapeError("The file is a single slice, but the job's shape has a depth.")
    return np.stack([_stretch_volume(channel, depth, height, width).reshape(size) for channel in values])


def _stretch_volume(volume: np.ndarray, depth: int, height: int, width: int) -> np.ndarray:
    if volume.shape == (depth, height, width):
        return volume.astype(np.float32, copy=False)
    slices = np.stack([_stretch(plane, height, width).ravel() for plane in volume])
    return _stretch(slices, depth, height * width).reshape(depth, height, width)


def _stretch(plane: np.ndarray, height: int, width: int) -> np.ndarray:
    import PIL.Image

    picture = PIL.Image.fromarray(np.ascontiguousarray(plane, np.float32))
    return np.asarray(picture.resize((width, height), PIL.Image.Resampling.BILINEAR))


def _answer(request: dict[str, Any], body: bytearray) -> tuple[dict[str, Any], Any]:
    try:
        return _carry_out(request, body)
    except ImageError as error:
        return {"error": str(error), "defect": error.defect}, b""
    except ImportError:
        return {"error": "Python lacks Pillow, nibabel or pydicom 3. Install the extra fedactors[torch]."}, b""


def _carry_out(request: dict[str, Any], body: bytearray) -> tuple[dict[str, Any], Any]:
    if request["type"] == "ping":
        return {}, b""
    shape, labels = request["shape"], request.get("labels")
    grid = Grid(**json.loads(request["grid"])) if request.get("grid") else None
    if request["type"] == "write":
        assert grid is not None
        content, extension = encode_mask(np.frombuffer(body, np.float32).reshape(shape), grid, labels)
        return {"extension": extension}, content
    ends = list(itertools.accumulate(request["sizes"]))
    files = [bytes(memoryview(body)[start:end]) for start, end in zip([0, *ends], ends)]
    if request.get("isMask"):
        return {}, decode_mask(files, shape, labels, grid)
    pixels, own = decode_image(files, shape, request["window"])
    if grid is not None:
        check_field(own, grid)
    return {"grid": json.dumps(asdict(own))}, pixels


if __name__ == "__main__":
    # The warnings of decoders quote the file.
    warnings.simplefilter("ignore")
    logging.disable()
    serve(_answer)
