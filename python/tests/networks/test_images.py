"""Needs Pillow, pydicom and nibabel."""

import gzip
import io
import json
import struct
import subprocess
import sys
import tempfile
import unittest
import warnings
from pathlib import Path

import nibabel
import numpy as np
import PIL.Image
import pydicom
from numpy.testing import assert_allclose, assert_array_equal

sys.path.insert(0, str(Path(__file__).parents[2]))

from fedactors import Image, read_image
from fedactors.networks.images import ImageError, decode_image, decode_mask

GREY = (np.arange(48).reshape(6, 8) * 5).astype(np.uint8)
RED = np.stack([GREY, 0 * GREY, 0 * GREY], -1)
VOLUME = np.arange(192).reshape(4, 6, 8).astype(np.int16)


def decode(files, shape, window=None):
    return decode_image(files, shape, window)[0]


def write_picture(values, kind="PNG", mode=None):
    file = io.BytesIO()
    picture = PIL.Image.fromarray(values)
    (picture.convert(mode) if mode else picture).save(file, kind, quality=95)
    return file.getvalue()


def write_tiff(values, mode=None, **options):
    file = io.BytesIO()
    picture = PIL.Image.fromarray(values)
    (picture.convert(mode) if mode else picture).save(file, "TIFF", **options)
    return file.getvalue()


def change_tag(file, tag, old, new):
    """Changes a TIFF tag that holds one short number, and nothing else."""
    entry = struct.Struct(">HHIH" if file.startswith(b"MM") else "<HHIH")
    return file.replace(entry.pack(tag, 3, 1, old), entry.pack(tag, 3, 1, new), 1)


def write_dicom(values, interpretation="MONOCHROME2", syntax=None, **attributes):
    dataset = pydicom.Dataset()
    dataset.SOPClassUID = pydicom.uid.SecondaryCaptureImageStorage
    dataset.set_pixel_data(np.ascontiguousarray(values), interpretation, 8 * values.itemsize)
    dataset.update(attributes)
    if syntax == pydicom.uid.RLELossless:
        dataset.compress(syntax)
    elif syntax:
        dataset.file_meta.TransferSyntaxUID = syntax
    file = io.BytesIO()
    dataset.save_as(file, enforce_file_format=True)
    return file.getvalue()


def write_series(order):
    axial = [1, 0, 0, 0, 1, 0]
    return [write_dicom(VOLUME[z], ImagePositionPatient=[0, 0, 3 * z], ImageOrientationPatient=axial) for z in order]


def write_nifti(values, directions=(-1, -1, 1), kind=nibabel.Nifti1Image):
    return kind(values.T, np.diag([*directions, 1.0])).to_bytes()


FORMATS = {
    "PNG": write_picture(GREY),
    "16 bits": write_picture(GREY.astype(np.uint16) * 257),
    "palette": write_picture(GREY, mode="P"),
    "alpha": write_picture(np.stack([np.full_like(GREY, 255), GREY], -1)),
    "RGB": write_picture(GREY, mode="RGB"),
    "JPEG": write_picture(GREY, "JPEG"),
    "CMYK": write_picture(GREY, "JPEG", "CMYK"),
    "TIFF": write_tiff(GREY),
    "BigTIFF": write_tiff(GREY, big_tiff=True),
    "RGB TIFF": write_tiff(GREY, "RGB"),
    "palette TIFF": write_tiff(GREY, "P"),
    "16-bit TIFF": write_tiff(GREY.astype(np.uint16) * 257),
    "big-endian TIFF": write_tiff((GREY.astype(np.uint16) * 257).astype(">u2")),
    "rotated TIFF": write_tiff(np.rot90(GREY), tiffinfo={274: 6}),
    "TIFF with white 0": change_tag(write_tiff(255 - GREY), 262, 1, 0),
    "16-bit TIFF with white 0": change_tag(write_tiff((255 - GREY).astype(np.uint16) * 257), 262, 1, 0),
    "DICOM": write_dicom(GREY),
    "implicit DICOM": write_dicom(GREY, syntax=pydicom.uid.ImplicitVRLittleEndian),
    "MONOCHROME1": write_dicom(255 - GREY, "MONOCHROME1"),
    "NIfTI": write_nifti(GREY),
    "NIfTI-2": write_nifti(GREY, kind=nibabel.Nifti2Image),
    "gzip": gzip.compress(write_nifti(GREY[::-1, ::-1], (1, 1, 1))),
}


