"""The Python side of the benchmark "network". It writes a CNN and made-up patients, and prints two floors: the processor
time in seconds for one patient's gradient by bare torch.func.vmap on one thread, in blocks of 32 and of the best size."""

import sys
import time
from pathlib import Path

import numpy as np
import PIL.Image
import torch
from torch import nn

import fedactors as fa
from fedactors.networks.export import export

folder, patients = Path(sys.argv[1]), int(sys.argv[2])
torch.set_num_threads(1)
net = nn.Sequential(
    nn.Conv2d(1, 8, 5, 2), nn.ReLU(), nn.Conv2d(8, 16, 3, 2), nn.ReLU(), nn.Flatten(),
    nn.Linear(576, 16), nn.ReLU(), nn.Linear(16, 1),
)
(folder / "cnn").write_bytes(export(net, images=[fa.Image("file", (1, 32, 32))], terms=[], outcome="binary"))
images = torch.rand(patients, 1, 32, 32)
for k, image in enumerate(images):
    PIL.Image.fromarray(np.uint8(255 * image[0].numpy())).save(folder / f"{k}.png")
rows = "".join(f"h{k % 3},{k}.png,{k % 2 == 0}\n" for k in range(patients))
(folder / "patients.csv").write_text(f"hospital,file,sick\n{rows}")


def compute_loss(weights, image, target):
    logit = torch.func.functional_call(net, weights, image[None])
    return nn.functional.binary_cross_entropy_with_logits(logit[0], target)


def measure(size):
    weights = {name: tensor.detach() for name, tensor in net.named_parameters()}
    began = time.process_time()
    for block in images.split(size):
        torch.func.vmap(torch.func.grad(compute_loss), (None, 0, 0))(weights, block, torch.ones(len(block), 1))
    return (time.process_time() - began) / patients


floors = [np.median([measure(size) for _ in range(5)]) for size in (32, 64, 128)]
print(floors[0], min(floors))
