"""The columns of files that a network reads."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Optional, Tuple


@dataclass(frozen=True)
class Image:
    """A column of PNG, JPEG, DICOM or NIfTI files. The network gets pixels from 0 to 1.

    :param shape: Channels first; four numbers for a volume. Each image is resized to it.
    :param window: The values that become 0 and 1, for CT and MRI.
    """

    column: str
    shape: Tuple[int, ...]
    window: Optional[Tuple[float, float]] = None


@dataclass(frozen=True)
class Mask:
    """A column of segmentation masks, as the target of a network.

    :param shape: Default: one channel, and the size of the first image.
    """

    column: str
    shape: Optional[Tuple[int, ...]] = None
