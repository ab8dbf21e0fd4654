"""Graphs of checked operations on one row, and their interpreter."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from math import prod
from typing import Any

import torch

from ._operations import NUMBER_WORK, OPERATIONS, Result, require, require_shape

WEIGHTS = "weights"
DRAWS = "draws"


@dataclass(frozen=True, eq=False, repr=False)
class Node:
    """A value of a graph. It depends on its ``origins``: WEIGHTS, DRAWS, and the numbers of a row's inputs."""

    place: int
    op: str
    inputs: tuple[Node, ...]
    settings: dict[str, Any]
    origins: frozenset
    shape: tuple[int, ...]
    work: int
    scratch: int

    @property
    def size(self) -> int:
        return prod(self.shape)


class Graph:
    """Makes nodes. Equal computations get the same node, so that loss and prediction can share their first layers."""

    def __init__(self) -> None:
        self._nodes: dict[Any, Node] = {}

    def add_input(self, index: int, shape: Sequence[int]) -> Node:
        return self._intern("input", (), {"index": index}, {index}, Result(shape))

    def add_tensor(self, name: str, shape: Sequence[int], is_trained: bool) -> Node:
        return self._intern("tensor", (), {"name": name}, {WEIGHTS} if is_trained else (), Result(shape))

    def add_draw(self, index: int, shape: Sequence[int]) -> Node:
        return self._intern("rand", (), {"index": index, "shape": shape}, {DRAWS}, Result(shape))

    def add(self, op: str, /, *inputs: Node, **settings: Any) -> Node:
        require(op in OPERATIONS, "The operation is not allowed.")
        result = OPERATIONS[op].check(*(node.shape for node in inputs), **settings)
        return self._intern(op, inputs, settings, (origin for node in inputs for origin in node.origins), result)

    def _intern(self, op: str, inputs: tuple, settings: dict, origins: Iterable, result: Result) -> Node:
        shape = require_shape(result.shape)
        touched = prod(shape) + sum(node.size for node in inputs)
        work = result.work + NUMBER_WORK * touched
        node = Node(len(self._nodes), op, inputs, settings, frozenset(origins), shape, work, result.scratch)
        return self._nodes.setdefault((op, inputs, repr(settings)), node)


class Program:
    """The nodes that some outputs need, in order. The caller supplies the sources, and the nodes in ``given``."""

    def __init__(self, outputs: Sequence[Node], given: Collection[Node] = ()) -> None:
        needed = set(outputs)
        waiting = list(outputs)
        while waiting:
            node = waiting.pop()
            if node not in given:
                waiting.extend(set(node.inputs) - needed)
                needed.update(node.inputs)
        self.outputs = outputs
        self.nodes = sorted(needed, key=lambda node: node.place)
        self.draws = [node for node in self.nodes if node.op == "rand"]
        self.work = sum(node.work for node in self.nodes)
        self._steps = [node for node in self.nodes if node.inputs and node not in given]
        self._last_use = {used: node for node in self._steps for used in node.inputs} | dict.fromkeys(outputs)

    def run(self, sources: Mapping[Node, torch.Tensor]) -> list[torch.Tensor]:
        """Computes the outputs of one row."""
        values = dict(sources)
        for node in self._steps:
            values[node] = OPERATIONS[node.op].run(*[values[used] for used in node.inputs], **node.settings)
            require(values[node].shape == node.shape, "PyTorch has computed an unexpected shape.")
            for used in node.inputs:
                if self._last_use[used] is node:
                    values.pop(used, None)
        return [values[node] for node in self.outputs]

    def count_row_numbers(self) -> int:
        """Bounds the numbers that one row holds at a time: its values, their gradients, and what kernels copy."""
        varying = [node for node in self.nodes if node.origins]
        kept = 3 * sum(node.size for node in varying)
        for node in varying:
            # vmap may copy a frozen operand for each row, unless it is a layer's weight.
            copied = node.inputs[:1] if node.op in ("mm", "convolution") else node.inputs
            kept += sum(used.size for used in copied if not used.origins)
        return kept + max((node.scratch + 6 * node.size for node in varying), default=0)

    def count_shared_numbers(self) -> int:
        """Bounds the numbers that all rows of a block share."""
        frozen = [node for node in self.nodes if not node.origins]
        return sum(node.size for node in frozen) + max((node.scratch + 6 * node.size for node in frozen), default=0)

    def describe(self) -> dict[str, Any]:
        """Returns the graph as a file holds it. Its last node is its output."""
        places = {node: place for place, node in enumerate(self.nodes)}
        return {
            "nodes": [
                {"op": node.op, "inputs": [places[used] for used in node.inputs], **node.settings}
                for node in self.nodes
            ]
        }
