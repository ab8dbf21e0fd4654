"""Recognises pneumonia on chest X-rays.

FEDACTORS_DATA=DIR python3 train.py        trains once on the images in DIR
In a federation, the same script trains in each round on the images of its hospital.
"""

import csv

import numpy as np
import torch
from torch import nn

import fedactors as fa
from fedactors.torch import from_torch, to_torch

EPOCHS = 4
BATCH = 16
SMALL_PGM = b"P5\n48 48\n255\n"


def build():
    """GroupNorm looks at each image alone. So nothing but weights has to be averaged."""
    layers = []
    for before, after in ((1, 8), (8, 16), (16, 32)):
        layers += [nn.Conv2d(before, after, 3, padding=1), nn.GroupNorm(4, after), nn.ReLU(), nn.MaxPool2d(2)]
    return nn.Sequential(*layers, nn.Flatten(), nn.Linear(32 * 6 * 6, 1), nn.Flatten(0))


def read_image(path):
    """Returns 48 x 48 greys from 0 to 255."""
    content = path.read_bytes()
    if content.startswith(SMALL_PGM):
        return np.frombuffer(content, np.uint8, offset=len(SMALL_PGM)).reshape(48, 48)
    from PIL import Image  # only other sizes and formats need Pillow

    with Image.open(path) as image:
        if image.mode.startswith(("I", "F")):
            raise ValueError("An image has more than 8 bits. Convert it first, or most greys would become white.")
        return np.asarray(image.convert("L").resize((48, 48)))


def load(folder):
    """Returns images (n x 1 x 48 x 48) and labels (n), to train on and to test with."""
    with open(folder / "patients.csv", newline="") as file:
        patients = list(csv.DictReader(file))
    images = np.stack([read_image(folder / row["file"]) for row in patients])
    images = torch.from_numpy(images.astype(np.float32) / 128 - 1).reshape(-1, 1, 48, 48)
    labels = torch.tensor([float(row["pneumonia"]) for row in patients])
    held_out = torch.tensor([row.get("held_out") == "1" for row in patients])
    return images[~held_out], labels[~held_out], images[held_out], labels[held_out]


def predict(model, images):
    with torch.no_grad():
        return torch.sigmoid(model(images))


def train(model, images, labels):
    """Returns the mean loss."""
    optimizer = torch.optim.AdamW(model.parameters(), lr=1e-3, weight_decay=0.01)
    losses = []
    for epoch in range(EPOCHS):
        for batch in fa.steps(torch.randperm(len(images)).split(BATCH), epoch, EPOCHS):
            shift = torch.randint(-3, 4, (2,)).tolist()
            loss = nn.functional.binary_cross_entropy_with_logits(
                model(images[batch].roll(shift, (2, 3))), labels[batch]
            )
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
            losses.append(loss.item())
    return sum(losses) / len(losses)


def main():
    torch.set_num_threads(1)  # the same numbers in each run, and a core is left for the next hospital
    torch.manual_seed(1)
    model = build()
    fa.init(from_torch(model.state_dict()))
    while fa.is_running():
        task = fa.receive()
        model.load_state_dict(to_torch(task.weights))
        images, labels, test_images, test_labels = load(task.data)
        if task.round == 0:  # the task only tests the received model
            fa.send(task.weights, patients=0, predictions=predict(model, test_images), outcomes=test_labels)
        else:
            loss = train(model, images, labels)
            fa.send(from_torch(model.state_dict()), patients=len(images), loss=loss)


if __name__ == "__main__":
    main()
