"""Segments 3-D scans with MONAI: voxel spacing, patches, BatchNorm, deep supervision and sliding windows.

Each patient has one row, with a NIfTI scan and a mask whose labels are 1 for the rim and 2 for the core.
"""

import csv

import torch
from monai import transforms
from monai.data import DataLoader, Dataset
from monai.inferers import sliding_window_inference
from monai.losses import DiceCELoss
from monai.networks.nets import DynUNet

import fedactors as fa
from fedactors.torch import from_torch, to_torch

LABELS = {"rim": 1, "core": 2}
SPACING = (2, 2, 2)  # in millimetres
PATCH = (16, 16, 16)
BOTH = ["scan", "mask"]
DEVICE = "cuda" if torch.cuda.is_available() else "cpu"

PREPARE = [
    transforms.LoadImaged(BOTH, ensure_channel_first=True),
    transforms.Orientationd("scan", "RAS"),
    transforms.Spacingd("scan", SPACING),
    transforms.NormalizeIntensityd("scan", nonzero=True),
]
SAMPLE_PATCHES = [
    transforms.ResampleToMatchd("mask", "scan", mode="nearest", padding_mode="zeros"),
    transforms.SpatialPadd(BOTH, PATCH),
    transforms.RandCropByPosNegLabeld(BOTH, "mask", PATCH, pos=2, num_samples=2),
    transforms.RandFlipd(BOTH, 0.5, 0),
]


def build():
    torch.manual_seed(1)
    return DynUNet(
        spatial_dims=3,
        in_channels=1,
        out_channels=1 + len(LABELS),
        kernel_size=[3, 3, 3],
        strides=[1, 2, 2],
        upsample_kernel_size=[2, 2],
        filters=[8, 8, 8],
        norm_name="batch",
        deep_supervision=True,
    ).to(DEVICE)


def list_patients(folder, held_out):
    with open(folder / "patients.csv", newline="", encoding="utf-8") as file:
        rows = [row for row in csv.DictReader(file) if row["held_out"] == held_out]
    return [{key: str(folder / row[key]) for key in BOTH} for row in rows]


def train(model, patients, task):
    """Makes one pass over the patients, and returns the mean loss."""
    steps = transforms.Compose(PREPARE + SAMPLE_PATCHES).set_random_state(task.seed)
    measure_loss = DiceCELoss(to_onehot_y=True, softmax=True, batch=True)
    optimizer = torch.optim.AdamW(model.parameters(), task.settings.get("learning-rate", 0.02))
    losses = []
    model.train()
    for batch in fa.steps(DataLoader(Dataset(patients, steps), shuffle=True)):
        scans, masks = (batch[key].as_tensor().to(DEVICE) for key in BOTH)
        heads = model(scans).unbind(1)
        loss = sum(0.5**depth * measure_loss(head, masks) for depth, head in enumerate(heads))
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        losses.append(loss.item())
    return sum(losses) / len(losses)


@torch.no_grad()
def segment(model, patient):
    """Returns the predicted and the true labels, both on the grid of the mask's file."""
    loaded = transforms.Compose(PREPARE)(patient)
    logits = sliding_window_inference(loaded["scan"][None].to(DEVICE), PATCH, 2, model.eval())[0].cpu()
    predicted = transforms.ResampleToMatch()(logits, loaded["mask"]).argmax(0)
    return predicted.numpy(), loaded["mask"][0].numpy()


def evaluate(model, patients):
    """Returns each class's Dice scores. NaN leaves out a patient who does not have the class."""
    dice = {name: [] for name in LABELS}
    for patient in fa.steps(patients):
        predicted, true = segment(model, patient)
        for name, label in LABELS.items():
            found, present = predicted == label, true == label
            score = 2 * (found & present).sum() / (found.sum() + present.sum()) if present.any() else float("nan")
            dice[name].append(score)
    return dice


def main():
    model = build()
    fa.init(from_torch(model.state_dict()))
    while fa.is_running():
        task = fa.receive()
        model.load_state_dict(to_torch(task.weights))
        if task.round == 0:
            fa.send(task.weights, 0, metrics=evaluate(model, list_patients(task.data, held_out="1")))
        else:
            patients = list_patients(task.data, held_out="0")
            loss = train(model, patients, task)
            fa.send(from_torch(model.state_dict()), len(patients), loss)


if __name__ == "__main__":
    main()
