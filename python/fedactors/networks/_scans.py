"""A decoded file, and the grid on which its values lie."""

from __future__ import annotations

import itertools
from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

_MIN_OVERLAP = 0.75  # of the shorter one of a mask and its image, along each axis
_OTHER_COORDINATES = (
    "The coordinates of the mask do not match those of its image. Save the mask with the image's size and affine."
)


class ImageError(ValueError):
    """A file cannot be used. The text is fixed, and holds no value of the file."""

    defect = "Unreadable"  # a FileDefect of the node, which a result can report


class ShapeError(ImageError):
    """A file has other channels or dimensions than the job."""

    defect = "WrongShape"


class AlignmentError(ImageError):
    """A mask or a further image does not fit its row's first image."""

    defect = "Misaligned"


class LabelError(ImageError):
    """A mask has values whose meaning the job does not declare."""

    defect = "UnexpectedLabels"


@dataclass(frozen=True)
class Grid:
    """The geometry of a file. A node keeps it as JSON between two requests.

    :param format: ``picture``, ``dicom`` or ``nifti``.
    :param shape: Depth, height and width, in the order in which the file stores its values.
    :param affine: As in NIfTI, it maps a column, row and slice to millimetres. None if the file has no coordinates.
    :param is_flat: Whether the file has only two axes.
    :param spacing: The voxel sizes of a NIfTI file, which it also has without coordinates.
    """

    format: str
    shape: Sequence[int]
    affine: Sequence[Sequence[float]] | None = None
    is_flat: bool = False
    spacing: Sequence[float] | None = None


@dataclass(frozen=True)
class Scan:
    """The content of a file."""

    values: np.ndarray  # float32: channels, depth, height, width
    grid: Grid
    white: int | None = None  # None if the file's type has no natural scale
    is_colour: bool = False
    is_inverted: bool = False
    is_bilevel: bool = False  # a mask in a format that can only say inside or outside
    is_layered: bool = False  # a mask whose channels each hold labels, because its segments may overlap
    slices: np.ndarray | None = None  # the position of each slice on the grid, if a mask may omit some


def orient(values: np.ndarray, grid: Grid) -> np.ndarray:
    """Returns a view whose depth runs to the head, its height to the back, and its width to the patient's left."""
    if grid.affine is None or (grid.format == "dicom" and grid.is_flat):
        return values
    from nibabel import affines, orientations

    directions = np.array(grid.affine)[:3, :3] * [[-1], [-1], [1]]  # NIfTI counts to the right and to the front
    targets, signs = orientations.io_orientation(affines.from_matvec(directions[::-1, ::-1])).T
    flipped = np.flip(values, tuple(1 + np.flatnonzero(signs < 0)))
    turned = np.moveaxis(flipped, (1, 2, 3), tuple(1 + targets.astype(int)))
    if turned.shape[1] > 1 and 1 in turned.shape[2:]:  # one coronal or sagittal slice has the head at its top
        return np.moveaxis(turned[:, ::-1], turned.shape.index(1, 2), 1)
    return turned


def place(inside: np.ndarray, mask: Scan, image: Grid) -> np.ndarray:
    """Moves the channels of a mask onto its image's grid. Voxels that the mask does not cover are empty.

    Without coordinates, the two files are paired as they are stored, and the result keeps the mask's own size.

    :raises AlignmentError: the mask does not fit the image.
    """
    if mask.grid.affine is None or image.affine is None:
        _check_proportions(inside.shape[1:], image.shape)
        return inside
    # Both sides of this map are in the order depth, height, width.
    to_image = np.linalg.solve(image.affine, mask.grid.affine)[np.ix_([2, 1, 0], [2, 1, 0, 3])]
    steps, origin = to_image[:, :3], to_image[:, 3]
    indices = [np.arange(size) for size in inside.shape[1:]]
    if mask.slices is not None:
        indices[0] = mask.slices
    spacing = np.linalg.norm(np.array(image.affine)[:3, 2::-1], axis=0)
    targets = np.abs(steps * spacing[:, None]).argmax(0)
    drift = np.abs(steps) * [np.ptp(along) for along in indices]
    drift[targets, range(3)] = 0
    if len(set(targets)) < 3 or drift.sum(1).max() > 0.5:
        raise AlignmentError("The mask is rotated against its image. Resample it onto the image's grid.")
    # A default or copied affine does not say where a mask lies, so the mask must then span its whole image.
    is_copied = np.abs(origin).max() < 1e-3
    is_unplaced = mask.slices is None and (is_copied or not np.array(mask.grid.affine)[:3, 3].any())
    for axis, target in enumerate(targets):
        step = steps[target, axis]
        centres = origin[target] + step * indices[axis]
        may_end_early = is_copied and axis == 0 and abs(step - 1) < 1e-3
        if is_unplaced and not may_end_early and not _spans(centres, abs(step), image.shape[target]):
            raise AlignmentError(_OTHER_COORDINATES)
        width = abs(step)
        if axis == 0 and mask.slices is not None and _marks_single_slices(centres, width):
            width = min(width, 1)
        inside = _resample(inside, 1 + axis, centres, width, image.shape[target])
    return np.moveaxis(inside, (1, 2, 3), tuple(1 + targets))


