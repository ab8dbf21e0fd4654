"""The allowlist: all that a graph can compute. Runner.md says why each rule is needed.

Every value is a float32 tensor, also an index or a truth value. An operation has two functions with the same
parameters. ``check`` gets shapes, validates every setting, and allocates nothing. ``run`` gets one row's tensors.
"""

from __future__ import annotations

from itertools import zip_longest
from math import inf, nan, pi, prod
from typing import Any, Callable, NamedTuple

import torch
from torch.nn import functional as F

# Every module that runs or exports a network imports this one first.
if torch.__version__ < "2.3":
    raise ImportError(f"This Python has PyTorch {torch.__version__}, but networks need version 2.3 or later.")

MAX_RANK = 12
MAX_NUMBERS = 2**31 - 1
MAX_INDEX = 2**24  # float32 holds all whole numbers up to here
MAX_STRIDE = 1024
NUMBER_WORK = 16  # reading or writing a number takes about as long as so many multiplications in a matrix product
_LANES = 16  # a convolution's kernel pads the channels to a multiple of this
_FLOAT = torch.finfo(torch.float32)


class GraphError(ValueError):
    """A network breaks a rule of the runner."""


class Result(NamedTuple):
    """The shape of a result, with the multiplications and temporary numbers that its size does not show."""

    shape: Any
    work: int = 0
    scratch: int = 0


class Operation(NamedTuple):
    """One entry of the allowlist."""

    check: Callable[..., Result]
    run: Callable[..., torch.Tensor]


def require(condition: Any, message: str) -> None:
    """Refuses the network unless the condition holds."""
    if not condition:
        raise GraphError(message)


def require_integers(values: Any, low: int, high: int, count: int | None = None) -> None:
    """Requires a short list of whole numbers from ``low`` to ``high``."""
    require(isinstance(values, (list, tuple)) and len(values) <= MAX_RANK, f"Expected at most {MAX_RANK} numbers.")
    require(count in (None, len(values)), f"Expected {count} numbers.")
    require(all(type(v) is int and low <= v <= high for v in values), f"Expected whole numbers from {low} to {high}.")


def require_shape(shape: Any) -> tuple[int, ...]:
    """Returns a valid shape. No tensor is empty."""
    require_integers(shape, 1, MAX_NUMBERS)
    require(prod(shape) <= MAX_NUMBERS, f"A tensor has more than {MAX_NUMBERS} numbers.")
    return tuple(shape)


def _resize(x, dim, size):
    require_integers([dim], 0, len(x) - 1)
    return (*x[:dim], size, *x[dim + 1 :])


def _check_unary(x, *numbers):
    require(all(type(n) is float and abs(n) <= _FLOAT.max for n in numbers), "Expected a finite number.")
    return Result(x)


def _check_broadcast(*shapes):
    columns = list(zip_longest(*map(reversed, shapes), fillvalue=1))
    require(all(len({1, *sizes}) <= 2 for sizes in columns), "The shapes do not broadcast.")
    return Result(tuple(map(max, reversed(columns))))


def _check_dims(x, *, dims):
    require_integers(dims, 0, len(x) - 1)
    require(0 < len(dims) == len(set(dims)), "Expected distinct dimensions.")
    return Result(x)


def _check_dim(x, *, dim):
    return _check_dims(x, dims=[dim])


def _check_reduction(x, *, dims):
    _check_dims(x, dims=dims)
    return Result([1 if dim in dims else size for dim, size in enumerate(x)])


def _check_view(x, *, shape):
    require(prod(require_shape(shape)) == prod(x), "A view must keep the count of numbers.")
    return Result(shape)


def _check_expand(x, *, shape):
    require(_check_broadcast(x, require_shape(shape)).shape == tuple(shape), "Only a size of 1 can expand.")
    return Result(shape)


def _check_permute(x, *, dims):
    _check_dims(x, dims=dims)
    require(len(dims) == len(x), "Expected all dimensions.")
    return Result([x[dim] for dim in dims])


