"""Turns a PyTorch module and its loss into data. Hospitals never run this."""

from __future__ import annotations

import copy
import io
import random
import warnings
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from math import prod
from typing import Any, Callable, Iterator, Optional, Sequence

import numpy as np
import torch
from torch import nn
from torch.nn import functional as F
from torch.nn.attention import SDPBackend, sdpa_kernel
from torch.nn.modules.batchnorm import _BatchNorm, _NormBase

from ._graph import Graph, Node, Program
from ._inputs import Image, Mask
from ._network import Network
from ._operations import GraphError
from ._refusals import ExportError, find_definition, find_line, refuse_foreign_draws
from ._rewrites import KEEPS_STATE
from ._tracer import Tracer
from .file import FORMAT, NetworkFile, serialize

__all__ = ["ExportError", "export"]

_DEFAULT_LOSSES = {
    "binary": F.binary_cross_entropy_with_logits,
    "class": F.cross_entropy,
    "real": F.mse_loss,
    "mask": F.binary_cross_entropy_with_logits,
}
_OUTPUT_TOLERANCE = 1e-3
_GRADIENT_TOLERANCE = 2e-2  # rounding can move a number across the kink of a ReLU


def export(
    model: nn.Module, *, images: Sequence[Image], terms: Sequence[str], outcome: str, classes: int = 0,
    mask: Optional[Mask] = None, loss: Optional[Callable] = None, augment: Optional[Callable] = None,
) -> bytes:
    """Returns a network's file. Equal definitions give equal bytes, and the module is left as it was.

    :param model: Gets one tensor for each image, and then one with the terms.
    :param outcome: ``binary``, ``class``, ``real`` or ``mask``.
    :param loss: Gets output and target. Default: the cross-entropy, or the squared error.
    :param augment: Gets the images and the mask in training, and returns all of them.
    :raises ExportError: the network cannot travel as data, or would compute something else at a hospital.
    """
    _check_module(model)
    shapes = [list(map(int, image.shape)) for image in images]
    output_shape = [classes] if outcome == "class" else [1]
    if mask and not images:
        raise ExportError("A mask is read onto the grid of an image. Add an fa.Image to the inputs.")
    if mask:
        output_shape = list(map(int, mask.shape or (mask.count_channels(), *shapes[0][1:])))
    description = {
        "format": FORMAT,
        "images": [
            {"column": image.column, "shape": shape, "window": image.window and list(map(float, image.window))}
            for image, shape in zip(images, shapes)],
        "mask": mask and {"column": mask.column, "shape": output_shape, "labels": mask.list_classes()},
        "terms": list(terms),
        "outcome": outcome,
        "outputs": prod(output_shape),
    }
    if terms:
        shapes.append([len(terms)])
    loss = loss or _DEFAULT_LOSSES[outcome]
    definition = _Definition(model, loss, augment, shapes, len(images), outcome, output_shape)
    try:
        with _borrow(model):
            return _Export(definition).write(description)
    except ExportError:
        raise
    except GraphError as error:
        advice = "Use smaller images or a smaller network, or train with a script."
        raise ExportError(f"Hospitals would refuse the network. {error} {advice}", find_line(error)) from error
    except Exception as error:
        raise ExportError(
            f"The network fails on a made-up row. {type(error).__name__}: {error}\nCheck that model and loss work for "
            f"float32 inputs of the shapes {[(1, *shape) for shape in shapes]}.", find_line(error)) from error


