"""The export refuses three silent habits by their behaviour, and accepts what only resembles them."""

import io
import warnings
from collections import namedtuple

import needs_torch

import torch
from test_export import Case, Net, write
from torch import nn
from torch.nn import functional as F
from torchvision.transforms import Normalize

from fedactors.networks.export import ExportError
from fedactors.networks.file import NetworkFile
from fedactors.networks.runner import Runner
from fedactors.torch import dice_loss, random_affine, random_flip, replace_batch_norm

COLOUR = [(3, 8, 8)]
IMAGENET = Normalize([0.485, 0.456, 0.406], [0.229, 0.224, 0.225])


def linear(outputs=1, inputs=64):
    return nn.Sequential(nn.Flatten(), nn.Linear(inputs, outputs))


def chain(*steps):
    return nn.Sequential(*(step if isinstance(step, nn.Module) else Net(step) for step in steps))


def fill(net, value):
    for weight in net.parameters():
        nn.init.constant_(weight, value)
    return net


def draw(x, low, high):
    return low + (high - low) * torch.rand(len(x), 1, 1, 1)


class Probabilities(Case):
    CLASSES = {"outcome": "class", "classes": 3}

    def test_probabilities_are_refused_whatever_follows_the_activation(self):
        deep = [layer for _ in range(40) for layer in (nn.Linear(8, 8), nn.ReLU())]
        only_in_evaluation = Net(lambda x: x if only_in_evaluation.training else x.sigmoid())
        enlarge = nn.Upsample(8, mode="bicubic")
        for name, net, options in [
            ("sigmoid", chain(linear(), nn.Sigmoid()), {}),
            ("by hand", chain(linear(), lambda x: 1 / (1 + (-x).exp())), {}),
            ("tanh", chain(linear(), lambda x: (x.tanh() + 1) / 2), {}),
            ("clamp", chain(linear(), nn.Sigmoid(), nn.Hardtanh(1e-4, 1 - 1e-4)), {"loss": nn.BCELoss()}),
            ("zero weights", chain(fill(linear(), 0), nn.Hardsigmoid()), {}),
            ("overflow", chain(linear(8), *deep, nn.Linear(8, 1), nn.Sigmoid()), {}),
            ("frozen head", chain(linear(8), nn.Linear(8, 1).requires_grad_(False), nn.Sigmoid()), {}),
            ("evaluation", chain(linear(), only_in_evaluation), {}),
            ("validation", chain(linear(), nn.Sigmoid(), torch.clone), {"trains": False}),
            ("logarithm", chain(linear(), nn.LogSigmoid()), {}),
            ("one column", chain(linear(2), lambda x: x.softmax(1)[:, 1]), {}),
            ("ensemble", chain(linear(4), lambda x: x.sigmoid().mean(1)), {}),
            ("temperature", chain(linear(3), lambda x: (x / 2).softmax(1) + 1e-8), self.CLASSES),
            ("percentages", chain(linear(3), lambda x: 100 * x.softmax(1)), self.CLASSES),
            ("percentage", chain(linear(), lambda x: 100 * x.sigmoid()), {}),
            ("exp", chain(linear(3), nn.LogSoftmax(1), torch.exp), self.CLASSES),
            ("bicubic", chain(nn.Conv2d(1, 1, 2, 2), nn.Sigmoid(), enlarge), {"outcome": "mask"}),
        ]:
            with self.subTest(name), self.assertRaisesRegex(ExportError, "must return logits"):
                write(net, **options)

    def test_logits_are_accepted_even_if_they_start_between_0_and_1(self):
        deep = [layer for _ in range(40) for layer in (nn.Linear(8, 8), nn.ReLU())]
        cosine = Net(lambda x, head: F.linear(F.normalize(x), F.normalize(head.weight)), nn.Linear(512, 3))
        root = Net(lambda x, gain: x * gain.weight.sqrt(), nn.LayerNorm(64))
        for name, net, options in [
            ("zero weights", fill(linear(), 0), {}),
            ("small weights", fill(linear(), 0.01), {}),
            ("validation", fill(linear(), 0.01), {"trains": False}),
            ("frozen backbone", chain(linear(8).requires_grad_(False), nn.Sigmoid(), fill(nn.Linear(8, 1), 0.1)), {}),
            ("frozen head", chain(linear(8), fill(nn.Linear(8, 1), 0.1).requires_grad_(False)), {}),
            ("overflow", chain(linear(8), *deep, fill(nn.Linear(8, 1), 0.1)), {}),
            ("not a number", chain(nn.Flatten(), root, fill(nn.Linear(64, 1), 0.01)), {}),
            ("ReLU", chain(linear(), nn.ReLU()), {}),
            ("softplus", chain(linear(3), nn.Softplus()), self.CLASSES),
            ("tanh", chain(linear(), nn.Tanh()), {}),
            ("soft cap", chain(linear(), lambda x: 30 * x.tanh()), {}),
            ("temperature", chain(linear(), lambda x: x / 100), {}),
            ("rare outcome", chain(linear(), lambda x: x - 10), {}),
            ("a share as the target", chain(linear(), nn.Sigmoid()), {"outcome": "real"}),
            ("log-softmax", chain(linear(3), nn.LogSoftmax(1)), self.CLASSES),
            ("LayerNorm", chain(linear(3), nn.LayerNorm(3, elementwise_affine=False)), self.CLASSES),
            ("cosine", chain(linear(512), cosine), self.CLASSES),
        ]:
            with self.subTest(name):
                file = NetworkFile(io.BytesIO(write(net, **options)))
                for key, weight in net.state_dict().items():
                    self.assertTrue(torch.equal(file.read(key), weight))


