"""Opens PNG, JPEG, TIFF, DICOM and NIfTI files. The content decides the format."""

from __future__ import annotations

import gzip
import io
import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from ._scans import Grid, ImageError, LabelError, Scan, ShapeError

MAX_PIXELS = 2**26  # of one slice
MAX_VALUES = 2**28  # of all slices and channels
_MAX_HEADER_BYTES = 2**24
_PNG = b"\x89PNG\r\n\x1a\n"
_JPEG = b"\xff\xd8\xff"
_TIFF = (b"II*\0", b"MM\0*", b"II+\0")  # the last one is BigTIFF
_GZIP = b"\x1f\x8b"
_DEFLATED_DICOM = b"1.2.840.10008.1.2.1.99"
_DICOM_TO_NIFTI = np.diag([-1, -1, 1, 1])  # NIfTI counts to the right and to the front
_UNSIGNED, _SIGNED, _FLOAT = 1, 2, 3  # TIFF's sample formats
_TIFF_SAMPLES = {(_UNSIGNED, 1), (_UNSIGNED, 8), (_UNSIGNED, 16), (_SIGNED, 16), (_SIGNED, 32), (_FLOAT, 32)}
_YCBCR = 6  # one of TIFF's colour spaces
_TIFF_DEPTH = 32997  # the tag of a volume within one page
_UNSUPPORTED_TIFF = (
    "The TIFF file is damaged, or its type of pixels is not supported. Save it without compression, as RGB or as "
    "greyscale with 8 bits, 16 bits or float32."
)


def open_scan(files: Sequence[bytes], is_mask: bool = False, size: Sequence[int] | None = None) -> Scan:
    """Decodes one file, or the files of one DICOM series. A mask keeps its stored labels.

    :param size: A height and width to which a JPEG is stretched at once, which is much faster. Its grid is unchanged.
    """
    if files and all(file[128:132] == b"DICM" for file in files):
        scan = _read_dicom(files, is_mask)
    elif len(files) != 1:
        raise ImageError("A folder must hold the DICOM files of one series, and nothing else.")
    elif files[0].startswith((_PNG, _JPEG)):
        scan = _read_picture(files[0], is_mask, size)
    elif files[0].startswith(_TIFF):
        scan = _read_tiff(files[0], is_mask)
    else:
        scan = _read_nifti(files[0])
    if not np.isfinite(scan.values).all() or not np.isfinite(scan.grid.affine or 0).all():
        raise ImageError("The file has values that are not finite.")
    return scan


def check_size(height: int, width: int, planes: int) -> None:
    if min(height, width, planes) < 1:
        raise ImageError("The file has no pixels.")
    if height * width > MAX_PIXELS:
        raise ImageError(f"The image is too large: a slice can have {MAX_PIXELS:,} pixels. Shrink it or cut it up.")
    if height * width * planes > MAX_VALUES:
        raise ImageError(f"The image is too large: it can have {MAX_VALUES:,} values. Shrink it or cut it up.")


def _read_picture(file: bytes, is_mask: bool, size: Sequence[int] | None) -> Scan:
    from PIL.JpegImagePlugin import JpegImageFile
    from PIL.PngImagePlugin import PngImageFile

    is_jpeg = file.startswith(_JPEG)
    reader = JpegImageFile if is_jpeg else PngImageFile
    picture = reader(io.BytesIO(file))
    check_size(picture.height, picture.width, 1)
    reader(io.BytesIO(file)).verify()
    if is_jpeg and size is not None:
        return _read_stretched(picture, *size)
    return _read_pixels(picture, 8 if is_jpeg else file[24], is_mask, is_jpeg)


def _read_stretched(picture: Any, height: int, width: int) -> Scan:
    from PIL import Image, ImageOps

    picture = ImageOps.exif_transpose(picture)
    grid = Grid("picture", (1, picture.height, picture.width), is_flat=True)
    channels = (picture.convert("RGB") if picture.mode == "CMYK" else picture).split()
    # Stretching the bytes would round them, so a JPEG would differ from a PNG with the same pixels.
    planes = [channel.convert("F").resize((width, height), Image.Resampling.BILINEAR) for channel in channels]
    return Scan(np.stack(planes)[:, None], grid, white=255, is_colour=len(planes) > 1)


