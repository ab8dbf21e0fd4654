"""A script for tests: adds 1 to each weight. The name under which it travels says how it misbehaves."""

import json
import os
import socket
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

manner, *arguments = sys.argv[0][:-3].replace("-", " ").split("_")
home = os.environ["FEDACTORS_TRAINER"]
print("started", flush=True)
is_first = Path(home, "log.txt").read_text().count("started") == 1 if os.path.exists(home + "/log.txt") else True


def connect(task):
    while True:
        line = socket.socket(socket.AF_UNIX)
        try:
            line.connect(home + "/socket")
        except OSError:
            time.sleep(0.02)  # until the next node listens
            continue
        say(line, type="hello", version=1, task=task)
        return line, line.makefile("rb")


def say(line, **message):
    line.sendall(json.dumps(message).encode() + b"\n")


def can(action):
    try:
        action()
        return 1.0
    except OSError:
        return 0.0


def train(line, lines, task):
    folder, result_file = home + "/" + task["folder"], home + "/" + task["result"]
    table = home + "/" + task["data"] + "/patients.csv"
    with open(folder + "/weights.safetensors", "rb") as file:
        header = file.read(8)
        header += file.read(int.from_bytes(header, "little"))
        weights = struct.unpack("<4d", file.read())
    result = [weight + 1 if task["round"] > 0 else weight for weight in weights]
    if manner == "crashes" or manner == "crashes once" and is_first:
        sys.exit(3)
    if manner == "hangs":
        time.sleep(1e6)
    if manner == "waits once" and is_first:
        say(line, type="progress", task=task["task"], done=1, total=2, cpu=0.1)
        while line.recv(4096):  # until the node is gone
            pass
        line, lines = connect(task["task"])
    if manner == "counts patients":
        with open(table) as file:
            result[0] = weights[0] + len(file.readlines()) - 1
        if task["round"] == 9:
            say(line, type="progress", task=task["task"], done=1, total=2, cpu=0.1)
            lines.readline()  # until the node says stop
            sys.exit(0)
    if manner == "prints garbage":
        sys.stdout.buffer.write(os.urandom(100_000))
        line.sendall(b'{"type": 7}\n[]\n\n\xff\xfe{"type":"result","task":"another"}\n{"type":"hello"')
        line, lines = connect(task["task"])
    if manner == "has children":
        command = ["sh", "-c", f"echo; sleep {arguments[0]}; true"]
        subprocess.Popen(command, stdout=subprocess.PIPE, start_new_session=True).stdout.readline()
    if manner == "looks around":
        key, port = bytes.fromhex(arguments[0]), arguments[1]
        result = [
            weight + seen
            for weight, seen in zip(
                weights,
                [
                    can(lambda: open(key).close()),
                    can(lambda: socket.create_connection(("127.0.0.1", int(port)), 1)),
                    can(lambda: open(table, "a").close()),
                    can(lambda: os.listdir("/home")),
                ],
            )
        ]
    if manner == "leaves deep folders" and is_first:
        for place in (home + "/results", tempfile.gettempdir()):
            os.chdir(place)
            for _ in range(3000):
                os.mkdir("d")
                os.chdir("d")
        os.mkdir(result_file + ".safetensors")
        sys.exit(3)
    if manner == "returns infinite weights":
        result[2] = float("inf")
    if manner == "returns other shapes":
        header = header.replace(b"bias", b"base")
    with open(result_file + ".safetensors", "wb") as file:
        file.write(header + struct.pack("<4d", *result))
    with open(table) as file:
        patients = len(file.readlines()) - 1
    if manner == "predicts":
        header = json.dumps(
            {
                "predictions": {"dtype": "F64", "shape": [2], "data_offsets": [0, 16]},
                "outcomes": {"dtype": "F64", "shape": [2], "data_offsets": [16, 32]},
            }
        ).encode()
        with open(result_file + ".predictions.safetensors", "wb") as file:
            file.write(struct.pack("<Q", len(header)) + header + struct.pack("<4d", weights[3] / 10, 0.5, 1, 0))
    if manner == "claims too much":
        patients = 10**15
    said = {"type": "result", "task": task["task"], "patients": patients, "loss": 0.5}
    with open(result_file + ".json.part", "w") as file:
        json.dump(said, file)
    os.rename(result_file + ".json.part", result_file + ".json")
    say(line, **said)
    return line, lines


line, lines = connect(None)
while True:
    message = json.loads(lines.readline() or b'{"type": "stop"}')
    if message["type"] == "stop":
        break
    if message["type"] == "task":
        line, lines = train(line, lines, message)
