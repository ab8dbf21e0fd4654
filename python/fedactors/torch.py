"""PyTorch models: their weights as arrays, and helpers for networks. Only a function that needs PyTorch imports it."""

from __future__ import annotations

import os
from typing import Any, Dict, Mapping, Union

import numpy as np

from . import safetensors
from ._layout import Layout, to_array


def from_torch(state: Mapping[str, Any]) -> Dict[str, np.ndarray]:
    """Returns a ``state_dict`` as arrays. Those of a model on the CPU change with the model."""
    return {name: to_array(tensor) for name, tensor in state.items()}


def to_torch(weights: Mapping[str, np.ndarray]) -> Dict[str, Any]:
    """Returns tensors for ``load_state_dict``."""
    import torch

    return {name: torch.from_numpy(array) for name, array in weights.items()}


def load(model: Any, path: Union[str, "os.PathLike[str]"]) -> None:
    """Loads a trained ``model.safetensors`` into a PyTorch module, strictly, and sets it to evaluation mode.

    The file has no integer tensors, such as ``num_batches_tracked``. The module keeps its own.

    :raises ValueError: a floating-point tensor is missing, unknown or has another shape. The module is not changed.
    """
    stored = safetensors.read(path)
    layout = Layout(model.state_dict())
    weights = layout.join(stored, fault=f"The weights in {path} do not fit the model")
    model.load_state_dict(to_torch(weights), strict=False)
    model.eval()
