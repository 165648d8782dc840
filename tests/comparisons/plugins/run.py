#!/usr/bin/env python3
"""Checks that native plugins honour, or refuse by name, every option of their originals."""

from __future__ import annotations

import argparse
import difflib
import importlib
import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any, Iterator

import originals
from mock_server import CERTIFICATES, MockServer, create_certificates
from spec import Plugin, Sample
from trial import Observation, Runner, Source

#: These select the plugin or are its terms, so every run uses them.
NOT_OPTIONS = {"plugin", "_terms", "_raw"}


@dataclass
class Checker:
    plugin: Plugin
    engine: Runner
    original: Runner | None
    verbose: bool

    @cached_property
    def baseline(self) -> Observation:
        return self.engine.run(self.plugin, Sample())

    def problems(self, documented: dict[str, Any], only: str) -> Iterator[str]:
        plugin = self.plugin
        known = {str(source) for name, about in documented.items() for source in self.sources(name, about)}
        for name in sorted({*plugin.samples, *plugin.refused, *plugin.no_effect} - known - set(documented)):
            yield f"{name}: the original has no such option"
        for description, sample in {"baseline": Sample(), **plugin.scenarios}.items():
            if re.search(only, description):
                seen = self.engine.run(plugin, sample)
                yield from (f"{description}: {problem}" for problem in self.expectations(sample, seen, "", None))
        for name, about in documented.items():
            if name in {*NOT_OPTIONS, *plugin.no_effect, *plugin.shared} or not re.search(only, name):
                continue
            if name not in plugin.samples and name not in plugin.refused:
                yield f"{name}: is not in `samples`, `refused` or `no_effect`"
            values = json.dumps([sample.value for sample in samples(plugin.samples, name)], default=str)
            for part in about.get("suboptions", []) if name in plugin.samples else []:
                if f'"{part}":' not in values:
                    yield f"{name}: no sample sets `{part}`"
            sources = [source for source in self.sources(name, about) if str(source) not in plugin.no_effect]
            for sample in samples(plugin.refused, name):
                yield from self.check_refused(name, sample, sources)
            for index, sample in enumerate(samples(plugin.samples, name)):
                yield from self.check_honoured(name, sample, sources if index == 0 else sources[:1])

    def sources(self, name: str, about: dict[str, Any]) -> list[Source]:
        takes_options = self.plugin.kind in ("inventory", "lookup")
        sources = [Source("option", alias) for alias in [name, *about.get("aliases", [])] if takes_options]
        sources += [Source("env", entry["name"]) for entry in about.get("env", [])]
        sources += [Source("env", variable) for variable in self.plugin.undocumented_env.get(name, [])]
        sources += [Source("ini", entry["key"], entry["section"]) for entry in about.get("ini", [])]
        return sources + [Source("vars", entry["name"]) for entry in about.get("vars", [])]

    def check_refused(self, name: str, sample: Sample, sources: list[Source]) -> Iterator[str]:
        for source in sources:
            seen = self.engine.run(self.plugin, sample, name, source)
            if not (seen.failed and any(f"`{word}`" in seen.messages for word in (name, source.name))):
                yield f"{source}: is not refused by name\n{seen.messages}"

    def check_honoured(self, name: str, sample: Sample, sources: list[Source]) -> Iterator[str]:
        # Most samples need no setup, so their run without the option is the baseline.
        setup = Sample(options=sample.options, env=sample.env, files=sample.files, terms=sample.terms, arguments=sample.arguments)
        is_baseline = setup == Sample() and not sample.previous and name not in self.plugin.options
        control = self.baseline if is_baseline else self.engine.run(self.plugin, sample, name)
        first, *others = [self.engine.run(self.plugin, sample, name, source) for source in sources]
        if first.effect() == control.effect():
            yield f"{sources[0]}: {sample.value!r} is accepted and ignored"
        for problem in self.expectations(sample, first, name, sources[0]):
            yield f"{sources[0]}: {sample.value!r}: {problem}"
        for source, seen in zip(sources[1:], others):
            if seen.effect() != first.effect():
                yield f"{source}: does not have the effect of {sources[0]}\n{difference(str(first), str(seen))}"

    def expectations(self, sample: Sample, seen: Observation, name: str, source: Source | None) -> Iterator[str]:
        if self.verbose:
            print(f"--- {self.plugin.name} {source or ''}\n{seen}")
        if seen.failed != sample.fails:
            yield f"{'fails' if seen.failed else 'succeeds'} unexpectedly\n{seen.messages}"
            return
        if sample.hosts is not None and seen.hosts() != sorted(sample.hosts):
            yield f"the hosts are {seen.hosts()}, not {sorted(sample.hosts)}"
        yield from (f"{text!r} is missing" for text in sample.shows if text not in str(seen))
        yield from (f"{text!r} is present" for text in sample.hides if text in str(seen))
        if sample == Sample() and self.baseline.effect() != seen.effect():
            yield "two identical runs differ, so `volatile` is incomplete"
        if self.original and not sample.differs and self.plugin.documented is None:
            # For `requests`, this variable overrides a plugin's own TLS options.
            uses_trusted_ca = not any(":8443" in call for call in seen.calls)
            env = {} if uses_trusted_ca else {"REQUESTS_CA_BUNDLE": ""}
            reference = self.original.run(self.plugin, replace(sample, env={**sample.env, **env}), name, source)
            expected, actual = (self.comparable(observation) for observation in (reference, seen))
            if expected != actual:
                details = reference.messages[:1000] if reference.failed else difference(expected, actual)
                yield f"differs from the original\n{details}"

    def comparable(self, seen: Observation) -> str:
        if seen.failed:
            return "failed"
        result = unwrapped(seen.result)
        if self.plugin.kind == "inventory":
            result["_meta"] = {"hostvars": result["_meta"]["hostvars"]}
            for group in result.values():
                group.update({key: sorted(group[key]) for key in ("hosts", "children") if key in group})
        return json.dumps(self.plugin.comparable(result), indent=1, sort_keys=True)


