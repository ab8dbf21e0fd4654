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
