"""Runs a generated project with Ansible or with `engine`, and returns what can be observed of the run."""

from __future__ import annotations

import json
import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Dict

from generate import HOSTS, Project, write

Outcome = Dict[str, Any]

HERE = Path(__file__).resolve().parent
TIMEOUT_SECONDS = 120
RECAP = re.compile(r"^(\w+) +: (ok=.*?) *$", re.MULTILINE)
FAILED_TASK = re.compile(r"^ *(?:failed|ignored|rescued|unreachable)  [\w, ]+?  (?:\w+ : )?(\w+)", re.MULTILINE)
UNKNOWN_INCLUDE = re.compile(r"^ *\? include_\w+  # (\w+)", re.MULTILINE)
HOST_LIST = re.compile(r" h\d(,h\d)*$")
PLAN_DEVIATION_EXIT_CODE = 5
PLAN_PREDICTS_FAILURE = "the plan predicts a failure"
STOPPED_AFTER_SURPRISE = "the saved plan stops after a failure that it could not predict"


def observe(directory: Path, exit_code: int, output: str) -> Outcome:
    files = {path.name: path.read_text().splitlines() for path in sorted((directory / "out").iterdir()) if path.name != "existing"}
    recap = {host: " ".join(counts.split()) for host, counts in RECAP.findall(output)}
    return {"files": files, "succeeded": exit_code == 0, **({"recap": recap, "exit code": exit_code} if recap else {})}


def arguments(project: Project, delay: float) -> list[str]:
    return ["-i", "inventory.yaml", "site.yaml", "-e", f"delay={delay}", *project["options"]]


def failed_tasks(output: str) -> set[str]:
    """Returns the names of the tasks that failed in an apply, except those that were refused because the plan lacks their change."""
    return {found[1] for found in FAILED_TASK.finditer(output) if "refused:" not in output[found.end() :].split("\n", 2)[1]}


def commands(data: Any) -> set[str]:
    """Returns the names of the tasks that run a command. A plan assumes that they succeed."""
    if isinstance(data, list):
        return {name for item in data for name in commands(item)}
    if not isinstance(data, dict):
        return set()
    return {data["name"]} if data.keys() & {"shell", "raw"} else commands(list(data.values()))


class Ansible:
    def __init__(self, python: str, real_modules: bool) -> None:
        self.home = tempfile.TemporaryDirectory()
        plugins = Path(self.home.name) / "action_plugins"
        plugins.mkdir()
        for module in [] if real_modules else ["file", "lineinfile", "shell", "stat"]:
            (plugins / f"{module}.py").write_text((HERE / "fast_modules.py").read_text())
        environment = {"PATH": os.environ["PATH"], "HOME": self.home.name, "LANG": "C.UTF-8", "ANSIBLE_ACTION_PLUGINS": str(plugins)}
        # Ansible sleeps this long between two looks at its workers; the default of 1 ms keeps a core busy.
        environment["ANSIBLE_INTERNAL_POLL_INTERVAL"] = "0.004"
        # With one worker, the results of a task arrive in the order of its hosts, on which the order of included files depends.
        environment.update({"ANSIBLE_FORKS": "1", "PYTHONWARNINGS": "ignore"})
        command = [python, str(HERE / "ansible_server.py")]
        self.server = subprocess.Popen(command, env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def run(self, project: Project) -> Outcome:
        assert self.server.stdin and self.server.stdout
        with tempfile.TemporaryDirectory() as name:
            write(project, Path(name))
            print(json.dumps([name, arguments(project, 0)]), file=self.server.stdin, flush=True)
            exit_code = int(self.server.stdout.readline())
            return observe(Path(name), exit_code, (Path(name) / "ansible.log").read_text())


def run_engine(program: Path, mode: str, project: Project, delay: float) -> Outcome:
    """`mode` is `apply`, `lockstep`, `saved-plan` or `ansible-playbook`. `delay` is how many seconds the slow tasks take."""
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        write(project, directory)
        (directory / "ansible-playbook").symlink_to(program)

        def run(*command: str | Path) -> tuple[int, str]:
            environment = {"PATH": os.environ["PATH"], "HOME": name, "XDG_STATE_HOME": f"{name}/state"}
            environment.update({key: value for key, value in os.environ.items() if key == "ENGINE_ANSIBLE_CORE_VERSION"})
            done = subprocess.run(
                command, cwd=name, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False
            )
            return done.returncode, done.stdout + done.stderr

        common = arguments(project, delay)
        if mode == "ansible-playbook":
            return observe(directory, *run(directory / "ansible-playbook", *common))
        if mode != "saved-plan":
            return observe(directory, *run(program, "apply", "--yes", *common, *(["--lockstep"] if mode == "lockstep" else [])))
        exit_code, plan = run(program, "plan", "--out", "plan.json", *common)
        planned = observe(directory, exit_code, plan)
        if planned["files"]:
            return {**planned, "error": "the plan changed files"}
        if not planned["succeeded"]:
            return {"succeeded": False, PLAN_PREDICTS_FAILURE: True}
        exit_code, output = run(program, "apply", "plan.json", "-e", f"delay={delay}")
        unpredictable = commands(project) | set(UNKNOWN_INCLUDE.findall(plan))
        is_stopped = exit_code == PLAN_DEVIATION_EXIT_CODE and bool(failed_tasks(output) & unpredictable)
        return {**observe(directory, exit_code, output), **({STOPPED_AFTER_SURPRISE: True} if is_stopped else {})}


def without_host_lists(marks: list[str]) -> list[str]:
    """Removes the values of `ansible_play_hosts` and `ansible_play_batch`, which rightly lack a host that a saved plan has stopped."""
    return [HOST_LIST.sub("", mark) for mark in marks]


def differences(expected: Outcome, actual: Outcome) -> list[str]:
    """Compares what both outcomes have: only `ansible-playbook` prints a recap, and a plan that fails is not applied."""
    if STOPPED_AFTER_SURPRISE in actual:
        own_files = {name: without_host_lists(lines) for name, lines in actual["files"].items() if name in HOSTS}
        complete = {name: without_host_lists(expected["files"].get(name, [])) for name in own_files}
        return [f"files {name}: got {lines}" for name, lines in own_files.items() if complete[name][: len(lines)] != lines]
    found = [actual["error"]] if "error" in actual else []
    for key in sorted(expected.keys() & actual.keys()):
        left, right = expected[key], actual[key]
        if isinstance(left, dict):
            names = sorted(left.keys() | right.keys())
            found += [f"{key} {name}: expected {left.get(name)}, got {right.get(name)}" for name in names if left.get(name) != right.get(name)]
        elif left != right:
            found.append(f"{key}: expected {left}, got {right}")
    return found
