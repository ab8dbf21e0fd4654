"""Times the commands and pages that need a hub, on a federation of three hospitals that runs on loopback.

A command's time includes what the nodes spend on it. A command that changes the federation is timed once.
"study close" and "incidents acknowledge" are left out, because they need an expired study and a failed private job.
"""

from __future__ import annotations

import contextlib
import io
import os
import re
import socket
import subprocess
import time
import urllib.request
import warnings
from collections.abc import Iterator
from pathlib import Path

import patients
from costs import PROGRAM, Cost, read_family, read_process, run_cold
from runs import Row

import fedactors as fa

AGES = (30, 300)
CALLS = 10
VIEWS = 40
TIMEOUT_SECONDS = 180
HOSPITALS = ["bern", "graz", "lyon"]
NODES = ["hub", *HOSPITALS]
PEOPLE = ["researcher", "operator", "auditor"]
OFFICER = "--config bern/node.conf"
OPERATOR = "--identity operator"

DICTIONARY = (
    "dictionary { x0 { type = number, minimum = -6, maximum = 6 }, treated.type = boolean, dose.type = number }"
)
STUDY = """study {{
  name = {name}, purpose = "Times the commands.", ends = 2099-12-31, people = [researcher]
  hospitals = [bern, graz, lyon], dataset = ward, columns = [x0, treated, dose], jobs = [planned.conf]
  explore {{ analyses = [regression], jobs = {jobs} }}
}}"""
JOB = """job {{
  name = {name}, analysis = regression, family = gaussian, formula = "x0 ~ {input}"
  dataset = ward, dictionary = dictionary.conf
}}"""

FOUNDING = [
    "office invite bern graz lyon --role hospital",
    "office invite researcher --role researcher",
    "office invite operator --role operator",
    "office invite auditor --role auditor",
    "join hub.invite --dir hub --identity hub/identity",
    *(f"join {name}.invite --dir {name} --identity {name}/identity --maximum-access trusted" for name in HOSPITALS),
    *(f"join {name}.invite --identity {name}" for name in PEOPLE),
]
PREPARING = [
    "config validate planned.conf",
    "policy test --policy bern/policy.conf --study ward.study.conf",
    "study dossier ward.study.conf --out dossier.html --dictionary dictionary.conf",
]
PROPOSING = [
    "study propose ward.study.conf",
    *(f"study approve ward --study-version 1 --config {name}/node.conf" for name in HOSPITALS),
    "study run ward --out study",
]
# AGE stands for the number of finished jobs, and FINGERPRINT for the federation's.
REPEATED = [
    "job run job-AGE.conf --study ward --out result-AGE",
    "job submit next-AGE.conf --study ward",
    "job watch ward.next-AGE",
    "job list",
    "job show ward.planned",
    "job export ward.planned --out export-AGE",
    "result verify result-AGE --fingerprint FINGERPRINT",
    "result report result-AGE --fingerprint FINGERPRINT",
    "study list",
    "study show ward",
    "datasets list",
    "datasets show ward",
    "members list",
    *(f"rounds {verb} --job ward.planned {OPERATOR}" for verb in ("list", "grid", "show 1", "explain", "watch")),
    f"hospitals list {OPERATOR}",
    f"hospitals show bern {OPERATOR}",
    f"cluster show {OPERATOR}",
    "audit list --identity auditor",
    f"audit verify {OPERATOR}",
    f"study list {OFFICER}",
    f"study show ward {OFFICER}",
    f"releases list {OFFICER}",
    f"findings list {OFFICER}",
    f"incidents list {OFFICER}",
    f"data check {OFFICER}",
    f"doctor {OFFICER}",
    "privacy status --ledger bern/patients.ledger",
    f"backup --out bern-AGE.backup {OFFICER}",
]
PAGES = ["", "studies", "studies/ward", "studies/ward/jobs/planned", "releases", "datasets", "budget", "health"]
REVIEWING = [
    "job submit dosed.conf --study ward",
    f"study release ward --job dosed {OFFICER}",
    f"findings check ward dose --reason Correct. {OFFICER}",
    f"findings reopen ward dose {OFFICER}",
]
ENDING = [
    f"datasets profile ward {OFFICER}",
    f"hospitals suspend lyon {OPERATOR}",
    "job submit waiting.conf --study ward",
    f"job pause ward.waiting {OPERATOR}",
    f"job resume ward.waiting {OPERATOR}",
    f"job abort ward.waiting {OPERATOR}",
    f"hospitals resume lyon {OPERATOR}",
    f"study renew ward {OFFICER}",
    "study amend amended.study.conf --reason Extended.",
    "study propose other.study.conf",
    f"study refuse other --reason Refused. {OFFICER}",
    "study retract other",
    f"study withdraw ward --reason Withdrawn. {OFFICER}",
    "office revoke auditor",
    f"members push members.json {OPERATOR}",
    f"members pull {OPERATOR}",
    f"members waiting {OPERATOR}",
    "office catch-up hub/identity/members.json",
]
AFTER_STOP = [
    f"privacy new-population --reason Replaced. {OFFICER}",
    f"restore bern-{AGES[0]}.backup --replace {OFFICER}",
    "privacy reconcile --ledger bern/patients.ledger --operator admin --reason Restored. --epsilon 0.1",
    "key passphrase",
    "privacy create --ledger new.ledger --policy bern/policy.conf",
    "privacy holdout-key --file new.key",
    "privacy epsilon --sampling-rate 0.01 --noise-multiplier 1 --steps 1000 --delta 1e-6",
]