def check_field(other: Grid, first: Grid) -> None:
    """Refuses a volume whose corners are not those of its row's first volume, because both get the same shape.

    Single slices are exempt: a network may take neighbouring slices or separate views.
    """
    if other.affine is None or first.affine is None or 1 in other.shape or 1 in first.shape:
        return
    to_first = np.linalg.solve(first.affine, other.affine)[:3]
    edges = [(-0.5, size - 0.5) for size in other.shape[::-1]]
    corners = np.array(list(itertools.product(*edges, [1]))) @ to_first.T
    expected = np.repeat([np.zeros(3), first.shape[::-1]], 4, axis=0) - 0.5
    # Resampling to another resolution can move an edge by one and a half of the larger voxels.
    tolerance = 1.5 * np.abs(to_first[:, :3]).max(1).clip(min=1)
    if (np.abs(np.sort(corners, axis=0) - expected) > tolerance).any():
        raise AlignmentError("The volume covers another field than its row's first image. Resample it onto that grid.")


def _check_proportions(mask: Sequence[int], image: Sequence[int]) -> None:
    if tuple(mask) == tuple(image):
        return
    # One factor must explain all sizes, apart from rounding. A size that has not changed shows that it is 1.
    sizes = [(own, other) for own, other in zip(mask, image) if (own, other) != (1, 1)]
    lowest = max((own - 1) / other for own, other in sizes)
    highest = min((own + 1) / other for own, other in sizes)
    if lowest >= highest or any(own == other for own, other in sizes):
        raise AlignmentError(
            "The mask has other proportions than its image, and one of the two files has no coordinates. Save the "
            "mask with the image's size and rotation."
        )


def _spans(centres: np.ndarray, width: float, size: int) -> bool:
    """Whether a mask begins and ends with its image along one axis. The arguments are those of ``_resample``."""
    if len(centres) == size == 1:
        return True
    errors = centres.min() - width / 2 + 0.5, centres.max() + width / 2 + 0.5 - size
    return max(map(abs, errors)) <= max(width, 1) / 2 + 1e-3


def _marks_single_slices(centres: np.ndarray, width: float) -> bool:
    """Whether a DICOM mask was drawn on some of its image's slices, which can be thicker than their spacing."""
    is_coarser_series = len(centres) > 2 and np.allclose(np.abs(np.diff(centres)), width, atol=0.05)
    return np.allclose(centres, centres.round(), atol=0.05) and not is_coarser_series


def _resample(inside: np.ndarray, axis: int, centres: np.ndarray, width: float, size: int) -> np.ndarray:
    """Gives each of the image's voxels along one axis the nearest voxel of the mask.

    :param centres: Where the mask's voxels lie, in units of the image's voxels.
    :param width: The distance between two neighbouring voxels of the mask, in the same units.
    """
    start, end = centres.min() - width / 2, centres.max() + width / 2
    overlap = min(end, size - 0.5) - max(start, -0.5)
    reach = max(width, 1) / 2 + 1e-3
    is_outside = (centres < -reach) | (centres > size - 1 + reach)
    # A mask that was saved without its image's header has the same number of voxels, but another spacing.
    has_lost_header = len(centres) == size and abs(np.ptp(centres) - (size - 1)) > 0.5
    if overlap < _MIN_OVERLAP * min(end - start, size) or has_lost_header or inside.compress(is_outside, axis).any():
        raise AlignmentError(_OTHER_COORDINATES)
    order = np.argsort(centres)
    voxels = np.arange(size)
    nearest = order[np.rint(np.interp(voxels, centres[order], np.arange(len(order)))).astype(int)]
    resampled = inside.take(nearest, axis)
    np.moveaxis(resampled, axis, 0)[np.abs(centres[nearest] - voxels) > reach] = False
    return resampled
