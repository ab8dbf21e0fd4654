"""Measures the CPU time and the peak memory of processes. It needs Linux."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = os.environ.setdefault("FEDACTORS_PROGRAM", str(ROOT / "artifacts/benchmarks/fedactors"))
sys.path.insert(0, str(ROOT / "python"))

from fedactors._server import Server  # noqa: E402


class Cost(NamedTuple):
    seconds: float
    megabytes: int


def run_cold(*command: str) -> tuple[Cost, str]:
    """Runs a new process to its end, and returns its output too."""
    with tempfile.TemporaryFile("w+") as output:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        cost = _wait(process)
        output.seek(0)
        text = output.read()
    if process.returncode != 0:
        raise RuntimeError(f"{' '.join(command)[:200]} has failed: {text[-1000:]}")
    return cost, text


class WarmProgram(Server):
    """The program that serves a notebook. It starts and compiles its code only once."""

    def __init__(self) -> None:
        super().__init__(PROGRAM)

    def run(self, *arguments: str) -> Cost:
        before = _read(self._process.pid).seconds
        answer = self.ask([*arguments, "--json"], b"")
        if answer.exit_code != 0:
            raise RuntimeError(f"{' '.join(arguments)} has failed: {answer.output}")
        # After a large job, the program ends to give its memory back.
        after = _read(self._process.pid) if self.stays else _wait(self._process)
        return Cost(after.seconds - before, after.megabytes)

    def close(self) -> None:
        self.stop()


def run_marked(*command: str) -> list[Cost]:
    """Runs a script that prints the line "mark" and then waits for a line. Each cost lies between two marks, and
    includes the programs that the script has started."""
    marks = []
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdin and process.stdout
        for line in process.stdout:
            if line.strip() == "mark":
                marks.append(_read_family(process.pid))
                print(file=process.stdin, flush=True)
    if process.returncode != 0:
        raise RuntimeError(f"{command[0]} has failed.")
    return [Cost(after.seconds - before.seconds, after.megabytes) for before, after in zip(marks, marks[1:])]


def _wait(process: subprocess.Popen[bytes]) -> Cost:
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss // 1024)


def _read_family(pid: int) -> Cost:
    lists = Path(f"/proc/{pid}/task").glob("*/children")
    costs = [_read(pid), *(_read_family(int(child)) for own in lists for child in own.read_text().split())]
    return Cost(sum(cost.seconds for cost in costs), sum(cost.megabytes for cost in costs))


# The time includes the children that have ended. A process that has ended itself shows no memory.
def _read(pid: int) -> Cost:
    ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
    peak = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
    return Cost(sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), int(peak[1]) // 1024 if peak else 0)
