"""Compares a saved plan with what its apply changed on one host's filesystem."""

from __future__ import annotations

import posixpath
import re
from dataclasses import dataclass, field
from typing import Any, Iterator

from apply_output import ApplyOutput
from snapshot import IGNORED, Snapshot, changed_paths

PATH_KINDS = {"file", "directory", "link"}
# All effects of these kinds are modelled here. Any other kind runs a program that may write anywhere.
MODELLED_KINDS = PATH_KINDS | {"user", "group", "crontab", "ssh_key", "sysctl", "acl", "capability", "unit"}
ACCOUNT_FILES = re.compile(r"/etc/((passwd|group|shadow|gshadow|subuid|subgid)-?|\.pwd\.lock)")
PACKAGE_DATABASES = ("/var/lib/dpkg", "/var/lib/apt")
# The suffix of a copy that `backup: true` or dpkg leaves next to a file.
BACKUP_SUFFIX = re.compile(r"(\.\d+\.\d{4}-\d\d-\d\d@[\d:]+~|\.dpkg-(dist|old|new))$")
PLACEHOLDER = re.compile(r"\((known after apply|sensitive|hidden)[^)]*\)")


@dataclass
class Entry:
    """One change of a plan. A task whose changes are known only after apply also has an entry of the kind `unknown`."""

    task: str
    action: str
    kind: str
    name: str
    certain: bool = False
    fields: dict[str, dict[str, Any]] = field(default_factory=dict)

    def known_value(self, name: str) -> str | None:
        """Return the planned value of a field, unless it is absent, partial, secret or known only after apply."""
        planned = self.fields.get(name, {})
        value = planned.get("after")
        return value if isinstance(value, str) and not planned.get("partial") and not PLACEHOLDER.search(value) else None

    def has_side_effects(self) -> bool:
        """Return true for commands, packages, started services, Python modules and other entries that may write anywhere."""
        return self.action == "run" or self.kind not in MODELLED_KINDS or (self.kind == "unit" and "state" in self.fields)


@dataclass
class Comparison:
    """The findings, each as a map from a path to a description."""

    changed_paths: int = 0
    verified_paths: int = 0
    # Failures.
    missing: dict[str, str] = field(default_factory=dict)
    unexplained: dict[str, str] = field(default_factory=dict)
    # Informational.
    side_effects: dict[str, str] = field(default_factory=dict)
    from_unknown_tasks: dict[str, str] = field(default_factory=dict)
    from_allowance: dict[str, str] = field(default_factory=dict)
    not_verified: dict[str, str] = field(default_factory=dict)
    unplanned_packages: dict[str, str] = field(default_factory=dict)


def plan_rows(plan: dict[str, Any]) -> Iterator[tuple[dict[str, Any], str, dict[str, Any]]]:
    """Yield each task with a host's name and its result."""
    for task in (task for play in plan["plays"] for task in play["tasks"]):
        for host, row in task["hosts"].items():
            yield task, host, row


def machine_rows(plan: dict[str, Any], names: set[str]) -> list[tuple[dict[str, Any], dict[str, Any]]]:
    """Return each task that runs on the machine with these inventory names, and its result."""
    return [(task, row) for task, host, row in plan_rows(plan) if row.get("delegate", host) in {*names, "(known after apply)"}]


def row_entries(task: dict[str, Any], row: dict[str, Any]) -> Iterator[Entry]:
    changes = row.get("changes", [])
    # A conditional task lists its real changes if they are known, and otherwise a placeholder with the action `run`.
    lists_real_changes = bool(changes) and all(change["action"] != "run" for change in changes)
    if row["status"] == "unknown" and row["changed"] != "no" and not lists_real_changes:
        yield Entry(task["name"], "run", "unknown", task["module"])
    for change in changes:
        fields = {planned["name"]: planned for planned in change.get("fields", [])}
        may_be_so = bool(fields) and all(f.get("partial") == "lines" and not f.get("diff") for f in fields.values())
        certain = row["status"] == "ok" and row["changed"] == "yes" and not change.get("brought_by") and not may_be_so
        yield Entry(task["name"], change["action"], change["kind"], change["name"], certain, fields)


def ancestors(path: str) -> Iterator[str]:
    while path != "/":
        path = posixpath.dirname(path)
        yield path