class Augmentations(Case):
    def test_a_change_of_scale_is_refused_until_it_moves_into_the_model(self):
        axes = (1, 2, 3)
        for name, normalise in [
            ("ImageNet", IMAGENET),
            ("halves", Normalize([0.5], [0.5])),
            ("one channel", Normalize([0, 0, 0.5], [1, 1, 1])),
            ("x / 255", lambda x: x / 255),
            ("x * 255", lambda x: x * 255),
            ("x * 1.5", lambda x: x * 1.5),
            ("inversion", lambda x: 1 - x),
            ("BGR", lambda x: x.flip(1)),
            ("grey", lambda x: x.mean(1, True).repeat(1, 3, 1, 1)),
            ("centring", lambda x: x - x.mean(axes, True)),
            ("z-score", lambda x: (x - x.mean(axes, True)) / x.std(axes, keepdim=True)),
            ("min-max", lambda x: (x - x.amin(axes, True)) / (x.amax(axes, True) - x.amin(axes, True))),
        ]:

            def jitter(x):
                return random_affine()(x + draw(x, -0.3, 0.3))[0]

            with self.subTest(name):
                for augment in [normalise, lambda x, normalise=normalise: normalise(random_flip()(x)[0])]:
                    with self.assertRaisesRegex(ExportError, "Move the normalisation into the model"):
                        write(linear(1, 192), COLOUR, augment=augment)
                write(chain(normalise, linear(1, 192)), COLOUR, augment=jitter)

    def test_strong_jitter_does_not_hide_a_normalisation(self):
        with self.assertRaisesRegex(ExportError, "intensity scale"):
            write(linear(), augment=lambda x: 2 * random_affine()(x + draw(x, -0.4, 0.4))[0] - 1)

    def test_random_changes_do_not_hide_swapped_channels(self):
        with self.assertRaisesRegex(ExportError, "channels"):
            write(linear(1, 192), COLOUR, augment=lambda x: random_affine()(x + draw(x, -0.2, 0.2))[0].flip(1))

    def test_a_change_that_is_the_same_in_every_draw_is_refused(self):
        net = chain(nn.Conv2d(1, 1, 1), nn.AdaptiveAvgPool2d(1), nn.Flatten())
        for augment in [lambda x: x.transpose(2, 3), lambda x: x[..., 1:6, 2:7], lambda x: F.avg_pool2d(x, 3, 1, 1)]:
            with self.assertRaisesRegex(ExportError, "same change every time"):
                write(net, augment=augment)

    def test_each_image_is_probed_and_the_mask_is_not(self):
        net = Net(lambda a, b, layer: layer(a + b), nn.Conv2d(1, 1, 1))
        shapes = [(1, 8, 8)] * 2
        write(net, shapes, outcome="mask", augment=lambda a, b, mask: random_flip()(a, b, 0.5 * mask + 0.25))
        with self.assertRaisesRegex(ExportError, "intensity scale"):
            write(net, shapes, outcome="mask", augment=lambda a, b, mask: (a, 2 * b - 1, mask))

    def test_random_changes_around_the_original_are_accepted(self):
        net = chain(nn.Conv2d(3, 1, 1), nn.AdaptiveAvgPool2d(1), nn.Flatten())
        for name, augment in [
            ("brightness", lambda x: x + draw(x, -0.4, 0.4)),
            ("only brighter", lambda x: x + draw(x, 0, 0.5)),
            ("only darker", lambda x: x * draw(x, 0.3, 1)),
            ("contrast", lambda x: ((x - 0.5) * draw(x, 0.5, 2) + 0.5).clamp(0, 1)),
            ("gamma", lambda x: x ** draw(x, 0.5, 3)),
            ("colours", lambda x: x * (0.5 + torch.rand(len(x), 3, 1, 1))),
            ("noise", lambda x: (x + 0.3 * torch.randn_like(x)).clamp(0, 1)),
            ("dropout", lambda x: F.dropout(x, 0.5)),
            ("cutout", lambda x: x * (torch.rand_like(x) > 0.7)),
            ("zoom out", lambda x: F.pad(F.avg_pool2d(random_flip()(x)[0], 2), [2] * 4)),
            ("crop", lambda x: random_flip()(x)[0][..., 1:6, 2:7]),
            ("blur", lambda x: torch.lerp(x, F.avg_pool2d(x, 3, 1, 1), draw(x, 0.5, 1))),
            ("saturation", lambda x: torch.lerp(x.mean(1, True), x, draw(x, 0.3, 1.5))),
            ("sometimes BGR", lambda x: torch.where(draw(x, 0, 1) < 0.5, x.flip(1), x)),
            ("nothing", lambda x: x.clamp(0, 1)),
            ("affine", random_affine(180, 0.3, 0.5)),
            ("inversion", lambda x: torch.where(draw(x, 0, 1) < 0.5, 1 - x, x)),
        ]:
            with self.subTest(name):
                write(net, COLOUR, augment=augment)


