"""Exported networks compute what their modules compute, or are refused with a line and a remedy."""

import hashlib
import io
import os
import random
import subprocess
import sys
import tempfile
import unittest

import needs_torch

import numpy as np
import torch
from torch import nn
from torch.nn import functional as F

from fedactors.networks._inputs import Image, Mask
from fedactors.networks.export import ExportError, export
from fedactors.networks.file import NetworkFile, read_state_dict
from fedactors.networks.runner import Runner
from fedactors.torch import dice_loss, random_affine, random_flip, replace_batch_norm


class Net(nn.Module):
    """Calls a function with the inputs, and then the layers."""

    def __init__(self, function, *layers):
        super().__init__()
        self.function = function
        self.layers = nn.ModuleList(layers)

    def forward(self, *inputs):
        return self.function(*inputs, *self.layers)


def around(layer):
    """Puts a layer, which gets 4 channels of 6 x 6, between two trained ones."""
    layer = layer if isinstance(layer, nn.Module) else Net(layer)
    net = nn.Sequential(nn.Conv2d(1, 4, 3), layer, Net(lambda x: x.reshape(len(x), -1).float()), nn.LazyLinear(1))
    net.eval()(torch.rand(1, 1, 8, 8))
    return net


def write(net, shapes=((1, 8, 8),), terms=0, outcome="binary", **options):
    images = [Image(f"file{index}", shape) for index, shape in enumerate(shapes)]
    mask = Mask("mask") if outcome == "mask" else None
    return export(net, images=images, terms=[f"x{n}" for n in range(terms)], outcome=outcome, mask=mask, **options)


def pretrain(net, *shape):
    """Gives BatchNorm statistics, and the count of a long training."""
    with torch.no_grad():
        net.train()(torch.rand(2, *shape))
    for name, count in net.named_buffers():
        if name.endswith("num_batches_tracked"):
            count.fill_(1000)
    return net


def flatten(tensors):
    return torch.cat([tensor.detach().flatten() for tensor in tensors])


class Case(unittest.TestCase):
    def setUp(self):
        torch.manual_seed(1)

    def assert_close(self, actual, expected, tolerance=1e-4):
        self.assertLessEqual((actual.flatten() - expected.flatten()).norm(), tolerance * expected.norm() + 1e-6)

    def compare(self, net, shapes=((1, 8, 8),), terms=0, outcome="binary", **options):
        """Compares a block with PyTorch. With draws, the export has compared the gradient, for equal draws."""
        content = write(net, shapes, terms, outcome, **options)
        trained = [weight for weight in net.parameters() if weight.requires_grad]
        cut = len(content) - flatten(trained).nbytes
        file = NetworkFile(io.BytesIO(content[:cut]))
        runner = Runner(file, 8 << 30)
        runner.weights.copy_(torch.frombuffer(bytearray(content[cut:]), dtype=torch.float32))
        inputs = [torch.rand(2, *shape) for shape in shapes] + ([torch.randn(2, terms)] if terms else [])
        columns = [x.flatten(1) for x in inputs]
        for index in np.flatnonzero(runner.encoded):
            columns[index] = torch.stack([runner.encode(index, image) for image in columns[index]])
        output = net.eval()(*inputs)
        output = getattr(output, "logits", output)
        self.assert_close(runner.predict(torch.cat(columns, 1)), output)

        target = torch.tensor([0, 2]) if outcome == "class" else torch.rand(output.shape).round()
        rows = torch.cat([*columns, target.reshape(2, -1)], 1)
        each = runner.differentiate_each(rows, [1, 2])
        self.assert_close(runner.add_gradients(rows, [1, 2])[0], each.sum(0), 1e-3)
        if all(node["op"] != "rand" for node in file.description["graphs"]["loss"]["nodes"]):
            default = {"class": F.cross_entropy, "real": F.mse_loss}.get(outcome, F.binary_cross_entropy_with_logits)
            loss = options.get("loss", default)(output[1:], target[1:])
            self.assert_close(each[1, -1], loss)
            self.assert_close(each[1, :-1], flatten(torch.autograd.grad(loss, trained, materialize_grads=True)), 1e-3)
        return runner

    def compare_layers(self, *layers):
        for layer in layers:
            with self.subTest(layer if isinstance(layer, nn.Module) else f"line {layer.__code__.co_firstlineno}"):
                self.compare(around(layer))


