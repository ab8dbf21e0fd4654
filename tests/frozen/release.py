"""Runs the programs of a built checkout in one folder."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import time
from pathlib import Path
from typing import Any, Callable

# The tests know this passphrase. It protects only the throwaway keys of a frozen federation.
PASSPHRASE = "frozen federation"
TIMEOUT_SECONDS = 180


class Release:
    """The command line and the nodes of one version of FedActors."""

    def __init__(self, checkout: Path, folder: Path, python: Path) -> None:
        self.folder = folder
        self._checkout = checkout
        self._python = python
        self._nodes: dict[str, subprocess.Popen[bytes]] = {}

    def run(self, command: str) -> str:
        """Runs a command whose words are separated by spaces, and returns its output."""
        return self._execute([self._locate("Cli", "fedactors"), *command.split()])

    def ask(self, command: str) -> Any:
        return json.loads(self.run(f"{command} --json"))

    def run_python(self, code: str) -> None:
        """Runs Python with this version's package."""
        self._execute([self._python, "-B", "-c", code])

    def retry(self, command: str) -> None:
        """Repeats a command that fails until a node has started or has received a study."""
        self.wait_until(lambda: self._succeeds(command), command, pause=0.5)

    def wait_until(self, condition: Callable[[], bool], description: str, pause: float) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not condition():
            for name, node in self._nodes.items():
                if node.poll() is not None:
                    raise RuntimeError(f"The node {name} has stopped. See {self.folder / name}.log.")
            if time.monotonic() > deadline:
                raise TimeoutError(f"Gave up waiting for: {description}")
            time.sleep(pause)

    def start(self, name: str) -> None:
        command = [self._locate("Node", "fedactors-node"), "--config", f"{name}/node.conf"]
        with (self.folder / f"{name}.log").open("ab") as log:
            self._nodes[name] = subprocess.Popen(
                command, cwd=self.folder, env=self._variables(), stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def suspend(self, name: str) -> None:
        self._nodes[name].send_signal(signal.SIGSTOP)

    def resume(self, name: str) -> None:
        self._nodes[name].send_signal(signal.SIGCONT)

    def stop_nodes(self) -> None:
        """Stops the nodes one by one, in the order of their start."""
        for name, node in self._nodes.items():
            self.resume(name)
            node.terminate()
            node.wait(TIMEOUT_SECONDS)
        self._nodes.clear()

    def _succeeds(self, command: str) -> bool:
        try:
            self.run(command)
        except RuntimeError as error:
            print(error, flush=True)
            return False
        return True

    def _execute(self, words: list[Any]) -> str:
        done = subprocess.run(
            words,
            cwd=self.folder,
            env=self._variables(),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_SECONDS,
        )
        if done.returncode != 0:
            raise RuntimeError(f"'{' '.join(words[1:])}' has failed:\n{done.stdout}{done.stderr}")
        return done.stdout

    def _locate(self, project: str, program: str) -> Path:
        return next(self._checkout.glob(f"src/FedActors.{project}/bin/Release/*/{program}"))

    def _variables(self) -> dict[str, str]:
        inherited = {name: value for name, value in os.environ.items() if name in ("PATH", "DOTNET_ROOT")}
        return {
            **inherited,
            "HOME": str(self.folder.parent),
            "PYTHONPATH": str(self._checkout / "python"),
            "FEDACTORS_PROGRAM": str(self._locate("Cli", "fedactors")),
            "FEDACTORS_PYTHON": str(self._python),
            "FEDACTORS_PASSPHRASE": PASSPHRASE,
            # These shorten each start of a program.
            "DOTNET_TieredPGO": "0",
            "DOTNET_TC_CallCountThreshold": "4000",
            "DOTNET_EnableWriteXorExecute": "0",
        }
