"""Measures how close the default training of a network comes to pooled training: dotnet cake --target=Drift

Arguments name the cases, and default to all. Each figure is the mean of three runs. The pooled baseline is ordinary
PyTorch training: Adam with a cosine schedule, batches of 32, and 20 epochs. To measure other settings than the
defaults, put them into FEDACTORS_TRAINING, as in {"algorithm": "fedavg"}.
"""

import json
import os
import subprocess
import sys
import tempfile
import time
import zipfile
from pathlib import Path

import numpy as np
import pandas as pd
import torch
from PIL import Image
from torch import nn
from torch.nn import functional as F

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "python"))

import fedactors as fa

ROOT = Path(__file__).resolve().parents[2]
DATA = ROOT.parent / "shared/data"
PROGRAM = ROOT / "src/FedActors.Cli/bin/Release/net10.0/fedactors"
IMAGE = fa.Image("file", (3, 32, 32))
SEEDS = (1, 2, 3)


def plain():
    return nn.Sequential(
        nn.Conv2d(3, 8, 4, 2),
        nn.GroupNorm(2, 8),
        nn.ReLU(),
        nn.Conv2d(8, 16, 3, 2),
        nn.GroupNorm(2, 16),
        nn.ReLU(),
        nn.AdaptiveAvgPool2d(2),
        nn.Flatten(),
        nn.Linear(64, 1),
    )


def tiny():
    def block(before, after):
        return [nn.Conv2d(before, after, 3, 2, 1), nn.GroupNorm(2, after), nn.ReLU()]

    head = [nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(24, 1)]
    return nn.Sequential(Centred(), *block(3, 12), *block(12, 24), *head)


def large():
    """It has 1.2 million parameters."""

    def block(before, after):
        return [nn.Conv2d(before, after, 3, 2, 1), nn.GroupNorm(4, after), nn.ReLU()]

    blocks = [*block(3, 16), *block(16, 32), *block(32, 64), *block(64, 256), *block(256, 448)]
    return nn.Sequential(Centred(), *blocks, nn.Flatten(), nn.Linear(448, 1))


class Centred(nn.Module):
    def forward(self, x):
        return 4 * x - 2


class Gated(nn.Module):
    def __init__(self):
        super().__init__()
        self.stem = nn.Conv2d(3, 12, 4, 4)
        self.mix = nn.Conv2d(12, 12, 3, padding=1, groups=12)
        self.gate = nn.Linear(12, 12)
        self.head = nn.Linear(24, 1)

    def forward(self, x):
        x = F.silu(self.stem(4 * x - 2))
        x = x + self.mix(x) * self.gate(x.mean((2, 3))).sigmoid()[..., None, None]
        return self.head(torch.cat([x.mean((2, 3)), x.amax((2, 3))], 1))


class UNet(nn.Module):
    def __init__(self):
        def block(before, after, stride=1):
            return nn.Sequential(nn.Conv2d(before, after, 3, stride, 1), nn.GroupNorm(2, after), nn.ReLU())

        super().__init__()
        self.top = block(3, 6)
        self.down = nn.Sequential(block(6, 12, 2), block(12, 12, 2), block(12, 6))
        self.up = block(6, 6)
        self.head = nn.Conv2d(6, 1, 1)
        nn.init.constant_(self.head.bias, -4)

    def forward(self, x):
        x = self.top(4 * x - 1)
        return self.head(self.up(x + F.interpolate(self.down(x), scale_factor=4)))


def unpack(dataset, folder):
    """Extracts the images, and returns the dataset's index with paths relative to the folder."""
    for path in (DATA / dataset).glob("*.zip"):
        zipfile.ZipFile(path).extractall(folder)
    paths = {path.name: path.relative_to(folder) for path in sorted(folder.rglob("*"), reverse=True) if path.is_file()}
    index = pd.read_csv(DATA / dataset / "index.csv")
    found = [name if (folder / name).exists() else paths[Path(name).name] for name in index.file]
    return index.assign(file=found, hospital="h" + index.hospital.astype(str))


def load_classification(dataset, unit, folder):
    index = unpack(dataset, folder).drop_duplicates(unit)
    return index[["file", "hospital"]].assign(sick=index.label == 1, held_out=index.split == "test")


def train_federated(network, frame, target, seed, folder, image=IMAGE, **training):
    """Returns the summary of a simulation with otherwise default settings."""
    name = target if isinstance(target, str) else target.column
    dictionary = {"file": {"type": "file"}, name: {"type": "boolean" if name == "sick" else "file"}}
    frame.to_csv(folder / "patients.csv", index=False)
    fa.write_network(folder / "network.safetensors", target, network, [image], dictionary)
    job = {
        "name": "drift",
        "seed": seed,
        "model": {"kind": "torch", "file": "network.safetensors"},
        "inputs": ["file"],
        "target": name,
        "dictionary": dictionary,
        "data": {"query": "SELECT * FROM 'patients.csv'"},
        "training": training | json.loads(os.environ.get("FEDACTORS_TRAINING", "{}")),
    }
    (folder / "job.conf").write_text("job " + json.dumps(job, indent=1))
    command = [PROGRAM, "simulate", "job.conf", "--no-comparison", "--fresh"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    if done.returncode:
        sys.exit(done.stderr)
    return json.loads((folder / "out/drift/summary.json").read_text())


def train_pooled(network, images, targets, loss, sampler=None):
    dataset = torch.utils.data.TensorDataset(images, targets)
    loader = torch.utils.data.DataLoader(dataset, batch_size=32, shuffle=sampler is None, sampler=sampler)
    optimizer = torch.optim.Adam(network.parameters(), 0.003)
    schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 20 * len(loader))
    for _ in range(20):
        for batch, wanted in loader:
            optimizer.zero_grad()
            loss(network(batch), wanted).backward()
            optimizer.step()
            schedule.step()


