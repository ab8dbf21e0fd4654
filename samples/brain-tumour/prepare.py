"""Prepares the LGG Segmentation Dataset: python3 prepare.py kaggle_3m DIR

It keeps the FLAIR channel at 96 x 96 pixels, and holds out every fourth patient of each institution. It needs Pillow.
"""

import csv
import sys
from collections import defaultdict
from pathlib import Path

from PIL import Image

SIZE = (96, 96)
FLAIR_CHANNEL = 1


def list_hospitals(download):
    """Returns the patients' folders by institution. A folder is named like TCGA_CS_4941_19960909."""
    hospitals = defaultdict(list)
    for patient in sorted(download.glob("TCGA_*")):
        hospitals[patient.name.split("_")[1].lower()].append(patient)
    # One institution has a single patient.
    return {hospital: patients for hospital, patients in hospitals.items() if len(patients) > 1}


def convert_slice(mask_file, folder):
    """Writes a slice and its mask, and returns their names and the slice's number."""
    name = mask_file.stem.removesuffix("_mask")
    scan_name, mask_name = f"images/{name}.png", f"masks/{name}.png"
    scan = Image.open(mask_file.with_name(f"{name}.tif")).convert("RGB").getchannel(FLAIR_CHANNEL)
    scan.resize(SIZE, Image.BOX).save(folder / scan_name)
    mask = Image.open(mask_file).convert("L").resize(SIZE, Image.BOX)
    mask.point(lambda grey: 255 if grey >= 128 else 0).save(folder / mask_name)
    return scan_name, mask_name, int(name.rsplit("_", 1)[1])


def main(download, folder):
    hospitals = list_hospitals(download)
    if not hospitals:
        sys.exit(f"{download} has no folders of patients, such as TCGA_CS_4941_19960909.")
    for kind in ("images", "masks"):
        (folder / kind).mkdir(parents=True, exist_ok=True)
    with open(folder / "index.csv", "w", newline="") as file:
        index = csv.writer(file, lineterminator="\n")
        index.writerow(["file", "mask", "slice", "patient", "hospital", "held_out"])
        for hospital, patients in hospitals.items():
            for number, patient in enumerate(patients, start=1):
                for mask_file in sorted(patient.glob("*_mask.tif")):
                    index.writerow([*convert_slice(mask_file, folder), patient.name, hospital, int(number % 4 == 0)])
    print(f"Wrote {sum(map(len, hospitals.values()))} patients of {len(hospitals)} hospitals to {folder}.")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
