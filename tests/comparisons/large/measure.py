#!/usr/bin/env python3
"""Run `engine`, and print the CPU time and peak memory of the controller, including its Python processes.

`time -v` reports the memory of only the largest process, and its CPU time includes local agents, which do the hosts' work.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

SAMPLE_SECONDS = 1


def sample(pid: str, agents: set[str]) -> Iterator[tuple[str, float, int]]:
    """Yield the ID, CPU seconds and bytes of memory of a process and its descendants. Agents are added to `agents` instead."""
    # A process may exit at any moment.
    with contextlib.suppress(OSError):
        if b"\0agent\0" in Path(f"/proc/{pid}/cmdline").read_bytes():
            agents.add(pid)
            return
        # proc_pid_stat(5) numbers the fields from 1, and the third follows the program's name.
        fields = dict(enumerate(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split(), 3))
        # The proportional set size counts the pages that forked processes share only once.
        sizes = [line.split()[1] for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines() if line.startswith("Pss:")]
        yield pid, (int(fields[14]) + int(fields[15])) / os.sysconf("SC_CLK_TCK"), sum(map(int, sizes)) * 1024
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            for child in set(children.read_text().split()) - agents:
                yield from sample(child, agents)


def main() -> int:
    started, peak = time.monotonic(), 0
    cpu_seconds: dict[str, float] = {}
    agents: set[str] = set()
    process = subprocess.Popen(sys.argv[1:])
    while process.poll() is None:
        samples = list(sample(str(process.pid), agents))
        cpu_seconds.update({pid: seconds for pid, seconds, _ in samples})
        peak = max(peak, sum(size for _, _, size in samples))
        time.sleep(SAMPLE_SECONDS)
    print(f"{time.monotonic() - started:.0f} s elapsed, {sum(cpu_seconds.values()):.0f} s of CPU time, {peak / 1e6:.0f} MB")
    return process.returncode


if __name__ == "__main__":
    sys.exit(main())