def _check_slice(x, *, dim, start, length):
    shape = require_shape(_resize(x, dim, length))
    require_integers([start], 0, x[dim] - length)
    return Result(shape)


def _check_cat(*parts, dim):
    require(len({_resize(part, dim, 1) for part in parts}) == 1, "The parts differ in another dimension.")
    return Result(_resize(parts[0], dim, sum(part[dim] for part in parts)))


def _check_gather(x, index, *, dim):
    require(len(index) == len(x), "The index must have the tensor's rank.")
    _check_expand(_resize(index, dim, 1), shape=_resize(x, dim, 1))
    require(x[dim] <= MAX_INDEX, f"An index can choose among at most {MAX_INDEX} places.")
    return Result(_resize(x, dim, index[dim]))


def _check_scatter(x, index, source, *, dim):
    require(_check_gather(x, index, dim=dim).shape == source, "The index does not fit the source.")
    return Result(x)


def _check_product(a, b, rank):
    require(len(a) == len(b) == rank and (*a[:-2], a[-1]) == b[:-1], "The matrices do not fit.")
    return Result((*a[:-1], b[-1]), work=prod(a) * b[-1])


def _check_norm(x, *, eps):
    require(len(x) == 2, "Expected a matrix.")
    return _check_unary(x, eps)