class Coverage:
    """The paths that a plan's entries explain."""

    def __init__(self, entries: list[Entry], before: Snapshot, after: Snapshot) -> None:
        self._before, self._after = before, after
        self._named: set[str] = set()
        self._trees: set[str] = set()
        self._deleted_trees: set[str] = set()
        self._implied: set[str] = set()
        self._implied_trees: set[str] = set()
        self._new_parents: set[str] = set()
        self._units: set[str] = set()
        self._has_accounts = False
        self.packages: set[str] = set()
        for entry in entries:
            self._add(entry)

    def _add(self, entry: Entry) -> None:
        if entry.kind == "package":
            self._add_package(re.split(r"[:= ]", entry.name)[0])
        elif entry.kind in ("user", "group"):
            self._has_accounts = True
            if entry.kind == "user":
                self._add_home(entry)
        elif entry.kind in ("unit", "service"):
            self._add_unit(entry.name if "." in entry.name else f"{entry.name}.service")
        elif entry.kind == "crontab":
            self._implied_trees.add("/var/spool/cron/crontabs")
        elif entry.name.startswith("/") and entry.kind != "command":
            self._add_path(entry)

    def _add_path(self, entry: Entry) -> None:
        paths = {snapshot.resolve(entry.name) for snapshot in (self._before, self._after)}
        if entry.kind != "link" and entry.action != "delete":
            paths.add(self._after.resolve(entry.name, follow=True))
        self._named |= paths
        if entry.action == "delete":
            self._deleted_trees |= paths
        elif entry.action == "run" or entry.kind not in PATH_KINDS:
            # A checkout, an archive or a task that is known only after apply does not list its files.
            self._trees |= paths
            self._new_parents.update(parent for path in paths for parent in ancestors(path))
        if entry.kind == "ssh_key":
            self._implied.update(f"{path}.pub" for path in paths)

    def _add_package(self, name: str) -> None:
        self.packages.add(name)
        self._implied_trees.update(PACKAGE_DATABASES)
        for snapshot in (self._before, self._after):
            self._implied.update(snapshot.resolve(path) for path in snapshot.package_files.get(name, []))

    def _add_home(self, entry: Entry) -> None:
        self._implied.add(f"/var/mail/{entry.name}")
        for snapshot in (self._before, self._after):
            row = snapshot.users.get(entry.name, [])
            if len(row) < 6:
                continue
            home = snapshot.resolve(row[5], follow=True)
            if entry.action == "delete":
                self._deleted_trees.add(home)
            elif entry.action == "update" and entry.fields.keys() & {"uid", "gid", "group", "home"}:
                self._implied_trees.add(home)
            skeleton = (path[len("/etc/skel") :] for path in self._after.nodes if path.startswith("/etc/skel/"))
            self._implied.update([home, *(home + path for path in skeleton)])
            self._new_parents.update(ancestors(home))

    def _add_unit(self, name: str) -> None:
        if name in self._units:
            return
        self._units.add(name)
        for directory in ("/etc/systemd/system", "/lib/systemd/system"):
            for also in re.findall(r"^Also=(.*)", self._after.read(f"{directory}/{name}"), re.MULTILINE):
                for unit in also.split():
                    self._add_unit(unit)

    def _is_unit_link(self, path: str) -> bool:
        if not self._units:
            return False
        if re.fullmatch(r"/etc/systemd/\w+/[^/]+\.(wants|requires)", path):
            return True
        init_script = re.fullmatch(r"/etc/rc.\.d/[SK]\d\d(.+)", path)
        if init_script:
            return f"{init_script[1]}.service" in self._units
        node = self._after.nodes.get(path) or self._before.nodes[path]
        names = {posixpath.basename(path), posixpath.basename(node.target)}
        return path.startswith("/etc/systemd/") and node.type == "link" and bool(names & self._units)

    def names(self, path: str) -> bool:
        """Return true if an entry names the path, or a tree that contains it."""
        parents = set(ancestors(path))
        deleted = path not in self._after.nodes and bool(self._deleted_trees & {path, *parents})
        created_parent = path in self._new_parents and path not in self._before.nodes
        return path in self._named or deleted or created_parent or bool(parents & self._trees)

    def explains(self, path: str) -> bool:
        """Return true if an entry names a changed path or implies it, as a package implies its files."""
        original = BACKUP_SUFFIX.sub("", path)
        return (
            self.names(path)
            or original in self._named
            or original in self._implied
            or not self._implied_trees.isdisjoint([path, *ancestors(path)])
            or (self._has_accounts and bool(ACCOUNT_FILES.fullmatch(path)))
            or self._is_unit_link(path)
        )


def end_state_mismatch(entry: Entry, path: str, after: Snapshot) -> str | None:
    """Describe how a path differs from what its last entry planned, if it does."""
    node = after.nodes.get(path)
    if entry.action == "delete":
        return "it still exists" if node else None
    if node is None:
        return "it does not exist"
    is_hard_link = entry.kind == "link" and node.type == "file" and entry.known_value("state") != "link"
    if node.type != entry.kind and not is_hard_link:
        return f"it is a {node.type}"
    actual = {
        "mode": [f"{node.mode:04o}"],
        "owner": [name for name, row in after.users.items() if row[2] == str(node.uid)] + [str(node.uid)],
        "group": [name for name, row in after.groups.items() if row[2] == str(node.gid)] + [str(node.gid)],
    }
    if node.type == "link":
        # The attributes of a link entry may apply to the link's target.
        actual = {"target": [node.target]}
    for name, values in actual.items():
        planned = entry.known_value(name)
        if planned is not None and planned not in values:
            return f"its {name} is {values[0]}, not {planned}"
    content = entry.fields.get("content")
    if content and node.type == "file":
        lines = {line.rstrip() for line in after.read(path).splitlines()}
        for line in (content.get("diff") or "").splitlines():
            if line.startswith("+") and not PLACEHOLDER.search(line) and line[1:].rstrip() not in lines:
                return f"it lacks the line {line[1:]!r}"
    return None


