"""The tutorial on tumour images runs as written. Build the solution first: dotnet build -c Release"""

import contextlib
import io
import os
import re
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[3]
PROGRAM = os.environ.get("FEDACTORS_PROGRAM") or str(ROOT / "src/FedActors.Cli/bin/Release/net10.0/fedactors")
sys.path.insert(0, str(ROOT / "python"))


class TutorialTests(unittest.TestCase):
    def test_a_private_network_is_trained_and_then_tested_at_another_hospital(self) -> None:
        page = (ROOT / "docs/start/tumour-images.md").read_text(encoding="utf-8")
        self.enterContext(mock.patch.dict(os.environ, FEDACTORS_PROGRAM=PROGRAM))
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        printed = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        propose = self.enterContext(mock.patch("fedactors.propose"))
        names: dict = {}

        exec("\n".join(re.findall(r"```python\n(.*?)```", page, re.DOTALL)), names)

        # The noise decides the figures, so this test checks none.
        self.assertRegex(printed.getvalue(), r"AUROC at Jena: [01]\.\d\d")
        self.assertEqual(names["external"].json["selectedHospitals"], ["jena"])
        self.assertEqual(len(names["risks"]), 4)
        # Without a hub, writing the plan makes the same checks as proposing it.
        plan = {**propose.call_args.args[0], "people": ["ada"]}
        study = names["fa"].write_study(plan, "lesions", dictionary=names["fit"].folder / "dictionary.conf")
        self.assertIn("jena", study.read_text(encoding="utf-8"))
