"""Measures the CPU time and the peak memory of processes. It needs Linux."""

from __future__ import annotations

import contextlib
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = os.environ.setdefault("FEDACTORS_PROGRAM", str(ROOT / "artifacts/benchmarks/fedactors"))
os.environ["BREADTH_FAMILY"] = str(os.getpid())
os.environ["PYTHONPATH"] = str(ROOT / "python")
sys.path.insert(0, str(ROOT / "python"))

from fedactors._server import Server  # noqa: E402

_PARENT = """
import os, sys
_, status, usage = os.wait4(os.posix_spawnp(sys.argv[1], sys.argv[1:], os.environ), 0)
print("\\n", usage.ru_utime + usage.ru_stime, usage.ru_maxrss, file=sys.stderr)
sys.exit(os.waitstatus_to_exitcode(status))
"""


class Cost(NamedTuple):
    seconds: float
    megabytes: int

    def since(self, before: Cost) -> Cost:
        return Cost(self.seconds - before.seconds, self.megabytes)


def run_cold(*command: str) -> tuple[Cost, str]:
    """Runs a new process to its end, and returns its output too."""
    # A process inherits the peak memory of its parent. So a small parent starts it.
    done = subprocess.run(
        [sys.executable, "-S", "-c", _PARENT, *command], stdin=subprocess.DEVNULL, capture_output=True
    )
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)[:200]} has failed: {(done.stdout + done.stderr).decode()[-1000:]}")
    seconds, kilobytes = done.stderr.split()[-2:]
    return Cost(float(seconds), int(kilobytes) // 1024), done.stdout.decode()


class WarmProgram(Server):
    """The program that serves a notebook. It starts and compiles its code only once."""

    def __init__(self) -> None:
        super().__init__(PROGRAM)

    def run(self, *arguments: str) -> Cost:
        before = read_process(self._process.pid)
        answer = self.ask([*arguments, "--json"], b"")
        if answer.exit_code != 0:
            raise RuntimeError(f"{' '.join(arguments)} has failed: {answer.output}")
        # After a large job, the program ends to give its memory back.
        after = read_process(self._process.pid) if self.stays else _wait(self._process)
        return after.since(before)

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
                marks.append(read_family())
                print(file=process.stdin, flush=True)
    if process.returncode != 0:
        raise RuntimeError(f"{command[0]} has failed.")
    return [after.since(before) for before, after in zip(marks, marks[1:])]


def _wait(process: subprocess.Popen[bytes]) -> Cost:
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return Cost(usage.ru_utime + usage.ru_stime, usage.ru_maxrss // 1024)


def read_family() -> Cost:
    """The cost so far of all running programs that this script has started, directly or not."""
    # A package may detach its program, which then is no child. But it keeps the environment.
    costs = []
    for path in Path("/proc").glob("[0-9]*/environ"):
        with contextlib.suppress(OSError):
            if f"BREADTH_FAMILY={os.getpid()}\0".encode() in path.read_bytes():
                costs.append(read_process(int(path.parent.name)))
    return Cost(sum(cost.seconds for cost in costs), sum(cost.megabytes for cost in costs))


def read_process(pid: int) -> Cost:
    """The time includes the children that have ended. A process that has ended itself shows no memory."""
    ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
    peak = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
    return Cost(sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), int(peak[1]) // 1024 if peak else 0)
