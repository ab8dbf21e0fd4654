"""The wheels build, install and run, and the extras cover everything that the package imports."""

import ast
import os
import re
import runpy
import subprocess
import sys
import tempfile
import tomllib
import unittest
import zipfile
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[1]
ROOT = PROJECT.parent
METADATA = tomllib.loads((PROJECT / "pyproject.toml").read_text())["project"]
VERSION = runpy.run_path(str(PROJECT / "fedactors/_version.py"))["VERSION"]
EXTRAS = runpy.run_path(str(PROJECT / "fedactors/_extras.py"))["EXTRAS"]
MODULE_NAMES = {"pillow": "PIL", "protobuf": "google"}
PYTHON_WITH_HATCHLING = ROOT / "artifacts/torch/bin/python3"


def find_imports(source):
    """Yields each top-level module that the source imports, even inside a function or through import_module."""
    for node in ast.walk(ast.parse(source)):
        names = []
        if isinstance(node, ast.Import):
            names = [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.level == 0:
            names = [node.module]
        elif isinstance(node, ast.Call) and ast.unparse(node.func).endswith("import_module"):
            names = [name.value for name in node.args[:1] if isinstance(name, ast.Constant)]
        yield from (name.partition(".")[0] for name in names)


def find_third_party_imports():
    imported = {name for file in PROJECT.glob("fedactors/**/*.py") for name in find_imports(file.read_bytes())}
    return imported - sys.stdlib_module_names - {"fedactors"}


def list_modules(requirements):
    """Returns the modules that these requirements install, following references to our own extras."""
    modules = set()
    for requirement in requirements:
        name, extra = re.match(r"([\w-]+)(?:\[(\w+)\])?", requirement).groups()
        modules |= list_extra(extra) if name == "fedactors" else {MODULE_NAMES.get(name, name)}
    return modules


def list_extra(extra):
    return list_modules(METADATA["optional-dependencies"][extra])


def run(*command, **variables):
    environment = {**os.environ, "PYTHONPATH": "", "PIP_NO_INDEX": "1", **variables}
    done = subprocess.run(command, env=environment, capture_output=True, text=True)
    if done.returncode != 0:
        raise AssertionError(done.stdout + done.stderr)
    return done.stdout.strip()


class Metadata(unittest.TestCase):
    def test_the_dependencies_and_extras_are_exactly_what_the_package_imports(self):
        declared = list_modules(METADATA["dependencies"]).union(*map(list_extra, METADATA["optional-dependencies"]))
        self.assertEqual(find_third_party_imports(), declared)

    def test_the_search_finds_imports_that_are_not_at_the_top_of_a_file(self):
        source = "def f():\n import a.b\n from c.d import e\n from . import g\n importlib.import_module('h.i')"
        self.assertEqual(set(find_imports(source)), {"a", "c", "h"})

    def test_each_optional_module_has_an_extra_that_installs_it(self):
        self.assertEqual(set(EXTRAS), find_third_party_imports() - list_modules(METADATA["dependencies"]))
        for module, extra in EXTRAS.items():
            self.assertIn(module, list_extra(extra))

    def test_the_package_imports_without_extras_and_names_the_one_that_a_call_needs(self):
        calls = {
            "fa.datasets()": "tables",
            "fa.simulation(None)": "tables",
            "fa.torch.to_torch({})": "torch",
            f"fa.read_image({str(ROOT / 'docs/pictures/hospital-console.png')!r}, fa.Image('x', (1, 8, 8)))": "torch",
            "import fedactors.networks.onnx": "onnx",
        }
        for call, extra in calls.items():
            with self.subTest(call):
                script = (
                    f"import sys; sys.modules.update(dict.fromkeys({list(EXTRAS)})); import fedactors as fa\n"
                    f"try: {call}\n"
                    "except ModuleNotFoundError as error: print(error)"
                )
                message = run(sys.executable, "-c", script, PYTHONPATH=str(PROJECT))
                self.assertIn(f'pip install "fedactors[{extra}]"', message)

    def test_the_version_and_the_licence_are_those_of_the_repository(self):
        self.assertIn(f"<Version>{VERSION}</Version>", (ROOT / "Directory.Build.props").read_text())
        self.assertEqual((PROJECT / "LICENSE").read_text(), (ROOT / "LICENSE").read_text())


class Wheels(unittest.TestCase):
    def setUp(self):
        self.assertTrue(PYTHON_WITH_HATCHLING.exists(), "Create the environment of tests/environment.yml.")
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def build(self, **variables):
        options = ["--no-build-isolation", "--check-build-dependencies", "--no-deps", "--wheel-dir", self.folder]
        run(PYTHON_WITH_HATCHLING, "-m", "pip", "wheel", *options, PROJECT, **variables)
        [wheel] = self.folder.glob("*.whl")
        return wheel

    def test_the_pure_wheel_has_every_module_and_no_commands(self):
        wheel = self.build(FEDACTORS_WHEEL_SYSTEM="none")
        with zipfile.ZipFile(wheel) as archive:
            names = archive.namelist()
        modules = {file.relative_to(PROJECT).as_posix() for file in PROJECT.glob("fedactors/**/*.py")}
        self.assertRegex(wheel.name, r"-py3-none-any\.whl$")
        self.assertEqual({name for name in names if ".dist-info/" not in name}, {*modules, "fedactors/py.typed"})
        self.assertNotIn("entry_points.txt", [Path(name).name for name in names])

    def test_without_an_sdk_the_installation_fails_and_says_what_it_needs(self):
        with self.assertRaisesRegex(AssertionError, r"needs the \.NET 10 SDK"):
            self.build(PATH=str(self.folder))

    def test_a_platform_wheel_installs_the_programs_as_commands(self):
        programs = self.folder / "archive/bin"
        programs.mkdir(parents=True)
        (programs.parent / "THIRD-PARTY-NOTICES.txt").touch()
        for name in ("fedactors", "fedactors-node"):
            (programs / name).write_text(f'#!/bin/sh\necho {name} "$@"\n')
            (programs / name).chmod(0o755)
        system = "linux-arm64" if os.uname().machine == "aarch64" else "linux-x64"
        wheel = self.build(FEDACTORS_WHEEL_SYSTEM=system, FEDACTORS_WHEEL_FOLDER=str(programs.parent))

        # The environment sees the system's NumPy and pandas, so pip needs no network.
        venv = self.folder / "venv"
        run(sys.executable, "-m", "venv", "--system-site-packages", venv)
        output = run(venv / "bin/pip", "install", wheel)

        self.assertIn("-py3-none-manylinux_2_34_", wheel.name)
        self.assertIn("Requirement already satisfied: pandas", output)
        self.assertEqual(run(venv / "bin/fedactors", "demo"), "fedactors demo")
        self.assertEqual(run(venv / "bin/fedactors-node", "run"), "fedactors-node run")
        self.assertEqual(len(list(venv.rglob("THIRD-PARTY-NOTICES.txt"))), 1)


if __name__ == "__main__":
    unittest.main()
