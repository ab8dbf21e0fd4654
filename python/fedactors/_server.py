"""Keeps the program ``fedactors notebook serve`` between calls. NotebookServer.cs describes its messages."""

from __future__ import annotations

import atexit
import io
import json
import os
import shutil
import subprocess
import sys
import threading
import warnings
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, NamedTuple, cast

_MARK = b"\x1e"
_SECONDS_TO_END = 10  # the program gives a call five seconds to stop


class Answer(NamedTuple):
    """The end of a call. The output is empty if the program has ended without an answer."""

    exit_code: int
    output: str


class Server:
    """One running program. It serves one call at a time."""

    def __init__(self, program: str) -> None:
        self.settings = _read_settings(program)
        self.has_begun = False
        """Whether the last call may have acted."""
        self.stays = False
        """Whether the program waits for another call."""
        # In a session of its own, the program gets one signal from here, and no second one from the terminal.
        # The input has no buffer, because a forked worker would send its copy of the buffer too.
        self._process = subprocess.Popen(
            [program, "notebook", "serve"],
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
            env=_make_environment(),
        )
        self._input: Any = self._process.stdin
        self._output = io.BufferedReader(cast(io.RawIOBase, self._process.stdout))

    def ask(self, arguments: Sequence[str], request: bytes, passphrase: str | None = None) -> Answer:
        """Sends a call, shows its progress, and waits for its end."""
        self.has_begun = False
        self.stays = False
        header = {"arguments": arguments, "folder": _find_folder(), "length": len(request), "passphrase": passphrase}
        with suppress(OSError):  # the program's output says why it has ended early
            self._send(json.dumps(header).encode() + b"\n")
            self._send(request)
        return self._receive()

    def interrupt(self) -> Answer:
        """Ends the call and the program. The answer says what goes on at the hub."""
        self._process.terminate()
        deadline = threading.Timer(_SECONDS_TO_END, self._process.kill)  # for a program that hangs
        deadline.daemon = True
        deadline.start()
        try:
            return self._receive()
        finally:
            deadline.cancel()
            self.stays = False

    def stop(self) -> None:
        """Ends the program, and waits for that."""
        self._process.terminate()
        self._input.close()
        try:
            self._process.wait(_SECONDS_TO_END)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        self._output.close()

    def disown(self) -> None:
        """Closes a forked worker's copies of the pipes. The program goes on for the parent."""
        self._input.close()
        self._output.close()
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", ResourceWarning)
            del self._process

    def _send(self, data: bytes) -> None:
        left = memoryview(data)
        while left:
            left = left[self._input.write(left) :]

    def _receive(self) -> Answer:
        for line in self._output:
            if not line.startswith(_MARK):
                if line.strip():
                    _show(line.decode(errors="replace"))
                continue
            if not line.endswith(b"\n"):
                break
            message = json.loads(line[1:])
            if message["kind"] == "begun":
                self.has_begun = True
            elif message["kind"] == "progress":
                _show(message["text"])
            else:
                self.stays = message["stays"]
                return Answer(message["exitCode"], message["output"])
        return Answer(self._process.wait() or 1, "")


# A running call owns its program. So a call of another thread starts its own, and does not wait.
_idle: Server | None = None
_lock = threading.Lock()


def take(program: str) -> Server | None:
    """Returns the waiting program, if a new one would start with the same settings."""
    server = _exchange(None)
    if server is not None and server.settings != _read_settings(program):
        server.stop()
        return None
    return server


def release(server: Server) -> None:
    """Keeps a program for the next call, or ends it. At most one program waits."""
    spare = _exchange(server) if server.stays else server
    if spare is not None:
        spare.stop()


def _exchange(server: Server | None) -> Server | None:
    global _idle
    with _lock:
        earlier = _idle
        _idle = server
    return earlier


# A program inherits these once, at its start.
def _make_environment() -> dict[str, str]:
    # A program that was built from source looks for .NET only in DOTNET_ROOT and the system's default folder.
    environment = dict(os.environ)
    dotnet = shutil.which("dotnet")
    if dotnet is not None:
        root = os.path.dirname(os.path.realpath(dotnet))
        if os.path.isdir(os.path.join(root, "host", "fxr")):
            environment.setdefault("DOTNET_ROOT", root)
    # This program serves many calls, so it pays to optimise its code at once.
    environment.setdefault("DOTNET_TC_CallCountingDelayMs", "0")
    if sys.executable:
        environment["FEDACTORS_PYTHON"] = sys.executable
    return environment


def _read_settings(program: str) -> Any:
    with _lock:
        mask = os.umask(0o077)
        os.umask(mask)
    return os.path.realpath(program), os.stat(program).st_mtime_ns, dict(os.environ), mask


def _find_folder() -> str | None:
    try:
        return os.getcwd()
    except FileNotFoundError:
        return None


def _show(line: str) -> None:
    print(line.rstrip(), file=sys.stderr, flush=True)


@atexit.register
def _stop_idle() -> None:
    server = _exchange(None)
    if server is not None:
        server.stop()


def _disown_idle() -> None:
    global _lock
    _lock = threading.Lock()  # another thread may have held it
    server = _exchange(None)
    if server is not None:
        server.disown()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_disown_idle)
