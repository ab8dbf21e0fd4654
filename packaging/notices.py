"""notices.py PROGRAMS SBOM OUT: writes the licence notices and the parts list of one published folder.

The folder's own list of libraries decides what is a part. SBOM is the output of the tool CycloneDX. That tool omits the
.NET runtime, and lists packages of which nothing is shipped.
"""

import json
import os
import sys
from pathlib import Path
from xml.etree import ElementTree

PACKAGES = Path(os.environ.get("NUGET_PACKAGES", Path.home() / ".nuget" / "packages"))
HERE = Path(__file__).resolve().parent
# For packages that give only a link, or offer a choice.
CHOSEN = {"Hyperion": "Apache-2.0", "CsvHelper": "Apache-2.0"}
NOTICES = ("license", "licence", "notice", "third-party", "thirdparty", "copying")


class Part:
    def __init__(self, library):
        self.name, self.version = library.removeprefix("runtimepack.").split("/")
        self.purl = f"pkg:nuget/{self.name}@{self.version}"
        self.folder = PACKAGES / self.name.lower() / self.version.lower()
        metadata = ElementTree.parse(self.folder / f"{self.name.lower()}.nuspec").getroot()[0]
        fields = {field.tag.split("}")[-1]: field for field in metadata}
        licence = fields.get("license")
        is_named = licence is not None and licence.get("type") == "expression"
        self.licence = CHOSEN.get(self.name, licence.text if is_named else None)
        self.holder = fields.get("copyright", fields["authors"]).text
        self.files = sorted(file for file in self.folder.iterdir() if file.name.lower().startswith(NOTICES))
        if self.licence is None and not self.files:
            sys.exit(f"{self.name} states no licence. Look it up, and add it to CHOSEN.")

    def list_texts(self):
        standard = (
            HERE.parent / "LICENSE" if self.licence == "Apache-2.0" else HERE / "licences" / f"{self.licence}.txt"
        )
        files = [standard, *self.files] if self.licence else self.files
        return [file.read_text(encoding="utf-8-sig", errors="replace").strip() for file in files]

    def describe(self):
        licence = {"expression": self.licence} if self.licence else {"license": {"name": "See THIRD-PARTY-NOTICES.txt"}}
        names = {"bom-ref": self.purl, "purl": self.purl, "name": self.name, "version": self.version}
        return {"type": "framework" if ".App.Runtime." in self.name else "library", **names, "licenses": [licence]}


def list_parts(programs):
    libraries = set()
    for file in programs.glob("*.deps.json"):
        listed = json.loads(file.read_text())["libraries"]
        libraries |= {name for name, library in listed.items() if library["type"] in ("package", "runtimepack")}
    return [Part(library) for library in sorted(libraries)]


def write_notices(parts, file):
    lines = ["FedActors is shipped with the following works of others. The numbers refer to the texts below.", ""]
    numbers = {}
    for part in parts:
        own = sorted({numbers.setdefault(text, len(numbers) + 1) for text in part.list_texts()})
        lines += [
            f"{part.name} {part.version}",
            f"    {part.holder}",
            f"    {part.licence or 'Its own licence'}: {own}",
        ]
    # The program embeds the demo's patients.
    licence = (
        (HERE.parent / "samples" / "cancer-prognosis" / "LICENSE.rotterdam.txt").read_text(encoding="utf-8").strip()
    )
    lines += [
        "rotterdam.csv, the data set 'rotterdam' from the R package survival. "
        "'fedactors demo' writes it out with its licence.",
        "    Terry M. Therneau and contributors; Royston and Altman, BMC Medical Research Methodology 13:33 (2013)",
        f"    LGPL-2.0-or-later: [{numbers.setdefault(licence, len(numbers) + 1)}]",
    ]
    for text, number in numbers.items():
        lines += ["", f"======== Text {number} ========", "", text]
    file.write_text("\n".join(lines) + "\n", encoding="utf-8")


def write_parts_list(parts, sbom, file):
    known = {component["purl"]: component for component in sbom["components"]}
    sbom["components"] = [known.get(part.purl) or part.describe() for part in parts]
    root = sbom["metadata"]["component"]["bom-ref"]
    shipped = {root, *(component["bom-ref"] for component in sbom["components"])}
    sbom["dependencies"] = [entry for entry in sbom["dependencies"] if entry["ref"] in shipped]
    for entry in sbom["dependencies"]:
        entry["dependsOn"] = [name for name in entry.get("dependsOn", []) if name in shipped]
        if entry["ref"] == root:
            entry["dependsOn"] += [part.purl for part in parts if part.purl not in known]
        entry["dependsOn"].sort()
    sbom["dependencies"].sort(key=lambda entry: entry["ref"])
    # These two would differ in each run.
    sbom.pop("serialNumber", None)
    sbom["metadata"].pop("timestamp", None)
    file.write_text(json.dumps(sbom, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    programs_folder, sbom_file, out = map(Path, sys.argv[1:])
    found = list_parts(programs_folder)
    write_notices(found, out / "THIRD-PARTY-NOTICES.txt")
    write_parts_list(found, json.loads(sbom_file.read_text(encoding="utf-8-sig")), out / "fedactors.cdx.json")
