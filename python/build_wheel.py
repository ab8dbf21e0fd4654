"""Makes a wheel of the module: python3 python/build_wheel.py DIR

It needs only the standard library. pip calls build_wheel too (PEP 517), so "pip install ./python" works offline.
"""

import base64
import hashlib
import runpy
import sys
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
VERSION = runpy.run_path(str(HERE / "fedactors" / "_version.py"))["VERSION"]
METADATA = f"""\
Metadata-Version: 2.1
Name: fedactors
Version: {VERSION}
Summary: Runs FedActors jobs from a notebook, and joins a hospital's own training script to a federation
License: Apache-2.0
Requires-Python: >=3.9
Requires-Dist: numpy
Provides-Extra: tables
Requires-Dist: pandas; extra == "tables"
"""
FORM = "Wheel-Version: 1.0\nGenerator: fedactors\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def build_wheel(wheel_directory, config_settings=None, metadata_directory=None):
    """Returns the name of the file. The same sources give the same bytes."""
    about = f"fedactors-{VERSION}.dist-info"
    sources = sorted([*HERE.glob("fedactors/**/*.py"), HERE / "fedactors" / "py.typed"])
    files = {file.relative_to(HERE).as_posix(): file.read_bytes() for file in sources}
    files[f"{about}/LICENSE"] = (HERE.parent / "LICENSE").read_bytes()
    files[f"{about}/METADATA"] = METADATA.encode()
    files[f"{about}/WHEEL"] = FORM.encode()
    record = [f"{name},sha256={_hash(content)},{len(content)}\n" for name, content in files.items()]
    files[f"{about}/RECORD"] = "".join([*record, f"{about}/RECORD,,\n"]).encode()
    wheel = f"fedactors-{VERSION}-py3-none-any.whl"
    Path(wheel_directory).mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(Path(wheel_directory, wheel), "w") as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED)
    return wheel


def _hash(content):
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")


if __name__ == "__main__":
    print(build_wheel(sys.argv[1]))
