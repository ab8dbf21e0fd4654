"""Searches each operation's slowest row: artifacts/torch/bin/python3 python/tests/networks/benchmark_slowest_rows.py

It times one operation alone, forward and backward, and divides its slowest row by its fastest. Runner.md has figures.
"""

import sys
import time

import needs_torch
import torch
from hostile_graphs import BINARY, EXTREMES

from fedactors.networks._operations import MAX_INDEX, OPERATIONS

SQUARE = [256, 256]
POOL = [[4, 128, 128]], dict(kernel=[3, 3], stride=[1, 1])
CALLS = {
    **dict.fromkeys([*BINARY, "mm"], ([SQUARE] * 2, {})),
    **dict.fromkeys(["sum", "amax", "flip"], ([SQUARE], dict(dims=[1]))),
    **dict.fromkeys(["cumsum", "_softmax", "_log_softmax", "cat"], ([SQUARE], dict(dim=1))),
    **dict.fromkeys(["view", "expand"], ([SQUARE], dict(shape=[1, *SQUARE]))),
    "avg_pool2d": POOL,
    "max_pool2d": POOL,
    "where": ([SQUARE] * 3, {}),
    "leaky_relu": ([SQUARE], dict(slope=0.1)),
    "permute": ([SQUARE], dict(dims=[1, 0])),
    "slice": ([SQUARE], dict(dim=1, start=1, length=200)),
    # The longest dimension that an index can reach misses the processor's caches most often.
    "gather": ([[MAX_INDEX]] * 2, dict(dim=0)),
    "scatter_add": ([[MAX_INDEX]] * 3, dict(dim=0)),
    "native_layer_norm": ([SQUARE], dict(eps=0.0)),
    "bmm": ([[16, 64, 64]] * 2, {}),
    "convolution": ([[2, 8, 64, 64], [8, 8, 3, 3]], dict(
        stride=[1, 1], padding=[1, 1], dilation=[1, 1], transposed=False, output_padding=[0, 0], groups=1)),
}
ROWS = {
    **{f"all {v:g}": lambda x, v=v: x.fill_(v) for v in [0.5, 2e-6, 3.8, -13.0, 86.9, -86.9, 9e37, *EXTREMES]},
    **{f"half {v:g}": lambda x, v=v: x.masked_fill(x < 0.5, v) for v in EXTREMES},
    "normal": torch.randn_like,
    "random places": lambda x: x * x.numel(),
    "random bits": lambda x: torch.randint_like(x, -2**31, 2**31, dtype=torch.int32).view(torch.float32),
}


def measure(op, row, repeats):
    """Returns the least processor time of some calls."""
    shapes, settings = CALLS.get(op, ([SQUARE], {}))
    operands = [ROWS[row](torch.rand(shape)).requires_grad_() for shape in shapes]
    times = []
    for _ in range(repeats):
        began = time.thread_time()
        result = OPERATIONS[op].run(*operands, **settings)
        if result.requires_grad:
            torch.autograd.grad(result, operands, result.detach(), allow_unused=True)
        times.append(time.thread_time() - began)
    return min(times)


def search(op):
    """Returns the ratio and the slowest row. The candidates are measured again, in turns, to remove noise."""
    ranked = sorted(ROWS, key=lambda row: measure(op, row, 2))
    candidates = ranked[:2] + ranked[-3:]
    turns = [{row: measure(op, row, 3) for row in candidates} for _ in range(4)]
    times = {row: min(turn[row] for turn in turns) for row in candidates}
    return max(times.values()) / min(times.values()), max(times, key=times.get)


if __name__ == "__main__":
    torch.set_flush_denormal(True)
    for ratio, row, op in sorted(((*search(op), op) for op in sys.argv[1:] or OPERATIONS), reverse=True):
        print(f"{op:18} {ratio:5.1f}  {row}")
