"""A hospital's node for tests: the protocol of docs/reference/trainer-protocol.md.

It has no thread, so nothing happens by chance.
"""

from __future__ import annotations

import json
import socket
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np

from fedactors import _lines, safetensors

LIMIT = 60.0  # seconds until a test gives up


class FakeNode:
    """Speaks through its socket."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        if _lines.USES_UNIX_SOCKET:
            (folder / "socket").unlink(missing_ok=True)
            self._listener = socket.create_server(str(folder / "socket"), family=socket.AF_UNIX)
        else:
            self._listener = socket.create_server(("127.0.0.1", 0))
            (folder / "port").write_text(str(self._listener.getsockname()[1]))
        self._listener.settimeout(LIMIT)
        self._line: socket.socket | None = None

    def accept(self) -> dict[str, Any]:
        """Waits for a program, and returns its hello."""
        self._hang_up()
        self._line, _ = self._listener.accept()
        self._line.settimeout(LIMIT)
        self._lines = self._line.makefile("r")
        return self.read()

    def read(self) -> dict[str, Any]:
        line = self._lines.readline()
        assert line, "The program closed the line."
        return json.loads(line)

    def expect(self, kind: str) -> dict[str, Any]:
        """Returns the next message of a kind, and skips others."""
        while True:
            message = self.read()
            if message["type"] == kind:
                return message

    def say(self, **message: Any) -> None:
        self._line.sendall(json.dumps(message).encode() + b"\n")

    def give(self, task: str, weights: Mapping[str, np.ndarray], dtype: Any = np.float32, round: int = 1) -> Path:
        """Gives a task, and returns its folder."""
        folder = self.folder / "tasks" / task
        folder.mkdir(parents=True)
        (self.folder / "data").mkdir(exist_ok=True)
        (self.folder / "data" / "patients.csv").write_text("age,sick,held_out\n50,1,0\n")
        safetensors.write(folder / "weights.safetensors", weights, dtype)
        (self.folder / "results").mkdir(exist_ok=True)
        self.name(task, round)
        return folder

    def name(self, task: str, round: int = 1) -> None:
        """Sends the message that names a task. Its files may be there or not."""
        places = {"folder": f"tasks/{task}", "result": f"results/{task}", "data": "data", "jobFolder": "jobs/chest"}
        self.say(type="task", task=task, job="chest", round=round, seed=7, settings={"learning-rate": 0.005}, **places)

    def close(self) -> None:
        """Ends like a node that was killed: the socket's file stays."""
        self._listener.close()
        self._hang_up()

    def _hang_up(self) -> None:
        if self._line is not None:
            self._lines.close()
            self._line.close()
