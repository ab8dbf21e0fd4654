"""Turns a PyTorch module and its loss into data. Hospitals never run this."""

from __future__ import annotations

import copy
import io
import random
import re
import warnings
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from math import prod
from typing import Any, Callable

import numpy as np
import torch
from torch import nn
from torch.nn import functional as F
from torch.nn.attention import SDPBackend, sdpa_kernel
from torch.nn.modules.batchnorm import _NormBase
from torch.utils._pytree import tree_leaves, tree_map

from ..torch import dice_loss
from ._graph import Graph, Node, Program
from ._habits import find_untrained_norms, is_preprocessing, returns_probabilities
from ._inputs import Image, Mask
from ._network import Network
from ._operations import GraphError
from ._probe import Probe, find_probe
from ._refusals import ExportError, find_definition, find_line, refuse_foreign_draws
from ._rewrites import KEEPS_STATE
from ._tracer import Tracer
from .file import CONSTANT, FORMAT, NetworkFile, serialize

__all__ = ["ExportError", "export"]

_DEFAULT_LOSSES: dict[str, Callable[..., torch.Tensor]] = {
    "binary": F.binary_cross_entropy_with_logits,
    "class": F.cross_entropy,
    "real": F.mse_loss,
}
_PLACEHOLDER = f"{CONSTANT}placeholder"  # NetworkFile.cs knows this name
_DICE_SMOOTHING = 1e-5
_OUTPUT_TOLERANCE = 1e-3
_GRADIENT_TOLERANCE = 2e-2  # rounding can move a number across the kink of a ReLU


def export(
    model: nn.Module,
    *,
    images: Sequence[Image],
    terms: Sequence[str],
    outcome: str,
    classes: int = 0,
    mask: Mask | None = None,
    loss: Callable | None = None,
    augment: Callable | None = None,
    trains: bool = True,
) -> bytes:
    """Serialises a network without modifying the module. Identical definitions produce identical bytes.

    :param model: Receives one tensor per image, followed by one with the terms.
    :param outcome: ``binary``, ``class``, ``real`` or ``mask``.
    :param loss: Receives the output and target. Default: the cross-entropy, plus Dice for a mask, or the squared error.
    :param augment: Receives the images and mask during training, and returns all of them.
    :param trains: If false, the file only predicts, and all its weights are frozen.
    :raises ExportError: the network cannot be exported as data, or would compute different results at a hospital.
    """
    _check_module(model)
    if trains:
        _check_trainable(model)
    elif loss or augment:
        raise TypeError("A network that is only validated takes neither loss nor augment. Remove them.")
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
            for image, shape in zip(images, shapes)
        ],
        "mask": mask and {"column": mask.column, "shape": output_shape, "labels": mask.list_classes()},
        "terms": list(terms),
        "outcome": outcome,
        "outputs": prod(output_shape),
    }
    if terms:
        shapes.append([len(terms)])
    definition = _Definition(model, loss, augment, shapes, len(images), outcome, output_shape)
    try:
        with _borrow(model):
            if not trains:
                model.requires_grad_(False)
            return _Export(definition.choose_outputs()).write(description)
    except ExportError:
        raise
    except GraphError as error:
        advice = "Use smaller images or a smaller network."
        raise ExportError(f"Hospitals would refuse the network. {error} {advice}", find_line(error)) from error
    except Exception as error:
        raise ExportError(
            f"The network fails on a made-up row. {type(error).__name__}: {error}\nCheck that model and loss work for "
            f"float32 inputs of the shapes {[(1, *shape) for shape in shapes]}.",
            find_line(error),
        ) from error


