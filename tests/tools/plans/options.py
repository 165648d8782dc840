"""The command line of verify.py."""

from __future__ import annotations

import argparse
import os
import re
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[3]


def default_bin_dir() -> Path | None:
    if os.environ.get("ENGINE_BIN_DIR"):
        return Path(os.environ["ENGINE_BIN_DIR"])
    newest = max(REPOSITORY.glob("target/*/quick/engine"), key=lambda path: path.stat().st_mtime, default=None)
    return newest.parent if newest else None


def parse_arguments(argv: list[str], description: str) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        usage="%(prog)s [options] PROJECT PLAYBOOK [-- ENGINE_ARGS...]\n       %(prog)s --down DIR",
        description=description,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("project", nargs="?", type=Path, help="directory to copy to the controller")
    add("playbook", nargs="?", help="playbook, relative to the project")
    add("--env", action="append", default=[], metavar="NAME=VALUE", help="environment variable for engine and the scripts (repeatable)")
    add("--packages", default="", metavar="A,B", help="Debian packages to add to the host image, which has no Python by default")
    add("--kind", default="plain", help="kind of host, as for `hosts up` (default: %(default)s)")
    add("--pip", action="append", default=[], metavar="NAME==VERSION", help="install a pure wheel on the controller, without its dependencies")
    add("--bin", type=Path, default=default_bin_dir(), metavar="DIR", help="engine programs (default: $ENGINE_BIN_DIR or target/*/quick)")
    add("--hosts-program", type=Path, metavar="PATH", help="the `hosts` program (default: in --bin, else in target/*/quick)")
    add("--output", type=Path, metavar="DIR", help="directory for logs, plans and result.json (default: a new temporary directory)")
    add("--timeout", type=int, default=900, metavar="SECONDS", help="timeout of each stage (default: %(default)s)")
    add("--hosts", type=int, metavar="N", help="manage N hosts over SSH, from a controller on a host of its own")
    add("--sudo", action="store_true", help="log in as the user `ubuntu` and pass `--become` (implies --hosts 1)")
    add("--repair", metavar="COMMAND", help="expect the first apply to fail, run COMMAND like prepare.sh, then plan and apply again")
    add("--break", dest="damage", metavar="COMMAND", help="with --repair, run COMMAND between the first plan and its apply")
    add("--then", metavar="PLAYBOOK", help="the playbook for hosts that are already configured, if it is another one")
    add("--ansible", action="store_true", help="then run the controller's `ansible-playbook --diff`, and fail if it shows a diff")
    add("--volatile", type=re.compile, metavar="REGEX", help="with --ansible, the diff lines or tasks that change in every run")
    add("--bench", action="store_true", help="then time engine, Ansible and Mitogen on the configured hosts, at 0 and 50 ms")
    add("--observe", action="store_true", help="finally compare `engine plan --observe` with what another apply changes, and time both")
    add("--plain", action="store_true", help="run `engine apply --yes` without a plan, to check that the playbook works")
    add("--prune", action="store_true", help="finally apply again with `--prune`; apply-prune.log shows what it removed")
    add("--undo", action="store_true", help="instead, apply and undo, and compare /etc, crontabs and the firewall with their original state")
    add("--keep", action="store_true", help="leave the hosts running; apt cannot download in them after this command exits")
    add("--down", type=Path, metavar="DIR", help="remove the hosts that --keep left running, and no others")
    separator = argv.index("--") if "--" in argv else len(argv)
    args = parser.parse_intermixed_args(argv[:separator])
    args.engine_args = argv[separator + 1 :]

    if not args.hosts_program:
        candidates = [*([args.bin / "hosts"] if args.bin else []), *REPOSITORY.glob("target/*/quick/hosts")]
        args.hosts_program = next((path for path in candidates if path.is_file()), None)
    if not args.hosts_program or not args.hosts_program.is_file():
        parser.error("cannot find the `hosts` program; build it or set --hosts-program")
    args.hosts_program = args.hosts_program.resolve()
    if args.down:
        return args
    if not args.playbook:
        parser.error("a project and a playbook are required")
    if os.path.isabs(args.playbook) or not (args.project / args.playbook).is_file():
        parser.error(f"{args.playbook} is not the relative path of a file in {args.project}")
    if not args.bin or not (args.bin / "engine").is_file():
        parser.error("cannot find `engine`; build it or set --bin")
    if any("=" not in variable for variable in args.env):
        parser.error("--env expects NAME=VALUE")
    if args.hosts is not None and args.hosts < 1:
        parser.error("--hosts must be at least 1")
    if args.damage and not args.repair:
        parser.error("--break requires --repair")
    if args.undo and (args.repair or args.observe) or args.plain and args.repair:
        parser.error("--undo cannot be combined with --repair or --observe, nor --plain with --repair")
    args.hosts = args.hosts or int(args.sudo)
    if args.bench and not (args.ansible and args.hosts):
        parser.error("--bench requires --ansible and --hosts")
    return args
