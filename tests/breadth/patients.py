"""Made-up patients at five hospitals, with an outcome for each kind of analysis."""

from pathlib import Path

import numpy as np
import pandas as pd

DICTIONARY = """dictionary {
  "x*" { type = number, minimum = -6, maximum = 6, step = 0.5 }
  "lab*" { type = number, minimum = -9, maximum = 9 }
  treated.type = boolean
  died.type = boolean
  days { type = number, minimum = 0, maximum = 3700, step = 1 }
  time { type = number, minimum = 0, maximum = 3700, step = 0.0001 }
  entry { type = number, minimum = 0, maximum = 3700, step = 0.0001 }
  ending { type = category, values = [alive, relapse, other] }
  stage { type = category, values = [s1, s2, s3, s4, s5, s6] }
}"""


def draw(seed: int, rows: int, columns: int) -> pd.DataFrame:
    random = np.random.default_rng([seed, rows, columns])
    x = np.clip(random.standard_normal((rows, columns)), -5, 5).round(2)
    site = random.integers(5, size=rows)
    treated = random.random(rows) < 1 / (1 + np.exp(-0.25 * x[:, 1]))
    risk = 0.5 * x[:, 0] + 0.25 * x[:, 1] - 0.3 * treated + 0.08 * site
    death = 0.01 + random.exponential(2500, rows) / np.exp(risk)
    last_visit = random.uniform(100, 3650, rows)
    time = np.minimum(death, last_visit).round(4)
    died = death < last_visit
    stage = np.searchsorted([-2, -1, 0, 1, 2], risk + random.logistic(size=rows))
    table = {f"x{k}": x[:, k] for k in range(columns)}
    for k in range(4):
        lab = (0.6 * x[:, k] + random.standard_normal(rows)).round(2)
        table[f"lab{k}"] = np.where(random.random(rows) < 0.15, np.nan, lab)
    return pd.DataFrame(
        {
            "hospital": np.char.add("site-", site.astype(str)),
            "treated": treated.astype(int),
            "died": died.astype(int),
            "days": np.ceil(time).astype(int),
            "time": time,
            "entry": (time * random.uniform(0, 0.5, rows)).round(4),
            "ending": np.where(died, random.choice(["relapse", "other"], rows), "alive"),
            "stage": np.char.add("s", (stage + 1).astype(str)),
            **table,
        }
    )


def write(seed: int, rows: int, columns: int) -> str:
    """Writes the table and its dictionary into the current folder, unless they are there. Returns the table's name."""
    name = f"patients-{rows}-{columns}.csv"
    if not Path(name).exists():
        draw(seed, rows, columns).to_csv(name, index=False)
        Path("dictionary.conf").write_text(DICTIONARY)
    return name
