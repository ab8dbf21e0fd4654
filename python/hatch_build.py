"""Hatchling hooks that bundle the .NET programs into a platform wheel.

By default, they build the programs for this machine from the repository around this folder. The Cake target Pack has
built them already: it sets FEDACTORS_WHEEL_SYSTEM to a .NET runtime such as linux-x64, and FEDACTORS_WHEEL_FOLDER to
the folder of that system's archive. FEDACTORS_WHEEL_SYSTEM=none gives a pure Python wheel.
"""

import os
import shutil
import subprocess
import sysconfig
import tempfile
from pathlib import Path

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

SYSTEM = os.environ.get("FEDACTORS_WHEEL_SYSTEM")
PLATFORM_TAGS = {
    "linux-x64": "manylinux_2_34_x86_64",
    "linux-arm64": "manylinux_2_34_aarch64",
    "osx-arm64": "macosx_14_0_arm64",
    "osx-x64": "macosx_14_0_x86_64",
    "win-x64": "win_amd64",
}
SCRIPTS = {"fedactors": "fedactors._bundled:run_client", "fedactors-node": "fedactors._bundled:run_node"}
OTHER_WAYS = (
    "You can also install the wheel for your platform. For the Python module without its program, set "
    "FEDACTORS_WHEEL_SYSTEM=none."
)


def build_programs(repository: Path, work: Path) -> Path:
    """Returns the folder of the programs, which bring their own runtime."""
    if not (repository / "src/FedActors.Cli").is_dir():
        raise SystemExit(f"FedActors builds its program from the whole repository, not from one folder. {OTHER_WAYS}")
    dotnet = shutil.which("dotnet")
    # This fails unless an SDK fits global.json.
    if dotnet is None or subprocess.run([dotnet, "--version"], cwd=repository, capture_output=True).returncode != 0:
        raise SystemExit(f"FedActors needs the .NET 10 SDK to build its program: https://dot.net. {OTHER_WAYS}")
    publish = [dotnet, "publish", "src/FedActors.Cli", "@packaging/build.rsp", "-c", "Release", "--self-contained"]
    options = ["--use-current-runtime", "-p:PublishReadyToRun=true", "--disable-build-servers"]
    folders = ["--artifacts-path", str(work / "build"), "--output", str(work / "bin")]
    subprocess.run([*publish, *options, *folders], cwd=repository, check=True)
    return work / "bin"


class ScriptsHook(MetadataHookInterface):
    def update(self, metadata):
        # In a wheel without the programs, these commands would hide the real ones on the PATH.
        metadata["scripts"] = {} if SYSTEM == "none" else SCRIPTS


class ProgramsHook(BuildHookInterface):
    def initialize(self, version, build_data):
        if SYSTEM == "none":
            return
        if version == "editable":
            raise SystemExit("An editable installation has no program of its own. Set FEDACTORS_WHEEL_SYSTEM=none.")
        if SYSTEM:
            folder = Path(os.environ["FEDACTORS_WHEEL_FOLDER"]).resolve()
            programs, platform = folder / "bin", PLATFORM_TAGS[SYSTEM]
            build_data["extra_metadata"][str(folder / "THIRD-PARTY-NOTICES.txt")] = "THIRD-PARTY-NOTICES.txt"
        else:
            self._work = tempfile.TemporaryDirectory()
            programs = build_programs(Path(self.root).resolve().parent, Path(self._work.name))
            platform = sysconfig.get_platform().replace("-", "_").replace(".", "_")
        build_data["tag"] = f"py3-none-{platform}"
        build_data["pure_python"] = False
        build_data["force_include"][str(programs)] = "fedactors/bin"
        # This wheel is all that a researcher installs, so notebooks must work without an extra.
        build_data["dependencies"] += self.metadata.core.optional_dependencies["tables"]
