"""train_privately, with a node that hands over one patient at a time."""

from __future__ import annotations

import contextlib
import functools
import io
from pathlib import Path

import numpy as np
import test_fedactors
import torch
from fake_node import FakePrivateNode

import fedactors as fa
from fedactors import safetensors

WEIGHTS = {"w": np.array([1, 2], np.float32)}
IMAGE = torch.arange(8.0).reshape(1, 2, 4)


class PrivateTests(test_fedactors.ScriptTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = FakePrivateNode(self.folder)

    def test_an_error_costs_only_its_patient_and_a_cache_knows_her_in_the_next_round(self) -> None:
        @functools.lru_cache(None)
        def read(patient):
            return float(patient.rows[0]["age"]) * patient.settings["rate"]

        for ages in (["3", "", "nan", "4"], ["3"]):
            self.node.give_model(WEIGHTS)
            for age in ages:
                self.node.give_patient({"age": age})
        self.node.end()
        fa.init(WEIGHTS)
        with self.assertLogs("fedactors"):
            fa.train_privately(lambda weights, patient: {"w": weights["w"] * read(patient)})

        answers = self.finish()
        kinds = [message["type"] for message, _ in answers]
        self.assertEqual(kinds, ["ready", "numbers", "failed", "failed", "numbers", "ready", "numbers"])
        self.assertEqual([numbers for _, numbers in answers if numbers], [[6, 12], [8, 16], [6, 12]])
        self.assertEqual((answers[0][0]["predicts"], read.cache_info().hits), (False, 1))

    def test_an_ordinary_script_learns_what_the_job_needs(self) -> None:
        self.node.end()
        fa.init(WEIGHTS)
        with self.assertRaisesRegex(RuntimeError, "train_privately"):
            fa.is_running()
        self.finish()

    def test_the_loss_gets_the_function_that_is_exported_whatever_mode_the_script_sets(self) -> None:
        outside = torch.nn.InstanceNorm1d(2, track_running_stats=True)
        layers = [torch.nn.BatchNorm1d(2, affine=False), torch.nn.Dropout(0.5), torch.nn.Flatten()]
        model = torch.nn.Sequential(*layers, torch.nn.Linear(8, 1, bias=False))
        self.node.give_model({"3.weight": np.ones((1, 8))})
        self.node.give_patient({})
        self.node.end()

        fa.torch.train_privately(model, lambda model, _: model.train()(outside(IMAGE)).sum())

        np.testing.assert_allclose(self.finish()[1][1], IMAGE.flatten(), rtol=1e-4)
        safetensors.write("model.safetensors", {"3.weight": np.ones((1, 8))}, np.float32)
        fa.torch.load(model.train(), "model.safetensors")
        self.assertAlmostEqual(model(IMAGE).item(), 28, places=2)
        self.assertTrue(torch.nn.Dropout()(torch.ones(200)).min() == 0, "the hook is gone")

    def test_batch_norm_without_stored_statistics_is_refused(self) -> None:
        self.node.end()
        with self.assertRaisesRegex(ValueError, "GroupNorm"):
            fa.torch.train_privately(torch.nn.BatchNorm1d(2, track_running_stats=False), lambda model, patient: 0)
        self.finish()

    def finish(self):
        self.end_script()
        return self.node.read_answers()


class PrivateAloneTests(test_fedactors.ScriptTest):
    def test_a_script_alone_tries_the_first_rows(self) -> None:
        Path("patients.csv").write_text("age\n3\nold\n")
        fa.init(WEIGHTS)
        with contextlib.redirect_stderr(io.StringIO()) as said, self.assertLogs("fedactors"):
            fa.train_privately(lambda weights, patient: {"w": weights["w"] * int(patient.rows[0]["age"])})
        self.assertIn("tried 2 gradients. The first error: ValueError", said.getvalue())
