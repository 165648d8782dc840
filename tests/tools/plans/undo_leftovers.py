"""Finds the differences that remain on a host after `engine undo`."""

from __future__ import annotations

import re

from snapshot import Snapshot, changed_paths

LIST_FIREWALL = ["sh", "-ec", "for table in filter nat mangle; do iptables -t $table -S; ip6tables -t $table -S; done"]
# /etc also holds the accounts and the links of enabled units.
COMPARED = ("/etc/", "/var/spool/cron/")
# The manual states that the backups and the lock file of `useradd` are not restored.
ACCOUNT_TOOL_FILES = re.compile(r"/etc/((passwd|group|g?shadow|sub[ug]id)-|\.pwd\.lock)")


def leftovers(original: Snapshot, undone: Snapshot, undo_output: str) -> tuple[dict[str, str], dict[str, str]]:
    """Return the changed paths that the undo lists as not undone, and those that it does not list."""
    listed_paths = set(re.findall(r"/[^\s:`,]+", undo_output.partition("Not undone:")[2]))
    listed, unlisted = {}, {}
    for path, change in changed_paths(original, undone).items():
        if not path.startswith(COMPARED) or ACCOUNT_TOOL_FILES.fullmatch(path) or change == "changed mtime_ns":
            continue
        if path in listed_paths:
            listed[path] = change
        else:
            unlisted[path] = change
    return listed, unlisted
