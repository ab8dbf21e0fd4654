from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np


def to_array(tensor: Any) -> np.ndarray:
    """Returns a NumPy array, or a PyTorch tensor without a copy if it is on the CPU."""
    if hasattr(tensor, "detach"):
        tensor = tensor.detach().cpu()
        try:
            tensor = tensor.numpy()
        except TypeError:  # NumPy has no bfloat16
            tensor = tensor.float().numpy()
    return np.asarray(tensor)


class Layout:
    """Names, shapes and types of a script's weights. It also keeps the integer tensors: they stay at the hospital."""

    def __init__(self, weights: Mapping[str, Any]) -> None:
        arrays = {name: to_array(tensor) for name, tensor in weights.items()}
        for name, array in arrays.items():
            if array.dtype.kind not in "fiub":
                raise TypeError(f"{name} has the type {array.dtype}. Weights are real numbers.")
        self._types: dict[str, np.dtype] = {name: array.dtype for name, array in arrays.items()}
        self._shapes = {name: array.shape for name, array in arrays.items()}
        self._integers: dict[str, np.ndarray] = {}
        if not self.split(arrays):
            raise ValueError("There are no weights to train: no tensor has a floating-point type.")

    def split(self, weights: Mapping[str, Any]) -> dict[str, np.ndarray]:
        """Keeps the integer tensors, and returns the others: they go to the node.

        :raises ValueError: a name or a shape differs from the weights given to ``init``.
        """
        arrays = {name: to_array(tensor) for name, tensor in weights.items()}
        self._check("These weights differ from those given to init", self._shapes, arrays)
        self._integers = {name: arrays[name].astype(kind) for name, kind in self._types.items() if kind.kind != "f"}
        return {name: arrays[name] for name in self._shapes if name not in self._integers}

    def join(
        self, floats: Mapping[str, np.ndarray], fault: str = "The job's weights differ from those given to init"
    ) -> dict[str, np.ndarray]:
        """Returns all weights in the script's types and order.

        :param fault: the start of the error's message.
        :raises ValueError: the job trains a model with other names or shapes.
        """
        expected = {name: shape for name, shape in self._shapes.items() if name not in self._integers}
        self._check(fault, expected, floats)
        return {
            name: self._integers[name].copy() if name in self._integers else floats[name].astype(kind, copy=False)
            for name, kind in self._types.items()
        }

    @staticmethod
    def _check(what: str, expected: Mapping[str, tuple[int, ...]], found: Mapping[str, np.ndarray]) -> None:
        faults: list[str] = [f"{name} is missing" for name in expected if name not in found]
        faults += [f"{name} is unknown" for name in found if name not in expected]
        faults += [
            f"{name} has the shape {found[name].shape} instead of {shape}"
            for name, shape in expected.items()
            if name in found and found[name].shape != shape
        ]
        if faults:
            more = f", and {len(faults) - 5} more" if len(faults) > 5 else ""
            raise ValueError(f"{what}: {', '.join(faults[:5])}{more}.")
