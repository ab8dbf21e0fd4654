"""Reads and writes weights as safetensors files.

A file holds an 8-byte header length, a JSON header (name -> dtype, shape, data_offsets) and the tensor data.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np

_TYPES = {"F64": "<f8", "F32": "<f4", "F16": "<f2", "BF16": "<u2"}


def read(path: str | os.PathLike[str], mapped: bool = True) -> dict[str, np.ndarray]:
    """Returns the tensors of a file by name: float64 as float64, all smaller types as float32.

    Modifying the arrays does not change the file.

    :param mapped: True: the system loads only what is used, and the file must not be shortened meanwhile (deleting it
        is harmless on a local disk). False: all of it is read now.
    :raises ValueError: the file is damaged, or has a tensor of another type.
    """
    try:
        content = np.asarray(np.memmap(path, np.uint8, "c")) if mapped else np.fromfile(path, np.uint8)
        start = 8 + int.from_bytes(content[:8].tobytes(), "little")
        header: dict[str, Any] = json.loads(content[8:start].tobytes())
    except ValueError as fault:
        raise ValueError(f"{path} is not a safetensors file.") from fault
    tensors = {}
    for name, tensor in header.items():
        if name == "__metadata__":
            continue
        if tensor["dtype"] not in _TYPES:
            raise ValueError(f"{path}: {name} has the type {tensor['dtype']}. Only {', '.join(_TYPES)} can be read.")
        first, end = tensor["data_offsets"]
        if start + end > len(content):
            raise ValueError(f"{path} is incomplete: {name} is cut off.")
        values = content[start + first : start + end].view(_TYPES[tensor["dtype"]])
        if tensor["dtype"] == "BF16":  # the upper half of a float32
            values = (values.astype(np.uint32) << 16).view(np.float32)
        elif tensor["dtype"] == "F16":
            values = values.astype(np.float32)
        tensors[name] = values.reshape(tensor["shape"])
    return tensors


def write(path: str | os.PathLike[str], tensors: Mapping[str, np.ndarray], dtype: Any = np.float32) -> None:
    """Writes tensors as float32 or float64. The file appears under its name only when it is complete."""
    dtype = np.dtype(dtype)
    header, end = {}, 0
    for name, tensor in tensors.items():
        first, end = end, end + tensor.size * dtype.itemsize
        header[name] = {"dtype": f"F{8 * dtype.itemsize}", "shape": tensor.shape, "data_offsets": [first, end]}
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)  # so that the numbers lie where a processor likes to read them
    with replaced(Path(path)) as file:
        file.write(len(text).to_bytes(8, "little") + text)
        for tensor in tensors.values():  # one after the other: a large model is never copied as a whole
            file.write(np.asarray(tensor, dtype.newbyteorder("<"), order="C").data)


@contextmanager
def replaced(path: Path) -> Iterator[BinaryIO]:
    """Opens a file for atomic writing: it receives its final name only once it is complete."""
    part = path.with_name(path.name + ".part")
    with open(part, "wb") as file:
        yield file
    os.replace(part, path)