def _check_pool(x, *, kernel, stride):
    """Without padding and dilation, no window is empty. The gradient of an empty window would land outside it."""
    require(len(x) == 3, "Expected channels, height and width.")
    require_integers(kernel, 1, MAX_INDEX, 2)
    require_integers(stride, 1, MAX_INDEX, 2)
    shape = [x[0], *((size - k) // s + 1 for size, k, s in zip(x[1:], kernel, stride))]
    return Result(shape, work=NUMBER_WORK * prod(shape) * prod(kernel))


def _check_convolution(x, weight, *, stride, padding, dilation, transposed, output_padding, groups):
    require(3 <= len(x) == len(weight) <= 5 and type(transposed) is bool, "Expected one to three dimensions.")
    for values, low in [(stride, 1), (dilation, 1), (padding, 0), (output_padding, 0)]:
        require_integers(values, low, MAX_STRIDE, len(x) - 2)
    require_integers([groups], 1, weight[0])
    inputs, outputs = weight[1] * groups, weight[0]
    if transposed:
        inputs, outputs = outputs, inputs
    require(x[1] == inputs and weight[0] % groups == 0, "The channels do not fit the weight.")
    sizes = []
    for size, kernel, step, pad, gap, extra in zip(x[2:], weight[2:], stride, padding, dilation, output_padding):
        reach = gap * (kernel - 1)
        require(pad <= reach and extra < (step if transposed else 1), "The padding is too wide.")
        if transposed:
            sizes.append((size - 1) * step - 2 * pad + reach + extra + 1)
        else:
            sizes.append((size + 2 * pad - reach - 1) // step + 1)
    windows = x[0] * prod(x[2:] if transposed else sizes)
    unfolded = windows * groups * prod(weight[1:])
    padded = _LANES * (x[0] * (prod(x[2:]) + prod(sizes)) + (inputs + outputs + _LANES) * prod(weight[2:]))
    return Result([x[0], outputs, *sizes], windows * prod(weight) + NUMBER_WORK * unfolded, unfolded + 2 * padded)


def _pack(x):
    """Gives a tensor the standard strides, so that a graph cannot choose a kernel for a rare layout."""
    return x.contiguous().view(-1).view(x.shape)


def _clamp_index(x, index, dim):
    places = index.detach().nan_to_num(0).clamp(0, x.shape[dim] - 1).long()
    return places.expand(_resize(x.shape, dim, index.shape[dim]))


def _within(function, is_fast, x, otherwise):
    """Calls a function only with arguments in its fast range. That also holds for its derivative."""
    return torch.where(is_fast, function(torch.where(is_fast, x, 1.0)), otherwise)


def _exp(x):
    return _within(torch.exp, x.abs() < 87, x, (x.detach() * inf).relu())


def _of_positive(function, at_zero):
    def run(x):
        otherwise = torch.where(x.abs() < _FLOAT.tiny, at_zero, x.detach().relu() * inf)
        return _within(function, (x >= _FLOAT.tiny) & (x < 1e38), x, otherwise)

    return run


def _periodic(function, near_zero):
    def run(x):
        size = x.abs()
        return _within(function, (size > 1e-6) & (size < 1e4), x, torch.where(size < 1, near_zero(x), nan))

    return run


def _erf(x):
    size = x.abs()
    return _within(torch.erf, (size > 1e-6) & (size < 3.9), x, (x * (2 / pi**0.5)).clamp(-1, 1))


_UNARY = {
    "abs": torch.abs,
    "cos": _periodic(torch.cos, torch.ones_like),
    "detach": torch.detach,
    "erf": _erf,
    "exp": _exp,
    "expm1": torch.expm1,
    "floor": torch.floor,
    "gelu": lambda x: F.gelu(_pack(x)),
    "log": _of_positive(torch.log, -inf),
    "log1p": torch.log1p,
    "relu": torch.relu,
    "round": torch.round,
    "sigmoid": torch.sigmoid,
    "sin": _periodic(torch.sin, torch.clone),
    "sqrt": _of_positive(torch.sqrt, 0.0),
    "tanh": lambda x: 2 * torch.sigmoid(2 * x) - 1,
}
_BINARY: dict[str, Callable[..., torch.Tensor]] = {
    "add": torch.add,
    "div": torch.div,
    "eq": lambda a, b: (a == b).float(),
    "le": lambda a, b: (a <= b).float(),
    "lt": lambda a, b: (a < b).float(),
    "maximum": torch.maximum,
    "mul": torch.mul,
    "sub": torch.sub,
}
OPERATIONS = {
    **{name: Operation(lambda x: Result(x), run) for name, run in _UNARY.items()},
    **{name: Operation(lambda a, b: _check_broadcast(a, b), run) for name, run in _BINARY.items()},
    "where": Operation(lambda c, a, b: _check_broadcast(c, a, b), lambda c, a, b: torch.where(c.bool(), a, b)),
    "leaky_relu": Operation(lambda x, *, slope: _check_unary(x, slope), lambda x, slope: F.leaky_relu(x, slope)),
    "view": Operation(_check_view, torch.reshape),
    "expand": Operation(_check_expand, lambda x, shape: x.expand(shape)),
    "permute": Operation(_check_permute, torch.permute),
    "slice": Operation(_check_slice, torch.narrow),
    "flip": Operation(_check_dims, torch.flip),
    "cat": Operation(_check_cat, lambda *parts, dim: torch.cat(parts, dim)),
    "gather": Operation(_check_gather, lambda x, index, dim: x.gather(dim, _clamp_index(x, index, dim))),
    "scatter_add": Operation(
        _check_scatter, lambda x, index, source, dim: x.scatter_add(dim, _clamp_index(x, index, dim), source)
    ),
    "sum": Operation(_check_reduction, lambda x, dims: x.sum(dims, keepdim=True)),
    "amax": Operation(_check_reduction, lambda x, dims: x.amax(dims, keepdim=True)),
    "cumsum": Operation(_check_dim, torch.cumsum),
    "_softmax": Operation(_check_dim, torch.softmax),
    "_log_softmax": Operation(_check_dim, torch.log_softmax),
    "native_layer_norm": Operation(_check_norm, lambda x, eps: F.layer_norm(_pack(x), x.shape[1:], eps=eps)),
    "mm": Operation(lambda a, b: _check_product(a, b, 2), torch.mm),
    "bmm": Operation(lambda a, b: _check_product(a, b, 3), torch.bmm),
    "avg_pool2d": Operation(_check_pool, lambda x, kernel, stride: F.avg_pool2d(_pack(x), kernel, stride)),
    "max_pool2d": Operation(_check_pool, lambda x, kernel, stride: F.max_pool2d(_pack(x), kernel, stride)),
    "convolution": Operation(
        _check_convolution, lambda x, weight, **settings: torch.convolution(_pack(x), _pack(weight), None, **settings)
    ),
}
