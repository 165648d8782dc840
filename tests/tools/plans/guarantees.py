#!/usr/bin/env python3
"""Checks the four guarantees of plans on generated sequences of tasks. The oracle is a direct apply from the same state.

1. Planning changes nothing.
2. An apply does only what was reviewed.
3. A valid plan applies.
4. A plan is empty exactly when there is nothing to do.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import stat
import subprocess
import sys
import tempfile
import threading
from collections import Counter
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from sequences import FAMILIES, INCLUDED, LIBRARY_MODULE, SCRIPTS, Sequence, generate

EXIT_PENDING, EXIT_FAILED, EXIT_STALE = 2, 3, 5
APPLIES = "apply as planned"
FAILS = "fail with and without a plan"
STOPS = "stop before an unreviewed change, as an exception of guarantee 3 allows"
TEST_HOST_DIR = "/srv/guarantees"
TEST_HOST_TIMEOUT_SECONDS = 24 * 3600


class Violation(Exception):
    def __init__(self, guarantee: int, summary: str, details: str = "") -> None:
        super().__init__(f"guarantee {guarantee}: {summary}")
        self.details = details


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


class Site:
    """A project whose hosts are directories of this machine, and a web server for those directories."""

    def __init__(self, engine: Path, directory: Path) -> None:
        self.engine, self.directory, self.hosts = engine, directory, directory / "hosts"
        # A task may become another user.
        directory.chmod(0o755)
        for name, text in SCRIPTS.items():
            (directory / name).write_text(f"echo {name} >>log\n{text}\n")
        (directory / "included.yaml").write_text(json.dumps(INCLUDED))
        (directory / "library").mkdir()
        (directory / "library/database").write_text(LIBRARY_MODULE)
        # A plan tells the project's sources from a build's output by what git tracks.
        if shutil.which("git"):
            subprocess.run(["git", "init", "-q", str(directory)], check=True)
        self.server = ThreadingHTTPServer(("127.0.0.1", 0), partial(QuietHandler, directory=str(self.hosts)))
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def run(self, *arguments: str) -> tuple[int, str]:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.directory), "XDG_STATE_HOME": str(self.directory / "state")}
        command = [str(self.engine), *arguments]
        result = subprocess.run(command, cwd=self.directory, env=environment, input="", capture_output=True, text=True, check=False)
        return result.returncode, result.stdout + result.stderr

    def apply_directly(self) -> tuple[int, str]:
        return self.run("apply", "--yes", "-i", "inventory.yaml", "site.yaml")

    def on_hosts(self, script: str) -> str:
        """Run a script in each host's directory. It may fail, as when it resets what does not exist."""
        hosts = sorted(self.hosts.glob("*")) if script else []
        return "".join(subprocess.run(["sh", "-c", script], cwd=host, capture_output=True, text=True, check=False).stdout for host in hosts)

    def prepare(self, sequence: Sequence) -> None:
        if FAMILIES[sequence.family].needs_root:
            self.on_hosts("umount app; rm -rf /var/lib/engine")
            Path("/etc/fstab").write_text("")
        for directory in [self.hosts, self.directory / "state"]:
            if directory.exists():
                shutil.rmtree(directory)
        for host in sequence.hosts():
            (self.hosts / host).mkdir(parents=True)
        server = f"http://127.0.0.1:{self.server.server_port}"
        variables = {"ansible_connection": "local", "d": f"{self.hosts}/{{{{ inventory_hostname }}}}", "server": server}
        (self.directory / "inventory.yaml").write_text(json.dumps({"all": {"hosts": dict.fromkeys(sequence.hosts()), "vars": variables}}))
        (self.directory / "site.yaml").write_text(json.dumps(sequence.playbook(), indent=1))
        self.on_hosts(FAMILIES[sequence.family].reset)
        if sequence.start != "fresh":
            self.apply_directly()
        if sequence.start not in ["fresh", "converged"]:
            self.on_hosts(sequence.start)
        for log in self.hosts.glob("*/log"):
            log.unlink()

    def observe(self, sequence: Sequence) -> dict[str, str]:
        state = {"system": self.on_hosts(FAMILIES[sequence.family].observe)}
        for path in self.hosts.rglob("*"):
            info = path.lstat()
            content = os.readlink(path) if path.is_symlink() else path.read_text() if path.is_file() else ""
            state[str(path)] = f"{stat.filemode(info.st_mode)} {info.st_uid == 0} {info.st_gid}\n{content}"
        return state


def difference(expected: dict[str, str], found: dict[str, str]) -> str:
    names = sorted(name for name in {*expected, *found} if expected.get(name) != found.get(name))
    return "".join(f"{name}: expected {expected.get(name)!r}, found {found.get(name)!r}\n" for name in names)


def check_reviewed(plan: str, applied: str, before: dict[str, str], after: dict[str, str]) -> None:
    """Check that the plan shows each command and each removal. The apply must report a handler that the plan lacks."""
    commands = {line for name, content in after.items() if name.endswith("/log") for line in content.splitlines()[1:]}
    for command in commands:
        shown = plan + (applied if command == "restart" else "")
        if f"../../{command}" not in shown and f"echo {command} >>log" not in shown:
            raise Violation(2, "an unreviewed command ran", command)
    for removed in map(Path, before.keys() - after.keys()):
        if removed.name not in plan and f"/{removed.parent.name}" not in plan and "(known after apply)" not in plan:
            raise Violation(2, "an unreviewed removal was made", str(removed))


