"""FedSGD against plain PyTorch on the pooled data. Build the solution first: dotnet build -c Release"""

import copy
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import PIL.Image
import torch
from simulation_case import SimulationCase
from torch import nn
from torch.nn import functional as F

sys.path.insert(0, str(Path(__file__).parents[2]))

import fedactors as fa

IMAGE = fa.Image("file", shape=(1, 4, 4))
SIZES = {"large": 60, "medium": 37, "tiny": 3}


class FedSgdTests(SimulationCase):
    def setUp(self):
        super().setUp()
        torch.manual_seed(1)
        self.random = np.random.default_rng(1)
        self.net = nn.Sequential(nn.Flatten(), nn.Linear(16, 5), nn.Tanh(), nn.Linear(5, 1))

    def draw(self, files):
        """Returns a row for each patient, and draws an image for each different file name."""
        for file in set(files):
            PIL.Image.fromarray(np.random.default_rng(int(file[:-4])).integers(0, 256, (4, 4), np.uint8)).save(file)
        return pd.DataFrame({"hospital": np.repeat(list(SIZES), list(SIZES.values())), "file": files})

    def assert_pooled(self, frame, target, loss, training, create_optimizer):
        """Every step of the reference uses all rows."""
        fit = fa.simulation(frame).train(
            target,
            model=self.net,
            inputs=[IMAGE],
            training={"algorithm": "fedsgd", "rounds": 6, **training},
            evaluation={"held-out": 0},
        )

        net = copy.deepcopy(self.net)
        images = torch.from_numpy(np.stack([fa.read_image(file, IMAGE) for file in frame.file]))
        optimizer = create_optimizer(net.parameters())
        schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 6)
        for _ in range(6):
            optimizer.zero_grad()
            loss(net(images)[:, 0], torch.tensor(frame[target].to_numpy()).float()).backward()
            optimizer.step()
            if training.get("schedule") != "constant":
                schedule.step()
        torch.testing.assert_close(fit.state_dict(), net.state_dict(), rtol=1e-4, atol=2e-6)

    def test_a_weighted_loss_has_the_mean_predicted_risk_as_its_threshold(self):
        frame = pd.DataFrame({"hospital": np.arange(1500) % 3, "x": self.random.normal(size=1500).round(2)})
        frame["sick"] = self.random.logistic(size=1500) < 1.2 * frame.x - 3
        loss = nn.BCEWithLogitsLoss(pos_weight=torch.tensor([15.0]))
        training = {"algorithm": "fedsgd", "rounds": 15, "learning-rate": 0.3}

        fit = fa.simulation(frame).train("sick", model=nn.Linear(1, 1), inputs=["x"], loss=loss, training=training)

        threshold = fit.json["model"]["threshold"]
        self.assertAlmostEqual(threshold, fit.json["metrics"]["predictedRisk"], delta=0.006)
        self.assertGreater(fit.metrics["specificity"], 0.4)
        self.assertIn("own loss, BCEWithLogitsLoss(pos_weight=15)", " ".join(fit.warnings))
        self.assertIn("trained with the job's own loss, BCEWithLogitsLoss(pos_weight=15)", fit.methods)

    def test_full_batches_give_the_weights_of_adamw_even_for_tiny_gradients(self):
        frame = self.draw([f"{row}.png" for row in range(100)]).assign(sick=self.random.random(100) < 0.4)
        self.net[3].weight.data *= 1e-5  # the first layer's gradients are then near 1e-7

        self.assert_pooled(
            frame,
            "sick",
            F.binary_cross_entropy_with_logits,
            {"epochs": 1, "learning-rate": 1e-3, "weight-decay": 2},
            lambda weights: torch.optim.AdamW(weights, 1e-3, weight_decay=2),
        )

    def test_full_batches_give_the_weights_of_sgd_even_for_a_target_in_grams(self):
        frame = self.draw([f"{row}.png" for row in range(100)]).assign(grams=self.random.normal(3400, 500, 100).round())
        training = {"epochs": 1, "optimizer": "sgd", "learning-rate": 1e-5, "schedule": "constant", "weight-decay": 90}

        self.assert_pooled(
            frame,
            "grams",
            F.mse_loss,
            training,
            lambda weights: torch.optim.SGD(weights, 1e-5, momentum=0.9, weight_decay=90),
        )

    def test_a_hospital_with_three_patients_has_their_weight_although_its_batch_is_rounded_up(self):
        # All patients of a hospital are alike, so any batch has the gradient of the whole hospital.
        frame = self.draw(np.repeat(["1.png", "2.png", "3.png"], list(SIZES.values())))
        frame["sick"] = frame.hospital != "large"

        self.assert_pooled(
            frame,
            "sick",
            F.binary_cross_entropy_with_logits,
            {"epochs": 0.05, "learning-rate": 0.01},
            lambda weights: torch.optim.Adam(weights, 0.01),
        )

    def test_an_unlucky_batch_of_rows_without_a_finite_loss_does_not_end_the_job(self):
        frame = self.draw([f"{row}.png" for row in range(100)]).assign(dose=self.random.uniform(0, 3, 100).round(1))

        fit = fa.simulation(frame).train(
            "dose",
            model=self.net,
            inputs=[IMAGE],
            training={"algorithm": "fedsgd", "rounds": 30, "epochs": 0.05},
            loss=lambda output, target: (output - (2 - target).sqrt()).square().mean(),
            evaluation={"held-out": 0},
        )

        self.assertRegex(" ".join(fit.warnings), "FA-4093.*not finite")

    def train_on_different_hospitals(self, intercepts, **training):
        rows = np.arange(1500)
        frame = pd.DataFrame({"hospital": rows % 3, "age": self.random.normal(0, 1, 1500).round(1)})
        frame["sick"] = self.random.logistic(size=1500) < frame.age + np.array(intercepts)[rows % 3]
        net = nn.Sequential(nn.Linear(1, 4), nn.Tanh(), nn.Linear(4, 1))
        fit = fa.simulation(frame).train(
            "sick", model=net, inputs=["age"], training=training, evaluation={"metric": "log-loss"}
        )
        return "\n".join(fit.warnings)

    def test_drift_is_named_if_local_steps_fall_behind_the_pooled_model(self):
        warned = self.train_on_different_hospitals([-4, -4, 3], rounds=8, **{"learning-rate": 0.03})

        self.assertRegex(warned, "FA-4108.*client drift")
        self.assertRegex(warned, "FA-4039.*client drift.*fedsgd")

    def test_fedsgd_keeps_up_with_the_pooled_model_on_the_same_hospitals(self):
        warned = self.train_on_different_hospitals([-4, -4, 3], algorithm="fedsgd", rounds=100)

        self.assertNotRegex(warned, "FA-4030|FA-4039|drift")

    def test_a_healthy_fedavg_run_has_no_divergence_warning_although_its_local_loss_rises(self):
        # At first, each hospital fits its own prevalence. The decaying learning rate then lets it do that less.
        warned = self.train_on_different_hospitals([-4, 0, 4], rounds=8, **{"learning-rate": 0.03})

        self.assertNotIn("FA-4030", warned)
