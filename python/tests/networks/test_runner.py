"""The runner's replies to a node, and its limits."""

import copy
import json
import os
import random
import resource
import struct
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import needs_torch

import torch
from hostile_graphs import Builder
from test_export import flatten, write
from torch import nn
from torch.nn import functional as F

from fedactors.networks import check
from fedactors.networks.runner import BASE_BYTES, Session

LOAD = {"type": "load", "memory": 1 << 30, "private": False, "trains": True, "gpu": False}


def pack(numbers, seeds=0):
    return bytearray(16 * seeds) + numbers.detach().numpy().tobytes()


class Requests(unittest.TestCase):
    def save(self, content):
        file = self.enterContext(tempfile.NamedTemporaryFile(buffering=0))
        file.write(content)
        return file.name

    def test_steps_equal_pytorchs_optimizers_on_the_finite_rows_also_in_pieces(self):
        torch.manual_seed(1)
        start = nn.Linear(3, 1)
        session = Session(self.save(write(start, [], 3, "real")))
        self.assertLess(session.handle({**LOAD, "memory": BASE_BYTES + 2000}, b"")[0]["block"], 8)
        rows = torch.randn(21, 4)
        rows[0, 0] = torch.inf
        for name, kind, options in [("adam", torch.optim.AdamW, {}), ("sgd", torch.optim.SGD, {"momentum": 0.9})]:
            net = copy.deepcopy(start)
            optimizer = kind(net.parameters(), lr=0.1, weight_decay=0.2, **options)
            session.handle({"type": "weights"}, pack(flatten(net.parameters())))
            session.handle({"type": "optimizer", "name": name, "weightDecay": 0.2, "proximalMu": 0.5}, b"")
            for _ in range(3):
                reply, _ = session.handle({"type": "step", "rows": 21, "learningRate": 0.1}, pack(rows, 21))
                loss = F.mse_loss(net(rows[1:, :3]), rows[1:, 3:])
                distance = nn.utils.parameters_to_vector(net.parameters()) - flatten(start.parameters())
                optimizer.zero_grad()
                (loss + 0.25 * distance.square().sum()).backward()
                optimizer.step()
                self.assertEqual(reply["used"], 20)
                self.assertAlmostEqual(reply["loss"], 20 * loss.item(), 3)
            _, trained = session.handle({"type": "trained"}, b"")
            torch.testing.assert_close(torch.tensor(trained), flatten(net.parameters()))

    def test_the_process_flushes_subnormals_in_all_threads_and_hides_the_text_of_later_errors(self):
        requests = [
            ({**LOAD, "private": True}, b""),
            ({"type": "weights"}, pack(torch.tensor([2.0, 1.0]))),
            ({"type": "gradients"}, pack(torch.tensor([3.0, 5.0] * 32), 32)),
            ({"type": "gradients"}, pack(torch.ones(5), 32)),
        ]
        replies = [
            ({"block": 32, "encoded": [], "sizes": [1, 1, 1, 1]}, b""),
            ({}, b""),
            ({}, pack(torch.tensor([12.0, 4.0, 4.0] * 32))),
            ({"error": "RuntimeError"}, b""),
        ]

        def frame(messages):
            texts = [(json.dumps(message).encode(), body) for message, body in messages]
            return b"".join(struct.pack("<II", len(text), len(body)) + text + body for text, body in texts)

        path = self.save(write(nn.Linear(1, 1), [], 1, "real"))
        process = subprocess.run(
            [sys.executable, "-B", "-X", "importtime", "-m", "fedactors.networks.runner", path],
            input=frame(requests),
            cwd=needs_torch.PACKAGE_FOLDER,
            env={**os.environ, "OMP_NUM_THREADS": "4"},
            capture_output=True,
            check=True,
        )
        self.assertEqual(process.stdout, frame(replies))
        self.assertFalse(b"torch._dynamo" in process.stderr, "The compiler doubles the time of a start.")

    def test_a_private_job_is_refused_if_subnormals_are_not_flushed(self):
        reply, _ = Session(self.save(write(nn.Linear(1, 1), [], 1))).handle({**LOAD, "private": True}, b"")
        self.assertIn("subnormal", reply["error"])

    def test_a_job_that_needs_a_gpu_never_falls_back_to_the_cpu(self):
        with mock.patch("torch.cuda.is_available", return_value=False):
            reply, _ = Session(self.save(write(nn.Linear(1, 1), [], 1))).handle({**LOAD, "gpu": True}, b"")
            checked, _ = check._check({"gpu": True}, b"")
            healthy, _ = check._check({"gpu": False}, b"")
        self.assertIn("set gpus = 0", reply["error"])
        self.assertIn("set gpus = 0", checked["error"])
        self.assertIn("a test network ran on the CPU", healthy["versions"])

    def test_a_graph_beyond_the_limits_is_refused_before_it_allocates(self):
        for refusal, op, size, count in [
            ("memory", "add", 30000, 1),
            ("multiplications", "mm", 30000, 1),
            ("operations", "add", 1, 50000),
        ]:
            builder = Builder(random.Random(1))
            x = builder.graph.add("expand", builder.take([]), shape=[size, size])
            for _ in range(count):
                x = builder.graph.add(op, x, x)
            session = Session(self.save(builder.write(builder.take([1], x), builder.take([1]))))
            before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
            self.assertIn(refusal, session.handle(LOAD, b"")[0]["error"])
            self.assertLess(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before, 200_000)

    def test_a_prediction_gets_no_outcome_and_no_draw(self):
        builder = Builder(random.Random(1))
        for refusal, node in [("'input'", builder.graph.add_input(1, [1])), ("random", builder.graph.add_draw(0, [1]))]:
            self.assertIn(refusal, Session(self.save(builder.write(node, node))).handle(LOAD, b"")[0]["error"])
