"""PyTorch models: their weights as arrays, and training with noise. Only a function that needs PyTorch imports it."""

from __future__ import annotations

import os
from typing import Any, Callable, Dict, Mapping, Optional, Union

import numpy as np

from . import safetensors
from ._layout import Layout, to_array
from ._patients import Patient, Weights


def from_torch(state: Mapping[str, Any]) -> Dict[str, np.ndarray]:
    """Returns a ``state_dict`` as arrays. Those of a model on the CPU change with the model."""
    return {name: to_array(tensor) for name, tensor in state.items()}


def to_torch(weights: Mapping[str, np.ndarray]) -> Dict[str, Any]:
    """Returns tensors for ``load_state_dict``."""
    import torch

    return {name: torch.from_numpy(array) for name, array in weights.items()}


def load(model: Any, path: Union[str, "os.PathLike[str]"]) -> None:
    """Loads a trained ``model.safetensors`` into a PyTorch module, strictly, and sets it to evaluation mode.

    The file has no integer tensors, such as ``num_batches_tracked``. The module keeps its own. After
    ``train_privately``, the file has only the weights with ``requires_grad``. Freeze the same ones before this call.

    :raises ValueError: a floating-point tensor is missing, unknown or has another shape. The module is not changed.
    """
    stored = safetensors.read(path)
    trained = _list_trained(model)
    layout = Layout(trained if trained.keys() == stored.keys() else model.state_dict())
    weights = layout.join(stored, fault=f"The weights in {path} do not fit the model")
    model.load_state_dict(to_torch(weights), strict=False)
    model.eval()


def train_privately(
    model: Any, loss: Callable[[Any, Patient], Any], predict: Optional[Callable[[Any, Patient], Any]] = None
) -> None:
    """Trains the weights with ``requires_grad`` in a job with noise for patients. See ``fedactors.train_privately``.

    Frozen weights and buffers never leave the hospital, so the script must load the same ones everywhere.

    Every module runs in evaluation mode, also for the loss. So training, test and the exported model compute the same
    function: BatchNorm uses its stored statistics, and dropout is off.

    :param loss: Gets the model and one patient. Returns her loss as a scalar tensor.
    :param predict: Gets the model and one patient. Returns one prediction for each of her rows.
    :raises ValueError: a BatchNorm layer has no stored statistics.
    """
    import torch

    from . import init, train_privately as answer_tasks

    private = _PrivateModel(model)
    init(_list_trained(model))
    # The hook also reaches modules outside of the model, and a loss that calls model.train().
    hook = torch.nn.modules.module.register_module_forward_pre_hook(_keep_evaluating)
    try:
        answer_tasks(
            lambda weights, patient: private.differentiate(loss, weights, patient),
            None if predict is None else lambda weights, patient: private.predict(predict, weights, patient),
        )
    finally:
        hook.remove()


def _keep_evaluating(module: Any, _: Any) -> None:
    if module.training:
        _require_statistics(module)
        module.eval()


def _require_statistics(model: Any) -> None:
    """Without them, BatchNorm would scale a patient by herself in training, and by her batch after the export."""
    import torch

    for name, module in model.named_modules():
        if isinstance(module, torch.nn.modules.batchnorm._BatchNorm) and module.running_mean is None:
            raise ValueError(
                f"The BatchNorm layer '{name}' has no stored statistics, so its result depends on the batch. "
                "Use GroupNorm, or track_running_stats=True."
            )


def _list_trained(model: Any) -> Dict[str, Any]:
    return {name: tensor for name, tensor in model.named_parameters() if tensor.requires_grad}


class _PrivateModel:
    """Gives each patient the same model, whatever the patient before her has changed."""

    def __init__(self, model: Any) -> None:
        import torch

        _require_statistics(model)
        model.eval()
        if any(isinstance(module, torch.nn.RNNBase) for module in model.modules()):
            torch.backends.cudnn.enabled = False  # it has no gradient for these layers in evaluation mode
        self._torch = torch
        self._model = model
        self._trained = _list_trained(model)
        self._buffers = [
            (module, name, buffer.clone())
            for module in model.modules()
            for name, buffer in module.named_buffers("", False)
        ]
        self._weights: Optional[Weights] = None
        self._tensors: Dict[str, Any] = {}

    def differentiate(self, loss: Callable[[Any, Patient], Any], weights: Weights, patient: Patient) -> Dict[str, Any]:
        self._restore(weights)
        tensors = list(self._trained.values())
        parts = self._torch.autograd.grad(loss(self._model, patient), tensors, allow_unused=True)
        return {
            name: self._torch.zeros_like(tensor) if part is None else part.to_dense()
            for (name, tensor), part in zip(self._trained.items(), parts)
        }

    def predict(self, predict: Callable[[Any, Patient], Any], weights: Weights, patient: Patient) -> Any:
        self._restore(weights)
        with self._torch.no_grad():
            return predict(self._model, patient)

    def _restore(self, weights: Weights) -> None:
        if weights is not self._weights:
            self._weights = weights
            self._tensors = {name: self._torch.tensor(array) for name, array in weights.items()}
        with self._torch.no_grad():
            for name, tensor in self._trained.items():
                tensor.copy_(self._tensors[name])
        for module, name, start in self._buffers:
            setattr(module, name, start.clone())


def dice_loss(output: Any, target: Any, smooth: float = 1.0) -> Any:
    """Returns 1 minus the soft Dice of logits and a mask, as the mean over the rows of a batch.

    :param smooth: Is added to overlap and size, so that an empty mask also has a gradient.
    """
    predicted, target = output.sigmoid().flatten(1), target.flatten(1)
    overlap = (predicted * target).sum(1)
    return 1 - ((2 * overlap + smooth) / (predicted.sum(1) + target.sum(1) + smooth)).mean()


def random_flip(*dims: int, p: float = 0.5) -> Callable[..., Any]:
    """Returns an ``augment`` that mirrors a row's images and mask together. It returns a tuple.

    :param dims: Each of them is mirrored with the probability ``p``. Default: -1, left and right.
    """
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
    """Puts GroupNorm in the place of each BatchNorm, and returns the changed model. A frozen layer stays frozen."""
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