@dataclass(frozen=True)
class _Definition:
    """All that the researcher has written. A batch has the inputs, and then the target."""

    model: nn.Module
    loss: Callable
    augment: Optional[Callable]
    input_shapes: list[list[int]]
    image_count: int
    outcome: str
    output_shape: list[int]

    def make_batch(self, rows: int) -> list[torch.Tensor]:
        return [*(torch.rand(rows, *shape) for shape in self.input_shapes), self.make_target(rows)]

    def make_target(self, rows: int) -> torch.Tensor:
        if self.outcome == "mask":
            return torch.rand(rows, *self.output_shape).round()
        if self.outcome == "class":
            return torch.randint(self.output_shape[0], [rows])
        return torch.rand(rows) if self.outcome == "real" else torch.rand(rows).round()

    def predict(self, *batch: torch.Tensor) -> torch.Tensor:
        self.model.eval()
        return self._call_model(batch[:-1], self.output_shape)

    def call_in_training(self, batch: Sequence[torch.Tensor]) -> torch.Tensor:
        self.model.train()
        for module in self.model.modules():
            if isinstance(module, _NormBase):
                module.eval()
        *inputs, target = batch
        return self._call_model(inputs, target.shape[1:] if self.outcome == "mask" else self.output_shape)

    def compute_loss(self, *batch: torch.Tensor) -> torch.Tensor:
        changed = self.call_augment(batch)
        loss = self.call_loss(self.call_in_training(changed), changed[-1])
        if not torch.is_tensor(loss) or loss.numel() != 1:
            raise ExportError("The loss must be a tensor with one number. Return its mean.", find_definition(self.loss))
        if not loss.requires_grad:
            raise ExportError(
                "The loss has no gradient, so nothing would train. Remove the detach(), no_grad() or comparison "
                "between the weights and the loss.", find_definition(self.loss) or find_definition(self.model))
        return loss

    def call_loss(self, output: torch.Tensor, target: torch.Tensor) -> torch.Tensor:
        return self.loss(output, target if self.outcome == "class" else target.float().reshape(output.shape))

    def call_augment(self, batch: Sequence[torch.Tensor]) -> Sequence[torch.Tensor]:
        if self.augment is None:
            return batch
        places = list(range(self.image_count))
        if self.outcome == "mask":
            places.append(len(batch) - 1)
        changed = self.augment(*(batch[place] for place in places))
        if torch.is_tensor(changed):
            changed = [changed]
        if not isinstance(changed, (list, tuple)) or len(changed) != len(places):
            raise ExportError(
                f"augment gets {len(places)} tensors: the images, and the mask if there is one. Return all of them.",
                find_definition(self.augment))
        replaced = dict(zip(places, changed))
        return [replaced.get(place, tensor) for place, tensor in enumerate(batch)]

    def _call_model(self, inputs: Sequence[torch.Tensor], shape: Sequence[int]) -> torch.Tensor:
        output = self.model(*inputs)
        output = getattr(output, "logits", output)
        wanted = (len(inputs[0]), *shape)
        if not torch.is_tensor(output):
            raise ExportError(
                f"The model returns a {type(output).__name__}. Wrap it in a module that returns only the logits.",
                find_definition(self.model))
        if [size for size in output.shape if size != 1] != [size for size in wanted if size != 1]:
            raise ExportError(
                f"The model returns the shape {tuple(output.shape)}, but the target needs {wanted}: one output for a "
                "boolean or a number, and else one for each class or pixel. Change the last layer.",
                find_definition(self.model))
        return output.reshape(wanted) if self.outcome == "class" or output.dim() == 0 else output


