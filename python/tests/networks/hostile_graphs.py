"""Writes random graphs as an attacker would: by hand, and without the export."""

import io
import json
from math import inf, nan, prod

import needs_torch

import torch

from fedactors.networks._graph import DRAWS, Graph, Program
from fedactors.networks._operations import OPERATIONS, GraphError
from fedactors.networks.file import serialize

EXTREMES = [nan, inf, -inf, 0.0, -0.0, 1e-42, 2e-38, 1e-20, -1.0, -100.0, -87.5, 88.5, 9e3, 2.0**31, -1e19, 3e38]
_JUNK = [
    -1,
    0,
    1,
    2,
    3,
    1000,
    2**24,
    2**31 - 1,
    2**64,
    0.5,
    nan,
    True,
    None,
    [],
    {},
    [0],
    [-1],
    [1] * 99,
    [2**15] * 2,
    "/etc/passwd",
    "from_file",
    "add_",
    "empty",
    "as_strided",
    "_local_scalar_dense",
    "__class__",
    "rand",
    "input",
]
BINARY = {"add", "sub", "mul", "div", "eq", "le", "lt", "maximum"}


class Builder:
    """A network whose row has one flat image."""

    def __init__(self, rng, length=16384):
        self.rng = rng
        self.graph = Graph()
        self.row = self.graph.add_input(0, [1, length])
        self.tensors = {}
        self.trained = []

    def take(self, shape, source=None):
        """Returns some numbers of a node, or of the row."""
        source = source or self.row
        start = self.rng.randint(0, max(0, source.size - prod(shape)))
        flat = self.graph.add("view", source, shape=[source.size])
        part = self.graph.add("slice", flat, dim=0, start=start, length=prod(shape))
        return self.graph.add("view", part, shape=shape)

    def add_tensor(self, shape, is_trained):
        name = f"t{len(self.tensors)}"
        self.tensors[name] = torch.randn(shape)
        if is_trained:
            self.trained.append(name)
        return self.graph.add_tensor(name, shape, is_trained)

    def add_operand(self, shape):
        """vmap and the kernels take other paths for each origin and each layout."""
        kind = self.rng.choice(["row", "product", "product", "trained", "frozen", "drawn", "permuted", "expanded"])
        if kind == "row":
            return self.take(shape)
        if kind == "product":
            return self.graph.add("mul", self.take(shape), self.add_tensor(shape, True))
        if kind == "drawn":
            return self.graph.add_draw(len(self.tensors), shape)
        if kind == "permuted" and shape:
            dims = self.rng.sample(range(len(shape)), len(shape))
            stored = self.add_operand([shape[dims.index(dim)] for dim in range(len(shape))])
            return self.graph.add("permute", stored, dims=dims)
        if kind == "expanded":
            return self.graph.add("expand", self.add_operand([self.rng.choice([1, n]) for n in shape]), shape=shape)
        return self.add_tensor(shape, kind == "trained")

    def add_operation(self, op, earlier=None):
        shapes, settings = propose(self.rng, op)
        operands = [self.add_operand(shape) for shape in shapes]
        if earlier:
            place = self.rng.randrange(len(shapes))
            copies = prod(shapes[place]) // earlier.size + 1
            repeated = self.graph.add("expand", earlier, shape=[copies, *earlier.shape])
            operands[place] = self.take(shapes[place], repeated)
        return self.graph.add(op, *operands, **settings)

    def write(self, result, factors):
        """The factors come from the row, so a hostile row also chooses the gradient that flows back."""
        flat = self.graph.add("view", result, shape=[result.size])
        total = self.graph.add("sum", self.graph.add("mul", flat, factors), dims=[0])
        loss = self.graph.add("add", self.graph.add("view", total, shape=[]), self.add_tensor([], True))
        prediction = factors if DRAWS in flat.origins else flat
        graphs = {"loss": Program([loss]).describe(), "prediction": Program([prediction]).describe()}
        description = {
            "format": 1,
            "images": [{"column": "file", "shape": [self.row.size]}],
            "mask": None,
            "terms": [],
            "outcome": "real",
            "outputs": result.size,
            "trained": self.trained,
            "graphs": graphs,
        }
        return serialize(description, self.tensors)