class OrdinaryNetworks(Case):
    def test_a_cnn_draws_dropout_and_flips_from_each_rows_own_seed(self):
        net = around(nn.Sequential(nn.ReLU(inplace=True), nn.MaxPool2d(2), nn.Dropout()))
        runner = self.compare(net, augment=lambda x: torch.where(torch.rand(()) < 0.5, x.flip(3), x))
        first, second, third = runner.differentiate_each(torch.rand(65).repeat(3, 1), [1, 2, 1])
        self.assert_close(first, third)
        self.assertFalse(torch.equal(first == 0, second == 0))

    def test_the_frozen_layers_of_a_resnet_run_once_for_an_image(self):
        import torchvision

        net = pretrain(torchvision.models.resnet18(), 3, 32, 32).requires_grad_(False)
        net.fc = nn.Linear(512, 3)
        self.assertEqual(self.compare(net, [(3, 32, 32)], outcome="class", classes=3).encoded, [512])
        net.layer4[1].bn1.requires_grad_(True)
        self.assertEqual(self.compare(net, [(3, 32, 32)], outcome="class", classes=3).encoded, [1024])

    def test_a_vit_with_lora_equals_pytorch(self):
        import peft
        import transformers

        sizes = dict(hidden_size=24, num_hidden_layers=2, num_attention_heads=3, intermediate_size=48, num_labels=1)
        vit = transformers.ViTForImageClassification(transformers.ViTConfig(image_size=16, patch_size=8, **sizes))
        lora = peft.LoraConfig(
            target_modules=r".*\.(query|value|q_proj|v_proj)", modules_to_save=["classifier"], init_lora_weights=False
        )
        self.compare(peft.get_peft_model(vit, lora), [(3, 16, 16)])

    def test_monais_u_net_equals_pytorch_in_two_and_three_dimensions(self):
        import monai

        for shape, loss in [((1, 16, 16), monai.losses.DiceCELoss(sigmoid=True)), ((1, 8, 16, 16), dice_loss)]:
            net = monai.networks.nets.UNet(len(shape) - 1, 1, 1, (4, 8, 8), (2, 2), num_res_units=2)
            self.compare(net, [shape], outcome="mask", loss=loss)

    def test_a_perceptron_may_return_a_column_or_a_vector(self):
        net = nn.Sequential(nn.Linear(5, 8), nn.Tanh(), nn.Linear(8, 1))
        self.compare(net, [], 5)
        self.compare(Net(lambda x, net: net(x).squeeze(), net), [], 5, "real")

    def test_a_network_gets_its_images_and_then_the_terms(self):
        net = Net(
            lambda a, b, terms, frozen, head: head(torch.cat([a.flatten(1), frozen(b).flatten(1), terms], 1)),
            nn.Conv2d(3, 2, 3).requires_grad_(False),
            nn.Linear(15, 1),
        )
        self.assertEqual(self.compare(net, [(1, 2, 2), (3, 4, 4)], 3).encoded, [0, 8])

    def test_activations_equal_pytorch(self):
        self.compare_layers(
            nn.ReLU6(True),
            nn.LeakyReLU(0.2, True),
            nn.PReLU(4),
            nn.ELU(),
            nn.SELU(),
            nn.CELU(),
            nn.GELU(),
            nn.GLU(1),
            nn.GELU("tanh"),
            nn.SiLU(True),
            nn.Mish(),
            nn.Hardswish(True),
            nn.Hardsigmoid(),
            nn.Softplus(),
            nn.Softsign(),
            nn.LogSigmoid(),
            nn.Softmax(1),
            nn.Threshold(0.1, 2),
            nn.Softshrink(0.1),
        )

    def test_layers_equal_pytorch(self):
        volume = nn.Unflatten(1, (1, 4))
        self.compare_layers(
            nn.Conv2d(4, 4, 3, padding="same", dilation=2, groups=2, padding_mode="reflect"),
            nn.Conv2d(4, 2, 1, 2, 2),
            nn.Conv2d(4, 2, 3, padding=1, padding_mode="circular"),
            nn.ConvTranspose2d(4, 2, 3, 2, 1, 1),
            nn.utils.parametrizations.weight_norm(nn.Conv2d(4, 2, 3)),
            nn.ReplicationPad2d(2),
            nn.PixelShuffle(2),
            nn.Sequential(nn.Flatten(2), nn.Conv1d(4, 2, 3), nn.MaxPool1d(2), nn.AdaptiveAvgPool1d(3)),
            nn.MaxPool2d(3, 2, 1, ceil_mode=True),
            nn.AvgPool2d(3, 2, 1, True, False),
            nn.AdaptiveAvgPool2d((4, 5)),
            nn.AdaptiveMaxPool2d((1, 4)),
            nn.Sequential(nn.Unfold(2), nn.Fold(6, 2)),
            nn.LocalResponseNorm(2),
            nn.Sequential(volume, nn.MaxPool3d(3, 1, 1), nn.AvgPool3d(2), nn.Upsample(5, mode="trilinear")),
            nn.GroupNorm(2, 4),
            nn.LayerNorm([6, 6]),
            nn.RMSNorm(6),
            nn.InstanceNorm2d(4, affine=True),
            pretrain(nn.BatchNorm2d(4), 4, 6, 6),
            nn.Dropout2d(),
            nn.AlphaDropout(),
            nn.UpsamplingBilinear2d(9),
            *(nn.Upsample(scale_factor=1.7, mode=mode) for mode in ["nearest", "nearest-exact", "bilinear", "bicubic"]),
            lambda x: F.interpolate(x, (3, 4), mode="bilinear", antialias=True),
            lambda x: F.grid_sample(x, 3 * x[..., :2], align_corners=False),
            lambda x: F.grid_sample(x, 5 * x[..., :2], "nearest", "reflection", True),
            lambda x: F.grid_sample(x[:, None], 3 * x[:, None, ..., :3], "bilinear", "border", False),
        )

    def test_layers_for_sequences_equal_pytorch(self):
        encoder = nn.TransformerEncoder(nn.TransformerEncoderLayer(6, 2, 8, batch_first=True), 2)
        self.compare_layers(
            Net(lambda x, lstm: lstm(x[:, 0])[0], nn.LSTM(6, 3, batch_first=True, bidirectional=True)),
            Net(lambda x, gru: gru(x[:, 0])[1][-1], nn.GRU(6, 3, 2, batch_first=True)),
            Net(lambda x, encoder: encoder(x[:, 0]), encoder),
            Net(lambda x, table: table((9 * x).long() % 5), nn.Embedding(5, 2, padding_idx=1)),
            lambda x: F.scaled_dot_product_attention(x, x, x, is_causal=True),
        )

    def test_ordinary_lines_equal_pytorch(self):
        def overwrite(x):
            y = torch.empty(x.shape)
            alias = y.transpose(2, 3)
            y[:] = x
            y[:, 1, ::2] *= 3
            y[y < 0] = 0.5
            y[:, [0, 2]] = x[:, :2]
            return alias

        self.compare_layers(
            overwrite,
            Net(lambda x, bilinear: bilinear(x, x.cumprod(1)), nn.Bilinear(6, 6, 2)),
            lambda x: F.cosine_similarity(x, x + 1) + torch.cdist(x, x + 1).median(1).values,
            lambda x: x * x.detach() + x.data + torch.no_grad()(torch.sin)(x),
            lambda x: (x - x.mean((2, 3), True)) / x.std((2, 3), keepdim=True) + F.normalize(x),
            lambda x: x.clamp(min=1e-6) ** 1.5 + 2**x + (x - 3) ** -3 + x.erf() + x.cos() + x.abs().log10(),
            lambda x: x.max(1).values + x.amin(1) + x.logsumexp(1) + x.prod(1) + x.cumsum(2)[:, 0],
            lambda x: x.topk(2).values + x.sort(2).values[..., 3:5],
            lambda x: x.roll(2, 3).rot90(1, (2, 3)).tril().repeat(1, 2, 1, 2).repeat_interleave(2, 1),
            lambda x: x[:, [0, -1], :, [1, 2]].transpose(0, 1) + x.diagonal(0, 2, 3).chunk(2, 1)[1],
            lambda x: torch.einsum("bchw,bdhw->bcd", x, x) @ torch.ones(4),
            lambda x: x.masked_fill((x > 0) & ~(x > 0.2).all(1, True), 1).nan_to_num().double(),
            lambda x: F.one_hot(x.argmax(3), 6) * x.contiguous(memory_format=torch.channels_last),
        )

    def test_losses_equal_pytorch(self):
        from torchvision.ops import sigmoid_focal_loss

        net = nn.Linear(4, 1)
        for loss in [
            nn.BCEWithLogitsLoss(pos_weight=torch.tensor([3.0])),
            nn.L1Loss(),
            nn.HuberLoss(),
            nn.SmoothL1Loss(),
            nn.PoissonNLLLoss(),
            sigmoid_focal_loss,
            lambda o, y: F.binary_cross_entropy(o.sigmoid(), y),
            lambda o, y: F.mse_loss(o, y) + net.weight.norm(1),
        ]:
            with self.subTest(loss):
                self.compare(net, [], 4, loss=loss)
        for loss in [nn.CrossEntropyLoss(label_smoothing=0.1), nn.CrossEntropyLoss(torch.rand(3), reduction="sum")]:
            with self.subTest(loss):
                self.compare(nn.Linear(4, 3), [], 4, "class", classes=3, loss=loss)

    def test_augmentations_move_image_and_mask_together(self):
        net = nn.Conv3d(1, 1, 1, bias=False)
        nn.init.ones_(net.weight)
        image = torch.rand(96).round()
        for augment in [random_flip(-1, -2), random_affine()]:
            runner = self.compare(net, [(1, 2, 6, 8)], outcome="mask", augment=augment, loss=F.mse_loss)
            self.assertFalse(runner.differentiate_each(image.repeat(8, 2), range(8)).any())
            [moved] = augment(image.view(1, 2, 6, 8).repeat(32, 1, 1, 1))
            self.assertGreaterEqual(len(moved.unique(dim=0)), 4)

    def test_draws_have_pytorchs_distributions(self):
        def in_training(draw):
            noise = Net(lambda x: draw(x) if noise.training else x)
            return noise

        for draw in [
            torch.randn_like,
            lambda x: F.dropout(x + 1, 0.2),
            lambda x: torch.randint(2, 5, x.shape).float(),
            lambda x: x.clone().uniform_(-1, 2),
            lambda x: x.clone().normal_(1, 2),
            lambda x: torch.normal(x, 0.5),
        ]:
            net = nn.Sequential(in_training(draw), nn.Flatten(), nn.Linear(40000, 1, bias=False))
            runner = self.compare(net, [(1, 200, 200)], loss=lambda o, _: o.sum())
            drawn = runner.differentiate_each(torch.zeros(1, 40001), [1])[0, :-1]
            self.assert_close(flatten(torch.std_mean(drawn)), flatten(torch.std_mean(draw(torch.zeros(40000)))), 0.03)


