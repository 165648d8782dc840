"""Reads the changes that `engine apply -v` reports."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

ACTIONS = {"+": "create", "~": "update", "-": "delete", "!": "run"}
PLAY_HEADING = re.compile(r"^(?!\w+: )\S.* on \S.*$", re.MULTILINE)
RESULT = re.compile(r" {0,10}(?P<status>[a-z]+)  (?P<host>\S+) +(?P<task>.*?)( \(on (?P<delegates>[^()]+)\))?(  [\dhm. ]+s)?")
CHANGE = re.compile(r" {13}(?P<sign>[-+~!]) (?P<kind>\S+) (?P<name>.*)")
ALLOWANCE_HEADING = "Not in the plan, but needed after "
ALLOWANCE_USE = re.compile(r"  (?P<host>\S+)  (?P<change>.*)  # (?P<task>.*) \((?P<place>[^()]*)\)")


@dataclass
class Change:
    """A change that a task reported for `host`. `machines` holds that host, or the hosts that the task was delegated to."""

    host: str
    machines: set[str]
    task: str
    action: str
    kind: str
    name: str

    @property
    def resource(self) -> str:
        """Return the kind and the name. A kind may have several words, so the output does not show where the name starts."""
        return f"{self.kind} {self.name}"


@dataclass
class AllowanceUse:
    """A change that the plan allowed without listing it."""

    host: str
    task: str
    place: str
    change: str

    def covers(self, change: Change) -> bool:
        resource = self.change.rpartition(": to ")[0]
        # Long names are shortened.
        is_same = change.resource.startswith(resource[:-1]) if resource.endswith("…") else change.resource == resource
        return is_same and (self.host, self.task) == (change.host, change.task)


@dataclass
class ApplyOutput:
    changes: list[Change] = field(default_factory=list)
    # The host and the task of each result with the status `changed`.
    changed_tasks: set[tuple[str, str]] = field(default_factory=set)
    allowance_uses: list[AllowanceUse] = field(default_factory=list)

    def used_allowance(self, change: Change) -> bool:
        return any(use.covers(change) for use in self.allowance_uses)


def parse(text: str) -> ApplyOutput:
    output = ApplyOutput()
    # The results before the first play's heading come from the staleness check, which changes nothing.
    heading = PLAY_HEADING.search(text)
    result = None
    for line in text[heading.end() if heading else 0 :].splitlines():
        change = CHANGE.fullmatch(line)
        if change and result:
            machines = set((result["delegates"] or result["host"]).split(", "))
            output.changes.append(Change(result["host"], machines, result["task"], ACTIONS[change["sign"]], change["kind"], change["name"]))
        result = RESULT.fullmatch(line) or result
        if result and result["status"] == "changed":
            output.changed_tasks.add((result["host"], result["task"]))
    for line in text.partition(ALLOWANCE_HEADING)[2].splitlines()[1:]:
        use = ALLOWANCE_USE.fullmatch(line)
        if not use:
            break
        output.allowance_uses.append(AllowanceUse(**use.groupdict()))
    return output
