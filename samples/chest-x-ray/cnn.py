"""Trains a small CNN on the X-rays themselves, with differential privacy: python3 cnn.py DIR"""

import sys
import zipfile
import zlib
from pathlib import Path

import fedactors as fa
import pandas as pd
import torch
from torch import nn

folder = Path(sys.argv[1])
names = [path.relative_to(folder).as_posix() for path in folder.rglob("*.jp*g")]
for archive in folder.glob("*.zip"):
    names += zipfile.ZipFile(archive).namelist()

# The publisher's file names tell the child and the diagnosis. A hash of the child chooses a made-up hospital.
frame = pd.DataFrame({"file": sorted(names)})
frame["patient"] = frame.file.str.extract(r"(?:^|/)((?:person|IM-|NORMAL2-IM-)\d+)")
frame = frame.dropna()
frame["pneumonia"] = frame.patient.str.startswith("person")
frame["hospital"] = [f"hospital-{zlib.crc32(child.encode()) % 5 + 1}" for child in frame.patient]

torch.manual_seed(1)
net = nn.Sequential(
    nn.Conv2d(1, 8, 4, 4), nn.GroupNorm(2, 8), nn.ReLU(),
    nn.Conv2d(8, 16, 3, 2, 1), nn.GroupNorm(4, 16), nn.ReLU(),
    nn.Flatten(), nn.Linear(16 * 8 * 8, 1),
)
fit = fa.simulation(frame, files=folder).train(
    "pneumonia", model=net, inputs=[fa.Image("file", shape=(1, 64, 64))],
    privacy={"mode": "patient-distributed", "epsilon": 3},
)
print(fit.summary())
print(f"Report: {fit.folder / 'report.html'}")