def _read_tiff(file: bytes, is_mask: bool) -> Scan:
    from PIL import TiffImagePlugin as tiff

    try:
        picture = tiff.TiffImageFile(io.BytesIO(file))
    except SyntaxError as error:
        raise ImageError(_UNSUPPORTED_TIFF) from error
    tags = picture.tag_v2
    check_size(picture.height, picture.width, 1)
    check_size(tags.get(tiff.TILELENGTH, 1), tags.get(tiff.TILEWIDTH, 1), 1)
    # Pages can be slices, channels, times or thumbnails.
    if picture.is_animated or tags.get(_TIFF_DEPTH, 1) > 1:  # type: ignore[has-type]
        raise ShapeError("The TIFF file has several pages. Save a volume as NIfTI, and a picture as a single page.")
    bits = tags.get(tiff.BITSPERSAMPLE, [1])[0]
    kind = tags.get(tiff.SAMPLEFORMAT, [_UNSIGNED])[0]
    is_known = picture.mode == "P" or (kind, bits) in _TIFF_SAMPLES
    # Pillow misreads the next three kinds, and drops extra channels that are not marked as transparency.
    has_wide_planes = bits > 8 and tags.get(tiff.PLANAR_CONFIGURATION) == 2
    is_swapped_twice = kind != _UNSIGNED and file.startswith(b"MM") and picture.info["compression"] != "raw"
    is_raw_ycbcr = tags.get(tiff.PHOTOMETRIC_INTERPRETATION) == _YCBCR and picture.info["compression"] == "raw"
    if not is_known or has_wide_planes or is_swapped_twice or is_raw_ycbcr or 0 in tags.get(tiff.EXTRASAMPLES, []):
        raise ImageError(_UNSUPPORTED_TIFF)
    is_zero_white = tags.get(tiff.PHOTOMETRIC_INTERPRETATION, 0) == 0
    if is_mask and (is_zero_white or "jpeg" in picture.info["compression"]):
        raise LabelError("The TIFF mask shows 0 as white, or has lossy compression. Save its labels as PNG instead.")
    scan = _read_pixels(picture, bits, is_mask)
    # Pillow itself inverts up to 8 bits.
    return replace(scan, white=scan.white if kind == _UNSIGNED else None, is_inverted=is_zero_white and bits > 8)


