"""Runs a network on behalf of a node: python -m fedactors.networks.runner FILE

The node is trusted, but the file is not. Runner.md proves that no row can change another one.
A row has float32 numbers: the images or their features, the terms, and in training the target.
"""

from __future__ import annotations

import gc
import os
import sys
from collections.abc import Sequence
from contextlib import nullcontext
from importlib import import_module
from types import SimpleNamespace
from typing import Any, Callable

import numpy as np
import torch

from ._frames import serve
from ._graph import Node, Program
from ._network import Network
from ._operations import GraphError, require
from ._recording import Recording
from .file import NetworkFile

SEED_BYTES = 16
BASE_BYTES = 512 << 20  # Python, PyTorch and the graphs
MAX_BLOCK = 32
NUMBERS_AHEAD = 1 << 25  # BlockStream.cs looks so far ahead for rows that fill a block
MAX_REPLY_BYTES = 1 << 30
_CALL_WORK = 10**6  # calling an operation takes about as long as so many multiplications
_THREAD_WORK = 10**7  # waking a further thread pays for an operation with so many multiplications


def choose_device(needs_gpu: bool) -> str:
    """Returns the GPU if PyTorch can use one, after making it as exact and repeatable as the CPU."""
    if not torch.cuda.is_available():
        cause = "cannot reach the GPU. Check its driver" if torch.version.cuda else "was built without CUDA"
        require(not needs_gpu, f"PyTorch {torch.__version__} {cause}. To use the CPU, set gpus = 0.")
        return "cpu"
    os.environ["CUBLAS_WORKSPACE_CONFIG"] = ":4096:8"
    torch.use_deterministic_algorithms(True)
    torch.backends.cudnn.allow_tf32 = False
    return "cuda"


