"""Writes ATen's operations with those of the allowlist. PyTorch's own decompositions cover the others.

This runs only at the researcher, so no guarantee depends on it. A rewrite gets the tracer ``t`` and ATen's arguments.
It may call PyTorch, which is traced in turn. Its result needs the right numbers in order, in any shape and type.
"""

from __future__ import annotations

from functools import partial, reduce
from itertools import accumulate, product
from math import inf, log, nan, pi, prod
from typing import Any, Callable

import torch
from torch.nn import functional as F

from ._refusals import ExportError

KEEPS_STATE = (
    "The code changes a weight, a buffer or another state while it computes. A network cannot remember earlier rows. "
    "Remove the update, or keep the value in a local variable."
)
_MEAN, _SUM = 1, 2  # ATen's reductions of a loss
_MAX_SORTED = 4096

REWRITES: dict[str, Callable[..., Any]] = {
    "add": lambda t, a, b, alpha=1: _saturate(t.emit("add", a, _scale(b, alpha)), torch.result_type(a, b)),
    "sub": lambda t, a, b, alpha=1: t.emit("sub", a, _scale(b, alpha)),
    "rsub": lambda t, a, b, alpha=1: t.emit("sub", b, _scale(a, alpha)),
    "neg": lambda t, x: x * -1,
    "reciprocal": lambda t, x: t.emit("div", 1, x),
    "rsqrt": lambda t, x: x.sqrt().reciprocal(),
    "log2": lambda t, x: x.log() / log(2),
    "log10": lambda t, x: x.log() / log(10),
    "exp2": lambda t, x: (x * log(2)).exp(),
    "tan": lambda t, x: x.sin() / x.cos(),
    "sinh": lambda t, x: (x.expm1() - (-x).expm1()) / 2,
    "cosh": lambda t, x: (x.exp() + (-x).exp()) / 2,
    "ceil": lambda t, x: -(-x).floor(),
    "trunc": lambda t, x: x.sign() * x.abs().floor(),
    "sign": lambda t, x: t.emit("sub", x > 0, x < 0),
    "floor_divide": lambda t, a, b: (a / b).floor(),
    "remainder": lambda t, a, b: a - (a / b).floor() * b,
    "fmod": lambda t, a, b: a - (a / b).trunc() * b,
    "minimum": lambda t, a, b: -torch.maximum(-a, -b),
    "clamp_min": lambda t, x, low: t.emit("where", x < low, low, x),
    "clamp_max": lambda t, x, high: t.emit("where", x > high, high, x),
    "hardtanh": lambda t, x, low=-1, high=1: torch.where(x >= high, high, torch.where(x <= low, low, x)),
    "leaky_relu": lambda t, x, slope=0.01: t.emit("leaky_relu", x, slope=float(slope)),
    "_prelu_kernel": lambda t, x, slope: x.relu() + slope * (x - x.relu()),
    "log_sigmoid_forward": lambda t, x: torch.stack([x, torch.zeros_like(x)]).log_softmax(0)[0],
    "gt": lambda t, a, b: t.emit("lt", b, a),
    "ge": lambda t, a, b: t.emit("le", b, a),
    "ne": lambda t, a, b: (a == b) == 0,
    "isnan": lambda t, x: x != x,
    "logical_not": lambda t, x: x == 0,
    "logical_and": lambda t, a, b: a.bool() * b.bool(),
    "logical_or": lambda t, a, b: t.emit("maximum", a.bool(), b.bool()),
    "logical_xor": lambda t, a, b: a.bool() != b.bool(),
    "masked_fill": lambda t, x, mask, value: t.emit("where", mask, value, x),
    "clone": lambda t, x, **_: x,
    "copy": lambda t, x, source, *_: source.to(x.dtype).expand(x.shape),
    "fill": lambda t, x, value: torch.as_tensor(value).to(x.dtype).expand(x.shape),
    "zero": lambda t, x: torch.zeros_like(x),
    "flip": lambda t, x, dims: t.emit("flip", x, dims=_list_dims(x, dims)) if dims else x,
    "cat": lambda t, parts, dim=0: t.emit(
        "cat", *(part for part in parts if part.numel()), dim=dim % max(part.dim() for part in parts)
    ),
    "addmm": lambda t, bias, a, b, beta=1, alpha=1: _scale(a @ b, alpha) + _scale(bias, beta),
    "mean": lambda t, x, dims=None, *_, **__: x.sum(_list_dims(x, dims)) / _count(x, dims),
    "amin": lambda t, x, dims=(), *_: -(-x).amax(dims),
    "argmin": lambda t, x, dim=None, *_: (-x).argmax(dim),
    "any": lambda t, x, dims=None, *_: x.bool().amax(_list_dims(x, dims)),
    "prod": lambda t, x, dim=None, *_, **__: reduce(torch.mul, x.flatten() if dim is None else x.unbind(dim)),
    "cumprod": lambda t, x, dim, **_: torch.stack(list(accumulate(x.unbind(dim), torch.mul)), dim),
    "_cdist_forward": lambda t, a, b, order, _: _norm(t, a.unsqueeze(-2) - b.unsqueeze(-3), order, -1),
    "std": lambda t, *args, **options: _var(t, *args, **options).sqrt(),
    "var_mean": lambda t, x, dims=None, **options: (_var(t, x, dims, **options), x.mean(dims)),
    "topk": lambda t, x, k, dim=-1, largest=True, *_: [part.narrow(dim, 0, k) for part in x.sort(dim, largest)],
    "rand": lambda t, shape, **_: t.draw(shape),
    "rand_like": lambda t, x, **_: t.draw(x.shape),
    "randn": lambda t, shape, **_: (-2 * (1 - t.draw(shape)).log()).sqrt() * (2 * pi * t.draw(shape)).cos(),
    "randn_like": lambda t, x, **_: torch.randn(x.shape),
    "randperm": lambda t, count, **_: t.draw([count]).argsort(),
    "uniform": lambda t, x, low=0, high=1, **_: low + (high - low) * t.draw(x.shape),
    "exponential": lambda t, x, rate=1, **_: t.draw(x.shape).clamp_min(2**-25).log() / -rate,
    "bernoulli": lambda t, x, p=None, **_: t.draw(x.shape) < (x if p is None else p),
    "bernoulli_": lambda t, x, p=0.5, **_: t.draw(x.shape) < p,
    "normal_": lambda t, x, mean=0, std=1, **_: mean + std * torch.randn(x.shape),
}


