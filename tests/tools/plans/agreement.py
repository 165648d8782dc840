"""Decides whether `engine diff` agrees with a live plan of the same commit, on one host.

The *live changes* are the entries of the commit's live plan, except for packages installed as dependencies and entries
that the parent's plan also has after the parent's apply, such as commands that always run. The diff *agrees* if it lists
exactly those resources, with the same new values and the same added and removed lines, and is certain wherever the live
plan is certain. Otherwise the verdict is the first of these that applies:

    omitted   a live change is missing from the diff, or the diff printed no result
    wrong     the diff states a different value or different lines, or a failure
    extra     the diff states a change that the live plan does not have, even if only because the host already complies
    unknown   the diff reports as unknown what the live plan determines

A diff cannot know the previous contents of a newly declared file, or of a file that a task only edits, so only the added
lines of such files are compared. Resources that are no longer declared are not compared: an apply leaves them in place.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from typing import Any, Iterator

VERDICTS = ("omitted", "wrong", "extra", "unknown")
# For other resources, a diff uses the module's name as the kind, so entries are matched by task.
SHARED_KINDS = {"file", "directory", "link", "package", "unit", "user", "group", "command"}
PLACEHOLDER = re.compile(r"\((known after apply|unknown)[^)]*\)")


@dataclass
class Entry:
    """A change, or a task that has no list of changes."""

    task: str
    status: str
    action: str
    kind: str
    name: str
    fields: dict[str, dict[str, Any]]

    def __str__(self) -> str:
        return f"{self.action} {self.kind} {self.name} ({self.task})"

    @property
    def is_unknown(self) -> bool:
        return self.status == "unknown" or bool(PLACEHOLDER.search(json.dumps(self.fields)))

    def repeats(self, other: Entry) -> bool:
        """Return true if both make the same change. A commit may rename the task."""
        return (self.action, self.kind, self.name, self.fields) == (other.action, other.kind, other.name, other.fields)

    def matches(self, other: Entry) -> bool:
        if self.kind in SHARED_KINDS and other.kind in SHARED_KINDS:
            return (self.kind, self.name) == (other.kind, other.name) or (self.task == other.task and other.is_unknown)
        return self.task == other.task

    def lines(self, sign: str) -> list[str]:
        """Return the added (`+`) or removed (`-`) lines of the content, sorted."""
        content = self.fields.get("content", {})
        if content.get("diff"):
            return sorted(line[1:] for line in content["diff"].splitlines() if line.startswith(sign))
        return sorted(str(content.get("after" if sign == "+" else "before") or "").splitlines())


@dataclass
class Verdict:
    live_changes: int
    findings: list[tuple[str, str]] = field(default_factory=list)

    @property
    def name(self) -> str:
        kinds = {kind for kind, _ in self.findings}
        return next((name for name in VERDICTS if name in kinds), "agree")


def entries(plan: dict[str, Any]) -> Iterator[Entry]:
    for task in (task for play in plan["plays"] for task in play["tasks"]):
        for row in task["hosts"].values():
            status = "failed" if row.get("failed") else row["status"]
            if not row.get("changes") and (row.get("failed") or row["changed"] != "no"):
                yield Entry(task["name"], status, status, "task", task["module"], {})
            for change in row.get("changes", []):
                # A seal differs in every plan.
                fields = {planned["name"]: {**planned, "seal": None} for planned in change.get("fields", [])}
                if not change.get("needed"):
                    yield Entry(task["name"], status, change["action"], change["kind"], change["name"], fields)


def differences(live: Entry, declared: Entry) -> Iterator[tuple[str, str]]:
    """Compare two certain entries for the same resource."""
    if (live.action == "delete") != (declared.action == "delete"):
        yield "wrong", f"{live}: the diff has {declared.action}"
    if live.kind not in SHARED_KINDS or live.action == "delete":
        return
    both_update = live.action == declared.action == "update"
    for name, planned in live.fields.items():
        if name == "content" and name in declared.fields and live.action == declared.action:
            if any(live.lines(sign) != declared.lines(sign) for sign in "+-"):
                yield "wrong", f"{live}: different lines"
        elif name == "content":
            stated = [*declared.lines("+"), *(line for value in declared.fields.values() for line in str(value["after"]).splitlines())]
            if not set(live.lines("+")) <= set(stated):
                yield "omitted", f"{live}: added lines"
        elif name == "state" and live.kind != "unit":
            # The action already expresses this.
            continue
        elif name in declared.fields:
            if str(planned["after"]).lower() != str(declared.fields[name]["after"]).lower():
                yield "wrong", f"{live}: {name} is {planned['after']}, not {declared.fields[name]['after']}"
        elif both_update:
            yield "omitted", f"{live}: {name}"


def judge(baseline: dict[str, Any], live: dict[str, Any], diff: dict[str, Any]) -> Verdict:
    """Compare a diff with the commit's live plan. `baseline` is the parent's live plan, and `diff` is empty if it failed."""
    recurring, planned = list(entries(baseline)), list(entries(live))
    changes = [entry for entry in planned if not any(entry.repeats(old) for old in recurring)]
    verdict = Verdict(len(changes))
    if not diff:
        verdict.findings.append(("omitted", "the diff printed no result"))
        return verdict
    declared = list(entries(diff))
    for change in changes:
        candidates = [entry for entry in declared if change.matches(entry)]
        certain = [entry for entry in candidates if not entry.is_unknown]
        if not candidates:
            verdict.findings.append(("omitted", str(change)))
        elif not change.is_unknown:
            # Several tasks may manage one resource, so the closest entry counts.
            closest = min((list(differences(change, entry)) for entry in certain), key=len, default=None)
            if closest != [] and len(certain) < len(candidates):
                verdict.findings.append(("unknown", str(change)))
            else:
                verdict.findings += closest or []
    for entry in declared:
        if entry.status == "failed":
            verdict.findings.append(("wrong", str(entry)))
        elif not any(change.matches(entry) for change in changes):
            verdict.findings.append(("unknown" if entry.is_unknown else "extra", str(entry)))
    return verdict
