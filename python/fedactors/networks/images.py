"""Reads PNG, JPEG, DICOM and NIfTI files. An image depends only on its files and on the job.

docs/research/pytorch.md gives the rules. A node runs this module in a process of its own, which never imports PyTorch.
"""

from __future__ import annotations

import gzip
import io
import itertools
import logging
import math
import warnings
from dataclasses import dataclass
from typing import Any, Optional, Sequence

import numpy as np

from ._frames import serve

MAX_PIXELS = 2**26  # of one slice
MAX_VALUES = 2**28  # of all slices and channels
_MAX_HEADER_BYTES = 2**24
_PNG = b"\x89PNG\r\n\x1a\n"
_JPEG = b"\xff\xd8\xff"
_GZIP = b"\x1f\x8b"
_DEFLATED_DICOM = b"1.2.840.10008.1.2.1.99"
_LUMA = np.array([0.299, 0.587, 0.114], np.float32).reshape(3, 1, 1, 1)  # ITU-R BT.601


class ImageError(ValueError):
    """A file cannot be used. The text is fixed, and holds no value of the file."""


@dataclass(frozen=True)
class _Scan:
    values: np.ndarray  # float32: channels, depth, height, width
    white: Optional[int] = None  # None if the file's type has no natural scale
    is_colour: bool = False
    is_inverted: bool = False
    is_lossy: bool = False


def decode(
    files: Sequence[bytes], shape: Sequence[int], window: Optional[Sequence[float]] = None, is_mask: bool = False
) -> np.ndarray:
    """Returns float32 of this shape, from 0 to 1. A mask has only 0 and 1."""
    try:
        scan = _open(files, wants_labels=is_mask and shape[0] > 1)
    except (ImageError, ImportError):
        raise
    except Exception as error:  # a decoder can raise anything, and may quote the file
        raise ImageError("The file is damaged or incomplete.") from error
    if not np.isfinite(scan.values).all():
        raise ImageError("The file has values that are not finite.")
    if is_mask:
        return (_resize(_outline(scan, shape[0]), shape[1:]) >= 0.5).astype(np.float32)
    values = _scale(scan, window)
    if scan.is_colour and shape[0] == 1:
        values = (values * _LUMA).sum(0, keepdims=True)
    if len(values) not in (1, shape[0]):
        raise ImageError("The file has another number of channels than the job.")
    return np.broadcast_to(_resize(values, shape[1:]).clip(0, 1), shape).copy()


def _open(files: Sequence[bytes], wants_labels: bool) -> _Scan:
    if files and all(file[128:132] == b"DICM" for file in files):
        return _read_dicom(files)
    if len(files) != 1:
        raise ImageError("A folder must hold the DICOM files of one series, and nothing else.")
    if files[0].startswith((_PNG, _JPEG)):
        return _read_picture(files[0], wants_labels)
    return _read_nifti(files[0])


def _check_size(height: int, width: int, planes: int) -> None:
    if min(height, width, planes) < 1:
        raise ImageError("The file has no pixels.")
    if height * width > MAX_PIXELS or height * width * planes > MAX_VALUES:
        raise ImageError("The image is too large.")


