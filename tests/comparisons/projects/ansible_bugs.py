"""Removes from a project the combinations that ansible-core 2.21 itself gets wrong. README.md describes each of them."""

from __future__ import annotations

import copy
from dataclasses import dataclass, field, replace

from generate import Project, Task, Tasks


@dataclass(frozen=True)
class Surroundings:
    project: Project
    play: Task
    has_rescue: bool = False
    has_always: bool = False
    is_in_always: bool = False
    is_fatal: bool = False
    is_included: bool = False
    # The `meta` actions that Ansible mishandles after the failures that earlier tasks of this play may cause.
    unsafe_actions: set[str] = field(default_factory=set)
    # How many blocks and includes lie between a task and the outermost `rescue` section around it, or None outside of one.
    depth_in_rescue: int | None = None


def may_fail(task: Task) -> bool:
    return bool(task.keys() & {"fail", "assert", "debug", "raw", "until", "failed_when"}) or any(
        word in str(task) for word in ["missing", "nothing", "exit "]
    )


def visit_role(name: str, around: Surroundings) -> None:
    role = around.project["roles"][name]
    for dependency in role["dependencies"]:
        visit_role(dependency, around)
    visit_tasks(role["tasks"], around)


def visit_tasks(tasks: Tasks, around: Surroundings) -> None:
    for task in tasks:
        visit_task(task, around)


def visit_task(task: Task, around: Surroundings) -> None:
    around = replace(around, has_rescue=around.has_rescue or "rescue" in task, has_always=around.has_always or "always" in task)
    if around.has_rescue and task.get("any_errors_fatal", around.is_fatal):
        task["any_errors_fatal"] = False
    around = replace(around, is_fatal=task.get("any_errors_fatal", around.is_fatal))
    included = task.get("include_tasks") or task.get("import_tasks")
    role = task.get("include_role") or task.get("import_role")
    around = replace(around, is_included=around.is_included or bool(task.keys() & {"include_tasks", "include_role"}))
    if task.get("meta") in ["end_host", "end_batch", "end_play"] and around.depth_in_rescue:
        task["meta"] = "noop"
    if around.depth_in_rescue is not None:
        around = replace(around, depth_in_rescue=around.depth_in_rescue + 1)
    if "block" in task:
        visit_tasks(task["block"], around)
        visit_tasks(task.get("rescue", []), replace(around, depth_in_rescue=around.depth_in_rescue or 0))
        visit_tasks(task.get("always", []), replace(around, is_in_always=True))
    elif isinstance(included, dict):
        visit_tasks(included["_tasks"], around)
    elif role:
        visit_role(role["name"], around)
    else:
        if around.has_rescue:
            avoid_fatal_failure(task, around)
        avoid_pending_failure(task, around)
    if (around.is_fatal or task.get("run_once")) and task.get("ignore_unreachable"):
        del task["ignore_unreachable"]
    avoid_fatal_unreachable_host(task, around)


def avoid_fatal_unreachable_host(task: Task, around: Surroundings) -> None:
    """Keeps an unreachable host from exceeding `max_fail_percentage`, from being revived, and from stopping others if more may follow."""
    if task.get("delegate_to") != "down":
        return
    if not task.get("ignore_unreachable"):
        around.play.pop("max_fail_percentage", None)
        around.unsafe_actions.add("clear_host_errors")
    if task.get("ignore_errors"):
        return
    if "serial" in around.play or around.play is not around.project["plays"][-1]:
        task.pop("run_once", None)
        if around.is_fatal:
            task["any_errors_fatal"] = False


def avoid_fatal_failure(task: Task, around: Surroundings) -> None:
    """Keeps a task in a block that has a `rescue` from failing or reviving other hosts, and from failing because an included file is missing."""
    if task.get("meta") == "clear_host_errors":
        task["meta"] = "noop"
    if "include_tasks" in task:
        del task["include_tasks"]
        task["fail"] = {"msg": "failed"}
    if may_fail(task):
        task.pop("run_once", None)
    if task.get("meta") == "flush_handlers":
        avoid_fatal_handler_failure(around.play)


def avoid_fatal_handler_failure(play: Task) -> None:
    for handler in play["handlers"]:
        if handler.get("run_once") or play.get("any_errors_fatal"):
            handler.pop("failed_when", None)


def ends_with_rescue(tasks: Tasks) -> bool:
    return bool(tasks) and ("rescue" in tasks[-1] or ends_with_rescue(tasks[-1].get("block", [])))


def avoid_pending_failure(task: Task, around: Surroundings) -> None:
    """Avoids what Ansible mishandles if a failed host has an `always` section or an include left. `force_handlers` adds an implicit `always`."""
    if task.get("meta") in around.unsafe_actions and (task["meta"] != "end_role" or around.is_in_always):
        task["meta"] = "noop"
    if not may_fail(task):
        return
    forces_handlers = around.play.get("force_handlers")
    if around.has_always:
        task.pop("run_once", None)
        around.unsafe_actions.add("end_role")
    if forces_handlers or around.has_always:
        around.play.pop("max_fail_percentage", None)
    if forces_handlers and around.has_always:
        around.unsafe_actions.add("end_host")
    if forces_handlers or around.is_in_always or around.is_included:
        around.unsafe_actions.update(["end_play", "end_batch"])
    if forces_handlers or around.has_always or around.is_included:
        around.unsafe_actions.add("clear_host_errors")


def without_ansible_bugs(project: Project) -> Project:
    project = copy.deepcopy(project)
    for play in project["plays"]:
        around = Surroundings(project, play, is_fatal=play.get("any_errors_fatal", False))
        visit_tasks(play["pre_tasks"], around)
        for name in play["roles"]:
            visit_role(name, around)
        visit_tasks(play["tasks"] + play["post_tasks"], around)
        if any(ends_with_rescue(play[section]) for section in ["pre_tasks", "tasks", "post_tasks"]):
            avoid_fatal_handler_failure(play)
    return project
