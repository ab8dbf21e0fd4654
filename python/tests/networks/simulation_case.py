"""The base of tests that run simulations. Build the solution first: dotnet build -c Release"""

import contextlib
import io
import os
import sys
import tempfile
import unittest
import warnings
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).parents[2]))

import fedactors as fa

PROGRAM = Path(__file__).parents[3] / "src/FedActors.Cli/bin/Release/net10.0/fedactors"


class SimulationCase(unittest.TestCase):
    """Runs each test in an empty folder, and collects the program's progress lines in ``self.progress``."""

    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(
            mock.patch.dict(
                os.environ, FEDACTORS_PROGRAM=str(PROGRAM), FEDACTORS_PYTHON=sys.executable, OMP_NUM_THREADS="1"
            )
        )
        self.enterContext(warnings.catch_warnings(action="ignore", category=fa.JobWarning))
        self.progress = self.enterContext(contextlib.redirect_stderr(io.StringIO()))
