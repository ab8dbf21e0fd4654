"""Draws synthetic scans and masks, which show no person: python3 draw_volumes.py FOLDER"""

import sys
from pathlib import Path

import nibabel
import numpy as np

FIELD = 48  # in millimetres
SPACINGS = {"north": (2, 2, 2), "south": (1.5, 1.5, 3), "west": (-2, 2, 3)}
PATIENTS = 12  # at each hospital
BRIGHTNESS = np.array([200, 300, 60])  # of healthy tissue, the rim and the core


def draw_patient(random, spacing, has_core):
    """Returns a scan with a tumour, and its labels."""
    axes = [np.arange(0, FIELD, abs(step)) for step in spacing]
    places = np.stack(np.meshgrid(*axes, indexing="ij"), -1)
    distances = np.linalg.norm(places - random.uniform(16, 32, 3), axis=-1)
    labels = (distances < 12).astype(np.uint8) + (has_core & (distances < 8))
    return random.normal(BRIGHTNESS[labels], 10).astype(np.int16), labels


def main(folder):
    folder.mkdir(parents=True, exist_ok=True)
    random = np.random.default_rng(1)
    lines = ["hospital,scan,mask,held_out"]
    for hospital, spacing in SPACINGS.items():
        for number in range(PATIENTS):
            files = [f"{hospital}-{number}-{kind}.nii.gz" for kind in ("scan", "mask")]
            for file, voxels in zip(files, draw_patient(random, spacing, has_core=number % 3 > 0)):
                nibabel.save(nibabel.Nifti1Image(voxels, np.diag([*spacing, 1])), folder / file)
            lines.append(",".join([hospital, *files, str(number % 2)]))
    (folder / "patients.csv").write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
