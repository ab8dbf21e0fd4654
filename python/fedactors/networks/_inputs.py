"""The columns of files that a network reads."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass


@dataclass(frozen=True)
class Image:
    """A column of PNG, JPEG, TIFF, DICOM or NIfTI files. The network gets pixels from 0 to 1.

    :param shape: Channels first; four numbers for a volume. Each image is resized to it.
    :param window: The values that become 0 and 1, for CT and MRI.
    """

    column: str
    shape: tuple[int, ...]
    window: tuple[float, float] | None = None


@dataclass(frozen=True)
class Mask:
    """A column of segmentation masks, as the target of a network. Each is read onto the grid of its row's first image.

    :param shape: Channels first. Default: one channel for each entry of ``labels``, and the size of the first image.
    :param labels: The values of each channel, as in ``[1, 2, 4]``. An entry can join several, as in ``[[1, 2, 4]]``,
        and every other value is background. Without ``labels``, several channels stand for the values 1, 2, 3 and so
        on, and a mask with one channel may have only one value besides 0.
    :raises ValueError: the labels are not whole numbers from 0 to 65,535, or do not fit the shape.
    """

    column: str
    shape: tuple[int, ...] | None = None
    labels: Sequence[int | Sequence[int]] | None = None

    def __post_init__(self) -> None:
        classes = self.list_classes()
        if classes is None:
            return
        if self.shape is not None and self.shape[0] != len(classes):
            raise ValueError(
                f"The mask's shape has {self.shape[0]} channels, but labels gives {len(classes)}. Each entry of labels "
                "becomes a channel. To join several values in one channel, write labels=[[1, 2]]."
            )
        if len({frozenset(entry) for entry in classes}) < len(classes):
            raise ValueError("Two entries of labels are the same. List each class once.")
        if classes != [[0]] and any(0 in entry for entry in classes):
            raise ValueError("The background needs no channel. Leave 0 out of labels.")

    def list_classes(self) -> list[list[int]] | None:
        """Returns the values of each channel, or None if the mask declares no labels."""
        if self.labels is None:
            return None
        classes = [list(entry) if isinstance(entry, Iterable) else [entry] for entry in _to_entries(self.labels)]
        if not classes or not all(entry and all(value in range(2**16) for value in entry) for entry in classes):
            raise ValueError("labels must list whole numbers from 0 to 65535, as in [1, 2, 4] or [[1, 2, 4], [4]].")
        return [list(dict.fromkeys(map(int, entry))) for entry in classes]

    def count_channels(self) -> int:
        """Returns the number of classes."""
        return self.shape[0] if self.shape else len(self.list_classes() or [[1]])


def _to_entries(labels: object) -> list:
    return list(labels) if isinstance(labels, Iterable) and not isinstance(labels, (Mapping, Set)) else []
