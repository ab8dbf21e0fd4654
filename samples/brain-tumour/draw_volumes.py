"""Draws the sample's synthetic volumes: index.csv and synthetic.zip beside this file. They show no person."""

import csv
import io
import zipfile
from pathlib import Path

import numpy as np
from PIL import Image

SLICES, SIZE = 8, 48
PATIENTS = {"synthetic-1": 8, "synthetic-2": 20, "synthetic-3": 8, "synthetic-4": 12}


def draw_ball(centre, radii):
    """Returns an ellipsoid in a volume that reaches from -1 to 1 along each axis."""
    axes = np.meshgrid(*(np.linspace(-1, 1, size) for size in (SLICES, SIZE, SIZE)), indexing="ij")
    return sum(((axis - middle) / radius) ** 2 for axis, middle, radius in zip(axes, centre, radii)) < 1


def draw_patient(random, contrast):
    """Returns a head with a tumour and some smaller bright spots, and the tumour's mask."""
    head = draw_ball((0, 0, 0), (1.8, 0.85, 0.7))
    scan = 90 * head - 50 * draw_ball((0, 0, 0), (0.6, 0.25, 0.1))
    for _ in range(3):
        scan += contrast * (head & draw_ball(random.uniform(-0.6, 0.6, 3), (0.2, 0.06, 0.06)))
    tumour = head & draw_ball(random.uniform(-0.4, 0.4, 3), random.uniform((0.4, 0.15, 0.15), (0.8, 0.3, 0.3)))
    scan[tumour] = 90 + contrast * random.uniform(0.6, 1.2)
    return scan, 255 * tumour


def store(archive, name, greys):
    file = io.BytesIO()
    Image.fromarray(greys.clip(0, 255).astype(np.uint8)).save(file, "PNG", optimize=True)
    archive.writestr(zipfile.ZipInfo(name), file.getvalue())


def main():
    folder = Path(__file__).parent
    random = np.random.default_rng(1)
    with zipfile.ZipFile(folder / "synthetic.zip", "w") as archive, open(folder / "index.csv", "w", newline="") as file:
        index = csv.writer(file, lineterminator="\n")
        index.writerow(["file", "mask", "slice", "patient", "hospital", "held_out"])
        for scanner, (hospital, patients) in enumerate(PATIENTS.items()):
            for number in range(patients):
                scan, mask = draw_patient(random, contrast=30 + 20 * scanner)
                patient = f"{hospital}-{number + 1}"
                for at in range(SLICES):
                    names = [f"{kind}/{patient}-{at + 1}.png" for kind in ("images", "masks")]
                    store(archive, names[0], scan[at])
                    store(archive, names[1], mask[at])
                    index.writerow([*names, at + 1, patient, hospital, int(number % 4 == 3)])


if __name__ == "__main__":
    main()
