#!/usr/bin/env python3
"""Replay commits of public roles on test hosts, and compare `engine diff` with a live plan of each commit.

For each commit in replay.json, this applies the parent, records a snapshot, plans the commit on the same host, and runs
`engine diff` against the parent. agreement.py defines when the two agree. engine always runs inside a test host.

The commits of each role were selected from its first-parent history: the latest five that touch `templates`, and the
latest five others that touch `tasks`, `handlers`, `defaults`, `vars` or `files`. A commit is skipped if its parent cannot
be applied or a live plan fails, because there is then nothing to compare with.

Exits with 0 if at least 90 % of the compared commits agree and no change is omitted, with 1 if not, and with 2 for invalid
usage or if a host could not be set up.
"""

from __future__ import annotations

import argparse
import collections
import contextlib
import json
import shutil
import signal
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterator

# Keep the checkout free of __pycache__ directories.
sys.dont_write_bytecode = True

from agreement import Verdict, judge
from disposable_host import Host, HostError, HostSet, call
from fleet import PROJECT_DIR, connect_to_mirror, install_programs
from options import default_bin_dir
from snapshot import WORK_DIR

HOST_PACKAGES = "git,python3"
TIMEOUT_SECONDS = 600
REQUIRED_PERCENT = 90


@dataclass
class Role:
    """An entry of replay.json. Its commits are listed oldest first."""

    repository: str
    directory: str
    vars: dict[str, Any]
    commits: list[str]

    @property
    def name(self) -> str:
        return self.repository.replace("/", "+")


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("output", type=Path, help="directory for projects, plans and logs")
    add("--only", default="", metavar="TEXT", help="replay only the repositories whose names contain this text")
    add("--clones", type=Path, metavar="DIR", help="clones, named OWNER+NAME; missing ones come from GitHub (default: OUTPUT/clones)")
    add("--bin", type=Path, default=default_bin_dir(), metavar="DIR", help="engine programs (default: $ENGINE_BIN_DIR or target/*/quick)")
    add("--live-bin", type=Path, metavar="DIR", help="engine programs for applies and live plans (default: --bin)")
    add("--hosts-program", type=Path, metavar="PATH", help="the `hosts` program (default: in --bin)")
    add("--from", dest="start", choices=["apply", "diff", "report"], default="apply", help="reuse the results of earlier stages in OUTPUT")
    args = parser.parse_args()
    if not args.bin or not (args.bin / "engine").is_file():
        parser.error("cannot find `engine`; build it or set --bin")
    args.live_bin = args.live_bin or args.bin
    args.hosts_program = (args.hosts_program or args.bin / "hosts").resolve()
    args.clones = args.clones or args.output / "clones"
    return args


def create_project(project: Path, clone: Path, role: Role, commit: str) -> None:
    """Create a repository with a playbook and two commits, tagged `parent` and `commit`, that contain the role."""
    git = ["git", "-C", str(project), "-c", "user.name=replay", "-c", "user.email=replay@example.org"]
    role_dir = project / "roles/replayed"
    role_dir.mkdir(parents=True)
    (project / ".engine-project").write_text("replay\n")
    # Older commits have conditions that ansible-core rejects since 2.19.
    (project / "ansible.cfg").write_text("[defaults]\nallow_broken_conditionals = true\n")
    (project / "inventory.ini").write_text("node-0 ansible_connection=local\n")
    (project / "site.yaml").write_text(json.dumps([{"hosts": "all", "roles": [{"role": "replayed", "vars": role.vars}]}]))
    call([*git, "init", "-q"])
    for tag, revision in (("parent", f"{commit}^"), ("commit", commit)):
        shutil.rmtree(role_dir)
        role_dir.mkdir()
        archive = subprocess.check_output(["git", "-C", str(clone), "archive", f"{revision}:{role.directory}"])
        subprocess.run(["tar", "-x", "-C", str(role_dir)], input=archive, check=True)
        call([*git, "add", "--all", "--force"])
        call([*git, "commit", "-q", "--allow-empty", "-m", tag])
        call([*git, "tag", tag])


@contextlib.contextmanager
def fresh_host(args: argparse.Namespace) -> Iterator[Host]:
    """Boot a host that has both builds of engine and access to the Debian mirror."""
    host_set = HostSet.boot(args.hosts_program, 1, HOST_PACKAGES)
    try:
        host = host_set.hosts[0]
        install_programs(host, args.bin, "bin")
        install_programs(host, args.live_bin, "live-bin")
        connect_to_mirror(host)
        yield host
    finally:
        host_set.remove()


