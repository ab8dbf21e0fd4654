"""The calls of docs/research/pytorch.md on drawn images. Build the solution first: dotnet build -c Release"""

import base64
import html
import io
import json
import re
import subprocess
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import PIL.Image
import torch
from numpy.testing import assert_allclose
from simulation_case import PROGRAM, SimulationCase
from torch import nn
from torch.nn import functional as F

sys.path.insert(0, str(Path(__file__).parents[2]))

import fedactors as fa
from fedactors.torch import dice_loss, random_flip

IMAGE = fa.Image("file", shape=(1, 8, 8))
PRIVACY = {"mode": "patient-distributed", "epsilon": 8}
DICTIONARY = {"file": {"type": "file"}, "sick": {"type": "boolean"}}
PLAN = {
    "name": "scans",
    "purpose": "A test.",
    "ends": "2099-01-01",
    "people": ["ada"],
    "dataset": "scans",
    "hospitals": ["h0", "h1", "h2"],
    "columns": ["*"],
}


def draw_patients(folder, count):
    """A sick patient has a bright square."""
    random = np.random.default_rng(1)
    rows = np.arange(count)
    folder.mkdir()
    for row in rows:
        mask = np.zeros((16, 16), np.uint8)
        top, left = 2 * random.integers(0, 5, 2)
        mask[top : top + 8, left : left + 8] = row % 2
        PIL.Image.fromarray(random.integers(0, 50, mask.shape, np.uint8) + 200 * mask).save(folder / f"{row}.png")
        PIL.Image.fromarray(mask).save(folder / f"mask-{row}.png")
    frame = pd.DataFrame({"hospital": [f"h{row % 3}" for row in rows], "sick": rows % 2 == 1})
    return frame.assign(file=[f"{row}.png" for row in rows], mask=[f"mask-{row}.png" for row in rows])


def run(*arguments):
    return subprocess.run([PROGRAM, *arguments], capture_output=True, text=True)


