"""Segments gliomas in FLAIR scans with a MONAI U-Net.

In a federation, this script trains in each round on the patients of its hospital. job.conf gives its settings.
"""

import csv
import functools
import io
import math
from dataclasses import dataclass

import numpy as np
import torch
from monai.losses import DiceCELoss
from monai.networks.nets import UNet
from PIL import Image
from torch.nn import functional

import fedactors as fa
from fedactors.torch import from_torch, to_torch

BACKGROUND = 20  # darker greys lie outside the head
CROP = 2 / 3  # of a slice's width and height; training on crops is twice as fast
TRUE_COLOUR = (0, 200, 255)
PREDICTED_COLOUR = (255, 140, 0)


@dataclass
class Patient:
    scan: torch.Tensor  # slices x 3 x height x width: each slice between its two neighbours
    mask: torch.Tensor  # slices x 1 x height x width: 1 for tumour
    is_held_out: bool


def build():
    torch.manual_seed(1)
    model = UNet(2, 3, 1, channels=(16, 32, 64, 64), strides=(2, 2, 2), act="relu", norm="batch")
    torch.nn.init.constant_(model.model[-1].conv.bias, -3)  # few pixels are tumour
    return model.to(memory_format=torch.channels_last)


@functools.lru_cache(2)  # one table for training and one for tests
def read_patients(folder, job, table):
    slices = {}
    for row in csv.DictReader(io.StringIO(table)):
        slices.setdefault(row["patient"], []).append(row)
    return [read_patient(folder, rows) for rows in slices.values()]


def read_patient(folder, rows):
    rows = sorted(rows, key=lambda row: float(row["slice"]))
    scan = read_volume(folder, rows, "file")
    head = scan[scan > BACKGROUND]
    scan = (scan - head.mean()) / head.std()
    padded = torch.cat([scan[:1], scan, scan[-1:]])
    mask = read_volume(folder, rows, "mask") > 0
    return Patient(torch.stack([padded[:-2], scan, padded[2:]], 1), mask[:, None].float(), rows[0]["held_out"] == "1")


def read_volume(folder, rows, column):
    return torch.from_numpy(np.stack([np.asarray(Image.open(folder / row[column]), np.float32) for row in rows]))


