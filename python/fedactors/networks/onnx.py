"""Converts a trained network to ONNX, without its source code. It needs the extra ``onnx``."""

from __future__ import annotations

import os
from typing import Any

import numpy as np

from .._extras import optional_imports

with optional_imports():
    import onnx
    from google.protobuf.message import DecodeError
    from onnx import helper, numpy_helper

    from ._graph import Node, Program
    from ._network import Network
    from .file import NetworkFile

_FLOAT = onnx.TensorProto.FLOAT
# These have the same operands in ONNX. So has each operation that this file does not name.
_RENAMED = {
    "detach": "Identity",
    "maximum": "Max",
    "mm": "MatMul",
    "bmm": "MatMul",
    "cat": "Concat",
    "permute": "Transpose",
    "_softmax": "Softmax",
    "_log_softmax": "LogSoftmax",
    "leaky_relu": "LeakyRelu",
    "avg_pool2d": "AveragePool",
    "max_pool2d": "MaxPool",
    "eq": "Equal",
    "le": "LessOrEqual",
    "lt": "Less",
    "view": "Reshape",
    "sum": "ReduceSum",
    "amax": "ReduceMax",
    "cumsum": "CumSum",
}
_ATTRIBUTES = {
    "dim": "axis",
    "dims": "perm",
    "slope": "alpha",
    "kernel": "kernel_shape",
    "stride": "strides",
    "eps": "epsilon",
    "dilation": "dilations",
    "groups": "group",
}


def write_onnx(source: str | os.PathLike[str], target: str | os.PathLike[str], *, force: bool = False) -> None:
    """Converts a result's ``model.safetensors``.

    The ONNX model takes a batch of one row: each image under its column's name, and then the scaled ``terms``.
    Its ``output`` has the logits, or the value.

    :param force: Whether to replace a file that this function did not write.
    :raises FileExistsError: the target is such a file.
    """
    if not force and os.path.exists(target) and not _is_replaceable(target):
        raise FileExistsError(f"{target} is not a network that write_onnx wrote. To replace it, pass force=True.")
    writer = _Writer()
    with open(source, "rb") as stream:
        file = NetworkFile(stream)
        network = Network(file)
        names = dict(zip(network.inputs, [*(image["column"] for image in file.description["images"]), "terms"]))
        for node in Program([network.prediction]).nodes:
            if node.op == "tensor":
                names[node] = writer.name(file.read(node.settings["name"]).numpy())
            elif node.inputs:
                names[node] = writer.convert(node, *(names[used] for used in node.inputs))
    mask = file.description["mask"]
    shape = [1, *(mask["shape"] if mask else network.prediction.shape)]
    writer.nodes.append(helper.make_node("Reshape", [names[network.prediction], writer.name(shape)], ["output"]))
    inputs = [helper.make_tensor_value_info(names[node], _FLOAT, node.shape) for node in network.inputs]
    graph = helper.make_graph(writer.nodes, "network", inputs, [helper.make_tensor_value_info("output", _FLOAT, shape)])
    onnx.save(helper.make_model_gen_version(graph, opset_imports=[helper.make_opsetid("", 20)]), target)


def _is_replaceable(target: str | os.PathLike[str]) -> bool:
    if os.path.getsize(target) == 0:
        return True
    try:
        graph = onnx.load(os.fspath(target), load_external_data=False).graph
    except DecodeError:
        return False
    return graph.name == "network" and any("#0" in node.output for node in graph.node)


class _Writer:
    """Collects ONNX nodes. Each method returns the name of a value."""

    def __init__(self) -> None:
        self.nodes: list[onnx.NodeProto] = []

    def name(self, value: Any) -> str:
        if isinstance(value, str):
            return value
        array = np.asarray(value, np.int64 if isinstance(value, (int, list, tuple)) else np.float32)
        return self.add("Constant", value=numpy_helper.from_array(array))

    def add(self, op: str, *operands: Any, **attributes: Any) -> str:
        inputs = [self.name(operand) for operand in operands]
        output = f"#{len(self.nodes)}"
        self.nodes.append(helper.make_node(op, inputs, [output], **attributes))
        return output

    def convert(self, node: Node, x: str, *others: str) -> str:
        add, op, settings = self.add, node.op, node.settings
        name = _RENAMED.get(op, op.capitalize())
        attributes = {_ATTRIBUTES[key]: value for key, value in settings.items() if key in _ATTRIBUTES}
        if op in ("view", "expand", "sum", "amax", "cumsum"):
            return add(name, x, *settings.values())
        if op in ("eq", "le", "lt"):
            return add("Cast", add(name, x, *others), to=_FLOAT)
        if op in ("avg_pool2d", "max_pool2d"):
            return add("Squeeze", add(name, add("Unsqueeze", x, [0]), **attributes), [0])
        if op == "where":
            return add(name, add("Cast", x, to=onnx.TensorProto.BOOL), *others)
        if op == "expm1":
            return add("Sub", add("Exp", x), 1.0)
        if op == "log1p":
            return add("Log", add("Add", x, 1.0))
        if op == "slice":
            return add(name, x, [settings["start"]], [settings["start"] + settings["length"]], [settings["dim"]])
        if op == "flip":
            backwards = [-1] * len(settings["dims"])
            return add("Slice", x, backwards, [-(2**62)] * len(backwards), settings["dims"], backwards)
        if op == "gather":
            return add("GatherElements", x, self._clamp_index(node, others[0], node.shape), **attributes)
        if op == "scatter_add":
            index = self._clamp_index(node, others[0], node.inputs[2].shape)
            return add("ScatterElements", x, index, others[1], reduction="add", **attributes)
        if op == "native_layer_norm":
            return add("LayerNormalization", x, add("Expand", 1.0, node.shape[1:]), **attributes)
        if op == "convolution":
            attributes["pads"] = settings["padding"] * 2
            if settings["transposed"]:
                return add("ConvTranspose", x, *others, output_padding=settings["output_padding"], **attributes)
            return add("Conv", x, *others, **attributes)
        return add(name, x, *others, **attributes)

    def _clamp_index(self, node: Node, index: str, shape: tuple[int, ...]) -> str:
        last = node.inputs[0].shape[node.settings["dim"]] - 1.0
        places = self.add("Cast", self.add("Clip", index, 0.0, last), to=onnx.TensorProto.INT64)
        return self.add("Expand", places, shape)
