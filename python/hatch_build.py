"""Hatchling hooks that bundle the .NET programs into a platform wheel.

The Cake target Pack sets FEDACTORS_WHEEL_SYSTEM to a .NET runtime such as linux-x64, and FEDACTORS_WHEEL_FOLDER to the
folder of that system's archive. Without these variables, you get a pure Python wheel.
"""

import os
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


class ScriptsHook(MetadataHookInterface):
    def update(self, metadata):
        # In a wheel without the programs, these commands would hide the real ones on the PATH.
        metadata["scripts"] = SCRIPTS if SYSTEM else {}


class ProgramsHook(BuildHookInterface):
    def initialize(self, version, build_data):
        if not SYSTEM:
            return
        folder = Path(os.environ["FEDACTORS_WHEEL_FOLDER"]).resolve()
        build_data["tag"] = f"py3-none-{PLATFORM_TAGS[SYSTEM]}"
        build_data["pure_python"] = False
        build_data["force_include"][str(folder / "bin")] = "fedactors/bin"
        build_data["extra_metadata"][str(folder / "THIRD-PARTY-NOTICES.txt")] = "THIRD-PARTY-NOTICES.txt"
        # This wheel is all that a researcher installs, so notebooks must work without an extra.
        build_data["dependencies"] += self.metadata.core.optional_dependencies["tables"]