class ImageTests(unittest.TestCase):
    def test_all_formats_give_the_same_pixels(self):
        for name, file in FORMATS.items():
            for channels in (1, 3):
                with self.subTest(name):
                    assert_allclose(decode([file], (channels, 6, 8)), [GREY / 255] * channels, atol=0.01)

    def test_a_stretched_jpeg_gives_the_same_values_as_a_png_with_its_pixels(self):
        noise = np.random.default_rng(1).integers(0, 256, (60, 90, 3), np.uint8)
        for mode in ("RGB", "L", "CMYK"):
            jpeg = write_picture(noise, "JPEG", mode)
            png = write_picture(np.asarray(PIL.Image.open(io.BytesIO(jpeg)).convert("RGB")))
            for shape, window in [((3, 7, 11), None), ((1, 80, 20), None), ((3, 7, 11), (100, 150))]:
                with self.subTest(mode=mode, shape=shape, window=window):
                    assert_allclose(decode([jpeg], shape, window), decode([png], shape, window), atol=1e-5)

    def test_a_truncated_file_is_an_error(self):
        self.enterContext(warnings.catch_warnings(action="ignore"))
        for name, file in FORMATS.items():
            for length in (0, len(file) // 2, len(file) - 6):
                with self.subTest(name, length=length):
                    self.assertRaises(ImageError, decode, [file[:length]], (1, 6, 8))

    def test_colours_keep_their_order_or_become_their_luma(self):
        for file in (write_picture(RED), write_tiff(RED, compression="tiff_lzw"), write_dicom(RED, "RGB")):
            assert_allclose(decode([file], (3, 6, 8)), RED.transpose(2, 0, 1) / 255, atol=1e-6)
            assert_allclose(decode([file], (1, 6, 8))[0], 0.299 * GREY / 255, atol=1e-6)

    def test_compressed_signed_and_floating_point_values_are_read_exactly(self):
        values = GREY.astype(np.int16) - 100
        for file in [
            write_tiff(np.float32(values)),
            write_tiff(np.float32(values), compression="tiff_adobe_deflate"),
            write_tiff(np.int32(values), compression="tiff_lzw"),
            write_tiff(values.view(np.uint16), tiffinfo={339: 2}),
            write_dicom(values, syntax=pydicom.uid.RLELossless),
        ]:
            assert_allclose(decode([file], (1, 6, 8), (-100, 155))[0], GREY / 255, atol=1e-6)
            assert_allclose(decode([file], (1, 6, 8))[0], GREY / GREY.max(), atol=1e-6)

    def test_a_dicom_palette_or_ybr_file_gives_its_colours(self):
        palette = {}
        for colour, level in [("Red", 65535), ("Green", 0), ("Blue", 0)]:
            palette[f"{colour}PaletteColorLookupTableDescriptor"] = [2, 0, 16]
            palette[f"{colour}PaletteColorLookupTableData"] = struct.pack("<HH", 0, level)
        indexed = write_dicom(np.uint8([[1, 0]]), "PALETTE COLOR", **palette)
        for file in (indexed, write_dicom(np.uint8([[[76, 85, 255], [0, 128, 128]]]), "YBR_FULL")):
            assert_allclose(decode([file], (3, 1, 2))[:, 0].T, [[1, 0, 0], [0, 0, 0]], atol=0.01)

    def test_a_tiff_mask_gives_its_stored_labels_or_is_refused(self):
        labels = GREY % 3
        indexed = PIL.Image.fromarray(labels)
        indexed.putpalette([255, 255, 255, 200, 0, 0, 0, 0, 90])
        indexed.save(palette := io.BytesIO(), "TIFF", compression="tiff_lzw")
        for file in [palette.getvalue(), *(write_tiff(kind(labels)) for kind in (np.uint8, np.uint16, np.float32))]:
            assert_array_equal(decode_mask([file], (2, 6, 8)), [labels == 1, labels == 2])
        assert_array_equal(decode_mask([write_tiff(labels == 1)], (1, 6, 8)), [labels == 1])
        for file in (write_tiff(labels, compression="jpeg"), change_tag(write_tiff(labels), 262, 1, 0)):
            self.assertRaisesRegex(ImageError, "as PNG", decode_mask, [file], (2, 6, 8), [[1], [2]])

    def test_a_window_applies_to_rescaled_values(self):
        nifti = nibabel.Nifti1Image(VOLUME.T, np.diag([-1, -1, 1, 1]))
        nifti.header.set_slope_inter(2, -100)
        for file in (write_dicom(VOLUME, RescaleSlope=2, RescaleIntercept=-100), nifti.to_bytes()):
            assert_allclose(decode([file], (1, 4, 6, 8), (0, 100))[0], (VOLUME / 50 - 1).clip(0, 1), atol=1e-6)

    def test_a_volume_has_one_orientation_however_it_is_stored(self):
        sagittal = [
            write_dicom(VOLUME[::-1, :, x], ImagePositionPatient=[x, 0, 0], ImageOrientationPatient=[0, 1, 0, 0, 0, -1])
            for x in range(8)
        ]
        numbered = [write_dicom(VOLUME[z], InstanceNumber=z + 1) for z in (3, 1, 0, 2)]
        flipped = [write_nifti(VOLUME[::-1, :, ::-1], (1, -1, -3))]
        for files in (write_series([2, 0, 3, 1]), sagittal, numbered, flipped):
            assert_allclose(decode(files, (1, 4, 6, 8))[0], VOLUME / 191, atol=1e-6)

    def test_a_resized_mask_stays_on_its_image(self):
        inside = (VOLUME % 11 > 5).astype(np.uint8)
        image = decode([write_dicom(inside * 255)], (1, 7, 4, 13))
        for label in (1, 4, 255):
            assert_array_equal(decode_mask([write_nifti(inside * label)], (1, 7, 4, 13)), image >= 0.5)

    def test_a_doubtful_or_huge_file_is_refused(self):
        huge = nibabel.Nifti1Header()
        huge.set_data_shape((2000, 2000, 2000))
        for reason, files, shape in [
            ("lacks a slice", write_series([0, 1, 3]), (1, 4, 6, 8)),
            ("several", [write_dicom(GREY, SeriesInstanceUID=uid) for uid in ("1.2", "1.3")], (1, 4, 6, 8)),
            ("a volume", [write_nifti(VOLUME)], (1, 6, 8)),
            ("single slice", [FORMATS["PNG"]], (1, 4, 6, 8)),
            ("channels", [write_picture(RED)], (2, 6, 8)),
            ("not finite", [write_nifti(GREY * np.nan)], (1, 6, 8)),
            ("not a PNG", [write_picture(GREY, "BMP")], (1, 6, 8)),
            ("several pages", [write_tiff(GREY, save_all=True, append_images=[PIL.Image.fromarray(GREY)])], (1, 6, 8)),
            ("type of pixels", [write_tiff(GREY, tiffinfo={339: 2})], (1, 6, 8)),
            ("type of pixels", [change_tag(write_tiff(np.float32(GREY)), 258, 32, 64)], (1, 6, 8)),
            ("type of pixels", [change_tag(write_tiff(GREY.astype(">u2"), tiffinfo={339: 2}), 259, 1, 5)], (1, 6, 8)),
            ("type of pixels", [write_tiff(RED, "RGBX")], (3, 6, 8)),
            ("type of pixels", [write_tiff(RED, "YCbCr")], (3, 6, 8)),
            ("not finite", [write_tiff(np.float32(GREY * np.nan))], (1, 6, 8)),
            ("too large", [write_tiff(np.zeros((8200, 8200), bool), compression="packbits")], (1, 6, 8)),
            ("deflated", [write_dicom(GREY, syntax=pydicom.uid.DeflatedExplicitVRLittleEndian)], (1, 6, 8)),
            ("too large", [gzip.compress(huge.binaryblock)], (1, 4, 6, 8)),
            ("too large", [write_dicom(GREY, NumberOfFrames=10**9)], (1, 4, 6, 8)),
            ("too large", [write_picture(np.zeros((8200, 8200), bool))], (1, 6, 8)),
        ]:
            with self.subTest(reason):
                self.assertRaisesRegex(ImageError, reason, decode, files, shape)

    def test_the_researcher_reads_the_bits_that_a_node_gets_after_a_damaged_file(self):
        series = write_series(range(4))
        requests = b""
        for files in ([series[0][:-9]], series):
            sizes = [len(file) for file in files]
            text = json.dumps({"type": "read", "shape": [3, 2, 5, 5], "window": None, "sizes": sizes})
            requests += struct.pack("<II", len(text), sum(sizes)) + text.encode() + b"".join(files)
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, file in zip("dacb", series):
            (folder / name).write_bytes(file)

        command = [sys.executable, "-m", "fedactors.networks.images"]
        done = subprocess.run(command, input=requests, capture_output=True, cwd=Path(__file__).parents[2], check=True)

        self.assertIn(b"damaged", done.stdout)
        self.assertTrue(done.stdout.endswith(read_image(folder, Image("file", (3, 2, 5, 5))).tobytes()))
        self.assertEqual(done.stderr, b"")
