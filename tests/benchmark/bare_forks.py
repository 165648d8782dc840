"""Runs the tasks of python_modules.yaml in bare forks of one interpreter, and prints the seconds that this took.

This is the work that any forking runner has to do on a host: import the module library once, fork, and run the modules.
"""

import gc
import importlib
import json
import os
import time
from pathlib import Path
from types import CodeType
from typing import Any

MODULES = Path(__file__).parent / "ansible_collections/community/general/plugins/modules"
PASSWD_FIELDS = ["name", "password", "uid", "gid", "comment", "home", "shell"]


def run_in_fork(basic: Any, code: CodeType, arguments: dict) -> None:
    pid = os.fork()
    if pid == 0:
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
        basic._ANSIBLE_ARGS = json.dumps({"ANSIBLE_MODULE_ARGS": arguments}).encode()
        basic._ANSIBLE_PROFILE = "legacy"
        try:
            exec(code, {"__name__": "__main__"})  # noqa: S102
        except SystemExit as exited:
            os._exit(bool(exited.code))
        os._exit(1)
    if os.waitpid(pid, 0)[1] != 0:
        raise SystemExit(f"{code.co_filename} failed")


def main() -> None:
    start = time.monotonic()
    basic = importlib.import_module("ansible.module_utils.basic")
    for direction in ["c2m", "m2c"]:
        importlib.import_module(f"ansible.module_utils._internal._json._profiles._module_legacy_{direction}")
    cronvar, read_csv = (compile((MODULES / name).read_bytes(), name, "exec") for name in ["cronvar.py", "read_csv.py"])
    gc.freeze()
    for number in range(1, 11):
        run_in_fork(basic, cronvar, {"name": f"SHOP_{number}", "value": str(number)})
        run_in_fork(basic, read_csv, {"path": "/etc/passwd", "delimiter": ":", "fieldnames": PASSWD_FIELDS})
    print(time.monotonic() - start)


main()