def propose(rng, op):
    """Returns shapes and settings for an operation. Some are invalid."""

    def sizes(count):
        return rng.choices([1, 1, 2, 3, 4, 5, 8, 16, 17, 33], k=count)

    def small(count, low=1):
        return rng.choices([low, low, low + 1, low + 2], k=count)

    x = sizes(rng.randint(0, 4))
    dim = rng.randrange(max(1, len(x)))
    narrow = [rng.choice([1, size]) for size in x]
    other = x[:dim] + sizes(1) + x[dim + 1 :]
    b, m, k, n = sizes(4)
    if op == "convolution":
        rank, groups, transposed = rng.randint(1, 3), rng.choice([1, 1, 2, 8]), rng.random() < 0.3
        weight = [m * groups, n] if transposed else [n * groups, m]
        return [[*small(1), m * groups, *sizes(rank)], weight + small(rank)], dict(
            stride=small(rank),
            padding=small(rank, 0),
            dilation=small(rank),
            transposed=transposed,
            output_padding=small(rank, 0) if transposed else [0] * rank,
            groups=groups,
        )
    if op in BINARY:
        return rng.sample([x, narrow[dim:]], 2), {}
    if op in ("sum", "amax", "flip"):
        return [x], dict(dims=rng.sample(range(len(x)), len(x) - dim))
    if op in ("cumsum", "_softmax", "_log_softmax"):
        return [x], dict(dim=dim)
    if op in ("avg_pool2d", "max_pool2d"):
        return [[b, m, n]], dict(kernel=small(2), stride=small(2))
    return {
        "where": (rng.sample([x, narrow, x[dim:]], 3), {}),
        "leaky_relu": ([x], dict(slope=rng.uniform(-2, 2))),
        "view": ([x], dict(shape=x[::-1])),
        "expand": ([narrow[dim:]], dict(shape=x)),
        "permute": ([x], dict(dims=rng.sample(range(len(x)), len(x)))),
        "slice": ([x], dict(dim=dim, start=m - 1, length=n)),
        "cat": ([x, other], dict(dim=dim)),
        "gather": ([x, rng.choice([other, narrow])], dict(dim=dim)),
        "scatter_add": ([other, narrow, x], dict(dim=dim)),
        "native_layer_norm": ([[m, k * n]], dict(eps=rng.choice([1e-5, 0.0, -1.0]))),
        "mm": ([[m, k], [k, n]], {}),
        "bmm": ([[b, m, k], [b, k, n]], {}),
    }.get(op, ([x], {}))


def generate(rng, op):
    """Returns a valid file with this operation, and up to two more."""
    others = rng.choices(sorted(OPERATIONS), k=rng.choice([0, 0, 1, 2]))
    builder = Builder(rng)
    result = None
    for name in rng.sample([op, *others], 1 + len(others)):
        result = _add_valid(builder, name, result)
    return builder.write(result, builder.take([result.size]))


def _add_valid(builder, op, earlier):
    for _ in range(1000):
        tensors, trained = dict(builder.tensors), list(builder.trained)
        try:
            result = builder.add_operation(op, earlier)
            if result.size <= builder.row.size:
                return result
        except GraphError:
            pass
        # The names stay taken, because the graph knows them.
        builder.tensors = dict.fromkeys(builder.tensors, torch.zeros(1)) | tensors
        builder.trained = trained
    raise AssertionError(f"The generator cannot use {op}.")


def damage(rng, content):
    """Cuts a file, or changes a byte, or changes one value anywhere in its header."""
    stream = io.BytesIO(content)
    header = json.loads(stream.read(int.from_bytes(stream.read(8), "little")))
    if rng.random() < 0.1:
        at = rng.randrange(stream.tell())
        return rng.choice([content[: 2 * at], content[:at] + rng.randbytes(1) + content[at + 1 :]])
    network = json.loads(header.pop("__metadata__")["network"])
    parent, key = rng.choice(list(_list_values(rng.choice([header, network, network["graphs"]["loss"]]))))
    parent[key] = rng.choice(rng.choice([_JUNK, sorted(OPERATIONS) if key == "op" else range(-1, 6)]))
    text = json.dumps({**header, "__metadata__": {"network": json.dumps(network)}}).encode()
    return len(text).to_bytes(8, "little") + text + stream.read()


def _list_values(parent):
    for key in parent if isinstance(parent, dict) else range(len(parent)):
        yield parent, key
        if isinstance(parent[key], (dict, list)):
            yield from _list_values(parent[key])