class _Export:
    """Traces a definition, and compares the graphs with it."""

    def __init__(self, definition: _Definition) -> None:
        self._definition = definition
        self._graph = Graph()
        self._tensors: dict[str, torch.Tensor] = {}
        self._tied: dict[str, str] = {}
        self._constants: dict[Node, torch.Tensor] = {}
        first_names: dict[torch.Tensor, str] = {}
        for name, tensor in definition.model.state_dict(keep_vars=True).items():
            if first_names.setdefault(tensor, name) == name:
                self._tensors[name] = tensor
            else:
                self._tied[name] = first_names[tensor]
        usable = {name: t for name, t in self._tensors.items() if t.is_floating_point() and t.numel()}
        self._trained = {name: tensor for name, tensor in usable.items() if tensor.requires_grad}
        self._state = {self._graph.add_tensor(name, t.shape, t.requires_grad): t for name, t in usable.items()}

    def write(self, description: dict[str, Any]) -> bytes:
        definition = self._definition
        refuse_foreign_draws(self._compute_untraced)
        programs = {"loss": self._trace_twice(is_loss=True), "prediction": self._trace_twice(is_loss=False)}
        _refuse_probabilities(definition, programs["prediction"].outputs[0])
        _refuse_competing_channels(definition, programs["loss"])
        with torch.no_grad():
            _refuse_mixing_layers(definition)
            _refuse_mixing_loss(definition)
        graphs = {name: program.describe() for name, program in programs.items()}
        used = {node for program in programs.values() for node in program.nodes}
        constants = {node.settings["name"]: tensor for node, tensor in self._constants.items() if node in used}
        description = {**description, "trained": list(self._trained), "tied": self._tied, "graphs": graphs}
        if definition.outcome in ("binary", "class"):
            description["intercepts"] = next(filter(self._shifts_logits, reversed(self._trained)), None)
        content = serialize(description, self._tensors | constants)
        Network(NetworkFile(io.BytesIO(content)))
        return content

    @torch.no_grad()
    def _shifts_logits(self, name: str) -> bool:
        """Whether a tensor is added to the logits, as the bias of a last layer is. It then corrects the mean risk."""
        tensor = self._trained[name]
        if tensor.numel() != prod(self._definition.output_shape):
            return False
        row = self._definition.make_batch(1)
        start = tensor.clone()
        shift = torch.linspace(1, 2, tensor.numel())
        before = self._definition.predict(*row).flatten().clone()
        tensor += shift.view_as(tensor)
        after = self._definition.predict(*row).flatten().clone()
        tensor.copy_(start)
        return not _differs(after - before, shift)

    def _compute_untraced(self) -> None:
        self._definition.predict(*self._definition.make_batch(1))
        self._definition.compute_loss(*self._definition.make_batch(1))

    def _trace_twice(self, is_loss: bool) -> Program:
        first, second = self._trace(is_loss), self._trace(is_loss)
        if first.outputs != second.outputs:
            raise ExportError(f"Two rows give different graphs. {KEEPS_STATE}", find_definition(self._definition.model))
        return first

    def _trace(self, is_loss: bool) -> Program:
        definition = self._definition
        tracer = Tracer(self._graph, [*definition.model.parameters(), *definition.model.buffers()])
        for node, tensor in self._state.items():
            tracer.memory.bind(tensor, node)
        row = [
            tracer.add_source(self._graph.add_input(index, tensor.shape), tensor)
            for index, tensor in enumerate(definition.make_batch(1))]
        with tracer.record():
            expected = definition.compute_loss(*row).reshape(()) if is_loss else definition.predict(*row).flatten()
        program = Program([tracer.memory.read(expected)])
        if program.draws and not is_loss:
            raise ExportError(
                "A prediction must not be random. Draw only if self.training is true, as in "
                "F.dropout(x, p, self.training), or move the draw to augment.", tracer.draws[program.draws[0]])
        self._constants |= tracer.memory.constants
        [actual] = program.run(self._state | self._constants | tracer.sources)
        self._compare("loss" if is_loss else "output", actual, expected, _OUTPUT_TOLERANCE)
        if is_loss:
            self._compare("gradient", self._differentiate(actual), self._differentiate(expected), _GRADIENT_TOLERANCE)
        return program

    def _differentiate(self, loss: torch.Tensor) -> torch.Tensor:
        parts = torch.autograd.grad(loss, list(self._trained.values()), materialize_grads=True)
        return torch.cat([part.to_dense().flatten() for part in parts])

    def _compare(self, what: str, actual: torch.Tensor, expected: torch.Tensor, tolerance: float) -> None:
        line = find_definition(self._definition.model) or find_definition(self._definition.loss)
        if not expected.isfinite().all():
            raise ExportError(
                f"The {what} of a made-up row is not finite. Each row is computed alone, so use no statistic of the "
                "batch, and give a loss that ignores some rows reduction='sum'. Keep divisors and the arguments of "
                "log and sqrt above 0.", line)
        if _differs(actual, expected, tolerance):
            raise ExportError(
                f"The graph's {what} differs from the module's on a made-up row. Use only tensor operations that work "
                "in float32, and no hooks on gradients.", line)


def _differs(actual: torch.Tensor, expected: torch.Tensor, tolerance: float = _OUTPUT_TOLERANCE) -> bool:
    return not (actual.double() - expected.double()).norm() <= tolerance * expected.double().norm() + 1e-5


def _check_module(model: nn.Module) -> None:
    if not isinstance(model, nn.Module):
        raise ExportError(f"The model is a {type(model).__name__}. Pass an instance of torch.nn.Module.")
    if any(map(nn.parameter.is_lazy, model.parameters())):
        raise ExportError("A lazy layer has no weights yet. Call the model once on a made-up batch.")
    if not any(weight.requires_grad for weight in model.parameters()):
        raise ExportError("The model has nothing to train. Call requires_grad_(True) on at least one layer.")
    for name, weight in model.named_parameters():
        if weight._backward_hooks:
            raise ExportError(f"The hook on the gradient of '{name}' is code, and cannot travel. Use detach() instead.")
    for name, module in model.named_modules():
        if not isinstance(module, _BatchNorm) and not (isinstance(module, _NormBase) and module.track_running_stats):
            continue
        if module.running_mean is None or ((module.running_mean == 0).all() and (module.running_var == 1).all()):
            raise ExportError(
                f"The {type(module).__name__} layer '{name}' has no trained statistics, and cannot learn any, because "
                "each row is computed alone. Load pretrained weights, or call "
                "fedactors.torch.replace_batch_norm(model), which puts GroupNorm in its place.")


def _refuse_probabilities(definition: _Definition, output: Node) -> None:
    """A node applies the sigmoid or the softmax itself."""
    while output.op in ("view", "permute", "slice", "expand"):
        output = output.inputs[0]
    if definition.outcome != "real" and output.op in ("sigmoid", "_softmax"):
        raise ExportError(
            "The model returns probabilities, but must return logits. Remove its last sigmoid or softmax, and use a "
            "loss that takes logits, such as nn.BCEWithLogitsLoss.", find_definition(definition.model))


