#!/usr/bin/env python3
"""Checks that Rust code written against the released API still compiles. See README.md."""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from program import Program
from rustdoc import Api

RELEASE = "c0b52f9c"
# Crate name: package name and directory.
LIBRARIES = {
    "protocol": ("engine-protocol", "modules/protocol"),
    "host": ("engine-host", "modules/host"),
    "modules": ("modules", "modules"),
    "services": ("engine-services", "engine/services"),
    "language": ("engine-language", "engine/language"),
    "engine": ("engine", "engine"),
}
ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target/api")).resolve()
# RUSTC_BOOTSTRAP unlocks rustdoc's JSON output. Changing it rebuilds the dependencies, so every Cargo command gets it.
ENVIRONMENT = {
    **os.environ,
    "CARGO_TARGET_DIR": str(TARGET),
    "RUSTC_BOOTSTRAP": "1",
    "RUSTDOCFLAGS": "-Zunstable-options --output-format json --document-hidden-items --cap-lints allow",
}


def describe_release() -> Path:
    """Returns a directory with the release's rustdoc JSON and Cargo metadata, building it on first use."""
    cache = TARGET / f"api-{RELEASE}"
    if (cache / "metadata.json").exists():
        return cache
    archive = subprocess.run(["git", "archive", RELEASE], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode != 0:
        sys.exit(f"error: cannot export commit {RELEASE}; in a shallow clone, run `git fetch --unshallow`")
    with tempfile.TemporaryDirectory() as source:
        subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
        packages = [f"--package={package}" for package, _ in LIBRARIES.values()]
        subprocess.run(["cargo", "doc", "--locked", "--no-deps", "--lib", *packages], cwd=source, env=ENVIRONMENT, check=True)
        metadata = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=source)
    cache.mkdir(exist_ok=True)
    for name in LIBRARIES:
        shutil.copy(max(TARGET.glob(f"*/doc/{name}.json"), key=os.path.getmtime), cache)
    (cache / "metadata.json").write_bytes(metadata)
    return cache


def released_dependencies(metadata: dict[str, Any]) -> dict[str, str]:
    """Returns a manifest line for each third-party crate that the release used, by crate name."""
    lines = {}
    for package in metadata["packages"]:
        for dependency in package["dependencies"]:
            if dependency["source"] and dependency["kind"] is None:
                name, version = dependency["name"], dependency["req"]
                lines[name.replace("-", "_")] = f'{name} = {{ version = "{version}", default-features = false }}'
    return lines


def write_package(directory: Path, tree: Path, source: str, dependencies: list[str]) -> None:
    """Writes a Cargo package that depends on the libraries in `tree`, with that tree's lock file and configuration."""
    libraries = [f'{name} = {{ package = "{package}", path = {json.dumps(str(tree / path))} }}' for name, (package, path) in LIBRARIES.items()]
    manifest = [
        '[package]\nname = "api-user"\nedition = "2024"\n[lib]\npath = "lib.rs"\n[workspace]',
        # The release's own setting, so that the dependencies built for rustdoc are reused.
        '[profile.dev]\ndebug = "line-tables-only"',
        "[dependencies]",
        *libraries,
        *dependencies,
    ]
    (directory / ".cargo").mkdir(parents=True, exist_ok=True)
    (directory / "Cargo.toml").write_text("\n".join(manifest) + "\n")
    (directory / "lib.rs").write_text(source)
    for name in ("Cargo.lock", ".cargo/config.toml"):
        shutil.copy(tree / name, directory / name)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tree", nargs="?", type=Path, default=ROOT, help="the source tree to check (default: this one)")
    tree = parser.parse_args().tree.resolve()

    cache = describe_release()
    dependencies = released_dependencies(json.loads((cache / "metadata.json").read_text()))
    api = Api({name: json.loads((cache / f"{name}.json").read_text()) for name in LIBRARIES}, set(dependencies))
    program = Program(api)
    package = TARGET / "api-user"
    write_package(package, tree, program.source(), [dependencies[name] for name in sorted(api.used_dependencies)])
    (package / "skipped.txt").write_text("".join(f"{line}\n" for line in program.skipped))

    if subprocess.run(["cargo", "check"], cwd=package, env=ENVIRONMENT, check=False).returncode != 0:
        print(f"error: {package}/lib.rs, which uses the API of {RELEASE}, does not compile against {tree}", file=sys.stderr)
        return 1
    print(f"The API of {RELEASE} is intact: {len(program.checks)} checks passed, {len(program.skipped)} skipped ({package}/skipped.txt)")
    return 0


if __name__ == "__main__":
    sys.exit(main())