class Replay:
    """The stages of one commit. Each writes its log and its result to `directory`."""

    def __init__(self, host: Host, directory: Path) -> None:
        self.host = host
        self.directory = directory
        self.work_dir = host.root / WORK_DIR[1:]
        if (self.work_dir / "project").exists():
            shutil.rmtree(self.work_dir / "project")
        shutil.copytree(directory / "project", self.work_dir / "project", symlinks=True)

    def run(self, stage: str, script: str) -> bool:
        """Run a shell script in the project, and fetch the file `../STAGE.json` if the script writes it."""
        result = self.work_dir / f"{stage}.json"
        for stale in (result, self.directory / result.name):
            stale.unlink(missing_ok=True)
        command = ["env", "NO_COLOR=1", "LANG=C.UTF-8", "sh", "-ec", script]
        code = self.host.run(command, PROJECT_DIR, self.directory / f"{stage}.log", TIMEOUT_SECONDS)
        if result.is_file() and result.stat().st_size > 0:
            shutil.copyfile(result, self.directory / result.name)
        return code == 0

    def apply_and_plan(self) -> None:
        engine = "../live-bin/engine"
        stages = {
            "apply": f"git checkout -q parent; {engine} apply --yes -i inventory.ini",
            "snapshot": "../bin/engine plan -i inventory.ini --record ../snapshot.json",
            "live": f"git checkout -q commit; {engine} plan -i inventory.ini --out ../live.json",
            # This comes last, so that it also finds a service that crashed some seconds after the apply.
            "baseline": f"git checkout -q parent; {engine} plan -i inventory.ini --out ../baseline.json",
        }
        for stage, script in stages.items():
            # The snapshot is under test, so its failure must count against `engine diff`.
            if not self.run(stage, script) and stage != "snapshot":
                (self.directory / "skipped").write_text(f"see {stage}.log")
                return

    def diff(self) -> None:
        (self.work_dir / "snapshot.json").unlink(missing_ok=True)
        if (self.directory / "snapshot.json").is_file():
            shutil.copy(self.directory / "snapshot.json", self.work_dir)
        self.run("diff", "../bin/engine diff -i inventory.ini --base parent --snapshot ../snapshot.json --format json >../diff.json")


def apply_and_plan(args: argparse.Namespace, role: Role) -> None:
    """Walk a role's commits in order on one host."""
    clone = args.clones / role.name
    if not clone.exists():
        call(["git", "clone", "-q", "--bare", f"https://github.com/{role.repository}", str(clone)])
    output = args.output / role.name
    if output.exists():
        shutil.rmtree(output)
    output.mkdir()
    with fresh_host(args) as host:
        if host.run(["apt-get", "-q", "--error-on=any", "update"], "/", output / "apt-update.log", TIMEOUT_SECONDS) != 0:
            raise HostError("`apt-get update` failed; see apt-update.log")
        for commit in role.commits:
            directory = output / commit[:8]
            create_project(directory / "project", clone, role, commit)
            Replay(host, directory).apply_and_plan()


def report(directories: list[Path]) -> bool:
    """Print each commit's verdict and the totals, and return whether the target is met."""
    verdicts: list[Verdict] = []
    for directory in directories:
        label = f"{directory.parent.name}/{directory.name}"
        if (directory / "skipped").exists():
            print(f"skipped  {label}: {(directory / 'skipped').read_text()}")
            continue
        plans = [directory / f"{stage}.json" for stage in ("baseline", "live", "diff")]
        verdict = judge(*(json.loads(path.read_bytes()) if path.is_file() else {} for path in plans))
        verdicts.append(verdict)
        print(f"{verdict.name:8} {label}: {verdict.live_changes} live changes")
        for kind, description in verdict.findings:
            print(f"    {kind}: {description}")
    counts = collections.Counter(verdict.name for verdict in verdicts)
    changing = [verdict for verdict in verdicts if verdict.live_changes]
    print(f"{len(verdicts)} commits compared: {', '.join(f'{count} {name}' for name, count in counts.most_common())}")
    print(f"{len(changing)} of them change the host, of which {sum(verdict.name == 'agree' for verdict in changing)} agree")
    return bool(verdicts) and not counts["omitted"] and counts["agree"] * 100 >= REQUIRED_PERCENT * len(verdicts)


def main() -> int:
    args = parse_arguments()
    roles = [Role(**entry) for entry in json.loads(Path(__file__).with_suffix(".json").read_bytes())]
    roles = [role for role in roles if args.only in role.repository]
    directories = [args.output / role.name / commit[:8] for role in roles for commit in role.commits]
    args.output.mkdir(parents=True, exist_ok=True)
    # Remove the host after `kill` or `timeout`, too.
    signal.signal(signal.SIGTERM, lambda number, _frame: sys.exit(128 + number))

    if args.start == "apply":
        for role in roles:
            apply_and_plan(args, role)
    missing = [directory for directory in directories if not directory.is_dir()]
    if missing:
        raise HostError(f"{missing[0]} does not exist; run without --from first")
    if args.start != "report":
        # No role was applied to this host, so a diff that inspected its machine would give wrong results.
        with fresh_host(args) as host:
            for directory in directories:
                if not (directory / "skipped").exists():
                    Replay(host, directory).diff()
    return 0 if report(directories) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except HostError as host_error:
        print(f"error: {host_error}", file=sys.stderr)
        sys.exit(2)
