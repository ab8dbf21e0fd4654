"""python3 -m unittest discover -s python/tests"""

from __future__ import annotations

import contextlib
import io
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import tracemalloc
import unittest
from pathlib import Path
from unittest import mock

import numpy as np
import torch

sys.path.insert(0, str(Path(__file__).parents[1]))

from fake_node import LIMIT, FakeNode

import fedactors as fa
from fedactors import _lines, safetensors

MODEL = {
    "layer.weight": np.arange(6, dtype=np.float32).reshape(2, 3),
    "scale": np.array(2, np.float32),
    "batches": np.array(5, np.int64),
}
TRAINED = {**MODEL, "layer.weight": MODEL["layer.weight"] + 1, "batches": np.array(9, np.int64)}
FLOATS = {name: MODEL[name] for name in ("layer.weight", "scale")}


class ScriptTest(unittest.TestCase):
    """Each test is a script in a folder of its own."""

    def setUp(self) -> None:
        self.folder = Path(self.enterContextOf(tempfile.TemporaryDirectory()))
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(self.folder)
        self.enterContextOf(mock.patch.dict(os.environ))
        os.environ.pop("FEDACTORS_TRAINER", None)
        self.enterContextOf(mock.patch.object(_lines, "TURN", 0.02))
        self.addCleanup(self.end_script)

    def enterContextOf(self, context):  # Python 3.11 has enterContext
        value = context.__enter__()
        self.addCleanup(context.__exit__, None, None, None)
        return value

    @staticmethod
    def end_script() -> None:
        if fa._program is not None:
            fa._program.close()
            fa._program = None


class AloneTests(ScriptTest):
    def test_a_script_alone_does_one_round_and_saves_its_start_weights(self) -> None:
        os.environ["FEDACTORS_DATA"] = "patients"
        rounds = 0
        fa.init(MODEL)
        with contextlib.redirect_stderr(io.StringIO()) as said:
            while fa.is_running():
                task = fa.receive()
                rounds += 1
                fa.send(TRAINED, patients=3, loss=0.5, predictions=[0.1, 0.9], outcomes=[0, 1])
        self.assertEqual((rounds, task.round, task.data), (1, 1, Path("patients")))
        self.assertEqual((task.settings, list(task.folder.iterdir())), ({}, []))
        self.assertIn("3 patients, loss 0.5000, 2 predictions", said.getvalue())
        start = safetensors.read("start.safetensors")
        self.assertEqual(list(start), ["layer.weight", "scale"], "integer tensors stay with the script")
        np.testing.assert_array_equal(start["layer.weight"], MODEL["layer.weight"])

    def test_wrong_weights_are_refused_by_name_and_the_task_stays_open(self) -> None:
        fa.init(MODEL)
        fa.receive()
        with self.assertRaisesRegex(ValueError, "scale is missing, bias is unknown, layer.weight has the shape"):
            fa.send({"layer.weight": np.zeros(2), "batches": 1, "bias": 0.0}, patients=1)
        with contextlib.redirect_stderr(io.StringIO()):
            fa.send(TRAINED, patients=1)

    def test_calls_in_the_wrong_order_say_what_to_call(self) -> None:
        with self.assertRaisesRegex(RuntimeError, "Call fedactors.init"):
            fa.is_running()
        fa.init(MODEL)
        with self.assertRaisesRegex(RuntimeError, "receive"):
            fa.send(TRAINED, patients=1)
        fa.receive()
        with self.assertRaisesRegex(RuntimeError, "Round 1 has no result"):
            fa.is_running()

    def test_predictions_are_one_number_or_one_list_for_each_row(self) -> None:
        fa.init(MODEL)
        fa.receive()
        for predictions, outcomes in (([0.1], None), ([0.1], [0, 1]), (np.zeros((2, 2, 2)), np.zeros(2))):
            with self.assertRaises(ValueError):
                fa.send(TRAINED, 1, predictions=predictions, outcomes=outcomes)

    def test_weights_that_are_not_finite_are_refused_by_name(self) -> None:
        fa.init(MODEL)
        fa.receive()
        for number in (np.nan, np.inf, -np.inf):
            with self.assertRaisesRegex(ValueError, "scale contains NaN or infinity"):
                fa.send({**TRAINED, "scale": np.array(number, np.float32)}, patients=1)

    def test_predictions_that_the_node_would_refuse_are_refused_at_once(self) -> None:
        fa.init(MODEL)
        fa.receive()
        for predictions, outcomes, fault in (([0.5, 0.5], [0, np.nan], "The outcomes contain NaN"),):
            with self.assertRaisesRegex(ValueError, fault):
                fa.send(TRAINED, 1, predictions=predictions, outcomes=outcomes)
        with contextlib.redirect_stderr(io.StringIO()):
            fa.send(TRAINED, 1, predictions=[-3, 70.5], outcomes=[1, 68])  # kilograms, for example

    def test_a_metric_with_several_numbers_for_a_patient_or_a_picture_of_another_format_is_refused(self) -> None:
        fa.init(MODEL)
        fa.receive()
        with self.assertRaisesRegex(ValueError, r"dice has the shape \(3, 2\)"):
            fa.send(TRAINED, 1, metrics={"dice": np.zeros((3, 2))})
        with self.assertRaisesRegex(ValueError, "PNG"):
            fa.send(TRAINED, 1, pictures={"worst": b"<svg/>"})


