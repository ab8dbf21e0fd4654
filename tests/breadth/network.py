"""A small network on synthetic images. Run it with a Python that has PyTorch.

network.py write FOLDER SEED IMAGES writes the images, the network and its job.
network.py train FOLDER trains on the pooled images, with as many passes as a job's default.
"""

import os
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import torch
from PIL import Image
from torch import nn

import fedactors as fa

SIDE = 16
PASSES = 20
DICTIONARY = "dictionary { file.type = file, sick.type = boolean }"
JOB = """job {
  name = network, target = sick, inputs = [file], model { kind = torch, file = network.safetensors }
  dictionary = dictionary.conf, data.query = "FROM 'patients.csv'"
}"""


def build() -> nn.Module:
    def block(before: int, after: int) -> list[nn.Module]:
        return [nn.Conv2d(before, after, 3, 2, 1), nn.GroupNorm(2, after), nn.ReLU()]

    return nn.Sequential(*block(1, 8), *block(8, 16), nn.Flatten(), nn.Linear(SIDE * SIDE, 1))


def write(seed: int, images: int) -> None:
    random = np.random.default_rng([seed, images])
    sick = random.integers(2, size=images)
    pixels = random.integers(200, size=(images, SIDE, SIDE))
    pixels[:, 4:8, 4:8] += 40 * sick[:, None, None]
    files = [f"{row}.png" for row in range(images)]
    for file, values in zip(files, pixels):
        Image.fromarray(values.astype(np.uint8)).save(file)
    hospitals = [f"site-{row % 5}" for row in range(images)]
    pd.DataFrame({"hospital": hospitals, "file": files, "sick": sick}).to_csv("patients.csv", index=False)
    Path("dictionary.conf").write_text(DICTIONARY)
    Path("job.conf").write_text(JOB)
    torch.manual_seed(seed)
    fa.write_network("network.safetensors", "sick", build(), [fa.Image("file", (1, SIDE, SIDE))], "dictionary.conf")


def train() -> None:
    table = pd.read_csv("patients.csv")
    images = torch.from_numpy(np.stack([Image.open(file) for file in table.file]))[:, None] / 255
    sick = torch.tensor(table.sick.to_numpy(np.float32))[:, None]
    # A job holds out a fifth of its patients.
    trained = len(table) * 4 // 5
    network = build()
    optimizer = torch.optim.Adam(network.parameters(), 0.003)
    for _ in range(PASSES):
        for batch in torch.randperm(trained).split(32):
            optimizer.zero_grad()
            nn.functional.binary_cross_entropy_with_logits(network(images[batch]), sick[batch]).backward()
            optimizer.step()
    network(images[trained:])


if __name__ == "__main__":
    verb, folder, *numbers = sys.argv[1:]
    os.makedirs(folder, exist_ok=True)
    os.chdir(folder)
    torch.set_num_threads(1)
    {"write": write, "train": train}[verb](*map(int, numbers))