def check(site: Site, sequence: Sequence) -> str:
    """Raise a `Violation`, or return the result."""
    site.prepare(sequence)
    direct_code, direct = site.apply_directly()
    expected = site.observe(sequence)
    site.prepare(sequence)
    before = site.observe(sequence)
    plan_code, plan = site.run("plan", "-v", "-i", "inventory.yaml", "site.yaml", "--out", "plan.json", "--detailed-exitcode")
    if site.observe(sequence) != before:
        raise Violation(1, "the plan changed a host", plan)
    if plan_code == EXIT_FAILED == direct_code:
        return FAILS
    if plan_code not in [0, EXIT_PENDING]:
        raise Violation(3, f"the plan exits with {plan_code}", plan)
    apply_code, applied = site.run("apply", "plan.json")
    after = site.observe(sequence)
    # Guarantee 2 takes precedence over guarantee 3.
    if apply_code == EXIT_STALE and any(message in applied for message in sequence.documented_refusals()):
        if "build.tmp: expected" in applied and not any(name.endswith("/build.tmp") for name in after):
            raise Violation(2, "a refused removal was made", plan + applied)
        check_reviewed(plan, applied, before, after)
        return STOPS
    if apply_code != direct_code:
        raise Violation(3, f"the saved plan exits with {apply_code}, and a direct apply with {direct_code}", plan + applied)
    if after != expected:
        raise Violation(2, "the end state is not that of a direct apply", plan + applied + difference(expected, after))
    check_reviewed(plan, applied, before, after)
    if plan_code == 0 and after != before and not sequence.hides_a_change():
        raise Violation(4, "the plan is empty, but the apply changes a host", plan + difference(before, after))
    totals = json.loads((site.directory / "plan.json").read_text())["totals"]
    promises_change = totals["create"] + totals["update"] + totals["delete"] > 0 and "(known after apply)" not in plan
    is_idle = "no changes" in direct or all(variation == "check_mode" for _, variation in sequence.steps)
    if promises_change and is_idle and direct_code == 0 and after == before:
        raise Violation(4, "the plan lists changes, but there is nothing to do", plan)
    return APPLIES if direct_code == 0 else FAILS


def shrink(site: Site, sequence: Sequence, violation: Violation) -> tuple[Sequence, Violation]:
    for simpler in sequence.simpler():
        try:
            check(site, simpler)
        except Violation as found:
            if found.args == violation.args:
                return shrink(site, simpler, found)
    return sequence, violation


def check_all(site: Site, seeds: range, families: list[str], shrinks: bool) -> int:
    results: Counter[str] = Counter()
    violations = 0
    for seed in seeds:
        sequence = generate(seed, families)
        try:
            results[check(site, sequence)] += 1
        except Violation as found:
            violations += 1
            results[f"violate {found} ({sequence.family})"] += 1
            sequence, violation = shrink(site, sequence, found) if shrinks else (sequence, found)
            print(f"Seed {seed} violates {violation}\n{sequence}\n{violation.details}", flush=True)
    for result, count in sorted(results.items()):
        print(f"{count:5} {result}")
    return 1 if violations else 0


def run_on_test_host(engine: Path, hosts_program: Path, arguments: list[str]) -> int:
    from disposable_host import HostSet

    hosts = HostSet.boot(hosts_program, 1, "python3,iptables")
    try:
        host = hosts.hosts[0]
        target = host.root / TEST_HOST_DIR[1:]
        target.mkdir()
        programs = [engine.with_name(name) for name in ["engine", "engine-agent", "engine-core-agent"]]
        for source in [*programs, Path(__file__), Path(__file__).with_name("sequences.py")]:
            shutil.copy(source, target)
        command = ["python3", "guarantees.py", *arguments, "--engine", "engine", "--inside-test-host"]
        code = host.run(command, TEST_HOST_DIR, target / "output", TEST_HOST_TIMEOUT_SECONDS)
        print((target / "output").read_text(), end="")
        return code
    finally:
        hosts.remove()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--engine", type=Path, required=True, help="the program to test")
    parser.add_argument("--seeds", default="0-99", metavar="FIRST-LAST")
    parser.add_argument("--family", choices=FAMILIES, help="generate only sequences of this family")
    parser.add_argument("--no-shrink", action="store_true", help="report failing sequences without simplifying them")
    parser.add_argument("--system", action="store_true", help="test accounts, services, firewalls, mounts and packages on a new test host")
    parser.add_argument("--hosts-program", type=Path, help="the program that boots it; by default, `hosts` beside `engine`")
    parser.add_argument("--inside-test-host", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    engine = options.engine.resolve()
    if options.inside_test_host and Path(__file__).resolve().parent != Path(TEST_HOST_DIR):
        parser.error("this is not a test host")
    if options.system and not options.inside_test_host:
        return run_on_test_host(engine, options.hosts_program or engine.with_name("hosts"), sys.argv[1:])
    first, last = map(int, options.seeds.split("-"))
    families = [name for name, family in FAMILIES.items() if family.needs_root == options.system and options.family in [None, name]]
    if not families:
        parser.error("pass --system exactly if the family needs root")
    directory = Path(tempfile.mkdtemp())
    site = Site(engine, directory)
    try:
        return check_all(site, range(first, last + 1), families, not options.no_shrink)
    finally:
        if options.system:
            site.on_hosts("umount app")
        shutil.rmtree(directory)


if __name__ == "__main__":
    sys.exit(main())
