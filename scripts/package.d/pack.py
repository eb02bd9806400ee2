#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""pack.py TREE FOLDER: packs a portable Leat into the folder, as an archive and as a wheel. scripts/package calls it."""
import base64
import csv
import hashlib
import io
import platform
import re
import stat
import sys
import tarfile
import zipfile
from collections.abc import Iterator
from pathlib import Path

MOST_ARCHIVE_SIZE = 50_000_000
LICENSES = "share/doc/leat/licenses"
SUMMARY = "Transactional exactly-once stream processing in C: the program topology"


def write_archive(tree: Path, archive: Path, top: str) -> None:
    def without_builder(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        mode = 0o755 if entry.mode & stat.S_IXUSR else 0o644
        return entry.replace(mode=mode, uid=0, gid=0, uname="root", gname="root", mtime=int(entry.mtime), deep=False)

    with tarfile.open(archive, "w:xz") as packed:
        packed.add(tree, top, filter=without_builder)
    if (size := archive.stat().st_size) > MOST_ARCHIVE_SIZE:
        archive.unlink()
        sys.exit(f"the archive has {size} bytes, but may have {MOST_ARCHIVE_SIZE}")


def metadata(tree: Path, version: str) -> bytes:
    """The licence is that of Leat and of all bundled libraries (PEP 639)."""
    expression = (tree / LICENSES / "spdx.txt").read_text(encoding="utf-8").strip()
    fields = (f"Metadata-Version: 2.4\nName: leat\nVersion: {version}\nSummary: {SUMMARY}\nLicense-Expression: {expression}\n"
              "License-File: LICENSE\nLicense-File: LIBRARIES.md\nDescription-Content-Type: text/markdown\n\n")
    return fields.encode() + (tree / "README.md").read_bytes()


def wheel_files(tree: Path, version: str, tag: str) -> Iterator[tuple[str, bytes, bool]]:
    """Yields name, content and whether it is executable.

    pip puts `scripts` into bin/ of its environment and `data` into the top, so the program finds the archive's layout there.
    """
    data, info = f"leat-{version}.data", f"leat-{version}.dist-info"
    places = {"bin": f"{data}/scripts", "LICENSE": f"{info}/licenses/LICENSE",
              "README.md": f"{data}/data/share/doc/leat/README.md"}
    for file in sorted(tree.rglob("*")):
        top, *below = file.relative_to(tree).parts
        if file.is_file() and below[:1] not in (["systemd"], ["sysusers.d"]):  # The service is for /opt/leat.
            name = "/".join([places.get(top, f"{data}/data/{top}"), *below])
            yield name, file.read_bytes(), bool(file.stat().st_mode & stat.S_IXUSR)
    yield f"{info}/licenses/LIBRARIES.md", (tree / LICENSES / "README.md").read_bytes(), False
    yield f"{info}/METADATA", metadata(tree, version), False
    yield f"{info}/WHEEL", f"Wheel-Version: 1.0\nGenerator: leat\nRoot-Is-Purelib: false\nTag: {tag}\n".encode(), False


def write_wheel(tree: Path, folder: Path, version: str) -> None:
    tag = f"py3-none-manylinux_2_28_{platform.machine()}"
    record_name, record = f"leat-{version}.dist-info/RECORD", io.StringIO()
    rows = csv.writer(record, lineterminator="\n")
    with zipfile.ZipFile(folder / f"leat-{version}-{tag}.whl", "w", zipfile.ZIP_DEFLATED) as wheel:
        for name, content, is_executable in wheel_files(tree, version, tag):
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (stat.S_IFREG | (0o755 if is_executable else 0o644)) << 16
            wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
            digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
            rows.writerow([name, f"sha256={digest}", len(content)])
        rows.writerow([record_name, "", ""])
        wheel.writestr(record_name, record.getvalue())


def main(tree: Path, folder: Path) -> None:
    version = re.findall(r'define LEAT_VERSION "(.*)"', (tree / "include/leat/version.h").read_text(encoding="utf-8"))[0]
    top = f"leat-{version}-linux-{platform.machine()}"
    write_archive(tree, folder / f"{top}.tar.xz", top)
    write_wheel(tree, folder, version)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