@dataclass(frozen=True)
class _Definition:
    """All that the researcher has written. A batch has the inputs, and then the target."""

    model: nn.Module
    loss: Callable | None
    augment: Callable | None
    input_shapes: list[list[int]]
    image_count: int
    outcome: str
    output_shape: list[int]
    loss_takes_all: bool = False
    """Whether the loss gets all that the model returns in training, and not only the logits."""

    def choose_outputs(self) -> _Definition:
        """Finds out whether the researcher's loss takes all outputs, and warns if the prediction is not obvious."""
        self.predict(*self.make_batch(1))
        if self.loss is None:
            return self
        whole = replace(self, loss_takes_all=True)
        batch = self.call_augment(self.make_batch(1))
        output = whole.call_in_training(batch)
        try:
            whole.call_loss(output, batch[-1])
        except Exception as error:
            if torch.is_tensor(output) or hasattr(output, "logits"):
                return self  # the loss is tried again with the logits alone
            raise ExportError(
                f"The model returns a {type(output).__name__}, and the loss fails on it ({error}). Pass a loss that "
                "takes all outputs, or wrap the model in a module that returns only the logits.",
                find_line(error),
            ) from error
        if len(_find_fitting(self._call_in_evaluation(self.make_batch(1)), (1, *self.output_shape))) > 1:
            warnings.warn(
                "Several outputs have the target's shape, so evaluations and predictions use the first of them. To "
                "choose another, return only that one when self.training is false.",
                stacklevel=1,
            )
        return whole

    def make_batch(self, rows: int) -> list[torch.Tensor]:
        return [*(torch.rand(rows, *shape) for shape in self.input_shapes), self.make_target(rows)]

    def make_target(self, rows: int) -> torch.Tensor:
        if self.outcome == "mask":
            return torch.rand(rows, *self.output_shape).round()
        if self.outcome == "class":
            return torch.randint(self.output_shape[0], [rows])
        return torch.rand(rows) if self.outcome == "real" else torch.rand(rows).round()

    def predict(self, *batch: torch.Tensor) -> torch.Tensor:
        """Among several outputs, the prediction is the one with the target's shape."""
        output = self._call_in_evaluation(batch)
        wanted = (len(batch[0]), *self.output_shape)
        fitting = _find_fitting(output, wanted)
        if len(fitting) == 1 or (fitting and self.loss):
            output = fitting[0]
        return self._require_logits(output, wanted)

    def call_in_training(self, batch: Sequence[torch.Tensor]) -> Any:
        self.model.train()
        for module in self.model.modules():
            if isinstance(module, _NormBase):
                module.eval()
        *inputs, target = batch
        output = self.model(*inputs)
        wanted = self.find_logit_shape(target)
        is_logits = torch.is_tensor(output) and bool(_find_fitting(output, wanted))
        if self.loss_takes_all and not is_logits:
            return output
        return self._require_logits(getattr(output, "logits", output), wanted)

    def find_logit_shape(self, target: torch.Tensor) -> tuple[int, ...]:
        """A mask's shape counts as it is, because augment may have cropped it."""
        return tuple(target.shape) if self.outcome == "mask" else (len(target), *self.output_shape)

    def compute_loss(self, *batch: torch.Tensor) -> torch.Tensor:
        changed = self.call_augment(batch)
        loss = self.call_loss(self.call_in_training(changed), changed[-1])
        if not torch.is_tensor(loss) or loss.numel() != 1:
            raise ExportError("The loss must be a tensor with one number. Return its mean.", find_definition(self.loss))
        if not loss.requires_grad:
            raise ExportError(
                "The loss has no gradient, so nothing would train. Remove the detach(), no_grad() or comparison "
                "between the weights and the loss.",
                find_definition(self.loss) or find_definition(self.model),
            )
        return loss

    def call_loss(self, output: Any, target: torch.Tensor) -> torch.Tensor:
        if self.outcome != "class":
            wanted = self.find_logit_shape(target)
            fitting = _find_fitting(output, wanted)
            target = target.float().reshape(fitting[0].shape if fitting else wanted)
        if self.loss is None and self.outcome == "mask":
            return self._compute_mask_loss(output, target)
        return (self.loss or _DEFAULT_LOSSES[self.outcome])(output, target)

    def _compute_mask_loss(self, output: torch.Tensor, target: torch.Tensor) -> torch.Tensor:
        """With the cross-entropy alone, a network often learns to miss every small lesion."""
        by_class = output.reshape(len(output), self.output_shape[0], 1, -1)
        return F.binary_cross_entropy_with_logits(output, target) + dice_loss(by_class, target, _DICE_SMOOTHING)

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
                find_definition(self.augment),
            )
        replaced = dict(zip(places, changed))
        return [replaced.get(place, tensor) for place, tensor in enumerate(batch)]

    def _call_in_evaluation(self, batch: Sequence[torch.Tensor]) -> Any:
        self.model.eval()
        output = self.model(*batch[:-1])
        return getattr(output, "logits", output)

    def _require_logits(self, output: Any, wanted: tuple[int, ...]) -> torch.Tensor:
        line = find_definition(self.model)
        if not torch.is_tensor(output):
            remedy = "Wrap it in a module that returns only the logits."
            if self.model.training:
                remedy += " To train with several outputs, pass a loss that takes all of them."
            raise ExportError(f"The model returns a {type(output).__name__}. {remedy}", line)
        if _find_fitting(output, wanted):
            return output.reshape(wanted) if self.outcome == "class" or output.dim() == 0 else output
        remedy = "Change the last layer: a boolean or a number needs one output, and a category one for each class."
        if self.outcome == "mask":
            remedy = (
                "List the classes, as in fa.Mask('mask', labels=[1, 2, 4]). The last layer needs one channel for each "
                "of them and none for the background, with a loss such as dice_loss."
            )
        if output.dim() == len(wanted) + 1:
            remedy = "Return stacked outputs only when self.training is true, and pass a loss that takes them."
        raise ExportError(
            f"The model returns the shape {tuple(output.shape)}, but the target needs {wanted}. {remedy}", line
        )


