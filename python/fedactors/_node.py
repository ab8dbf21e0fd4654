from __future__ import annotations

import base64
import json
import logging
import os
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Callable

import numpy as np

from . import _lines, safetensors
from ._lines import Line, Message
from ._task import Result, Task
from ._version import VERSION

BEAT = 10.0
"""Seconds between two messages that only say that the program is alive."""

PATIENCE = 600.0
"""A script ends itself after so many seconds without a node, so that it frees its GPU."""

_log = logging.getLogger("fedactors")


class Node:
    """The hospital's node, as its training program sees it.

    A thread keeps the line to the node while the script trains. Files carry tasks and results. So nothing is lost when
    the line breaks: after the next ``hello``, the node looks for the result's file.
    """

    def __init__(self, folder: Path) -> None:
        if not folder.is_dir():
            raise FileNotFoundError(f"FEDACTORS_TRAINER = {folder}: there is no such folder.")
        self._folder = folder
        self._number_type: Any = np.float32

        self._changed = threading.Condition()  # guards the next four fields
        self._next: Message | None = None  # the newest task that the script has not begun
        self._is_stopped = False
        self._task: Message | None = None  # the last task that the script began
        self._is_open = False  # whether that task has no result yet

        self._steps: tuple[int | None, int | None] = (None, None)
        self._reported_steps: tuple[int | None, int | None] = (None, None)
        self._reported = -BEAT

        self._line: Line | None = None
        self._speaking = threading.Lock()  # two threads speak on the line
        self._closed = threading.Event()
        self._thread = threading.Thread(target=self._keep_line, name="fedactors", daemon=True)
        self._thread.start()

    def next(self) -> Task | None:
        """Waits for a task. Returns None if the node has no further one."""
        while True:
            with self._changed:
                while self._next is None and not self._is_stopped:
                    self._changed.wait(1)  # on Windows, Ctrl+C works only between two waits
                if self._next is None or self._is_stopped:
                    return None
                task = self._task = self._next
                self._next, self._is_open, self._steps = None, True, (None, None)
            folder = self._folder / task["folder"]
            try:
                # Windows cannot delete a mapped file.
                weights = safetensors.read(folder / "weights.safetensors", mapped=os.name != "nt")
            except FileNotFoundError:
                _log.warning("Round %s ended before the script began it. Waiting for the next task.", task["round"])
                self._is_open = False
                continue
            self._number_type = next(iter(weights.values())).dtype
            return Task(
                weights,
                data=self._folder / task["data"],
                round=task["round"],
                seed=task["seed"],
                job=task["job"],
                settings=task["settings"],
                folder=self._folder / task["jobFolder"],
                classes=tuple(task.get("classes", ())),
                wants_pictures=task.get("show", False),
            )

    def progress(self, done: int, total: int | None) -> None:
        """The thread tells the node, at most once a second."""
        self._steps = (done, total)

    def finish(self, result: Result) -> None:
        """Answers a task with trained weights, or with a test."""

        def write(task: Message) -> Message:
            safetensors.write(self._result(task, ".safetensors"), result.weights, self._number_type)
            if result.predictions is not None and result.outcomes is not None:
                tested = {"predictions": result.predictions, "outcomes": result.outcomes}
                safetensors.write(self._result(task, ".predictions.safetensors"), tested, np.float64)
            if result.metrics:
                safetensors.write(self._result(task, ".metrics.safetensors"), result.metrics, np.float64)
            if task.get("show"):
                with safetensors.replaced(self._result(task, ".images.json")) as file:
                    file.write(_encode_pictures(result.pictures))
            return {"patients": result.patients, "loss": result.loss}

        self._deliver(write)

    def _deliver(self, write: Callable[[Message], Message]) -> None:
        """Puts the result in its place, then tells the node."""
        assert self._task is not None
        task = self._task
        message = {"type": "result", "task": task["task"]}
        try:
            (self._folder / task["folder"]).stat()  # the node deletes it when the round is over
            message.update(write(task))
            with safetensors.replaced(self._result(task, ".json")) as file:
                file.write(json.dumps(message).encode())
        except FileNotFoundError:
            if (self._folder / task["folder"]).exists():
                raise
            _log.warning("Round %s ended before the script did. Its result is not needed.", task["round"])
        self._is_open = False
        # If this fails, the thread will notice, and say hello to the next node. That finds the result's file.
        with suppress(OSError):
            self._say(message)

    def close(self) -> None:
        """Ends the line. The node keeps the task."""
        self._closed.set()
        self._thread.join()

    def _keep_line(self) -> None:
        seen = time.monotonic()
        while not self._closed.is_set():
            try:
                line = self._line or self._greet()
                self._report()
                for message in line.receive():
                    self._take(message)
                seen = time.monotonic()
            except (OSError, ValueError):  # also if the trainer's folder has been deleted
                self._hang_up()
                self._closed.wait(_lines.TURN)
                if time.monotonic() - seen > PATIENCE:
                    _log.error("The hospital's node has been away for %.0f s. This program ends.", PATIENCE)
                    os._exit(1)
        self._hang_up()

    def _greet(self) -> Line:
        line = Line(self._folder)
        with self._speaking:  # hello is the first message on each line
            self._line = line
            line.send(self._hello())
        return line

    def _hang_up(self) -> None:
        with self._speaking:
            if self._line is not None:
                self._line.close()
            self._line = None

    def _hello(self) -> Message:
        task = self._task["task"] if self._task is not None and self._is_in_hand(self._task) else None
        return {"type": "hello", "version": 1, "task": task, "module": f"fedactors-python {VERSION}"}

    def _is_in_hand(self, task: Message) -> bool:
        """Whether the script works on a task, or its result waits for the node."""
        return self._is_open or self._result(task, ".json").exists()

    def _result(self, task: Message, ending: str) -> Path:
        return self._folder / (task["result"] + ending)

    def _report(self) -> None:
        pause = BEAT if self._steps == self._reported_steps else _lines.TURN
        if self._task is None or not self._is_open:
            return
        if time.monotonic() - self._reported < pause:
            return
        self._reported, self._reported_steps = time.monotonic(), self._steps
        done, total = self._reported_steps
        cpu = round(sum(os.times()[:4]), 2)  # of this process and of its children that have ended
        self._say({"type": "progress", "task": self._task["task"], "done": done, "total": total, "cpu": cpu})

    def _take(self, message: Message) -> None:
        with self._changed:
            if message["type"] == "stop":
                self._is_stopped = True
            elif message["type"] == "task":
                known = self._task
                if known is None or known["task"] != message["task"] or not self._is_in_hand(known):
                    self._next = message
            self._changed.notify_all()

    def _say(self, message: Message) -> None:
        with self._speaking:
            if self._line is not None:
                self._line.send(message)


def _encode_pictures(pictures: Mapping[str, bytes]) -> bytes:
    entries = [{"caption": caption, "image": base64.b64encode(png).decode()} for caption, png in pictures.items()]
    return json.dumps(entries).encode()
