#!/usr/bin/env python3
"""Replays a repository's recent commits through `engine diff`, as a reviewer would run it in a fresh clone.

It selects the latest non-merge commits that change at most 12 files, including a role, variables, a template or an inventory. Each is
checked out as a branch of its parent, with an empty home directory. `engine diff` gets no arguments except those that save its reports.

OUTPUT/REPOSITORY/COMMIT holds the commit as git.diff, and the result as report.txt, report.md, report.json and result.json. To judge a
report, read it against git.diff. The exit code is 1 if any commit has no report.
"""

from __future__ import annotations

import argparse
import itertools
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from pathlib import Path

MAX_CHANGED_FILES = 12
RELEVANT_PATH = re.compile(
    r"(^|/)(roles|group_vars|host_vars|vars|templates|inventory|inventories)/|^(tasks|defaults|handlers)/"
    r"|(^|/)(hosts|inventory)(\.(ini|ya?ml))?$"
)


@dataclass
class Result:
    exit_code: int
    """Negative if a signal ended the command, as the timeout does."""
    cpu_seconds: float
    memory_mib: int
    """The peak of the largest process."""
    has_report: bool


def git(repository: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", "-C", str(repository), *arguments]).decode(errors="replace")


def relevant_commits(repository: Path) -> Iterator[str]:
    """Yield the commits that qualify, newest first."""
    for commit in git(repository, "rev-list", "--min-parents=1", "--max-parents=1", "HEAD").split():
        paths = git(repository, "diff-tree", "-r", "-z", "--name-only", "--no-commit-id", commit).split("\0")[:-1]
        if len(paths) <= MAX_CHANGED_FILES and any(RELEVANT_PATH.search(path) for path in paths):
            yield commit


def clone_as_branch(repository: Path, commit: str, scratch: Path) -> Path:
    """Return a clone in which `commit` is checked out, and the remote's default branch is its parent."""
    origin, clone = scratch / "origin.git", scratch / "work" / repository.name
    git(scratch, "clone", "-q", "--bare", "--shared", "--single-branch", "--no-tags", str(repository), str(origin))
    git(origin, "update-ref", "refs/heads/main", f"{commit}^")
    git(origin, "symbolic-ref", "HEAD", "refs/heads/main")
    git(scratch, "clone", "-q", "--shared", "--single-branch", "--no-checkout", str(origin), str(clone))
    git(clone, "checkout", "-q", "-b", "review", commit)
    return clone


def replay(engine: Path, repository: Path, commit: str, output: Path, timeout_seconds: float, dependencies: Path | None) -> Result:
    output.mkdir(parents=True, exist_ok=True)
    (output / "git.diff").write_text(git(repository, "show", "--stat", "--patch", commit), encoding="utf-8")
    reports = {"markdown": output / "report.md", "json": output / "report.json"}
    for path in reports.values():
        path.unlink(missing_ok=True)
    with tempfile.TemporaryDirectory() as scratch, (output / "report.txt").open("wb") as text:
        clone = clone_as_branch(repository, commit, Path(scratch))
        if dependencies:
            shutil.copytree(dependencies, clone, symlinks=True, dirs_exist_ok=True)
        process = subprocess.Popen(
            [str(engine), "diff", *(f"--report={name}={path}" for name, path in reports.items())],
            cwd=clone,
            env={"PATH": os.environ["PATH"], "HOME": tempfile.mkdtemp(dir=scratch), "TMPDIR": scratch},
            stdin=subprocess.DEVNULL,
            stdout=text,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        timer = threading.Timer(timeout_seconds, os.killpg, (process.pid, signal.SIGKILL))
        timer.start()
        try:
            # Unlike `getrusage`, this leaves out git's clones and the earlier commits.
            _, status, usage = os.wait4(process.pid, 0)
        except KeyboardInterrupt:
            os.killpg(process.pid, signal.SIGKILL)
            raise
        finally:
            timer.cancel()
        process.returncode = os.waitstatus_to_exitcode(status)
    cpu_seconds = round(usage.ru_utime + usage.ru_stime, 2)
    result = Result(process.returncode, cpu_seconds, usage.ru_maxrss // 1024, all(path.exists() for path in reports.values()))
    (output / "result.json").write_text(json.dumps(asdict(result)) + "\n")
    return result


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("output", type=Path, metavar="OUTPUT", help="directory for the results")
    parser.add_argument("repositories", type=Path, nargs="+", metavar="REPOSITORY", help="local clone, which is not modified")
    parser.add_argument("--engine", default="engine", metavar="PROGRAM", help="program to run (default: %(default)s)")
    parser.add_argument("--count", type=int, default=8, help="commits per repository (default: %(default)s)")
    parser.add_argument("--commit", action="append", help="replay this commit instead (repeatable)")
    parser.add_argument("--timeout", type=float, default=300, metavar="SECONDS", help="time limit per commit (default: %(default)s)")
    parser.add_argument("--dependencies", type=Path, metavar="DIRECTORY", help="copy this tree of installed roles into each clone")
    parser.add_argument("--list", action="store_true", help="only print the selected commits")
    options = parser.parse_args()
    engine = Path(shutil.which(options.engine) or options.engine).resolve()
    if not options.list and not engine.is_file():
        parser.error(f"cannot find {options.engine}; pass --engine")
    repositories = [path.resolve() for path in options.repositories]
    if len({path.name for path in repositories}) < len(repositories):
        parser.error("the repositories' directories need different names")

    results = []
    for repository in repositories:
        for revision in options.commit or itertools.islice(relevant_commits(repository), options.count):
            commit = git(repository, "rev-parse", "--verify", f"{revision}^{{commit}}").strip()
            name = f"{repository.name}/{commit[:10]}"
            if options.list:
                print(name)
                continue
            result = replay(engine, repository, commit, options.output.resolve() / name, options.timeout, options.dependencies)
            results.append(result)
            usage = f"{result.cpu_seconds:7.2f} CPU s {result.memory_mib:5} MiB" if result.has_report else "  no report"
            print(f"{name:32} exit {result.exit_code:<3}{usage}", flush=True)
    if options.list:
        return 0
    reported = [result for result in results if result.has_report]
    print(f"{len(reported)} of {len(results)} commits have a report.")
    if reported:
        cpu_seconds = statistics.median(result.cpu_seconds for result in reported)
        memory_mib = statistics.median(result.memory_mib for result in reported)
        print(f"Their median is {cpu_seconds:.2f} CPU seconds and {memory_mib:.0f} MiB.")
    return 0 if results and reported == results else 1


if __name__ == "__main__":
    sys.exit(main())
