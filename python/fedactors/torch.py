"""PyTorch models: their weights as arrays, and helpers for networks. Only a function that needs PyTorch imports it."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any, Callable

import numpy as np

from . import safetensors
from ._extras import optional_imports
from ._layout import Layout, to_array


def from_torch(state: Mapping[str, Any]) -> dict[str, np.ndarray]:
    """Returns a ``state_dict`` as arrays. For a model on the CPU, they share its memory."""
    return {name: to_array(tensor) for name, tensor in state.items()}


def to_torch(weights: Mapping[str, np.ndarray]) -> dict[str, Any]:
    """Returns tensors for ``load_state_dict``."""
    with optional_imports():
        import torch

    return {name: torch.from_numpy(array) for name, array in weights.items()}


def load(model: Any, path: str | os.PathLike[str]) -> None:
    """Loads a script's ``model.safetensors`` into a PyTorch module, strictly, and sets it to evaluation mode.

    The file has no integer tensors, such as ``num_batches_tracked``. The module keeps its own.
    For a network, use the result's ``state_dict()``, or ``read_state_dict`` of ``fedactors.networks.file``.

    :raises ValueError: a floating-point tensor is missing, unknown or has another shape. The module is not changed.
    """
    stored = safetensors.read(path)
    layout = Layout(model.state_dict())
    weights = layout.join(stored, fault=f"The weights in {path} do not fit the model")
    model.load_state_dict(to_torch(weights), strict=False)
    model.eval()


def dice_loss(output: Any, target: Any, smooth: float = 1.0) -> Any:
    """Returns 1 minus the soft Dice of logits and a mask, as the mean over the rows and classes of a batch.

    :param output: Has the rows, the classes, and then two or three sizes. With only three dimensions, it has one class.
    :param smooth: Added to the overlap and size, so that an empty mask still has a gradient.
    """
    first_size = 2 if output.dim() > 3 else 1
    predicted, target = output.sigmoid().flatten(first_size), target.reshape(output.shape).flatten(first_size)
    overlap = (predicted * target).sum(-1)
    return 1 - ((2 * overlap + smooth) / (predicted.sum(-1) + target.sum(-1) + smooth)).mean()


def random_flip(*dims: int, p: float = 0.5) -> Callable[..., Any]:
    """Returns an ``augment`` that mirrors a row's images and mask together. It returns a tuple.

    :param dims: Each of them is mirrored with the probability ``p``. Default: -1, left and right.
    """
    with optional_imports():
        import torch

    if not all(isinstance(dim, int) for dim in dims):
        raise TypeError("Write augment=random_flip(), or name dimensions as in random_flip(-1, -2).")

    def flip(*images: Any) -> Any:
        for dim in dims or [-1]:
            chosen = torch.rand(len(images[0]), device=images[0].device) < p
            images = tuple(torch.where(chosen.view(-1, *[1] * (x.dim() - 1)), x.flip(dim), x) for x in images)
        return images

    return flip


def random_affine(degrees: float = 10, translate: float = 0.05, scale: float = 0.1) -> Callable[..., Any]:
    """Returns an ``augment`` that rotates, shifts and zooms a row's images and mask together. It returns a tuple.

    All slices of a volume move alike. Pixels are interpolated, so the edge of a mask gets values between 0 and 1.

    :param degrees: The largest rotation, in either direction.
    :param translate: The largest shift, as a share of width and height.
    :param scale: The largest change of size, as a share.
    """
    with optional_imports():
        import torch
        from torch.nn import functional as F

    if torch.is_tensor(degrees):
        raise TypeError("Write augment=random_affine(), with the brackets.")

    def move(*images: Any) -> Any:
        turn, zoom, right, down = 2 * torch.rand(4, len(images[0]), device=images[0].device) - 1
        angle = torch.deg2rad(turn * degrees)
        cos, sin = angle.cos() / (1 + zoom * scale), angle.sin() / (1 + zoom * scale)
        aspect = images[0].shape[-2] / images[0].shape[-1]
        matrix = torch.stack([cos, -sin * aspect, 2 * translate * right, sin / aspect, cos, 2 * translate * down], 1)
        moved = []
        for image in images:
            slices = image.flatten(1, -3)
            grid = F.affine_grid(matrix.view(-1, 2, 3), slices.shape, align_corners=False)
            moved.append(F.grid_sample(slices, grid, align_corners=False).view(image.shape))
        return tuple(moved)

    return move


def replace_batch_norm(model: Any) -> Any:
    """Replaces each BatchNorm with GroupNorm and returns the modified model. Frozen layers stay frozen."""
    with optional_imports():
        from torch import nn

    if isinstance(model, nn.modules.batchnorm._BatchNorm) or getattr(model, "track_running_stats", False):
        channels = model.num_features
        # Without pixels, a group of few channels would lose nearly all that it holds.
        groups = max((n for n in range(1, 33) if channels % n == 0 and channels // n >= 8), default=1)
        norm = nn.GroupNorm(groups, channels, model.eps, model.affine)
        norm.weight, norm.bias = model.weight, model.bias
        # Some libraries put dropout and activation inside their BatchNorm.
        inner = list(model.children())
        return nn.Sequential(norm, *inner) if inner else norm
    for name, child in model.named_children():
        setattr(model, name, replace_batch_norm(child))
    return model
