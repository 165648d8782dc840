"""Generates small projects from seeds. Every task leaves a mark in `out/`, or affects which later tasks do.

A project is plain data, so that `shrink.py` can remove any part of it. Included task files are nested under the key `_tasks` until
`write` saves them.
"""

from __future__ import annotations

import json
import random
from pathlib import Path
from typing import Any, Callable, Dict, List, Sequence, TypeVar

Task = Dict[str, Any]
Project = Dict[str, Any]
Tasks = List[Task]
T = TypeVar("T")

HOSTS = ["h1", "h2", "h3"]
TAGS = ["red", "blue", "always", "never"]
HANDLERS = ["first", "second", "third"]
OWN_FILE = "{{ out }}/{{ inventory_hostname }}"
SHARED_FILES = "{{ out }}/shared-"
PRIVATE_FILES = OWN_FILE + "-private-"
ALL_VALUES = "{{ groups.fleet | map('extract', hostvars) | map(attribute='v', default='-') | join(',') }}"

# What a mark may show. `peers` is the same expression as ALL_VALUES, but hidden from static analysis in a file of `include_vars`.
OBSERVATIONS = [
    "{{ v | default('-') }}",
    ALL_VALUES,
    "{{ peers | default('-') }}",
    "{{ peers | default('-') }}",
    "{{ ansible_play_hosts | join(',') }}",
    "{{ ansible_play_batch | join(',') }}",
    "{{ [r is changed, r is failed, r is skipped] if r is defined else '-' }}",
    "{{ s.stat.exists | default('-') }}",
    "{{ item | default('-') }}",
    "{{ hostvars.h1.r.changed | default('-') }}",
]


