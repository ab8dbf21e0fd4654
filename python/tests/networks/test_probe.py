"""Linear probes, from the export to the result. Build the solution first: dotnet build -c Release"""

import io
import json
import subprocess
import unittest
import warnings
from pathlib import Path

import needs_torch

import numpy as np
import pandas as pd
import PIL.Image
import torch
from simulation_case import PROGRAM, SimulationCase
from torch import nn
from torch.nn import functional as F

import fedactors as fa
from fedactors.networks.export import export
from fedactors.networks.file import NetworkFile, read_state_dict
from fedactors.networks.runner import Runner
from fedactors.torch import random_flip

IMAGE = fa.Image("file", shape=(1, 2, 3))
PIXELS = [f"pixel{number}" for number in range(6)]
TERMS = ["age", "sexM"]


class Net(nn.Module):
    """Computes ``formula(self, pixels, terms)``, with a frozen and a trained layer at hand."""

    def __init__(self, formula, inputs, outputs=1, bias=True):
        super().__init__()
        self.formula = formula
        self.unused = nn.Linear(3, 3)
        self.frozen = nn.Linear(6, 4).requires_grad_(False)
        self.head = nn.Linear(inputs, outputs, bias)

    def forward(self, image, terms=None):
        return self.formula(self, image.flatten(1), terms)


def between(scale):
    """The terms stand between the features, whose size is ``scale``."""

    def formula(net, pixels, terms):
        joined = torch.cat([scale * pixels[:, :2], terms, scale * pixels[:, 2:]], 1)
        return net.head(F.dropout(joined, 0.5, net.training))

    return formula


def export_file(net, terms=(), outcome="binary", **options):
    return NetworkFile(io.BytesIO(export(net, images=[IMAGE], terms=terms, outcome=outcome, **options)))


class Recognition(unittest.TestCase):
    def test_a_final_linear_layer_is_found_however_it_is_written(self):
        convolution = nn.Sequential(nn.AdaptiveAvgPool2d(1), nn.Conv2d(1, 1, 1), nn.Flatten())
        for net, terms, expected in [
            (Net(lambda net, x, _: net.head(net.frozen(x).relu()).squeeze(1), 4), [], (4, 0)),
            (Net(lambda net, x, _: net.head.bias + x @ net.head.weight.T, 6), [], (6, 0)),
            (Net(lambda net, x, terms: net.head(torch.cat([net.frozen(x), terms], 1)), 6), TERMS, (4, 4)),
            (Net(lambda net, x, terms: net.head(terms), 2), TERMS, (0, 0)),
            (Net(between(100), 8), TERMS, (6, 2)),
            (convolution, [], (1, 0)),
        ]:
            with self.subTest(expected), warnings.catch_warnings(action="error"):
                description = export_file(net, terms).description
                self.assertEqual(tuple(description["probe"].values()), expected)
                self.assertEqual([name.split(".")[-1] for name in description["trained"]], ["weight", "bias"])

    def test_other_networks_and_jobs_are_no_probes(self):
        def create_probe():
            return Net(lambda net, x, _: net.head(x), 6)

        for net, options in [
            (nn.Sequential(nn.Flatten(), nn.Linear(6, 3), nn.Linear(3, 1)), {}),
            (Net(lambda net, x, _: net.frozen(net.head(x))[:, :1], 6, outputs=6), {}),
            (create_probe(), {"augment": random_flip()}),
            (create_probe(), {"loss": F.binary_cross_entropy_with_logits}),
            (create_probe(), {"trains": False}),
        ]:
            with self.subTest(options), warnings.catch_warnings(action="error"):
                self.assertNotIn("probe", export_file(net, **options).description)

    def test_a_network_that_is_nearly_a_probe_is_told_why_it_is_none(self):
        for net, reason in [
            (Net(lambda net, x, terms: net.head(torch.cat([x, terms], 1)), 8, bias=False), "no bias"),
            (Net(lambda net, x, terms: net.head(torch.cat([x, terms], 1)) / 2, 8), "not simply"),
            (Net(lambda net, x, terms: net.head(torch.cat([x, terms], 1)) + terms[:, :1], 8), "not simply"),
            *(
                (Net(lambda net, x, terms, n=n: net.head(torch.cat([x[:, :n], terms], 1)).relu(), n + 2), "not simply")
                for n in range(1, 7)
            ),
            (Net(lambda net, x, terms: net.head(torch.cat([x, terms], 1)).clamp(-1e4, 1e4), 8), "not simply"),
            (Net(lambda net, x, terms: net.head(torch.cat([x, terms], 1).view(-1, 2, 4)).mean(1), 4), "not simply"),
            (Net(lambda net, x, terms: net.head(torch.cat([x, terms.relu()], 1)), 8), "unchanged"),
            (Net(lambda net, x, terms: net.head(torch.cat([x * terms[:, :1], terms], 1)), 8), "unchanged"),
            (Net(lambda net, x, terms: net.head(torch.cat([x, terms.flip(1)], 1)), 8), "unchanged"),
        ]:
            with self.subTest(reason), self.assertWarnsRegex(UserWarning, reason):
                self.assertNotIn("probe", export_file(net, TERMS).description)

    def test_the_features_of_a_row_depend_on_no_trained_weight_and_no_earlier_row(self):
        net = Net(lambda net, x, terms: net.head(torch.cat([1 / net.frozen(x), terms], 1)), 6)
        runner = Runner(export_file(net, TERMS), memory=1 << 30)

        def compute(pixels):
            return runner.compute_features(torch.cat([runner.encode(0, pixels), torch.zeros(2)]))

        pixels = torch.rand(6)
        before = compute(pixels)
        runner.weights.fill_(torch.nan)
        compute(torch.full([6], torch.inf))
        self.assertTrue(torch.equal(compute(pixels), before))
        torch.testing.assert_close(before[:4], 1 / net.frozen(pixels))


