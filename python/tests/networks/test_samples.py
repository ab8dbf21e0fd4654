"""The samples' scripts turn made-up files in each publisher's layout into the samples' data."""

import csv
import io
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

from PIL import Image

SAMPLES = Path(__file__).resolve().parents[3] / "samples"


class PrepareTests(unittest.TestCase):
    def setUp(self) -> None:
        self.download = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.data = self.download / "data"

    def prepare(self, sample: str, source: Path, table: str = "index.csv") -> list:
        subprocess.run([sys.executable, SAMPLES / sample / "prepare.py", source, self.data], check=True)
        return list(csv.DictReader((self.data / table).read_text().splitlines()))

    def test_gliomas_keep_their_flair_channel_and_every_fourth_patient_is_held_out(self) -> None:
        for name in [f"TCGA_CS_{number}_2000" for number in range(1, 5)] + ["TCGA_EZ_9_2000"]:
            (self.download / name).mkdir()
            Image.new("RGB", (256, 256), (10, 20, 30)).save(self.download / name / f"{name}_12.tif")
            Image.new("L", (256, 256), 255).save(self.download / name / f"{name}_12_mask.tif")

        rows = self.prepare("brain-tumour", self.download)

        self.assertEqual([row["held_out"] for row in rows], ["0", "0", "0", "1"])
        self.assertEqual({(row["hospital"], row["slice"]) for row in rows}, {("cs", "12")})
        self.assertEqual(Image.open(self.data / rows[0]["file"]).getcolors(), [(96 * 96, 20)])
        self.assertEqual(Image.open(self.data / rows[0]["mask"]).getcolors(), [(96 * 96, 255)])

    def test_the_images_of_a_lesion_share_its_hospital_and_its_split(self) -> None:
        photograph = io.BytesIO()
        Image.new("RGB", (600, 450)).save(photograph, "JPEG")
        lines = ["lesion_id,image_id,dx,dataset"]
        with zipfile.ZipFile(self.download / "HAM10000_images_part_1.zip", "w") as archive:
            for number in range(60):
                archive.writestr(f"ISIC_{number}.jpg", photograph.getvalue())
                lines.append(f"HAM_{number // 2},ISIC_{number},{'mel' if number < 10 else 'nv'},vidir_modern")
        (self.download / "HAM10000_metadata").write_text("\n".join(lines))

        rows = self.prepare("skin-lesions", self.download)

        self.assertEqual(len({(row["lesion"], row["hospital"], row["split"]) for row in rows}), 30)
        self.assertEqual({row["hospital"] for row in rows}, {"2", "3"})
        self.assertEqual({row["split"] for row in rows}, {"train", "test"})
        self.assertEqual(sum(int(row["label"]) for row in rows), 10)
        self.assertEqual(Image.open(self.data / rows[0]["file"]).size, (128, 128))

    def test_the_stroke_trial_loses_its_free_texts(self) -> None:
        download = self.download / "IST_corrected.csv"
        download.write_bytes("AGE,DSIDEX,SEX\n70,\xe9,F\n".encode("latin-1"))

        (row,) = self.prepare("stroke", download, "ist_compact.csv")

        self.assertEqual((row["AGE"], row["SEX"], row.get("DSIDEX")), ("70", "F", None))
        self.assertTrue((self.data / "IST_full.csv.gz").exists())
