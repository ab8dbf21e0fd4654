"""The program that a notebook keeps, in Python and in R. Build the solution first: dotnet build -c Release"""

from __future__ import annotations

import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from unittest import mock

import numpy as np
import pandas as pd

sys.path.insert(0, str(Path(__file__).parents[1]))

import fedactors as fa
from fedactors import _command, _server

ROOT = Path(__file__).parents[2]
PROGRAM = ROOT / "src/FedActors.Cli/bin/Release/net10.0/fedactors"
TIMEOUT = 120  # seconds; this finds a hang
DICTIONARY = {"age": {"type": "number", "minimum": 0, "maximum": 120}}

# Each notebook runs the function that a line names, and answers with a line.
IN_PYTHON = """
import multiprocessing, os, signal, sys
import fedactors as fa

def mock(_=None): return len(fa.mock({"age": {"type": "number", "minimum": 0, "maximum": 120}}, 10))
def wait(): fa.datasets()
def change_variable(): os.environ["FEDACTORS_IDENTITY"] = "nobody"
def change_folder(): os.chdir("other")
def read_file(): return "moved" in str(fa._command.call("notebook", "mock", "request.json"))
def work(pipe):
    pipe.send(mock())
    signal.pause()
def fork():
    ours, theirs = multiprocessing.Pipe()
    worker = multiprocessing.get_context("fork").Process(target=work, args=[theirs])
    worker.start()
    assert ours.recv() == 10
    return worker.pid
def map_in_workers():
    with multiprocessing.get_context("fork").Pool(1) as pool:
        return pool.map(mock, [1])[0]

signal.signal(signal.SIGINT, signal.default_int_handler)
for line in sys.stdin:
    try:
        print(globals()[line.strip()](), flush=True)
    except KeyboardInterrupt:
        print("interrupted", flush=True)
    except fa.JobError as error:
        print(error.code, flush=True)
"""

IN_R = """
for (file in dir(Sys.getenv("SOURCES"), full.names = TRUE)) source(file)

mock <- function(...) nrow(fa_mock(list(age = list(type = "number", minimum = 0, maximum = 120)), 10))
wait <- function() fa_datasets()
change_variable <- function() Sys.setenv(FEDACTORS_IDENTITY = "nobody")
change_folder <- function() setwd("other")
read_file <- function() grepl("moved", write_json(call_program(c("notebook", "mock", "request.json"))))
fork <- function() {
  worker <- parallel::mcparallel({
    parallel:::sendMaster(mock())
    Sys.sleep(3600)
  })
  stopifnot(unserialize(parallel:::readChild(worker)) == 10)
  worker$pid
}
map_in_workers <- function() parallel::mclapply(1:2, function(one) if (one == 1) mock() else gc(), mc.cores = 2)[[1]]

input <- file("stdin", "r")
while (length(line <- readLines(input, 1)) > 0) {
  cat(tryCatch(get(line)(), interrupt = function(e) "interrupted", fedactors_error = function(e) e$code), "\\n")
  flush(stdout())
}
"""


def list_programs(parent: int) -> list[int]:
    """Returns the children of a process that are the program."""
    found = []
    for file in Path("/proc").glob("[0-9]*/stat"):
        try:
            name, _, rest = file.read_text().rpartition(") ")
        except OSError:
            continue
        if name.endswith("(fedactors") and rest.split()[1] == str(parent):
            found.append(int(file.parent.name))
    return found