def _rewrites(names):
    """Registers a rewrite. If it serves several operations, it first gets the operation's name."""

    def register(function):
        for name in names.split():
            REWRITES[name] = partial(function, name) if " " in names else function
        return function

    return register


def _scale(x, factor):
    return x if factor == 1 else x * factor


def _saturate(x, dtype):
    return x != 0 if dtype == torch.bool else x


def _list_dims(x, dims):
    if isinstance(dims, int):
        dims = [dims]
    return sorted(dim % x.dim() for dim in dims) if dims and x.dim() else list(range(x.dim()))


def _count(x, dims):
    return prod(x.shape[dim] for dim in _list_dims(x, dims))


def _along(vector, x, dim):
    """Shapes a vector so that it broadcasts along one dimension of x."""
    return vector.reshape([-1 if other == dim % x.dim() else 1 for other in range(x.dim())])


# Single numbers


@_rewrites("abs cos erf exp expm1 floor log log1p relu round sigmoid sin sqrt tanh eq le lt maximum mul where mm bmm")
def _keep(name, t, *operands, **options):
    return NotImplemented if options else t.emit(name, *operands)


@_rewrites("bitwise_and bitwise_or bitwise_xor bitwise_not")
def _bitwise(name, t, *operands):
    tensors = [torch.as_tensor(operand) for operand in operands]
    if any(tensor.dtype != torch.bool for tensor in tensors):
        return NotImplemented
    return REWRITES[name.replace("bitwise", "logical")](t, *tensors)


@_rewrites("_to_copy convert_element_type")
def _convert(_, t, x, dtype=None, **__):
    if dtype is None or dtype.is_floating_point:
        return x
    if dtype == torch.bool:
        return x != 0
    return x.trunc() if x.is_floating_point() else x