def unwrapped(value: Any) -> Any:
    """Copies a result without the wrappers that Ansible prints around untrusted strings."""
    if isinstance(value, dict):
        return value.get("__ansible_unsafe", {key: unwrapped(item) for key, item in value.items()})
    return [unwrapped(item) for item in value] if isinstance(value, list) else value


def samples(table: dict[str, Any], name: str) -> list[Sample]:
    given = table.get(name, ())
    return [item if isinstance(item, Sample) else Sample(item) for item in (given if isinstance(given, tuple) else [given])]


def difference(expected: str, actual: str) -> str:
    lines = list(difflib.unified_diff(expected.splitlines(), actual.splitlines(), lineterm="", n=1))
    return "\n".join(line[:200] for line in lines[2:60])


def load_plugins(names: list[str]) -> list[Plugin]:
    """Loads the plugins whose `KIND NAME` contains one of `names`, or all of them."""
    files = [path for kind in ("inventory", "lookup", "vars", "callback") for path in Path(__file__).parent.glob(f"{kind}_*.py")]
    plugins = [plugin for path in sorted(files) for plugin in importlib.import_module(path.stem).PLUGINS]
    return [plugin for plugin in plugins if any(name in f"{plugin.kind} {plugin.name}" for name in names or [""])]


def isolate(plugins: list[Plugin], engine: Path) -> MockServer:
    """Sets up the new namespaces: only loopback, a private `/run`, and names that resolve to the mock."""
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run"], check=True)
    host_names = sorted({name for plugin in plugins for name in plugin.host_names})
    Path("/run/hosts").write_text("".join(f"127.0.0.1 {name}\n" for name in ["localhost", os.uname().nodename, *host_names]))
    subprocess.run(["mount", "--bind", "/run/hosts", "/etc/hosts"], check=True)
    Path("/run/engine").mkdir()
    for name in ("ansible-inventory", "ansible-playbook"):
        Path("/run/engine", name).symlink_to(engine)
    create_certificates(host_names)
    return MockServer({path for plugin in plugins for path in plugin.sockets})


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="check only plugins whose type and name contain one of these")
    parser.add_argument("--engine", default=shutil.which("engine"), type=Path, help="the program to check")
    parser.add_argument("--ansible", required=True, type=Path, help="the `bin` directory of ansible-core's environment")
    parser.add_argument("--only", default="", help="a regular expression for the options and scenarios to check")
    parser.add_argument("--compare", action="store_true", help="compare results with the originals, which need their libraries")
    parser.add_argument("--verbose", action="store_true", help="print the result and the requests of each sample")
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    plugins = load_plugins(arguments.names)
    if not plugins or not arguments.engine:
        parser.error("no plugin matches" if arguments.engine else "`engine` is not on PATH")
    cache = Path(os.environ.get("ENGINE_TEST_CACHE", "/var/cache/engine-tests"))
    collections = originals.collections(arguments.ansible, cache, plugins)
    libraries: dict[str, Path] = {}
    if arguments.compare:
        plugins = [plugin.for_comparison or plugin for plugin in plugins]
        libraries = {plugin.name: originals.libraries(arguments.ansible, collections, plugin) for plugin in plugins}
    if not arguments.isolated:
        os.execvp("unshare", ["unshare", "--map-root-user", "--net", "--mount", sys.executable, "-B", *sys.argv, "--isolated"])
    mock = isolate(plugins, arguments.engine.resolve())
    documented = originals.option_lists(arguments.ansible, collections, plugins)
    engine = Runner(Path("/run/engine"), mock, {})
    original_env = {"ANSIBLE_COLLECTIONS_PATH": str(collections), "REQUESTS_CA_BUNDLE": str(CERTIFICATES / "trusted-ca.pem")}
    original_env["ANSIBLE_DEPRECATION_WARNINGS"] = "false"
    failures = 0
    for plugin in plugins:
        original = None
        if arguments.compare:
            original = Runner(arguments.ansible.absolute(), mock, {**original_env, "PYTHONPATH": str(libraries[plugin.name])})
        options = documented[f"{plugin.kind} {plugin.name}"]
        problems = list(Checker(plugin, engine, original, arguments.verbose).problems(options, arguments.only))
        print(f"{plugin.kind} {plugin.name}: {len(options)} options, {len(problems)} problems", flush=True)
        for problem in problems:
            print("  " + problem.rstrip().replace("\n", "\n      "))
        failures += len(problems)
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