def train(model, patients, rate, batch_size):
    """Shows each slice with a tumour once, and half as many others. Returns the mean loss."""
    scans = torch.cat([patient.scan for patient in patients])
    masks = torch.cat([patient.mask for patient in patients])
    has_tumour = masks.flatten(1).any(1)
    sick = has_tumour.nonzero()[:, 0]
    healthy = shuffle((~has_tumour).nonzero()[:, 0])[: len(sick) // 2]
    slices = shuffle(torch.cat([sick, healthy]))
    measure_loss = DiceCELoss(sigmoid=True, batch=True)
    optimizer = torch.optim.Adam(model.parameters(), rate)
    losses = []
    model.train()
    for batch in fa.steps(slices.tensor_split(math.ceil(len(slices) / batch_size))):
        images, truth = augment(scans[batch], masks[batch])
        loss = measure_loss(model(images), truth)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        losses.append(loss.item())
    return sum(losses) / len(losses)


def shuffle(numbers):
    return numbers[torch.randperm(len(numbers))]


def augment(images, masks):
    """Mirrors, turns, zooms and crops each image with its mask, and changes its contrast."""
    count, _, size, _ = images.shape
    moves = CROP * torch.eye(2, 3) + torch.tensor([0.06, 0.06, 0.1]) * torch.randn(count, 2, 3)
    moves[torch.rand(count) < 0.5, :, 0] *= -1
    grid = functional.affine_grid(moves, [count, 1, round(CROP * size), round(CROP * size)], align_corners=False)
    both = functional.grid_sample(torch.cat([images, masks], 1), grid, padding_mode="border", align_corners=False)
    contrast = 1 + 0.15 * torch.randn(count, 1, 1, 1)
    return both[:, :3] * contrast, both[:, 3:]


@torch.no_grad()
def segment(model, patient):
    """Returns slices x height x width, true for tumour. A patient has one glioma, so only one region counts."""
    model.eval()
    risk = model(patient.scan).sigmoid()[:, 0]
    surroundings = functional.avg_pool3d(functional.avg_pool2d(risk, 9, 1, 4)[None], (3, 1, 1), 1, (1, 0, 0))[0]
    certainty = (risk * surroundings).numpy()
    return grow(certainty == certainty.max(), within=risk.numpy() > 0.5)


def grow(region, within):
    """Returns the voxels of `within` that are connected to the region."""
    while True:
        larger = within & (region | touches(region))
        if (larger == region).all():
            return region
        region = larger


def touches(region):
    """Returns the voxels that have a neighbour in the region."""
    neighbours = np.zeros_like(region)
    for axis in range(region.ndim):
        source, target = region.swapaxes(0, axis), neighbours.swapaxes(0, axis)
        target[1:] |= source[:-1]
        target[:-1] |= source[1:]
    return neighbours


def measure_dice(predicted, patient):
    """Compares whole volumes. NaN, which leaves the patient out, if neither has a tumour."""
    truth = patient.mask[:, 0].numpy() > 0
    sizes = predicted.sum() + truth.sum()
    return 2 * (predicted & truth).sum() / sizes if sizes > 0 else math.nan


def draw_examples(patients, predictions, dice):
    """Returns caption -> PNG file, for the worst, the median and the best patient."""
    order = np.argsort(dice)
    chosen = {"Worst": order[0], "Median": order[len(order) // 2], "Best": order[-1]}
    return {
        f"{rank}: Dice {dice[at]:.2f}. Blue: true. Orange: predicted.": draw(patients[at], predictions[at])
        for rank, at in chosen.items()
    }


def draw(patient, predicted):
    """Draws both outlines on the slice with the most tumour."""
    at = int(patient.mask.sum((1, 2, 3)).argmax())
    greys = enlarge(patient.scan[at, 1])
    picture = np.interp(greys, (greys.min(), greys.max()), (0, 255)).astype(np.uint8)[..., None].repeat(3, 2)
    for mask, colour in ((patient.mask[at, 0], TRUE_COLOUR), (predicted[at], PREDICTED_COLOUR)):
        inside = enlarge(mask) > 0.5
        picture[np.where(inside, touches(~inside), touches(inside))] = colour
    file = io.BytesIO()
    Image.fromarray(picture).save(file, "PNG")
    return file.getvalue()


def enlarge(image):
    return np.asarray(Image.fromarray(np.asarray(image, np.float32)).resize((288, 288), Image.BILINEAR))


def choose_rate(task):
    """The learning rate halves every few rounds."""
    return task.settings["learning-rate"] * 0.5 ** ((task.round - 1) / task.settings["half-life"])


def main():
    model = build()
    fa.init(from_torch(model.state_dict()))
    while fa.is_running():
        task = fa.receive()
        torch.set_num_threads(task.settings["threads"])
        model.load_state_dict(to_torch(task.weights))
        patients = read_patients(task.data, task.job, (task.data / "patients.csv").read_text("utf-8"))
        if task.round > 0:
            trained = [patient for patient in patients if not patient.is_held_out]
            loss = train(model, trained, choose_rate(task), task.settings["batch-size"])
            fa.send(from_torch(model.state_dict()), len(trained), loss)
            continue

        # Round 0 only tests the received model.
        tested = [patient for patient in patients if patient.is_held_out]
        predictions = [segment(model, patient) for patient in tested]
        dice = [measure_dice(predicted, patient) for predicted, patient in zip(predictions, tested)]
        pictures = draw_examples(tested, predictions, dice) if task.wants_pictures else None
        fa.send(task.weights, 0, metrics={"dice": dice}, pictures=pictures)


if __name__ == "__main__":
    main()