def _read_pixels(picture: Any, bits: int, is_mask: bool, is_jpeg: bool = False) -> Scan:
    from PIL import ImageOps

    picture = ImageOps.exif_transpose(picture)
    grid = Grid("picture", (1, picture.height, picture.width), is_flat=True)
    white = 65535 if bits == 16 else 255
    if picture.mode.startswith(("I", "F")) or (is_mask and picture.mode == "P"):
        return Scan(np.asarray(picture, np.float32)[None, None], grid, white)
    is_colour = picture.mode not in ("1", "L", "LA")
    *colours, alpha = np.moveaxis(np.asarray(picture.convert("RGBA" if is_colour else "LA")), -1, 0)
    values = np.array(colours, np.float32)[:, None]
    if not is_mask:
        values *= alpha / np.float32(255) * (white // 255)  # Pillow keeps only the upper byte of 16-bit colours
        return Scan(values, grid, white, is_colour)
    values *= alpha > 0
    if is_jpeg:
        if 0 < values.max() < 192:
            raise LabelError("A JPEG mask must be white on black. Save labels as PNG instead.")
        return Scan((values.max(0, keepdims=True) >= 128).astype(np.float32), grid, is_bilevel=True)
    if bits == 16 or (not values.any() and alpha.min() < alpha.max()):
        raise LabelError("The mask has 16-bit colours, or only transparency. Save its labels as a greyscale PNG.")
    values /= 255 // (2**bits - 1)  # Pillow stretches fewer than 8 bits to the full range
    return Scan(values, grid, is_colour=is_colour, is_bilevel=bits == 1)


def _read_nifti(file: bytes) -> Scan:
    from nibabel.nifti1 import Nifti1Header
    from nibabel.nifti2 import Nifti2Header

    stream = gzip.GzipFile(fileobj=io.BytesIO(file)) if file.startswith(_GZIP) else io.BytesIO(file)
    start = stream.read(348)
    if start[344:] != b"n+1\0" and start[4:8] != b"n+2\0":
        raise ImageError("The file is not a PNG, JPEG, TIFF, DICOM or NIfTI file.")
    kind = Nifti2Header if start[4:8] == b"n+2\0" else Nifti1Header
    header = kind(start + stream.read(kind.sizeof_hdr - len(start)))
    width, height, depth, *channels = header.get_data_shape() + (1, 1)
    check_size(height, width, depth * math.prod(channels))
    if header.get_data_offset() > _MAX_HEADER_BYTES:
        raise ImageError(f"The NIfTI header is too large: it can have {_MAX_HEADER_BYTES >> 20} MiB.")
    is_colour = header.get_data_dtype().names == ("R", "G", "B")
    if not is_colour and header.get_data_dtype().kind not in "iuf":
        raise ImageError("The file's type of numbers is not supported.")
    stored = header.data_from_fileobj(stream)
    stream.read(_MAX_HEADER_BYTES)  # gzip checks its sum at the end
    if is_colour:
        stored = np.stack([stored[colour] for colour in "RGB"], -1)
    values = stored.reshape(width, height, depth, -1).T.astype(np.float32)
    affine = header.get_best_affine().tolist() if header["sform_code"] or header["qform_code"] else None
    spacing = np.nan_to_num(np.abs(header["pixdim"][1:4]), nan=1, posinf=1).tolist()
    grid = Grid("nifti", values.shape[1:], affine, is_flat=len(header.get_data_shape()) < 3, spacing=spacing)
    return Scan(values, grid, 255 if stored.dtype == np.uint8 else None, is_colour)


def _read_dicom(files: Sequence[bytes], is_mask: bool) -> Scan:
    import pydicom

    if any(_DEFLATED_DICOM in file for file in files):  # pydicom would inflate it without a limit
        raise ImageError("A deflated DICOM file is not supported.")
    datasets = [pydicom.dcmread(io.BytesIO(file)) for file in files]
    kinds = {(one.get("SeriesInstanceUID"), one.Rows, one.Columns, one.PhotometricInterpretation) for one in datasets}
    if len(kinds) > 1:
        raise ImageError("The folder holds several DICOM series.")
    first = datasets[0]
    check_size(first.Rows, first.Columns, sum(_count_frames(one) * one.SamplesPerPixel for one in datasets))
    values = np.stack([frame for one in datasets for frame in _read_frames(one, is_mask)], 1)
    scan = _arrange(values, _Frames(datasets), is_mask)
    interpretation = first.PhotometricInterpretation
    scale = _find_group(first, 0, "PixelValueTransformationSequence")
    is_rescaled = scale.get("RescaleSlope", 1) != 1 or scale.get("RescaleIntercept", 0) != 0
    has_bytes = first.BitsStored == 8 and first.PixelRepresentation == 0 and "ModalityLUTSequence" not in first
    white = 255 if has_bytes and not is_rescaled and interpretation != "PALETTE COLOR" else None
    return replace(scan, white=white, is_colour=len(values) == 3, is_inverted=interpretation == "MONOCHROME1")


def _count_frames(dataset: Any) -> int:
    return max(1, int(dataset.get("NumberOfFrames") or 1))


def _read_frames(dataset: Any, is_mask: bool) -> list[np.ndarray]:
    from pydicom import pixels, uid

    syntax = dataset.file_meta.TransferSyntaxUID
    decoder = pixels.get_decoder(syntax)
    is_beyond_pillow = syntax == uid.JPEGExtended12Bit and dataset.BitsStored > 8
    if not decoder.is_available or (is_beyond_pillow and "pylibjpeg" not in decoder.available_plugins):
        raise ImageError(
            "The compression of this DICOM file needs the Python packages pylibjpeg, pylibjpeg-libjpeg and "
            "pylibjpeg-openjpeg."
        )
    frames = []
    for index in range(_count_frames(dataset)):
        frame = pixels.pixel_array(dataset, index=index)
        if dataset.PhotometricInterpretation == "PALETTE COLOR" and not is_mask:
            frame = pixels.apply_color_lut(frame, dataset)
        scale = _find_group(dataset, index, "PixelValueTransformationSequence")
        # A mask that has only inherited its CT scan's intercept still stores its background as 0.
        if not (is_mask and scale.get("RescaleIntercept") and frame.min() == 0):
            frame = pixels.apply_modality_lut(frame, scale)
        frames.append(np.moveaxis(np.atleast_3d(frame), -1, 0).astype(np.float32))
    return frames


def _find_group(dataset: Any, frame: int, name: str) -> Any:
    """An enhanced DICOM file keeps a frame's attributes in functional groups. Any other file has them at its top."""
    own = dataset.get("PerFrameFunctionalGroupsSequence", [])[frame : frame + 1]
    for groups in [*own, *dataset.get("SharedFunctionalGroupsSequence", [])]:
        if groups.get(name):
            return groups[name][0]
    return dataset


class _Frames:
    """The attributes of all frames of a DICOM series, in the order of its files."""

    def __init__(self, datasets: Sequence[Any]) -> None:
        frames = [(one, index) for one in datasets for index in range(_count_frames(one))]

        def read(group: str, name: str) -> np.ndarray | None:
            found = [_find_group(*frame, group).get(name) for frame in frames]
            return np.array(found, float) if all(found) else None

        self.is_one_file = len(datasets) == 1
        self.numbers = np.array([(one.get("InstanceNumber") or 0) + index for one, index in frames], float)
        self.positions = read("PlanePositionSequence", "ImagePositionPatient")
        if any(index > 0 and "PerFrameFunctionalGroupsSequence" not in one for one, index in frames):
            self.positions = None  # an older multi-frame file has one position for all its frames
        self.planes = read("PlaneOrientationSequence", "ImageOrientationPatient")
        self.segments = read("SegmentIdentificationSequence", "ReferencedSegmentNumber")
        measures = _find_group(datasets[0], 0, "PixelMeasuresSequence")
        self.pixel_spacing = np.array(measures.get("PixelSpacing") or [1, 1], float)
        self.thickness = abs(float(measures.get("SpacingBetweenSlices") or measures.get("SliceThickness") or 1e-3))


def _arrange(values: np.ndarray, frames: _Frames, is_mask: bool) -> Scan:
    """Sorts slices by their positions, or else by their numbers. The names of files say nothing."""
    has_coordinates = frames.positions is not None and frames.planes is not None
    if has_coordinates:
        assert frames.positions is not None and frames.planes is not None
        if not np.allclose(frames.planes, frames.planes[0], atol=0.01):
            raise ImageError("The slices of the DICOM series are not parallel.")
        along_width, along_height = frames.planes[0].reshape(2, 3)
        normal = np.cross(along_width, along_height)
        if frames.is_one_file and (frames.positions[-1] - frames.positions[0]) @ normal < 0:
            normal = -normal  # a predicted mask then has the file's own order of frames
        heights = frames.positions @ normal
    else:
        heights = frames.numbers if frames.positions is None else frames.positions[:, 2]
    levels, firsts, slices = np.unique(heights.round(3), return_index=True, return_inverse=True)
    is_layered = is_mask and frames.segments is not None
    may_omit_slices = is_mask and has_coordinates
    if (len(levels) < len(heights) and not is_layered) or not (may_omit_slices or _is_evenly_spaced(levels)):
        raise ImageError("The DICOM series lacks a slice, repeats one, or does not give their order.")
    segments = frames.segments if is_layered else None
    values = values[:, firsts] if segments is None else _stack_segments(values[0], segments, slices)
    grid = Grid("dicom", values.shape[1:], is_flat=len(levels) == 1)
    if not has_coordinates:
        return Scan(values, grid, is_layered=is_layered)

    assert frames.positions is not None
    origin, last = frames.positions[firsts[[0, -1]]]
    span = levels[-1] - levels[0]
    along_depth = (last - origin) / span if span else normal  # a tilted gantry shifts each slice within its plane
    step = span / (len(levels) - 1) if span and not is_mask else np.diff(levels).min(initial=frames.thickness)
    affine = np.eye(4)
    row_spacing, column_spacing = frames.pixel_spacing
    affine[:3] = np.transpose([along_width * column_spacing, along_height * row_spacing, along_depth * step, origin])
    grid = replace(grid, affine=(_DICOM_TO_NIFTI @ affine).tolist())
    return Scan(values, grid, is_layered=is_layered, slices=(levels - levels[0]) / step if is_mask else None)


def _is_evenly_spaced(levels: np.ndarray) -> bool:
    if len(levels) < 3:
        return True
    gaps = np.diff(levels)
    drift = np.abs(levels - np.linspace(levels[0], levels[-1], len(levels)))
    return bool(gaps.max() < 1.5 * gaps.min() and drift.max() < gaps.mean() / 2)


def _stack_segments(frames: np.ndarray, segments: np.ndarray, slices: np.ndarray) -> np.ndarray:
    """Gives each segment of a DICOM segmentation its own layer, with the segment's number as the label."""
    if ((frames > 0) & (frames < frames.max())).any():
        raise LabelError("The DICOM segmentation holds fractions. Save it as a binary segmentation.")
    numbers, layers = np.unique(segments, return_inverse=True)
    check_size(frames.shape[1], frames.shape[2], len(numbers) * (slices.max() + 1))
    stacked = np.zeros((len(numbers), slices.max() + 1, *frames.shape[1:]), np.float32)
    for frame, layer, index in zip(frames, layers, slices):
        stacked[layer, index][frame > 0] = numbers[layer]
    return stacked
