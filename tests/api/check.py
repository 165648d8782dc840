#!/usr/bin/env python3
"""Checks that the Rust API has everything that was released, and nothing else that is not in additions.txt. See README.md."""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

from libraries import ROOT, Libraries, compatible_versions
from program import source
from release import Release
from surface import Surface

ADDITIONS = Path(__file__).resolve().parent / "additions.txt"
# These releases predate the versioning policy, so their hidden members are stable too.
BEFORE_POLICY = ("c0b52f9c", "9a7c455f")


def find_breaks(libraries: Libraries, releases: list[Release]) -> list[str]:
    """Compiles the releases' checks against the libraries."""
    errors = []
    for release in releases:
        for name, version in release.dependencies.items():
            package = libraries.third_party.get(name)
            if package is None or compatible_versions(package["version"]) != version:
                errors.append(f"the API of {release.commit} has types of {name} {version}, which is no longer a dependency")
    if errors:
        return errors
    file = libraries.target / "released_api.rs"
    file.write_text(source({check: release.commit for release in releases for check in release.checks}))
    output = libraries.compiler_errors(file, {name for release in releases for name in release.dependencies})
    return [] if output is None else [f"code written against a release no longer compiles. Each line of {file} names its release.\n{output}"]


def find_additions(libraries: Libraries, releases: list[Release]) -> list[str]:
    return Surface(libraries.describe()).additions({name for release in releases for name in release.names})


def compare_additions(found: set[str]) -> list[str]:
    listed = {line for line in ADDITIONS.read_text().splitlines() if line and not line.startswith("#")}
    problems = [
        (found - listed, "these items are public, but neither released nor in additions.txt. See tests/api/README.md"),
        (listed - found, "these lines of tests/api/additions.txt name no new public item. Delete them"),
    ]
    return ["\n  ".join([f"{message}:", *sorted(names)]) for names, message in problems if names]


def record(commit: str) -> list[str]:
    """Records a commit's API. Its checks must pass against the commit itself."""
    with tempfile.TemporaryDirectory() as tree:
        subprocess.run(["tar", "-x", "-C", tree], input=subprocess.check_output(["git", "archive", commit], cwd=ROOT), check=True)
        libraries = Libraries(Path(tree))
        release = Release.describe(commit, libraries.describe(with_hidden_members=commit in BEFORE_POLICY), libraries.third_party)
        errors = find_breaks(libraries, [release])
    if not errors:
        release.save()
    return errors


def check() -> list[str]:
    libraries, releases = Libraries(ROOT), Release.load_all()
    additions = set(find_additions(libraries, releases))
    errors = find_breaks(libraries, releases) + compare_additions(additions)
    if not errors:
        for release in releases:
            print(f"The API of {release.commit} is intact: {len(release.checks)} checks passed, {len(release.skipped)} skipped")
        print(f"All {len(additions)} additions are listed")
    return errors


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--additions", action="store_true", help="only print the items that no release had, as lines for additions.txt")
    action.add_argument("--record", metavar="COMMIT", help="record the API of a released commit or tag in releases/")
    options = parser.parse_args()

    try:
        if options.additions:
            sys.stdout.writelines(f"{name}\n" for name in find_additions(Libraries(ROOT), Release.load_all()))
            return 0
        errors = record(options.record) if options.record else check()
    except subprocess.CalledProcessError as error:
        errors = [f"`{' '.join(error.cmd[:2])}` failed"]
    for message in errors:
        print(f"error: {message}", file=sys.stderr)
    return 1 if errors else 0


if __name__ == "__main__":
    sys.exit(main())