def _read_picture(file: bytes, wants_labels: bool) -> _Scan:
    from PIL.JpegImagePlugin import JpegImageFile
    from PIL.PngImagePlugin import PngImageFile

    is_jpeg = file.startswith(_JPEG)
    reader = JpegImageFile if is_jpeg else PngImageFile
    picture = reader(io.BytesIO(file))
    _check_size(picture.height, picture.width, 1)
    reader(io.BytesIO(file)).verify()
    white = 65535 if not is_jpeg and file[24] == 16 else 255  # that byte is a PNG's bit depth
    if picture.mode.startswith("I") or (picture.mode == "P" and wants_labels):
        return _Scan(np.asarray(picture, np.float32)[None, None], white)
    is_colour = picture.mode not in ("1", "L", "LA")
    *colours, alpha = np.moveaxis(np.asarray(picture.convert("RGBA" if is_colour else "LA")), -1, 0)
    values = np.array(colours, np.float32)[:, None]
    values *= alpha / np.float32(255) * (white // 255)  # Pillow keeps only the upper byte of 16-bit colours
    return _Scan(values, white, is_colour, is_lossy=is_jpeg)


def _read_nifti(file: bytes) -> _Scan:
    import nibabel

    stream = gzip.open(io.BytesIO(file)) if file.startswith(_GZIP) else io.BytesIO(file)
    start = stream.read(348)
    if b"n+1\0" != start[344:] and b"n+2\0" != start[4:8]:
        raise ImageError("The file is not a PNG, JPEG, DICOM or NIfTI file.")
    kind = nibabel.Nifti2Header if start[4:8] == b"n+2\0" else nibabel.Nifti1Header
    header = kind(start + stream.read(kind.sizeof_hdr - len(start)))
    width, height, depth, *channels = *header.get_data_shape(), 1, 1
    _check_size(height, width, depth * math.prod(channels))
    if header.get_data_offset() > _MAX_HEADER_BYTES:
        raise ImageError("The image is too large.")
    is_colour = header.get_data_dtype().names == ("R", "G", "B")
    if not is_colour and header.get_data_dtype().kind not in "iuf":
        raise ImageError("The file's type of numbers is not supported.")
    stored = header.data_from_fileobj(stream)
    stream.read(_MAX_HEADER_BYTES)  # gzip checks its sum at the end
    if is_colour:
        stored = np.stack([stored[colour] for colour in "RGB"], -1)
    values = stored.reshape(width, height, depth, -1).T.astype(np.float32)
    if header["sform_code"] or header["qform_code"]:
        axes = header.get_best_affine()[:3, 2::-1].T
        values = _orient(values, axes * [-1, -1, 1])  # NIfTI counts to the right and to the front
    return _Scan(values, 255 if stored.dtype == np.uint8 else None, is_colour)


def _read_dicom(files: Sequence[bytes]) -> _Scan:
    import pydicom

    if any(_DEFLATED_DICOM in file for file in files):  # pydicom would inflate it without a limit
        raise ImageError("A deflated DICOM file is not supported.")
    datasets = [pydicom.dcmread(io.BytesIO(file)) for file in files]
    kinds = {(one.get("SeriesInstanceUID"), one.Rows, one.Columns, one.PhotometricInterpretation) for one in datasets}
    if len(kinds) > 1:
        raise ImageError("The folder holds several DICOM series.")
    first = datasets[0]
    _check_size(first.Rows, first.Columns, sum(_count_frames(one) * one.SamplesPerPixel for one in datasets))
    values = np.stack([frame for one in datasets for frame in _read_frames(one)], 1)
    if values.shape[1] > 1:
        values = _arrange(values, datasets)
    interpretation = first.PhotometricInterpretation
    scale = _find_group(first, 0, "PixelValueTransformationSequence")
    is_rescaled = scale.get("RescaleSlope", 1) != 1 or scale.get("RescaleIntercept", 0) != 0
    has_bytes = first.BitsStored == 8 and first.PixelRepresentation == 0 and "ModalityLUTSequence" not in first
    white = 255 if has_bytes and not is_rescaled and interpretation != "PALETTE COLOR" else None
    return _Scan(values, white, is_colour=len(values) == 3, is_inverted=interpretation == "MONOCHROME1")


def _count_frames(dataset: Any) -> int:
    return max(1, int(dataset.get("NumberOfFrames") or 1))


def _read_frames(dataset: Any) -> list[np.ndarray]:
    from pydicom import pixels

    if not pixels.get_decoder(dataset.file_meta.TransferSyntaxUID).is_available:
        raise ImageError("The compression of this DICOM file needs the Python package pylibjpeg or gdcm.")
    frames = []
    for index in range(_count_frames(dataset)):
        frame = pixels.pixel_array(dataset, index=index)
        if dataset.PhotometricInterpretation == "PALETTE COLOR":
            frame = pixels.apply_color_lut(frame, dataset)
        frame = pixels.apply_modality_lut(frame, _find_group(dataset, index, "PixelValueTransformationSequence"))
        frames.append(np.moveaxis(np.atleast_3d(frame), -1, 0).astype(np.float32))
    return frames


def _find_group(dataset: Any, frame: int, name: str) -> Any:
    """An enhanced DICOM file keeps a frame's attributes in functional groups. Any other file has them at its top."""
    own = dataset.get("PerFrameFunctionalGroupsSequence", [])[frame:frame + 1]
    for groups in [*own, *dataset.get("SharedFunctionalGroupsSequence", [])]:
        if name in groups:
            return groups[name][0]
    return dataset


def _arrange(values: np.ndarray, datasets: Sequence[Any]) -> np.ndarray:
    """Sorts slices by their positions, or else by their numbers. The names of files say nothing."""
    if len(datasets) == 1 and "PerFrameFunctionalGroupsSequence" not in datasets[0]:
        return values
    frames = [(one, index) for one in datasets for index in range(_count_frames(one))]
    positions = [_find_group(*frame, "PlanePositionSequence").get("ImagePositionPatient") for frame in frames]
    planes = [_find_group(*frame, "PlaneOrientationSequence").get("ImageOrientationPatient") for frame in frames]
    if not all(positions):
        return values[:, _sort_slices([(one.get("InstanceNumber") or 0) + index for one, index in frames])]
    if not all(planes):
        return values[:, _sort_slices([position[2] for position in positions])]
    if not np.allclose(planes, planes[0], atol=0.01):
        raise ImageError("The slices of the DICOM series are not parallel.")
    along_width, along_height = np.reshape(planes[0], (2, 3))
    normal = np.cross(along_width, along_height)
    order = _sort_slices(np.array(positions) @ normal)
    return _orient(values[:, order], np.array([normal, along_height, along_width]))


def _sort_slices(places: Any) -> np.ndarray:
    gaps = np.diff(np.sort(places))
    if not gaps.max() < 1.5 * gaps.min():
        raise ImageError("The DICOM series lacks a slice, repeats one, or does not give their order.")
    return np.argsort(places)


def _orient(values: np.ndarray, axes: np.ndarray) -> np.ndarray:
    """Turns a volume so that its depth runs to the head, its height to the back, and its width to the left.

    :param axes: The directions of the present depth, height and width, in DICOM's coordinates.
    """
    from nibabel import orientations

    affine = np.eye(4)
    affine[:3, :3] = axes.T[::-1]
    turn = orientations.io_orientation(affine)
    turned = np.stack([orientations.apply_orientation(channel, turn) for channel in values])
    if turned.shape[1] > 1 and 1 in turned.shape[2:]:  # one coronal or sagittal slice has the head at its top
        return turned[:, ::-1].reshape(len(turned), 1, turned.shape[1], -1)
    return turned


def _scale(scan: _Scan, window: Optional[Sequence[float]]) -> np.ndarray:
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


def _outline(scan: _Scan, channels: int) -> np.ndarray:
    values = scan.values
    if scan.is_colour and channels == 1:
        values = values.max(0, keepdims=True)
    if len(values) == channels:
        has_soft_edges = scan.is_lossy or values.max() == scan.white
        return values > (scan.white / 2 if scan.white and has_soft_edges else 0.5)
    if len(values) > 1 or not np.isin(values, range(channels + 1)).all():
        raise ImageError("The mask has neither a channel nor a label for each channel of the job.")
    return np.concatenate([values == label for label in range(1, channels + 1)])


def _resize(values: np.ndarray, size: Sequence[int]) -> np.ndarray:
    if len(size) == 2 and values.shape[1] > 1:
        raise ImageError("The file is a volume, but the job's shape has no depth.")
    depth, height, width = (1, *size)[-3:]
    if depth > 1 and values.shape[1] == 1:
        raise ImageError("The file is a single slice, but the job's shape has a depth.")
    channels = []
    for channel in values:
        slices = np.stack([_stretch(plane, height, width).ravel() for plane in channel])
        channels.append(_stretch(slices, depth, height * width).reshape(size))
    return np.stack(channels)


def _stretch(plane: np.ndarray, height: int, width: int) -> np.ndarray:
    import PIL.Image

    picture = PIL.Image.fromarray(np.ascontiguousarray(plane, np.float32))
    return np.asarray(picture.resize((width, height), PIL.Image.Resampling.BILINEAR))


def _answer(request: dict[str, Any], body: bytearray) -> tuple[dict[str, Any], Any]:
    if request["type"] == "ping":
        return {}, b""
    ends = list(itertools.accumulate(request["sizes"]))
    files = [bytes(memoryview(body)[start:end]) for start, end in zip([0, *ends], ends)]
    try:
        return {}, decode(files, request["shape"], request["window"], request["mask"])
    except ImageError as error:
        return {"error": str(error)}, b""
    except ImportError:
        return {"error": "Python needs the packages pillow, nibabel and pydicom 3 or later."}, b""


if __name__ == "__main__":
    # The warnings of decoders quote the file.
    warnings.simplefilter("ignore")
    logging.disable()
    serve(_answer)
