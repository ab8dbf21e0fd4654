"""The script guide's 3-D MONAI example runs as written. Build the solution first: dotnet build -c Release"""

import json
import os
import re
import runpy
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import needs_torch

import nibabel
import numpy as np

import fedactors as fa

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = os.environ.get("FEDACTORS_PROGRAM") or str(ROOT / "src/FedActors.Cli/bin/Release/net10.0/fedactors")


class MonaiScriptTests(unittest.TestCase):
    def test_each_class_is_learnt_and_its_dice_covers_the_patients_who_have_it(self) -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "samples").symlink_to(ROOT / "samples")
        guide = (ROOT / "docs/research/scripts.md").read_text(encoding="utf-8")
        commands = re.search(r"## A 3-D segmentation with MONAI.*?```sh\n(.*?)```", guide, re.DOTALL)[1]
        environment = {**os.environ, "FEDACTORS_PYTHON": sys.executable, "OMP_NUM_THREADS": "1"}

        for program, *arguments in map(str.split, commands.splitlines()):
            command = [{"python3": sys.executable, "fedactors": PROGRAM}[program], *arguments]
            done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stderr)

        script = runpy.run_path(str(ROOT / "samples/monai-3d/train.py"))
        model = script["build"]()
        fa.torch.load(model, folder / "out/monai-3d/model.safetensors")
        patients = script["list_patients"](folder / "volumes", held_out="1")
        pairs = [(script["segment"](model, one)[0], nibabel.load(one["mask"]).get_fdata()) for one in patients]
        metrics = json.loads((folder / "out/monai-3d/result.json").read_text())["metrics"]
        for name, label, count in [("rim", 1, 18), ("core", 2, 12)]:
            masks = [(predicted == label, true == label) for predicted, true in pairs if label in true]
            dice = [2 * (found & true).sum() / (found.sum() + true.sum()) for found, true in masks]
            self.assertEqual(len(dice), count)
            self.assertAlmostEqual(metrics[name], np.mean(dice), places=3)
            self.assertGreater(metrics[name], 0.5)
