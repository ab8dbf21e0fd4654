"""Repeats the kernel calls of a function. In a small network, vmap and autograd take a third of the time."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Callable, NamedTuple

import torch
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves
from torch.utils.weak import WeakIdKeyDictionary

from ._operations import require


class _Slot(int):
    """The number of a tensor."""


class _Call(NamedTuple):
    kernel: Callable[..., Any]
    arguments: Sequence[Any]
    options: dict[str, Any]
    results: list[_Slot]
    released: list[_Slot]  # no later call needs these


class Recording(TorchDispatchMode):
    """The calls that a function has made for some inputs. It keeps no tensor, so it remembers no row.

    The inputs are all tensors that the function reads. It must not branch on their values.
    """

    def __init__(self, function: Callable[[], torch.Tensor], inputs: Sequence[torch.Tensor]) -> None:
        super().__init__()
        self._slots = WeakIdKeyDictionary({tensor: _Slot(index) for index, tensor in enumerate(inputs)})
        self._count = len(inputs)
        self._calls: list[_Call] = []
        self._last_calls: dict[_Slot, int] = {}
        with self:
            self._output = self._find_slots(function())
        del self._last_calls[self._output]
        for slot, index in self._last_calls.items():
            self._calls[index].released.append(slot)

    @classmethod
    def _should_skip_dynamo(cls) -> bool:
        return False  # or else PyTorch imports its compiler, which takes seconds

    def replay(self, inputs: Sequence[torch.Tensor]) -> torch.Tensor:
        """Returns the function's result for other inputs with the same shapes and strides."""
        tensors = dict(enumerate(inputs))

        def fill(value: Any) -> Any:
            if type(value) is _Slot:
                return tensors[value]
            return [fill(item) for item in value] if type(value) is list else value

        with torch.inference_mode():
            for kernel, arguments, options, results, released in self._calls:
                result = kernel(*map(fill, arguments), **options)
                tensors.update(zip(results, _to_list(result)))
                for slot in released:
                    del tensors[slot]
        return tensors[self._output]

    def __torch_dispatch__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        options = kwargs or {}
        reads_value = torch.Tag.data_dependent_output in func.tags or any(map(torch.is_tensor, options.values()))
        require(not reads_value, f"PyTorch's {func} cannot be recorded.")
        call = _Call(func.op, [self._find_slots(argument) for argument in args], options, [], [])
        result = func(*args, **options)
        if func.is_view and torch.is_tensor(result) and result.is_set_to(args[0]):
            self._slots[result] = self._slots[args[0]]
            return result
        for tensor in _to_list(result):
            slot = _Slot(self._count)
            self._count += 1
            call.results.append(slot)
            self._last_calls[slot] = len(self._calls)
            if torch.is_tensor(tensor):
                self._slots[tensor] = slot
        for slot in tree_leaves(call.arguments):
            if type(slot) is _Slot:
                self._last_calls[slot] = len(self._calls)
        self._calls.append(call)
        return result

    def _find_slots(self, value: Any) -> Any:
        if isinstance(value, (list, tuple)):
            return [self._find_slots(item) for item in value] if any(map(torch.is_tensor, value)) else tuple(value)
        if not torch.is_tensor(value):
            return value
        require(value in self._slots, "PyTorch has made a tensor that cannot be recorded.")
        return self._slots[value]


def _to_list(result: Any) -> Sequence[Any]:
    return result if isinstance(result, (list, tuple)) else [result]
