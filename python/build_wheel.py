"""Makes a wheel: python3 python/build_wheel.py DIR [SYSTEM FOLDER]

With a system, such as linux-x64, the wheel also holds the programs from the folder of that system's archive.
It needs only the standard library. pip calls build_wheel too (PEP 517), so "pip install ./python" works offline.
"""

import base64
import hashlib
import runpy
import stat
import sys
import zipfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
# A wheel needs the normal form of PEP 440, in which a preview is a release candidate.
VERSION = runpy.run_path(str(HERE / "fedactors" / "_version.py"))["VERSION"].replace("-preview", "rc0")
METADATA = f"""\
Metadata-Version: 2.1
Name: fedactors
Version: {VERSION}
Summary: Runs FedActors jobs from a notebook, and joins a hospital's own training script to a federation
License: Apache-2.0
Requires-Python: >=3.9
Requires-Dist: numpy
"""
OPTIONAL_PANDAS = 'Provides-Extra: tables\nRequires-Dist: pandas; extra == "tables"\n'
COMMANDS = """\
[console_scripts]
fedactors = fedactors._bundled:run_client
fedactors-node = fedactors._bundled:run_node
"""
PLATFORM_TAGS = {
    "linux-x64": "manylinux_2_34_x86_64",
    "linux-arm64": "manylinux_2_34_aarch64",
    "osx-arm64": "macosx_14_0_arm64",
    "osx-x64": "macosx_14_0_x86_64",
    "win-x64": "win_amd64",
}
ABOUT = f"fedactors-{VERSION}.dist-info"
PROGRAMS = {"fedactors", "fedactors-node", "createdump"}


def build_wheel(wheel_directory, config_settings=None, metadata_directory=None):
    """Writes the wheel without programs, and returns the name of its file."""
    return _write(wheel_directory, "any", {f"{ABOUT}/METADATA": (METADATA + OPTIONAL_PANDAS).encode()})


def build_platform_wheel(wheel_directory, system, folder):
    """Writes the wheel with the programs, and returns the name of its file."""
    folder = Path(folder)
    programs = sorted(file for file in (folder / "bin").rglob("*") if file.is_file())
    files = {f"fedactors/{file.relative_to(folder).as_posix()}": file.read_bytes() for file in programs}
    files[f"{ABOUT}/THIRD-PARTY-NOTICES.txt"] = (folder / "THIRD-PARTY-NOTICES.txt").read_bytes()
    files[f"{ABOUT}/entry_points.txt"] = COMMANDS.encode()
    files[f"{ABOUT}/METADATA"] = f"{METADATA}Requires-Dist: pandas\n".encode()
    return _write(wheel_directory, PLATFORM_TAGS[system], files)


# The same sources give the same bytes.
def _write(wheel_directory, platform, further_files):
    sources = sorted([*HERE.glob("fedactors/**/*.py"), HERE / "fedactors" / "py.typed"])
    files = {file.relative_to(HERE).as_posix(): file.read_bytes() for file in sources}
    files.update(further_files)
    tag = f"py3-none-{platform}"
    is_pure = "true" if platform == "any" else "false"
    files[f"{ABOUT}/LICENSE"] = (HERE.parent / "LICENSE").read_bytes()
    files[f"{ABOUT}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: fedactors\nRoot-Is-Purelib: {is_pure}\nTag: {tag}\n".encode()
    record = [f"{name},sha256={_hash(content)},{len(content)}\n" for name, content in files.items()]
    files[f"{ABOUT}/RECORD"] = "".join([*record, f"{ABOUT}/RECORD,,\n"]).encode()
    wheel = f"fedactors-{VERSION}-{tag}.whl"
    Path(wheel_directory).mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(Path(wheel_directory, wheel), "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            permissions = 0o755 if Path(name).name in PROGRAMS else 0o644
            entry.external_attr = (stat.S_IFREG | permissions) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def _hash(content):
    return base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")


if __name__ == "__main__":
    print(build_platform_wheel(*sys.argv[1:]) if sys.argv[2:] else build_wheel(sys.argv[1]))
