"""Masks on their images' grids, their labels, and the way back. Needs Pillow, pydicom and nibabel."""

import gzip
import io
import itertools
import json
import struct
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import nibabel
import numpy as np
import PIL.Image
import pydicom
from numpy.testing import assert_allclose, assert_array_equal
from test_images import write_dicom, write_picture

sys.path.insert(0, str(Path(__file__).parents[2]))

import fedactors as fa
from fedactors.networks._scans import AlignmentError, LabelError, check_field
from fedactors.networks.images import decode_image, decode_mask, encode_mask, read_grid, restore

SHAPE = (1, 10, 12, 16)
TUMOUR = np.zeros(SHAPE[1:], np.uint8)
TUMOUR[[3, 4, 7], 2:6, 4:10] = 1
SCANNER = nibabel.affines.from_matvec(np.diag([-0.8, -0.9, 5]), [30, 20, -10])  # the series below has the same one
AXIAL = [1, 0, 0, 0, 1, 0]

LABELS = np.zeros((16, 16), np.uint8)
LABELS[4:8, 4:8] = 1
LABELS[10:12, 10:12] = 2


def to_nifti(values, affine=SCANNER):
    return nibabel.Nifti1Image(values.T, affine)


def list_orientations(volume):
    for axes in itertools.permutations(range(3)):
        for signs in itertools.product([1, -1], repeat=3):
            yield volume.as_reoriented(np.transpose([axes, signs]))


def write_series(values, slices=range(10), tilt=0):
    return [
        write_dicom(
            values[z],
            ImagePositionPatient=[-30, -20 + tilt * z, 5 * z - 10],
            ImageOrientationPatient=AXIAL,
            PixelSpacing=[0.9, 0.8],
        )
        for z in slices
    ]


def write_segmentation(*segments):
    """As DICOM SEG writers do, it stores one frame for each segment and slice that is not empty."""

    def group(**sequences):
        item = pydicom.Dataset()
        for name, attributes in sequences.items():
            setattr(item, name, [pydicom.Dataset()])
            item[name][0].update(attributes)
        return item

    frames = [(number, z) for number, own in enumerate(segments) for z in range(9, -1, -1) if own[z].any()]
    shared = group(
        PlaneOrientationSequence={"ImageOrientationPatient": AXIAL},
        PixelMeasuresSequence={"PixelSpacing": [0.9, 0.8], "SliceThickness": 12},
    )
    own = [
        group(
            PlanePositionSequence={"ImagePositionPatient": [-30, -20, 5 * z - 10]},
            SegmentIdentificationSequence={"ReferencedSegmentNumber": number + 1},
        )
        for number, z in frames
    ]
    values = np.stack([segments[number][z] for number, z in frames])
    return write_dicom(values, SharedFunctionalGroupsSequence=[shared], PerFrameFunctionalGroupsSequence=own)


def write_photo(upright, kind="JPEG"):
    file, tags = io.BytesIO(), PIL.Image.Exif()
    tags[PIL.Image.ExifTags.Base.Orientation] = 6
    PIL.Image.fromarray(np.rot90(upright)).save(file, kind, exif=tags, quality=95)
    return file.getvalue()


def write_palette(values, palette):
    file, picture = io.BytesIO(), PIL.Image.frombytes("P", values.shape[::-1], values.tobytes())
    picture.putpalette(palette)
    picture.save(file, "PNG")
    return file.getvalue()


