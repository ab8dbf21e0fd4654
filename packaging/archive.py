"""Writes archives whose bytes depend only on the files' names and content, and on SOURCE_DATE_EPOCH.

archive.py FOLDER FILE   writes the folder into a .tar.gz or a .zip
archive.py FILE          rewrites a .nupkg or R's .tar.gz, because their makers add random names, the time and the user
"""

import gzip
import os
import re
import stat
import sys
import tarfile
import tempfile
import time
import zipfile
from pathlib import Path

EPOCH = int(os.environ["SOURCE_DATE_EPOCH"])
UNIX = 3


def list_entries(folder, base):
    """Returns the name in the archive and the path of each entry, in the order of the names."""
    return sorted((path.relative_to(base).as_posix(), path) for path in [folder, *folder.rglob("*")])


def choose_mode(path):
    return 0o755 if path.stat().st_mode & stat.S_IXUSR else 0o644


def write_tar(entries, file):
    with (
        open(file, "wb") as raw,
        gzip.GzipFile("", "wb", 6, raw, mtime=0) as compressed,
        tarfile.open(fileobj=compressed, mode="w", format=tarfile.GNU_FORMAT) as archive,
    ):
        for name, path in entries:
            entry = tarfile.TarInfo(name)
            entry.mtime = EPOCH
            entry.mode = choose_mode(path)
            if path.is_dir():
                entry.type = tarfile.DIRTYPE
                archive.addfile(entry)
                continue
            entry.size = path.stat().st_size
            with path.open("rb") as content:
                archive.addfile(entry, content)


def write_zip(entries, file):
    with zipfile.ZipFile(file, "w") as archive:
        for name, path in entries:
            if path.is_dir():
                continue
            entry = zipfile.ZipInfo(name, time.gmtime(EPOCH)[:6])
            entry.create_system = UNIX
            entry.external_attr = (stat.S_IFREG | choose_mode(path)) << 16
            archive.writestr(entry, path.read_bytes(), zipfile.ZIP_DEFLATED)


def rewrite_nupkg(file, folder):
    with zipfile.ZipFile(file) as archive:
        archive.extractall(folder)
    [properties] = folder.rglob("*.psmdcp")
    properties.rename(properties.with_name("fedactors.psmdcp"))
    relations = folder / "_rels" / ".rels"
    text = relations.read_text(encoding="utf-8").replace(properties.name, "fedactors.psmdcp")
    text = re.sub(r' Id="\w+"', lambda found: f' Id="R{found.start()}"', text)
    relations.write_text(text, encoding="utf-8")
    write_zip(list_entries(folder, folder), file)


def rewrite_r_package(file, folder):
    with tarfile.open(file) as archive:
        archive.extractall(folder)
    [package] = folder.iterdir()
    description = package / "DESCRIPTION"
    packaged = time.strftime("Packaged: %Y-%m-%d %H:%M:%S UTC; fedactors", time.gmtime(EPOCH))
    text = re.sub(r"(?m)^Packaged: .*", packaged, description.read_text(encoding="utf-8"))
    description.write_text(text, encoding="utf-8")
    write_tar(list_entries(package, folder), file)


if __name__ == "__main__":
    *folders, target = map(Path, sys.argv[1:])
    if folders:
        write = write_zip if target.suffix == ".zip" else write_tar
        write(list_entries(folders[0], folders[0].parent), target)
    else:
        rewrite = rewrite_nupkg if target.suffix == ".nupkg" else rewrite_r_package
        with tempfile.TemporaryDirectory() as temporary:
            rewrite(target, Path(temporary))
