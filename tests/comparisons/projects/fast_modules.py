"""An action plugin that replaces the four modules of generated projects when Ansible runs them, which makes a run ten times as fast.

It supports only the arguments that the generator uses. `compare.py --real-modules` runs Ansible without it.
"""

from __future__ import annotations

import subprocess
from pathlib import Path
from typing import Any

from ansible.plugins.action import ActionBase


def lineinfile(path: str, line: str, create: bool = False, validate: str = "") -> dict[str, Any]:
    file = Path(path)
    if not file.exists() and not create:
        return {"failed": True, "changed": False, "msg": f"Destination {path} does not exist !", "rc": 257}
    lines = file.read_text().splitlines() if file.exists() else []
    if line not in lines:
        file.write_text("".join(f"{text}\n" for text in [*lines, line]))
    return {"changed": line not in lines}


def file(path: str, state: str) -> dict[str, Any]:
    assert state == "absent"
    existed = Path(path).exists()
    Path(path).unlink(missing_ok=True)
    return {"changed": existed}


def stat(path: str) -> dict[str, Any]:
    return {"changed": False, "stat": {"exists": Path(path).exists()}}


def shell(_raw_params: str) -> dict[str, Any]:
    code = subprocess.run(_raw_params, shell=True, check=False).returncode
    return {"changed": True, "rc": code, "failed": code != 0}


class ActionModule(ActionBase):
    _requires_connection = False

    def run(self, tmp: None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        return globals()[self._task.action](**self._task.args)
