"""The pipes on which a node hands over one patient at a time. docs/trainers.md describes them."""

from __future__ import annotations

import json
import math
import os
import struct
from pathlib import Path
from types import MappingProxyType
from typing import Dict, Optional, Tuple

import numpy as np

from . import _patients
from ._layout import Layout
from ._lines import Message
from ._patients import Answers, Gradient, Patient, Predict

VARIABLE = "FEDACTORS_PIPES"

_LENGTHS = struct.Struct("<II")  # of a frame's message, and of its body


class Pipes:
    """The hospital's node in a job with noise for patients. It sends the next patient only after the last answer."""

    def __init__(self, folder: Path, descriptors: str) -> None:
        """:param descriptors: The numbers of the two open files, such as ``4,5``."""
        reading, writing = map(int, descriptors.split(","))
        self._folder = folder
        self._input = os.fdopen(os.dup(reading), "rb")
        self._output = os.fdopen(os.dup(writing), "wb")
        if writing == 1:  # on Windows. From now on, print must not reach the node.
            os.dup2(2, 1)

    def serve(self, layout: Layout, gradient: Gradient, predict: Optional[Predict]) -> None:
        """Answers until the node closes its pipe."""
        model: Optional[_Model] = None
        for message, body in iter(self._read, None):
            if message["type"] == "model":
                model = _Model(message, layout.join(_read_weights(message, body)), self._folder)
                self._write({"type": "ready", "predicts": predict is not None})
            elif message["type"] == "patient" and model is not None:
                self._write(*model.answer(message, body, gradient, predict))

    def close(self) -> None:
        self._input.close()
        self._output.close()

    def _read(self) -> Optional[Tuple[Message, bytes]]:
        head = self._input.read(_LENGTHS.size)
        if len(head) < _LENGTHS.size:
            return None
        lengths = _LENGTHS.unpack(head)
        message, body = map(self._input.read, lengths)
        if (len(message), len(body)) != lengths:
            return None
        return json.loads(message), body

    def _write(self, message: Message, body: bytes = b"") -> None:
        text = json.dumps(message).encode()
        self._output.write(_LENGTHS.pack(len(text), len(body)) + text + body)
        self._output.flush()


class _Model:
    """What the node asks of each patient, until it sends the next model."""

    def __init__(self, message: Message, weights: Dict[str, np.ndarray], folder: Path) -> None:
        self._answers = Answers(weights, [tensor["name"] for tensor in message["tensors"]])
        self._wants_predictions = message["each"] == "predictions"
        self._data = folder / message["data"]
        self._settings = MappingProxyType(message["settings"])

    def answer(
        self, message: Message, rows: bytes, gradient: Gradient, predict: Optional[Predict]
    ) -> Tuple[Message, bytes]:
        patient = Patient(rows, self._data, self._settings)
        _patients.seed(message["seed"])
        try:
            if self._wants_predictions and predict is not None:
                numbers = self._answers.predict(predict, patient, message["numbers"])
            else:
                numbers = self._answers.differentiate(gradient, patient)
        except Exception as error:  # it costs only this patient
            kind = "out-of-memory" if _patients.is_out_of_memory(error) else "failed"
            return {"type": kind, "error": _patients.describe_failure(error)}, b""
        return {"type": "numbers"}, numbers.tobytes()


def _read_weights(message: Message, body: bytes) -> Dict[str, np.ndarray]:
    numbers = np.frombuffer(body, "<f8")
    weights = {}
    start = 0
    for tensor in message["tensors"]:
        end = start + math.prod(tensor["shape"])
        weights[tensor["name"]] = numbers[start:end].reshape(tensor["shape"])
        start = end
    return weights
