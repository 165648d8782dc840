"""Builds ansible-core's own objects for plugins. These functions need the whole library."""
from __future__ import annotations

import functools
from typing import Any

from __main__ import program


@functools.lru_cache(None)
def data_loader_class() -> type:
    from ansible.parsing.dataloader import DataLoader

    class Loader(DataLoader):
        def get_real_file(self, file_path: str, decrypt: bool = True) -> str:
            # Only the engine has the vault's passwords. It decrypts the file when it sends it to a host.
            return super().get_real_file(file_path, decrypt=False)

    return Loader


@functools.lru_cache(None)
def task_class() -> type:
    from ansible.playbook.task import Task

    class RunningTask(Task):
        def get_search_path(self) -> list[str]:
            return program.ask('folders', '')

    return RunningTask


def import_classes() -> None:
    """Imports what the objects need, so that forked processes share it."""
    import ansible.playbook.play_context  # noqa: F401
    data_loader_class()
    task_class()


def data_loader() -> Any:
    loader = data_loader_class()()
    loader.set_basedir(program.ask('folders', '')[-1])
    return loader


def role(description: dict[str, Any]) -> Any:
    from ansible.playbook.role import Role
    built = Role()
    vars(built).update(description)
    return built


def task(keywords: dict[str, Any], task_role: Any, loader: Any) -> Any:
    built = task_class()(role=task_role)
    built._loader = loader
    # Keywords are final, so none is inherited from the role.
    built._squashed = built._finalized = True
    for name, value in keywords.items():
        setattr(built, name, value)
    # The engine's name includes the role, which `get_name` adds again.
    if task_role and built.name.startswith(f'{task_role.get_name()} : '):
        built.name = built.name.partition(' : ')[2]
    return built


def play_context(keywords: dict[str, Any]) -> Any:
    from ansible.playbook.play_context import PlayContext
    built = PlayContext()
    for name, value in keywords.items():
        setattr(built, name, value)
    return built
