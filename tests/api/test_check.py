#!/usr/bin/env python3
"""Tests the API check on a small workspace: a facade, an internal crate and a second public crate."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from check import find_additions, find_breaks
from libraries import ENVIRONMENT, ROOT, Libraries
from release import Release

DEPENDENCIES = {"protocol": [], "run": ["protocol"], "engine": ["protocol", "run"]}
RELEASED = {
    "protocol": """
        pub mod messages { pub struct Request; }
        pub trait Module { fn name(&self); /* trait */ }
        #[non_exhaustive] pub enum Notice { Old, /* notice */ }
    """,
    "run": "pub mod apply { pub struct Settings { pub forks: u8 } pub fn start(_: u8) {} /* apply */ }",
    "engine": "pub use protocol; pub mod apply { pub use run::apply::{Settings, start}; }",
}


def build(directory: Path, sources: dict[str, str]) -> Libraries:
    for name, source in sources.items():
        (directory / name / "src").mkdir(parents=True)
        (directory / name / "src/lib.rs").write_text(source)
        dependencies = "".join(f'{other}.path = "../{other}"\n' for other in DEPENDENCIES[name])
        (directory / name / "Cargo.toml").write_text(f'[package]\nname = "{name}"\nedition = "2024"\n[dependencies]\n{dependencies}')
    (directory / "Cargo.toml").write_text('[workspace]\nresolver = "3"\nmembers = ["engine"]\n')
    shutil.copytree(ROOT / ".cargo", directory / ".cargo")
    subprocess.run(["cargo", "generate-lockfile", "--offline", "--quiet"], cwd=directory, check=True)
    return Libraries(directory, directory / "target")


class CheckTest(unittest.TestCase):
    release: Release

    @classmethod
    def setUpClass(cls) -> None:
        with tempfile.TemporaryDirectory() as directory:
            cls.release = Release.describe("v1", build(Path(directory).resolve(), RELEASED).describe(), {})

    def check(self, *edits: tuple[str, str, str]) -> tuple[str, list[str]]:
        """Returns the breaks and additions after some edits. An edit replaces text in a crate, or appends if the old text is empty."""
        sources = dict(RELEASED)
        for crate, old, new in edits:
            self.assertIn(old, sources[crate])
            sources[crate] = sources[crate].replace(old, new) if old else sources[crate] + new
        with tempfile.TemporaryDirectory() as directory:
            libraries = build(Path(directory).resolve(), sources)
            return "".join(find_breaks(libraries, [self.release])), find_additions(libraries, [self.release])

    def test_excluded_additions_and_moves_pass(self) -> None:
        result = self.check(
            ("protocol", "", "pub mod model { pub struct Id; } pub mod wire { pub struct Frame; }"),
            ("protocol", "pub mod messages { pub struct Request; }", "mod moved { pub struct Call; } pub mod messages { /* messages */ }"),
            ("protocol", "/* messages */", "pub use crate::moved::Call as Request; pub mod unstable { pub fn send() {} }"),
            ("protocol", "", "impl From<model::Id> for messages::Request { fn from(_: model::Id) -> Self { Self } }"),
            ("protocol", "", "impl model::Id { pub fn new() {} } #[doc(hidden)] impl messages::Request { pub fn size() {} }"),
            ("protocol", "/* trait */", "#[doc(hidden)] fn resources(&self) {}"),
            ("protocol", "/* notice */", "#[doc(hidden)] New { host: u8 }"),
            ("run", "/* apply */", "pub struct Options; impl Settings { #[doc(hidden)] pub fn options() -> Options { Options } }"),
        )
        self.assertEqual(result, ("", []))

    def test_public_additions_are_found(self) -> None:
        result = self.check(
            ("protocol", "", "#[doc(hidden)] pub fn hidden() {}"),
            ("protocol", "pub struct Request;", "#[derive(Clone)] pub struct Request; pub mod model {}"),
            ("protocol", "/* trait */", "fn resources(&self) {}"),
            ("protocol", "/* notice */", "New"),
            ("run", "/* apply */", "pub struct Options; impl Settings { pub fn new() {} }"),
            ("engine", "Settings, start", "Options, Settings, start"),
        )
        expected = [
            "engine::apply::Options",
            "engine::apply::Settings::new",
            "protocol::Module::resources",
            "protocol::Notice::New",
            "protocol::hidden",
            "protocol::messages::Request: std::clone::Clone",
            "protocol::messages::model",
        ]
        self.assertEqual(result, ("", expected))

    def test_a_removal_is_a_break(self) -> None:
        breaks, _ = self.check(("engine", "Settings, start", "Settings"))
        self.assertIn("unresolved import `engine::apply::start`", breaks)

    def test_hiding_does_not_excuse_a_break(self) -> None:
        breaks, _ = self.check(
            ("run", "pub forks: u8", "pub forks: u8, #[doc(hidden)] pub serial: u8"),
            ("protocol", "/* trait */", "#[doc(hidden)] fn resources(&self);"),
        )
        self.assertIn("missing field `serial`", breaks)
        self.assertIn("missing: `resources`", breaks)


if __name__ == "__main__":
    ENVIRONMENT["CARGO_TERM_QUIET"] = "true"
    unittest.main()
