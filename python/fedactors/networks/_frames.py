"""The pipes to a node. A frame has two lengths as 32-bit numbers, a JSON message, and a body."""

from __future__ import annotations

import json
import os
import struct
import sys
from contextlib import suppress
from typing import Any, BinaryIO, Callable

_LENGTHS = struct.Struct("<II")
_F_SETPIPE_SZ = 1031  # the module fcntl has this constant only from Python 3.10


def serve(handle: Callable[[dict[str, Any], bytearray], tuple[dict[str, Any], Any]]) -> None:
    """Answers each request until the node closes the pipe. A reply's body is bytes, or a contiguous array."""
    requests = os.fdopen(os.dup(0), "rb")
    replies = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # nothing that a library prints may reach the node
    _enlarge(replies)
    while lengths := requests.read(_LENGTHS.size):
        message_length, body_length = _LENGTHS.unpack(lengths)
        message = json.loads(requests.read(message_length))
        body = bytearray(body_length)
        if requests.readinto(body) < body_length:
            return
        reply, content = handle(message, body)
        text = json.dumps(reply).encode()
        replies.write(_LENGTHS.pack(len(text), memoryview(content).nbytes) + text)
        replies.write(content)
        replies.flush()


def _enlarge(pipe: BinaryIO) -> None:
    """With the usual 64 KiB, a block of gradients would switch between both processes for almost every row."""
    if sys.platform == "linux":
        import fcntl

        with suppress(OSError):  # the system limits the memory of a user's pipes
            fcntl.fcntl(pipe, _F_SETPIPE_SZ, 1 << 20)
