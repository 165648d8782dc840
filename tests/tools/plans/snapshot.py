"""Snapshots of a test host's root filesystem, taken from outside the host."""

from __future__ import annotations

import hashlib
import os
import posixpath
import re
import stat
from pathlib import Path
from typing import NamedTuple

# Where engine, the project and the plan are stored in the host.
WORK_DIR = "/opt/engine-verify"

IGNORED = re.compile(
    "("
    "/proc|/sys|/dev|/run|/tmp|/var/tmp|/var/log|/var/cache"
    "|/var/lib/apt/(lists|periodic)|/var/lib/dpkg/lock(-frontend)?|/var/lib/sudo"
    "|/var/lib/systemd/(timers|timesync|random-seed)|/.*/__pycache__"
    f"|{WORK_DIR}|/var/lib/engine|(/root|/home/[^/]+)/(.cache/engine|.local/state/engine|.ansible|.sudo_as_admin_successful)"
    ")(/|$)"
)
# engine creates these directories for its own files.
STATE_PARENTS = re.compile(r"/home/[^/]+/(\.cache|\.local|\.local/state)")
MAX_HASHED_BYTES = 1 << 20
MAX_SYMLINKS = 40
TYPES = {stat.S_IFREG: "file", stat.S_IFDIR: "directory", stat.S_IFLNK: "link"}


class Node(NamedTuple):
    """The state of one path. Only regular files have a size, a modification time and a digest."""

    type: str
    mode: int
    uid: int
    gid: int
    target: str = ""
    size: int = 0
    mtime_ns: int = 0
    digest: str = ""


class Snapshot:
    """Every path of a host that is not ignored, and the host's account and package databases."""

    def __init__(self, root: Path) -> None:
        self._root = str(root)
        self.nodes: dict[str, Node] = {}
        self._scan("")
        self.users = self._read_accounts("/etc/passwd")
        self.groups = self._read_accounts("/etc/group")
        lists = (re.fullmatch(r"/var/lib/dpkg/info/([^/:]+)(:\w+)?\.list", path) for path in self.nodes)
        self.package_files = {match[1]: self.read(match[0]).splitlines() for match in lists if match}

    def _scan(self, directory: str) -> None:
        for name in os.listdir(self._root + directory):
            path = f"{directory}/{name}"
            if IGNORED.match(path):
                continue
            try:
                self.nodes[path] = self._inspect(path)
                if self.nodes[path].type == "directory":
                    self._scan(path)
            except FileNotFoundError:
                # A running service removed it during the scan.
                self.nodes.pop(path, None)

    def _inspect(self, path: str) -> Node:
        info = os.lstat(self._root + path)
        node = Node(TYPES.get(stat.S_IFMT(info.st_mode), "special"), stat.S_IMODE(info.st_mode), info.st_uid, info.st_gid)
        if node.type == "link":
            return node._replace(target=os.readlink(self._root + path))
        if node.type != "file":
            return node
        # Hashing all of /usr would take most of a run's time.
        hashed = info.st_size <= MAX_HASHED_BYTES and (not path.startswith("/usr/") or path.startswith("/usr/local/"))
        digest = hashlib.sha256(Path(self._root + path).read_bytes()).hexdigest() if hashed else ""
        return node._replace(size=info.st_size, mtime_ns=info.st_mtime_ns, digest=digest)

    def _read_accounts(self, path: str) -> dict[str, list[str]]:
        rows = (line.split(":") for line in self.read(path).splitlines())
        return {row[0]: row for row in rows if len(row) >= 4}

    def resolve(self, path: str, follow: bool = False) -> str:
        """Resolve symlinks as the host would, such as /lib to /usr/lib. The last component is resolved only with `follow`."""
        pending = [part for part in path.split("/") if part not in ("", ".")]
        resolved, links = "/", 0
        while pending:
            candidate = posixpath.normpath(posixpath.join(resolved, pending.pop(0)))
            node = self.nodes.get(candidate)
            if node and node.type == "link" and (pending or follow) and links < MAX_SYMLINKS:
                links += 1
                pending[:0] = [part for part in node.target.split("/") if part]
                if node.target.startswith("/"):
                    resolved = "/"
            else:
                resolved = candidate
        return resolved

    def read(self, path: str) -> str:
        """Return a file's current content, or an empty string if the snapshot has no such file."""
        path = self.resolve(path, follow=True)
        if path not in self.nodes or self.nodes[path].type != "file":
            return ""
        return Path(self._root + path).read_bytes().decode(errors="replace")


def changed_paths(before: Snapshot, after: Snapshot) -> dict[str, str]:
    """Map each path that differs to a description of the difference."""
    changes = {}
    for path in sorted(before.nodes.keys() | after.nodes.keys()):
        old, new = before.nodes.get(path), after.nodes.get(path)
        if old is None and STATE_PARENTS.fullmatch(path):
            continue
        if old is None:
            changes[path] = "created"
        elif new is None:
            changes[path] = "deleted"
        elif old != new:
            changes[path] = "changed " + ", ".join(name for name, a, b in zip(Node._fields, old, new) if a != b)
    return changes