def _find_fitting(output: Any, wanted: Sequence[int]) -> list[torch.Tensor]:
    """Returns the tensors in an output that have this shape, apart from sizes of 1."""
    sizes = [size for size in wanted if size != 1]
    tensors = filter(torch.is_tensor, tree_leaves(output))
    return [tensor for tensor in tensors if [size for size in tensor.shape if size != 1] == sizes]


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
        loss = self._trace_twice(is_loss=True) if self._trained else self._add_placeholder()
        programs = {"loss": loss, "prediction": self._trace_twice(is_loss=False)}
        with torch.no_grad():
            _refuse_probabilities(definition)
            _refuse_scaling_augment(definition)
            _refuse_competing_channels(definition, loss)
            _refuse_mixing_layers(definition)
            _refuse_mixing_loss(definition)
            probe = self._find_probe(programs["prediction"])
        if probe:
            self._trained = {name: self._trained[name] for name in (probe.weight, probe.bias)}
            description = {**description, "probe": {"features": probe.features, "termsAt": probe.terms_at}}
        graphs = {name: program.describe() for name, program in programs.items()}
        used = {node for program in programs.values() for node in program.nodes}
        constants = {node.settings["name"]: tensor for node, tensor in self._constants.items() if node in used}
        description = {**description, "trained": list(self._trained), "tied": self._tied, "graphs": graphs}
        if definition.outcome in ("binary", "class"):
            description["intercepts"] = next(filter(self._shifts_logits, reversed(self._trained)), None)
        if definition.loss is not None:
            description["loss"] = _name_loss(definition.loss)
        content = serialize(description, self._tensors | constants)
        Network(NetworkFile(io.BytesIO(content)))
        return content

    def _find_probe(self, prediction: Program) -> Probe | None:
        """A node's regression has its own loss, and sees each image only as it is."""
        definition = self._definition
        if definition.loss or definition.augment or definition.outcome == "mask":
            return None
        terms = None
        if len(definition.input_shapes) > definition.image_count:
            terms = self._graph.add_input(definition.image_count, [1, *definition.input_shapes[-1]])
        return find_probe(prediction, self._state | self._constants, terms)

    def _add_placeholder(self) -> Program:
        """A file needs a trained tensor and a loss. For a frozen module, one unused number stands for both."""
        self._trained[_PLACEHOLDER] = self._tensors[_PLACEHOLDER] = torch.zeros(())
        return Program([self._graph.add_tensor(_PLACEHOLDER, (), True)])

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
        if self._trained:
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
            for index, tensor in enumerate(definition.make_batch(1))
        ]
        with tracer.record():
            expected = definition.compute_loss(*row).reshape(()) if is_loss else definition.predict(*row).flatten()
        program = Program([tracer.memory.read(expected)])
        if program.draws and not is_loss:
            raise ExportError(
                "A prediction must not be random. Draw only if self.training is true, as in "
                "F.dropout(x, p, self.training), or move the draw to augment.",
                tracer.draws[program.draws[0]],
            )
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
                "log and sqrt above 0.",
                line,
            )
        if _differs(actual, expected, tolerance):
            raise ExportError(
                f"The graph's {what} differs from the module's on a made-up row. Use only tensor operations that work "
                "in float32, and no hooks on gradients.",
                line,
            )


