"""Runs a plugin once, in a fresh directory, and records everything that can be observed."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from mock_server import CERTIFICATES, MockServer
from spec import HOME, URL, Plugin, Sample

#: Credential chains end at a metadata service, which must be the mock too.
METADATA_ENV = {
    "AWS_EC2_METADATA_SERVICE_ENDPOINT": URL,
    "AZURE_POD_IDENTITY_AUTHORITY_HOST": URL,
    "GCE_METADATA_HOST": URL[len("http://") :],
    "GCE_METADATA_IP": URL[len("http://") :],
}
ALWAYS_VOLATILE = [r"x-amz-date: \w+", r"Signature=\w+", r"/\d{8}/", r"\b\d+(\.\d+)? ?m?s\b"]


@dataclass(frozen=True)
class Source:
    """One way to set an option: `option`, `env`, `ini` or `vars`."""

    kind: str
    name: str
    section: str = ""

    def __str__(self) -> str:
        return {"env": f"${self.name}", "ini": f"[{self.section}]{self.name}"}.get(self.kind, self.name)


@dataclass
class Observation:
    failed: bool
    #: The inventory, or the content of the file `result`.
    result: Any
    messages: str
    #: The requests to the mock and the invocations of programs, sorted.
    calls: list[str]

    def effect(self) -> tuple[bool, Any, list[str]]:
        """Returns what an option must change. A message alone does not honour an option."""
        return self.failed, self.result, self.calls

    def hosts(self) -> list[str]:
        return sorted({host for group in (self.result or {}).values() for host in group.get("hosts", [])})

    def __str__(self) -> str:
        return "\n".join([json.dumps(self.result, sort_keys=True), self.messages, *self.calls])


@dataclass
class Runner:
    """Runs `ansible-inventory` and `ansible-playbook` from the directory `programs`."""

    programs: Path
    mock: MockServer
    env: dict[str, str]

    def run(self, plugin: Plugin, sample: Sample, unset: str = "", source: Source | None = None) -> Observation:
        """Runs the sample without the option `unset`, and with its value in `source`."""
        cached: dict[str, str] = {}
        if sample.previous:
            self.run(plugin, replace(sample.previous, value=sample.value), unset, source)
            cached = {name: Path(HOME, name).read_text() for name in cache_files()}
        options = merged(plugin.options, {**sample.options, unset: None})
        env, files = merged(plugin.env, sample.env), merged({**plugin.files, **cached}, sample.files)
        variables: dict[str, Any] = {}
        if source and source.kind == "option":
            options[source.name] = sample.value
        elif source and source.kind == "vars":
            variables[source.name] = sample.value
        elif source and source.kind == "env":
            env[source.name] = as_setting(sample.value)
        elif source:
            header, config = f"[{source.section}]\n", files.get("ansible.cfg", "")
            config += "" if header in config else header
            files["ansible.cfg"] = config.replace(header, f"{header}{source.name} = {as_setting(sample.value)}\n")
        if plugin.kind == "inventory":
            # JSON is valid YAML.
            files[plugin.file_name] = json.dumps({"plugin": plugin.name, **options}, indent=1)
            command = ["ansible-inventory", "-i", plugin.file_name, "--list"]
        else:
            if plugin.kind == "lookup":
                terms = plugin.terms if sample.terms is None else sample.terms
                files["site.yml"] = lookup_playbook(plugin.name, list(terms), options)
            files["variables.json"] = json.dumps(variables)
            command = ["ansible-playbook", "-i", "localhost,", "-c", "local", "-e", "@variables.json", "site.yml"]
        seen = self.observe(plugin, [*command, *sample.arguments], env, files)
        seen.messages += "".join(Path(HOME, name).read_text() for name in sample.reads)
        return seen

    def observe(self, plugin: Plugin, command: list[str], env: dict[str, str], files: dict[str, str]) -> Observation:
        home = create_home(files)
        for name in cache_files():
            os.utime(home / name, (time.time() - 100,) * 2)
        self.mock.serve, self.mock.log = plugin.serve, []
        trusted = str(CERTIFICATES / "trusted-ca.pem")
        base = {"HOME": HOME, "PATH": f"{HOME}/bin:/usr/bin:/bin", "LC_ALL": "C.UTF-8", "SSL_CERT_FILE": trusted}
        process = subprocess.run(
            [str(self.programs / command[0]), *command[1:]],
            cwd=home,
            env={**base, **METADATA_ENV, **self.env, **env},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        messages, result = process.stderr, None
        # `ansible-inventory` only warns about a source that fails.
        failed = process.returncode != 0 or plugin.kind == "inventory" and "No inventory was parsed" in messages
        if plugin.kind != "inventory":
            messages += process.stdout
            result = (home / "result").read_text() if (home / "result").exists() else None
        elif not failed:
            # Some originals print messages before the inventory.
            result = json.loads(process.stdout[process.stdout.index("{\n") :])
        calls = self.mock.log + (home / "commands.log").read_text().splitlines()
        calls += [f"cached in {re.sub('[0-9a-f]{16}$', '', name)}" for name in cache_files()]
        for pattern in [*ALWAYS_VOLATILE, *plugin.volatile]:
            calls = [re.sub(pattern, "…", call) for call in calls]
        return Observation(failed, result, messages, sorted(calls))


def cache_files() -> list[str]:
    return [str(path.relative_to(HOME)) for path in Path(HOME).glob("inventory-cache*/*")]


def merged(base: dict[str, Any], changes: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in {**base, **changes}.items() if value is not None}


def as_setting(value: Any) -> str:
    """Formats a value for an environment variable or `ansible.cfg`."""
    if isinstance(value, list):
        return ",".join(map(str, value))
    return value if isinstance(value, str) else json.dumps(value)


def lookup_playbook(name: str, terms: list[Any], options: dict[str, Any]) -> str:
    arguments = [repr(name), *(f"probe_terms[{index}]" for index in range(len(terms)))]
    arguments += [f"{option}=probe_options[{option!r}]" for option in options]
    content = f"result: {{{{ lookup({', '.join(arguments)}) | to_json(sort_keys=true) }}}}"
    task = {"copy": {"content": content, "dest": f"{HOME}/result"}}
    variables = {"probe_terms": terms, "probe_options": options}
    return json.dumps([{"hosts": "all", "gather_facts": False, "vars": variables, "tasks": [task]}], indent=1)


def create_home(files: dict[str, str]) -> Path:
    home = Path(HOME)
    if home.exists():
        shutil.rmtree(home)
    home.mkdir(mode=0o700)
    for name in ("untrusted-ca.pem", "client.pem", "client.key"):
        shutil.copy(CERTIFICATES / name, home)
    for name, text in {"commands.log": "", **files}.items():
        path = home / name
        path.parent.mkdir(parents=True, exist_ok=True)
        if name.startswith("bin/"):
            program = path.with_name(f".{path.name}")
            program.write_text(text)
            program.chmod(0o700)
            text = f'#!/bin/sh\necho "{path.name} $*" >>{HOME}/commands.log\nexec {program} "$@"\n'
        path.write_text(text)
        path.chmod(0o700 if name.startswith("bin/") else 0o600)
    return home