class Notebook:
    def __init__(self, command: list[str], folder: Path, hub: socket.socket) -> None:
        variables = {
            "FEDACTORS_PROGRAM": str(PROGRAM),
            "FEDACTORS_NODE": f"127.0.0.1:{hub.getsockname()[1]}",
            "FEDACTORS_IDENTITY": "",
            "PYTHONPATH": str(ROOT / "python"),
            "SOURCES": str(ROOT / "r/R"),
        }
        self.errors = tempfile.TemporaryFile("w+")  # noqa: SIM115 (it stays open as long as the process runs)
        # A process in the background of a shell ignores Ctrl+C, and so would its children.
        self.process: Any = subprocess.Popen(
            ["env", "--default-signal=INT", *command],
            cwd=folder,
            env={**os.environ, **variables},
            text=True,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self.errors,
        )

    def begin(self, function: str) -> None:
        print(function, file=self.process.stdin, flush=True)

    def read(self) -> str:
        assert select.select([self.process.stdout], [], [], TIMEOUT)[0], "The notebook does not answer."
        return str(self.process.stdout.readline().strip())

    def run(self, function: str) -> str:
        self.begin(function)
        return self.read()

    def read_errors(self) -> str:
        self.errors.seek(0)
        return self.errors.read()

    def find_program(self) -> int:
        (program,) = list_programs(self.process.pid)
        return program

    def close(self) -> None:
        with self.process, self.errors:
            self.process.kill()


class InPython(unittest.TestCase):
    def write_command(self) -> list[str]:
        return [sys.executable, "-c", IN_PYTHON]

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.hub = self.enterContext(socket.create_server(("127.0.0.1", 0)))  # it never answers
        self.hub.settimeout(TIMEOUT)
        self.notebook = self.open_notebook()

    def open_notebook(self) -> Notebook:
        notebook = Notebook(self.write_command(), self.folder, self.hub)
        self.addCleanup(notebook.close)
        self.assertEqual(notebook.run("mock"), "10", notebook.read_errors())
        return notebook

    def hold_call(self) -> None:
        self.notebook.begin("wait")
        self.enterContext(self.hub.accept()[0])

    def watch(self, process: int) -> int:
        handle = os.pidfd_open(process)
        self.addCleanup(os.close, handle)
        return handle

    def assert_ends(self, handle: int) -> None:
        self.assertTrue(select.select([handle], [], [], TIMEOUT)[0], "The program goes on.")

    def test_each_notebook_keeps_its_own_program_and_ends_it(self) -> None:
        program = self.notebook.find_program()
        other = self.open_notebook()
        others = self.watch(other.find_program())

        other.process.stdin.close()

        self.assert_ends(others)
        self.assertEqual(self.notebook.run("mock"), "10")
        self.assertEqual(self.notebook.find_program(), program)
        self.assertEqual(self.notebook.read_errors() + other.read_errors(), "")

    def test_ctrl_c_stops_a_call_and_the_next_call_works(self) -> None:
        self.hold_call()

        self.notebook.process.send_signal(signal.SIGINT)

        self.assertEqual(self.notebook.read(), "interrupted")
        self.assertIn("FA-4006", self.notebook.read_errors())
        self.assertEqual(self.notebook.run("mock"), "10")

    def test_a_program_that_died_between_calls_is_replaced_without_a_word(self) -> None:
        os.kill(self.notebook.find_program(), signal.SIGKILL)

        self.assertEqual(self.notebook.run("mock"), "10")
        self.assertEqual(self.notebook.read_errors(), "")

    def test_a_call_whose_program_dies_fails_and_is_not_repeated(self) -> None:
        self.hold_call()

        os.kill(self.notebook.find_program(), signal.SIGKILL)

        self.assertEqual(self.notebook.read(), "FA-4003")
        self.assertEqual(select.select([self.hub], [], [], 0)[0], [])
        self.assertEqual(self.notebook.run("mock"), "10")

    def test_a_forked_worker_that_ends_leaves_the_program_of_its_parent_alone(self) -> None:
        program = self.notebook.find_program()

        self.assertEqual(self.notebook.run("map_in_workers"), "10")

        self.assertEqual(self.notebook.run("mock"), "10")
        self.assertEqual(self.notebook.find_program(), program)

    def test_a_program_ends_with_its_killed_parent_also_in_a_call_and_although_a_forked_worker_lives(self) -> None:
        parents = self.watch(self.notebook.find_program())
        worker = int(self.notebook.run("fork"))
        try:
            (own,) = list_programs(worker)
            workers = self.watch(own)
            self.hold_call()

            self.notebook.process.kill()

            self.assert_ends(parents)
            self.assertEqual(list_programs(worker), [own])
        finally:
            os.kill(worker, signal.SIGKILL)
        self.assert_ends(workers)

    def test_a_call_has_the_folder_and_the_variables_that_the_notebook_has_now(self) -> None:
        (self.folder / "other").mkdir()
        (self.folder / "other/request.json").write_text('{"dictionary": {"moved": {"type": "boolean"}}}')
        first = self.watch(self.notebook.find_program())

        self.notebook.run("change_folder")
        self.assertEqual(self.notebook.run("read_file").lower(), "true")
        self.notebook.run("change_variable")

        self.assertRegex(self.notebook.run("wait"), "FA-70")  # the identity is missing
        self.assert_ends(first)