class GridTests(unittest.TestCase):
    def assert_on_image(self, mask, image, shape=SHAPE):
        """Each image is bright exactly where its tumour is."""
        pixels, grid = decode_image(image, shape, window=(0, 1))
        assert_array_equal(decode_mask(mask, shape, image=grid), pixels >= 0.5)

    def test_coordinates_place_a_mask_whatever_the_axes_of_both_files(self):
        stored = [volume.to_bytes() for volume in list_orientations(to_nifti(TUMOUR))]
        for index, (mask, image) in enumerate(zip(stored, stored[7:] + stored[:7])):
            with self.subTest(index):
                self.assert_on_image([mask], [image])
                self.assert_on_image([mask], write_series(TUMOUR))

    def test_a_mask_may_be_cropped_padded_or_have_another_resolution(self):
        finer = nibabel.affines.from_matvec(np.diag([0.5, 0.5, 1]), [-0.25, -0.25, 0])
        coarser = nibabel.affines.from_matvec(np.diag([2.0, 2, 1]), [0.5, 0.5, 0])
        wider = nibabel.affines.from_matvec(np.eye(3), [-3, -3, -3])
        for name, mask in {
            "slices": to_nifti(TUMOUR).slicer[:, :, 3:8],
            "first slices": to_nifti(TUMOUR[:8]),
            "box": to_nifti(TUMOUR).slicer[4:10, 2:6, 3:8],
            "padded": to_nifti(np.pad(TUMOUR, 3), SCANNER @ wider),
            "finer": to_nifti(TUMOUR.repeat(2, 1).repeat(2, 2), SCANNER @ finer),
            "coarser": to_nifti(TUMOUR[:, ::2, ::2], SCANNER @ coarser),
        }.items():
            with self.subTest(name):
                self.assert_on_image([mask.to_bytes()], [to_nifti(TUMOUR).to_bytes()])

    def test_the_slices_that_a_dicom_mask_omits_are_empty(self):
        one_slice = TUMOUR * (np.arange(10) == 7)[:, None, None]
        for image in (write_series(TUMOUR), [to_nifti(TUMOUR).to_bytes()]):
            self.assert_on_image([write_segmentation(TUMOUR)], image)
            self.assert_on_image(write_series(TUMOUR, [7, 3, 4]), image)
        self.assert_on_image([write_segmentation(one_slice)], write_series(one_slice))
        self.assert_on_image(write_series(TUMOUR, [7, 3, 4], tilt=1.5), write_series(TUMOUR, tilt=1.5))

    def test_the_segments_of_a_dicom_segmentation_are_its_labels_and_may_overlap(self):
        core = TUMOUR * (np.arange(16) < 6)
        file, grid = write_segmentation(TUMOUR, core), read_grid(write_series(TUMOUR))

        assert_array_equal(decode_mask([file], (2, *SHAPE[1:]), image=grid), [TUMOUR, core])
        assert_array_equal(decode_mask([file], SHAPE, [[2]], grid), [core])
        self.assertRaises(LabelError, decode_mask, [file], SHAPE, image=grid)

    def test_files_are_paired_as_they_are_stored_if_one_has_no_coordinates(self):
        turned = np.diag([1.0, 1, -2, 1])
        self.assert_on_image([to_nifti(TUMOUR, None).to_bytes()], [to_nifti(TUMOUR, turned).to_bytes()])
        self.assert_on_image([to_nifti(TUMOUR, turned).to_bytes()], [to_nifti(TUMOUR, None).to_bytes()])
        self.assert_on_image([write_picture(TUMOUR[3])], [to_nifti(TUMOUR[3], turned).to_bytes()], (1, 12, 16))
        self.assert_on_image([write_picture(TUMOUR[3, ::2, ::2])], [write_picture(TUMOUR[3])], (1, 6, 8))

    def test_an_exif_rotation_is_applied_to_a_photo_and_to_its_mask(self):
        upright = 255 * TUMOUR[3]
        pixels, grid = decode_image([write_photo(upright)], (1, 12, 16))

        assert_array_equal(pixels[0] > 0.5, TUMOUR[3])
        for mask in (write_picture(upright), write_photo(upright, "PNG")):
            assert_array_equal(decode_mask([mask], (1, 12, 16), image=grid)[0], TUMOUR[3])
        self.assertRaises(AlignmentError, decode_mask, [write_picture(np.rot90(upright))], (1, 12, 16), image=grid)

    def test_a_mask_that_does_not_fit_its_image_is_refused(self):
        identity = np.eye(3)

        def move(matrix=identity, shift=(0, 0, 0)):
            return SCANNER @ nibabel.affines.from_matvec(matrix, shift)

        grid = read_grid([to_nifti(TUMOUR).to_bytes()])
        for name, mask in {
            "identity": to_nifti(TUMOUR, np.eye(4)),
            "identity, empty": to_nifti(0 * TUMOUR, np.eye(4)),
            "spacing lost": to_nifti(TUMOUR, move(np.diag([1, 1, 0.2]))),
            "origin lost": to_nifti(TUMOUR, nibabel.affines.from_matvec(SCANNER[:3, :3])),
            "copied, half the size": to_nifti(TUMOUR[:, ::2, ::2]),
            "copied, transposed": to_nifti(TUMOUR.transpose(0, 2, 1)),
            "mirrored": to_nifti(TUMOUR, move(np.diag([-1, 1, 1]))),
            "oblique": to_nifti(TUMOUR, move(nibabel.eulerangles.euler2mat(z=0.1))),
            "tumour beyond the image": to_nifti(TUMOUR[3:8], move(shift=(0, 0, 6))),
            "fewer slices, no coordinates": to_nifti(TUMOUR[:9], None),
            "transposed, no coordinates": to_nifti(TUMOUR.T, None),
        }.items():
            with self.subTest(name):
                self.assertRaises(AlignmentError, decode_mask, [mask.to_bytes()], SHAPE, image=grid)

    def test_a_mask_with_a_zero_origin_is_not_shifted_against_an_image_near_it(self):
        grid = read_grid([to_nifti(TUMOUR, nibabel.affines.from_matvec(np.eye(3), [-1, 2, 0])).to_bytes()])
        self.assertRaises(AlignmentError, decode_mask, [to_nifti(TUMOUR, np.eye(4)).to_bytes()], SHAPE, image=grid)

    def test_a_lesion_that_is_smaller_than_the_networks_pixels_does_not_vanish(self):
        mask = np.zeros((64, 64), np.uint8)
        mask[43, 19] = 1
        self.assertEqual(np.argwhere(decode_mask([write_picture(mask)], (1, 8, 8))).tolist(), [[0, 5, 2]])

    def test_a_second_volume_must_cover_the_field_of_the_first_at_any_resolution_and_orientation(self):
        volume = to_nifti(TUMOUR)
        first = read_grid([volume.to_bytes()])
        for same in [*list_orientations(volume), volume.slicer[::2, ::2, ::3], to_nifti(TUMOUR[1:], None)]:
            check_field(read_grid([same.to_bytes()]), first)
        check_field(read_grid(write_series(TUMOUR)), first)
        check_field(read_grid(write_series(TUMOUR, [3])), read_grid(write_series(TUMOUR, [7])))
        shifted = to_nifti(TUMOUR, SCANNER @ nibabel.affines.from_matvec(np.eye(3), [3, 0, 0]))
        for other in [shifted, volume.slicer[:, :, :7], to_nifti(TUMOUR, SCANNER @ np.diag([1, 2, 1, 1]))]:
            self.assertRaises(AlignmentError, check_field, read_grid([other.to_bytes()]), first)

    def test_a_researcher_can_read_a_mask_beside_its_image(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        nibabel.save(to_nifti(TUMOUR), folder / "scan.nii")
        nibabel.save(to_nifti(TUMOUR).slicer[:, :, 3:8], folder / "mask.nii")

        assert_array_equal(fa.read_image(folder / "mask.nii", fa.Mask("m", SHAPE), image=folder / "scan.nii"), [TUMOUR])


class DecoderProcessTests(unittest.TestCase):
    """A node sees only the bytes that the decoder's process sends."""

    def setUp(self):
        command = [sys.executable, "-m", "fedactors.networks.images"]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        self.decoder = self.enterContext(subprocess.Popen(command, cwd=Path(__file__).parents[2], **pipes))

    def ask(self, body, **request):
        text = json.dumps({"sizes": [len(body)], **request}).encode()
        self.decoder.stdin.write(struct.pack("<II", len(text), len(body)) + text + body)
        self.decoder.stdin.flush()
        lengths = struct.unpack("<II", self.decoder.stdout.read(8))
        return json.loads(self.decoder.stdout.read(lengths[0])), self.decoder.stdout.read(lengths[1])

    def test_a_mask_is_read_and_predicted_in_all_48_orientations(self):
        volumes = list(list_orientations(to_nifti(TUMOUR)))
        self.assertEqual(len({nibabel.aff2axcodes(volume.affine) for volume in volumes}), 48)
        for shape, expected in [(SHAPE, TUMOUR), ((1, 10, 24, 32), None)]:
            for index, volume in enumerate(volumes):
                with self.subTest(index, shape=shape):
                    image, pixels = self.ask(volume.to_bytes(), type="read", shape=shape, window=[0, 1])
                    bright = np.float32(np.frombuffer(pixels, np.float32) >= 0.5)
                    for mask in (volume, volumes[index - 7]):
                        _, inside = self.ask(mask.to_bytes(), type="read", shape=shape, isMask=True, **image)
                        assert_array_equal(np.frombuffer(inside, np.float32), bright)
                    if expected is not None:
                        assert_array_equal(bright, expected.ravel())

                    _, file = self.ask(pixels, type="write", shape=shape, **image)
                    written = nibabel.Nifti1Image.from_bytes(gzip.decompress(file))
                    assert_array_equal(written.get_fdata(), volume.get_fdata())
                    assert_allclose(written.affine, volume.affine, atol=1e-5)


class LabelTests(unittest.TestCase):
    def count(self, file, labels=None, channels=None):
        return decode_mask([file], (channels or len(labels or [1]), 16, 16), labels).sum((1, 2)).tolist()

    def test_a_palette_gives_its_indices_whatever_its_colours(self):
        for palette in ([255, 255, 255, 255, 0, 0, 0, 0, 255], [0, 0, 0, 0, 100, 0, 255, 0, 0]):
            self.assertEqual(self.count(write_palette(LABELS, palette), [[1, 2]]), [20])
            self.assertEqual(self.count(write_palette(LABELS, palette), channels=2), [16, 4])
            self.assertEqual(self.count(write_palette(LABELS % 2, palette)), [16])

    def test_with_labels_every_other_value_is_background(self):
        brats = np.uint8([255, 1, 4])[LABELS]
        for file in (
            write_picture(brats),
            write_picture(brats, mode="RGB"),
            write_picture(brats.astype(np.uint16)),
            write_dicom(brats, "MONOCHROME1"),
            to_nifti(brats).to_bytes(),
        ):
            self.assertEqual(self.count(file, [[1], [2], [4]]), [16, 0, 4])
            self.assertEqual(self.count(file, [[1, 2, 4], [4]]), [20, 4])

    def test_a_dicom_mask_has_the_same_labels_whether_or_not_it_applies_its_intercept(self):
        for stored in (LABELS, LABELS + np.uint16(1024)):
            self.assertEqual(self.count(write_dicom(stored, RescaleSlope=1, RescaleIntercept=-1024), [[1]]), [16])

    def test_values_are_rounded(self):
        scaled = to_nifti(LABELS.astype(float))
        scaled.set_data_dtype(np.int16)
        self.assertEqual(self.count(scaled.to_bytes(), channels=2), [16, 4])

    def test_without_labels_any_single_value_or_colour_is_inside(self):
        inside = LABELS % 2
        for file in (
            write_picture(inside),
            write_picture(127 * inside),
            write_picture(inside > 0),
            write_picture(255 * inside, "JPEG"),
            write_picture(np.uint8([[0, 0, 0], [0, 90, 0]])[inside]),
            write_picture(np.uint8([[9, 9, 9, 0], [200, 0, 0, 60]])[inside]),
        ):
            self.assertEqual(self.count(file), [16])

    def test_a_mask_is_refused_if_its_values_would_need_a_guess(self):
        colours = write_picture(np.uint8([[0, 0, 0], [0, 90, 0], [90, 0, 0]])[LABELS])
        for name, (file, labels, channels) in {
            "three greys": (write_picture(np.uint8([0, 127, 255])[LABELS]), None, 1),
            "255 for ignore": (write_picture(np.uint8([0, 1, 255])[LABELS]), None, 1),
            "BraTS": (write_picture(np.uint8([0, 1, 4])[LABELS]), None, 3),
            "two colours": (colours, None, 1),
            "colours for labels": (colours, [[1]], 1),
            "only transparency": (write_picture(np.uint8([[0, 0], [0, 255]])[LABELS % 2]), None, 1),
            "no background": (to_nifti(np.full((16, 16), -1024, np.int16)).to_bytes(), None, 1),
            "fractions": (to_nifti(LABELS / 255).to_bytes(), [[1]], 1),
            "dark JPEG": (write_picture(20 * LABELS, "JPEG"), None, 1),
            "JPEG for labels": (write_picture(127 * LABELS, "JPEG"), [[127]], 1),
        }.items():
            with self.subTest(name):
                self.assertRaises(LabelError, self.count, file, labels, channels)

    def test_labels_that_cannot_be_meant_are_refused(self):
        for labels in ([], [[]], [1.5], ["1"], [-1], 3, {1: "core"}, [1, 1], [0, 1]):
            with self.subTest(labels):
                self.assertRaises(ValueError, fa.Mask, "mask", labels=labels)
        self.assertRaisesRegex(ValueError, "channel", fa.Mask, "mask", (1, 8, 8), [1, 2])
        self.assertEqual(fa.Mask("mask", labels=[np.int64(1), (2, 4)]).list_classes(), [[1], [2, 4]])


class PredictionTests(unittest.TestCase):
    def test_a_prediction_has_the_size_axes_and_affine_of_its_volume(self):
        for index, volume in enumerate(list_orientations(to_nifti(TUMOUR))):
            with self.subTest(index):
                pixels, grid = decode_image([volume.to_bytes()], (1, 10, 24, 32), window=(0, 1))
                content, extension = encode_mask(pixels, grid)
                written = nibabel.Nifti1Image.from_bytes(gzip.decompress(content))

                assert_array_equal(restore(pixels, grid) > 0.5, [volume.get_fdata()])
                assert_array_equal(written.get_fdata(), volume.get_fdata())
                assert_allclose(written.affine, volume.affine, atol=1e-5)
                self.assertEqual(extension, ".nii.gz")

    def test_a_single_slice_returns_in_its_own_plane(self):
        for index, volume in enumerate(list_orientations(to_nifti(TUMOUR[3:4]))):
            with self.subTest(index):
                pixels, grid = decode_image([volume.to_bytes()], (1, 24, 32), window=(0, 1))
                assert_array_equal(restore(pixels, grid) > 0.5, [volume.get_fdata()])
        for affine in (SCANNER[:, [0, 2, 1, 3]], SCANNER[:, [2, 1, 0, 3]]):  # coronal and sagittal
            pixels, grid = decode_image([to_nifti(TUMOUR[3:4], affine).to_bytes()], (1, 48, 48), window=(0, 1))
            assert_array_equal(restore(pixels, grid)[0].T > 0.5, TUMOUR[3:4])

    def test_the_prediction_for_a_dicom_series_has_its_coordinates(self):
        pixels, grid = decode_image(write_series(TUMOUR, range(9, -1, -1)), SHAPE, window=(0, 1))
        written = nibabel.Nifti1Image.from_bytes(gzip.decompress(encode_mask(pixels, grid)[0]))

        assert_array_equal(restore(pixels, grid), [TUMOUR])
        assert_array_equal(written.get_fdata(), TUMOUR.T)
        assert_allclose(written.affine, SCANNER, atol=1e-5)

    def test_the_prediction_for_a_photo_is_an_upright_png(self):
        pixels, grid = decode_image([write_photo(255 * TUMOUR[3])], (1, 24, 32))
        content, extension = encode_mask(pixels, grid)

        assert_array_equal(PIL.Image.open(io.BytesIO(content)), 255 * TUMOUR[3])
        self.assertEqual(extension, ".png")

    def test_a_written_mask_has_the_declared_labels_also_if_their_classes_are_nested(self):
        brats = np.uint16([0, 2, 400])[LABELS]
        brats[5, 5] = 1
        file = write_picture(brats)
        for labels in ([[1], [2], [400]], [[1, 2, 400], [1, 400], [400]]):
            content, _ = encode_mask(decode_mask([file], (3, 16, 16), labels), read_grid([file]), labels)
            assert_array_equal(PIL.Image.open(io.BytesIO(content)), brats)
