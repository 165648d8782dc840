#!/usr/bin/env python3
"""Plan and apply a playbook on fresh test hosts, and compare the plan with what changed on their filesystems.

engine always runs inside a test host. By default it manages that host, node-0, with a local connection. With `--hosts N`,
it manages node-0 to node-(N-1) over SSH from one more host, which logs in with the key /root/.ssh/id_ed25519.
Arguments after `--` are passed to `engine plan`. The project may contain these files:

    inventory.ini     names the hosts as `node-0`, or as `NAME ansible_host=node-0`; `{node-0}` stands for the host's address
    prepare-hosts.sh  runs on each managed host before the first plan
    prepare.sh        then runs on the controller, in the project
    check.sh          runs there after the apply, and fails if the result does not work

Exits with 0 if the plan and its apply succeeded, the comparison found nothing and `engine drift` is silent, with 1 if not,
and with 2 for invalid usage or if a host could not be set up. Changes in the second plan, and differences that `--observe`
finds, are reported but are not failures. Each use of the allowance is reported. It is a failure if it removes something that
the host had during the plan, or if it creates something that the task should have found missing during the plan.
"""

from __future__ import annotations

import json
import signal
import sys
import tempfile
import time
from pathlib import Path

# Keep the checkout free of __pycache__ directories.
sys.dont_write_bytecode = True

from disposable_host import HostError, HostSet
from fleet import PROJECT_DIR, Fleet
from options import parse_arguments
from summary import print_summary
from verification import Verification, new_result


def main() -> int:
    args = parse_arguments(sys.argv[1:], __doc__)
    if args.down:
        HostSet(args.hosts_program, args.down.resolve()).remove()
        return 0
    args.output = args.output or Path(tempfile.mkdtemp(prefix="engine-verify-"))
    args.output.mkdir(parents=True, exist_ok=True)
    # Remove the hosts after `kill` or `timeout`, too.
    signal.signal(signal.SIGTERM, lambda number, _frame: sys.exit(128 + number))

    started = time.monotonic()
    result = new_result(args)
    try:
        host_set = HostSet.boot(args.hosts_program, args.hosts + 1, args.packages, args.kind)
        try:
            Verification(args, Fleet(host_set.hosts), result).run()
        finally:
            if args.keep:
                host_set.keep()
                result["host"] = str(host_set.directory)
                print(f"Log in with: ssh -F {host_set.directory}/ssh_config {host_set.hosts[-1].name}  (the project is in {PROJECT_DIR})")
                print(f"Remove with: {sys.argv[0]} --hosts-program {args.hosts_program} --down {host_set.directory}")
            else:
                host_set.remove()
    except (HostError, OSError) as error:
        print(f"error: {error}", file=sys.stderr)
        result["error"] = str(error)
        result["failed_stage"] = result["failed_stage"] or "host"
    result.update(ok=result["failed_stage"] is None, seconds=round(time.monotonic() - started, 1))
    (args.output / "result.json").write_text(json.dumps(result, indent=2) + "\n")
    print_summary(result, args.output, str(args.project / args.playbook))
    return 0 if result["ok"] else 2 if "error" in result else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except HostError as host_error:
        print(f"error: {host_error}", file=sys.stderr)
        sys.exit(2)
