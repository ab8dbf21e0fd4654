"""The notebook of the benchmark "notebook". Each input line asks for one fit, and gets one line as its answer."""

import glob
import json
import os
import sys
import warnings
from pathlib import Path

import fedactors as fa


def list_programs():
    files = glob.glob("/proc/self/task/*/children")
    return [int(pid) for file in files for pid in open(file).read().split()]


def measure_programs():
    """The processor time in seconds of all programs that the package has started, also of those that have ended."""
    ended = os.times().children_user + os.times().children_system
    ticks = [Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15] for pid in list_programs()]
    return ended + sum(int(count) for counts in ticks for count in counts) / os.sysconf("SC_CLK_TCK")


warnings.simplefilter("ignore", fa.JobWarning)  # so much noise hides the coefficients
for line in sys.stdin:
    call = json.loads(line)
    noise = {"privacy": {"mode": "patient-distributed", "epsilon": 0.1, "delta": 1e-7}} if call["HasNoise"] else {}
    study = fa.study(call["Study"], call["Identity"], out="results")
    study.glm("died ~ arm + age + sex", "binomial", name=call["Name"], **noise)
    print(json.dumps({"CpuSeconds": measure_programs(), "Programs": list_programs()}), flush=True)