class Training(SimulationCase):
    ROWS = 900

    def setUp(self):
        super().setUp()
        torch.manual_seed(1)
        random = np.random.default_rng(1)
        pixels = random.integers(100, 156, (self.ROWS, 2, 3), np.uint8)
        for row, image in enumerate(pixels):
            PIL.Image.fromarray(image).save(f"{row}.png")
        self.frame = pd.DataFrame(pixels.reshape(-1, 6) / 255, columns=PIXELS).assign(
            hospital=[f"h{row % 3}" for row in range(self.ROWS)],
            held_out=np.arange(self.ROWS) >= 600,
            file=[f"{row}.png" for row in range(self.ROWS)],
            age=random.normal(60, 10, self.ROWS).round(1),
            sex=random.choice(["F", "M"], self.ROWS),
        )
        score = 20 * (self.frame.pixel0 - self.frame.pixel5) + (self.frame.age - 60) / 10 + (self.frame.sex == "M")
        self.frame["sick"] = score + random.logistic(size=self.ROWS) / 2 > 0.5
        stages = np.digitize(score + random.normal(0, 0.5, self.ROWS), [-0.5, 1.5])
        self.frame["stage"] = pd.Categorical(stages.astype(str))
        self.frame["size"] = (5000 + 30 * score + random.normal(0, 15, self.ROWS)).round(1)
        self.frame.loc[::10, "age"] = np.nan

    def train(self, target, scale, compare=False, **keys):
        torch.manual_seed(1)
        self.net = Net(between(scale), 8, outputs=3 if target == "stage" else 1)
        study = fa.simulation(self.frame.drop(columns=PIXELS), compare=compare)
        return study.train(target, model=self.net, inputs=[IMAGE, "age", "sex"], **keys)

    def read_summary(self, fit):
        return json.loads((fit.folder / "summary.json").read_text())

    def test_without_noise_a_probe_predicts_as_the_same_features_in_a_table_do(self):
        self.frame["age"] = self.frame.age.fillna(60)  # a table would add an indicator for missing values
        table = fa.simulation(self.frame.drop(columns="file"), compare=False)
        for target, kind, scale in [
            ("sick", "logistic-regression", 100),
            ("stage", "softmax", 0.01),
            ("size", "linear-regression", 1),
        ]:
            with self.subTest(target):
                expected = table.train(target, model=kind, inputs=[*PIXELS, "age", "sex"], training={"l2": 1.5})
                fit = self.train(target, scale)
                predictions = [pd.DataFrame(model.predict(self.frame[:20])) for model in (fit, expected)]
                pd.testing.assert_frame_equal(*predictions, rtol=1e-5, atol=1e-4)

    def test_with_noise_a_probe_learns_from_features_of_any_size(self):
        for target, scale, metric, least in [
            ("sick", 1e-3, "auroc", 0.8),
            ("stage", 100, "accuracy", 0.6),
            ("size", 1e4, "rSquared", 0.6),
        ]:
            with self.subTest(target):
                fit = self.train(target, scale, epsilon=8)
                self.assertGreater(self.read_summary(fit)["federated"][metric], least)
                self.assertIn("is a linear probe", " ".join(fit.json["methods"]))
                self.assertEqual([warning[:7] for warning in fit.warnings], ["FA-4094"])

    def test_with_noise_a_probe_learns_from_features_that_differ_widely_in_size(self):
        def score(factor):
            net = Net(lambda net, x, _: net.head(x * torch.tensor([1.0, factor, factor, factor, factor, 1])), 6)
            fit = fa.simulation(self.frame, compare=False).train("sick", model=net, inputs=[IMAGE], epsilon=8)
            self.assertNotIn("FA-4084", str(fit.warnings))
            return self.read_summary(fit)["federated"]["auroc"]

        self.assertAlmostEqual(score(1e4), score(1.0), delta=0.02)

    def test_a_network_is_refused_a_missing_category_unless_a_variable_marks_it(self):
        self.frame.loc[::4, "sex"] = None
        frame = self.frame.drop(columns=PIXELS)
        study = fa.simulation(frame, compare=False, variables={"no_sex": {"is": "is.na(sex)"}})
        for keys in [{}, {"epsilon": 8}]:
            with self.subTest(keys):
                with self.assertRaisesRegex(fa.JobError, "FA-4160"):
                    study.train("sick", model=Net(between(1), 8), inputs=[IMAGE, "age", "sex"], **keys)
                fit = study.train("sick", model=Net(between(1), 9), inputs=[IMAGE, "age", "sex", "no_sex"], **keys)
                self.assertGreater(self.read_summary(fit)["federated"]["auroc"], 0.8)

    def test_the_trained_module_gives_the_predictions_of_the_result(self):
        fit = self.train("size", 100, epsilon=8)

        self.net.load_state_dict(fit.state_dict())
        age, sex = json.loads((fit.folder / "model.json").read_text())["design"]["features"]
        row = self.frame.iloc[1]
        terms = torch.tensor([[(row.age - age["centre"]) / age["scale"], float(row.sex == "M")]], dtype=torch.float32)
        output = self.net.eval()(torch.from_numpy(fa.read_image(row.file, IMAGE))[None], terms)
        self.assertAlmostEqual(output.item(), np.ravel(fit.predict(self.frame[1:2]))[0], delta=0.01)

    def test_a_hospital_adapts_a_probe_as_the_simulation_does_and_no_job_accepts_the_result(self):
        fit = self.train("size", 100, compare=True, epsilon=1)
        own = self.frame[self.frame.hospital == "h0"]
        test = own[own.held_out]

        adapted = fit.adapt(own[~own.held_out], participant=True)

        error = np.sqrt(((adapted.predict(test) - test["size"]) ** 2).mean())
        simulated = self.read_summary(fit)["adapted"]["byHospital"][0]["ownPatients"]["rmse"]
        self.assertAlmostEqual(error, simulated, delta=0.02 * simulated)
        self.assertLess(error, test["size"].std() / 2)
        for folder in (adapted.folder, adapted.folder / "own"):
            model = {"kind": "torch", "file": str(folder / "model.safetensors")}
            job = {"model": model, "inputs": ["file", "age", "sex"], "target": "size"}
            with self.assertRaisesRegex(fa.JobError, "contains its patient data"):
                fa.simulation(self.frame).run(job)
        with self.assertWarnsRegex(UserWarning, "patient data"):
            self.net.load_state_dict(read_state_dict(adapted.folder / "model.safetensors"))
        with self.assertRaisesRegex(fa.JobError, "contains its patient data"):
            fa.simulation(self.frame).train("size", model=self.net, inputs=[IMAGE, "age", "sex"])
        self.net.load_state_dict(fit.state_dict())
        self.assertFalse(export_file(self.net, TERMS, "real").contains_patient_data)

    def test_the_command_line_adapts_a_probe_to_images_in_another_folder(self):
        fit = self.train("sick", 1, compare=True)
        Path("elsewhere").mkdir()
        self.frame[self.frame.hospital == "h0"].to_csv("elsewhere/ours.csv", index=False)

        for arguments in (["adapt", fit.folder, "--out", "ours"], ["predict", "ours/own", "--out", "risks.csv"]):
            command = [PROGRAM, *arguments, "--data", "ours.csv", "--data", ".."]
            subprocess.run(command, cwd="elsewhere", check=True, capture_output=True)

        predicted = pd.read_csv("elsewhere/risks.csv")
        self.assertGreater(((predicted.prediction > 0.5) == predicted.sick).mean(), 0.8)
        self.assertGreater(self.read_summary(fit)["adapted"]["mean"]["auroc"], 0.9)

    def test_with_noise_a_probe_copes_with_features_that_are_far_from_zero(self):
        net = Net(lambda net, x, _: net.head(x + 50), 6)

        fit = fa.simulation(self.frame, compare=False).train("sick", model=net, inputs=[IMAGE], epsilon=8)

        self.assertGreater(self.read_summary(fit)["federated"]["auroc"], 0.75)

    def test_a_private_probe_continues_from_an_earlier_one(self):
        first = self.train("stage", 100, epsilon=8)

        second = self.train("stage", 100, epsilon=8, start_from=first, training={"rounds": 1})

        before, after = (fit.state_dict()["head.weight"] for fit in (first, second))
        self.assertLess((after - before).norm(), 0.3 * before.norm())

    def test_a_job_that_sets_its_rounds_trains_a_general_network_and_says_so(self):
        fit = self.train("sick", 1, training={"rounds": 2})

        self.assertIn("not as a linear probe, because the job chose scaffold", " ".join(fit.json["methods"]))

    def test_an_image_without_finite_features_costs_only_its_row(self):
        for row in range(30):
            PIL.Image.new("L", (3, 2)).save(f"{row}.png")
        net = Net(lambda net, x, _: net.head(x / x.sum(1, keepdim=True)), 6)

        fit = fa.simulation(self.frame, compare=False).train("sick", model=net, inputs=[IMAGE])

        self.assertIn("features of the image in 'file' are not finite", " ".join(fit.warnings))
        self.assertGreater(fit.metrics["auroc"], 0.75)
