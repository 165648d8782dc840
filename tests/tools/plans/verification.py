"""The stages of one run of verify.py."""

from __future__ import annotations

import argparse
import dataclasses
import json
import os
import shutil
import time
from pathlib import Path
from typing import Any

import apply_output
import oracle
from comparison import compare
from disposable_host import Host, HostError
from fleet import PROJECT_DIR, SUDO_USER, WHEEL_DIR, Fleet
from observation import compare_with_next_apply
from snapshot import WORK_DIR, Snapshot, changed_paths
from undo_leftovers import LIST_FIREWALL, leftovers
from unlisted import find_unlisted_changes

ENGINE = f"{WORK_DIR}/bin/engine"
# Long enough to expose a timestamp that was planned as certain.
REVIEW_SECONDS = 2
PARTIAL_UNDO_EXIT_CODE = 2
# A saved plan records every option except those of these two kinds.
VARIABLE_OPTIONS = ("-e", "--extra-vars")
PASSWORD_OPTIONS = ("--vault-password-file", "--vault-id", "--become-password-file")
# Collections are not compiled, because Ansible does not read their bytecode.
INSTALL_WHEELS = f"""
pip install -q --root-user-action ignore --break-system-packages --no-index --no-deps --no-compile {WHEEL_DIR}/*
python3 -m compileall -qq -x ansible_collections /usr/local/lib || true
"""
MITOGEN = "mitogen==0.3.54"
WITH_MITOGEN = """
plugins=$(python3 -c 'import ansible_mitogen; print(ansible_mitogen.__path__[0])')/plugins/strategy
ANSIBLE_STRATEGY=mitogen_linear ANSIBLE_STRATEGY_PLUGINS=$plugins exec "$@"
"""
LATENCIES_MS = (0, 50)


def select_options(engine_args: list[str], options: tuple[str, ...]) -> list[str]:
    previous = ["", *engine_args]
    return [arg for arg, option in zip(engine_args, previous) if arg.split("=")[0] in options or option in options]


def count_entries(plan: dict[str, Any]) -> int:
    return sum(plan["totals"][name] for name in ("create", "update", "delete", "run", "unknown"))


def new_result(args: argparse.Namespace) -> dict[str, Any]:
    """Return the result of a run that has not started, in the form that result.json stores."""
    return {
        "project": str(args.project.resolve()),
        "playbook": args.playbook,
        "plain": args.plain,
        "undo": args.undo,
        "ok": False,
        "failed_stage": None,
        "entries": None,
        "unknown": None,
        "second_plan_changes": None,
        "stages": {},
    }