def _draw_like(tensor: torch.Tensor, scale: torch.Tensor) -> torch.Tensor:
    return (torch.rand(tensor.shape) * scale).to(tensor.dtype)


def _differs(actual: torch.Tensor, expected: torch.Tensor, tolerance: float = _OUTPUT_TOLERANCE) -> bool:
    return not (actual.double() - expected.double()).norm() <= tolerance * expected.double().norm() + 1e-5


def _check_module(model: nn.Module) -> None:
    if not isinstance(model, nn.Module):
        raise ExportError(f"The model is a {type(model).__name__}. Pass an instance of torch.nn.Module.")
    if any(map(nn.parameter.is_lazy, model.parameters())):
        raise ExportError("A lazy layer has no weights yet. Call the model once on a made-up batch.")


def _check_trainable(model: nn.Module) -> None:
    if not any(weight.requires_grad for weight in model.parameters()):
        raise ExportError("The model has nothing to train. Call requires_grad_(True) on at least one layer.")
    for name, weight in model.named_parameters():
        if weight._backward_hooks:
            raise ExportError(f"The hook on the gradient of '{name}' is code, and cannot travel. Use detach() instead.")
    untrained = find_untrained_norms(model)
    if untrained:
        name = untrained[0]
        raise ExportError(
            f"The {type(model.get_submodule(name)).__name__} layer '{name}' has statistics from few or no batches, and "
            "cannot learn any, because each row is computed alone. Call fedactors.torch.replace_batch_norm(model) to "
            "put GroupNorm in its place, or load pretrained weights and call model.eval() before any trial call."
        )


def _refuse_probabilities(definition: _Definition) -> None:
    """A node applies the sigmoid or the softmax itself."""
    if definition.outcome == "real":
        return
    weights = [weight for weight in definition.model.parameters() if weight.is_floating_point() and weight.numel()]
    trained = [weight for weight in weights if weight.requires_grad]

    def predict() -> torch.Tensor:
        return definition.predict(*definition.make_batch(1))

    if returns_probabilities(predict, trained or weights, is_class=definition.outcome == "class"):
        raise ExportError(
            "The model returns probabilities or their logarithms, but must return logits. Remove its last sigmoid or "
            "softmax, and any clamp after it. A loss must then take logits, as nn.BCEWithLogitsLoss does.",
            find_definition(definition.model),
        )


def _refuse_scaling_augment(definition: _Definition) -> None:
    """Evaluations and predictions skip augment, so the network must also see the original scale in training."""
    if definition.augment is None:
        return
    others = definition.make_batch(1)[definition.image_count :]

    def augment(place: int, images: list[torch.Tensor]) -> torch.Tensor:
        return definition.call_augment([*images, *(other.clone() for other in others)])[place]

    for place in range(definition.image_count):
        if is_preprocessing(partial(augment, place), definition.input_shapes[: definition.image_count], place):
            raise ExportError(
                "augment changes the intensity scale or the channels, or makes the same change every time, but "
                "evaluations and predictions skip it. Move the normalisation into the model, as in "
                "nn.Sequential(Normalize(mean, std), model), and keep only random changes in augment.",
                find_definition(definition.augment),
            )


def _name_loss(loss: Callable) -> str:
    """Names a loss for the methods, with its class weights: ``BCEWithLogitsLoss(pos_weight=15)``."""
    name = getattr(loss, "__name__", type(loss).__name__).strip("<>")
    for key in ("pos_weight", "weight"):
        weights = getattr(loss, key, None)
        if isinstance(weights, torch.Tensor):
            name += f"({key}={','.join(f'{weight:.4g}' for weight in weights.flatten().tolist())})"
    return re.sub(r"[^\w()=.,]", "_", name, flags=re.ASCII)[:100]


