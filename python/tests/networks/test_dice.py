"""The Dice of each class and the overlays, in simulations of networks whose answers are known."""

import base64
import html
import io
import re
import sys
from pathlib import Path

import nibabel
import numpy as np
import pandas as pd
import PIL.Image
import torch
from numpy.testing import assert_allclose, assert_array_equal
from simulation_case import SimulationCase
from test_export import Net
from torch import nn

sys.path.insert(0, str(Path(__file__).parents[2]))

import fedactors as fa

VOLUME = fa.Image("file", (1, 6, 8, 10), window=(0, 255))
STILL = {"rounds": 1, "learning-rate": 1e-6}


def draw_patients(masks):
    """Each scan is bright wherever its mask has a label. The second half of the patients is held out."""
    for number, mask in enumerate(masks):
        nibabel.save(nibabel.Nifti1Image(np.uint8(200) * (mask > 0), np.eye(4)), f"{number}.nii")
        nibabel.save(nibabel.Nifti1Image(mask, np.eye(4)), f"mask-{number}.nii")
    numbers = np.arange(len(masks))
    return pd.DataFrame(
        {
            "file": [f"{number}.nii" for number in numbers],
            "mask": [f"mask-{number}.nii" for number in numbers],
            "hospital": [f"h{number % 3}" for number in numbers],
            "held_out": numbers >= len(masks) // 2,
        }
    )


def draw_tumour(labels):
    """A block of 48 voxels with label 2, of which each other label takes one."""
    mask = np.zeros((10, 8, 6), np.uint8)
    mask[1:5, 1:5, 2:5] = 2
    mask[1 : 1 + len(labels), 1, 4] = labels
    return mask


def mark_bright_voxels(weights):
    """Its frozen first layer turns the image into features that look nothing like it."""
    first, last = nn.Conv3d(1, 1, 1).requires_grad_(False), nn.Conv3d(1, len(weights), 1)
    nn.init.constant_(first.weight, -1)
    nn.init.zeros_(first.bias)
    nn.init.constant_(last.bias, -10)
    last.weight.data = -torch.tensor(weights).view(-1, 1, 1, 1, 1)
    return nn.Sequential(first, last)


class DiceTests(SimulationCase):
    def test_a_network_that_finds_nothing_gets_no_credit_for_healthy_patients(self):
        frame = draw_patients([draw_tumour([]) * (number % 10 < 3) for number in range(60)])

        fit = fa.simulation(frame, files=".").train(
            fa.Mask("mask"), model=mark_bright_voxels([0.0]), inputs=[VOLUME], training=STILL
        )

        self.assertEqual(fit.metrics["dice"], 0)
        self.assertEqual(fit.metrics["byClass"][0]["falseFindings"]["mean"], 0)

    def test_missed_classes_lower_the_dice_a_small_class_is_named_and_the_report_shows_outlines(self):
        frame = draw_patients([draw_tumour([1, 4, 7] if number in (58, 59) else [1, 4, 2]) for number in range(60)])
        study = fa.simulation(frame, files=".")

        fit = study.train(
            fa.Mask("mask", labels=[1, [2, 7], 4, 7]),
            model=mark_bright_voxels([0.0, 30, 0, 0]),
            inputs=[VOLUME],
            training=STILL,
            evaluation={"keep": "best", "validation": 0.3, "minimum-patients": 5},
        )

        found = 2 * 46 / (46 + 48)
        for result in [fit, study.validate(fit)]:
            classes = result.tables["performance"]
            self.assertEqual(classes["class"].tolist(), ["", "1", "2+7", "4", "7"])
            assert_allclose(classes["dice.mean"], [found / 3, 0, found, 0, np.nan], atol=1e-6)
            assert_allclose(result.json["metrics"]["dice"], found / 3)
            self.assertRegex(" ".join(result.warnings), "FA-4096: [^.]* no Dice for class 7")
        self.assertRegex(" ".join(fit.warnings), "FA-4096: Too few validation patients have class 7")
        assert_allclose(fit.metrics["dice"], found / 4)
        assert_allclose(fit.tables["comparison"][["dice", "dice.2+7"]], [[found / 4, found]] * 6)
        self.assert_overlays(fit)

    def test_a_row_whose_second_volume_covers_another_field_is_skipped(self):
        frame = draw_patients([draw_tumour([])] * 60)
        nibabel.save(nibabel.load("0.nii").slicer[:5], "half.nii")
        frame["t2"] = ["half.nii"] * 10 + frame.file[10:].tolist()

        fit = fa.simulation(frame, files=".").train(
            fa.Mask("mask"),
            model=Net(lambda t1, t2, layer: layer(t1 + t2), nn.Conv3d(1, 1, 1)),
            inputs=[VOLUME, fa.Image("t2", VOLUME.shape)],
            training=STILL,
        )

        self.assertRegex(" ".join(fit.warnings), "FA-4093[^.]*'t2' does not fit its row's first image")

    def assert_overlays(self, fit):
        report = (fit.folder / "patient-data.html").read_text()
        overlay = r'<image href="data:image/png;base64,(.*?)".*?"truth" d="(.*?)".*?"predicted" d="(.*?)"'
        pictures = re.findall(overlay, html.unescape(report), re.DOTALL)
        self.assertEqual(len(pictures), 3 + 3 + 3 + 2)
        png, truth, predicted = pictures[0]
        scan = fa.read_image("30.nii", VOLUME)[0]
        assert_array_equal(PIL.Image.open(io.BytesIO(base64.b64decode(png))), (255 * scan[4]).round())
        [(top, left)] = np.argwhere(fa.read_image("mask-30.nii", fa.Mask("mask", VOLUME.shape, labels=[1]))[0, 4])
        edges = [f"{left} {top}h1", f"{left} {top}v1", f"{left + 1} {top}v1", f"{left} {top + 1}h1"]
        self.assertCountEqual(truth.split("M")[1:], edges)
        self.assertEqual(predicted, "")
        self.assertEqual(pictures[3][1], pictures[3][2])
        with_images = [path.name for path in fit.folder.glob("*.*") if b"image/png" in path.read_bytes()]
        self.assertEqual(with_images, ["patient-data.html"])
