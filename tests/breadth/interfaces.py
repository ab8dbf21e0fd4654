"""The commands and the packages that Breadth times. Each starts a new process."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import patients
from cases import CASES
from costs import PROGRAM, ROOT, Cost, read_family, run_cold, run_marked
from federation import time_federation
from runs import Row, time_r, write_job

COLUMNS = 8
TWO_TERMS = "glm(died ~ x0 + x1, binomial, d)"

IN_PYTHON = """
import sys, pandas, fedactors as fa
frame = pandas.read_csv(sys.argv[1])
input("mark\\n")
study = fa.simulation(frame, hospital="hospital")
for term in ("x1", "x2"):
    study.glm(f"died ~ x0 + {term}", family="binomial")
    input("mark\\n")
"""

IN_R = """
library(fedactors, lib.loc = "r-library")
frame <- read.csv(commandArgs(TRUE))
parent <- file("stdin", "r")
mark <- function() { cat("mark\\n"); flush(stdout()); invisible(readLines(parent, 1)) }
mark()
# In the default folder, R would find the results of Python.
study <- fa_simulation(frame, hospital = "hospital", out = "out-of-r")
for (formula in c(died ~ x0 + x1, died ~ x0 + x2)) { fa_glm(formula, family = binomial, study = study); mark() }
"""


def time_commands(seed: int) -> Iterator[Row]:
    case = CASES["logistic"]
    for size in case.list_sizes():
        table = patients.write(seed, *size)
        fit = time_r(case.in_r, seed, *size)
        commands = {
            "simulate": (write_job(case, seed, *size), fit),
            "predict": (["predict", "result", "--data", table, "--out", "risks.csv", "--force"], None),
            "adapt": (["adapt", "result", "--data", table, "--out", f"adapted-{size[0]}"], None),
            "privacy plan": (["privacy", "plan", "job.conf", "--set", "job.privacy.epsilon=3"], None),
            "data describe": (["data", "describe", table], time_r("summary(d)", seed, *size)),
            "data mock": (["data", "mock", "mock.conf", "--patients", str(size[0]), "--out", f"mock-{table}"], None),
            "rehearse": (["rehearse", "job.conf", "--out", f"rehearsal-{size[0]}"], fit),
        }
        Path("mock.conf").write_text(patients.DICTIONARY.replace('*"', '0"'))
        for name, (arguments, in_r) in commands.items():
            yield Row(f"fedactors {name}", size, run_cold(PROGRAM, *arguments)[0], in_r)


def time_demo(_seed: int) -> Iterator[Row]:
    before = read_family()
    with subprocess.Popen([PROGRAM, "demo"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as demo:
        is_ready = any("Ctrl+C" in line for line in demo.stdout or ())
        cost = read_family().since(before)
        demo.terminate()
        demo.communicate()
    if not is_ready:
        raise RuntimeError("The demo has not started.")
    yield Row("fedactors demo, until it is ready", "once", cost)


def time_networks(seed: int) -> Iterator[Row]:
    python = os.environ.setdefault("FEDACTORS_PYTHON", str(ROOT / "artifacts/torch/bin/python3"))
    script = [python, "-B", str(Path(__file__).with_name("network.py"))]
    for images in (300, 3_000):
        folder = f"images-{images}"
        run_cold(*script, "write", folder, str(seed), str(images))
        pooled = run_cold(*script, "train", folder)[0].seconds
        simulate = [PROGRAM, "simulate", f"{folder}/job.conf", "--fresh", "--no-comparison"]
        for name, more in {"network": [], "private-network": ["--set", "job.privacy.epsilon=3"]}.items():
            yield Row(name, f"{images:,} images", run_cold(*simulate, *more)[0], pooled)


def time_python(seed: int) -> Iterator[Row]:
    return _time_frames("Python", seed, sys.executable, "-B", "-c", IN_PYTHON)


def time_r_package(seed: int) -> Iterator[Row]:
    Path("r-library").mkdir(exist_ok=True)
    run_cold("R", "CMD", "INSTALL", "--library=r-library", str(ROOT / "r"))
    Path("frames.R").write_text(IN_R)
    return _time_frames("R", seed, "Rscript", "frames.R")


def time_csharp(seed: int) -> Iterator[Row]:
    benchmarks = str(Path(PROGRAM).with_name("FedActors.Benchmarks"))
    for rows in (100_000, 1_000_000):
        whole, output = run_cold(benchmarks, "library", "--rows", str(rows), "--seed", str(seed), "--json")
        for call in ("first", "second"):
            cost = Cost(json.loads(output)[f"{call}CpuSeconds"], whole.megabytes)
            yield Row(f"C#, {call} training", (rows, 20), cost, None)


def _time_frames(language: str, seed: int, *command: str) -> Iterator[Row]:
    for rows in (100_000, 1_000_000):
        in_r = time_r(TWO_TERMS, seed, rows, COLUMNS, is_read=True)
        costs = run_marked(*command, patients.write(seed, rows, COLUMNS))
        for call, cost in zip(("first", "second"), costs):
            yield Row(f"{language}, {call} call", (rows, COLUMNS), cost, in_r)


INTERFACES = {
    "networks": time_networks,
    "commands": time_commands,
    "demo": time_demo,
    "federation": time_federation,
    "python": time_python,
    "r": time_r_package,
    "csharp": time_csharp,
}
