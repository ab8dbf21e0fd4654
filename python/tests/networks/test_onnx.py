"""ONNX computes what the runner computes.

CI skips this, because conda-forge's onnx would hold PyTorch back. Run it whenever the allowlist changes.
"""

import importlib.util
import random
import tempfile
import unittest
from pathlib import Path

import needs_torch

import numpy as np
import torch
from hostile_graphs import Builder, propose

from fedactors.networks._graph import Program
from fedactors.networks._operations import OPERATIONS, GraphError


def build(rng, op):
    while True:
        builder = Builder(rng, length=200)
        shapes, settings = propose(rng, op)
        try:
            result = builder.graph.add(op, *map(builder.take, shapes), **settings)
            # ONNX's reference implementation fails on transposed convolutions with groups.
            if result.size > 1 and not (settings.get("transposed") and settings["groups"] > 1):
                return builder.row, result, builder.write(result, builder.take([result.size]))
        except GraphError:
            pass


@unittest.skipUnless(importlib.util.find_spec("onnx"), "The package onnx is missing.")
class Onnx(unittest.TestCase):
    def test_each_allowed_operation_gives_the_same_numbers(self):
        import onnx.reference

        from fedactors.networks.onnx import write_onnx

        folder = self.enterContext(tempfile.TemporaryDirectory())
        source, target = Path(folder, "model.safetensors"), f"{folder}/model.onnx"
        rng = random.Random(1)
        torch.manual_seed(1)
        for op in sorted(OPERATIONS) * 3 + ["convolution"] * 10:
            with self.subTest(op), np.errstate(all="ignore"):
                row, result, content = build(rng, op)
                source.write_bytes(content)
                write_onnx(source, target)
                onnx.checker.check_model(target, full_check=True)
                values = (8 * torch.randn(row.shape)).round() / 4
                [actual] = onnx.reference.ReferenceEvaluator(target).run(None, {"file": values.numpy()})
                [expected] = Program([result]).run({row: values})
                np.testing.assert_allclose(actual, expected.reshape(1, -1), rtol=1e-4, atol=1e-5)