def _refuse_competing_channels(definition: _Definition, loss: Program) -> None:
    """A node judges each channel of a mask by its own logit, and no channel is the background."""
    shape = (1, *definition.output_shape)
    softmaxes = [node for node in loss.nodes if node.op in ("_softmax", "_log_softmax") and node.shape == shape]
    if definition.outcome == "mask" and any(node.settings["dim"] == 1 for node in softmaxes):
        raise ExportError(
            "The loss has a softmax over the channels of the mask, as MONAI's DiceCELoss does even with sigmoid=True, "
            "but each channel is a yes or no of its own. Use dice_loss or DiceFocalLoss(sigmoid=True).",
            find_definition(definition.loss),
        )


def _refuse_mixing_layers(definition: _Definition) -> None:
    """Changes the neighbours of a row in a batch, and names the first layer whose output for that row changes."""
    names = {module: name or "model" for name, module in definition.model.named_modules()}
    trains = any(weight.requires_grad for weight in definition.model.parameters())

    def compute_logits(batch: Sequence[torch.Tensor]) -> torch.Tensor:
        output = definition.call_in_training(batch) if trains else None
        fitting = _find_fitting(output, definition.find_logit_shape(batch[-1]))
        return fitting[0] if fitting else definition.predict(*batch)

    def watch(batch: Sequence[torch.Tensor]) -> tuple[torch.Tensor, dict[nn.Module, torch.Tensor]]:
        outputs = {}

        def keep(module: nn.Module, _: Any, output: Any) -> None:
            if isinstance(output, tuple) and output:
                output = output[0]
            if module in names and torch.is_tensor(output) and output.shape[:1] == (3,):
                outputs[module] = output[0].clone()

        torch.default_generator.manual_seed(1)
        batch = definition.call_augment(batch)
        with nn.modules.module.register_module_forward_hook(keep):
            outputs[definition.model] = compute_logits(batch)[0]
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
        warnings.warn(f"augment {problem} So a mean is that of one image, and mixup has no effect.", stacklevel=1)
    elif _differs(first[definition.model], second[definition.model]):
        layer = next(module for module in first if _differs(first[module], second[module]))
        raise ExportError(
            f"'{names[layer]}' ({type(layer).__name__}) {problem} Leave out dimension 0, as in "
            "x.mean((1, 2, 3), keepdim=True), and give attention and recurrent layers batch_first=True.",
            find_definition(layer) or find_definition(definition.model),
        )


def _refuse_mixing_loss(definition: _Definition) -> None:
    """The loss of a batch must be the mean or the sum of its rows' losses."""
    if definition.loss is None:
        return
    output = definition.call_in_training(definition.make_batch(1))
    if not all(torch.is_tensor(part) and part.shape[:1] == (1,) for part in tree_leaves(output)):
        return  # such outputs cannot be joined into a batch
    scales = torch.linspace(0.1, 1, 8)
    rows = [tree_map(partial(_draw_like, scale=scale), output) for scale in scales]
    outputs = tree_map(lambda *parts: torch.cat(parts), *rows)
    targets = definition.make_target(len(rows))
    draws = torch.get_rng_state()
    alone: Any = sum(definition.call_loss(row, target[None].clone()).sum() for row, target in zip(rows, targets))
    if not torch.equal(draws, torch.get_rng_state()):
        return  # a random loss cannot be compared
    try:
        together = definition.call_loss(outputs, targets).sum()
    except (RuntimeError, ValueError, AssertionError):
        return  # the loss is written for one row
    if not _differs(together, alone) or not _differs(together * len(rows), alone):
        return
    problem = "The loss mixes the rows of a batch, but each row is computed alone."
    if definition.outcome != "mask":
        raise ExportError(
            f"{problem} Return the mean of one loss for each row, and do not divide by a sum of class weights.",
            find_definition(definition.loss),
        )
    warnings.warn(f"{problem} So a Dice of the batch becomes the mean of each mask's Dice.", stacklevel=1)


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
            restore.callback(tensor.requires_grad_, tensor.requires_grad)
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
        torch.backends.mkldnn.enabled = False  # type: ignore[assignment]
        restore.enter_context(sdpa_kernel(SDPBackend.MATH))
        yield