def classify_pooled(network, images, frame):
    """Returns the AUROC on the held-out images."""
    sick, held_out = torch.tensor(frame.sick.to_numpy()), torch.tensor(frame.held_out.to_numpy())
    train_pooled(network, images[~held_out], sick[~held_out, None].float(), F.binary_cross_entropy_with_logits)
    scores = network(images[held_out])[:, 0].detach()
    differences = scores[sick[held_out], None] - scores[~sick[held_out]]
    return (differences.sign().mean().item() + 1) / 2


def segment_pooled(network, images, masks, frame):
    """Returns the mean Dice of the held-out patients. Most of a batch has a tumour, and shares one Dice loss."""

    def loss(logits, wanted):
        predicted = logits.sigmoid()
        dice = (2 * (predicted * wanted).sum() + 1) / (predicted.sum() + wanted.sum() + 1)
        return F.binary_cross_entropy_with_logits(logits, wanted) + 1 - dice

    held_out = torch.tensor(frame.held_out.to_numpy(bool))
    chances = 1 + 2 * masks[~held_out].amax((1, 2, 3))
    sampler = torch.utils.data.WeightedRandomSampler(chances, len(chances))
    train_pooled(network, images[~held_out], masks[~held_out], loss, sampler)
    found, wanted = (network(images[held_out]) > 0).float(), masks[held_out]
    sums = pd.DataFrame({"overlap": (found * wanted).sum((1, 2, 3)), "size": (found + wanted).sum((1, 2, 3))})
    patients = sums.groupby(frame.patient[held_out.numpy()].to_numpy()).sum()
    return (2 * patients["overlap"] / patients["size"]).mean()


def read_images(files, folder):
    return torch.from_numpy(np.stack([fa.read_image(folder / file, IMAGE) for file in files]))


def report(name, figures, summaries):
    codes = sorted({warning[:7] for summary in summaries for warning in summary["warnings"] if warning[:3] == "FA-"})
    runs = ", ".join(f"{figure:.3f}" for figure in figures)
    print(f"  {name}: {np.mean(figures):.3f} ({runs}) {' '.join(codes)}", flush=True)
    return np.mean(figures)


def compare_classifier(dataset, unit, build, allowed_gap, folder):
    frame = load_classification(dataset, unit, folder)
    images = read_images(frame.file, folder)
    summaries, pooled = [], []
    for seed in SEEDS:
        torch.manual_seed(seed)
        network = build()
        summaries.append(train_federated(network, frame, "sick", seed, folder))
        pooled.append(classify_pooled(network, images, frame))
    federated = report("federated AUROC", [summary["federated"]["auroc"] for summary in summaries], summaries)
    return report("pooled AUROC", pooled, []) - federated <= allowed_gap


def correct_drift(rounds, least_auroc, folder):
    """A job that sets only its rounds takes corrected local steps."""
    frame = load_classification("skin-lesions", "lesion", folder)
    image = fa.Image("file", (3, 16, 16))
    summaries = []
    for seed in SEEDS:
        torch.manual_seed(seed)
        summaries.append(train_federated(tiny(), frame, "sick", seed, folder, image, rounds=rounds))
    aurocs = [summary["federated"]["auroc"] for summary in summaries]
    return report("federated AUROC", aurocs, summaries) >= least_auroc


def segment_gliomas(folder):
    frame = unpack("glioma", folder)[["file", "mask", "hospital", "patient", "held_out"]]
    images = read_images(frame.file, folder)
    labels = [Image.open(folder / file).resize((32, 32), Image.Resampling.NEAREST) for file in frame["mask"]]
    masks = torch.from_numpy(np.stack(labels)[:, None] > 0).float()
    summaries, pooled = [], []
    for seed in SEEDS:
        torch.manual_seed(seed)
        network = UNet()
        summaries.append(train_federated(network, frame, fa.Mask("mask"), seed, folder))
        pooled.append(segment_pooled(network, images, masks, frame))
    federated = report("federated Dice", [summary["federated"]["dice"] for summary in summaries], summaries)
    return report("pooled Dice", pooled, []) - federated <= 0.04


CASES = {
    "skin-plain": lambda folder: compare_classifier("skin-lesions", "lesion", plain, 0.035, folder),
    "skin-gated": lambda folder: compare_classifier("skin-lesions", "lesion", Gated, 0.035, folder),
    "xray-plain": lambda folder: compare_classifier("child-chest-xray", "patient", plain, 0.015, folder),
    "xray-gated": lambda folder: compare_classifier("child-chest-xray", "patient", Gated, 0.015, folder),
    "skin-large": lambda folder: compare_classifier("skin-lesions", "lesion", large, 0.035, folder),
    "xray-large": lambda folder: compare_classifier("child-chest-xray", "patient", large, 0.035, folder),
    "skin-20-rounds": lambda folder: correct_drift(20, 0.58, folder),
    "skin-100-rounds": lambda folder: correct_drift(100, 0.78, folder),
    "glioma": segment_gliomas,
}

if __name__ == "__main__":
    os.environ.update(FEDACTORS_PROGRAM=str(PROGRAM), FEDACTORS_PYTHON=sys.executable)
    torch.set_num_threads(1)
    failed = []
    for case in sys.argv[1:] or CASES:
        print(case, flush=True)
        start = time.monotonic()
        with tempfile.TemporaryDirectory() as scratch:
            if not CASES[case](Path(scratch)):
                failed.append(case)
        print(f"  {time.monotonic() - start:.0f} s")
    sys.exit(f"Too far behind: {', '.join(failed)}" if failed else 0)