class RunningStatistics(Case):
    def build(self, *norms):
        return chain(nn.Conv2d(1, 4, 3), *norms, linear(1, 144))

    def call(self, net, times):
        for _ in range(times):
            net(torch.rand(2, 1, 8, 8))
        return net

    def load(self, variances, count=0, norm=None):
        norm = norm or nn.BatchNorm2d(4)
        nn.init.normal_(norm.bias)
        norm.running_mean.normal_()
        norm.running_var.copy_(torch.tensor(variances))
        norm.num_batches_tracked.fill_(count)
        return norm

    def test_statistics_from_trial_calls_are_refused_until_group_norm_replaces_them(self):
        for name, calls, norms in [
            ("one call", 1, [nn.BatchNorm2d(4)]),
            ("twenty calls", 20, [nn.BatchNorm2d(4)]),
            ("large inputs", 1, [lambda x: 255 * x, nn.BatchNorm2d(4)]),
            ("cumulative", 1, [nn.BatchNorm2d(4, momentum=None)]),
            ("fast", 2, [nn.BatchNorm2d(4, momentum=0.9)]),
            ("slow", 40, [nn.BatchNorm2d(4, momentum=0.001)]),
            ("InstanceNorm", 2, [nn.InstanceNorm2d(4, track_running_stats=True)]),
            ("after a checkpoint", 1, [self.load([0.1, 1, 2, 3], 5000), nn.BatchNorm2d(4)]),
            ("after an old checkpoint", 1, [self.load([0.1, 1, 2, 3]), nn.BatchNorm2d(4)]),
            (
                "large inputs after an old checkpoint",
                1,
                [self.load([0.1, 1, 2, 3]), lambda x: 10 * x, nn.BatchNorm2d(4)],
            ),
            ("InstanceNorm, ten calls", 10, [nn.InstanceNorm2d(4, track_running_stats=True)]),
            ("InstanceNorm, large inputs", 1, [lambda x: 255 * x, nn.InstanceNorm2d(4, track_running_stats=True)]),
        ]:
            with self.subTest(name):
                net = self.call(self.build(*norms), calls)
                with self.assertRaisesRegex(ExportError, f"'{len(norms)}' has statistics from few.*replace_batch_norm"):
                    write(net)
                write(replace_batch_norm(net))

    def test_trained_statistics_are_accepted_even_after_a_trial_call(self):
        for name, calls, norms in [
            ("trained here", 40, [nn.BatchNorm2d(4)]),
            ("cumulative", 40, [nn.BatchNorm2d(4, momentum=None)]),
            ("InstanceNorm", 40, [nn.InstanceNorm2d(4, track_running_stats=True)]),
            (
                "InstanceNorm checkpoint",
                1,
                [self.load([20, 30, 40, 50], norm=nn.InstanceNorm2d(4, affine=True, track_running_stats=True))],
            ),
            ("no count", 0, [self.load([1, 1, 1, 1])]),
            ("checkpoint", 1, [self.load([1, 1, 2, 3], 5000)]),
            ("old checkpoint", 1, [self.load([0.1, 1, 2, 3]), self.load([20, 30, 40, 50])]),
        ]:
            with self.subTest(name):
                write(self.call(self.build(*norms), calls))

    def test_a_checkpoint_that_a_trial_call_has_overwritten_is_accepted_with_eval(self):
        def build():
            return self.build(self.load([0.1, 1, 2, 3], norm=nn.BatchNorm2d(4, momentum=None)))

        with self.assertRaisesRegex(ExportError, r"call model.eval\(\) before any trial call"):
            write(self.call(build(), 1))
        write(self.call(build().eval(), 1))


