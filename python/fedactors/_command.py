"""Calls the program ``fedactors``. Keys, rules and arithmetic stay there."""

from __future__ import annotations

import datetime
import json
import os
import shutil
import sys
from collections.abc import Mapping, Sequence
from typing import Any, Union

import numpy as np

from . import _bundled, _passphrases, _server
from ._display import escape_controls
from .networks._inputs import Image, Mask

PathLike = Union[str, "os.PathLike[str]"]


class JobError(RuntimeError):
    """The program has refused a call, or a job has failed."""

    def __init__(self, exit_code: int, faults: Sequence[Mapping[str, str]]) -> None:
        super().__init__(exit_code, faults)
        self.exit_code = exit_code
        """2: refused by a rule. 4: bad input. 5: no connection. 6: not verified. See docs/reference/errors.md."""
        self.faults = faults
        """Each has ``code``, ``what``, ``where`` and ``fix``."""
        self.code = faults[0]["code"]
        """The number of the first fault, such as ``FA-1070``."""

    def __str__(self) -> str:
        return escape_controls("\n".join(_describe(fault) for fault in self.faults))


def call(*arguments: str, request: Mapping[str, Any] | None = None, identity: PathLike | None = None) -> Any:
    """Runs a command, shows its progress, and returns its answer. The request is piped, so it reaches no file."""
    text = b"" if request is None else _write_request(request)
    options = [] if identity is None else ["--identity", locate(identity)]
    command = [*arguments, *options, "--json"]
    folder = _passphrases.find_folder(None if identity is None else locate(identity))
    try:
        return _run(command, text, folder)
    except JobError as error:
        typed = _passphrases.ask(folder) if error.code == _passphrases.REFUSED else None
        if typed is None:
            raise
    # A command opens the key before it acts. So it is safe to send again.
    _passphrases.known[folder] = typed
    return _run(command, text, folder)


def unlock(passphrase: str, identity: PathLike | None = None) -> None:
    """Gives the passphrase of your key, for example from a password manager. Otherwise the first call asks for it.

    :param identity: Your folder from ``fedactors join``. Default: the variable ``FEDACTORS_IDENTITY``.
    """
    if not isinstance(passphrase, str):
        raise TypeError("Give the passphrase as a text.")
    _passphrases.known[_passphrases.find_folder(None if identity is None else locate(identity))] = passphrase


# A frame's cells follow the JSON as they are. See NotebookRequest.cs.
def _write_request(request: Mapping[str, Any]) -> bytes:
    cells: list[memoryview] = []

    def simplify(value: Any) -> Any:
        if not isinstance(value, memoryview):
            return _simplify(value)
        cells.append(value)
        return None

    text = json.dumps(request, default=simplify, allow_nan=False).encode()
    return b"".join([text, b"\0", *cells]) if cells else text


def _run(command: Sequence[str], text: bytes, folder: str) -> Any:
    program = _find_program()
    kept = _server.take(program)
    answer = None if kept is None else _ask(kept, command, text, folder, is_kept=True)
    if answer is None:
        answer = _ask(_server.Server(program), command, text, folder, is_kept=False)
    assert answer is not None
    if answer.exit_code != 0:
        raise JobError(answer.exit_code, _read_faults(answer.output))
    return json.loads(answer.output)


def locate(path: PathLike) -> str:
    """Returns an absolute path, which stays right if the notebook changes its folder."""
    return os.path.abspath(os.path.expanduser(path))


def _find_program() -> str:
    chosen = os.environ.get("FEDACTORS_PROGRAM") or _bundled.find_program("fedactors") or "fedactors"
    program = shutil.which(os.path.expanduser(chosen))
    if program is None:
        raise FileNotFoundError("The program fedactors was not found. Put it on the PATH, or set FEDACTORS_PROGRAM.")
    return program


# Returns None if a kept program has died before this call began. Only such a call is safe to send again.
def _ask(
    server: _server.Server,
    command: Sequence[str],
    text: bytes,
    folder: str,
    is_kept: bool,
) -> _server.Answer | None:
    try:
        answer = server.ask(command, text, _passphrases.known.get(folder))
        return None if is_kept and not server.has_begun else answer
    except BaseException:
        print(JobError(1, _read_faults(server.interrupt().output)), file=sys.stderr, flush=True)
        raise
    finally:
        _server.release(server)


def _simplify(value: Any) -> Any:
    if hasattr(value, "_to_reference"):
        return value._to_reference()
    if isinstance(value, os.PathLike):
        return locate(value)
    if isinstance(value, datetime.date):
        return value.strftime("%Y-%m-%d")
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, range) or hasattr(value, "tolist"):  # NumPy and pandas
        return np.asarray(value).tolist()
    if isinstance(value, (Image, Mask)):
        raise TypeError("An Image or a Mask needs a network. Give a torch.nn.Module as the model.")
    raise TypeError(f"A setting cannot be a {type(value).__name__}. Give a text, a number, a list or a dict.")


def _read_faults(output: str) -> Any:
    try:
        return json.loads(output)["error"]["faults"]
    except (ValueError, KeyError, TypeError):
        return [{"code": "FA-4003", "what": "The program has ended early.", "where": "", "fix": "Repeat the call."}]


def _describe(fault: Mapping[str, str]) -> str:
    where = f" ({fault['where']})" if fault["where"] else ""
    return f"{fault['code']}: {fault['what']}{where} {fault['fix']}"