def _refuse_competing_channels(definition: _Definition, loss: Program) -> None:
    """A node judges each channel of a mask by its own logit, and no channel is the background."""
    shape = (1, *definition.output_shape)
    softmaxes = [node for node in loss.nodes if node.op in ("_softmax", "_log_softmax") and node.shape == shape]
    if definition.outcome == "mask" and any(node.settings["dim"] == 1 for node in softmaxes):
        raise ExportError(
            "The loss has a softmax over the channels of the mask, but each channel is a yes or no of its own. Use a "
            "sigmoid, as dice_loss does.", find_definition(definition.loss))


def _refuse_mixing_layers(definition: _Definition) -> None:
    """Changes the neighbours of a row in a batch, and names the first layer whose output for that row changes."""
    names = {module: name or "model" for name, module in definition.model.named_modules()}

    def watch(batch):
        outputs = {}

        def keep(module, _, output):
            if isinstance(output, tuple) and output:
                output = output[0]
            if module in names and torch.is_tensor(output) and output.shape[:1] == (3,):
                outputs[module] = output[0].clone()

        torch.default_generator.manual_seed(1)
        batch = definition.call_augment(batch)
        with nn.modules.module.register_module_forward_hook(keep):
            outputs[definition.model] = definition.call_in_training(batch)[0]
        return torch.cat([tensor[0].flatten() for tensor in batch]), outputs

    one, other = definition.make_batch(3), definition.make_batch(3)
    for source, target in zip(one, other):
        target[0] = source[0]
    try:
        first_row, first = watch(one)
        second_row, second = watch(other)
    except (RuntimeError, ValueError, AssertionError):
        return  # the code is written for one row
    problem = "mixes the rows of a batch, but each row is computed alone."
    if definition.augment and _differs(first_row, second_row):
        warnings.warn(f"augment {problem} So a mean is that of one image, and mixup has no effect.")
    elif _differs(first[definition.model], second[definition.model]):
        layer = next(module for module in first if _differs(first[module], second[module]))
        raise ExportError(
            f"'{names[layer]}' ({type(layer).__name__}) {problem} Leave out dimension 0, as in "
            "x.mean((1, 2, 3), keepdim=True), and give attention and recurrent layers batch_first=True.",
            find_definition(layer) or find_definition(definition.model))


def _refuse_mixing_loss(definition: _Definition) -> None:
    """The loss of a batch must be the mean or the sum of its rows' losses."""
    output = definition.predict(*definition.make_batch(1))
    outputs = torch.cat([torch.rand_like(output) * scale for scale in torch.linspace(0.1, 1, 8)])
    targets = definition.make_target(len(outputs))
    draws = torch.get_rng_state()
    alone = sum(definition.call_loss(o[None].clone(), t[None].clone()).sum() for o, t in zip(outputs, targets))
    if not torch.equal(draws, torch.get_rng_state()):
        return  # a random loss cannot be compared
    try:
        together = definition.call_loss(outputs, targets).sum()
    except (RuntimeError, ValueError, AssertionError):
        return  # the loss is written for one row
    if not _differs(together, alone) or not _differs(together * len(outputs), alone):
        return
    problem = "The loss mixes the rows of a batch, but each row is computed alone."
    if definition.outcome != "mask":
        raise ExportError(
            f"{problem} Return the mean of one loss for each row, and do not divide by a sum of class weights.",
            find_definition(definition.loss))
    warnings.warn(f"{problem} So a Dice of the batch becomes the mean of each mask's Dice.")


@contextmanager
def _borrow(model: nn.Module) -> Iterator[None]:
    """Gives the module float32 copies of its tensors, and restores it and the global generators afterwards.

    A copy of the module would not do, because a loss may refer to the module's own weights.
    """
    with ExitStack() as restore:
        for module in model.modules():
            attributes = vars(module)
            restore.callback(attributes.update, {**attributes, "_buffers": copy.copy(module._buffers)})
            restore.callback(attributes.clear)
        for tensor in [*model.parameters(), *model.buffers()]:
            restore.callback(setattr, tensor, "data", tensor.data)
            dtype = torch.float32 if tensor.is_floating_point() else tensor.dtype
            tensor.data = tensor.data.to("cpu", dtype, copy=True, memory_format=torch.contiguous_format)
        restore.callback(random.setstate, random.getstate())
        restore.callback(np.random.set_state, np.random.get_state())
        restore.callback(torch.set_rng_state, torch.get_rng_state())
        torch.default_generator.manual_seed(0)
        restore.enter_context(torch.enable_grad())
        # Fused kernels would hide the operations of recurrent layers and of attention.
        restore.callback(setattr, torch.backends.mkldnn, "enabled", torch.backends.mkldnn.enabled)
        torch.backends.mkldnn.enabled = False
        restore.enter_context(sdpa_kernel(SDPBackend.MATH))
        yield