@_rewrites("div")
def _divide(t, a, b, rounding_mode=None):
    quotient = t.emit("div", a, b)
    return getattr(quotient, rounding_mode)() if rounding_mode else quotient


@_rewrites("clamp")
def _clamp(t, x, low=None, high=None):
    if low is not None:
        x = x.clamp_min(low)
    return x if high is None else x.clamp_max(high)


@_rewrites("pow")
def _power(t, x, exponent):
    if not torch.is_tensor(exponent) and exponent in range(1, 9):
        return reduce(torch.mul, [x] * int(exponent))
    x, exponent = torch.as_tensor(x), torch.as_tensor(exponent)
    size = (exponent * torch.where(x == 0, 1, x.abs()).log()).exp()
    sign = torch.where(exponent == exponent.floor(), 1 - 2 * (exponent.floor() % 2), nan)
    at_zero = torch.where(exponent < 0, inf, (exponent == 0).float())
    power = torch.where(x == 0, at_zero, size * torch.where(x < 0, sign, 1))
    return power if torch.result_type(x, exponent).is_floating_point else power.round()


@_rewrites("gelu")
def _gelu(t, x, approximate="none"):
    if approximate == "none":
        return t.emit("gelu", x)
    return x * torch.sigmoid((8 / pi) ** 0.5 * (x + 0.044715 * x**3))


@_rewrites("randint")
def _randint(t, *args, **_):
    low, high, shape = (0, *args)[-3:]
    return low + ((high - low) * t.draw(shape)).floor()


@_rewrites("normal")
def _normal(t, mean, std=1, shape=None, **_):
    return mean + std * torch.randn((mean + std).shape if shape is None else shape)


# Reductions


@_rewrites("sum amax")
def _reduce(name, t, x, dims=None, *_, **__):
    return x if _count(x, dims) == 1 else t.emit(name, x, dims=_list_dims(x, dims))


@_rewrites("cumsum _softmax _log_softmax")
def _scan(name, t, x, dim, *_, **__):
    return t.emit(name, x, dim=dim % x.dim())


@_rewrites("_safe_softmax")
def _safe_softmax(t, x, dim, *_):
    is_masked = x.amax(dim, keepdim=True) == -inf
    return torch.where(is_masked, 0, x).softmax(dim) * ~is_masked


@_rewrites("var")
def _var(t, x, dims=None, correction=None, keepdim=False):
    freedom = _count(x, dims) - (1 if correction is None else correction)
    return (x - x.mean(dims, keepdim=True)).square().sum(dims) / freedom


@_rewrites("linalg_vector_norm")
def _norm(t, x, order=2, dims=None, *_, **__):
    if order == 2:
        return x.square().sum(dims).sqrt()
    if order == inf:
        return x.abs().amax(_list_dims(x, dims))
    return (x.abs() ** order).sum(dims) ** (1 / order)


@_rewrites("argmax")
def _argmax(t, x, dim=None, *_):
    if dim is None:
        return x.flatten().argmax(0)
    countdown = _along(torch.arange(x.shape[dim], 0, -1), x, dim)
    return x.shape[dim] - ((x == x.amax(dim, keepdim=True)) * countdown).amax(dim)


@_rewrites("max min")
def _extreme(name, t, x, dim=None, *_):
    if dim is None:
        return getattr(x, "a" + name)()
    index = getattr(x, "arg" + name)(dim, keepdim=True)
    return x.gather(dim, index), index


@_rewrites("sort")
def _sort(t, x, dim=-1, descending=False, stable=None):
    """Compares all pairs, which takes the same time for any order."""
    if x.shape[dim] > _MAX_SORTED:
        return NotImplemented
    keys = (-x if descending else x).movedim(dim, -1)
    places = torch.arange(x.shape[dim])
    own, other = keys[..., None], keys[..., None, :]
    ranks = torch.where(places < places[:, None], other <= own, other < own).sum(-1)
    index = torch.zeros_like(ranks).scatter_add(-1, ranks, places.expand(ranks.shape)).movedim(-1, dim)
    return x.gather(dim, index), index


