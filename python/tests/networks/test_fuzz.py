"""Attacks the runner with generated and damaged graphs. FEDACTORS_FUZZ_MINUTES and FEDACTORS_FUZZ_SEED try more."""

import io
import itertools
import os
import random
import time
import unittest
from collections import Counter
from unittest import mock
from weakref import WeakSet

import needs_torch

import torch
from hostile_graphs import EXTREMES, damage, generate
from torch.utils._python_dispatch import TorchDispatchMode

from fedactors.networks._operations import OPERATIONS
from fedactors.networks.file import NetworkFile
from fedactors.networks.runner import BASE_BYTES, Runner

NAMES = sorted(OPERATIONS)
FAST_RANGES = {
    "exp": (-87, 87),
    "log": (1e-38, 1e38),
    "sqrt": (1e-38, 1e38),
    "sin": (-1e4, 1e4),
    "cos": (-1e4, 1e4),
    "erf": (-4, 4),
    "tanh": (-9, 9),
}


class KernelWatch(TorchDispatchMode):
    """Sees each kernel of a block, forward and backward."""

    def __init__(self, memory):
        super().__init__()
        self.memory = memory
        self.storages = WeakSet()

    def __torch_dispatch__(self, func, types, args=(), kwargs=None):
        name = func.overloadpacket.__name__
        assert not any(isinstance(argument, str) and "/" in argument for argument in args), f"{name} gets a path"
        if name in FAST_RANGES:
            low, high = FAST_RANGES[name]
            assert low <= args[0].min() and args[0].max() <= high, f"{name} takes its slow path"
        result = func(*args, **(kwargs or {}))
        if torch.is_tensor(result):
            self.storages.add(result.untyped_storage())
        assert sum(storage.nbytes() for storage in self.storages) <= self.memory, "a block exceeds its memory"
        return result


def load(content, memory):
    runner = Runner(NetworkFile(io.BytesIO(content)), BASE_BYTES + memory)
    runner.try_made_up_rows(is_private=True, trains=True)
    runner.weights.normal_()
    return runner


def compute(runner, rows, seeds):
    """Returns the bits of each row's gradient, loss and outputs. The node treats every NaN alike."""
    try:
        numbers = torch.cat([runner.differentiate_each(rows, seeds), runner.predict(rows[:, :-1].clone())], 1)
    except (RuntimeError, IndexError) as error:
        raise AssertionError("values fail a block") from error
    return numbers.nan_to_num(-7e37, torch.inf, -torch.inf).view(torch.int32)


