"""Reads what `ansible-playbook --diff` changed on hosts that engine had already configured."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

TASK_HEADING = re.compile(r"(?:TASK|RUNNING HANDLER) \[(?P<name>.*)\] \*+")
RESULT = re.compile(r"(?P<status>ok|changed|skipping|failed|fatal): \[(?P<host>[^\] ]+)")


@dataclass
class Findings:
    """Both map a task to a description."""

    ansible_diffs: dict[str, str] = field(default_factory=dict)
    ansible_changes: dict[str, str] = field(default_factory=dict)


def parse(output: str, volatile: re.Pattern[str] | None) -> Findings:
    """Return the tasks that report a change, and those whose diff has a line that `volatile` does not match, nor the task's name."""
    findings, task, is_in_diff = Findings(), "", False
    for line in output.splitlines():
        if heading := TASK_HEADING.fullmatch(line):
            task, is_in_diff = heading["name"], False
        elif result := RESULT.match(line):
            is_in_diff = False
            if result["status"] == "changed":
                findings.ansible_changes.setdefault(task, result["host"])
        elif line.startswith(("--- before", "+++ after")):
            is_in_diff = True
        elif is_in_diff and line.startswith(("+", "-")) and not (volatile and (volatile.search(line) or volatile.search(task))):
            findings.ansible_diffs.setdefault(task, line)
    return findings