def check_planned_changes(
    entries: list[Entry], changes: dict[str, str], reported: set[str], after: Snapshot, result: Comparison
) -> None:
    """Check that the last entry of each path took effect. Only a certain entry can fail the comparison."""
    history: dict[str, list[int]] = {}
    for index, entry in enumerate(entries):
        if entry.kind in PATH_KINDS and entry.name.startswith("/"):
            follow = entry.kind != "link" and entry.action != "delete"
            history.setdefault(after.resolve(entry.name, follow), []).append(index)
    last_side_effect = max((index for index, entry in enumerate(entries) if entry.has_side_effects()), default=-1)
    for path, indexes in history.items():
        last, entry = indexes[-1], entries[indexes[-1]]
        replaced_later = any(i > last and entries[i].action == "delete" for parent in ancestors(path) for i in history.get(parent, []))
        if entry.action == "run" or replaced_later:
            continue
        planned = f"{entry.action} {entry.kind} by task {entry.task!r}"
        if IGNORED.match(path):
            result.not_verified[path] = f"{planned}: the path is not in the snapshots"
            continue
        mismatch = end_state_mismatch(entry, path, after)
        # Two snapshots do not show a path that is created and deleted again, or changed and changed back.
        may_cancel_out = len(indexes) > 1 or (entry.action == "delete" and path in reported)
        if entry.certain and not mismatch and path not in changes and not may_cancel_out:
            mismatch = "it did not change"
        if not mismatch:
            result.verified_paths += 1
        elif not entry.certain:
            result.not_verified[path] = f"{planned}: {mismatch}, but the entry was not certain"
        elif path in reported and last < last_side_effect:
            result.not_verified[path] = f"{planned}: {mismatch}, but the apply reported the change and a later entry may have altered it"
        else:
            result.missing[path] = f"{planned}: {mismatch}"


def compare(
    plan: dict[str, Any], output: ApplyOutput, names: set[str], before: Snapshot, after: Snapshot, apply_succeeded: bool
) -> Comparison:
    """Compare a plan with the snapshots of one machine around its apply. `names` are the inventory's names for that machine.

    After a failed apply, look only for unplanned changes.
    """
    rows = machine_rows(plan, names)
    entries = [entry for task, row in rows for entry in row_entries(task, row)]
    changes = changed_paths(before, after)
    coverage = Coverage(entries, before, after)
    result = Comparison(changed_paths=len(changes))
    applied = [change for change in output.changes if names & change.machines]
    path_changes = [change for change in applied if change.kind in PATH_KINDS and change.name.startswith("/")]
    reported = [(change.task, after.resolve(change.name)) for change in path_changes]
    if apply_succeeded:
        paths = {resolved for _, path in reported for resolved in (path, after.resolve(path, follow=True))}
        check_planned_changes(entries, changes, paths, after, result)

    unknown_tasks = {entry.task for entry in entries if entry.kind == "unknown"}
    # A new package's file may be a link that a later task replaces, so that neither snapshot leads to its target.
    tasks_on_new_files = {task["name"] for task, row in rows if any(change.get("brought_by") for change in row.get("changes", []))}
    # An allowed change has the same effects as a planned one.
    allowed = [Entry(change.task, change.action, change.kind, change.name) for change in applied if output.used_allowance(change)]
    allowance = Coverage(allowed, before, after)
    # A task's own change needs an entry for that path, even if the path belongs to a planned package.
    for task, path in reported:
        if path not in changes or coverage.names(path):
            continue
        if allowance.names(path):
            findings = result.from_allowance
        elif task in tasks_on_new_files and coverage.explains(path):
            findings = result.not_verified
        else:
            findings = result.from_unknown_tasks if task in unknown_tasks else result.unexplained
        findings[path] = f"{changes[path]}; the apply reported it for task {task!r}"
    has_side_effects = any(entry.has_side_effects() for entry in [*entries, *allowed])
    classified = {*result.unexplained, *result.from_unknown_tasks, *result.from_allowance}
    for path, description in changes.items():
        if path in classified or coverage.explains(path):
            continue
        if allowance.explains(path):
            result.from_allowance[path] = description
        else:
            (result.side_effects if has_side_effects else result.unexplained)[path] = description
    for name in sorted((before.package_files.keys() ^ after.package_files.keys()) - coverage.packages):
        result.unplanned_packages[name] = "installed" if name in after.package_files else "removed"
    return result
