"""Prepares HAM10000: python3 prepare.py DOWNLOADS DIR

DOWNLOADS holds the publisher's HAM10000_metadata and HAM10000_images_part_*.zip. The images are cut to their central
square of 128 x 128 pixels. A hash of each lesion fixes its hospital and its split. It needs Pillow.
"""

import csv
import sys
import zipfile
import zlib
from pathlib import Path

from PIL import Image, ImageOps

MALIGNANT = {"mel", "bcc", "akiec"}
# The largest source plays two hospitals.
HOSPITALS = {"rosendahl": [1], "vidir_modern": [2, 3], "vidir_molemax": [4], "vienna_dias": [5]}


def choose(options, purpose, lesion):
    return options[zlib.crc32(f"{purpose} {lesion}".encode()) % len(options)]


def read_metadata(downloads):
    file = next(downloads.glob("HAM10000_metadata*"), None)
    if file is None:
        sys.exit(f"{downloads} has no file HAM10000_metadata.")
    lines = file.read_text().splitlines()
    return list(csv.DictReader(lines, delimiter="\t" if "\t" in lines[0] else ","))


def convert_images(downloads, folder):
    for archive in map(zipfile.ZipFile, downloads.glob("HAM10000_images_part_*.zip")):
        for name in archive.namelist():
            if Path(name).match("ISIC_*.jpg"):
                image = Image.open(archive.open(name))
                ImageOps.fit(image, (128, 128), Image.LANCZOS).save(folder / Path(name).name, quality=90)


def main(downloads, folder):
    images = read_metadata(downloads)
    folder.mkdir(parents=True, exist_ok=True)
    convert_images(downloads, folder)
    # The publisher has two archives. One is enough for a first try.
    present = [image for image in images if (folder / f"{image['image_id']}.jpg").exists()]
    with open(folder / "index.csv", "w", newline="") as file:
        index = csv.writer(file, lineterminator="\n")
        index.writerow(["file", "label", "hospital", "lesion", "split"])
        for image in present:
            lesion = image["lesion_id"]
            hospital = choose(HOSPITALS[image["dataset"]], "hospital", lesion)
            split = choose(["test", "train", "train", "train", "train"], "split", lesion)
            index.writerow([f"{image['image_id']}.jpg", int(image["dx"] in MALIGNANT), hospital, lesion, split])
    print(f"Wrote {len(present):,} of {len(images):,} images to {folder}.")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
