"""Two ways to exchange messages with the node. docs/research/scripts.md describes them."""

from __future__ import annotations

import json
import secrets
import socket
import time
from contextlib import suppress
from pathlib import Path
from typing import Any, Dict, List, Optional, Union

from .safetensors import replaced

Message = Dict[str, Any]

TURN = 1.0
"""``receive`` waits at most this long, in seconds."""


class SocketLine:
    """The node's Unix socket: one JSON object a line."""

    is_read = True  # a node that does not read any more closes the line

    def __init__(self, folder: Path) -> None:
        """:raises OSError: nobody listens there, or the system has no Unix sockets."""
        if not hasattr(socket, "AF_UNIX"):
            raise OSError("This system has no Unix sockets.")
        self._socket = socket.socket(socket.AF_UNIX)
        self._socket.settimeout(TURN)
        self._begun = b""
        try:
            self._socket.connect(str(folder / "socket"))
        except OSError:
            self.close()
            raise

    def send(self, message: Message) -> None:
        self._socket.sendall(json.dumps(message).encode() + b"\n")

    def receive(self) -> List[Message]:
        try:
            received = self._socket.recv(65536)
        except socket.timeout:
            return []
        if not received:
            raise ConnectionResetError("The node closed the line.")
        *lines, self._begun = (self._begun + received).split(b"\n")
        return [json.loads(line) for line in lines]

    def close(self) -> None:
        self._socket.close()


class FileLine:
    """One file a message: for a system without Unix sockets, or a path that is too long for one."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder / "lines"
        self._session = secrets.token_hex(8)
        self._last: Optional[Path] = None
        self._sent = 0
        self._pause = 0.02

    @property
    def is_read(self) -> bool:
        """Whether the node has read the last message, if there is one. It deletes what it has read."""
        return self._last is None or not self._last.exists()

    def send(self, message: Message) -> None:
        self._sent += 1
        self._last = self._folder / f"{self._session}.to-node.{self._sent}.json"
        self._folder.mkdir(exist_ok=True)
        with replaced(self._last) as file:
            file.write(json.dumps(message).encode())
        self._pause = 0.02

    def receive(self) -> List[Message]:
        end = time.monotonic() + TURN
        while time.monotonic() < end:
            files = sorted(
                self._folder.glob(f"{self._session}.to-program.*.json"), key=lambda file: int(file.name.split(".")[2])
            )
            messages = [json.loads(file.read_bytes()) for file in files]
            for file in files:
                file.unlink()
            if messages:
                self._pause = 0.02
                return messages
            time.sleep(self._pause)
            self._pause = min(1.2 * self._pause, 0.25)
        return []

    def close(self) -> None:
        """Takes unread messages back."""
        for file in self._folder.glob(f"{self._session}.*"):
            with suppress(OSError):  # the node may have read and deleted it just now
                file.unlink()
        self._last = None


Line = Union[SocketLine, FileLine]
