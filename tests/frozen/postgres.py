"""A temporary PostgreSQL server for the nodes of a federation."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from pathlib import Path


class Postgres:
    """Runs inside a `with` block, and accepts the user `fedactors` on loopback without a password."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._folder = Path(tempfile.mkdtemp(prefix="fedactors-pg-"))
        self._programs = max(Path("/usr/lib/postgresql").glob("*/bin"))
        self._login = ["--host=127.0.0.1", f"--port={port}", "--username=fedactors"]
        # The server refuses to run as root.
        self._owner = "postgres" if os.geteuid() == 0 else None

    def __enter__(self) -> Postgres:
        if self._owner:
            shutil.chown(self._folder, self._owner)
        self._run("initdb", "--no-sync", "--auth=trust", "--username=fedactors", "--encoding=UTF8", "data")
        options = f"-p {self._port} -k {self._folder} -h 127.0.0.1"
        self._run("pg_ctl", "start", "--pgdata=data", "--log=log", f"--options={options}")
        return self

    def __exit__(self, *_: object) -> None:
        self._run("pg_ctl", "stop", "--pgdata=data")
        shutil.rmtree(self._folder)

    def create_database(self, name: str) -> str:
        """Returns the setting that gives a node this database."""
        self._run("createdb", *self._login, name)
        server = f"port = {self._port}, database = {name}, tls = off"
        return f"node.storage {{ provider = postgresql, postgresql {{ {server} }} }}"

    def dump(self, name: str) -> bytes:
        return self._run("pg_dump", *self._login, "--format=custom", "--compress=0", name)

    def _run(self, program: str, *arguments: str) -> bytes:
        words = [str(self._programs / program), *arguments]
        return subprocess.run(words, cwd=self._folder, user=self._owner, stdout=subprocess.PIPE, check=True).stdout
