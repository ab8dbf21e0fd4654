"""Checks a network's description from its shapes alone. No tensor is allocated here."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from ._graph import DRAWS, WEIGHTS, Graph, Node, Program
from ._operations import GraphError, require, require_integers
from .file import NetworkFile

MAX_NODES = 50_000
MAX_IMAGES = 32
MAX_ROW_WORK = 2 * 10**12


def find_trained_inputs(prediction: Program) -> list[Node]:
    """Returns the last values that depend on the row but on no trained weight. A linear probe has exactly one."""
    trained = [node for node in prediction.nodes if WEIGHTS in node.origins]
    used = {node for user in trained for node in user.inputs}
    return [node for node in prediction.nodes if node in used and node.origins and WEIGHTS not in node.origins]


class Network:
    """The checked graphs of a file. ``inputs`` has the images, and then the terms if there are any."""

    def __init__(self, file: NetworkFile) -> None:
        description = file.description
        self._file = file
        self._graph = Graph()
        self._trained_names = set(description["trained"])
        require(0 < len(self._trained_names) == len(description["trained"]), "Expected distinct trained tensors.")
        require(len(description["images"]) <= MAX_IMAGES, f"A network can have at most {MAX_IMAGES} images.")
        shapes = [image["shape"] for image in description["images"]]
        if description["terms"]:
            shapes.append([len(description["terms"])])
        require(shapes, "The network has no input.")
        target_shape = description["mask"]["shape"] if description["outcome"] == "mask" else []
        self.trained = [self._add_tensor(name) for name in description["trained"]]
        self.inputs = [self._graph.add_input(index, [1, *shape]) for index, shape in enumerate(shapes)]
        self.images = self.inputs[: len(description["images"])]
        self.target = self._graph.add_input(len(shapes), [1, *target_shape])
        self.loss = self._read(description["graphs"]["loss"]["nodes"], [*self.inputs, self.target])
        self.prediction = self._read(description["graphs"]["prediction"]["nodes"], self.inputs)
        require(self.loss.shape == (), "The loss must be one number.")
        require(self.prediction.shape == (description["outputs"],), "The prediction has another number of outputs.")
        require(DRAWS not in self.prediction.origins, "A prediction must not be random.")
        self.whole = Program([self.loss, self.prediction])
        # For a linear probe, the input of its last layer. Otherwise it is empty.
        self.probe_inputs = find_trained_inputs(Program([self.prediction])) if "probe" in description else []

    def find_features(self, image: Node) -> list[Node]:
        """Returns the last values that depend on this image alone, or nothing if they are not worth caching."""
        later = [node for node in self.whole.nodes if node.origins != image.origins]
        used = {node for user in later for node in user.inputs} | {self.loss, self.prediction}
        features = [node for node in self.whole.nodes if node in used and node.origins == image.origins]
        has_layers = any(node.op in ("convolution", "mm") for node in Program(features).nodes)
        is_small = sum(node.size for node in features) <= 4 * image.size
        return features if has_layers and is_small and image not in features else []

    def _read(self, entries: Any, inputs: Sequence[Node]) -> Node:
        require(0 < len(entries) <= MAX_NODES, f"A graph must have 1 to {MAX_NODES} operations.")
        require(sum(len(entry["inputs"]) for entry in entries) <= 4 * MAX_NODES, "A graph has too many operands.")
        nodes: list[Node] = []
        for entry in entries:
            try:
                nodes.append(self._add(nodes, inputs, **entry))
            except (GraphError, TypeError) as error:
                raise GraphError(f"Operation {len(nodes)}, {entry['op']!a:.40}, is invalid. {error}") from error
        work = sum(node.work for node in nodes)
        require(work <= MAX_ROW_WORK, f"One row needs {work:.1e} multiplications. The limit is {MAX_ROW_WORK:.0e}.")
        return nodes[-1]

    def _add(self, earlier: Sequence[Node], row: Sequence[Node], /, op: str, inputs: Any, **settings: Any) -> Node:
        if op == "input":
            require_integers([settings["index"]], 0, len(row) - 1)
            return row[settings["index"]]
        if op == "tensor":
            return self._add_tensor(**settings)
        if op == "rand":
            return self._graph.add_draw(**settings)
        for place in inputs:
            require_integers([place], 0, len(earlier) - 1)
        return self._graph.add(op, *(earlier[place] for place in inputs), **settings)

    def _add_tensor(self, name: str) -> Node:
        return self._graph.add_tensor(name, self._file.find_shape(name), name in self._trained_names)
