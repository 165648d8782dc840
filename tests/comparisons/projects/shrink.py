"""Reduces a project to a small one that still shows a difference."""

from __future__ import annotations

import copy
from typing import Any, Callable, Iterator, Tuple

from generate import Project

Location = Tuple[Any, ...]

LISTS = {"plays", "pre_tasks", "roles", "tasks", "post_tasks", "handlers", "block", "rescue", "always", "_tasks", "dependencies"}
OPTIONAL_KEYS = {
    *("always", "any_errors_fatal", "changed_when", "force_handlers", "ignore_errors", "max_fail_percentage", "notify", "register"),
    *("rescue", "run_once", "serial", "tags", "validate", "delegate_to"),
}


def removable(data: Any, location: Location = ()) -> Iterator[Location]:
    """Yields the locations of the parts that can be removed, each before its own parts."""
    if isinstance(data, dict):
        for key, value in data.items():
            # Without their conditions, all hosts would write a shared file at once.
            if key in OPTIONAL_KEYS or key == "when" and not any(word in str(data) for word in ["shared-", "delegate_facts"]):
                yield (*location, key)
            yield from removable(value, (*location, key))
    elif isinstance(data, list) and location[-1] in LISTS:
        for index, item in enumerate(data):
            yield (*location, index)
            yield from removable(item, (*location, index))


def without(project: Project, location: Location) -> Project:
    smaller = copy.deepcopy(project)
    parent: Any = smaller
    for step in location[:-1]:
        parent = parent[step]
    del parent[location[-1]]
    text = str(smaller["plays"]) + str(list(smaller["roles"].values())).replace(" handler", "_handler")
    smaller["roles"] = {name: role for name, role in smaller["roles"].items() if f"'{name}'" in text}
    return smaller


def shrink(project: Project, still_differs: Callable[[Project], bool]) -> Project:
    position = 0
    while position < len(locations := list(removable(project))):
        smaller = without(project, locations[position])
        if still_differs(smaller):
            project = smaller
        else:
            position += 1
    return project