@_rewrites("median")
def _median(t, x, dim=None, *_):
    if dim is None:
        return x.flatten().median(0).values
    return [part.select(dim, (x.shape[dim] - 1) // 2) for part in x.sort(dim)]


@_rewrites("nll_loss_forward nll_loss2d_forward")
def _nll_loss(_, t, x, target, weight, reduction, ignored):
    if weight is not None and reduction == _MEAN and target.numel() == 1 and weight.min() != weight.max():
        raise ExportError(
            "The class weights would have no effect: each row is computed alone, and reduction='mean' divides by its "
            "own weight. Use reduction='sum'."
        )
    dim = min(1, x.dim() - 1)
    shares = (target != ignored).float()
    if weight is not None:
        shares = shares * t.emit("gather", weight, target.flatten(), dim=0).view(target.shape)
    losses = t.emit("gather", x, target.unsqueeze(dim), dim=dim).squeeze(dim) * -shares
    if reduction == _MEAN:
        return losses.sum() / shares.sum()
    return losses.sum() if reduction == _SUM else losses


# Indices


@_rewrites("nonzero masked_select _unique2 unique_dim unique_consecutive bincount")
def _refuse_selection(*_, **__):
    raise ExportError("A shape depends on values here, as in x[mask]. Multiply by the mask, or use torch.where.")


@_rewrites("gather")
def _gather(t, x, dim, index, **_):
    box = [slice(size) for size in index.shape]
    box[dim] = slice(None)
    return t.emit("gather", x[tuple(box)], index, dim=dim % x.dim())


@_rewrites("index_select")
def _index_select(t, x, dim, index):
    return t.emit("gather", x, _along(index, x, dim), dim=dim % x.dim())


@_rewrites("embedding")
def _embedding(t, table, index, padding=-1, scales_gradient=False, *_):
    if scales_gradient:
        return NotImplemented
    rows = _index_select(t, table, 0, index)
    return rows if padding < 0 else torch.where(index.reshape(-1, 1) == padding, t.emit("detach", rows), rows)


@_rewrites("index _unsafe_index")
def _index(_, t, x, indices):
    columns: list[Any] = []
    for index in indices:
        is_mask = index is not None and index.dtype == torch.bool
        columns += index.nonzero().unbind(1) if is_mask else [index]
    dims = [dim for dim, index in enumerate(columns) if index is not None]
    places = 0
    for dim in dims:
        places = places * x.shape[dim] + columns[dim] + (columns[dim] < 0) * x.shape[dim]
    are_adjacent = dims[-1] - dims[0] < len(dims)
    first = dims[0] if are_adjacent else 0
    together = list(range(first, first + len(dims)))
    return _index_select(t, x.movedim(dims, together).flatten(first, together[-1]), first, places)


@_rewrites("index_put")
def _index_put(t, x, indices, values, adds=False):
    *skipped, mask = indices
    if mask.dtype == torch.bool and values.numel() == 1 and all(index is None for index in skipped):
        mask = mask.reshape(*mask.shape, *[1] * (x.dim() - len(skipped) - mask.dim()))
        return torch.where(mask, x + values if adds else values, x)
    places = torch.ops.aten.index(torch.arange(x.numel()).view(x.shape), indices)
    scatter = torch.scatter_add if adds else torch.scatter
    return scatter(x.flatten(), 0, places.flatten(), values.expand(places.shape).flatten()).view(x.shape)


@_rewrites("scatter_add")
def _scatter_add(t, x, dim, index, source):
    return t.emit("scatter_add", x, index, source[tuple(map(slice, index.shape))], dim=dim % x.dim())


@_rewrites("scatter")
def _scatter(t, x, dim, index, source):
    if not torch.is_tensor(source):
        source = torch.full(index.shape, source)
    add = partial(_scatter_add, t, torch.zeros(x.shape), dim, index)
    counts = add(torch.ones(index.shape))
    return torch.where(counts > 0, add(source) / counts.clamp_min(1), x)


@_rewrites("repeat")
def _repeat(t, x, repeats):
    sizes = [1] * (len(repeats) - x.dim()) + list(x.shape)
    spaced = x.reshape([length for size in sizes for length in (1, size)])
    return spaced.expand([length for pair in zip(repeats, sizes) for length in pair])


# Layers


@_rewrites("constant_pad_nd")
def _pad(t, x, widths, value=0):
    for dim, before, after in zip(reversed(range(x.dim())), widths[::2], widths[1::2]):
        x = x.narrow(dim, max(-before, 0), x.shape[dim] + min(before, 0) + min(after, 0))
        if before > 0 or after > 0:
            ends = [x.new_full((*x.shape[:dim], max(n, 0), *x.shape[dim + 1 :]), value) for n in (before, after)]
            x = torch.cat([ends[0], x, ends[1]], dim)
    return x


def _for_each_axis(values, rank):
    return list(values) * (rank // len(values))


@_rewrites("convolution")
def _convolution(t, x, weight, bias, stride, padding, dilation, transposed, output_padding, groups):
    rank = x.dim() - 2
    padding, dilation = _for_each_axis(padding, rank), _for_each_axis(dilation, rank)
    allowed = [min(pad, gap * (kernel - 1)) for pad, gap, kernel in zip(padding, dilation, weight.shape[2:])]
    excess = [padding[axis] - allowed[axis] for axis in reversed(range(rank)) for _ in range(2)]
    if not transposed:
        x = _pad(t, x, excess)
    y = t.emit(
        "convolution",
        x,
        weight,
        stride=_for_each_axis(stride, rank),
        padding=allowed,
        dilation=dilation,
        transposed=transposed,
        output_padding=_for_each_axis(output_padding, rank),
        groups=groups,
    )
    if transposed:
        y = _pad(t, y, [-width for width in excess])
    return _scale_channels(y, None, bias)


@_rewrites("_trilinear")
def _bilinear(t, a, weight, b, *_):
    return torch.einsum("ni,oij,nj->no", a, weight, b)


def _scale_channels(x, weight, bias):
    if weight is not None:
        x = x * _along(weight, x, 1)
    return x if bias is None else x + _along(bias, x, 1)


def _standardize(t, x, groups, eps):
    return t.emit("native_layer_norm", x.reshape(groups, -1), eps=float(eps)).view(x.shape)


@_rewrites("native_layer_norm")
def _layer_norm(t, x, shape, weight, bias, eps):
    x = x.reshape(-1, prod(shape))
    return _scale_channels(_standardize(t, x, len(x), eps), weight, bias)


@_rewrites("native_group_norm")
def _group_norm(t, x, weight, bias, rows, channels, pixels, groups, eps):
    return _scale_channels(_standardize(t, x, rows * groups, eps), weight, bias)


@_rewrites("native_batch_norm")
def _batch_norm(t, x, weight, bias, mean, variance, training, momentum, eps):
    if mean is None:  # InstanceNorm
        return _scale_channels(_standardize(t, x.transpose(0, 1), x.shape[1], eps).transpose(0, 1), weight, bias)
    if training:
        raise ExportError(KEEPS_STATE)
    scale = (variance + eps).rsqrt() * (1 if weight is None else weight)
    return _scale_channels(x, scale, (0 if bias is None else bias) - mean * scale)


def _pool(t, op, x, sizes, kernel, stride, padding, filling):
    """Pools to the given sizes. A volume is pooled within its slices, and then across them."""
    rank = len(sizes)
    kernel, stride, padding = (_for_each_axis(values, rank) for values in (kernel, stride or kernel, padding))
    widths = []
    for axis in range(-1, -rank - 1, -1):
        needed = (sizes[axis] - 1) * stride[axis] + kernel[axis]
        widths += [padding[axis], max(0, needed - x.shape[axis] - padding[axis])]
    x = _pad(t, x, widths, filling)
    y = t.emit(op, x.reshape(-1, *x.shape[-2:]), kernel=kernel[-2:], stride=stride[-2:])
    if rank == 3:
        y = t.emit(op, y.view(-1, x.shape[-3], prod(sizes[1:])), kernel=[kernel[0], 1], stride=[stride[0], 1])
    return y.view(-1, *sizes)


@_rewrites("max_pool2d_with_indices max_pool3d_with_indices")
def _max_pool(name, t, x, kernel, stride=(), padding=(0,), dilation=(1,), ceil_mode=False):
    if max(dilation) > 1:
        return NotImplemented
    pooled, _ = getattr(torch.ops.aten, name)(_make_channel(name, x), kernel, stride, padding, dilation, ceil_mode)
    return _pool(t, "max_pool2d", x, pooled.shape[1:], kernel, stride, padding, -inf)


@_rewrites("avg_pool2d avg_pool3d")
def _average_pool(name, t, x, kernel, stride=(), padding=(0,), *options):
    ones = _make_channel(name, x)
    wanted = getattr(torch.ops.aten, name)(ones, kernel, stride, padding, *options)
    y, plain = (_pool(t, "avg_pool2d", part, wanted.shape[1:], kernel, stride, padding, 0) for part in (x, ones))
    return y if torch.equal(wanted, plain) else y * (wanted / plain)


def _make_channel(name, x):
    rank = 3 if "3d" in name else 2
    return torch.ones(1, *x.shape[-rank:])


@_rewrites("adaptive_max_pool2d adaptive_max_pool3d")
def _adaptive_max_pool(_, t, x, sizes):
    for dim in range(-1, -len(sizes) - 1, -1):
        old, new = x.shape[dim], sizes[dim]
        windows = [(place * old // new, ((place + 1) * old + new - 1) // new) for place in range(new)]
        x = torch.stack([x.narrow(dim, start, end - start).max(dim).values for start, end in windows], dim)
    return x


@_rewrites("""
    _adaptive_avg_pool2d _adaptive_avg_pool3d upsample_nearest1d upsample_nearest2d upsample_nearest3d
    _upsample_nearest_exact1d _upsample_nearest_exact2d _upsample_nearest_exact3d upsample_linear1d upsample_bilinear2d
    upsample_trilinear3d upsample_bicubic2d _upsample_bilinear2d_aa _upsample_bicubic2d_aa""")
def _resample(name, t, x, sizes, *options):
    """These are linear along each axis. PyTorch's result for the identity is that axis' matrix."""
    for dim in range(-len(sizes), 0):
        length = x.shape[dim]
        identity = torch.eye(length).view(1, length, length, *[1] * (len(sizes) - 1))
        identity = identity.expand(1, length, length, *[2] * (len(sizes) - 1)).movedim(2, dim)
        wanted = [2] * len(sizes)
        wanted[dim] = sizes[dim]
        resampled = getattr(torch.ops.aten, name)(identity.contiguous(), wanted, *options)
        matrix = resampled.movedim(dim, 2).reshape(length, sizes[dim], -1)[..., 0]
        x = (x.movedim(dim, -1).float().contiguous() @ matrix).movedim(-1, dim)
    return x


@_rewrites("grid_sampler_2d grid_sampler_3d")
def _grid_sample(_, t, x, grid, mode, padding, align_corners):
    mode = ["bilinear", "nearest", "bicubic"][mode]
    padding = ["zeros", "border", "reflection"][padding]
    if mode == "bicubic":
        return NotImplemented
    # A frame of zeros serves all points outside of the image.
    framed = F.pad(x, [1, 2] * (x.dim() - 2)).contiguous()
    axes = []
    for dim, at in zip(reversed(range(x.dim())), grid.flatten(1, -2)[:, None].unbind(-1)):
        size = x.shape[dim]
        if padding == "reflection":
            at = ((at - 1) % 4 - 2).abs() - 1
        at = at * ((size - align_corners) / 2) + (size - 1) / 2
        at = F.hardtanh(at, -1, size) if padding == "zeros" else F.hardtanh(at, 0, size - 1)
        low = at.floor()
        neighbours: list[tuple[Any, Any]] = (
            [(at.round(), 1)] if mode == "nearest" else [(low, 1 - (at - low)), (low + 1, at - low)]
        )
        axes.append([((place + 1) * framed.stride(dim), share) for place, share in neighbours])
    terms = []
    for corner in product(*axes):
        places, shares = zip(*corner)
        values = t.emit("gather", framed.flatten(2), reduce(torch.add, places), dim=2)
        terms.append(reduce(torch.mul, shares, values))
    return reduce(torch.add, terms)
