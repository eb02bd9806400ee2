#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""scripts/release, in a small tree where scripts stand in for scripts/package, podman and gh."""
import hashlib
import os
import pathlib
import shutil
import subprocess
import tarfile
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Release(unittest.TestCase):
    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="leat-release.")))
        self.write("include/leat/version.h", '#define LEAT_VERSION "1.2.0"\n')
        self.write("CHANGELOG.md", "# Changelog\n\n## 1.2.0\n\n- New.\n\n## 1.1.0\n\n- Old.\n")
        self.write("scripts/package", """#!/bin/sh
            mkdir -p build/package && cd build/package
            [ "$1" = --portable ] || exec touch leat_1.2.0-1~deb12_arch.deb
            tar -cJ -f leat-1.2.0-arch.tar.xz -C ../.. top && touch leat-1.2.0-arch.whl
            """)
        self.write("mirror/v1.tgz", "code")
        self.write("top/share/doc/leat/licenses/sources.txt",
                   f"gmp {hashlib.sha256(b'code').hexdigest()} file://{self.tree}/v1.tgz file://{self.tree}/mirror/v1.tgz\n")
        for name in "podman", "gh":
            self.write(f"bin/{name}", f'#!/bin/sh\necho "{name} $*" | tee -a calls\n')
        shutil.copy(ROOT / "scripts" / "release", self.tree / "scripts")

    def write(self, name, text):
        file = self.tree / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
        file.chmod(0o755)

    def release(self, *words, code=0):
        done = subprocess.run([self.tree / "scripts" / "release", *words], text=True, capture_output=True, check=False,
                              env={**os.environ, "PATH": f"{self.tree / 'bin'}:{os.environ['PATH']}"})
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def test_a_draft_gets_the_packages_the_image_their_checksums_and_the_notes(self):
        for step in "packages", "portable", "sources", "image", "publish":
            self.release(step, "v1.2.0")
        published = (self.tree / "calls").read_text(encoding="utf-8").splitlines()[-1]
        self.assertRegex(published, r"^gh release create v1\.2\.0 --draft ")
        for name in (r"SHA256SUMS", r"leat-image_1\.2\.0_\w+\.tar\.gz", r"leat_1\.2\.0-1\.deb12_arch_[a-z]+\.deb",
                     r"leat-1\.2\.0-arch\.tar\.xz", r"leat-1\.2\.0-arch\.whl", r"leat-1\.2\.0-library-sources\.tar"):
            self.assertRegex(published, f" build/dist/{name}")
        self.assertEqual((self.tree / "build" / "notes.md").read_text(encoding="utf-8"), "\n- New.\n\n")
        subprocess.run(["sha256sum", "--check", "--quiet", "SHA256SUMS"], cwd=self.tree / "build" / "dist", check=True)

    def test_a_source_is_taken_only_with_its_checksum(self):
        self.write("v1.tgz", "other code")
        for step in "portable", "sources":
            self.release(step, "v1.2.0")
        with tarfile.open(self.tree / "build/dist/leat-1.2.0-library-sources.tar") as sources:
            self.assertEqual(sources.extractfile("leat-1.2.0-library-sources/gmp_v1.tgz").read(), b"code")
        (self.tree / "mirror/v1.tgz").unlink()
        self.assertIn("no file with the SHA-256", self.release("sources", "v1.2.0", code=2))

    def test_a_tag_of_another_version_is_refused(self):
        self.assertIn("tag the commit as v1.2.0", self.release("packages", "v1.3.0", code=2))

    def test_an_open_changelog_is_refused(self):
        self.write("CHANGELOG.md", "## 1.2.0 (unreleased)\n\n- New.\n")
        self.release("packages", "v1.2.0")
        self.assertIn("close it first", self.release("publish", "v1.2.0", code=2))


if __name__ == "__main__":
    unittest.main()