class Files(Case):
    def test_the_intercepts_are_the_tensor_that_is_added_to_the_logits(self):
        for intercepts, net in [
            ("2.bias", nn.Sequential(nn.Linear(3, 2), nn.ReLU(), nn.Linear(2, 2))),
            ("layers.0.bias", Net(lambda x, a, b: a(x) + b(x).tanh(), nn.Linear(3, 2), nn.Linear(3, 2))),
            (None, nn.Sequential(nn.Linear(3, 2), nn.Linear(2, 2, bias=False))),
        ]:
            file = NetworkFile(io.BytesIO(write(net, [], 3, "class", classes=2)))

            self.assertEqual(file.description["intercepts"], intercepts)
            for name, tensor in net.state_dict().items():
                self.assertTrue(torch.equal(file.read(name), tensor))

    def test_pytorch_loads_tied_weights_and_buffers_strictly(self):
        import safetensors.torch

        net = nn.Sequential(nn.Linear(3, 3), nn.BatchNorm1d(3), nn.Linear(3, 3), nn.Linear(3, 1))
        net[2].weight = net[0].weight
        self.compare(pretrain(net, 3), [], 3)
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(write(net, [], 3))
            torch.testing.assert_close(read_state_dict(file.name), dict(net.state_dict()), rtol=0, atol=0)
            self.assertNotIn("2.weight", safetensors.torch.load_file(file.name))

    def test_the_module_and_the_generators_stay_as_they_were(self):
        def observe():
            weights = [(weight.data_ptr(), weight.tolist(), weight.grad) for weight in net.parameters()]
            return weights, [module.training for module in net.modules()], torch.get_rng_state().tolist()

        net = around(nn.Dropout()).double()
        net[1].train()
        before = observe()
        write(net)
        self.assertEqual(observe(), before)

    def test_another_process_writes_the_same_bytes(self):
        digest = "hashlib.sha256(write(around(nn.Dropout()), augment=random_affine())).hexdigest()"
        script = f"from test_export import *; torch.manual_seed(1); print({digest})"
        printed = subprocess.check_output([sys.executable, "-B", "-c", script], cwd=os.path.dirname(__file__))
        own = hashlib.sha256(write(around(nn.Dropout()), augment=random_affine())).hexdigest()
        self.assertEqual(printed.decode().strip(), own)


