"""Runs vars plugins, and replaces the classes that they need if ansible-core is not installed."""
from __future__ import annotations

import configparser
import functools
import importlib
import os
import sys
import types
from typing import Any

from engine_loaders import LOADER_MODULE, has_core, plugin_name

from __main__ import Files, converted, is_template, program, texts

# The templates in the files that plugins have loaded as trusted.
trusted_templates: set[str] = set()


class Entity:
    def __init__(self, name: str) -> None:
        self.name = name
        self.vars: dict[str, Any] = {}

    def get_name(self) -> str:
        return self.name

    __str__ = __repr__ = get_name


class Group(Entity):
    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.hosts: list[Host] = []
        self.parent_groups: list[Group] = []
        self.child_groups: list[Group] = []

    @property
    def depth(self) -> int:
        return max((parent.depth + 1 for parent in self.parent_groups), default=0)

    def get_ancestors(self) -> set[Group]:
        return set(self.parent_groups).union(*(parent.get_ancestors() for parent in self.parent_groups))

    def get_descendants(self) -> set[Group]:
        return set(self.child_groups).union(*(child.get_descendants() for child in self.child_groups))

    def get_hosts(self) -> list[Host]:
        return list(dict.fromkeys(self.hosts + [host for child in self.child_groups for host in child.get_hosts()]))

    def get_vars(self) -> dict[str, Any]:
        return dict(self.vars)

    def add_child_group(self, child: Group) -> None:
        self.child_groups.append(child)
        child.parent_groups.append(self)

    def add_host(self, host: Host) -> None:
        self.hosts.append(host)
        host.groups += [group for group in [*self.get_ancestors(), self] if group not in host.groups]


class Host(Entity):
    def __init__(self, name: str) -> None:
        super().__init__(name)
        self.groups: list[Group] = []

    def get_groups(self) -> list[Group]:
        return self.groups


# The linked hosts and groups by kind and name.
inventory: dict[str, dict[str, Any]] = {}


class BaseVarsPlugin:
    _config_file: str | None = None

    def __init__(self) -> None:
        from ansible.utils.display import Display
        self._display = Display()

    def get_vars(self, loader: Files, path: str, entities: list[Entity]) -> Any:
        self._basedir = path

    def set_options(self, *args: object, **named: object) -> None:
        """Does nothing, because options are read on demand."""

    def _documented_options(self) -> dict[str, Any]:
        text = getattr(sys.modules[type(self).__module__], 'DOCUMENTATION', '')
        if 'options' not in text:
            return {}
        import yaml
        return yaml.safe_load(text).get('options') or {}

    def has_option(self, option: str) -> bool:
        return option in self._documented_options()

    def get_option(self, option: str) -> Any:
        spec = self._documented_options()[option]
        config = configparser.ConfigParser(interpolation=None, inline_comment_prefixes=';')
        config.read(self._config_file or [])
        values = [spec.get('default')]
        values += [config.get(entry['section'], entry['key'], fallback=None) for entry in spec.get('ini', [])]
        values += [os.environ.get(entry['name']) for entry in spec.get('env', [])]
        return converted(next((value for value in reversed(values) if value is not None), None), spec.get('type'))


class Loader(Files):
    """Leaves variable files to the engine, which has the vault's passwords."""

    def __init__(self, query: dict[str, Any]) -> None:
        self.set_basedir(query['playbook_directory'])
        self.trusts_all_files = query['is_before_2_19']

    def path_dwim(self, path: str | bytes) -> str:
        return super().path_dwim(os.fsdecode(path))

    def load_from_file(self, file_name: str, *args: object, trusted_as_template: bool = False, **named: object) -> Any:
        content = program.ask('action', 'include_vars', {'file': self.path_dwim(file_name)})
        if trusted_as_template or self.trusts_all_files:
            trusted_templates.update(filter(is_template, texts(content)))
        return content

    def _get_file_contents(self, path: str) -> tuple[bytes, bool]:
        content, may_be_shown = super()._get_file_contents(path)
        if content.startswith(b'$ANSIBLE_VAULT;'):
            raise ValueError(f'{path} is encrypted, so only `load_from_file` can read it')
        return content, may_be_shown


@functools.lru_cache(None)
def plugin_of(module: types.ModuleType) -> Any:
    if not has_core():
        return module.VarsModule()
    # Only Ansible's loader gives a plugin its documented options.
    loader = importlib.import_module(LOADER_MODULE).vars_loader
    return loader.get(plugin_name(loader, module.__file__))


def link_inventory(description: dict[str, Any]) -> None:
    from ansible.inventory.group import Group
    from ansible.inventory.host import Host
    groups = inventory['groups'] = {name: Group(name) for name in description['groups']}
    hosts = inventory['hosts'] = {name: Host(name) for name in description['hosts']}
    for name, variables in description['hosts'].items():
        hosts[name].vars = variables
    for name, fields in description['groups'].items():
        groups[name].vars, groups[name].priority = fields['vars'], fields['priority']
        for child in fields['children']:
            groups[name].add_child_group(groups[child])
    for name, group in groups.items():
        if name != 'all' and not group.parent_groups:
            groups['all'].add_child_group(group)
    # A host takes its groups' ancestors when it is added, so hosts come last.
    for name, fields in description['groups'].items():
        for host in fields['hosts']:
            groups[name].add_host(hosts[host])
    for host in hosts.values():
        if len(host.groups) < 2:
            groups['ungrouped'].add_host(host)


def entity_of(description: dict[str, Any]) -> Any:
    from ansible.inventory.host import Host
    name = description['name']
    if name not in inventory[description['kind']]:
        implicit_localhost = inventory['hosts'][name] = Host(name)
        implicit_localhost.groups = [inventory['groups']['all']]
    return inventory[description['kind']][name]


def is_trusted(text: str) -> bool:
    if text in trusted_templates:
        return True
    from ansible import template
    if not has_core():
        return isinstance(text, template.TrustedText)
    return hasattr(template, 'is_trusted_as_template') and template.is_trusted_as_template(text)


def get_vars(module: types.ModuleType, query: dict[str, Any]) -> dict[str, Any]:
    """Returns a plugin's variables for one host or group, and the strings in them that are templates."""
    if 'inventory' in query['entity']:
        link_inventory(query['entity']['inventory'])
    BaseVarsPlugin._config_file = query['config_file']
    plugin = plugin_of(module)
    stage = plugin.get_option('stage') if hasattr(plugin, 'has_option') and plugin.has_option('stage') else None
    is_only_for_inventory = stage == 'inventory' if stage else query['runs_at_start']
    if is_only_for_inventory and not query['is_for_inventory']:
        return {'variables': {}}
    variables = plugin.get_vars(Loader(query), os.path.abspath(query['directory']), [entity_of(query['entity'])])
    candidates = list(filter(is_template, texts(variables)))
    if query['is_before_2_19'] and not all(is_trusted(text) or hasattr(text, '__UNSAFE__') for text in candidates):
        raise ValueError('it returns a template that is not from a file, and data is never rendered')
    return {'variables': variables, 'templates': list(filter(is_trusted, candidates))}