class NodeTests(ScriptTest):
    def setUp(self) -> None:
        super().setUp()
        os.environ["FEDACTORS_TRAINER"] = str(self.folder)

    def node(self) -> FakeNode:
        node = FakeNode(self.folder)
        self.addCleanup(node.close)
        return node

    def test_an_optimizer_moves_no_weight_in_a_task_that_only_tests(self) -> None:
        node = self.node()
        weight = torch.nn.Parameter(torch.zeros(1))
        fa.init({"w": weight})
        node.accept()
        optimizer = torch.optim.SGD([weight], 1)
        for task, round, expected in (("a", 1, 1), ("b", 0, 1), ("c", 2, 2)):
            node.give(task, {"w": np.zeros(1)}, round=round)
            fa.receive()
            weight.grad = -torch.ones(1)
            with contextlib.redirect_stderr(io.StringIO()):
                optimizer.step()
            fa.send({"w": weight}, 1)
            self.assertEqual(weight.item(), expected)

    def test_a_script_cannot_test_on_the_table_of_a_training_task(self) -> None:
        node = self.node()
        fa.init(MODEL)
        node.accept()
        node.give("a", FLOATS, round=0)
        task = fa.receive()
        earlier = self.folder / "earlier"
        earlier.mkdir()
        (earlier / "patients.csv").write_text("age")
        (earlier / "patients.csv").read_text()
        with self.assertRaisesRegex(ValueError, "earlier task"):
            fa.send(MODEL, 0, metrics={"dice": [0.5]})
        (task.data / "patients.csv").read_text()
        fa.send(MODEL, 0, metrics={"dice": [0.5]})

    def test_a_task_goes_to_the_script_and_its_result_to_the_node(self) -> None:
        for unix in {_lines.USES_UNIX_SOCKET, False}:
            with self.subTest(unix=unix), mock.patch.object(_lines, "USES_UNIX_SOCKET", unix):
                node = self.node()
                fa.init(MODEL)
                self.assertIsNone(node.accept()["task"])
                folder = node.give("a", {name: tensor + 1 for name, tensor in FLOATS.items()}, np.float64)
                task = fa.receive()
                self.assertEqual((task.job, task.round, task.seed), ("chest", 1, 7))
                self.assertTrue((task.data / "patients.csv").exists())
                self.assertEqual((task.data, task.folder), (self.folder / "data", self.folder / "jobs" / "chest"))
                self.assertEqual(task.settings, {"learning-rate": 0.005})
                self.assertEqual([task.weights[name].dtype for name in MODEL], [np.float32, np.float32, np.int64])
                self.assertEqual([task.weights["scale"], task.weights["batches"]], [3, 5])

                fa.send(TRAINED, patients=3, loss=float("inf"), predictions=[0.5], outcomes=[1])
                result = node.expect("result")
                self.assertEqual(result, {"type": "result", "task": "a", "patients": 3, "loss": None})
                results = self.folder / "results"
                self.assertEqual(result, json.loads((results / "a.json").read_text()))
                weights = safetensors.read(results / "a.safetensors")
                self.assertEqual(list(weights), list(FLOATS))
                self.assertEqual(weights["scale"].dtype, np.float64, "the type that the task had")
                self.assertEqual(safetensors.read(results / "a.predictions.safetensors")["outcomes"], [1])
                self.assertEqual(len(list(results.iterdir())), 3, "no file is left half written")
                self.assertEqual({file.name for file in folder.iterdir()}, {"weights.safetensors"})

                node.say(type="committed", task="a")
                node.give("b", FLOATS, round=2)
                self.assertEqual(fa.receive().weights["batches"], 9, "the integer tensors sent last")
                fa.send(TRAINED, patients=3)
                node.say(type="stop", reason="done")
                self.assertFalse(fa.is_running())
                with self.assertRaises(fa.Stopped):
                    fa.receive()
                self.end_script()
                node.close()
                shutil.rmtree(self.folder / "tasks")
                shutil.rmtree(results)

    def test_a_script_connects_from_a_folder_whose_path_is_too_long_for_a_socket(self) -> None:
        deep = self.folder / ("long" * 50)
        deep.mkdir()
        (self.folder / "short").symlink_to(deep)
        node = FakeNode(self.folder / "short")
        self.addCleanup(node.close)
        os.environ["FEDACTORS_TRAINER"] = str(deep)
        fa.init(MODEL)
        self.assertEqual(node.accept()["type"], "hello")

    def test_steps_reach_the_node(self) -> None:
        node = self.node()
        fa.init(MODEL)
        node.accept()
        node.give("a", FLOATS)
        fa.receive()
        for epoch in range(2):
            for _ in fa.steps(range(4), epoch, epochs=2):
                pass
        message = node.expect("progress")
        while message["done"] != 8:  # the thread reports what it sees
            message = node.expect("progress")
        self.assertEqual((message["task"], message["total"]), ("a", 8))
        self.assertGreater(message["cpu"], 0)

    def test_a_node_that_restarts_gets_the_result_of_its_task(self) -> None:
        first = self.node()
        fa.init(MODEL)
        first.accept()
        first.give("a", FLOATS)
        fa.receive()
        first.close()
        second = self.node()
        self.assertEqual(second.accept()["task"], "a", "the script still works on it")
        second.close()
        fa.send(TRAINED, patients=3)
        done = self.folder / "results" / "a.json"
        self.assertTrue(done.exists(), "while no node is there")
        third = self.node()
        self.assertEqual(third.accept()["task"], "a")
        done.unlink()
        third.close()
        self.assertIsNone(self.node().accept()["task"], "the node has taken the result away")

    def test_a_script_that_restarts_says_that_it_has_no_task(self) -> None:
        node = self.node()
        fa.init(MODEL)
        node.accept()
        node.give("a", FLOATS)
        fa.receive()
        fa.init(MODEL)
        self.assertIsNone(node.accept()["task"])
        node.name("a")
        self.assertEqual(fa.receive().round, 1)

    def test_a_late_result_does_no_harm(self) -> None:
        node = self.node()
        fa.init(MODEL)
        node.accept()
        folder = node.give("a", FLOATS)
        fa.receive()
        shutil.rmtree(folder)
        node.give("b", FLOATS, round=2)
        node.give("c", FLOATS, round=3)
        with self.assertLogs("fedactors", "WARNING"):
            fa.send(TRAINED, patients=3)
        self.assertEqual(node.expect("result")["task"], "a")
        self.assertEqual(list(self.folder.glob("results/*")), [], "nobody would delete it")
        node.say(type="unknown")
        node.name("d", round=4)  # over before it began
        node.give("e", FLOATS, round=5)
        rounds = []
        while not rounds or rounds[-1] != 5:
            rounds.append(fa.receive().round)
            fa.send(TRAINED, patients=3)
        self.assertNotIn(4, rounds)

    def test_a_job_for_another_model_is_refused(self) -> None:
        node = self.node()
        fa.init(MODEL)
        node.accept()
        node.give("a", {"layer.weight": np.zeros((5, 3))})
        with self.assertRaisesRegex(ValueError, "The job's weights differ .* scale is missing"):
            fa.receive()

    def test_ctrl_c_ends_a_script_that_waits(self) -> None:
        node = self.node()
        # A shell lets its background jobs, and so this test's scripts, ignore the signal.
        script = self.start(
            "import fedactors as fa, signal; signal.signal(signal.SIGINT, signal.default_int_handler);"
            "fa.init({'w': 1.0}); print('waits', flush=True); fa.is_running()"
        )
        node.accept()
        self.assertEqual(script.stdout.readline(), b"waits\n")
        script.send_signal(signal.SIGINT)
        _, errors = script.communicate(timeout=LIMIT)
        self.assertIn(b"KeyboardInterrupt", errors)

    def test_a_program_that_lost_its_node_frees_its_gpu(self) -> None:
        script = self.start("import fedactors as fa; fa._node.PATIENCE = 0; fa.init({'w': 1.0}); fa.is_running()")
        _, errors = script.communicate(timeout=LIMIT)
        self.assertEqual(script.returncode, 1)
        self.assertIn(b"This program ends", errors)

    def test_it_also_ends_if_its_folder_is_gone(self) -> None:
        (self.folder / "own").mkdir()
        os.environ.update(FEDACTORS_TRAINER=str(self.folder / "own"))
        script = self.start(
            "import fedactors as fa, os; fa._node.PATIENCE = 1; fa.init({'w': 1.0});"
            "folder = os.environ['FEDACTORS_TRAINER']; os.rename(folder, folder + '-old');"
            "open(folder, 'w').close(); fa.is_running()"
        )
        _, errors = script.communicate(timeout=LIMIT)
        self.assertIn(b"This program ends", errors)

    def start(self, script: str) -> subprocess.Popen:
        environment = {**os.environ, "PYTHONPATH": str(Path(__file__).parents[1])}
        process = self.enterContextOf(
            subprocess.Popen([sys.executable, "-c", script], env=environment, stdout=-1, stderr=-1)
        )
        self.addCleanup(process.kill)  # or a failed test would wait for it
        return process


