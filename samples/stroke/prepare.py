"""Prepares the International Stroke Trial for both stroke samples: python3 prepare.py IST_corrected.csv DIR

The samples' queries fix the split.
"""

import csv
import gzip
import sys
from pathlib import Path

COLUMNS = [
    "HOSPNUM",
    "COUNTRY",
    "RDELAY",
    "RCONSC",
    "SEX",
    "AGE",
    "RSLEEP",
    "RATRIAL",
    "RCT",
    "RVISINF",
    "RHEP24",
    "RASP3",
    "RSBP",
    "RDEF1",
    "RDEF2",
    "RDEF3",
    "RDEF4",
    "RDEF5",
    "RDEF6",
    "RDEF7",
    "RDEF8",
    "STYPE",
    "RXASP",
    "RXHEP",
    "ID14",
    "OCCODE",
    "H14",
    "PE14",
    "STRK14",
    "TD",
    "DIED",
]


def main(download, folder):
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "IST_full.csv.gz").write_bytes(gzip.compress(download.read_bytes(), mtime=0))
    with open(download, newline="", encoding="latin-1") as whole:
        rows = list(csv.DictReader(whole))
    with open(folder / "ist_compact.csv", "w", newline="") as compact:
        writer = csv.DictWriter(compact, COLUMNS, extrasaction="ignore", lineterminator="\n")
        writer.writeheader()
        writer.writerows(rows)
    print(f"Wrote {len(rows):,} patients to {folder}.")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