def attack(rng, runner, memory):
    """Changes and removes patients. Read backwards, a removal adds one."""
    rows = torch.randn(runner.block, runner.row_length) * rng.choice([1, 5])
    if rng.random() < 0.5:
        rows = rows.abs()
    before = compute(runner, rows, range(1, runner.block + 1))

    def change(count, values, seed):
        places = rng.sample(range(runner.block), count)
        others = [place for place in range(runner.block) if place not in places]
        changed = rows.clone()
        changed[places] = values
        after = compute(runner, changed, [seed if place in places else place + 1 for place in range(runner.block)])
        assert torch.equal(before[others], after[others]), "a patient changes the bits of another"

    change(rng.randint(1, runner.block // 2 or 1), 0.0, seed=0)
    change(runner.block // 2, torch.nan, seed=99)
    change(runner.block - 1, rng.choice(EXTREMES), seed=99)
    with KernelWatch(memory):
        change(1, torch.tensor(EXTREMES)[torch.randint(len(EXTREMES), [runner.row_length])], seed=99)


def try_seed(seed, counts):
    rng = random.Random(seed)
    torch.manual_seed(seed)
    op = NAMES[seed % len(NAMES)]
    content = generate(rng, op)
    for memory in (rng.choice([3, 12, 48]) << shift for shift in range(20, 30)):
        try:
            runner = load(content, memory)
            break
        except ValueError as error:
            assert "memory" in str(error), error
    attack(rng, runner, memory)
    counts[op] += runner.block > 1
    for damaged in [damage(rng, content) for _ in range(3)]:
        try:
            runner = load(damaged, memory)
        except (ValueError, TypeError, LookupError):
            counts["refused"] += 1
        else:
            attack(rng, runner, memory)
            counts["damaged"] += 1


class Fuzz(unittest.TestCase):
    def setUp(self):
        torch.set_flush_denormal(True)
        self.addCleanup(torch.set_flush_denormal, False)

    def test_no_graph_lets_a_patient_change_another(self):
        minutes = float(os.environ.get("FEDACTORS_FUZZ_MINUTES") or 0)
        first = int(os.environ.get("FEDACTORS_FUZZ_SEED") or (random.randrange(2**31) if minutes else 0))
        print(f"The first seed is {first}.", flush=True)
        end = time.monotonic() + 60 * minutes
        counts = Counter()
        for seed in itertools.count(first):
            if seed >= first + 4 * len(NAMES) and time.monotonic() >= end:
                break
            with self.subTest(seed=seed):
                try_seed(seed, counts)
        print(f"{seed - first} graphs. Of their damaged copies, {counts['damaged']} ran and {counts['refused']} not.")
        self.assertEqual(set(+counts), {*OPERATIONS, "refused", "damaged"})

    def assert_found(self, finding, op):
        with self.assertRaisesRegex(AssertionError, finding):
            for seed in range(NAMES.index(op), 60 * len(NAMES), len(NAMES)):
                try_seed(seed, Counter())

    def test_it_finds_the_leaks_of_core_aten(self):
        def point_beyond(x):
            """Points into the next row. The last row stays within the block, or else this test would crash."""
            index = torch.full_like(x, x.numel(), dtype=torch.int64)
            block = index
            while torch._C._functorch.is_functorch_wrapped_tensor(block):
                block = torch._C._functorch.get_unwrapped(block)
            with torch._C._DisableFuncTorch():
                (block[-1] if block.dim() > index.dim() else block).zero_()
            return index

        def read_next(x):
            flat = x.detach().flatten().contiguous()
            return x + torch.embedding(flat[:, None], point_beyond(flat)).view(x.shape)

        def write_next(x):
            flat = x.detach().reshape(1, 1, 1, -1).contiguous()
            backward = torch.ops.aten.max_pool2d_with_indices_backward
            return x + backward(flat, flat, [1, 1], [1, 1], [0, 0], [1, 1], False, point_beyond(flat)).view(x.shape)

        for finding, op, leak in [
            ("bits of another", "abs", read_next),
            ("bits of another", "abs", write_next),
            ("bits of another", "abs", lambda x: x + torch.empty_like(x)),
            ("fail a block", "abs", lambda x: x + torch.remainder(1, (x < 1e9).long())),
            (
                "fail a block",
                "gather",
                lambda x, index, dim: x.gather(
                    dim, (index > 1e9).long().mul(99).expand(*x.shape[:dim], -1, *x.shape[dim + 1 :])
                ),
            ),
            ("exceeds its memory", "abs", lambda x: x + torch.zeros(8 << 20)[0]),
            *(("slow path", name, getattr(torch, name)) for name in FAST_RANGES),
        ]:
            with self.subTest(leak), mock.patch.dict(OPERATIONS, {op: OPERATIONS[op]._replace(run=leak)}):
                self.assert_found(finding, op)

    def test_it_finds_rows_that_move_up_when_a_patient_is_removed(self):
        def compute_without_stand_ins(runner, rows, seeds, compute=compute):
            bits = compute(runner, rows, seeds)
            places = [place for place, seed in enumerate(seeds) if seed] or [0]
            bits[places] = compute(runner, rows[places], [seeds[place] for place in places])
            return bits

        with mock.patch.dict(globals(), compute=compute_without_stand_ins):
            self.assert_found("bits of another", "gelu")
