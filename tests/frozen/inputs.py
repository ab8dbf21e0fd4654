"""The synthetic patients, jobs and studies of a frozen federation."""

from __future__ import annotations

import base64
import json
import math
import random
import struct
from pathlib import Path

HOSPITALS = ["bern", "graz", "lyon"]
COLUMNS = ["age", "marker", "sex", "treated", "days", "died"]
ENCODER_HASH = "ab" * 32
ENCODER = f"sha256 {ENCODER_HASH}"

DICTIONARY = """dictionary {
  age { type = number, unit = years, minimum = 20, maximum = 95, step = 5 }
  marker { type = number, label = "Blood marker", minimum = 0, maximum = 200, step = 10 }
  sex { type = category, values = [female, male] }
  treated { type = boolean }
  days { type = number, unit = days, minimum = 0, maximum = 730, step = 10 }
  died { type = boolean }
}
"""
ENCODED_DICTIONARY = f"""dictionary {{
  f1 {{ type = number, minimum = 0, maximum = 10, encoder = "{ENCODER}" }}
  died {{ type = boolean }}
}}
"""

TRAINING = "target = died, inputs = [age, sex, treated]"
NOISE = "privacy { mode = patient-distributed, epsilon = 0.8 }"
JOBS = {
    "private": f"{TRAINING}, training.rounds = 2, {NOISE}",
    "odds": 'analysis = regression, family = binomial, formula = "died ~ treated + age + sex + log(marker + 1)"',
    "table": "analysis = describe, inputs = [age, sex]",
    "network": "target = died, inputs = [age, treated], model { kind = torch, file = network.safetensors }\n"
    f"  training.rounds = 2, {NOISE}",
    "paused": f"{TRAINING}, training.rounds = 20, {NOISE}",
    "interrupted": 'analysis = regression, family = binomial, formula = "died ~ treated * age + sex"',
    "planned": 'analysis = regression, family = cox, formula = "Surv(days, died) ~ treated + marker"',
    "planned-private": f'analysis = regression, family = binomial, formula = "died ~ treated", {NOISE}',
    "added": 'analysis = survival, formula = "Surv(days, died) ~ treated"',
}

EXPORT_NETWORK = """
import fedactors, torch
torch.manual_seed(0)
layers = torch.nn.Sequential(torch.nn.Linear(2, 3), torch.nn.ReLU(), torch.nn.Linear(3, 1))
fedactors.write_network("jobs/network.safetensors", "died", layers, ["age", "treated"], "jobs/ward.conf")
"""


def draw_patients(hospital: str, count: int) -> list[dict[str, object]]:
    """Lyon reports the marker in another unit, which gives its officer a finding."""
    generator = random.Random(f"{hospital} {count}")
    patients: list[dict[str, object]] = []
    for number in range(count):
        age = generator.randint(35, 90)
        marker = generator.randint(5, 20)
        treated = generator.random() < 0.5
        hazard = math.exp(0.04 * (age - 60) + 0.05 * (marker - 12) - 0.6 * treated) / 1000
        days = math.ceil(generator.expovariate(hazard))
        patients.append(
            {
                "hospital": hospital,
                "patient": f"{hospital}{number}",
                "age": age,
                "marker": marker * 10 if hospital == "lyon" else marker,
                "sex": generator.choice(["female", "male"]),
                "treated": int(treated),
                "days": min(days, 730),
                "died": int(days <= 730),
            }
        )
    return patients


def write_table(file: Path, patients: list[dict[str, object]]) -> None:
    rows = [list(patients[0]), *(patient.values() for patient in patients)]
    file.write_text("".join(",".join(map(str, row)) + "\n" for row in rows))


def write_job(folder: Path, name: str, keys: str, dataset: str = "ward") -> None:
    data = f"dataset = {dataset}, dictionary = {dataset}.conf, data.query = \"FROM 'simulated.csv'\""
    (folder / f"{name}.conf").write_text(f"job {{\n  name = {name}, {keys}\n  {data}\n}}\n")


def write_study(folder: Path, name: str, jobs: list[str], keys: str) -> None:
    (folder / f"{name}.study.conf").write_text(f"""study {{
  name = {name}, purpose = "Tests updates with synthetic patients.", ends = 2099-12-31
  people = [researcher], hospitals = [{", ".join(HOSPITALS)}]
  jobs = [{", ".join(f"{job}.conf" for job in jobs)}]
  {keys}
}}
""")


def write_notebook_request(file: Path, patients: list[dict[str, object]]) -> None:
    """Writes what the Python package sends for a simulated regression."""

    def encode(numbers: list[object]) -> str:
        return base64.b64encode(struct.pack(f"<{len(numbers)}d", *numbers)).decode()

    codes = [HOSPITALS.index(str(patient["hospital"])) for patient in patients]
    columns = [{"name": "hospital", "values": HOSPITALS, "cells": encode([*codes])}]
    columns += [{"name": name, "cells": encode([patient[name] for patient in patients])} for name in ("age", "days")]
    job = {"analysis": "regression", "family": "gaussian", "formula": "days ~ age"}
    file.write_text(json.dumps({"job": job, "frame": {"columns": columns}, "folder": "notebook"}))
