"""Connects Ansible's plugin and collection loaders to the engine."""
from __future__ import annotations

import functools
import importlib
import importlib.machinery
import importlib.util
import os
import sys
import types
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from engine_views import View, added_variables

from __main__ import program

LOADER_MODULE = 'ansible.plugins.loader'
# The directories that contain `ansible_collections`, in search order.
collection_roots = sys.argv[1:]
# The methods of the real lookup loader that the engine replaces.
real_lookup_loader = types.SimpleNamespace()


@functools.lru_cache(None)
def has_core() -> bool:
    """Returns true if all of ansible-core can be imported, instead of its built-in replacements."""
    return importlib.util.find_spec('ansible.parsing') is not None


def add_collection_root(root: str) -> None:
    """Makes the collections in a directory importable."""
    if root in collection_roots:
        return
    collection_roots.append(root)
    sys.path.append(root)
    # Ansible's finder has fixed the search paths of the packages that it has imported.
    for name, package in list(sys.modules.items()):
        parts = name.split('.')
        if parts[0] == 'ansible_collections' and len(parts) <= 2 and isinstance(package.__path__, list):
            package.__path__.append(os.path.join(root, *parts))


def find_file(question: str, name: object) -> str | None:
    try:
        return program.ask(question, str(name))
    except KeyError:
        return None


def run_lookup(name: str, terms: Sequence[Any], variables: Mapping[str, Any] | None = None, **options: Any) -> list[Any]:
    """Runs a lookup in the engine, which decrypts files, tracks secrets and knows what a plan may do."""
    values = {f'_lookup_term_{index}': term for index, term in enumerate([name, *terms])}
    arguments = list(values)
    for option, value in options.items():
        if not option.isidentifier():
            raise ValueError(f'`{option}` is not a valid name for an option of a lookup')
        values[f'_lookup_option_{option}'] = value
        arguments.append(f'{option}=_lookup_option_{option}')
    return program.ask('render', '{{ query(' + ', '.join(arguments) + ') }}', {**added_variables(variables or {}), **values}, {})


def plugin_name(loader: Any, path: str) -> str:
    """Makes a file available to one of Ansible's loaders, and returns its name there."""
    _, is_in_collection, inside = path[:-len('.py')].rpartition('/ansible_collections/')
    if is_in_collection:
        parts = inside.split('/')
        return '.'.join(parts[:2] + parts[4:])
    loader.add_directory(os.path.dirname(path))
    return os.path.basename(inside)


def real_lookup(path: str, **named: Any) -> Any:
    """Returns the lookup in a file as Ansible loads it, with its documented options; None if Ansible does not find that file."""
    loader = importlib.import_module(LOADER_MODULE).lookup_loader
    name = plugin_name(loader, path)
    found = loader.find_plugin(name)
    return real_lookup_loader.get(name, **named) if found and os.path.samefile(found, path) else None


def get_lookup(name: str, *args: Any, class_only: bool = False, **named: Any) -> Any:
    """Implements `lookup_loader.get`. The lookup is Ansible's own object if there is one, but the engine runs it."""
    from ansible.plugins.lookup import LookupBase
    kind = real_lookup_loader.get(name, class_only=True) if has_core() else None
    if kind is None and has_core() and find_file('lookup_file', name) is None:
        return None

    def run(self: object, terms: Sequence[Any], variables: Mapping[str, Any] | None = None, **options: Any) -> list[Any]:
        return run_lookup(name, terms, variables, **options)

    kind = type('LookupModule', (kind or LookupBase,), {'run': run})
    return kind if class_only else kind(*args, **{key: named[key] for key in ('loader', 'templar') if key in named})


def get_action(name: str, *args: Any, class_only: bool = False, **named: Any) -> Any:
    """Implements `action_loader.get`."""
    from ansible.plugins.action import native
    return native(name) if class_only else native(name)(*args, **named)


def connect_loaders(module: types.ModuleType) -> None:
    """Makes the loaders of modules, actions and lookups find and run what the engine does."""
    modules, actions, lookups = (vars(module).setdefault(f'{kind}_loader', types.SimpleNamespace()) for kind in ('module', 'action', 'lookup'))
    for loader in (modules, actions):
        loader.find_plugin = lambda name, *args, **named: find_file('module_file', name)
        loader.has_plugin = lambda name, *args, **named: find_file('module_file', name) is not None
    actions.get = get_action
    real_lookup_loader.get = getattr(lookups, 'get', None)
    lookups.get = get_lookup


class PluginLoaders:
    """Imports `ansible.plugins.loader`, ready for use. Ansible's programs set it up when they start, but most plugins do not need it."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> Any:
        if name != LOADER_MODULE:
            return None
        self.real = importlib.machinery.PathFinder.find_spec(name, path)
        return importlib.util.spec_from_loader(name, self, origin=self.real.origin if self.real else None)  # type: ignore[arg-type]

    def create_module(self, spec: object) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        if self.real and self.real.loader:
            module.__file__ = self.real.origin
            self.real.loader.exec_module(module)
        # Before ansible-core 2.15, the import itself did this.
        initialize: Callable[[list[str]], None] | None = getattr(module, 'init_plugin_loader', None)
        if initialize:
            initialize(list(collection_roots))
        connect_loaders(module)


def connect_templar(module: types.ModuleType) -> None:
    """Makes Ansible's `Templar` leave views to the engine's. It would reject them, or copy them and treat their data as templates."""
    from __main__ import Templar

    def create(kind: type, loader: object = None, variables: object = None, *args: Any, **named: Any) -> Any:
        return Templar(loader, variables) if kind is module.Templar and isinstance(variables, View) else object.__new__(kind)

    module.Templar.__new__ = staticmethod(create)


class TemplateModule:
    """Imports Ansible's `ansible.template`, and connects it to the engine."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> Any:
        spec: Any = importlib.machinery.PathFinder.find_spec(name, path) if name == 'ansible.template' else None
        if spec:
            execute = spec.loader.exec_module

            def execute_and_connect(module: types.ModuleType) -> None:
                execute(module)
                connect_templar(module)

            spec.loader.exec_module = execute_and_connect
        return spec


class CollectionPackages:
    """Imports collections through Ansible's finder, or else each from one directory. Plugins locate a collection by its `__file__`."""

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: object = None) -> Any:
        if name == 'ansible_collections' and has_core():
            # This installs Ansible's finder in front of this one.
            importlib.import_module(LOADER_MODULE)
            finders = sys.meta_path[:sys.meta_path.index(self)]
            return next(filter(None, (finder.find_spec(name, path) for finder in finders)), None)
        if name.startswith('ansible_collections.') and name.count('.') == 2:
            directories = (os.path.join(namespace, name.rpartition('.')[2]) for namespace in path or ())
            directory = next(filter(os.path.isdir, directories), None)
            if directory and not os.path.exists(os.path.join(directory, '__init__.py')):
                file = os.path.join(directory, '__init__.py')
                return importlib.util.spec_from_file_location(name, file, loader=self, submodule_search_locations=[directory])  # type: ignore[arg-type]
        return None

    def create_module(self, spec: object) -> None:
        return None

    def exec_module(self, module: types.ModuleType) -> None:
        pass
