"""Import this first. It finds the package, and skips the importing tests where PyTorch 2 is missing."""

import importlib.util
import sys
import unittest
from pathlib import Path

PACKAGE_FOLDER = str(Path(__file__).resolve().parents[2])
sys.path.insert(0, PACKAGE_FOLDER)
if not importlib.util.find_spec("torch") or not importlib.util.find_spec("torch.func"):
    raise unittest.SkipTest("PyTorch 2 is missing. Create the environment of tests/environment.yml.")
importlib.import_module("torch").set_num_threads(1)  # other tests run at the same time