class Verification:
    """Runs the stages, and adds their findings to `result`."""

    def __init__(self, args: argparse.Namespace, fleet: Fleet, result: dict[str, Any]) -> None:
        self.args = args
        self.fleet = fleet
        self.result = result
        self.output: Path = args.output
        # The arguments of an apply without a saved plan.
        self.apply_args = [args.playbook, *(arg for arg in args.engine_args if arg != "--observe")]
        self.converged_args = [args.then or args.playbook, *self.apply_args[1:]]

    @property
    def target(self) -> list[str]:
        login = ["-u", SUDO_USER, "--become"] if self.args.sudo else []
        return ["-i", self.fleet.inventory, *(["-c", "local"] if self.fleet.is_local else login)]

    def fail(self, stage: str) -> None:
        self.result["failed_stage"] = self.result["failed_stage"] or stage

    def record(self, host: Host, findings: dict[str, Any]) -> None:
        """Add a host's counts, and its maps from paths to descriptions. With several hosts, each path starts with its host."""
        prefix = f"{host.name}:" if len(self.fleet.managed) > 1 else ""
        for key, found in findings.items():
            if isinstance(found, int):
                self.result[key] = self.result.get(key, 0) + found
            else:
                self.result.setdefault(key, {}).update({prefix + path: description for path, description in found.items()})

    def host_stage(self, host: Host, stage: str) -> str:
        return stage if self.fleet.is_local else f"{stage}-{host.name}"

    def read_log(self, stage: str) -> str:
        return (self.output / f"{stage}.log").read_text(errors="replace")

    def run_stage(self, host: Host, stage: str, command: list[str]) -> int:
        started = time.monotonic()
        environment = ["env", "NO_COLOR=1", "LANG=C.UTF-8", *self.args.env]
        directory = PROJECT_DIR if host is self.fleet.controller else WORK_DIR
        code = host.run(environment + command, directory, self.output / f"{stage}.log", self.args.timeout)
        self.result["stages"][stage] = {"exit_code": code, "seconds": round(time.monotonic() - started, 1)}
        return code

    def require(self, host: Host, stage: str, command: list[str]) -> bool:
        """Run a stage that must succeed, and return whether it did."""
        succeeded = self.run_stage(host, stage, command) == 0
        if not succeeded:
            self.fail(stage)
        return succeeded

    def engine(self, stage: str, *arguments: str) -> int:
        return self.run_stage(self.fleet.controller, stage, [ENGINE, *arguments])

    def plain_apply(self, stage: str, *options: str) -> bool:
        return self.require(self.fleet.controller, stage, [ENGINE, "apply", "--yes", *options, *self.target, *self.apply_args])

    def plan(self, stage: str, arguments: list[str]) -> tuple[int, dict[str, Any] | None]:
        """Save a plan, and return the exit code and the plan, if there is one."""
        path = f"{WORK_DIR}/{stage}.json"
        code = self.engine(stage, "plan", *self.target, "--out", path, *arguments)
        saved = self.fleet.controller.root / path[1:]
        if not saved.is_file():
            return code, None
        shutil.copyfile(saved, self.output / saved.name)
        return code, json.loads(saved.read_bytes())

    def snapshots(self) -> dict[Host, Snapshot]:
        return {host: Snapshot(host.root) for host in self.fleet.managed}

    def prepare(self) -> bool:
        self.fleet.set_up(self.args.bin, self.args.project)
        if self.args.bench:
            self.fleet.add_slow_link()
        if requirements := self.args.pip + [MITOGEN] * self.args.bench:
            self.fleet.download_wheels(requirements)
            if not self.require(self.fleet.controller, "pip", ["bash", "-ec", INSTALL_WHEELS]):
                return False
        script = self.args.project / "prepare-hosts.sh"
        for host in self.fleet.managed:
            # Images with extra packages have no package lists.
            has_lists = any((host.root / "var/lib/apt/lists").glob("*_Packages*"))
            stage = self.host_stage(host, "apt-update")
            if not has_lists and self.run_stage(host, stage, ["apt-get", "-q", "--error-on=any", "update"]) != 0:
                raise HostError(f"`apt-get update` failed; see {stage}.log")
            if script.is_file() and not self.require(host, self.host_stage(host, "prepare-hosts"), ["bash", "-ec", script.read_text()]):
                return False
        return self.run_script("prepare")

    def run_script(self, stage: str) -> bool:
        """Run the project's script for a stage on the controller, if there is one. Return false if it fails."""
        script = self.args.project / f"{stage}.sh"
        command = [f"./{script.name}"] if os.access(script, os.X_OK) else ["bash", "-e", script.name]
        return not script.is_file() or self.require(self.fleet.controller, stage, command)

    def run(self) -> None:
        if not self.prepare():
            return
        if self.args.undo:
            self.verify_undo()
            return
        if self.args.repair and not self.fail_and_repair():
            return
        if not (self.plain_apply("apply") if self.args.plain else self.verify_saved_plan()):
            return
        self.run_script("check")
        self.verify_ledger()
        if self.args.observe:
            self.verify_observed_plan()
        if self.args.ansible and self.compare_with_ansible() and self.args.bench:
            self.time_converged_runs()

    def ansible_command(self) -> list[str]:
        return ["env", "ANSIBLE_PIPELINING=1", "ansible-playbook", *self.target, *self.converged_args]

    def compare_with_ansible(self) -> bool:
        """Return whether Ansible ran to the end."""
        if not self.require(self.fleet.controller, "ansible", [*self.ansible_command(), "--diff"]):
            return False
        findings = oracle.parse(self.read_log("ansible"), self.args.volatile)
        self.result.update(dataclasses.asdict(findings))
        if findings.ansible_diffs:
            self.fail("compare-with-ansible")
        return True

    def time_converged_runs(self) -> None:
        """Add a stage for each program and latency. Mitogen cannot run every project, so its failure is only shown."""
        for latency in LATENCIES_MS:
            self.fleet.set_latency(latency)
            # The stage `ansible` has already run without a delay.
            if latency:
                self.require(self.fleet.controller, f"ansible-{latency}ms", self.ansible_command())
            self.run_stage(self.fleet.controller, f"mitogen-{latency}ms", ["bash", "-ec", WITH_MITOGEN, "bash", *self.ansible_command()])
            self.require(self.fleet.controller, f"engine-{latency}ms", [ENGINE, "apply", "--yes", *self.target, *self.converged_args])

    def firewall_rules(self, host: Host, stage: str) -> str:
        stage = self.host_stage(host, stage)
        if self.run_stage(host, stage, LIST_FIREWALL) != 0:
            raise HostError(f"cannot list the firewall rules, which needs the package iptables; see {stage}.log")
        return self.read_log(stage)

    def verify_undo(self) -> None:
        originals = self.snapshots()
        original_rules = {host: self.firewall_rules(host, "firewall-before") for host in originals}
        if not self.plain_apply("apply"):
            return
        if self.engine("undo", "undo", "--yes", "-v", *self.target, self.args.playbook) not in (0, PARTIAL_UNDO_EXIT_CODE):
            self.fail("undo")
            return
        for host, original in originals.items():
            listed, unlisted = leftovers(original, Snapshot(host.root), self.read_log("undo"))
            if self.firewall_rules(host, "firewall-after") != original_rules[host]:
                unlisted["firewall"] = "the logs firewall-before and firewall-after differ"
            self.record(host, {"listed_by_undo": listed, "not_restored": unlisted})
            if unlisted:
                self.fail("compare")

    def verify_ledger(self) -> None:
        drift = ["drift", "-v", *self.target, *select_options(self.args.engine_args, PASSWORD_OPTIONS)]
        if self.engine("drift", *drift) != 0:
            self.fail("drift")
        elif self.args.prune and self.plain_apply("apply-prune", "--prune", "--prune-max", "1000000"):
            self.require(self.fleet.controller, "second-drift", [ENGINE, *drift])

    def plan_and_apply(self, prefix: str = "", damage: str | None = None) -> int | None:
        """Save a plan, apply it and compare both. Return the apply's exit code, or None if it did not start."""
        fresh = self.snapshots()
        code, plan = self.plan(f"{prefix}plan", [self.args.playbook, *self.args.engine_args])
        before = self.snapshots()
        # After a failed apply, the services that it has started change files too.
        key = "changed_during_repaired_plan" if self.args.repair and not prefix else "changed_by_plan"
        for host in fresh:
            self.record(host, {key: changed_paths(fresh[host], before[host])})
        if plan:
            self.result.update(entries=count_entries(plan), unknown=plan["totals"]["unknown"], totals=plan["totals"])
        if code != 0 or not plan:
            self.fail(f"{prefix}plan")
            return None
        if self.result["changed_by_plan"]:
            self.fail("plan-changed-host")
        if damage:
            if not self.require(self.fleet.controller, "break", ["bash", "-ec", damage]):
                return None
            before = self.snapshots()

        time.sleep(REVIEW_SECONDS)
        unrecorded = select_options(self.args.engine_args, PASSWORD_OPTIONS + VARIABLE_OPTIONS)
        code = self.engine(f"{prefix}apply", "apply", "--yes", "-v", f"{WORK_DIR}/{prefix}plan.json", *unrecorded)
        output = apply_output.parse(self.read_log(f"{prefix}apply"))
        uses = {f"{use.host}: {use.change} ({use.place})": use.task for use in output.allowance_uses}
        self.result.setdefault("allowance_uses", {}).update(uses)
        for host, after in self.snapshots().items():
            names = self.fleet.inventory_names(host)
            self.record(host, dataclasses.asdict(compare(plan, output, names, before[host], after, apply_succeeded=code == 0)))
            self.record(host, dataclasses.asdict(find_unlisted_changes(plan, output, names, before[host], after)))
        return code

    def fail_and_repair(self) -> bool:
        """Apply a saved plan that must fail, and repair the cause. Return whether both happened."""
        code = self.plan_and_apply("failing-", self.args.damage)
        if code == 0:
            self.fail("failing-apply")
        return bool(code) and self.require(self.fleet.controller, "repair", ["bash", "-ec", self.args.repair])

    def verify_saved_plan(self) -> bool:
        """Return whether the saved plan was applied."""
        if self.plan_and_apply() != 0:
            self.fail("apply")
            return False
        if self.result["missing"] or self.result["unexplained"] or self.result["omitted"]:
            self.fail("compare")
        code, second_plan = self.plan("second-plan", [self.converged_args[0], *self.args.engine_args])
        if code == 0 and second_plan:
            self.result["second_plan_changes"] = count_entries(second_plan)
        return True

    def verify_observed_plan(self) -> None:
        before = self.snapshots()
        code, plan = self.plan("observed-plan", ["--observe", *self.converged_args])
        for host, after in self.snapshots().items():
            self.record(host, {"changed_during_observed_plan": changed_paths(before[host], after)})
        if code != 0 or not plan:
            self.fail("observed-plan")
        elif self.require(self.fleet.controller, "converged-apply", [ENGINE, "apply", "--yes", "-v", *self.target, *self.converged_args]):
            output = apply_output.parse(self.read_log("converged-apply"))
            self.result.update(dataclasses.asdict(compare_with_next_apply(plan, output)))
