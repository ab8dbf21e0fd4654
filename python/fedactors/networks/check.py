"""Tells a node whether this Python can run networks."""

from importlib import import_module
from typing import Any

from ._frames import serve

_PACKAGES = {"torch": "PyTorch", "PIL": "Pillow", "pydicom": "pydicom", "nibabel": "nibabel"}


def _list_versions(message: dict[str, Any], body: bytearray) -> tuple[dict[str, Any], bytes]:
    versions = []
    for module in _PACKAGES:
        try:
            version = import_module(module).__version__
        except ImportError:
            return {"error": f"It lacks {_PACKAGES[module]}, which comes with the extra fedactors[torch]."}, b""
        if module == "torch" and version < "2.1":
            return {"error": f"It has PyTorch {version}, but networks need version 2.1."}, b""
        versions.append(f"{_PACKAGES[module]} {version}")
    return {"versions": ", ".join(versions)}, b""


if __name__ == "__main__":
    serve(_list_versions)
