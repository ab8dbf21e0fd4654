"""image_features.py DATA OUT: writes skin.csv and xray.csv, the image features that the target DpAuto trains on.

DATA holds the folders skin-lesions and child-chest-xray. Each lesion or patient contributes one 64-pixel image.
"""

import csv
import sys
import zipfile
from pathlib import Path

import numpy as np
import torch
from PIL import Image

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "samples/skin-lesions"))
from backbone import FEATURES, load_backbone

TASKS = [("skin", "skin-lesions", "lesion"), ("xray", "child-chest-xray", "patient")]
BATCH_SIZE = 64


def read_image(archive, name):
    image = Image.open(archive.open(name)).convert("RGB").resize((64, 64), Image.BILINEAR)
    return torch.tensor(np.asarray(image)).permute(2, 0, 1) / 255


def write_features(backbone, folder, unit, path):
    with open(folder / "index.csv") as index:
        rows = list({row[unit]: row for row in csv.DictReader(index)}.values())
    archives = {hospital: zipfile.ZipFile(folder / f"hospital-{hospital}.zip") for hospital in "12345"}
    with open(path, "w", newline="") as file:
        table = csv.writer(file, lineterminator="\n")
        table.writerow(["hospital", "label", *(f"f{number + 1}" for number in range(FEATURES))])
        for start in range(0, len(rows), BATCH_SIZE):
            batch = rows[start : start + BATCH_SIZE]
            images = torch.stack([read_image(archives[row["hospital"]], row["file"]) for row in batch])
            for row, features in zip(batch, backbone(images).tolist()):
                table.writerow([row["hospital"], row["label"], *(f"{feature:.6f}" for feature in features)])


data, out = map(Path, sys.argv[1:])
out.mkdir(parents=True, exist_ok=True)
backbone = load_backbone()
for name, folder, unit in TASKS:
    write_features(backbone, data / folder, unit, out / f"{name}.csv")
