"""Finds changes to any kind of resource that a plan does not list, in the apply's output and in the host's account databases."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from dataclasses import dataclass, field, replace
from typing import Any

from apply_output import ApplyOutput, Change
from comparison import PATH_KINDS, PLACEHOLDER, Entry, machine_rows, row_entries
from snapshot import IGNORED, Snapshot


@dataclass
class UnlistedChanges:
    """The findings, each as a map from a resource to a description."""

    # Failures.
    omitted: dict[str, str] = field(default_factory=dict)
    # Informational.
    from_unknown_tasks: dict[str, str] = field(default_factory=dict)
    unplanned_accounts: dict[str, str] = field(default_factory=dict)


def matches(planned: str, actual: str) -> bool:
    """Return true if filling the placeholders of `planned` can produce `actual`."""
    return bool(re.fullmatch(".*".join(map(re.escape, PLACEHOLDER.split(planned)[::2])), actual))


def lists(entry: Entry, change: Change) -> bool:
    """Return true if an entry of the change's task stands for the change."""
    if change.action == "run":
        # The apply prints the command line that it has built from the task's arguments.
        return entry.action == "run"
    if entry.action == "run":
        return entry.kind != "command" and matches(entry.name, change.name)
    if (entry.action == "delete") != (change.action == "delete"):
        return False
    kind = change.kind if {entry.kind, change.kind} <= PATH_KINDS else entry.kind
    return matches(f"{kind} {entry.name}", change.resource)


def resolve_unit_alias(entry: Entry, snapshot: Snapshot) -> Entry:
    """Return the entry under its unit's real name, which a plan cannot know before the unit's package is installed."""
    if entry.kind == "unit":
        for directory in ("/etc/systemd/system", "/lib/systemd/system"):
            path = snapshot.resolve(f"{directory}/{entry.name}", follow=True)
            if path in snapshot.nodes:
                return replace(entry, name=posixpath.basename(path))
    return entry


def is_absent(change: Change, snapshot: Snapshot) -> bool:
    """Return true if a snapshot shows that the change's resource does not exist."""
    if change.kind in PATH_KINDS and change.name.startswith("/"):
        return not IGNORED.match(change.name) and snapshot.resolve(change.name) not in snapshot.nodes
    databases = {"user": snapshot.users, "group": snapshot.groups, "package": snapshot.package_files}
    return change.kind in databases and change.name not in databases[change.kind]


def account_facts(snapshot: Snapshot) -> set[tuple[str, str]]:
    """Return each user, group and membership as a resource and a description of its state."""
    facts = {(f"user {name}", ":".join(row[2:])) for name, row in snapshot.users.items()}
    for name, row in snapshot.groups.items():
        facts.add((f"group {name}", f"GID {row[2]}"))
        facts.update((f"user {member}", f"member of {name}") for member in row[3].split(",") if member)
    return facts


def unplanned_accounts(entries: list[Entry], before: Snapshot, after: Snapshot) -> dict[str, str]:
    planned = [f"{entry.kind} {entry.name}" for entry in entries if entry.kind in ("user", "group")]
    # A user's own group is created and removed with the user.
    planned += [f"group {entry.name}" for entry in entries if entry.kind == "user"]
    old, new = account_facts(before), account_facts(after)
    differences = defaultdict(list)
    for resource, state in sorted(old ^ new):
        if not any(matches(name, resource) for name in planned):
            differences[resource].append(f"{'now' if (resource, state) in new else 'was'} {state}")
    return {resource: ", ".join(states) for resource, states in differences.items()}


def find_unlisted_changes(plan: dict[str, Any], output: ApplyOutput, names: set[str], before: Snapshot, after: Snapshot) -> UnlistedChanges:
    """Check one machine. `names` are the inventory's names for it."""
    rows = machine_rows(plan, names)
    by_task: dict[str, list[Entry]] = defaultdict(list)
    for task, row in rows:
        by_task[task["name"]].extend(row_entries(task, row))
    entries = [entry for task_entries in by_task.values() for entry in task_entries]
    evaluated_tasks = {task["name"] for task, row in rows if row["status"] == "ok"}

    result = UnlistedChanges()
    for change in output.changes:
        # The plan has no entry for a command with `changed_when: false`.
        is_quiet_command = change.action == "run" and (change.host, change.task) not in output.changed_tasks
        # A task's name may contain a placeholder, too.
        own = by_task.get(change.task) or [entry for entry in entries if matches(entry.task, change.task)]
        if not names & change.machines or is_quiet_command or any(lists(entry, change) for entry in own):
            continue
        if any(lists(resolve_unit_alias(entry, after), change) for entry in own):
            continue
        description = f"{change.action} by task {change.task!r}"
        if output.used_allowance(change):
            # The allowance is for the effects of earlier steps. It must not hide a difference that the plan could have seen.
            is_new = change.action == "create" and is_absent(change, before)
            if is_new and change.task in evaluated_tasks and not any(lists(entry, change) for entry in entries):
                result.omitted[change.resource] = f"{description} under the allowance, although it was already missing during the plan"
            elif change.action == "delete" and not is_absent(change, before):
                result.omitted[change.resource] = f"{description} under the allowance, which covers no destructive change"
        elif change.kind not in PATH_KINDS or IGNORED.match(change.name):
            # `comparison` checks the paths in the snapshots, because it resolves their links.
            findings = result.from_unknown_tasks if any(entry.kind == "unknown" for entry in own) else result.omitted
            findings[change.resource] = f"{description}, and not reported as a use of the allowance"

    result.unplanned_accounts = unplanned_accounts(entries, before, after)
    if not any(entry.has_side_effects() for entry in entries):
        result.omitted.update(result.unplanned_accounts)
    return result