class SeveralOutputs(Case):
    def build(self, pack, in_evaluation=False):
        def forward(x, main, side):
            return pack(main(x), side(x)) if net.training or in_evaluation else main(x)

        net = Net(forward, nn.Conv2d(1, 1, 1), nn.Conv2d(1, 1, 3, padding=1))
        return net

    def assert_computed(self, net, loss):
        """The runner predicts with the main head, and has PyTorch's loss and gradient for all heads."""
        runner = Runner(NetworkFile(io.BytesIO(write(net, outcome="mask", loss=loss))), 8 << 30)
        runner.weights.copy_(nn.utils.parameters_to_vector(net.parameters()).detach())
        x, mask = torch.rand(1, 1, 8, 8), torch.rand(1, 1, 8, 8).round()
        expected = loss(net.train()(x), mask)
        gradient = nn.utils.parameters_to_vector(torch.autograd.grad(expected, list(net.parameters())))
        [actual] = runner.differentiate_each(torch.cat([x, mask], 1).flatten(1), [1])
        self.assert_close(actual, torch.cat([gradient, expected[None]]))
        self.assert_close(runner.predict(x.flatten(1)), net.layers[0](x))

    def test_the_researchers_loss_gets_all_outputs(self):
        def add(heads, mask):
            return sum(0.5**depth * dice_loss(head, mask) for depth, head in enumerate(heads))

        self.enterContext(warnings.catch_warnings(action="error", category=UserWarning))
        for name, pack, loss in [
            ("list", lambda *heads: list(heads), add),
            ("named tuple", namedtuple("Outputs", "logits aux"), add),
            ("dict", lambda main, side: {"out": main, "aux": side}, lambda heads, mask: add(heads.values(), mask)),
            ("stack", lambda *heads: torch.stack(heads, 1), lambda heads, mask: add(heads.unbind(1), mask)),
            ("heads first", lambda main, side: torch.stack([main, side, side]), add),
        ]:
            with self.subTest(name):
                self.assert_computed(self.build(pack), loss)

    def test_the_prediction_is_the_output_with_the_targets_shape_and_a_tie_gets_a_warning(self):
        with warnings.catch_warnings(action="error", category=UserWarning):
            self.assert_computed(
                self.build(lambda main, side: (F.avg_pool2d(side, 2), main), in_evaluation=True),
                lambda heads, mask: dice_loss(heads[0], F.avg_pool2d(mask, 2)) + dice_loss(heads[1], mask),
            )
        with self.assertWarnsRegex(UserWarning, "use the first of them"):
            self.assert_computed(
                self.build(lambda *heads: heads, in_evaluation=True),
                lambda heads, mask: dice_loss(heads[0], mask) + dice_loss(heads[1], mask),
            )

    def test_several_outputs_are_refused_if_no_loss_takes_them(self):
        for options in [{}, {"loss": dice_loss}, {"trains": False}]:
            with self.subTest(options), self.assertRaisesRegex(ExportError, "returns only the logits"):
                write(self.build(lambda *heads: heads, in_evaluation=True), outcome="mask", **options)

    def test_a_loss_that_mixes_rows_is_also_found_with_several_outputs(self):
        net = Net(lambda x, layer: (layer(x), x), linear())
        with self.assertRaisesRegex(ExportError, "loss mixes the rows"):
            write(net, loss=lambda output, sick: (output[0].mean() - sick.mean()) ** 2)