class Federation:
    """Lives in the current folder."""

    def __init__(self) -> None:
        self._nodes: dict[str, subprocess.Popen[bytes]] = {}
        self._fingerprint = ""
        self._timed_once: set[str] = set()

    def found(self, seed: int) -> Iterator[Row]:
        hub_port, console_port = _find_free_ports(2)
        cost, output = run_cold(PROGRAM, "office", "init", "--federation", "breadth", "--hub", f"127.0.0.1:{hub_port}")
        yield Row("fedactors office init", "once", cost)
        self._fingerprint = _search(r"[0-9a-f]{64}", output)
        identities = [*(f"{node}/identity" for node in NODES), *PEOPLE]
        requests = " ".join(f"{identity}/request.json" for identity in identities)
        imports = [f"members import members.json --identity {identity}" for identity in identities]
        yield from self.time_once([*FOUNDING, f"office admit {requests}", *imports])
        _append("hub/node.conf", "node.hub.management.port = off")
        for number, name in enumerate(HOSPITALS):
            table = patients.draw(seed + number, 1_000, 4)
            # One hospital has another unit, so that its officer has a finding to check.
            table = table[["x0", "treated"]].assign(dose=(10 + table.x1) * (1_000 if name == "bern" else 1))
            table.set_index(name + table.index.astype(str)).to_csv(f"{name}/patients.csv", index_label="patient")
            Path(f"{name}/dictionary.conf").write_text(DICTIONARY)
            dataset = "dictionary = dictionary.conf, query = \"FROM 'patients.csv'\""
            port = console_port if name == "bern" else "off"
            _append(f"{name}/node.conf", f"node.hospital {{ console.port = {port}, datasets.ward {{ {dataset} }} }}")

    def start(self) -> Row:
        before = read_family()
        for name in NODES:
            with open(f"{name}.log", "w") as log:
                command = [f"{PROGRAM}-node", "--config", f"{name}/node.conf"]
                self._nodes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while Path("hub.log").read_text().count("is now connected") < len(HOSPITALS):
            if time.monotonic() > deadline:
                raise RuntimeError(f"The hospitals have not connected: {Path('hub.log').read_text()[-1000:]}")
            time.sleep(0.5)
        return Row(f"fedactors-node, {len(NODES)} starts", "once", read_family().since(before))

    def time_once(self, commands: list[str]) -> Iterator[Row]:
        """Runs all commands, and reports the first of each kind."""
        for command in commands:
            row = self._time(command, "once")
            if row.name not in self._timed_once:
                self._timed_once.add(row.name)
                yield row

    def time_at(self, age: int) -> Iterator[Row]:
        size = f"{age} jobs"
        for command in REPEATED:
            yield self._time(command.replace("AGE", str(age)).replace("FINGERPRINT", self._fingerprint), size)
        cost, output = run_cold(PROGRAM, "console", *OFFICER.split())
        yield Row("fedactors console", size, cost)
        link = _search(r"http://127\.0\.0\.1:\S+", output)
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        browser.open(link).close()
        for page in PAGES:
            # The first two passes let the node compile and optimise the page's code.
            for _ in range(3):
                before = read_process(self._nodes["bern"].pid)
                for _ in range(VIEWS):
                    with browser.open(f"{link.partition('/login/')[0]}/{page}") as answer:
                        answer.read()
            yield Row(
                f"officer's page /{page}, {VIEWS} views", size, read_process(self._nodes["bern"].pid).since(before)
            )

    def close(self) -> None:
        for node in self._nodes.values():
            node.kill()
            node.wait()

    # A decision fails until its study or result has arrived.
    def _time(self, command: str, size: str) -> Row:
        words = command.split()
        variables = ["FEDACTORS_IDENTITY=researcher", "FEDACTORS_NEW_PASSPHRASE=only for this measurement"]
        if words[0] in ("backup", "restore"):
            variables.append("FEDACTORS_PASSPHRASE=only for this measurement")
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while True:
            before = read_family()
            try:
                own = run_cold("env", *variables, PROGRAM, *words)[0]
                break
            except RuntimeError:
                if words[1] not in ("approve", "refuse", "release") or time.monotonic() > deadline:
                    raise
                time.sleep(2)
        name = " ".join(words[:1] if words[0] in ("join", "doctor", "backup", "restore") else words[:2])
        role = " (officer)" if words[0] == "study" and "--config" in words else ""
        cost = Cost(own.seconds + read_family().since(before).seconds, own.megabytes)
        return Row(f"fedactors {name}{role}", size, cost)


