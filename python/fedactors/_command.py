"""Starts the program ``fedactors``. Keys, rules and arithmetic stay there."""

from __future__ import annotations

import datetime
import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import IO, Any, Mapping, Optional, Sequence, Union

import numpy as np

PathLike = Union[str, "os.PathLike[str]"]


class JobError(RuntimeError):
    """The program has refused a call, or a job has failed."""

    def __init__(self, exit_code: int, faults: Sequence[Mapping[str, str]]) -> None:
        super().__init__(exit_code, faults)
        self.exit_code = exit_code
        """2: refused by a rule. 4: bad input. 5: no connection. 6: not verified. See docs/errors.md."""
        self.faults = faults
        """Each has ``code``, ``what``, ``where`` and ``fix``."""
        self.code = faults[0]["code"]
        """The number of the first fault, such as ``FA-1070``."""

    def __str__(self) -> str:
        return "\n".join(_describe(fault) for fault in self.faults)


def call(*arguments: str, request: Optional[Mapping[str, Any]] = None, identity: Optional[PathLike] = None) -> Any:
    """Runs a command, shows its progress, and returns its answer. The request is piped, so it reaches no file."""
    text = b"" if request is None else json.dumps(request, default=_simplify, allow_nan=False).encode()
    options = [] if identity is None else ["--identity", locate(identity)]
    pipe = subprocess.PIPE
    # In a session of its own, the program gets one signal from here, and no second one from the terminal.
    command = [_find_program(), *arguments, *options, "--json"]
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, start_new_session=True) as program:
        assert program.stdin and program.stdout and program.stderr
        with ThreadPoolExecutor(2) as threads:
            output = threads.submit(program.stdout.read)
            try:
                threads.submit(_send, program.stdin, text)
                for line in program.stderr:
                    print(line.decode(errors="replace").rstrip(), file=sys.stderr, flush=True)
                program.wait()
            except BaseException:
                program.terminate()
                print(JobError(1, _read_faults(output.result())), file=sys.stderr, flush=True)
                raise
    if program.returncode != 0:
        raise JobError(program.returncode, _read_faults(output.result()))
    return json.loads(output.result())


def locate(path: PathLike) -> str:
    """Returns an absolute path, which stays right if the notebook changes its folder."""
    return os.path.abspath(os.path.expanduser(path))


def _find_program() -> str:
    program = shutil.which(os.path.expanduser(os.environ.get("FEDACTORS_PROGRAM") or "fedactors"))
    if program is None:
        raise FileNotFoundError("The program fedactors was not found. Put it on the PATH, or set FEDACTORS_PROGRAM.")
    return program


def _send(pipe: IO[bytes], text: bytes) -> None:
    with suppress(BrokenPipeError), pipe:  # the program's answer says why it has ended early
        pipe.write(text)


def _simplify(value: Any) -> Any:
    if hasattr(value, "_to_job"):
        return value._to_job()
    if isinstance(value, os.PathLike):
        return locate(value)
    if isinstance(value, datetime.date):
        return value.strftime("%Y-%m-%d")
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, range) or hasattr(value, "tolist"):  # NumPy and pandas
        return np.asarray(value).tolist()
    raise TypeError(f"A setting cannot be a {type(value).__name__}. Give a text, a number, a list or a dict.")


def _read_faults(output: bytes) -> Any:
    try:
        return json.loads(output)["error"]["faults"]
    except (ValueError, KeyError, TypeError):
        return [{"code": "FA-4003", "what": "The program has ended early.", "where": "", "fix": "Repeat the call."}]


def _describe(fault: Mapping[str, str]) -> str:
    where = f" ({fault['where']})" if fault["where"] else ""
    return f"{fault['code']}: {fault['what']}{where} {fault['fix']}"