class InR(InPython):
    def write_command(self) -> list[str]:
        (self.folder / "notebook.R").write_text(IN_R)
        return ["/usr/bin/Rscript", "notebook.R"]


class StateTests(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.dict(os.environ, FEDACTORS_PROGRAM=str(PROGRAM), FEDACTORS_IDENTITY=""))
        self.addCleanup(_server._stop_idle)
        rows = np.arange(90)
        self.frame = pd.DataFrame({"hospital": rows % 3, "x": rows % 10, "y": rows % 10 + rows % 7 > 7})

    def simulate_afresh(self, frame: pd.DataFrame) -> bytes:
        frame.assign(patient=frame.index).to_csv(self.folder / "rows.csv", index=False)
        _command.call("simulate", str(self.folder / "job.conf"), "--fresh", "--out", str(self.folder / "out"))
        return (self.folder / "out/model.safetensors").read_bytes()

    def test_a_fresh_simulation_sees_no_earlier_one_and_no_file_stays_open(self) -> None:
        (self.folder / "job.conf").write_text("""job {
            name = small, target = y, inputs = [x], training { algorithm = fedavg, rounds = 2 }
            dictionary { x { type = number, minimum = 0, maximum = 10 }, y { type = boolean } }
            data.query = "FROM 'rows.csv'"
        }""")
        first = self.simulate_afresh(self.frame)
        (program,) = list_programs(os.getpid())

        other = self.simulate_afresh(self.frame.assign(y=~self.frame.y))
        shutil.rmtree(self.folder / "out")
        again = self.simulate_afresh(self.frame)

        self.assertNotEqual(other, first)
        self.assertEqual(again, first)
        self.assertEqual(list_programs(os.getpid()), [program])
        files = [os.path.realpath(link) for link in Path(f"/proc/{program}/fd").iterdir()]
        self.assertEqual([file for file in files if file.startswith(str(self.folder))], [])

    def test_a_program_stays_after_a_wrong_formula_but_not_after_a_training_that_has_failed(self) -> None:
        self.assertRaises(fa.JobError, fa.simulation(self.frame, out=self.folder).glm, "y ~ z")
        self.assertEqual(len(list_programs(os.getpid())), 1)

        self.assertRaises(fa.JobError, fa.simulation(self.frame, out=self.folder).train, "z")
        self.assertEqual(list_programs(os.getpid()), [])

    def test_a_program_that_has_grown_large_does_not_stay(self) -> None:
        fa.mock(DICTIONARY, 10)
        server: Any = _server.take(str(PROGRAM))

        answer = server.ask(["--version"], bytes(520 << 20))
        _server.release(server)

        self.assertEqual(answer.exit_code, 0)
        self.assertEqual(list_programs(os.getpid()), [])

    def test_a_thread_does_not_wait_for_the_call_of_another_and_one_program_remains(self) -> None:
        hub = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        hub.settimeout(TIMEOUT)
        os.environ["FEDACTORS_NODE"] = f"127.0.0.1:{hub.getsockname()[1]}"
        with ThreadPoolExecutor(1) as threads:
            waiting = threads.submit(fa.datasets)
            with hub, hub.accept()[0]:
                self.assertEqual(len(fa.mock(DICTIONARY, 10)), 10)

        self.assertIsInstance(waiting.exception(), fa.JobError)
        self.assertEqual(len(list_programs(os.getpid())), 1)
