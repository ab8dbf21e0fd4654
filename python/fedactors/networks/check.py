"""Tells a node whether this Python can run networks, and on which device."""

import io
from importlib import import_module
from typing import Any

from ._frames import serve

_PACKAGES = {"torch": "PyTorch", "PIL": "Pillow", "pydicom": "pydicom", "nibabel": "nibabel"}

# One weight times one term, with the squared error as its loss.
_PREDICTION = [
    {"op": "tensor", "inputs": [], "name": "weight"},
    {"op": "input", "inputs": [], "index": 0},
    {"op": "mm", "inputs": [1, 0]},
    {"op": "view", "inputs": [2], "shape": [1]},
]
_LOSS = [
    *_PREDICTION,
    {"op": "input", "inputs": [], "index": 1},
    {"op": "sub", "inputs": [3, 4]},
    {"op": "mul", "inputs": [5, 5]},
    {"op": "view", "inputs": [6], "shape": []},
]
_TINY_NETWORK = {
    "images": [],
    "terms": ["x"],
    "outcome": "real",
    "outputs": 1,
    "trained": ["weight"],
    "graphs": {"loss": {"nodes": _LOSS}, "prediction": {"nodes": _PREDICTION}},
}


def _check(message: dict[str, Any], body: bytearray) -> tuple[dict[str, Any], bytes]:
    versions = []
    for module, name in _PACKAGES.items():
        try:
            versions.append(f"{name} {import_module(module).__version__}")
        except ImportError:
            return {
                "error": f"It lacks {name}, which comes with the extra fedactors[torch].",
                "lacksPackage": True,
            }, b""
    try:
        device = _run_tiny_network(message["gpu"])
    except Exception as error:  # no patient is involved, so the text can be shown
        return {"error": f"{error!s:.500}"}, b""
    return {"versions": f"{', '.join(versions)}; a test network ran on {device}"}, b""


def _run_tiny_network(needs_gpu: bool) -> str:
    """Returns the name of the device."""
    import torch

    from .file import FORMAT, NetworkFile, serialize
    from .runner import BASE_BYTES, Runner, choose_device

    device = choose_device(needs_gpu)
    content = serialize({"format": FORMAT, **_TINY_NETWORK}, {"weight": torch.zeros(1, 1)})
    runner = Runner(NetworkFile(io.BytesIO(content)), 2 * BASE_BYTES, device)
    rows = torch.tensor([[3.0, 2.0]], device=device)
    if runner.differentiate_each(rows, [0]).tolist() != [[-12, 4]] or runner.add_gradients(rows, [0])[1] != 1:
        raise ArithmeticError("A test network has computed a wrong gradient.")
    return torch.cuda.get_device_name() if device == "cuda" else "the CPU"


if __name__ == "__main__":
    serve(_check)
