"""Records the ATen operations of a module while it computes a made-up row.

The module gets PyTorch's own results and gradients, so the same pass is the reference for its graph.
What depends on no row and no trained weight becomes a constant.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import torch
from torch._decomp import decomposition_table
from torch.overrides import TorchFunctionMode
from torch.utils._python_dispatch import TorchDispatchMode, _disable_current_modes
from torch.utils._pytree import tree_leaves, tree_map_only

from ._graph import WEIGHTS, Graph, Node
from ._memory import Memory
from ._operations import OPERATIONS
from ._refusals import ExportError, Line, find_line
from ._rewrites import KEEPS_STATE, REWRITES

_READS_VALUE = (
    "Python reads a tensor's value here, as in an if, item() or numpy(). A graph cannot branch on values. "
    "Use torch.where(condition, a, b). To augment images, use random_flip and random_affine of fedactors.torch."
)
_UNSET = {"empty", "empty_like", "empty_strided", "empty_permuted", "new_empty", "new_empty_strided"}
_USES_ONLY_SHAPE = {"zeros_like", "ones_like", "full_like", "new_zeros", "new_ones", "new_full", "is_same_size"}
_READERS = [getattr(torch.Tensor, name) for name in ["tolist", "numpy", "__array__", "__dlpack__", "__float__"]]
_MAX_DEPTH = 20


class Tracer(TorchDispatchMode):
    """One pass of a module. ``sources`` has the values of its inputs, tensors and draws."""

    def __init__(self, graph: Graph, state: Sequence[torch.Tensor]) -> None:
        super().__init__()
        self.memory = Memory(graph)
        self.sources: dict[Node, torch.Tensor] = {}
        self.draws: dict[Node, Line] = {}
        self._graph = graph
        self._state = {tensor.untyped_storage() for tensor in state}
        self._rewriting: list[str] = []

    @classmethod
    def _should_skip_dynamo(cls) -> bool:
        return False  # or else PyTorch imports its compiler, which takes seconds

    @contextmanager
    def record(self) -> Iterator[None]:
        with _PythonCalls(self.memory), self:
            yield

    def add_source(self, node: Node, tensor: torch.Tensor) -> torch.Tensor:
        """Returns a copy that holds the node, and that the module may overwrite."""
        self.sources[node] = tensor.float()
        copy = tensor.clone()
        self.memory.bind(copy, node)
        return copy

    def emit(self, op: str, *operands: Any, **settings: Any) -> torch.Tensor:
        """Adds an operation of the allowlist, and returns its result."""
        with _disable_current_modes():
            tensors = [torch.as_tensor(operand) for operand in operands]
            node = self._graph.add(op, *map(self.memory.read, tensors), **settings)
            result = OPERATIONS[op].run(*(tensor.float() for tensor in tensors), **settings)
            result = result.detach().clone(memory_format=torch.contiguous_format)
            self.memory.bind(result, node)
            return result

    def draw(self, shape: Sequence[int]) -> torch.Tensor:
        """Adds uniform random numbers from 0 to below 1."""
        with _disable_current_modes():
            node = self._graph.add_draw(len(self.draws), list(shape))
            self.draws[node] = find_line()
            return self.add_source(node, torch.rand(shape))

    def __torch_dispatch__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        name = func.overloadpacket.__name__
        if torch._C._dispatch_has_kernel_for_dispatch_key(func.name(), torch.DispatchKey.CompositeImplicitAutograd):
            with self:
                return func._op_dk(torch.DispatchKey.CompositeImplicitAutograd, *args, **kwargs)
        if name in _UNSET:
            return func(*args, **kwargs).zero_()
        if name in _USES_ONLY_SHAPE:
            return func(*args, **kwargs)
        tensors = _list_tensors([args, kwargs])
        if not self._rewriting:
            self._check_gradients(tensors)
        if func.is_view or torch.Tag.inplace_view in func.tags:
            return func(*args, **kwargs)
        if func._schema.is_mutable and _list_tensors([kwargs.get("out"), args])[0].untyped_storage() in self._state:
            raise ExportError(KEEPS_STATE)
        is_random = torch.Tag.nondeterministic_seeded in func.tags
        if not is_random and not any(map(self.memory.varies, tensors)):
            return func(*args, **kwargs)
        if torch.Tag.data_dependent_output in func.tags:
            raise ExportError(_READS_VALUE)
        if func._schema.is_mutable:
            return self._record_write(func, args, kwargs, is_random)
        return self._record_result(func, args, kwargs, is_random)

    def _record_result(self, func: Any, args: Sequence[Any], kwargs: dict[str, Any], is_random: bool) -> Any:
        result = func(*args, **kwargs)
        outputs = _list_tensors(result)
        operands = {tensor.untyped_storage() for tensor in _list_tensors(args)}
        if all(output.untyped_storage() in operands or output.numel() == 0 for output in outputs):
            return result  # an assertion, or a view that its schema does not declare
        rewritten = _list_tensors(self._rewrite(func.overloadpacket.__name__, func, args, kwargs))
        for output in outputs:
            self.memory.bind(output, None)
        for output, value in zip(outputs, rewritten):
            if output.numel() == value.numel() > 0:
                self.memory.bind(output, self.memory.read(value))
            if is_random:
                output.copy_(value)
        return result

    def _record_write(self, func: Any, args: Sequence[Any], kwargs: dict[str, Any], is_random: bool) -> Any:
        if "out" in kwargs:
            raise ExportError("The argument out= cannot be exported. Assign the result instead.")
        name = func.overloadpacket.__name__
        if name not in REWRITES:
            name = name.removesuffix("_")
        pure = getattr(getattr(torch.ops.aten, name, None), func._overloadname, None)
        target = args[0]
        if target.numel() == 0:
            return target
        value = _list_tensors(self._rewrite(name, pure, args, kwargs))[0]
        if target.requires_grad and not torch.is_grad_enabled():
            # Autograd does not see this write, so the gradient flows to the old value.
            value = self.emit("add", value, self.emit("sub", target, self.emit("detach", target)))
        self.memory.write(target, self.memory.read(value.expand(target.shape)))
        return target.copy_(value) if is_random else func(*args, **kwargs)

    def _rewrite(self, name: str, func: Any, args: Sequence[Any], kwargs: dict[str, Any]) -> Any:
        if not self._rewriting:
            args, kwargs = tree_map_only(torch.Tensor, self._keep_detached, (args, kwargs))
        self._rewriting.append(name)
        try:
            result = NotImplemented
            with self:
                if name in REWRITES:
                    result = REWRITES[name](self, *args, **kwargs)
                elif func in decomposition_table and len(self._rewriting) < _MAX_DEPTH:
                    result = decomposition_table[func](*args, **kwargs)
            if result is NotImplemented:
                raise ExportError(
                    f"Hospitals cannot run the operation '{self._rewriting[0]}' in this form. "
                    "Write it with other tensor operations."
                )
            return result
        finally:
            self._rewriting.pop()

    def _keep_detached(self, tensor: torch.Tensor) -> torch.Tensor:
        """Stops the gradient wherever PyTorch does: after detach(), .data and no_grad()."""
        if (tensor.requires_grad and torch.is_grad_enabled()) or not self.memory.varies(tensor):
            return tensor
        node = self.memory.read(tensor)
        if WEIGHTS not in node.origins:
            return tensor
        copy = tensor.clone()
        self.memory.bind(copy, self._graph.add("detach", node))
        return copy

    def _check_gradients(self, tensors: Sequence[torch.Tensor]) -> None:
        for tensor in tensors:
            if not tensor.requires_grad or tensor.numel() == 0:
                continue
            # PyTorch turns forward gradients off inside an autograd.Function.
            if not torch._C._is_fwd_grad_enabled() and not torch.is_inference_mode_enabled():
                raise ExportError(
                    "A torch.autograd.Function has its own backward, which is code and cannot travel. "
                    "Use plain operations and detach(). For example, 2 * x.detach() - x reverses a gradient."
                )
            if torch.is_grad_enabled() and not self.memory.varies(tensor):
                raise ExportError(
                    "A tensor with requires_grad is no parameter of the model, so it would not train. "
                    "Register it in the model, as nn.ModuleList does, or call requires_grad_(False) on it."
                )


class _PythonCalls(TorchFunctionMode):
    """Handles the calls that read values without an ATen operation, or only to check them."""

    def __init__(self, memory: Memory) -> None:
        super().__init__()
        self._memory = memory

    def __torch_function__(
        self, func: Any, types: Any, args: Sequence[Any] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        if func in _READERS and self._memory.varies(args[0]):
            raise ExportError(_READS_VALUE)
        if func in (torch.tensor, torch.as_tensor, torch.Tensor.new_tensor):
            listed = _list_tensors([argument for argument in args if not torch.is_tensor(argument)])
            if any(map(self._memory.varies, listed)):
                raise ExportError("torch.tensor would freeze the values of a made-up row here. Use torch.stack.")
        if func is torch.nn.functional.one_hot and self._memory.varies(args[0]):
            func = _one_hot
        return func(*args, **(kwargs or {}))


def _one_hot(tensor: torch.Tensor, num_classes: int = -1) -> torch.Tensor:
    if num_classes < 0:
        raise ExportError("The shape of one_hot depends on values here. Give it num_classes.")
    return (tensor[..., None] == torch.arange(num_classes)).long()


def _list_tensors(values: Any) -> list[torch.Tensor]:
    return [value for value in tree_leaves(values) if isinstance(value, torch.Tensor)]
