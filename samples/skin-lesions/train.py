"""Tells malignant skin lesions from benign ones with a ResNet-18.

The job starts from the weights that `fedactors-images weights` writes. See README.md.
"""

import csv
import math

import fedactors as fa
import numpy as np
import torch
from fedactors.torch import from_torch, to_torch
from torch import nn
from torch.nn import functional as F

MEAN = torch.tensor([0.485, 0.456, 0.406]).view(3, 1, 1)
DEVIATION = torch.tensor([0.229, 0.224, 0.225]).view(3, 1, 1)
USUAL_SETTINGS = {"image-size": 96, "steps": 20, "batch-size": 32, "learning-rate": 2e-4, "rounds": 30}


class Block(nn.Module):
    def __init__(self, inputs, outputs):
        super().__init__()
        stride = outputs // inputs
        self.conv1 = nn.Conv2d(inputs, outputs, 3, stride, padding=1)
        self.conv2 = nn.Conv2d(outputs, outputs, 3, padding=1)
        self.downsample = nn.Identity()
        if stride > 1:
            self.downsample = nn.Sequential(nn.Conv2d(inputs, outputs, 1, stride))

    def forward(self, maps):
        change = self.conv2(F.relu(self.conv1(maps)))
        return F.relu(change + self.downsample(maps))


class ResNet18(nn.Module):
    """Has the names of torchvision's ResNet-18, but no norms: they are part of the pretrained filters."""

    def __init__(self):
        super().__init__()
        self.conv1 = nn.Conv2d(3, 64, 7, stride=2, padding=3)
        self.layer1 = nn.Sequential(Block(64, 64), Block(64, 64))
        self.layer2 = nn.Sequential(Block(64, 128), Block(128, 128))
        self.layer3 = nn.Sequential(Block(128, 256), Block(256, 256))
        self.layer4 = nn.Sequential(Block(256, 512), Block(512, 512))
        self.fc = nn.Linear(512, 1)

    def find_maps(self, images):
        maps = F.max_pool2d(F.relu(self.conv1(images)), 3, stride=2, padding=1)
        return self.layer4(self.layer3(self.layer2(self.layer1(maps))))

    def forward(self, images):
        return self.fc(self.find_maps(images).mean((2, 3))).squeeze(1)


def read_image(path, size):
    """Returns 3 x size x size numbers in the scale of ImageNet."""
    from PIL import Image

    with Image.open(path) as image:
        pixels = np.array(image.convert("RGB").resize((size, size), Image.BILINEAR))
    colours = torch.from_numpy(pixels).permute(2, 0, 1) / 255
    return (colours - MEAN) / DEVIATION


def read_rows(folder, held_out):
    with open(folder / "patients.csv", newline="", encoding="utf-8") as file:
        return [row for row in csv.DictReader(file) if row["held_out"] == held_out]


def read_images(folder, rows, size):
    return torch.stack([read_image(folder / row["file"], size) for row in rows])


def read_labels(rows):
    return torch.tensor([float(row["malignant"]) for row in rows])


def augment(images):
    """Mirrors, turns, zooms, shifts and lights each image at random."""

    def draw(largest):
        return largest * (2 * torch.rand(len(images)) - 1)

    mirror = torch.where(draw(1) > 0, 1.0, -1.0)
    angle = draw(math.pi)
    zoom = 1 + draw(0.1)
    sin = zoom * angle.sin()
    cos = zoom * angle.cos()
    places = torch.stack([mirror * cos, -sin, draw(0.2), mirror * sin, cos, draw(0.2)], 1).view(-1, 2, 3)
    grid = F.affine_grid(places, images.shape, align_corners=False)
    moved = F.grid_sample(images, grid, padding_mode="reflection", align_corners=False)
    return moved * (1 + draw(0.2)).view(-1, 1, 1, 1) + draw(0.2).view(-1, 1, 1, 1)


def train(model, task, settings):
    rows = read_rows(task.data, held_out="0")
    progress = min(1, (task.round - 1) / settings["rounds"])
    rate = settings["learning-rate"] * (1 + math.cos(math.pi * progress)) / 2
    optimizer = torch.optim.Adam(model.parameters(), rate)
    losses = []
    for _ in fa.steps(range(settings["steps"])):
        batch = [rows[i] for i in torch.randperm(len(rows))[: settings["batch-size"]]]
        images = augment(read_images(task.data, batch, settings["image-size"]))
        loss = F.binary_cross_entropy_with_logits(model(images), read_labels(batch))
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        losses.append(loss.item())
    fa.send(from_torch(model.state_dict()), patients=len(rows), loss=sum(losses) / len(losses))


def test(model, task, settings):
    rows = read_rows(task.data, held_out="1")
    size = settings["batch-size"]
    predictions = []
    for start in fa.steps(range(0, len(rows), size)):
        images = read_images(task.data, rows[start : start + size], settings["image-size"])
        with torch.no_grad():
            predictions += torch.sigmoid(model(images)).tolist()
    fa.send(task.weights, patients=0, predictions=predictions, outcomes=read_labels(rows))


def main():
    model = ResNet18()
    fa.init(from_torch(model.state_dict()))
    while fa.is_running():
        task = fa.receive()
        settings = {**USUAL_SETTINGS, **task.settings}
        model.load_state_dict(to_torch(task.weights))
        if task.round == 0:
            test(model, task, settings)
        else:
            train(model, task, settings)


if __name__ == "__main__":
    main()