class Generator:
    def __init__(self, seed: int) -> None:
        # Only `random()` is guaranteed to give the same sequence in every Python version.
        self.random = random.Random(seed).random
        self.count = 0
        self.roles: dict[str, dict[str, Any]] = {}
        self.shares_files = self.chance(0.4)

    def chance(self, probability: float) -> bool:
        return self.random() < probability

    def between(self, low: int, high: int) -> int:
        return low + int(self.random() * (high - low + 1))

    def pick(self, options: Sequence[T]) -> T:
        return options[self.between(0, len(options) - 1)]

    def weighted(self, options: Sequence[tuple[int, Callable[[], T]]]) -> T:
        return self.pick([make for weight, make in options for _ in range(weight)])()

    def label(self) -> str:
        self.count += 1
        return f"t{self.count}"

    def on_one_host(self) -> str:
        return f"inventory_hostname == '{self.pick(HOSTS)}'"

    def on_some_hosts(self) -> str:
        return f"inventory_hostname {self.pick(['==', '==', '!='])} '{self.pick(HOSTS)}'"

    def mark(self, observes: bool = True) -> Task:
        name = self.label()
        text = f"{name} {self.pick(OBSERVATIONS)}" if observes and self.chance(0.6) else name
        looped = self.chance(0.12)
        text += " {{ n }}" if looped else ""
        task: Task = {"name": name}
        if self.chance(0.25):
            task["shell"] = f'echo "{text}" >> {OWN_FILE}'
        else:
            task["lineinfile"] = {"path": OWN_FILE, "line": text, "create": True}
            if self.chance(0.3):
                task["lineinfile"]["validate"] = f"sh -c 'sleep {{{{ delay if {self.on_one_host()} else 0 }}}}' %s"
        if looped:
            task.update({"loop": self.pick([[1, 2], [1, 2, 1], []]), "loop_control": {"loop_var": "n"}})
        return task

    def ordinary_mark(self) -> Task:
        task = self.mark()
        if self.chance(0.25):
            task["notify"] = self.pick([*HANDLERS, "topic"])
        # Hosts race within a task, so a task must not read of others what it sets itself.
        if self.chance(0.2) and "hostvars.h1.r" not in str(task):
            task["register"] = "r"
        if self.chance(0.07):
            # A plan believes that a command with `changed_when: false` writes nothing.
            task["changed_when"] = self.on_some_hosts() if "shell" in task else self.pick([False, self.on_some_hosts()])
        if self.chance(0.08):
            task["run_once"] = True
        if self.chance(0.08):
            # The file belongs to the delegate, since a plan assumes that hosts have separate disks.
            delegate = self.pick([*HOSTS, "localhost"])
            task = {**json.loads(json.dumps(task).replace(OWN_FILE, f"{OWN_FILE}-on-{delegate}")), "delegate_to": delegate}
        return task

    def unchanged(self) -> Task:
        task: Task = {"name": self.label(), "lineinfile": {"path": "{{ out }}/existing", "line": "present"}}
        return {**task, **self.pick([{}, {}, {"notify": "first"}, {"register": "r"}])}

    def shared_storage(self) -> Task:
        """Writes a file that all hosts see, or reads it. Only one host writes, since hosts race within a task in Ansible too."""
        name, path = self.label(), (SHARED_FILES if self.shares_files else PRIVATE_FILES) + self.pick("ab")
        writer = {"name": name, "when": self.on_one_host()}
        line = {"path": path, "line": name, "create": True, "validate": "sh -c 'sleep {{ delay }}' %s"}
        return self.pick([
            {**writer, "lineinfile": line},
            {**writer, "lineinfile": {"path": path, "line": "same", "create": True}},
            {**writer, "file": {"path": path, "state": "absent"}},
            {"name": name, "stat": {"path": path}, "register": "s"},
            {"name": name, "stat": {"path": path}, "register": "s"},
        ])

    def set_variable(self) -> Task:
        name = self.label()
        return self.pick([
            {"name": name, "set_fact": {"v": name}},
            {"name": name, "set_fact": {"v": name + "{{ inventory_hostname }}"}},
            {"name": name, "set_fact": {"v": name + "{{ inventory_hostname }}"}, "run_once": True},
            {"name": name, "set_fact": {"v": name}, "delegate_to": self.pick(HOSTS), "delegate_facts": True, "when": self.on_one_host()},
            {"name": name, "include_vars": "peers.yaml"},
        ])

    def failure(self) -> Task:
        hosts = self.on_some_hosts()
        exit_code = f"exit {{{{ 1 if {hosts} else 0 }}}}"
        task: Task = self.weighted([
            (3, lambda: {"fail": {"msg": "failed"}, "when": hosts}),
            (1, lambda: {"assert": {"that": f"not ({hosts})"}}),
            (2, lambda: {"shell": exit_code}),
            (2, lambda: {**self.mark(observes=False), "failed_when": hosts, "notify": self.pick(HANDLERS)}),
            (2, lambda: {"lineinfile": {"path": f"{{{{ out }}}}/{{{{ 'missing' if {hosts} else 'existing' }}}}", "line": "present"}}),
            (1, lambda: {"lineinfile": {"path": "{{ out }}/existing", "line": f"{{{{ nothing if {hosts} else 'present' }}}}"}}),
            (1, lambda: {"debug": {"msg": "x"}, "when": f"{hosts} and nothing"}),
            (1, lambda: {"debug": {"msg": "x"}, "loop": f"{{{{ 7 if {hosts} else [1] }}}}", "loop_control": {"loop_var": "n"}}),
            (1, lambda: {"assert": {"that": f"not (n == 1 and {hosts})"}, "loop": [1, 2], "loop_control": {"loop_var": "n"}}),
            (1, lambda: {"shell": f"echo retry >> {OWN_FILE}", "until": f"not ({hosts})", "retries": 2, "delay": 0}),
            (1, lambda: {"include_tasks": "missing-{{ inventory_hostname }}.yaml", "when": hosts}),
            (1, lambda: {"raw": "true", "delegate_to": "down", "when": hosts, "ignore_unreachable": self.chance(0.3)}),
        ])
        task["name"] = self.label()
        if "include_tasks" not in task:
            for probability, keyword, value in [(0.2, "ignore_errors", True), (0.15, "register", "r"), (0.07, "run_once", True)]:
                if self.chance(probability):
                    task[keyword] = value
        if self.chance(0.08):
            task["any_errors_fatal"] = True
        return task

    def meta(self, in_role: bool) -> Task:
        actions = ["flush_handlers"] * 6 + ["end_host", "end_host", "end_play", "end_batch", "noop", "clear_host_errors"]
        action = self.pick(actions + ["end_role"] * (3 if in_role else 0))
        task: Task = {"meta": action}
        if action.startswith("end_") or self.chance(0.3):
            task["when"] = self.on_some_hosts()
        return task

    def block(self, depth: int, in_role: bool) -> Task:
        block: Task = {"block": self.tasks(1, 3, depth + 1, in_role)}
        if self.chance(0.5):
            block["block"].insert(self.between(0, len(block["block"])), self.failure())
        if self.chance(0.65):
            block["rescue"] = self.tasks(1, 2, depth + 1, in_role)
            if self.chance(0.3):
                name = self.label()
                line = name + " {{ ansible_failed_task.name | default('-') }}"
                block["rescue"].insert(0, {"name": name, "lineinfile": {"path": OWN_FILE, "line": line, "create": True}})
        if self.chance(0.45):
            block["always"] = self.tasks(1, 2, depth + 1, in_role)
        for probability, keyword, value in [(0.05, "any_errors_fatal", True), (0.05, "ignore_errors", True), (0.05, "notify", "second")]:
            if self.chance(probability):
                block[keyword] = value
        return block

    def include(self, depth: int, in_role: bool) -> Task:
        if self.chance(0.3):
            return {"import_tasks": {"_tasks": self.tasks(1, 2, depth + 1, in_role)}}
        task: Task = {"name": self.label(), "include_tasks": {"_tasks": self.tasks(1, 3, depth + 1, in_role)}}
        if depth == 0 and self.chance(0.3):
            task["loop"] = self.pick([["a", "b"], "{{ ['a', inventory_hostname] }}"])
        return task

    def role(self, depth: int) -> str:
        """Returns the name of a new role, or of one that is already used."""
        if self.roles and self.chance(0.3):
            return self.pick(sorted(self.roles))
        name = "role_" + self.label()
        role: dict[str, Any] = {"tasks": self.tasks(1, 3, depth + 1, in_role=True), "handlers": [], "dependencies": []}
        if self.chance(0.5):
            role["handlers"].append({**self.mark(), "name": f"{name} handler"})
            role["tasks"].append({**self.mark(), "notify": f"{name} handler"})
        if self.roles and self.chance(0.3):
            role["dependencies"].append(self.pick(sorted(self.roles)))
        self.roles[name] = role
        return name

    def task(self, depth: int, in_role: bool) -> Task:
        nests = int(depth < 3)
        task = self.weighted([
            (12, self.ordinary_mark),
            (3, self.unchanged),
            (5, self.shared_storage),
            (5, self.set_variable),
            (2, self.failure),
            (3, lambda: self.meta(in_role)),
            (5 * nests, lambda: self.block(depth, in_role)),
            (2 * nests, lambda: self.include(depth, in_role)),
            (nests * (not in_role), lambda: {self.pick(["include_role", "import_role"]): {"name": self.role(depth)}}),
        ])
        if "when" not in task and self.chance(0.15):
            task["when"] = self.pick([self.on_some_hosts(), self.on_some_hosts(), "r is defined and r is changed", "v is defined"])
        if self.chance(0.08):
            task["tags"] = [self.pick(TAGS)]
        return task

    def tasks(self, low: int, high: int, depth: int = 0, in_role: bool = False) -> Tasks:
        return [self.task(depth, in_role) for _ in range(self.between(low, high))]

    def handlers(self) -> Tasks:
        handlers = []
        for number, name in enumerate(HANDLERS):
            handler: Task = {"name": name, "shell": f'echo "{name}" >> {OWN_FILE}'}
            if self.chance(0.08):
                handler["failed_when"] = self.on_one_host()
            if self.chance(0.1):
                handler["run_once"] = True
            if self.chance(0.1):
                handler["when"] = self.on_some_hosts()
            if number < 2 and self.chance(0.15):
                handler["notify"] = HANDLERS[number + 1]
            if number == 2 or self.chance(0.3):
                handler["listen"] = "topic"
            handlers.append(handler)
        return handlers

    def play(self, size: int) -> Task:
        play: Task = {"hosts": self.pick(["fleet"] * 5 + ["h1:h2", "h2:h3", "h3"]), "gather_facts": False}
        for probability, keyword, value in [
            (0.2, "serial", self.pick([1, 2, [1, 2], "67%"])),
            (0.08, "any_errors_fatal", True),
            (0.08, "max_fail_percentage", self.pick([0, 40, 70])),
            (0.12, "force_handlers", True),
        ]:
            if self.chance(probability):
                play[keyword] = value
        play["pre_tasks"] = [{"include_vars": "peers.yaml"}] if self.chance(0.4) else []
        play["pre_tasks"] += self.tasks(1, 2) if self.chance(0.2) else []
        play["roles"] = [self.role(1) for _ in range(self.pick([0, 0, 0, 1, 2]))]
        play["tasks"] = self.tasks(size // 2, size)
        play["post_tasks"] = [self.mark()]
        play["handlers"] = self.handlers()
        return play

    def project(self) -> Project:
        plays = [self.play(8)] if self.chance(0.65) else [self.play(4) for _ in range(self.between(2, 3))]
        options = self.pick([[]] * 8 + [["--tags", "red,untagged"], ["--skip-tags", "blue"], ["--tags", "all,never"], ["--tags", "blue"]])
        return {"plays": plays, "roles": self.roles, "options": options}


def generate(seed: int) -> Project:
    return Generator(seed).project()


def without_shared_files(project: Project) -> Project:
    return json.loads(json.dumps(project).replace(SHARED_FILES, PRIVATE_FILES))


def write(project: Project, directory: Path) -> None:
    """Saves a project with its inventory. JSON is valid YAML."""
    included: list[Path] = []

    def save(path: Path, data: Any) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(json.dumps(extract_includes(data), indent=1))

    def extract_includes(data: Any) -> Any:
        if isinstance(data, list):
            return [extract_includes(item) for item in data]
        if not isinstance(data, dict):
            return data
        if "_tasks" not in data:
            return {key: extract_includes(value) for key, value in data.items()}
        path = directory / f"included-{len(included)}.yaml"
        included.append(path)
        save(path, data["_tasks"])
        return path.name

    save(directory / "site.yaml", project["plays"])
    save(directory / "peers.yaml", {"peers": ALL_VALUES})
    for name, role in project["roles"].items():
        save(directory / "roles" / name / "tasks/main.yaml", role["tasks"])
        save(directory / "roles" / name / "handlers/main.yaml", role["handlers"])
        save(directory / "roles" / name / "meta/main.yaml", {"dependencies": role["dependencies"]})
    no_route = directory / "no-route"
    no_route.write_text("#!/bin/sh\necho 'ssh: connect to host down port 22: No route to host' >&2\nexit 255\n")
    no_route.chmod(0o755)
    fleet = {"hosts": dict.fromkeys(HOSTS), "vars": {"ansible_connection": "local"}}
    down = {"ansible_host": "down.invalid", "ansible_connection": "ssh", "ansible_ssh_executable": str(no_route)}
    variables = {"out": str(directory / "out"), "ansible_python_interpreter": "/usr/bin/python3"}
    save(directory / "inventory.yaml", {"all": {"vars": variables, "hosts": {"down": down}, "children": {"fleet": fleet}}})
    (directory / "out").mkdir()
    (directory / "out/existing").write_text("present\n")