class FileTests(ScriptTest):
    def test_tensors_come_back_as_they_were(self) -> None:
        tensors = {"a": np.array(3.5), "b": np.zeros((0, 4)), "ü": np.arange(6.0).reshape(2, 3).T}
        for mapped in (True, False):
            safetensors.write("x", tensors, np.float64)
            for name, tensor in safetensors.read("x", mapped).items():
                np.testing.assert_array_equal(tensor, tensors[name])
                tensor += 1  # changes memory, not the file

    def test_half_precision_becomes_single_precision(self) -> None:
        bfloat16 = (np.array([1.5, -2], np.float32).view(np.uint32) >> 16).astype("<u2")
        for kind, values in (("F16", np.array([1.5, -2], "<f2")), ("BF16", bfloat16)):
            self.write_raw(kind, values.tobytes())
            tensor = safetensors.read("x")["w"]
            self.assertEqual((tensor.dtype, *tensor), (np.float32, 1.5, -2))

    def test_faulty_files_are_named(self) -> None:
        self.write_raw("I8", b"ab")
        with self.assertRaisesRegex(ValueError, "x: w has the type I8"):
            safetensors.read("x")
        self.write_raw("F32", b"1234567")
        with self.assertRaisesRegex(ValueError, "x is incomplete: w is cut off"):
            safetensors.read("x")
        for content in (b"", b"12", b"garbage that is no JSON"):
            Path("x").write_bytes(content)
            with self.assertRaisesRegex(ValueError, "x is not a safetensors file"):
                safetensors.read("x")

    @staticmethod
    def write_raw(kind: str, content: bytes) -> None:
        size = 2 * int(kind.lstrip("BFI")) // 8
        header = json.dumps({"w": {"dtype": kind, "shape": [2], "data_offsets": [0, size]}}).encode()
        Path("x").write_bytes(len(header).to_bytes(8, "little") + header + content)

    def test_a_large_model_is_not_copied(self) -> None:
        size = 32_000_000
        model = {f"layer{index}": np.ones(size // 16, np.float32) for index in range(4)}
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        fa.init(model)
        weights = fa.receive().weights
        with contextlib.redirect_stderr(io.StringIO()):
            fa.send(weights, patients=1)
        self.assertLess(tracemalloc.get_traced_memory()[1], size / 8, "half a tensor")


class TorchTests(ScriptTest):
    def test_a_pytorch_model_goes_there_and_back(self) -> None:
        model = torch.nn.Sequential(torch.nn.Linear(3, 2), torch.nn.BatchNorm1d(2))
        fa.init(model.state_dict())
        task = fa.receive()
        model.load_state_dict(fa.torch.to_torch(task.weights))
        with contextlib.redirect_stderr(io.StringIO()):
            fa.send(fa.torch.from_torch(model.state_dict()), 1, torch.tensor(0.5), torch.ones(2, 1), torch.ones(2))

    def test_load_fills_every_weight_although_the_file_has_no_integer_tensors(self) -> None:
        trained, fresh = self.network(), self.network()
        trained(torch.randn(4, 3))

        fa.torch.load(fresh, self.export(trained))

        for name, tensor in trained.state_dict().items():
            self.assertEqual(torch.equal(fresh.state_dict()[name], tensor), tensor.is_floating_point(), name)

    def test_load_refuses_a_missing_an_unknown_and_a_misshapen_tensor(self) -> None:
        files = {
            "1.running_var is missing": {"1.running_var": None},
            "extra is unknown": {"extra": np.zeros(1)},
            "0.bias has the shape": {"0.bias": np.zeros(3)},
        }
        for message, changes in files.items():
            with self.subTest(message), self.assertRaisesRegex(ValueError, message):
                fa.torch.load(self.network(), self.export(self.network(), changes))

    @staticmethod
    def network() -> torch.nn.Module:
        return torch.nn.Sequential(torch.nn.Linear(3, 2), torch.nn.BatchNorm1d(2))

    def export(self, model: torch.nn.Module, changes: dict | None = None) -> Path:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        weights = {**fa.torch.from_torch(model.state_dict()), **(changes or {})}
        floats = {name: array for name, array in weights.items() if array is not None and array.dtype.kind == "f"}
        path = Path(folder.name) / "model.safetensors"
        safetensors.write(path, floats)
        return path

    def test_bfloat16_weights_are_widened(self) -> None:
        array = fa.torch.from_torch({"w": torch.ones(2, dtype=torch.bfloat16, requires_grad=True)})["w"]
        self.assertEqual(array.dtype, np.float32)


if __name__ == "__main__":
    unittest.main()
