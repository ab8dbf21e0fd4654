"""What all measurements share: the job's file, R's time, and a row of the table."""

from __future__ import annotations

import functools
from pathlib import Path
from typing import NamedTuple

import patients
from cases import Case, fill
from costs import Cost, run_cold

WARM_UP_ROWS = 1_000


class Row(NamedTuple):
    name: str
    size: tuple[int, int] | str
    """Rows and columns, or a description."""
    cost: Cost
    in_r: float | None = None
    """For a network, the time in PyTorch."""

    @property
    def ratio(self) -> float:
        return self.cost.seconds / self.in_r if self.in_r else 0

    def __str__(self) -> str:
        against = f"{self.in_r:.2f} | {self.ratio:.2f}" if self.in_r else " | "
        size = self.size if isinstance(self.size, str) else f"{self.size[0]:,} x {self.size[1]}"
        return f"| {self.name} | {size} | {self.cost.seconds:.2f} | {self.cost.megabytes} | {against} |"


def write_job(case: Case, seed: int, rows: int, columns: int) -> list[str]:
    """Returns the arguments that simulate the job."""
    table = patients.write(seed, rows, columns)
    keys = f"{fill(case.keys, columns)}\ndictionary = dictionary.conf\ndata.query = \"FROM '{table}'\""
    Path("job.conf").write_text(f"job {{\nname = breadth\n{keys}\n}}")
    return ["simulate", "job.conf", "--out", "result", "--fresh", "--force", "--no-comparison"]


def time_r(work: str, seed: int, rows: int, columns: int, *, is_read: bool = False) -> float:
    """The time includes reading the file, unless the table `is_read` already."""
    script = f"""
        suppressMessages({{ library(survival); library(splines) }})
        time <- function(file) {{
          reading <- system.time(d <- read.csv(file, stringsAsFactors = TRUE))
          sum(({int(not is_read)} * reading + system.time(suppressWarnings({{ {fill(work, columns)} }})))[1:2])
        }}
        invisible(time('{patients.write(seed, WARM_UP_ROWS, columns)}'))
        cat('\\n', time('{patients.write(seed, rows, columns)}'))"""
    return _run_r(script)


# Several cases share their work in R.
@functools.cache
def _run_r(script: str) -> float:
    Path("pooled.R").write_text(script)
    return float(run_cold("Rscript", "pooled.R")[1].split()[-1])