class Runner:
    """A network that fits its limits. It keeps weights, and nothing of a row."""

    def __init__(self, file: NetworkFile, memory: int, device: str = "cpu", is_private: bool = True) -> None:
        network = Network(file)
        self._network = network
        self._device = device
        self._encoders = [Program(network.find_features(image)) for image in network.images]
        self.encoded = [_count(encoder.outputs) for encoder in self._encoders]
        self._inputs: list[Node] = []
        for image, encoder in zip(network.images, self._encoders):
            self._inputs += encoder.outputs or [image]
        self._inputs += network.inputs[len(network.images) :]
        self._loss = Program([network.loss], set(self._inputs))
        self._prediction = Program([network.prediction], set(self._inputs))
        self._probe_inputs = Program(network.probe_inputs, set(self._inputs))
        self.row_length = _count([*self._inputs, network.target])
        self.sizes = [node.size for node in [*network.inputs, network.target, network.prediction]]
        self.sizes += [node.size for node in network.probe_inputs]
        self._max_rows = self._count_fitting_rows(memory)
        self.block = self._choose_block(is_private)
        self._recordings: dict[int, Recording] = {}

        # Only now is anything allocated.
        frozen = [node for node in network.whole.nodes if node.op == "tensor" and not node.origins]
        self._frozen = {node: file.read(node.settings["name"]).to(device) for node in frozen}
        self.weights = torch.zeros(_count(network.trained), device=device)

    def count_useful_threads(self) -> int:
        """Returns the number of useful threads, which depends only on the shapes."""
        whole = self._network.whole
        return max(1, self.block * whole.work // len(whole.nodes) // _THREAD_WORK)

    def try_made_up_rows(self, is_private: bool, trains: bool) -> None:
        """Runs every kernel the job needs, so that shape errors surface before any privacy budget is charged."""
        for index, image in enumerate(self._network.images):
            if self.encoded[index]:
                self.encode(index, self.weights.new_zeros(image.size))
        self.predict(self.weights.new_zeros(self.block, _count(self._inputs)))
        if self._network.probe_inputs:
            self.compute_features(self.weights.new_zeros(_count(self._inputs)))
        if trains:
            differentiate = self.differentiate_each if is_private else self._differentiate_sum
            differentiate(self.weights.new_zeros(self.block, self.row_length), [0] * self.block)

    def encode(self, index: int, image: torch.Tensor) -> torch.Tensor:
        """Runs the frozen first layers on one image alone."""
        node = self._network.images[index]
        features = self._encoders[index].run({**self._frozen, node: image.view(node.shape)})
        return torch.cat([feature.flatten() for feature in features])

    def compute_features(self, row: torch.Tensor) -> torch.Tensor:
        """Returns what the last layer of a linear probe receives. The row is computed alone, outside any block."""
        [features] = self._probe_inputs.run(self._frozen | dict(zip(self._inputs, _split(row, self._inputs))))
        return features.flatten()

    def predict(self, rows: torch.Tensor) -> torch.Tensor:
        """Returns each row's outputs."""
        shared = self._frozen | dict(zip(self._network.trained, self._split_weights()))

        def predict_row(*row: torch.Tensor) -> torch.Tensor:
            return self._prediction.run(shared | dict(zip(self._inputs, row)))[0]

        return torch.vmap(predict_row)(*_split(rows, self._inputs))

    def differentiate_each(self, rows: torch.Tensor, seeds: Sequence[int]) -> torch.Tensor:
        """Returns each row's gradient, followed by its loss."""
        columns = self._add_draws(rows, seeds)
        inputs = [self.weights, *self._frozen.values(), *columns]
        if len(rows) not in self._recordings:
            self._recordings[len(rows)] = Recording(lambda: self._differentiate_each(columns), inputs)
        return self._recordings[len(rows)].replay(inputs)

    def add_gradients(self, rows: torch.Tensor, seeds: Sequence[int]) -> tuple[torch.Tensor, int]:
        """Without differential privacy: returns the sum of gradient and loss over the finite rows, and their count."""
        return self._add_finite(self._differentiate_sum, rows, seeds)

    def add_losses(self, rows: torch.Tensor, seeds: Sequence[int]) -> tuple[torch.Tensor, int]:
        """As ``add_gradients``, but the sum has only the loss."""
        return self._add_finite(lambda *part: self._sum_losses(self._split_weights(), *part).view(1), rows, seeds)

    def _add_finite(self, add: Callable, rows: torch.Tensor, seeds: Sequence[int]) -> tuple[torch.Tensor, int]:
        if len(rows) <= self._max_rows:
            total = add(rows, seeds)
            if total.abs().max().isfinite():
                return total, len(rows)
            if len(rows) == 1:
                return total.zero_(), 0
            del total
        half = len(rows) // 2
        first, first_used = self._add_finite(add, rows[:half], seeds[:half])
        second, second_used = self._add_finite(add, rows[half:], seeds[half:])
        return first.add_(second), first_used + second_used

    def _differentiate_each(self, columns: list[torch.Tensor]) -> torch.Tensor:
        differentiate = torch.vmap(torch.func.grad_and_value(self._compute_loss), (None, 0))
        gradients, losses = differentiate(self._split_weights(), columns)
        return torch.cat([part.reshape(len(losses), -1) for part in [*gradients, losses]], 1)

    def _differentiate_sum(self, rows: torch.Tensor, seeds: Sequence[int]) -> torch.Tensor:
        weights = [part.requires_grad_() for part in self._split_weights()]
        loss = self._sum_losses(weights, rows, seeds)
        gradients = torch.autograd.grad(loss, weights, materialize_grads=True)
        return torch.cat([part.detach().flatten() for part in [*gradients, loss]])

    def _sum_losses(self, weights: list[torch.Tensor], rows: torch.Tensor, seeds: Sequence[int]) -> torch.Tensor:
        return torch.vmap(self._compute_loss, (None, 0))(weights, self._add_draws(rows, seeds)).sum()

    def _compute_loss(self, weights: list[torch.Tensor], row: list[torch.Tensor]) -> torch.Tensor:
        nodes = [*self._network.trained, *self._inputs, self._network.target, *self._loss.draws]
        return self._loss.run(self._frozen | dict(zip(nodes, weights + row)))[0]

    def _split_weights(self) -> list[torch.Tensor]:
        return _split(self.weights, self._network.trained)

    def _add_draws(self, rows: torch.Tensor, seeds: Sequence[int]) -> list[torch.Tensor]:
        columns = _split(rows, [*self._inputs, self._network.target])
        if not self._loss.draws:
            return columns
        draws = torch.zeros(len(rows), _count(self._loss.draws))
        for seed, own in zip(seeds, draws.numpy()):
            np.random.default_rng(seed).random(dtype=np.float32, out=own)
        return columns + _split(draws.to(self._device), self._loss.draws)

    def _count_fitting_rows(self, memory: int) -> int:
        weights = _count(self._network.trained)
        encoding = max((encoder.count_row_numbers() for encoder in self._encoders), default=0)
        # The optimizer and the partial sums hold copies of the weights.
        shared_bytes = BASE_BYTES + 4 * (self._network.whole.count_shared_numbers() + encoding + 12 * weights)
        computing = max(self._loss.count_row_numbers(), self._prediction.count_row_numbers())
        row_bytes = 4 * (computing + 3 * self.row_length + 2 * weights)
        require(
            shared_bytes + row_bytes <= memory,
            f"The network needs {(shared_bytes + row_bytes) >> 20} MB for one row, but the environment's memory is "
            f"{memory >> 20} MB. Use smaller images, or train fewer weights.",
        )
        return (memory - shared_bytes) // row_bytes

    def _choose_block(self, is_private: bool) -> int:
        """A large block shares the cost of each call among more rows, but needs more stand-ins."""
        longest = max(_count(self._network.trained) + 1, self._network.prediction.size, self.row_length)
        require(4 * longest <= MAX_REPLY_BYTES, f"A row or its gradient has more than {MAX_REPLY_BYTES} bytes.")
        work = max(self._loss.work, self._prediction.work)
        fastest = max(1, int(8 * (_CALL_WORK * len(self._loss.nodes) / work) ** 0.5))
        # Unless the node sees many blocks ahead, stand-ins fill most places. Only a private block holds gradients.
        held = longest if is_private else max(self._network.prediction.size, self.row_length)
        fillable = max(1, NUMBERS_AHEAD // (8 * held))
        most = min(MAX_BLOCK, fastest, fillable, self._max_rows)
        return 1 << (most.bit_length() - 1)


class Optimizer:
    """AdamW, or SGD with momentum, as in ``torch.optim``. That package takes seconds to start."""

    def __init__(self, weights: torch.Tensor, name: str, weight_decay: float, proximal_mu: float) -> None:
        self._move = {"adam": Optimizer._move_adam, "sgd": Optimizer._move_sgd}[name]
        self._weights = weights
        self._start = weights.clone()
        self._weight_decay = weight_decay
        self._proximal_mu = proximal_mu
        self._momentum = torch.zeros_like(weights)
        self._squares = torch.zeros_like(weights)
        self._steps = 0

    def step(self, gradient: torch.Tensor, rate: float) -> None:
        """Changes the weights in place."""
        if self._proximal_mu:
            gradient = gradient.add(self._weights - self._start, alpha=self._proximal_mu)
        self._steps += 1
        self._move(self, gradient, rate)

    def _move_sgd(self, gradient: torch.Tensor, rate: float) -> None:
        self._momentum.mul_(0.9).add_(gradient).add_(self._weights, alpha=self._weight_decay)
        self._weights.sub_(self._momentum, alpha=rate)

    def _move_adam(self, gradient: torch.Tensor, rate: float) -> None:
        self._momentum.lerp_(gradient, 0.1)
        self._squares.mul_(0.999).addcmul_(gradient, gradient, value=0.001)
        scale = (self._squares / (1 - 0.999**self._steps)).sqrt_().add_(1e-8)
        self._weights.mul_(1 - rate * self._weight_decay)
        self._weights.addcdiv_(self._momentum, scale, value=-rate / (1 - 0.9**self._steps))


class Session:
    """Answers the requests of one node."""

    _optimizer: Optimizer

    def __init__(self, path: str) -> None:
        self._path = path
        self._may_have_patients = False

    def handle(self, request: dict[str, Any], body: bytearray) -> tuple[dict[str, Any], Any]:
        """Returns a reply and its body. Once a row may have arrived, an error shows only its type."""
        try:
            if request["type"] == "load":
                return self._load(request), b""
            self._may_have_patients = True
            return self._compute(request, body)
        except Exception as error:
            if self._may_have_patients:
                return {"error": type(error).__name__}, b""
            if isinstance(error, GraphError):
                return {"error": f"{error!s:.500}"}, b""
            return {"error": f"PyTorch {torch.__version__} cannot run the network's file: {error!a:.500}"}, b""

    def _load(self, request: dict[str, Any]) -> dict[str, Any]:
        require(not request["private"] or _flushes_subnormals(), "This processor cannot flush subnormal numbers.")
        memory = request["memory"]
        device = choose_device(request["gpu"])
        if device == "cuda":
            memory = min(memory, torch.cuda.get_device_properties(0).total_memory)
        with open(self._path, "rb") as stream:
            self._runner = Runner(NetworkFile(stream), memory, device, request["private"])
        torch.set_num_threads(min(torch.get_num_threads(), self._runner.count_useful_threads()))
        self._runner.try_made_up_rows(request["private"], request["trains"])
        return {"block": self._runner.block, "encoded": self._runner.encoded, "sizes": self._runner.sizes}

    def _compute(self, request: dict[str, Any], body: bytearray) -> tuple[dict[str, Any], Any]:
        runner = self._runner
        kind = request["type"]
        if kind == "gradients":
            return _reply(runner.differentiate_each(*self._read_rows(body, runner.block)))
        if kind == "predict":
            return _reply(runner.predict(self._read_numbers(body).view(runner.block, -1)))
        if kind == "encode":
            return _reply(runner.encode(request["image"], self._read_numbers(body)))
        if kind == "features":
            return _reply(runner.compute_features(self._read_numbers(body)))
        if kind == "trained":
            return _reply(runner.weights)
        if kind == "sum":
            add = runner.add_gradients if request["withGradient"] else runner.add_losses
            total, used = add(*self._read_rows(body, request["rows"]))
            return {"loss": total[-1].nan_to_num().item(), "used": used}, total[:-1].cpu().numpy()
        if kind == "step":
            total, used = runner.add_gradients(*self._read_rows(body, request["rows"]))
            if used:
                self._optimizer.step(total[:-1].div_(used), request["learningRate"])
            return {"loss": total[-1].nan_to_num().item(), "used": used}, b""
        if kind == "weights":
            runner.weights.copy_(self._read_numbers(body).view_as(runner.weights))
        elif kind == "optimizer":
            self._optimizer = Optimizer(runner.weights, request["name"], request["weightDecay"], request["proximalMu"])
        else:
            raise NotImplementedError(kind)
        return {}, b""

    def _read_rows(self, body: bytearray, count: int) -> tuple[torch.Tensor, list[int]]:
        end = count * SEED_BYTES
        seeds = [int.from_bytes(body[first : first + SEED_BYTES], "little") for first in range(0, end, SEED_BYTES)]
        return self._read_numbers(body, end).view(count, self._runner.row_length), seeds

    def _read_numbers(self, body: bytearray, offset: int = 0) -> torch.Tensor:
        # A kernel's rounding can depend on the alignment of its input. PyTorch aligns each copy alike.
        return torch.frombuffer(body, dtype=torch.float32, offset=offset).to(self._runner.weights.device, copy=True)


def _reply(numbers: torch.Tensor) -> tuple[dict[str, Any], Any]:
    return {}, numbers.contiguous().cpu().numpy()


def _count(nodes: Sequence[Node]) -> int:
    return sum(node.size for node in nodes)


def _split(numbers: torch.Tensor, nodes: Sequence[Node]) -> list[torch.Tensor]:
    parts = numbers.split([node.size for node in nodes], -1)
    return [part.reshape((*numbers.shape[:-1], *node.shape)).contiguous() for part, node in zip(parts, nodes)]


def _flushes_subnormals() -> bool:
    """The tensor is so long that each thread computes a part."""
    products = torch.full((torch.get_num_threads() << 16,), 1e-30) * 1e-10
    return not products.view(torch.int32).any()


class _LazyCompiler:
    """Stands for ``torch._dynamo``. ``torch.func.grad`` imports it only to switch it off, which doubles the start."""

    compiled_autograd = SimpleNamespace(_disable=nullcontext)

    def __getattr__(self, name: str) -> Any:
        return getattr(import_module("torch._dynamo"), name)


if __name__ == "__main__":
    vars(torch).setdefault("_dynamo", _LazyCompiler())
    torch.set_flush_denormal(True)  # before PyTorch starts its threads, which inherit the setting
    gc.freeze()  # no collection needs to visit PyTorch's modules
    serve(Session(sys.argv[1]).handle)
