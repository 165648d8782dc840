#!/usr/bin/env python3
"""Plan and apply a playbook on a fresh test host, and compare the plan with what changed on the host's filesystem.

engine runs inside the host with a local connection. The project may contain an `inventory.ini`, and a `prepare.sh` that
runs on the host before the first plan. Arguments after `--` are passed to `engine plan`.

Exits with 0 if the plan and its apply succeeded, the comparison found nothing and `engine drift` is silent, with 1 if not,
and with 2 for invalid usage or if the host could not be set up. Changes in the second plan are reported but are not failures.
"""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import shutil
import signal
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

# Keep the checkout free of __pycache__ directories.
sys.dont_write_bytecode = True

import apt_proxy
from comparison import compare
from disposable_host import Host, HostError
from snapshot import WORK_DIR, Snapshot, changed_paths
from undo_leftovers import LIST_FIREWALL, leftovers

REPOSITORY = Path(__file__).resolve().parents[2]
PROJECT_DIR = f"{WORK_DIR}/project"
APT_PROXY_PORT = 31420
# Long enough to expose a timestamp that was planned as certain.
REVIEW_SECONDS = 2
MAX_PRINTED_LINES = 10
PARTIAL_UNDO_EXIT_CODE = 2
# A saved plan records every option except these.
PASSWORD_OPTIONS = ("--vault-password-file", "--vault-id", "--become-password-file")
HEADINGS = {
    "changed_by_plan": "FAILURE: paths that `engine plan` changed",
    "missing": "FAILURE: planned changes that did not happen",
    "unexplained": "FAILURE: changed paths that no plan entry explains",
    "from_unknown_tasks": "Paths changed by tasks that were known only after apply",
    "unplanned_packages": "Packages that the plan does not list",
    "not_verified": "Planned changes that could not be verified",
    "side_effects": "Possibly from approved commands, package scripts or services",
    "not_restored": "FAILURE: differences that the undo does not list",
    "listed_by_undo": "Differences that the undo lists",
}


def default_bin_dir() -> Path | None:
    if os.environ.get("ENGINE_BIN_DIR"):
        return Path(os.environ["ENGINE_BIN_DIR"])
    newest = max(REPOSITORY.glob("target/*/quick/engine"), key=lambda path: path.stat().st_mtime, default=None)
    return newest.parent if newest else None


