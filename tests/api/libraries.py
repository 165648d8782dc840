"""Runs Cargo, rustdoc and rustc on the libraries of a source tree."""

from __future__ import annotations

import json
import os
import subprocess
from pathlib import Path

from rustdoc import PUBLIC_CRATES, Api, Json, remove_hidden_members

ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target/api")).resolve()
# RUSTC_BOOTSTRAP unlocks rustdoc's JSON output. Changing it rebuilds the dependencies, so every Cargo command gets it.
ENVIRONMENT = {
    **os.environ,
    "RUSTC_BOOTSTRAP": "1",
    "RUSTDOCFLAGS": "-Zunstable-options --output-format json --document-hidden-items --cap-lints allow",
}


class Libraries:
    """The public crates of a source tree, and the internal crates that they use. Creating it runs `cargo check`."""

    def __init__(self, tree: Path, target: Path = TARGET) -> None:
        self.tree = tree
        self.target = target
        version = subprocess.check_output(["rustc", "-vV"], cwd=tree, text=True)
        self.platform = version.split("host: ")[1].split()[0]
        metadata = json.loads(self.cargo("metadata", "--format-version=1", f"--filter-platform={self.platform}"))
        packages = {package["id"]: package for package in metadata["packages"]}
        graph = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}

        # Crate name: package.
        self.own: dict[str, Json] = {}
        self.third_party: dict[str, Json] = {}
        pending = [id for id in metadata["workspace_members"] if crate_name(packages[id]) in PUBLIC_CRATES]
        while pending:
            package = packages[pending.pop()]
            name = crate_name(package)
            if package["source"]:
                self.third_party[name] = package
            elif name not in self.own:
                self.own[name] = package
                pending += [edge["pkg"] for edge in graph[package["id"]] if any(use["kind"] is None for use in edge["dep_kinds"])]
        self.selection = ["--lib", *(f"--package={package['name']}" for package in self.own.values())]

        # Package ID: the `.rmeta` file of its library.
        self.compiled: dict[str, str] = {}
        for message in map(json.loads, self.cargo("check", "--message-format=json-render-diagnostics", *self.selection).splitlines()):
            for file in message.get("filenames", []):
                # Build scripts and derive macros have their own copies of some crates, outside the platform's directory.
                if file.endswith(".rmeta") and Path(file).is_relative_to(self.target / self.platform):
                    self.compiled[message["package_id"]] = file

    def cargo(self, *arguments: str) -> str:
        environment = {**ENVIRONMENT, "CARGO_TARGET_DIR": str(self.target)}
        return subprocess.check_output(["cargo", *arguments, "--locked"], cwd=self.tree, env=environment, text=True)

    def describe(self, with_hidden_members: bool = False) -> Api:
        """Runs rustdoc."""
        directory = self.target / self.platform / "doc"
        # All trees write to the same files, and Cargo would take another tree's files for up to date.
        last_tree = self.target / "documented-tree"
        if not last_tree.exists() or last_tree.read_text() != str(self.tree):
            for file in directory.glob("*.json"):
                file.unlink()
            last_tree.write_text(str(self.tree))
        self.cargo("doc", "--no-deps", *self.selection)
        crates = {name: json.loads((directory / f"{name}.json").read_text()) for name in sorted(self.own)}
        if not with_hidden_members:
            for crate in crates.values():
                remove_hidden_members(crate)
        return Api(crates, set(self.third_party))

    def compiler_errors(self, source: Path, dependencies: set[str]) -> str | None:
        """Type-checks a library that uses the public crates and some third-party crates. Returns None if it compiles."""
        packages = {name: package for name, package in self.own.items() if name in PUBLIC_CRATES}
        packages.update({name: self.third_party[name] for name in dependencies})
        command = ["rustc", "--edition=2024", "--crate-type=lib", "--emit=metadata", f"--target={self.platform}", f"--out-dir={source.parent}"]
        command += [f"-Ldependency={directory}/debug/deps" for directory in (self.target / self.platform, self.target)]
        command += [f"--extern={name}={self.compiled[package['id']]}" for name, package in packages.items()]
        result = subprocess.run([*command, str(source)], cwd=self.tree, stderr=subprocess.PIPE, text=True, check=False)
        return result.stderr if result.returncode != 0 else None


def crate_name(package: Json) -> str:
    """Returns the name of a package's library, or an empty string if it has none."""
    return next((target["name"] for target in package["targets"] if {"lib", "rlib", "proc-macro"} & set(target["kind"])), "")


def compatible_versions(version: str) -> str:
    """Returns the part of a version that all compatible versions share: `2` for 2.5.0, and `0.23` for 0.23.1."""
    major, minor, _ = version.split(".", 2)
    return major if major != "0" else f"0.{minor}"
