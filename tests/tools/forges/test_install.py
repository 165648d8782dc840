"""Runs .github/install.sh without root, against a release on a loopback server."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

from mocks import RELEASE, Response, Server, publish_release
from workspace import REPOSITORY

NOBODY = 65534
PROGRAM = b"#!/bin/sh\necho engine 1.2.3\n"


class Install(unittest.TestCase):
    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        self.root.chmod(0o755)
        self.home, self.bin, self.temp = self.root / "ann's home", self.root / "bin", self.root / "temp"
        for path in (self.home, self.bin, self.temp):
            path.mkdir()
            if os.geteuid() == 0:
                os.chown(path, NOBODY, NOBODY)
        self.program = self.home / ".local/bin/engine"
        self.files: dict[str, bytes] = {}
        self.digest = publish_release(self.files, PROGRAM)
        (self.archive,) = (path for path in self.files if path.endswith(".tar.gz"))
        self.server = Server(lambda request: Response(200, self.files[request.path]) if request.path in self.files else Response(404))
        self.addCleanup(self.server.close)

    def install(self, *options: str, code: int = 0, repository: str | None = None) -> str:
        """Pipe the script to a shell, check its exit code and that it cleans up, and return its output."""
        environment = {
            "PATH": f"{self.bin}:/usr/bin:/bin",
            "HOME": str(self.home),
            "TMPDIR": str(self.temp),
            "ENGINE_REPOSITORY": f"{self.server.url}/tools/engine" if repository is None else repository,
        }
        user: dict[str, Any] = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        process = subprocess.run(
            ["sh", "-s", "--", "--version", "v1.2.3", *options],
            input=(REPOSITORY / ".github/install.sh").read_text(),
            cwd=self.home,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
            **user,
        )
        self.assertEqual(process.returncode, code, process.stdout)
        self.assertEqual([*self.temp.iterdir(), *self.home.rglob(".engine*")], [])
        return str(process.stdout)

    def pretend_to_be(self, system: str, machine: str) -> None:
        (self.bin / "uname").write_text(f'#!/bin/sh\nif [ "$1" = -s ]; then echo {system}; else echo {machine}; fi\n')
        (self.bin / "uname").chmod(0o755)

    def test_installs_in_the_home_directory(self) -> None:
        self.assertEqual(self.install(), f"Installed engine 1.2.3 as {self.program}\nTo use it, put {self.program.parent} first on your PATH.\n")
        self.assertEqual((self.program.read_bytes(), self.program.stat().st_mode & 0o777), (PROGRAM, 0o755))
        self.assertEqual((self.home / ".local/share/man/man1/engine.1.gz").read_bytes(), b"manual")

    def test_replaces_a_running_program(self) -> None:
        self.install()
        shutil.copyfile("/bin/sh", self.program)
        with subprocess.Popen(["sh"], executable=self.program, stdin=subprocess.PIPE):
            self.install()
        self.assertEqual(self.program.read_bytes(), PROGRAM)

    def test_failures_keep_the_installed_program(self) -> None:
        self.install()
        publish_release(self.files, b"#!/bin/sh\nexit 126\n")
        self.assertIn("does not run on this machine", self.install(code=1))
        self.files[self.archive] += b"\0"
        self.assertIn("has the SHA-256 digest", self.install(code=1))
        del self.files[self.archive]
        self.assertIn(f"cannot download {Path(self.archive).name}", self.install(code=1))
        self.assertEqual(self.program.read_bytes(), PROGRAM)

    def test_never_installs_without_a_checksum(self) -> None:
        self.files[f"{RELEASE}/SHA256SUMS"] = b"<html>Please log in</html>\n"
        self.assertIn("release 1.2.3 has no build for", self.install(code=1))
        del self.files[f"{RELEASE}/SHA256SUMS"]
        self.assertIn("cannot download SHA256SUMS", self.install(code=1))
        self.assertEqual(list(self.home.iterdir()), [])
        self.install(f"--sha256={self.digest.upper()}")

    def test_pinned_digest_overrides_the_release(self) -> None:
        publish_release(self.files, PROGRAM + b"# replaced\n")
        self.assertIn(f"not {self.digest}", self.install("--sha256", self.digest, code=1))

    def test_platforms(self) -> None:
        self.pretend_to_be("FreeBSD", "amd64")
        self.assertEqual(self.install(code=1), "error: engine has no build for FreeBSD amd64\n")
        self.assertEqual(self.server.requests, [])
        self.pretend_to_be("Darwin", "arm64")
        self.assertEqual(self.install(code=1), "error: release 1.2.3 has no build for Darwin arm64\n")
        publish_release(self.files, PROGRAM, "aarch64-apple-darwin")
        self.install()

    def test_prefixes(self) -> None:
        (self.root / "system").mkdir(0o555)
        self.assertIn("choose another --prefix", self.install("--prefix", str(self.root / "system"), code=1))
        self.install("--prefix", "-my tools")
        self.assertEqual((self.home / "-my tools/bin/engine").read_bytes(), PROGRAM)

    def test_repository_urls(self) -> None:
        self.assertIn("set --repository or ENGINE_REPOSITORY", self.install(code=1, repository=""))
        self.install("--repository", f"{self.server.url}/tools/engine.git", repository="")
        self.assertNotIn("secret", self.install(code=1, repository=self.server.url.replace("//", "//ann:secret@")))

    def test_invalid_options(self) -> None:
        self.assertIn("unknown option --prefx", self.install("--prefx", "a", code=1))
        self.assertIn("--prefix needs a value", self.install("--prefix", code=1))
        self.assertIn("set --version", self.install("--version", "../1", code=1))
        self.assertEqual(self.server.requests, [])
