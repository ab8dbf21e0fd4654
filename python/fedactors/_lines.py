"""Exchanges messages with the node, as docs/reference/trainer-protocol.md describes."""

from __future__ import annotations

import json
import os
import socket
import sys
from pathlib import Path
from typing import Any

Message = dict[str, Any]

TURN = 1.0
"""``receive`` waits at most this long, in seconds."""

USES_UNIX_SOCKET = sys.platform == "linux"
"""On other systems, the node listens on a loopback port."""


class Line:
    """A connection to the node's socket, with one JSON object on each line."""

    def __init__(self, folder: Path) -> None:
        """:raises OSError: the node is not listening.
        :raises ValueError: the node has not finished writing its port number.
        """
        self._socket = socket.socket(socket.AF_UNIX if USES_UNIX_SOCKET else socket.AF_INET)
        self._socket.settimeout(TURN)
        self._begun = b""
        try:
            self._connect(folder)
        except (OSError, ValueError):
            self.close()
            raise

    def _connect(self, folder: Path) -> None:
        if not USES_UNIX_SOCKET:
            self._socket.connect(("127.0.0.1", int((folder / "port").read_text())))
            return
        # A socket's address holds only 107 bytes, but the path through a descriptor is always short.
        descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            self._socket.connect(f"/proc/self/fd/{descriptor}/socket")
        finally:
            os.close(descriptor)

    def send(self, message: Message) -> None:
        self._socket.sendall(json.dumps(message).encode() + b"\n")

    def receive(self) -> list[Message]:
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
