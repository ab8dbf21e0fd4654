"""Runs a job from a notebook. This is a thin layer over the command line: it starts ``fedactors`` with ``--json``."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import warnings
from pathlib import Path
from typing import Any, Mapping, Optional, Sequence, Union

PathLike = Union[str, "os.PathLike[str]"]


class JobError(RuntimeError):
    """The command has refused the job, or the job has failed."""

    def __init__(self, exit_code: int, faults: Sequence[Mapping[str, str]]) -> None:
        super().__init__("\n".join(f"{one['code']}: {one['what']} ({one['where']}) {one['fix']}" for one in faults))
        self.exit_code = exit_code
        """2: refused by a rule. 4: bad input. See docs/errors.md."""
        self.faults = faults
        """Each has ``code``, ``what``, ``where`` and ``fix``."""


class JobWarning(UserWarning):
    """A warning of a result. Read it before you publish a figure."""


class Result:
    """The folder of a finished job. A hidden or undefined number is NaN in a table, and None in ``json``."""

    def __init__(self, folder: PathLike) -> None:
        self.folder = Path(folder)
        self.json: dict[str, Any] = json.loads((self.folder / "result.json").read_text(encoding="utf-8"))
        """The content of ``result.json``."""
        for warning in self.json["warnings"]:
            warnings.warn(f"{warning['code']}: {warning['text']}", JobWarning, stacklevel=3)

    @property
    def methods(self) -> str:
        """A paragraph that says what was computed."""
        return " ".join(self.json["methods"])

    @property
    def tables(self) -> dict[str, Any]:
        """A ``pandas.DataFrame`` for the terms, the tests, each table and each kind of curve, by name."""
        import pandas  # type: ignore  # Only this property needs it.

        rows: dict[str, list[dict[str, Any]]] = {key: self.json[key] for key in ("terms", "tests") if key in self.json}
        for table in self.json["tables"]:
            rows[table["name"]] = [dict(zip(table["columns"], row["labels"] + row["values"])) for row in table["rows"]]
        for curve in self.json["curves"]:
            group = {"group": curve["group"]} if "group" in curve else {}
            points = [{**group, **dict(zip(curve["columns"], point))} for point in curve["points"]]
            rows.setdefault(curve["name"], []).extend(points)
        return {name: pandas.DataFrame([_with_nan(row) for row in found]) for name, found in rows.items()}

    def __repr__(self) -> str:
        return f"<Result of {self.json['job']} ({self.json['analysis']}) in {self.folder}>"


def simulate(
    job: PathLike, data: Optional[PathLike] = None, out: Optional[PathLike] = None, settings: Optional[Mapping[str, Any]] = None
) -> Result:
    """Runs a job on simulated hospitals.

    :param job: The job file.
    :param data: The folder of the files that its query names.
    :param out: The folder for the result. Default: ``out/<name of the file>``.
    :param settings: Replaces keys of the job, for example ``{"formula": "died ~ arm", "times": [30, 90]}``.
    :raises JobError: the job was refused, or has failed.
    """
    options = [] if data is None else ["--data", os.fspath(data)]
    for key, value in (settings or {}).items():
        options += ["--set", f"job.{key}={json.dumps(value, ensure_ascii=False)}"]
    return _call(["simulate"], job, out, options)


def run(job: PathLike, study: str, out: Optional[PathLike] = None, identity: Optional[PathLike] = None) -> Result:
    """Runs a job in a federation, and waits for its end. It waits for the hospitals' approval too.

    :param study: The name of the job's study.
    :param identity: The folder with your key. Default: the variable ``FEDACTORS_IDENTITY``.
    :raises JobError: the job was refused, or has failed.
    """
    options = [] if identity is None else ["--identity", os.fspath(identity)]
    return _call(["job", "run"], job, out, ["--study", study, *options])


def _call(command: list[str], job: PathLike, out: Optional[PathLike], options: list[str]) -> Result:
    program = os.environ.get("FEDACTORS_PROGRAM") or shutil.which("fedactors")
    if program is None:
        raise FileNotFoundError("The program fedactors is not on the PATH. Add it, or set FEDACTORS_PROGRAM to its path.")
    folder = Path("out", Path(job).stem) if out is None else Path(out)
    # Progress and notes go to the standard error of this process.
    arguments = [program, *command, os.fspath(job), "--out", os.fspath(folder), *options, "--json"]
    ended = subprocess.run(arguments, stdout=subprocess.PIPE, encoding="utf-8", check=False)
    if ended.returncode != 0:
        raise JobError(ended.returncode, _read_faults(ended.stdout))
    return Result(folder)


def _read_faults(output: str) -> Any:
    try:
        return json.loads(output)["error"]["faults"]
    except (ValueError, KeyError, TypeError):
        return [{"code": "FA-4003", "what": "The command has failed.", "where": "fedactors", "fix": "Read its output."}]


def _with_nan(row: Mapping[str, Any]) -> dict[str, Any]:
    return {key: float("nan") if value is None else value for key, value in row.items()}
