"""Draws 600 synthetic images that look a little like chest X-rays. They show no person.

python3 draw_images.py [FOLDER]     writes images/ and patients.csv; the default is synthetic/ beside this script
"""

import math
import random
import sys
from pathlib import Path

SIZE = 48
HOSPITALS = {"amsterdam": 180, "berlin": 150, "madrid": 120, "milan": 90, "paris": 60}


def blob(x, y, width, height):
    """1 at (0, 0), and almost 0 outside the ellipse."""
    distance = (x / width) ** 2 + (y / height) ** 2
    return math.exp(-(distance**2))


def draw(chance, has_pneumonia):
    """Two dark lungs with ribs and noise. Pneumonia is a bright patch in one lung."""
    grey = chance.uniform(150, 190)
    middle = chance.uniform(22, 26)
    patch_x = middle + chance.choice([-10, 10])
    patch_y = chance.uniform(16, 32)
    patch = chance.uniform(5, 70) if has_pneumonia else 0
    for y in range(SIZE):
        for x in range(SIZE):
            lungs = blob(abs(x - middle) - 10, y - 24, 7, 16) * (90 + 12 * math.sin(y))
            value = grey - lungs + patch * blob(x - patch_x, y - patch_y, 5, 5) + chance.uniform(-20, 20)
            yield min(255, round(value))


def main():
    folder = Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent / "synthetic"
    (folder / "images").mkdir(parents=True, exist_ok=True)
    chance = random.Random(1)
    lines = ["file,hospital,pneumonia,held_out"]
    for hospital, patients in HOSPITALS.items():
        for number in range(patients):
            has_pneumonia = chance.random() < 0.5
            is_held_out = number % 3 == 0
            file = f"images/{hospital}-{number:03}.pgm"
            (folder / file).write_bytes(f"P5\n{SIZE} {SIZE}\n255\n".encode() + bytes(draw(chance, has_pneumonia)))
            lines.append(f"{file},{hospital},{has_pneumonia:d},{is_held_out:d}")
    (folder / "patients.csv").write_text("\n".join(lines) + "\n")
    print(f"{len(lines) - 1} synthetic images are in {folder}")


if __name__ == "__main__":
    main()