def parse_arguments(argv: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        usage="%(prog)s [options] PROJECT PLAYBOOK [-- ENGINE_ARGS...]\n       %(prog)s --down DIR",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("project", nargs="?", type=Path, help="directory to copy into the host")
    add("playbook", nargs="?", help="playbook, relative to the project")
    add("--env", action="append", default=[], metavar="NAME=VALUE", help="environment variable for engine and prepare.sh (repeatable)")
    add("--packages", default="", metavar="A,B", help="Debian packages to add to the host image, which has no Python by default")
    add("--bin", type=Path, default=default_bin_dir(), metavar="DIR", help="engine programs (default: $ENGINE_BIN_DIR or target/*/quick)")
    add("--hosts-program", type=Path, metavar="PATH", help="the `hosts` program (default: in --bin, else in target/*/quick)")
    add("--output", type=Path, metavar="DIR", help="directory for logs, plans and result.json (default: a new temporary directory)")
    add("--timeout", type=int, default=900, metavar="SECONDS", help="timeout of each stage (default: %(default)s)")
    add("--plain", action="store_true", help="run `engine apply --yes` without a plan, to check that the playbook works")
    add("--prune", action="store_true", help="finally apply again with `--prune`; apply-prune.log shows what it removed")
    add("--undo", action="store_true", help="instead, apply and undo, and compare /etc, crontabs and the firewall with their original state")
    add("--keep", action="store_true", help="leave the host running; apt cannot download in it after this command exits")
    add("--down", type=Path, metavar="DIR", help="remove the host that --keep left running, and no other")
    separator = argv.index("--") if "--" in argv else len(argv)
    args = parser.parse_intermixed_args(argv[:separator])
    args.engine_args = argv[separator + 1 :]

    if not args.hosts_program:
        candidates = [*([args.bin / "hosts"] if args.bin else []), *REPOSITORY.glob("target/*/quick/hosts")]
        args.hosts_program = next((path for path in candidates if path.is_file()), None)
    if not args.hosts_program or not args.hosts_program.is_file():
        parser.error("cannot find the `hosts` program; build it or set --hosts-program")
    args.hosts_program = args.hosts_program.resolve()
    if args.down:
        return args
    if not args.playbook:
        parser.error("a project and a playbook are required")
    if os.path.isabs(args.playbook) or not (args.project / args.playbook).is_file():
        parser.error(f"{args.playbook} is not the relative path of a file in {args.project}")
    if not args.bin or not (args.bin / "engine").is_file():
        parser.error("cannot find `engine`; build it or set --bin")
    if any("=" not in variable for variable in args.env):
        parser.error("--env expects NAME=VALUE")
    return args


def password_arguments(engine_args: list[str]) -> list[str]:
    previous = ["", *engine_args]
    return [arg for arg, option in zip(engine_args, previous) if arg.split("=")[0] in PASSWORD_OPTIONS or option in PASSWORD_OPTIONS]


def count_entries(plan: dict[str, Any]) -> int:
    return sum(plan["totals"][name] for name in ("create", "update", "delete", "run", "unknown"))


class Verification:
    """The stages of one run, and their results in the form that result.json stores."""

    def __init__(self, args: argparse.Namespace) -> None:
        self.args = args
        self.output: Path = args.output
        self.result: dict[str, Any] = {
            "project": str(args.project.resolve()),
            "playbook": args.playbook,
            "plain": args.plain,
            "ok": False,
            "failed_stage": None,
            "entries": None,
            "unknown": None,
            "second_plan_changes": None,
            "stages": {},
        }
        inventory = "inventory.ini" if (args.project / "inventory.ini").is_file() else f"{WORK_DIR}/inventory.ini"
        self.target = ["-i", inventory, "-c", "local"]

    def fail(self, stage: str) -> None:
        self.result["failed_stage"] = self.result["failed_stage"] or stage

    def run_stage(self, host: Host, stage: str, command: list[str]) -> int:
        started = time.monotonic()
        environment = ["env", "NO_COLOR=1", "LANG=C.UTF-8", *self.args.env]
        code = host.run(environment + command, PROJECT_DIR, self.output / f"{stage}.log", self.args.timeout)
        self.result["stages"][stage] = {"exit_code": code, "seconds": round(time.monotonic() - started, 1)}
        return code

    def engine(self, host: Host, stage: str, *arguments: str) -> int:
        return self.run_stage(host, stage, [f"{WORK_DIR}/bin/engine", *arguments])

    def plan(self, host: Host, stage: str) -> tuple[int, dict[str, Any] | None]:
        """Save a plan, and return the exit code and the plan, if there is one."""
        path = f"{WORK_DIR}/{stage}.json"
        code = self.engine(host, stage, "plan", *self.target, self.args.playbook, "--out", path, *self.args.engine_args)
        saved = host.root / path[1:]
        if not saved.is_file():
            return code, None
        shutil.copyfile(saved, self.output / saved.name)
        return code, json.loads(saved.read_bytes())

    def set_up(self, host: Host) -> None:
        """Install engine and the project, and configure apt. No code of the project has run yet."""
        work_dir = host.root / WORK_DIR[1:]
        (work_dir / "bin").mkdir(parents=True)
        for program in [self.args.bin / "engine", *self.args.bin.glob("engine-*agent*")]:
            if not program.suffix:
                shutil.copy(program, work_dir / "bin")
        (work_dir / "inventory.ini").write_text("node-0 ansible_connection=local\n")
        shutil.copytree(self.args.project, work_dir / "project", symlinks=True)
        (work_dir / "project").chmod(0o755)
        host.connect(APT_PROXY_PORT, apt_proxy.start((host.root / "etc/apt/sources.list").read_text()))
        (host.root / "etc/apt/apt.conf.d/00engine-verify").write_text(f'Acquire::http::Proxy "http://127.0.0.1:{APT_PROXY_PORT}";\n')
        # Images with extra packages have no package lists.
        has_lists = any((host.root / "var/lib/apt/lists").glob("*_Packages*"))
        if not has_lists and self.run_stage(host, "apt-update", ["apt-get", "-q", "--error-on=any", "update"]) != 0:
            raise HostError("`apt-get update` failed; see apt-update.log")

    def run(self, host: Host) -> None:
        self.set_up(host)
        prepare = self.args.project / "prepare.sh"
        command = ["./prepare.sh"] if os.access(prepare, os.X_OK) else ["bash", "-e", "prepare.sh"]
        if prepare.is_file() and self.run_stage(host, "prepare", command) != 0:
            self.fail("prepare")
        elif self.args.undo:
            self.verify_undo(host)
            return
        elif not self.args.plain:
            self.verify_saved_plan(host)
        elif self.engine(host, "apply", "apply", "--yes", *self.target, self.args.playbook, *self.args.engine_args) != 0:
            self.fail("apply")
        if self.result["stages"].get("apply", {}).get("exit_code") == 0:
            self.verify_ledger(host)

    def firewall_rules(self, host: Host, stage: str) -> str:
        if self.run_stage(host, stage, LIST_FIREWALL) != 0:
            raise HostError(f"cannot list the firewall rules, which needs the package iptables; see {stage}.log")
        return (self.output / f"{stage}.log").read_text()

    def verify_undo(self, host: Host) -> None:
        original, original_rules = Snapshot(host.root), self.firewall_rules(host, "firewall-before")
        if self.engine(host, "apply", "apply", "--yes", *self.target, self.args.playbook, *self.args.engine_args) != 0:
            self.fail("apply")
            return
        if self.engine(host, "undo", "undo", "--yes", "-v", *self.target, self.args.playbook) not in (0, PARTIAL_UNDO_EXIT_CODE):
            self.fail("undo")
            return
        listed, unlisted = leftovers(original, Snapshot(host.root), (self.output / "undo.log").read_text(errors="replace"))
        if self.firewall_rules(host, "firewall-after") != original_rules:
            unlisted["firewall"] = "firewall-before.log and firewall-after.log differ"
        self.result.update(listed_by_undo=listed, not_restored=unlisted)
        if unlisted:
            self.fail("compare")

    def verify_ledger(self, host: Host) -> None:
        drift = ["drift", "-v", *self.target, *password_arguments(self.args.engine_args)]
        if self.engine(host, "drift", *drift) != 0:
            self.fail("drift")
        elif self.args.prune:
            apply = ["apply", "--yes", "--prune", "--prune-max", "1000000", *self.target, self.args.playbook, *self.args.engine_args]
            if self.engine(host, "apply-prune", *apply) != 0:
                self.fail("apply-prune")
            elif self.engine(host, "second-drift", *drift) != 0:
                self.fail("second-drift")

    def verify_saved_plan(self, host: Host) -> None:
        fresh = Snapshot(host.root)
        code, plan = self.plan(host, "plan")
        before = Snapshot(host.root)
        self.result["changed_by_plan"] = changed_paths(fresh, before)
        if plan:
            self.result.update(entries=count_entries(plan), unknown=plan["totals"]["unknown"], totals=plan["totals"])
        if code != 0 or not plan:
            self.fail("plan")
            return
        if self.result["changed_by_plan"]:
            self.fail("plan-changed-host")

        time.sleep(REVIEW_SECONDS)
        passwords = password_arguments(self.args.engine_args)
        code = self.engine(host, "apply", "apply", "--yes", "-v", f"{WORK_DIR}/plan.json", *passwords)
        apply_output = (self.output / "apply.log").read_text(errors="replace")
        comparison = compare(plan, apply_output, before, Snapshot(host.root), apply_succeeded=code == 0)
        self.result.update(dataclasses.asdict(comparison))
        if code != 0:
            self.fail("apply")
            return
        if comparison.missing or comparison.unexplained:
            self.fail("compare")

        code, second_plan = self.plan(host, "second-plan")
        if code == 0 and second_plan:
            self.result["second_plan_changes"] = count_entries(second_plan)

    def print_report(self) -> None:
        result, stages = self.result, self.result["stages"]
        for stage, outcome in stages.items():
            timed_out = " (timeout)" if outcome["exit_code"] == 124 else ""
            print(f"{stage}: exit {outcome['exit_code']}{timed_out}, {outcome['seconds']} s")
        if result["failed_stage"] in stages:
            for line in (self.output / f"{result['failed_stage']}.log").read_text(errors="replace").splitlines()[-MAX_PRINTED_LINES:]:
                print(f"  | {line}")
        if "changed_paths" in result:
            print(f"{result['changed_paths']} paths changed; {result['verified_paths']} planned paths verified")
        for key, heading in HEADINGS.items():
            findings = list(result.get(key, {}).items())
            if findings:
                print(f"{heading} ({len(findings)}):")
            for path, description in findings[:MAX_PRINTED_LINES]:
                print(f"  {path}: {description}")
            if len(findings) > MAX_PRINTED_LINES:
                print("  ... see result.json for the rest")
        print(f"Output: {self.output}")
        counts = {name: result[name] for name in ("entries", "unknown", "second_plan_changes")}
        counts["drift_exit"] = stages.get("drift", {}).get("exit_code")
        details = " ".join(f"{name}={'-' if count is None else count}" for name, count in counts.items())
        verdict = "ok" if result["ok"] else f"FAILED stage={result['failed_stage']}"
        mode = "(undo)" if self.args.undo else "(plain apply)" if self.args.plain else None
        print(f"{verdict} {self.args.project / self.args.playbook} {mode or details}")


def main() -> int:
    args = parse_arguments(sys.argv[1:])
    if args.down:
        Host(args.hosts_program, args.down.resolve()).remove()
        return 0
    args.output = args.output or Path(tempfile.mkdtemp(prefix="engine-verify-"))
    args.output.mkdir(parents=True, exist_ok=True)
    # Remove the host after `kill` or `timeout`, too.
    signal.signal(signal.SIGTERM, lambda number, _frame: sys.exit(128 + number))

    started = time.monotonic()
    verification = Verification(args)
    result = verification.result
    try:
        host = Host.boot(args.hosts_program, args.packages)
        try:
            verification.run(host)
        finally:
            if args.keep:
                host.keep()
                result["host"] = str(host.directory)
                print(f"Log in with: ssh -F {host.directory}/ssh_config node-0  (the project is in {PROJECT_DIR})")
                print(f"Remove with: {sys.argv[0]} --hosts-program {args.hosts_program} --down {host.directory}")
            else:
                host.remove()
    except (HostError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        result["error"] = str(error)
        verification.fail("host")
    result.update(ok=result["failed_stage"] is None, seconds=round(time.monotonic() - started, 1))
    (args.output / "result.json").write_text(json.dumps(result, indent=2) + "\n")
    verification.print_report()
    return 0 if result["ok"] else 2 if "error" in result else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except HostError as host_error:
        print(f"error: {host_error}", file=sys.stderr)
        sys.exit(2)
