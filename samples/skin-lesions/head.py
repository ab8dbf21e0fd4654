"""A PyTorch head on the encoder's numbers, trained with noise for patients. See README.md.

The script only says what the loss of one patient is. The node samples, clips, adds the noise and takes the steps.
"""

import functools

import fedactors as fa
import torch
from torch import nn
from torch.nn import functional as F

FEATURES = [f"f{number}" for number in range(1, 961)]


@functools.lru_cache(None)
def read(patient):
    """Returns the encoder's numbers and the label of each image. The cache keeps them for later rounds."""
    features = torch.tensor([[float(row[name]) for name in FEATURES] for row in patient.rows])
    labels = torch.tensor([float(row["malignant"]) for row in patient.rows])
    return features, labels


def loss(model, patient):
    features, labels = read(patient)
    return F.binary_cross_entropy_with_logits(model(features).squeeze(1), labels)


def predict(model, patient):
    features, _ = read(patient)
    return torch.sigmoid(model(features).squeeze(1))


if __name__ == "__main__":
    head = nn.Linear(len(FEATURES), 1)
    nn.init.zeros_(head.weight)
    nn.init.zeros_(head.bias)
    fa.torch.train_privately(head, loss, predict)