def time_federation(seed: int) -> Iterator[Row]:
    os.mkdir("federation")
    with contextlib.chdir("federation"), contextlib.closing(Federation()) as federation:
        _write_files()
        yield from federation.found(seed)
        yield from federation.time_once(PREPARING)
        yield federation.start()
        yield from federation.time_once(PROPOSING)
        study = fa.study("ward", identity=os.path.abspath("researcher"))
        for first, age in zip((0, *AGES), AGES):
            _call(study, range(first, age - CALLS))
            before = read_family()
            _call(study, range(age - CALLS, age))
            yield Row(f"Python, {CALLS} calls of a study", f"{age} jobs", read_family().since(before))
            yield from federation.time_at(age)
        _append("bern/policy.conf", "policy.release = reviewed")
        yield from federation.time_once([*REVIEWING, *ENDING])
        federation.close()
        yield from federation.time_once(AFTER_STOP)


def _write_files() -> None:
    Path("dictionary.conf").write_text(DICTIONARY)
    for file, name, jobs in [("ward", "ward", 400), ("amended", "ward", 500), ("other", "other", 1)]:
        Path(f"{file}.study.conf").write_text(STUDY.format(name=name, jobs=jobs))
    for name in ["planned", "waiting", *(f"{kind}-{age}" for kind in ("job", "next") for age in AGES)]:
        Path(f"{name}.conf").write_text(JOB.format(name=name, input="treated"))
    Path("dosed.conf").write_text(JOB.format(name="dosed", input="dose"))


def _call(study: fa.Study, numbers: range) -> None:
    with contextlib.redirect_stderr(io.StringIO()), warnings.catch_warnings(action="ignore"):
        for number in numbers:
            study.glm("x0 ~ treated", family="gaussian", name=f"call-{number}")


def _find_free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def _search(pattern: str, output: str) -> str:
    if found := re.search(pattern, output):
        return found[0]
    raise RuntimeError(f"Expected {pattern} in: {output}")


def _append(file: str, line: str) -> None:
    with open(file, "a") as text:
        print(line, file=text)
