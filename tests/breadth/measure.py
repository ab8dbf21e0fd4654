"""Times each analysis, command and interface against R on the pooled table: dotnet cake --target=Breadth

Arguments name the cases, and default to all. Times are CPU seconds of one run. An analysis is simulated in a warm
process, which has run the same job on fewer patients. R's time includes reading the file, but not starting R.
A network's time in PyTorch includes starting it, as ours does.
"""

from __future__ import annotations

import argparse
import contextlib
import io
import os
import random
import statistics
import tempfile
from collections.abc import Iterator

from cases import CASES
from costs import WarmProgram
from interfaces import INTERFACES
from runs import WARM_UP_ROWS, Row, time_r, write_job

HEADER = "| work | size | CPU seconds | peak MB | in R or PyTorch | ratio |\n|---|--:|--:|--:|--:|--:|"


def time_analysis(name: str, seed: int) -> Iterator[Row]:
    case = CASES[name]
    with contextlib.closing(WarmProgram()) as program:
        for rows, columns in [(WARM_UP_ROWS, case.columns), *case.list_sizes()]:
            with contextlib.redirect_stderr(io.StringIO()):
                cost = program.run(*write_job(case, seed, rows, columns))
            if rows != WARM_UP_ROWS:
                in_r = time_r(case.in_r, seed, rows, columns) if rows <= case.most_rows_in_r else None
                yield Row(name, (rows, columns), cost, in_r)


def summarise(pairs: list[list[Row]]) -> None:
    """Each pair is an analysis at its usual and at its large size."""
    compared = sorted((large for _, large in pairs if large.in_r), key=lambda row: -row.ratio)
    print("\nThe worst analyses at the large size\n", HEADER, *compared[:5], sep="\n")
    if compared:
        print(f"\nGeometric mean of their ratios: {statistics.geometric_mean(row.ratio for row in compared):.2f}")
    longer = [(usual, large) for usual, large in pairs if not CASES[usual.name].widens]
    for index, unit in enumerate(("time", "memory") if longer else ()):
        growth, name = max((large.cost[index] / usual.cost[index], large.name) for usual, large in longer)
        print(f"Ten times the patients took at most {growth:.1f} times the {unit} ({name}).")


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("names", nargs="*", default=[*CASES, *INTERFACES])
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    options = parser.parse_args()
    print(f"Seed {options.seed}\n\n{HEADER}", flush=True)
    pairs = []
    with tempfile.TemporaryDirectory(prefix="fedactors-breadth-") as folder:
        os.chdir(folder)
        for name in options.names:
            rows = []
            for row in time_analysis(name, options.seed) if name in CASES else INTERFACES[name](options.seed):
                print(row, flush=True)
                rows.append(row)
            if name in CASES:
                pairs.append(rows)
    if pairs:
        summarise(pairs)


if __name__ == "__main__":
    main()
