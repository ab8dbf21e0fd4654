"""A key with a passphrase at a real terminal: the program, Python and R. Build the solution first."""

from __future__ import annotations

import os
import pty
import select
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).parents[1]))

import fedactors as fa
from fedactors import _passphrases, _server

ROOT = Path(__file__).parents[2]
PROGRAM = str(ROOT / "src/FedActors.Cli/bin/Release/net10.0/fedactors")
LOAD_R = f"for (file in dir('{ROOT}/r/R', full.names = TRUE)) source(file)"
TIMEOUT = 120  # seconds; this finds a hang
PASSPHRASE = "correct hörse battery"
REFUSED = "FA-7205"
OPENED = "FA-7101"  # the key is open, and no hub runs


class Terminal:
    """A program at a pseudo-terminal."""

    def __init__(self, *command: str) -> None:
        self.shown = ""
        self._seen = 0
        self._keyboard, screen = pty.openpty()
        self.process = subprocess.Popen(["setsid", "--ctty", *command], stdin=screen, stdout=screen, stderr=screen)
        os.close(screen)

    def wait_for(self, text: str) -> None:
        while text not in self.shown[self._seen :]:
            assert select.select([self._keyboard], [], [], TIMEOUT)[0], f"'{text}' did not follow: {self.shown}"
            self.shown += os.read(self._keyboard, 4096).decode(errors="replace")
        self._seen = self.shown.index(text, self._seen) + len(text)

    def answer(self, prompt: str, line: str) -> None:
        self.wait_for(prompt)
        os.write(self._keyboard, f"{line}\r".encode())

    def close(self) -> None:
        with self.process:
            self.process.kill()
        os.close(self._keyboard)


class PassphraseTests(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        closed = cls.enterClassContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        cls.enterClassContext(
            mock.patch.dict(
                os.environ,
                FEDACTORS_PROGRAM=PROGRAM,
                FEDACTORS_IDENTITY=str(folder / "ada"),
                TERM="dumb",
                LC_ALL="C.UTF-8",
            )
        )

        def run(*arguments: str) -> None:
            subprocess.run([PROGRAM, *arguments], cwd=folder, check=True, input=b"", stdout=subprocess.DEVNULL)

        run("office", "init", "--federation", "demo", "--hub", f"127.0.0.1:{closed.getsockname()[1]}")
        run("office", "invite", "ada", "--role", "researcher")
        run("join", "hub.invite", "--dir", "hub")
        joining = Terminal(PROGRAM, "join", str(folder / "ada.invite"), "--passphrase")
        cls.addClassCleanup(joining.close)
        joining.answer("New passphrase: ", PASSPHRASE)
        joining.answer("Repeat it: ", PASSPHRASE)
        joining.wait_for("Compare this code")
        assert "battery" not in joining.shown, joining.shown
        run("office", "admit", "hub/identity/request.json", "ada/request.json")
        run("members", "import", "members.json")

    def setUp(self) -> None:
        self.addCleanup(_passphrases.known.clear)
        self.addCleanup(_server._stop_idle)
        self.enterContext(mock.patch("sys.stdin", None))

    def open_terminal(self, *command: str) -> Terminal:
        terminal = Terminal(*command)
        self.addCleanup(terminal.close)
        return terminal

    def call(self) -> str:
        with self.assertRaises(fa.JobError) as raised:
            fa.datasets()
        return raised.exception.code

    def check_session(self, session: Terminal, prompt: str, call: str, restart: str) -> None:
        session.answer(prompt, call)
        session.answer("Passphrase for ", "wrong")
        session.wait_for(REFUSED)
        session.answer(prompt, call)
        session.answer("Passphrase for ", PASSPHRASE)
        session.wait_for(OPENED)
        session.answer(prompt, f"{restart}; {call}")
        session.wait_for(OPENED)
        self.assertEqual(session.shown.count("Passphrase for "), 2)
        self.assertNotIn("battery", session.shown)

    def test_a_command_asks_at_the_terminal_and_shows_nothing(self) -> None:
        command = self.open_terminal(PROGRAM, "datasets", "list")

        command.answer("Passphrase: ", PASSPHRASE)

        command.wait_for(OPENED)
        self.assertNotIn("battery", command.shown)

    def test_python_asks_until_the_key_opens_and_remembers_for_a_new_program(self) -> None:
        start = f"import sys; sys.path.insert(0, '{ROOT}/python'); import fedactors as fa"
        session = self.open_terminal(sys.executable, "-ic", start)

        self.check_session(session, ">>> ", "fa.datasets()", "fa._server._stop_idle()")

    def test_r_asks_until_the_key_opens_and_remembers_for_a_new_program(self) -> None:
        session = self.open_terminal("/usr/bin/R", "--quiet", "--vanilla")
        session.answer("> ", f"{LOAD_R}; options(prompt = '%> ')")
        session.wait_for("\n")

        self.check_session(session, "%> ", "fa_datasets()", "Sys.setenv(ANOTHER = 1)")

    def test_an_r_script_gives_the_passphrase_itself_or_through_a_dialog(self) -> None:
        script = f"""{LOAD_R}
            call <- function() cat(tryCatch(fa_datasets(), fedactors_error = function(e) e$code), '')
            call(); fa_unlock('{PASSPHRASE}'); call()
            Sys.setenv(ANOTHER = 1); fa_unlock('wrong'); options(askpass = function(prompt) '{PASSPHRASE}'); call()"""

        said = subprocess.run(["/usr/bin/Rscript", "-"], input=script, encoding="utf-8", capture_output=True)

        self.assertEqual(said.stdout.split(), [REFUSED, OPENED, OPENED], said.stderr)

    def test_a_script_gives_the_passphrase_itself_and_no_process_shows_it(self) -> None:
        self.assertEqual(self.call(), REFUSED)

        fa.unlock(PASSPHRASE)

        self.assertEqual(self.call(), OPENED)
        assert _server._idle is not None
        for name in ["cmdline", "environ"]:
            self.assertNotIn(b"battery", Path(f"/proc/{_server._idle._process.pid}/{name}").read_bytes())

    def test_a_script_sets_the_variable(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, FEDACTORS_PASSPHRASE=PASSPHRASE))

        self.assertEqual(self.call(), OPENED)

    def test_jupyter_asks_and_an_unattended_notebook_gets_the_fault(self) -> None:
        self.enterContext(mock.patch.dict(sys.modules, ipykernel=mock.Mock()))
        self.enterContext(mock.patch("getpass.getpass", side_effect=[NotImplementedError, PASSPHRASE]))

        self.assertEqual([self.call(), self.call(), self.call()], [REFUSED, OPENED, OPENED])


if __name__ == "__main__":
    unittest.main()
