"""The record of a released commit's API, which spares the check from building that commit."""

from __future__ import annotations

import gzip
import json
from dataclasses import asdict, dataclass
from pathlib import Path

from libraries import compatible_versions
from program import Program
from rustdoc import Api, Json
from surface import Surface

DIRECTORY = Path(__file__).resolve().parent / "releases"


@dataclass
class Release:
    commit: str
    # The third-party crates whose types appear in the API, with their compatible versions.
    dependencies: dict[str, str]
    names: list[str]
    checks: list[str]
    skipped: list[str]

    @staticmethod
    def describe(commit: str, api: Api, third_party: dict[str, Json]) -> Release:
        program = Program(api)
        dependencies = {name: compatible_versions(third_party[name]["version"]) for name in sorted(api.used_dependencies)}
        return Release(commit, dependencies, Surface(api).names(), sorted(set(program.checks)), sorted(set(program.skipped)))

    @staticmethod
    def load_all() -> list[Release]:
        return [Release(**json.loads(gzip.decompress(file.read_bytes()))) for file in sorted(DIRECTORY.glob("*.json.gz"))]

    def save(self) -> None:
        text = json.dumps(asdict(self), indent=0) + "\n"
        (DIRECTORY / f"{self.commit}.json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))
