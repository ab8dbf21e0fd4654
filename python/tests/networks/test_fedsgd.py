"""FedSGD and SCAFFOLD against plain PyTorch. Build the solution first: dotnet build -c Release"""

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

    def assert_pooled(self, frame, target, loss, training, create_optimizer, tolerance=0.005, warm_up=1):
        """Every step of the reference uses all rows. The tolerance is a share of each tensor's change."""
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
        rounds = training.get("rounds", 6)
        schedule = torch.optim.lr_scheduler.LambdaLR(
            optimizer, lambda done: min(1, (done + 1) / warm_up) * (1 + np.cos(np.pi * done / rounds)) / 2
        )
        for _ in range(rounds):
            optimizer.zero_grad()
            loss(net(images)[:, 0], torch.tensor(frame[target].to_numpy()).float()).backward()
            optimizer.step()
            if training.get("schedule") != "constant":
                schedule.step()
        for name, start in self.net.state_dict().items():
            pooled = net.state_dict()[name]
            self.assertLess((fit.state_dict()[name] - pooled).norm(), tolerance * (pooled - start).norm(), name)
        return fit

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
        self.net[3].weight.data *= 1e-5  # the first layer's gradients are then near 1e-7, and then grow a hundredfold

        fit = self.assert_pooled(
            frame,
            "sick",
            F.binary_cross_entropy_with_logits,
            {"epochs": 1, "learning-rate": 1e-3, "weight-decay": 2},
            lambda weights: torch.optim.AdamW(weights, 1e-3, weight_decay=2),
            tolerance=0.1,  # such a jump is clipped
        )

        self.assertRegex(fit.methods, r"16 bits\. [\d.]+% of the values had to be clipped")

    def test_the_default_rate_of_a_wide_network_warms_up(self):
        frame = self.draw([f"{row}.png" for row in range(100)]).assign(sick=self.random.random(100) < 0.4)
        self.net = nn.Sequential(nn.Flatten(), nn.Linear(16, 800), nn.Tanh(), nn.Linear(800, 1))

        fit = self.assert_pooled(
            frame,
            "sick",
            F.binary_cross_entropy_with_logits,
            {"epochs": 1, "rounds": 30},
            lambda weights: torch.optim.Adam(weights, 0.003 * (100 / 32) ** 0.5),
            tolerance=0.02,
            warm_up=3,
        )

        self.assertIn("after a warm-up of 3 rounds", fit.methods)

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

    def test_a_job_that_sets_only_its_length_takes_corrected_steps_with_a_kept_optimiser(self):
        # All patients of a hospital are alike, so any batch has the gradient of the whole hospital.
        files = ["1.png", "2.png", "3.png"]
        frame = self.draw(np.repeat(files, list(SIZES.values())))
        frame["sick"] = frame.hospital != "large"
        training = {"rounds": 4, "epochs": 1, "batch-size": 12, "learning-rate": 0.01, "schedule": "constant"}

        fit = fa.simulation(frame, compare=False).train(
            "sick", model=self.net, inputs=[IMAGE], training=training, evaluation={"held-out": 0}
        )

        weights = nn.utils.parameters_to_vector(self.net.parameters()).detach()
        shares = torch.tensor(list(SIZES.values())) / len(frame)
        nets = [copy.deepcopy(self.net) for _ in files]
        optimizers = [torch.optim.Adam(net.parameters(), 0.01) for net in nets]
        gradients = torch.zeros(len(files), len(weights))
        for _ in range(4):
            corrections, gradients = shares @ gradients - gradients, torch.zeros_like(gradients)
            for site, (file, net) in enumerate(zip(files, nets)):
                nn.utils.vector_to_parameters(weights.clone(), net.parameters())
                parts = list(net.parameters())
                for _ in range(3):  # the average hospital has three batches
                    logit = net(torch.from_numpy(fa.read_image(file, IMAGE))[None])[0, 0]
                    loss = F.binary_cross_entropy_with_logits(logit, torch.tensor(float(site > 0)))
                    gradient = nn.utils.parameters_to_vector(torch.autograd.grad(loss, parts))
                    gradients[site] += gradient / 3
                    for part, own in zip(parts, (gradient + corrections[site]).split([p.numel() for p in parts])):
                        part.grad = own.view_as(part)
                    optimizers[site].step()
            weights = shares @ torch.stack([nn.utils.parameters_to_vector(net.parameters()).detach() for net in nets])
        self.assertEqual(fit.json["training"]["algorithm"], "scaffold")
        self.net.load_state_dict(fit.state_dict())
        torch.testing.assert_close(nn.utils.parameters_to_vector(self.net.parameters()), weights, rtol=0, atol=1e-4)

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
        warned = self.train_on_different_hospitals([-4, -4, 3], algorithm="fedavg", rounds=8, **{"learning-rate": 0.03})

        self.assertRegex(warned, "FA-4108.*client drift")
        self.assertRegex(warned, "FA-4039.*client drift.*fedsgd")

    def test_fedsgd_keeps_up_with_the_pooled_model_on_the_same_hospitals(self):
        warned = self.train_on_different_hospitals([-4, -4, 3], algorithm="fedsgd", rounds=100)

        self.assertNotRegex(warned, "FA-4030|FA-4039|drift")

    def test_a_healthy_fedavg_run_has_no_divergence_warning_although_its_local_loss_rises(self):
        # At first, each hospital fits its own prevalence. The decaying learning rate then lets it do that less.
        warned = self.train_on_different_hospitals([-4, 0, 4], algorithm="fedavg", rounds=8, **{"learning-rate": 0.03})

        self.assertNotIn("FA-4030", warned)
