"""Knows which node each tensor of a trace holds.

It follows storages, and not tensors. So one rule turns every view and every write in place into pure operations.
"""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

import torch

from ._graph import Graph, Node
from ._refusals import ExportError
from .file import CONSTANT


class _Content(NamedTuple):
    node: Node | None  # None for a result that no graph can compute
    strides: tuple[int, ...]


class Memory:
    """A tensor that it does not know is a constant."""

    def __init__(self, graph: Graph) -> None:
        self.constants: dict[Node, torch.Tensor] = {}
        self._graph = graph
        self._contents: WeakKeyDictionary[Any, _Content] = WeakKeyDictionary()

    def varies(self, tensor: torch.Tensor) -> bool:
        """Whether the tensor depends on the row, the trained weights or a draw."""
        content = self._contents.get(tensor.untyped_storage())
        if content is None or tensor.numel() == 0:
            return False
        return content.node is None or bool(content.node.origins)

    def bind(self, tensor: torch.Tensor, node: Node | None) -> None:
        """Records the value of a new tensor."""
        if node:
            node = self.reshape(node, tensor.shape)
        self._contents[tensor.untyped_storage()] = _Content(node, tensor.stride())

    def write(self, tensor: torch.Tensor, node: Node) -> None:
        """Records that a tensor is overwritten. It may be a part of another one."""
        whole = tensor.as_strided([tensor.untyped_storage().nbytes() // tensor.itemsize], [1], 0)
        if tensor.numel() == len(whole):
            self.bind(tensor, node)
            return
        both = self._graph.add("cat", self.read(whole), self.reshape(node, [node.size]), dim=0)
        places = torch.arange(len(whole))
        places[_list_places(tensor, len(whole))] = len(whole) + torch.arange(node.size)
        self.bind(whole, self._graph.add("gather", both, self.read(places), dim=0))

    def read(self, tensor: torch.Tensor) -> Node:
        """Returns the node with the tensor's present value."""
        content = self._contents.get(tensor.untyped_storage())
        if content is None:
            return self._add_constant(tensor)
        if content.node is None:
            raise ExportError("The indices of a pooling layer cannot be exported. Use nn.Upsample to enlarge an image.")
        if (content.node.shape, content.strides) == (tensor.shape, tensor.stride()):
            return content.node
        stored = self._permute(content.node, _order_by_stride(content.strides))
        view = self._slice(stored, tensor)
        if view:
            return view
        places = self.read(_list_places(tensor, stored.size))
        return self.reshape(self._graph.add("gather", self.reshape(stored, [stored.size]), places, dim=0), tensor.shape)

    def reshape(self, node: Node, shape: Sequence[int]) -> Node:
        """Returns a node with the same numbers in this shape."""
        if node.op == "view":
            node = node.inputs[0]
        return node if node.shape == tuple(shape) else self._graph.add("view", node, shape=list(shape))

    def _slice(self, stored: Node, view: torch.Tensor) -> Node | None:
        """Takes the view as a box from a grid with the view's strides. Returns None if there is no such grid."""
        sizes = [size if stride else 1 for size, stride in zip(view.shape, view.stride())]
        order = _order_by_stride(view.stride())
        axes = [(sizes[dim], view.stride(dim)) for dim in order if sizes[dim] > 1] + [(1, 1)]
        grid = []
        box = []
        outer = stored.size
        for length, stride in axes:
            start = view.storage_offset() % outer // stride
            if outer % stride or start + length > outer // stride:
                return None
            grid.append(outer // stride)
            box.append((start, length))
            outer = stride
        node = self.reshape(stored, grid)
        for dim, (start, length) in enumerate(box):
            if length < grid[dim]:
                node = self._graph.add("slice", node, dim=dim, start=start, length=length)
        node = self.reshape(node, [sizes[dim] for dim in order])
        return self._expand(self._permute(node, [order.index(dim) for dim in range(len(order))]), view.shape)

    def _permute(self, node: Node, dims: list[int]) -> Node:
        moved = [dim for dim in dims if node.shape[dim] > 1]
        if moved == sorted(moved):
            return self.reshape(node, [node.shape[dim] for dim in dims])
        return self._graph.add("permute", node, dims=dims)

    def _expand(self, node: Node, shape: Sequence[int]) -> Node:
        return node if node.shape == tuple(shape) else self._graph.add("expand", node, shape=list(shape))

    def _add_constant(self, tensor: torch.Tensor) -> Node:
        values = tensor.detach().float()
        for dim in range(values.dim()):
            if (values == values.narrow(dim, 0, 1)).all():
                values = values.narrow(dim, 0, 1)
        digest = hashlib.sha256(repr(tuple(values.shape)).encode() + values.numpy().tobytes())
        node = self._graph.add_tensor(CONSTANT + digest.hexdigest()[:16], values.shape, is_trained=False)
        self.constants[node] = values.clone()
        return self._expand(node, tensor.shape)


def _order_by_stride(strides: Sequence[int]) -> list[int]:
    return sorted(range(len(strides)), key=lambda dim: -strides[dim])


def _list_places(view: torch.Tensor, length: int) -> torch.Tensor:
    return torch.arange(length).as_strided(view.shape, view.stride(), view.storage_offset()).flatten()
