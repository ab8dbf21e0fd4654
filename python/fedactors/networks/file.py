"""A network's file: safetensors with the graphs in its metadata, and the trained weights at its end."""

from __future__ import annotations

import hashlib
import io
import json
import math
import os
import warnings
from collections.abc import Mapping
from typing import Any

import torch

from ._operations import require, require_shape

FORMAT = 1
CONSTANT = "#"  # begins the name of a tensor that belongs to a graph, and not to the module
MAX_HEADER_BYTES = 8 << 20
_TYPES = {
    "F32": torch.float32,
    "I64": torch.int64,
    "I32": torch.int32,
    "I16": torch.int16,
    "I8": torch.int8,
    "U8": torch.uint8,
    "BOOL": torch.bool,
}
_PATIENT_DATA_MARK = "containsPatientData"  # PatientDataMark.cs

# The hashes of the adapted weights that this process has read. A module cannot carry their mark, so it is kept here.
_adapted_weights: set[bytes] = set()


class NetworkFile:
    """Reads a file that may be hostile. It may end before the trained weights."""

    def __init__(self, stream: io.BufferedIOBase) -> None:
        length = int.from_bytes(stream.read(8), "little")
        require(length <= MAX_HEADER_BYTES, f"The header has more than {MAX_HEADER_BYTES} bytes.")
        self.tensors = json.loads(stream.read(length), object_pairs_hook=_to_dict)
        metadata = self.tensors.pop("__metadata__")
        self.contains_patient_data = _PATIENT_DATA_MARK in metadata
        self.description = json.loads(metadata["network"], object_pairs_hook=_to_dict)
        require(self.description["format"] == FORMAT, "Another version of FedActors has written the network.")
        self._stream = stream
        self._start = 8 + length
        self._bytes = stream.seek(0, os.SEEK_END) - self._start

    def find_shape(self, name: str) -> tuple[int, ...]:
        """Returns the shape of a tensor that a graph may use."""
        require(self.tensors[name]["dtype"] == "F32", "A graph can use only float32 tensors.")
        return require_shape(self.tensors[name]["shape"])

    def read(self, name: str) -> torch.Tensor:
        """Returns a copy of a tensor."""
        entry = self.tensors[name]
        dtype = _TYPES[entry["dtype"]]
        first, end = entry["data_offsets"]
        require(0 <= first <= end <= self._bytes, "A tensor lies outside the file.")
        require(end - first == math.prod(entry["shape"]) * dtype.itemsize, "A tensor's bytes do not fit its shape.")
        tensor = torch.zeros(entry["shape"], dtype=dtype)
        self._stream.seek(self._start + first)
        self._stream.readinto(tensor.view(-1).numpy().data)
        return tensor


def read_state_dict(path: str | os.PathLike[str]) -> dict[str, torch.Tensor]:
    """Returns all weights and buffers of a network, for ``load_state_dict``.

    The weights of an adapted model contain patient data. If this process later exports a module that holds them
    unchanged, the new file is marked too, and no job accepts it.
    """
    with open(path, "rb") as stream:
        file = NetworkFile(stream)
        state = {name: file.read(name) for name in file.tensors if not name.startswith(CONSTANT)}
    if file.contains_patient_data:
        warnings.warn(
            "These weights were adapted to one hospital and contain its patient data. Do not use them in a job.",
            stacklevel=1,
        )
        _adapted_weights.update(_hash(state[name]) for name in file.description["trained"] if state[name].any())
    return state | {alias: state[name] for alias, name in file.description["tied"].items()}


def serialize(description: Mapping[str, Any], tensors: Mapping[str, torch.Tensor]) -> bytes:
    """Returns the bytes of a file."""
    type_names = {dtype: name for name, dtype in _TYPES.items()}
    frozen = sorted(tensors.keys() - description["trained"], key=lambda name: (-tensors[name].itemsize, name))
    header: dict[str, Any] = {"__metadata__": {"network": _to_json(description)}}
    if _adapted_weights and any(_hash(tensor) in _adapted_weights for tensor in tensors.values()):
        header["__metadata__"][_PATIENT_DATA_MARK] = "true"
    parts = []
    end = 0
    for name in frozen + description["trained"]:
        tensor = tensors[name].detach()
        offsets = [end, end + tensor.nbytes]
        header[name] = {"dtype": type_names[tensor.dtype], "shape": tensor.shape, "data_offsets": offsets}
        parts.append(tensor.numpy().tobytes())
        end += tensor.nbytes
    text = _to_json(header).encode()
    text += b" " * (-len(text) % 8)
    return b"".join([len(text).to_bytes(8, "little"), text, *parts])


def _hash(tensor: torch.Tensor) -> bytes:
    return hashlib.sha256(tensor.detach().numpy().tobytes()).digest()


def _to_dict(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Refuses a repeated key, because the node's parser might choose its other value."""
    entries = dict(pairs)
    require(len(entries) == len(pairs), "The header repeats a key.")
    return entries


def _to_json(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"), allow_nan=False)