class Refusals(Case):
    def assert_refused(self, remedy, code, net, *arguments, **options):
        with self.assertRaises(ExportError) as caught:
            write(net, *arguments, **options)
        *reason, place, line = str(caught.exception).splitlines()
        self.assertIn(remedy, " ".join(reason))
        self.assertIn(__file__, place)
        self.assertIn(code, line)

    def test_a_line_that_no_graph_can_hold_is_shown_with_a_remedy(self):
        generator = np.random.default_rng(1)
        unregistered = nn.Linear(6, 6)
        for remedy, code, layer in [
            ("torch.where", "if x.sum()", lambda x: x if x.sum() > 0 else -x),
            ("torch.where", "numpy()", lambda x: torch.tensor(x.detach().numpy())),
            ("torch.stack", "x.sum() > 0", lambda x: x * torch.tensor([x.sum() > 0])),
            ("Multiply by the mask", "x[x > 0]", lambda x: x + x[x > 0].sum()),
            ("torch.rand", "random.random", lambda x: x.flip(3) if random.random() < 1e-9 else x),
            ("torch.rand", "np.random.rand", lambda x: x + np.random.rand()),
            ("torch.rand", "generator", lambda x: x + generator.random()),
            ("torch.rand", "default_rng", lambda x: x + np.random.default_rng().random()),
            ("self.training", "F.dropout", lambda x: F.dropout(x)),
            ("script", "linalg", lambda x: torch.linalg.matrix_exp(x)),
            ("ModuleList", "unregistered", lambda x: unregistered(x)),
            ("dimension 0", "def forward", lambda x: x - x.mean(0)),
        ]:
            with self.subTest(code):
                self.assert_refused(remedy, code, around(layer))

    def test_an_own_backward_is_refused(self):
        class Reverse(torch.autograd.Function):
            forward = staticmethod(lambda _, x: x.view_as(x))
            backward = staticmethod(lambda _, gradient: -gradient)

        self.assert_refused("detach()", "view_as", around(Reverse.apply))

    def test_a_gradient_that_differs_from_the_graphs_is_refused(self):
        def reverse(x):
            x.register_hook(torch.neg)
            return x

        self.assert_refused("hooks", "export(", around(reverse))

    def test_a_network_that_remembers_rows_is_refused(self):
        layer = Net(lambda x: x + layer.total.add_(x.detach().mean()))
        layer.register_buffer("total", torch.zeros(1))
        self.assert_refused("local variable", "add_", around(layer))
        seen = []
        self.assert_refused("local variable", "export(", around(lambda x: seen.append(x.detach()) or x + sum(seen)))

    def test_a_new_batch_norm_is_refused_until_the_helper_replaces_it(self):
        net = around(nn.Sequential(nn.BatchNorm2d(4)))
        self.assert_refused("replace_batch_norm", "export(", net)
        self.compare(replace_batch_norm(net))

    def test_each_remedy_for_a_softmax_segmentation_works_and_points_to_scripts(self):
        from monai.losses import DiceCELoss, DiceFocalLoss

        def segment(channels, loss):
            export(
                nn.Conv2d(1, channels, 1),
                images=[Image("file", (1, 4, 4))],
                terms=[],
                outcome="mask",
                mask=Mask("mask", (2, 4, 4)),
                loss=loss,
            )

        with self.assertRaisesRegex(ExportError, "none for the background.*dice_loss.*scripts.md"):
            segment(3, DiceCELoss(to_onehot_y=True, softmax=True))
        with self.assertRaisesRegex(ExportError, "softmax over the channels.*DiceFocalLoss.*scripts.md"):
            segment(2, DiceCELoss(sigmoid=True))
        segment(2, dice_loss)
        segment(2, DiceFocalLoss(sigmoid=True))

    def test_class_weights_that_cancel_are_refused(self):
        w = torch.tensor([1.0, 5.0])
        for remedy, loss in [
            ("reduction='sum'", lambda o, y: F.cross_entropy(o, y, w)),
            ("class weights", lambda o, y: F.cross_entropy(o, y, w, reduction="sum") / w[y].sum()),
        ]:
            self.assert_refused(remedy, "cross_entropy", nn.Linear(3, 2), [], 3, "class", classes=2, loss=loss)

    def test_rows_that_mix_only_in_training_are_refused(self):
        layer = Net(lambda x: x + x.roll(1, 0) if layer.training else x)
        self.assert_refused("'1' (Net)", "def forward", around(layer))

    def test_an_augmentation_or_a_dice_of_the_whole_batch_gets_a_warning(self):
        with self.assertWarnsRegex(UserWarning, "mixup"):
            write(around(nn.ReLU()), augment=lambda x: (x + x[torch.randperm(len(x))] + x.flip(0)) / 3)
        with self.assertWarnsRegex(UserWarning, "each mask's Dice"):
            write(nn.Conv2d(1, 1, 1), outcome="mask", loss=lambda o, y: -(o * y).sum() / (o + y).sum())

    def test_a_definition_that_does_not_fit_its_job_is_refused(self):
        self.assert_refused("requires_grad_(True)", "export(", nn.Linear(3, 1).requires_grad_(False), [], 3)
        self.assert_refused("last layer", "export(", nn.Linear(3, 2), [], 3)
        self.assert_refused("(1, 4)", "layer(x)", Net(lambda x, layer: layer(x), nn.Linear(3, 1)), [], 4)
        self.assert_refused("Return all", "lambda", nn.Conv2d(1, 1, 1), outcome="mask", augment=lambda x, _: x)
