"""Dictionaries that notice which entries a plugin reads."""
from __future__ import annotations

import copy
from collections.abc import Iterator, Mapping, MutableMapping
from typing import TYPE_CHECKING, Any, NamedTuple

from __main__ import program


class Unknown:
    """An entry that is known only after apply. Plugins never get hold of one."""

    def __init__(self, label: str) -> None:
        self.label = label


class Undefined(str):
    """A variable that is listed, but whose template is undefined. It is never sent back to the engine."""

    __slots__ = ()


class Source(NamedTuple):
    """The engine's side of a view. Copies of the view share it."""

    path: list[Any]
    values: dict[Any, Any]
    names: dict[Any, None]


def has_view(path: list[Any]) -> bool:
    """Returns true for the key paths of dictionaries that are too large to send whole."""
    if path[0] == 'vars':
        return len(path) == 1 or has_view(path[1:])
    if path[0] == 'hostvars':
        return len(path) <= 2 or has_view(path[2:])
    return path == ['ansible_facts']


if TYPE_CHECKING:
    # mypy rejects this combination of bases.
    Dictionary = dict
else:
    class Dictionary(MutableMapping, dict):
        """A `dict` whose methods all go through `__getitem__` and the other abstract methods."""


class View(Dictionary):
    """A dictionary whose entries are requested when they are read, or include unknown ones.

    It is a `dict` only for `isinstance`. Changes stay in the view. All attributes are private, because Jinja prefers them to entries.
    """

    def __init__(self, *args: Any, **named: Any) -> None:
        # The `json` module skips `items()` if the underlying dictionary is empty.
        dict.__init__(self, {View: View})
        self._own: dict[Any, Any] = dict(*args, **named)
        self._removed: set[Any] = set()
        self._source: Source | None = None

    def _request(self, source: Source, key: Any) -> Any:
        path = [*source.path, key]
        if not has_view(path):
            return program.ask('variable', path)
        view = variables(*path)
        if source.path[-1:] == ['hostvars'] and key not in source.names:
            # Raises KeyError if there is no such host.
            view['inventory_hostname']
        return view

    def __getitem__(self, key: Any) -> Any:
        if key in self._own:
            value = self._own[key]
            return program.read_unknown(value.label) if isinstance(value, Unknown) else value
        source = self._source
        if source is None or key in self._removed or not isinstance(key, str):
            raise KeyError(key)
        if key not in source.values:
            try:
                source.values[key] = self._request(source, key)
            except KeyError:
                # `dict(view)` reads every key that was listed.
                if key in source.names:
                    return Undefined('{{ ' + key + ' }}')
                raise KeyError(key) from None
        return source.values[key]

    def get(self, key: Any, default: Any = None) -> Any:
        try:
            value = self[key]
        except KeyError:
            return default
        return default if isinstance(value, Undefined) else value

    def __contains__(self, key: Any) -> bool:
        return key in self._own or self.get(key, View) is not View

    def __setitem__(self, key: Any, value: Any) -> None:
        self._own[key] = value

    def __delitem__(self, key: Any) -> None:
        if key not in self._own and key not in self._keys() and key not in self:
            raise KeyError(key)
        self._own.pop(key, None)
        self._removed.add(key)

    def clear(self) -> None:
        self._own, self._source = {}, None

    def popitem(self) -> tuple[Any, Any]:
        for key in reversed(self):
            return key, self.pop(key)
        raise KeyError('the dictionary is empty')

    def _keys(self) -> list[Any]:
        source = self._source
        if source is None:
            return list(self._own)
        if not source.names:
            source.names.update(dict.fromkeys(program.ask('names', source.path)))
        return list({**{name: None for name in source.names if name not in self._removed}, **self._own})

    def __iter__(self) -> Iterator[Any]:
        return iter(self._keys())

    def __reversed__(self) -> Iterator[Any]:
        return reversed(self._keys())

    def __len__(self) -> int:
        return len(self._keys())

    def __bool__(self) -> bool:
        # Only facts can be empty. Listing all variables is slow.
        is_scope = self._source is not None and self._source.path[-1:] != ['ansible_facts']
        return (is_scope and not self._removed) or len(self) > 0

    def _read_all(self) -> dict[Any, Any]:
        pairs = ((key, self[key]) for key in self)
        return {key: value for key, value in pairs if not isinstance(value, Undefined)}

    def items(self) -> Any:
        return self._read_all().items()

    def values(self) -> Any:
        return self._read_all().values()

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __repr__(self) -> str:
        return repr(self._read_all())

    def copy(self) -> View:
        copied = type(self)(self._own)
        copied._removed, copied._source = set(self._removed), self._source
        return copied

    __copy__ = copy

    def __reduce_ex__(self, protocol: object) -> tuple[Any, ...]:
        return dict, (self._read_all(),)

    def __or__(self, other: Any) -> Any:
        return self.copy().__ior__(other) if isinstance(other, Mapping) else NotImplemented

    def __ror__(self, other: Any) -> Any:
        return {**other, **self._read_all()} if isinstance(other, Mapping) else NotImplemented

    def __ior__(self, other: Any) -> Any:
        self.update(other)
        return self

    def __deepcopy__(self, memo: dict[int, Any]) -> View:
        copied = memo[id(self)] = self.copy()
        copied._own = copy.deepcopy(self._own, memo)
        if self._source is not None:
            copied._source = self._source._replace(values=copy.deepcopy(self._source.values, memo))
        return copied


class Variables(View):
    """The variables of a host, or `hostvars`."""

    def raw_get(self, host: str) -> dict[str, str]:
        """Returns a host's variables in `hostvars` as templates that refer to them."""
        return {name: '{{ ' + f'hostvars[{host!r}][{name!r}]' + ' }}' for name in self[host]}


def variables(*path: Any, kind: type[View] = Variables) -> View:
    """Returns a view of the dictionary at a key path, or of all variables."""
    view = kind()
    view._source = Source(list(path), {}, {})
    return view


def entries_to_send(mapping: Mapping[Any, Any]) -> list[tuple[Any, Any]]:
    """Returns a dictionary's entries for the engine. Handing an unknown entry back does not count as reading it."""
    pairs = mapping._own.items() if isinstance(mapping, View) and mapping._source is None else mapping.items()
    return [(key, value) for key, value in pairs if not isinstance(value, Undefined)]


def added_variables(mapping: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the variables that a template needs besides the engine's own."""
    is_task_scope = isinstance(mapping, View) and mapping._source is not None and not mapping._source.path
    entries = mapping._own.items() if isinstance(mapping, View) and is_task_scope else entries_to_send(mapping)
    return {name: value for name, value in entries if not is_unchanged_view(name, value)}


def is_unchanged_view(name: str, value: Any) -> bool:
    """Returns true if a value is the engine's own variable of this name."""
    if not isinstance(value, View) or value._source is None:
        return False
    return value._source.path == [name] and not value._own and not value._removed


def register_with_yaml() -> None:
    """Makes PyYAML dump views as it dumps dictionaries."""
    try:
        from yaml import representer  # type: ignore[import-untyped, unused-ignore]
    except ImportError:
        return
    for kind in (representer.SafeRepresenter, representer.Representer):
        kind.add_multi_representer(View, representer.SafeRepresenter.represent_dict)
        kind.add_multi_representer(Undefined, lambda dumper, text: dumper.represent_str(str(text)))
