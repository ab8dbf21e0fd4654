"""Runs the built command line. Build the solution first: dotnet build -c Release"""

from __future__ import annotations

import math
import os
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).parents[1]))

import fedactors as fa

ROOT = Path(__file__).parents[2]
PROGRAM = ROOT / "src/FedActors.Cli/bin/Release/net10.0/fedactors"


class JobTests(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, FEDACTORS_PROGRAM=str(PROGRAM)))
        # 10 of 40 untreated patients are sick, and 30 of 40 treated ones. So the odds ratio is 9.
        (self.folder / "job.conf").write_text("""job {
          name = notebook, analysis = regression, family = binomial, formula = "sick ~ 1"
          data.query = "SELECT 'h' || i % 3 AS hospital, i >= 40 AS treated, i BETWEEN 30 AND 69 AS sick FROM range(80) t(i)"
        }""")

    def simulate(self, formula: str) -> fa.Result:
        return fa.simulate(self.folder / "job.conf", out=self.folder / "out", settings={"formula": formula})

    def test_a_simulation_returns_tables_for_pandas(self) -> None:
        result = self.simulate("sick ~ treated")

        terms = result.tables["terms"].set_index("name")
        self.assertAlmostEqual(math.exp(terms.estimate["treated"]), 9, places=6)
        self.assertIn("80 patients of 3 hospitals", result.methods)

    def test_a_warning_of_the_result_is_a_warning_in_python(self) -> None:
        with self.assertWarnsRegex(fa.JobWarning, "FA-"):
            self.simulate("sick ~ treated + I(2 * treated)")

    def test_a_refusal_is_an_exception_with_its_faults(self) -> None:
        with self.assertRaises(fa.JobError) as refusal:
            self.simulate("sick ~ treatd")

        self.assertEqual((refusal.exception.exit_code, refusal.exception.faults[0]["code"]), (4, "FA-1070"))
