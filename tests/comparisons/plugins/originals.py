"""Gets the original plugins from the `ansible` package, and reads their option lists."""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
import tempfile
import zipfile
from pathlib import Path
from typing import Any, Sequence

from spec import Plugin

PACKAGE = "ansible==14.5.0"


def collections(ansible: Path, cache: Path, plugins: list[Plugin]) -> Path:
    """Unpacks the plugins' collections. This takes seconds; installing the package takes minutes."""
    directory = cache / f"plugins-{PACKAGE.replace('==', '-')}"
    directory.mkdir(parents=True, exist_ok=True)
    if not list(directory.glob("*.whl")):
        subprocess.run([ansible / "pip", "download", "-q", "--no-deps", "--ignore-requires-python", "-d", directory, PACKAGE], check=True)
    names = {"/".join(plugin.name.split(".")[:2]) for plugin in plugins if plugin.documented is None}
    for name in sorted((names - {"ansible/builtin"}) | {"community/library_inventory_filtering_v1"}):
        prefix = f"ansible_collections/{name}/"
        if (directory / prefix).exists():
            continue
        with zipfile.ZipFile(next(directory.glob("*.whl"))) as wheel, tempfile.TemporaryDirectory(dir=directory) as unpacked:
            wheel.extractall(unpacked, [path for path in wheel.namelist() if path.startswith(prefix) and "/tests/" not in path])
            (directory / prefix).parent.mkdir(parents=True, exist_ok=True)
            Path(unpacked, prefix).rename(directory / prefix)
    return directory


def install_debian_packages(names: Sequence[str]) -> None:
    if names and subprocess.run(["dpkg", "--status", *names], capture_output=True, check=False).returncode != 0:
        subprocess.run(["apt-get", "install", "-qy", "--no-install-recommends", *names], check=True)


def libraries(ansible: Path, directory: Path, plugin: Plugin) -> Path:
    """Installs the original's libraries once, at the versions that its collection requires. Returns a directory for `PYTHONPATH`."""
    install_debian_packages(plugin.debian_packages)
    key = " ".join([str((ansible / "python").resolve()), *plugin.libraries])
    target = directory / f"libraries-{hashlib.sha256(key.encode()).hexdigest()[:8]}"
    if plugin.libraries and not target.exists():
        requirements = directory.joinpath("ansible_collections", *plugin.name.split(".")[:2], "requirements.txt")
        constraints = ["--constraint", str(requirements)] if requirements.exists() else []
        with tempfile.TemporaryDirectory(dir=directory) as temporary:
            staged = Path(temporary, "libraries")
            subprocess.run([ansible / "pip", "install", "-q", "--no-compile", "--target", staged, *constraints, *plugin.libraries], check=True)
            staged.rename(target)
    return target


def option_lists(ansible: Path, directory: Path, plugins: list[Plugin]) -> dict[str, Any]:
    """Returns each plugin's documented options, by `KIND NAME`."""
    options = {f"{plugin.kind} {plugin.name}": plugin.documented for plugin in plugins}
    packaged = [plugin for plugin in plugins if plugin.documented is None]
    for kind in {plugin.kind for plugin in packaged}:
        names = [plugin.name for plugin in packaged if plugin.kind == kind]
        process = subprocess.run(
            [ansible / "ansible-doc", "--json", "-t", kind, *names],
            env={**os.environ, "ANSIBLE_COLLECTIONS_PATH": str(directory)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            check=True,
        )
        pages = json.loads(process.stdout)
        options.update({f"{kind} {name}": pages[name]["doc"]["options"] for name in names})
    return options
