"""The Python side of the benchmark "network": network.py FOLDER PATIENTS MODEL

It writes the network and synthetic patients, and prints three numbers: the model's weights, and the processor time in
seconds for one patient's gradient by bare torch.func.vmap on one thread, in the usual and in the fastest block size.
"""

import sys
import time
from pathlib import Path

import numpy as np
import PIL.Image
import torch
from torch import nn

import fedactors as fa
from fedactors.networks.export import export

folder, patients, is_resnet = Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3] == "resnet18"
torch.set_num_threads(1)
if is_resnet:
    from torchvision.models import resnet18

    net = resnet18(num_classes=1, norm_layer=lambda channels: nn.GroupNorm(8, channels))
    shape, block_sizes, measured = (3, 64, 64), (8, 1), 16
else:
    net = nn.Sequential(
        nn.Conv2d(1, 8, 5, 2),
        nn.ReLU(),
        nn.Conv2d(8, 16, 3, 2),
        nn.ReLU(),
        nn.Flatten(),
        nn.Linear(576, 16),
        nn.ReLU(),
        nn.Linear(16, 1),
    )
    shape, block_sizes, measured = (1, 32, 32), (32, 64, 128), patients
(folder / "network").write_bytes(export(net, images=[fa.Image("file", shape)], terms=[], outcome="binary"))
images = torch.rand(patients, *shape)
for k, image in enumerate(images):
    PIL.Image.fromarray(np.uint8(255 * image.permute(1, 2, 0).squeeze(2).numpy())).save(folder / f"{k}.png")
# The hospitals have one, three and five ninths of the patients, as NetworkBench.cs expects.
rows = "".join(f"h{'011122222'[k % 9]},{k}.png,{k % 2 == 0}\n" for k in range(patients))
(folder / "patients.csv").write_text(f"hospital,file,sick\n{rows}")
weights = {name: tensor.detach() for name, tensor in net.named_parameters()}


def compute_loss(weights, image, target):
    logit = torch.func.functional_call(net, weights, image[None])
    return nn.functional.binary_cross_entropy_with_logits(logit[0], target)


def clip_and_add(gradients):
    parts = [gradient.flatten(1) for gradient in gradients.values()]
    norms = torch.stack([part.norm(dim=1) for part in parts]).norm(dim=0)
    return [(1 / norms).clamp(max=1) @ part for part in parts]


def measure(size):
    """Only the ResNet's floor includes the clipping."""
    differentiate = torch.func.vmap(torch.func.grad(compute_loss), (None, 0, 0))
    began = time.process_time()
    for block in images[:measured].split(size):
        gradients = differentiate(weights, block, torch.ones(len(block), 1))
        if is_resnet:
            clip_and_add(gradients)
        del gradients
    return (time.process_time() - began) / len(images[:measured])


floors = [np.median([measure(size) for _ in range(3 if is_resnet else 5)]) for size in block_sizes]
print(sum(tensor.numel() for tensor in weights.values()), floors[0], min(floors))
