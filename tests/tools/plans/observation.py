"""Compares the plan of converged hosts with what the next apply reports."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from apply_output import ApplyOutput
from comparison import PLACEHOLDER, Entry, plan_rows, row_entries


@dataclass
class Observation:
    """The findings, each as a map from a host and a resource to the task."""

    observed_entries: int = 0
    observed_but_not_applied: dict[str, str] = field(default_factory=dict)
    applied_but_not_observed: dict[str, str] = field(default_factory=dict)


def is_matched_by_task(entry: Entry) -> bool:
    """Return true if the apply may name the resource differently, as with commands and placeholders."""
    return entry.action == "run" or bool(PLACEHOLDER.search(entry.name))


def compare_with_next_apply(plan: dict[str, Any], output: ApplyOutput) -> Observation:
    result = Observation()
    applied_resources = {(change.host, change.resource) for change in output.changes}
    planned_resources, planned_tasks = set(), set()
    seen = set()
    for task, host, row in plan_rows(plan):
        for entry in row_entries(task, row):
            if entry.kind == "unknown" and row.get("changes"):
                # The placeholder that follows stands for the task.
                continue
            planned_resources.add((host, f"{entry.kind} {entry.name}"))
            is_applied = (host, f"{entry.kind} {entry.name}") in applied_resources
            if is_matched_by_task(entry):
                planned_tasks.add((host, entry.task))
                is_applied = is_applied or (host, entry.task) in output.changed_tasks
            subject = f"{host}: {entry.action} {entry.kind} {entry.name} ({task['place']})"
            seen.add(subject)
            if not is_applied:
                result.observed_but_not_applied[subject] = entry.task + (f"; {row['reason']}" if row.get("reason") else "")
    result.observed_entries = len(seen)
    for change in output.changes:
        is_listed = (change.host, change.resource) in planned_resources or (change.host, change.task) in planned_tasks
        if not is_listed and (change.host, change.task) in output.changed_tasks:
            result.applied_but_not_observed[f"{change.host}: {change.action} {change.resource}"] = change.task
    return result
