"""Prints the result of verify.py."""

from __future__ import annotations

from pathlib import Path
from typing import Any

MAX_PRINTED_LINES = 10
HEADINGS = {
    "changed_by_plan": "FAILURE: paths that `engine plan` changed",
    "missing": "FAILURE: planned changes that did not happen",
    "unexplained": "FAILURE: changed paths that no plan entry explains",
    "omitted": "FAILURE: changes that the plan should have listed",
    "from_unknown_tasks": "Resources changed by tasks that were known only after apply",
    "allowance_uses": "Changes that the plan allowed without listing them",
    "from_allowance": "Paths changed by those changes",
    "unplanned_packages": "Packages that the plan does not list",
    "unplanned_accounts": "Changes to users and groups that the plan does not list",
    "not_verified": "Planned changes that could not be verified",
    "side_effects": "Possibly from approved commands, package scripts or services",
    "ansible_diffs": "FAILURE: tasks for which Ansible shows a diff",
    "ansible_changes": "Tasks that Ansible reports as changed",
    "not_restored": "FAILURE: differences that the undo does not list",
    "listed_by_undo": "Differences that the undo lists",
    "observed_but_not_applied": "Entries of the observed plan that the next apply did not carry out",
    "applied_but_not_observed": "Changes of the next apply that the observed plan does not list",
    "changed_during_repaired_plan": "Paths that changed during the plan after the repair, possibly because of running services",
    "changed_during_observed_plan": "Paths that changed during the observed plan, possibly because of running services",
}
# These lists may contain thousands of paths. All others are printed in full.
SHORTENED = {"from_allowance", "side_effects", "listed_by_undo", "changed_during_repaired_plan", "changed_during_observed_plan"}


def print_summary(result: dict[str, Any], output: Path, label: str) -> None:
    stages = result["stages"]
    for stage, outcome in stages.items():
        timed_out = " (timeout)" if outcome["exit_code"] == 124 else ""
        print(f"{stage}: exit {outcome['exit_code']}{timed_out}, {outcome['seconds']} s")
    if result["failed_stage"] in stages:
        for line in (output / f"{result['failed_stage']}.log").read_text(errors="replace").splitlines()[-MAX_PRINTED_LINES:]:
            print(f"  | {line}")
    if "changed_paths" in result:
        print(f"{result['changed_paths']} paths changed; {result['verified_paths']} planned paths verified")
    for key, heading in HEADINGS.items():
        findings = list(result.get(key, {}).items())
        if findings:
            print(f"{heading} ({len(findings)}):")
        shown = findings[:MAX_PRINTED_LINES] if key in SHORTENED else findings
        for subject, description in shown:
            print(f"  {subject}: {description}")
        if len(findings) > len(shown):
            print("  ... see result.json for the rest")
    if "observed_entries" in result:
        entries, wrong = result["observed_entries"], len(result["observed_but_not_applied"])
        plan_seconds, apply_seconds = (stages[stage]["seconds"] for stage in ("observed-plan", "converged-apply"))
        print(f"Observed plan: {entries - wrong} of {entries} entries applied; plan {plan_seconds} s, apply {apply_seconds} s")
    print(f"Output: {output}")
    counts = {name: result[name] for name in ("entries", "unknown", "second_plan_changes")}
    counts["allowance_uses"] = len(result["allowance_uses"]) if "allowance_uses" in result else None
    counts["drift_exit"] = stages.get("drift", {}).get("exit_code")
    details = " ".join(f"{name}={'-' if count is None else count}" for name, count in counts.items())
    verdict = "ok" if result["ok"] else f"FAILED stage={result['failed_stage']}"
    mode = "(undo)" if result["undo"] else "(plain apply)" if result["plain"] else None
    print(f"{verdict} {label} {mode or details}")