class TrainingTests(SimulationCase):
    def setUp(self):
        super().setUp()
        torch.manual_seed(1)
        self.cnn = nn.Sequential(nn.Conv2d(1, 4, 4, 4), nn.Tanh(), nn.Flatten(), nn.Linear(16, 1))

    def assert_compared(self, fit, metric, least):
        figures = fit.tables["comparison"].set_index("model")[metric][["alone", "federated", "pooled"]]
        self.assertTrue((figures > least).all(), figures)
        self.assertRegex(self.progress.getvalue(), r"training round \d+.* hospitals")
        self.assertIn("Training loss", (fit.folder / "report.html").read_text())
        self.assertIn("PyTorch network", fit.model_card.read_text())

    def test_a_private_network_predicts_as_its_module_and_a_damaged_file_costs_its_row(self):
        frame = draw_patients(Path("scans"), 900)
        Path("scans/0.png").write_bytes(Path("scans/0.png").read_bytes()[:60])
        Path("scans/10.png").write_bytes(Path("scans/4.png").read_bytes())

        fit = fa.simulation(frame, files="scans").train("sick", model=self.cnn, inputs=[IMAGE], privacy=PRIVACY)

        self.assert_compared(fit, "auroc", 0.9)
        self.assertIn("federated without differential privacy", fit.tables["comparison"].model.tolist())
        self.assertIn("the federated model outperforms", str(fit.summary()))
        self.assertIn("1 patient is left out", self.progress.getvalue())
        self.assertIn("FA-4109: h1: 'file' has the same image", " ".join(fit.warnings))
        self.cnn.load_state_dict(fit.state_dict())
        Path("scans").rename("others")
        own = self.cnn(torch.from_numpy(fa.read_image("others/1.png", IMAGE))[None]).sigmoid().item()
        assert_allclose(fit.predict(frame[["file"]][:2], files="others"), [np.nan, own], atol=1e-5)

    def test_the_exported_weights_of_a_private_network_have_the_mean_risk_of_a_rare_outcome(self):
        random = np.random.default_rng(1)
        frame = pd.DataFrame({"hospital": np.arange(3000) % 3, "age": random.uniform(-1.5, 1.5, 3000)})
        frame["died"] = random.logistic(size=3000) < frame.age - 2.5
        # Such large gradients are all clipped, so the steps alone leave the risks far too low.
        net = nn.Sequential(nn.Linear(1, 256), nn.Softplus(), nn.Linear(256, 1))
        dictionary = {"age": {"type": "number", "minimum": -2, "maximum": 20}, "died": {"type": "boolean"}}
        study = fa.simulation(frame, dictionary=dictionary)

        fit = study.train("died", model=net, inputs=["age"], privacy=PRIVACY, training={"rounds": 20})

        net.load_state_dict(fit.state_dict())
        [age] = json.loads((fit.folder / "model.json").read_text())["design"]["features"]
        risks = net(torch.tensor((frame[["age"]].values - age["centre"]) / age["scale"]).float()).sigmoid()
        assert_allclose(risks.mean().item(), frame.died.mean(), rtol=0.3)
        assert_allclose(risks.detach()[:5, 0], fit.predict(frame[:5]), atol=1e-5)
        assert_allclose([age["centre"], 0.6 * age["scale"]], [0, 0.75], atol=0.2)

    def test_a_mask_is_learnt_validated_and_predicted(self):
        frame = draw_patients(Path("scans"), 120)
        study = fa.simulation(frame, files="scans")

        fit = study.train(
            fa.Mask("mask"),
            model=nn.Conv2d(1, 1, 1),
            inputs=[IMAGE],
            loss=dice_loss,
            augment=random_flip(),
            training={"algorithm": "fedavg", "rounds": 4, "learning-rate": 0.3, "batch-size": 16},
        )

        self.assert_compared(fit, "dice", 0.9)
        self.assertGreater(min(fit.metrics["dice"], study.validate(fit).metrics["dice"]), 0.9)
        masks = fit.predict(frame[["file"]][:2])
        true = np.asarray(PIL.Image.open("scans/mask-1.png"))
        self.assertGreater(np.mean(masks[1, 0].round() == true), 0.97)
        frame[:2].to_csv("new.csv")
        run("predict", fit.folder, "--data", "new.csv", "--data", "scans", "--out", "answers.csv")
        assert_allclose(PIL.Image.open(pd.read_csv("answers.csv").predicted_mask[1]), 255 * masks[1, 0].round())
        self.assertIn("FA-4050", run("adapt", fit.folder, "--data", "new.csv", "--out", "own").stderr)

    def test_the_gallery_shows_each_image_with_its_own_outcome_in_a_format_that_browsers_know(self):
        frame = draw_patients(Path("scans"), 90)
        frame["scan"] = frame.pop("file").str.replace("png", "tif")
        for name in frame.scan:
            PIL.Image.open(Path("scans", name).with_suffix(".png")).save(Path("scans", name))
        frame.to_csv("new.csv")

        fit = fa.simulation(frame.drop(columns="mask"), files="scans").train(
            "sick", model=self.cnn, inputs=[fa.Image("scan", (1, 8, 8))], training={"rounds": 1}
        )
        run("predict", fit.folder, "--data", "new.csv", "--data", "scans", "--report", "images.html")

        self.assertNotRegex((fit.folder / "report.html").read_text(), r"data:image|\.tif")
        for page in (fit.folder / "patient-data.html", Path("images.html")):
            self.assertEqual(page.stat().st_mode & 0o777, 0o600)
            pattern = r'<img src="data:image/png;base64,(.*?)".*?Truth: (yes|no)\.<br>(\d+)\.tif'
            figures = re.findall(pattern, html.unescape(page.read_text()), re.DOTALL)
            self.assertGreaterEqual(len(figures), 8)
            for png, truth, row in figures:
                is_bright = np.max(PIL.Image.open(io.BytesIO(base64.b64decode(png)))) > 100
                self.assertEqual([truth == "yes", is_bright], [frame.sick[int(row)]] * 2)

    def test_a_skipped_mask_has_its_reason_in_the_result_and_too_many_stop_the_job(self):
        frame = draw_patients(Path("scans"), 120).assign(hospital=np.arange(120) % 4)
        PIL.Image.fromarray(np.ones((16, 12), np.uint8)).save("scans/narrow.png")
        PIL.Image.fromarray(np.arange(256, dtype=np.uint8).reshape(16, 16)).save("scans/greys.png")
        frame.loc[:11, "mask"] = "narrow.png"
        frame.loc[12:23, "mask"] = "greys.png"
        job = {"model": nn.Conv2d(1, 1, 1), "inputs": [IMAGE], "training": {"rounds": 1}}

        fit = fa.simulation(frame, files="scans").train(fa.Mask("mask"), **job)

        self.assertRegex(" ".join(fit.warnings), r"FA-4093.*does not fit its row's first image.*FA-4093.*labels=\[")
        frame.loc[24, "mask"] = "greys.png"
        with self.assertRaisesRegex(fa.JobError, r"FA-4154.*its row's first image, or .* unexpected values"):
            fa.simulation(frame, files="scans").train(fa.Mask("mask"), **job)

    def test_twelve_bit_images_and_shared_images_are_found_in_training_and_in_validation(self):
        frame = draw_patients(Path("scans"), 120)
        for name in frame.file[frame.hospital == "h2"]:
            PIL.Image.fromarray(16 * np.asarray(PIL.Image.open(f"scans/{name}"), np.uint16)).save(f"scans/{name}")
        Path("scans/3.png").write_bytes(Path("scans/9.png").read_bytes())
        study = fa.simulation(frame, files="scans")

        fit = study.train("sick", model=self.cnn, inputs=[IMAGE], training={"rounds": 1, "epochs": 1})

        self.assertIn("h2: 'file' has images that are much darker", self.progress.getvalue())
        for result in fit, study.validate(fit):
            found = [(one["code"], one.get("columns")) for one in result.json["warnings"]]
            self.assertIn(("FA-4108", ["file"]), found)
            self.assertIn(("FA-4109", ["file"]), found)

    def test_a_private_job_that_loses_a_third_of_its_masks_stops_with_the_reason(self):
        frame = draw_patients(Path("scans"), 900)
        PIL.Image.fromarray(np.ones((16, 12), np.uint8)).save("scans/narrow.png")
        frame.loc[frame.hospital == "h0", "mask"] = "narrow.png"

        with self.assertRaisesRegex(fa.JobError, "FA-4154.*mask"):
            fa.simulation(frame, files="scans").train(
                fa.Mask("mask"), model=nn.Conv2d(1, 1, 1), inputs=[IMAGE], epsilon=8
            )

    def test_a_perceptron_gets_the_listed_terms_and_goes_on_from_a_result(self):
        rows = np.arange(300)
        frame = pd.DataFrame({"hospital": rows % 3, "age": 20 + rows % 61, "sex": np.where(rows % 2, "M", "F")})
        frame["died"] = frame.age + 10 * (frame.sex == "M") > 55
        study = fa.simulation(frame)
        job = {"model": nn.Sequential(nn.Linear(2, 8), nn.ReLU(), nn.Linear(8, 1)), "inputs": ["age", "sex"]}

        first = study.train("died", **job, training={"rounds": 2})
        second = study.train("died", **job, training={"rounds": 2}, start_from=first)

        self.assertEqual(study.terms(["age", "sex"]), ["age", "sexM"])
        self.assert_compared(second, "auroc", 0.9)
        self.assertLess(second.metrics["logLoss"], first.metrics["logLoss"])

    def test_an_own_module_is_validated_with_pytorchs_predictions(self):
        frame = draw_patients(Path("scans"), 120)
        study = fa.simulation(frame, files="scans")
        images = torch.from_numpy(np.stack([fa.read_image(f"scans/{file}", IMAGE) for file in frame.file]))
        net = nn.Sequential(self.cnn, nn.BatchNorm1d(1), nn.Dropout())
        net(images)
        threshold = nn.Conv2d(1, 1, 1).requires_grad_(False)
        threshold.load_state_dict({"weight": torch.full((1, 1, 1, 1), 20.0), "bias": torch.tensor([-10.0])})

        classified = study.validate(net, target="sick", inputs=[IMAGE])
        segmented = study.validate(threshold, target=fa.Mask("mask"), inputs=[IMAGE])

        self.assertTrue(net.training and all(weight.requires_grad for weight in net.parameters()))
        loss = F.binary_cross_entropy_with_logits(net.eval()(images)[:, 0], torch.tensor(frame.sick).float())
        assert_allclose(classified.metrics["logLoss"], loss.item(), rtol=1e-4)
        self.assertEqual(segmented.metrics["dice"], 1)

    def test_an_own_module_receives_complete_rows_unscaled_and_predicts_in_the_targets_unit_and_order(self):
        rows = np.arange(300)
        frame = pd.DataFrame({"hospital": rows % 3, "age": 20.0 + rows % 61, "sex": np.where(rows % 2, "M", "F")})
        frame["cost"] = 50_000 + 900 * frame.age + 70 * (rows % 7)
        frame["stage"] = pd.Categorical(np.array(["a", "b", "c"])[rows // 5 % 3])
        incomplete = pd.concat([frame, frame[:30].assign(age=np.nan)], ignore_index=True)
        study = fa.simulation(incomplete, variables={"old": {"is": "age >= 60"}})
        terms = torch.tensor(np.c_[frame.age, frame.sex == "M", frame.age >= 60]).float()
        regression, classifier = nn.Linear(3, 1), nn.Linear(3, 3)
        regression.load_state_dict({"weight": torch.tensor([[900.0, 50, 20]]), "bias": torch.tensor([50_000.0])})
        classifier.weight.data /= 20
        inputs = ["age", "sex", "old"]

        with self.assertRaisesRegex(fa.JobError, "FA-4158"):
            study.validate(regression, target="cost", inputs=inputs)
        keys = {"inputs": inputs, "unscaled_inputs": True}
        costs = study.validate(regression, target="cost", **keys)
        stages = study.validate(classifier, target={"column": "stage", "classes": ["c", "a", "b"]}, **keys)

        error = F.mse_loss(regression(terms)[:, 0], torch.tensor(frame.cost).float())
        assert_allclose(costs.metrics["rmse"], error.sqrt().item(), rtol=1e-3)
        loss = F.cross_entropy(classifier(terms), torch.tensor((rows // 5 + 1) % 3))
        assert_allclose(stages.metrics["logLoss"], loss.item(), rtol=1e-4)
        self.assertIn("classes c, a, b", stages.methods)

    def test_a_frozen_network_is_planned_and_validated_from_a_job_file_but_not_trained(self):
        draw_patients(Path("scans"), 120).to_csv("scans/index.csv", index=False)
        job = {"analysis": "validate", "target": "sick", "model": self.cnn, "inputs": [IMAGE]}
        fa.write_study({**PLAN, "jobs": {"cnn": job}}, "study", DICTIONARY)
        file = fa.write_network("cnn.safetensors", "sick", self.cnn.requires_grad_(False), [IMAGE], DICTIONARY)
        Path("job.conf").write_text(
            "job "
            + json.dumps(
                {
                    "name": "cnn",
                    "model": {"kind": "torch", "file": "cnn.safetensors"},
                    "inputs": ["file"],
                    "target": "sick",
                    "data": {"query": "SELECT * FROM 'index.csv'"},
                },
                indent=1,
            )
        )

        validated = run("simulate", "job.conf", "--data", "scans", "--set", "job.analysis=validate")
        trained = run("simulate", "job.conf", "--data", "scans")

        [copy] = Path("study").glob("*.safetensors")
        self.assertEqual(copy.read_bytes(), file.read_bytes())
        self.assertEqual(validated.returncode, 0, validated.stderr)
        self.assertIn("nothing to train", trained.stderr)

    def test_a_network_enters_a_plan_without_data_as_the_file_of_a_job_file(self):
        plan = {**PLAN, "jobs": {"cnn": {"target": "sick", "model": self.cnn, "inputs": [IMAGE]}}}

        fa.write_study(plan, "study", DICTIONARY)
        file = fa.write_network("cnn.safetensors", "sick", self.cnn, [IMAGE], DICTIONARY)

        [copy] = Path("study").glob("*.safetensors")
        self.assertEqual(copy.read_bytes(), file.read_bytes())
        self.assertEqual(self.progress.getvalue(), "")

    def test_real_nodes_train_a_private_network_and_sign_its_graph(self):
        draw_patients(Path("scans"), 900).to_csv("scans/index.csv", index=False)
        fa.write_network("cnn.safetensors", "sick", self.cnn, [IMAGE], DICTIONARY)
        Path("job.conf").write_text(
            "job "
            + json.dumps(
                {
                    "name": "cnn",
                    "model": {"kind": "torch", "file": "cnn.safetensors"},
                    "inputs": ["file"],
                    "target": "sick",
                    "privacy": PRIVACY,
                    "training": {"rounds": 3},
                    "data": {"query": "SELECT * FROM 'index.csv'"},
                },
                indent=1,
            )
        )

        done = run("rehearse", "job.conf", "--data", "scans", "--out", "nodes")

        self.assertEqual(done.returncode, 0, done.stderr)
        verify = done.stderr.split("offline: fedactors ")[1].splitlines()[0].split()
        self.assertEqual(run(*verify).returncode, 0)
        model = Path(verify[2], "model.safetensors")
        model.write_bytes(model.read_bytes().replace(b"tanh", b"relu"))
        self.assertIn("FA-8212", run(*verify).stderr)
