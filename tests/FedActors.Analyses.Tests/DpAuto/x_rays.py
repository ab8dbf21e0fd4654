"""x_rays.py DATA: writes a small CNN and a table of 1,214 children who train and 624 who test, with one X-ray each."""

import csv
import random
import sys
import zipfile
from pathlib import Path

import torch
from torch import nn

import fedactors as fa


class Standardize(nn.Module):
    def forward(self, image):
        return 4 * image - 2


data = Path(sys.argv[1])
for archive in data.glob("*.zip"):
    zipfile.ZipFile(archive).extractall()
paths = {path.name: path for path in Path().rglob("*.jpg")}
with open(data / "index.csv") as index:
    children = list({row["patient"]: row for row in csv.DictReader(index)}.values())
random.Random(1).shuffle(children)
with open("patients.csv", "w", newline="") as table:
    writer = csv.writer(table)
    writer.writerow(["hospital", "held_out", "file", "sick"])
    for place, child in enumerate(children):
        hospital = "abccb"[int(child["hospital"]) - 1] if place < 1500 else ""
        if hospital or child["split"] == "test":
            writer.writerow([hospital, child["split"] == "test", paths[child["file"]], child["label"] == "1"])

torch.manual_seed(1)
net = nn.Sequential(
    Standardize(),
    nn.Conv2d(1, 8, 5, 2),
    nn.ReLU(),
    nn.Conv2d(8, 16, 3, 2),
    nn.ReLU(),
    nn.Flatten(),
    nn.Linear(576, 16),
    nn.ReLU(),
    nn.Linear(16, 1),
)
dictionary = {"file": {"type": "file"}, "sick": {"type": "boolean"}}
fa.write_network("cnn.safetensors", "sick", net, [fa.Image("file", shape=(1, 32, 32))], dictionary)
