"""What callbacks are made of, and how they hear of a run."""
from __future__ import annotations

import difflib
import functools
import json
import os
import sys
from typing import Any, Callable, ClassVar, Dict, Iterable, Iterator

from __main__ import converted, program

# What is told of something that happened, by the names that ansible-runner has for it.
Event = Dict[str, Any]

COLOURS = {
    'black': '0;30', 'red': '0;31', 'green': '0;32', 'yellow': '0;33', 'blue': '0;34', 'purple': '0;35', 'magenta': '0;35', 'cyan': '0;36',
    'bright gray': '0;37', 'dark gray': '1;30', 'bright red': '1;31', 'bright green': '1;32', 'bright yellow': '1;33', 'bright blue': '1;34',
    'bright purple': '1;35', 'bright magenta': '1;35', 'bright cyan': '1;36', 'white': '1;37', 'normal': '0',
}
AD_HOC_PLAYBOOK = '__adhoc_playbook__'
# What all callbacks for standard output may ask for without documenting it.
USUAL_OPTIONS = {
    'display_skipped_hosts': True, 'display_ok_hosts': True, 'display_failed_stderr': False, 'show_custom_stats': False,
    'show_per_host_start': False, 'check_mode_markers': False, 'show_task_path_on_failure': False, 'result_format': 'json',
    'pretty_results': None, 'result_indentation': 4,
}
# What is known of the run, and its plugins.
about: dict[str, Any] = {}
loaded: list[CallbackBase] = []
# The attributes of the run that the current plugin has read, and that have only placeholders here.
placeholders_read: list[str] = []


class StopRunError(Exception):
    """A plugin has ended the run, or needs something that cannot be honoured."""


class Stream:
    """Standard output or error: what plugins write there is printed in order with all else."""
    encoding, errors = 'utf-8', 'replace'

    def __init__(self, word: str) -> None:
        self.word = word

    def write(self, text: str) -> int:
        program.send([self.word, str(text).encode('utf-8', 'replace').decode()])
        return len(text)

    def writelines(self, lines: Iterable[object]) -> None:
        for line in lines:
            self.write(str(line))

    def flush(self) -> None:
        pass

    def isatty(self) -> bool:
        return False


class Display:
    """What plugins print with."""
    columns = 79
    # Ansible shows each warning once.
    shown_warnings: ClassVar[set[str]] = set()

    @property
    def verbosity(self) -> int:
        return about.get('verbosity', 0)

    def display(
            self, msg: object, color: str | None = None, stderr: bool = False, screen_only: bool = False, log_only: bool = False,
            newline: bool = True, caplevel: int | None = None) -> None:
        if log_only:
            return
        text = str(msg)
        if color and about.get('colour'):
            text = '\n'.join(f'\033[{COLOURS.get(color, color)}m{line}\033[0m' for line in text.split('\n'))
        (sys.stderr if stderr else sys.stdout).write(text + ('\n' if newline else ''))

    def banner(self, msg: str, color: str | None = None, cows: bool = True) -> None:
        self.display('\n{} {}'.format(msg.strip(), '*' * max(self.columns - len(msg.strip()), 3)), color=color)

    def warning(self, msg: object, *args: object, **named: object) -> None:
        if str(msg) not in self.shown_warnings:
            self.shown_warnings.add(str(msg))
            self.display(f'[WARNING]: {msg}', 'bright purple', stderr=True)

    def error(self, msg: object, *args: object, **named: object) -> None:
        self.display(f'[ERROR]: {msg}', 'red', stderr=True)

    def error_as_warning(self, msg: object, exception: object = None, *args: object, **named: object) -> None:
        self.warning(': '.join(str(part) for part in (msg, exception) if part))

    def verbose(self, msg: object, host: str | None = None, caplevel: int = 2) -> None:
        if self.verbosity > caplevel:
            self.display(msg if host is None else f'<{host}> {msg}', 'blue', stderr=True)

    def v(self, msg: object, host: str | None = None) -> None:
        self.verbose(msg, host, 0)

    def vv(self, msg: object, host: str | None = None) -> None:
        self.verbose(msg, host, 1)

    def vvv(self, msg: object, host: str | None = None) -> None:
        self.verbose(msg, host, 2)

    def vvvv(self, msg: object, host: str | None = None) -> None:
        self.verbose(msg, host, 3)

    def deprecated(self, *args: object, **named: object) -> None:
        pass

    debug = system_warning = deprecated


display = Display()


class Named:
    """A part of the run. What is not known of it here is None."""

    def __init__(self, name: str, **known: Any) -> None:
        self.name = name
        vars(self).update(known)

    def __getattr__(self, name: str) -> Any:
        if name.startswith('__'):
            raise AttributeError(name)
        return self._placeholder(name, None)

    def _placeholder(self, name: str, value: Any) -> Any:
        placeholders_read.append(f'{type(self).__name__}.{name}')
        return value

    def __str__(self) -> str:
        return str(self.name)

    __repr__ = __str__

    def get_name(self, include_role_fqcn: bool = True) -> Any:
        return self.name

    def get_vars(self, *args: object, **named: object) -> dict[str, Any]:
        return self._placeholder('get_vars', {})


class Playbook(Named):
    pass


class VariableManager(Named):
    def get_vars(self, play: object = None, host: object = None, task: object = None, *args: object, **named: object) -> dict[str, Any]:
        if host or task or not play:
            return super().get_vars()
        return {**self._play_vars, 'vars': dict(self._play_vars)}


class DataLoader(Named):
    pass


class Inventory(Named):
    pass


class Host(Named):
    def __init__(self, name: str) -> None:
        super().__init__(name, address=name, vars={}, groups=[], _uuid=name)


class Group(Named):
    def get_vars(self, *args: object, **named: object) -> dict[str, Any]:
        return dict(self.vars)


class Task(Named):
    delegate_to: str | None

    def __init__(self, data: Event) -> None:
        role, tags = data.get('role'), data.get('details', {}).get('tags', [])
        super().__init__(
            data.get('task', ''), action=data.get('task_action'), resolved_action=data.get('resolved_action'), args={}, vars={}, tags=tags,
            when=[], loop=None, no_log=False, async_val=0, _uuid=data.get('task_uuid'), _path=data.get('task_path'),
            _role=Named(role, _role_name=role, _role_path=None) if role else None)

    def get_name(self, include_role_fqcn: bool = True) -> Any:
        return f'{self._role} : {self.name}' if self._role else self.name

    def get_path(self) -> Any:
        return self._path


class Play(Named):
    def __init__(self, data: Event) -> None:
        hosts = str(data.get('pattern') or '').split(',')
        is_check_mode = bool((about.get('arguments') or {}).get('check'))
        super().__init__(data.get('name', ''), _uuid=data.get('play_uuid'), hosts=hosts, strategy='linear', check_mode=is_check_mode)
        variables = about.get('variables', {})
        groups = {name: Group(name, vars=values) for name, values in variables.get('groups', {}).items()}
        extra_vars = variables.get('extra', {})
        details = data.get('details') or {}
        self._variable_manager = VariableManager(
            '', extra_vars=extra_vars, _extra_vars=extra_vars, _inventory=Inventory('', groups=groups), _play_vars=details.get('variables', {}))
        self._loader = DataLoader('', _FILE_CACHE={os.path.abspath(path): None for path in details.get('files', []) if os.path.isfile(path)})

    def __getattr__(self, name: str) -> Any:
        empty: dict[str, Any] = {'vars': {}, 'roles': []}
        return self._placeholder(name, empty[name]) if name in empty else super().__getattr__(name)

    def get_variable_manager(self) -> Named:
        return self._variable_manager

    def get_tasks(self) -> list[Task]:
        return self._placeholder('get_tasks', [])

    def get_path(self) -> Any:
        return about.get('playbook')


class Result:
    """What came of a task on a host."""

    def __init__(self, data: Event) -> None:
        self.host = self._host = Host(data.get('host', ''))
        self.task = self._task = task_of(data)
        self.task.delegate_to = data.get('details', {}).get('delegate')
        self.result = self._result = dict(data.get('res') or {})
        self.task_fields = self._task_fields = {
            'name': self.task.name, 'action': self.task.action, 'args': {}, 'ignore_errors': data.get('ignore_errors', False)}
        self.task_name = self.task.get_name()

    def says(self, word: str) -> bool:
        items = self._result.get('results') or [] if 'results' in self._result else []
        return bool(self._result.get(word)) or any(isinstance(item, dict) and item.get(word) for item in items)

    def is_changed(self) -> bool:
        return self.says('changed')

    def is_failed(self) -> bool:
        return self.says('failed')

    def is_skipped(self) -> bool:
        return bool(self._result.get('skipped'))

    def is_unreachable(self) -> bool:
        return self.says('unreachable')

    def needs_debugger(self, *args: object, **named: object) -> bool:
        return False

    def clean_copy(self) -> Result:
        return self


class Stats:
    """How often hosts were ok, changed and so on."""

    def __init__(self, data: Event) -> None:
        self.processed, self.ok, self.failures, self.dark, self.changed, self.skipped, self.rescued, self.ignored = (
            dict(data.get(name) or {})
            for name in ('processed', 'ok', 'failures', 'dark', 'changed', 'skipped', 'rescued', 'ignored'))
        given = data.get('artifact_data')
        self.custom = {'_run': given} if given else {}

    def summarize(self, host: str) -> dict[str, int]:
        words = {'ok': self.ok, 'failures': self.failures, 'unreachable': self.dark, 'changed': self.changed, 'skipped': self.skipped,
                 'rescued': self.rescued, 'ignored': self.ignored}
        return {word: counts.get(host, 0) for word, counts in words.items()}


def former(name: str, *parts: Callable[..., Any]) -> Callable[..., Any]:
    """A method of the second version of callbacks, which calls that of the first."""
    def method(self: Any, *args: Any, **named: Any) -> Any:
        return getattr(self, name)(*[part(*args, **named) for part in parts])
    return method


def nothing(self: Any, *args: object, **named: object) -> None:
    """What callbacks need not answer."""


def host_of(result: Any, *args: Any, **named: Any) -> str:
    return result._host.get_name()


def result_of(result: Any, *args: Any, **named: Any) -> dict[str, Any]:
    return result._result


class CallbackBase:
    """A callback; what it does not define does nothing."""
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = 'notification'
    CALLBACK_NEEDS_ENABLED = CALLBACK_NEEDS_WHITELIST = False

    disabled = False
    wants_implicit_tasks = False
    _defined: ClassVar[dict[str, Any]] = {}
    _description: ClassVar[dict[str, Any]] = {}

    def __init__(self, display: Display | None = None, options: dict[str, Any] | None = None) -> None:
        self._display = display or globals()['display']
        self._plugin_options: dict[str, Any] = {}
        self._last_task_banner = self._last_task_name = None
        self._play: Play | None = None
        if options is not None:
            self.set_options(options)

    def set_options(self, task_keys: object = None, var_options: object = None, direct: dict[str, Any] | None = None) -> None:
        values = {name: converted(option.get('value'), option.get('type')) for name, option in self._defined.items()}
        self._plugin_options = dict(USUAL_OPTIONS, **values)
        self._plugin_options.update(direct or {})

    def get_option(self, option: str, hostvars: object = None) -> Any:
        return self._plugin_options[option]

    def get_options(self, hostvars: object = None) -> dict[str, Any]:
        return self._plugin_options

    def set_option(self, option: str, value: Any) -> None:
        self._plugin_options[option] = value

    def has_option(self, option: str) -> bool:
        return option in self._plugin_options

    def set_play_context(self, play_context: object) -> None:
        pass

    def host_label(self, result: Any = None) -> str:
        return result._host.get_name()

    def _run_is_verbose(self, result: Any, verbosity: int = 0) -> bool:
        return self._display.verbosity > verbosity or bool(result._result.get('_ansible_verbose_always'))

    def _dump_results(
            self, result: dict[str, Any], indent: int | None = None, sort_keys: bool = True, keep_invocation: bool = False,
            serialize: bool = True) -> Any:
        shown = {name: value for name, value in result.items() if not name.startswith('_ansible_')}
        if not keep_invocation and self._display.verbosity < 3:
            shown.pop('invocation', None)
        if self._display.verbosity < 3:
            shown.pop('diff', None)
        shown.pop('exception', None)
        return json.dumps(shown, indent=indent, sort_keys=sort_keys, ensure_ascii=False, default=str) if serialize else shown

    def _get_item_label(self, result: dict[str, Any]) -> Any:
        if result.get('_ansible_no_log'):
            return '(censored due to no_log)'
        return result.get('_ansible_item_label', result.get('item'))

    _get_item = _get_item_label

    def _get_diff(self, difflist: Any) -> str:
        out = []
        for diff in difflist if isinstance(difflist, list) else [difflist]:
            if 'prepared' in diff:
                out.append(diff['prepared'])
            elif 'before' in diff and 'after' in diff:
                before, after = (
                    (diff[side] if isinstance(diff[side], str) else json.dumps(diff[side], indent=4, sort_keys=True) + '\n').splitlines(True)
                    for side in ('before', 'after'))
                old, new = ('{}: {}'.format(side, diff.get(side + '_header', '')) for side in ('before', 'after'))
                out.extend(difflib.unified_diff(before, after, old, new, lineterm='\n'))
        return ''.join(line if line.endswith('\n') else line + '\n' for line in out)

    def _handle_warnings(self, res: dict[str, Any]) -> None:
        for text in res.pop('warnings', None) or []:
            self._display.warning(text)

    def _handle_exception(self, result: dict[str, Any], use_stderr: bool = False) -> None:
        result.pop('exception', None)

    def _handle_warnings_and_exception(self, result: Any) -> None:
        self._handle_exception(result._result)
        self._handle_warnings(result._result)

    def _clean_results(self, result: dict[str, Any], task_name: str) -> None:
        if task_name in ('debug', 'ansible.builtin.debug'):
            for name in ('changed', 'invocation', 'skip_reason'):
                result.pop(name, None)

    def _process_items(self, result: Any) -> None:
        result._result.pop('results', None)

    v2_on_any = former('on_any')
    v2_runner_on_failed = former('runner_on_failed', host_of, result_of, lambda result, ignore_errors=False: ignore_errors)
    v2_runner_on_ok = former('runner_on_ok', host_of, result_of)
    v2_runner_on_skipped = former('runner_on_skipped', host_of, lambda result: result._result.get('item'))
    v2_runner_on_unreachable = former('runner_on_unreachable', host_of, result_of)
    v2_playbook_on_start = former('playbook_on_start')
    v2_playbook_on_no_hosts_matched = former('playbook_on_no_hosts_matched')
    v2_playbook_on_task_start = former(
        'playbook_on_task_start', lambda task, is_conditional=False: task.get_name(), lambda task, is_conditional=False: is_conditional)
    v2_playbook_on_play_start = former('playbook_on_play_start', lambda play: play.get_name())
    v2_playbook_on_stats = former('playbook_on_stats', lambda stats: stats)

    def v2_playbook_on_handler_task_start(self, task: Task) -> None:
        self.v2_playbook_on_task_start(task, is_conditional=False)


# Methods that do nothing by themselves: plugins call those of their base.
for name in (  # noqa: SIM905
        'on_any runner_on_failed runner_on_ok runner_on_skipped runner_on_unreachable runner_on_no_hosts runner_on_async_poll '
        'runner_on_async_ok runner_on_async_failed playbook_on_start playbook_on_notify playbook_on_no_hosts_matched '
        'playbook_on_no_hosts_remaining playbook_on_task_start playbook_on_vars_prompt playbook_on_setup playbook_on_import_for_host '
        'playbook_on_not_import_for_host playbook_on_play_start playbook_on_stats on_file_diff v2_on_file_diff v2_runner_on_start '
        'v2_runner_item_on_ok v2_runner_item_on_failed v2_runner_item_on_skipped v2_runner_retry v2_runner_on_async_poll v2_runner_on_async_ok '
        'v2_runner_on_async_failed v2_playbook_on_notify v2_playbook_on_no_hosts_remaining v2_playbook_on_cleanup_task_start '
        'v2_playbook_on_vars_prompt v2_playbook_on_include v2_playbook_on_import_for_host v2_playbook_on_not_import_for_host').split():
    setattr(CallbackBase, name, nothing)

tasks: dict[str, Task] = {}


def task_of(data: Event) -> Task:
    """The same task is the same object in all events of it."""
    return tasks.setdefault(data.get('task_uuid', ''), Task(data))


def describe(path: str, value: Any) -> Iterator[tuple[str, str]]:
    """Yields the parts of an object that would affect a run in Ansible, each with its path."""
    if isinstance(value, Named):
        for name, part in vars(value).items():
            # Plugins keep their own notes in private attributes, and decorate names for display.
            if name in ('_variable_manager', '_inventory', '_extra_vars') or not (name.startswith('_') or name == 'name'):
                yield from describe(f'{path}.{name}', part)
    elif isinstance(value, dict):
        for key, part in value.items():
            yield from describe(f'{path}[{key!r}]', part)
    else:
        yield path, repr(value)


def run_state(parts: Iterable[Any]) -> dict[str, str]:
    """Describes everything through which a plugin could change the run."""
    from ansible import context
    state = dict(describe('CLIARGS', dict(context.CLIARGS)))
    state.update(describe('os.environ', dict(os.environ)))
    for part in parts:
        if isinstance(part, Named):
            state.update(describe(type(part).__name__, part))
    return state


def stop_run(plugin: dict[str, Any], reason: str) -> None:
    """Ends the run, unless the user has chosen to continue regardless."""
    message = f"the callback `{plugin['name']}` {reason}"
    if about.get('stops_run'):
        raise StopRunError(message)
    display.warning(message)


def run_hook(plugin: dict[str, Any], hook: Callable[[], Any], parts: Iterable[Any] | None, failure: str) -> None:
    """Runs code of a plugin, and stops the run unless its effects are the same as in Ansible.

    `parts` are the objects whose changes Ansible would honour; None if it honours none. `failure` starts the warning for an exception.
    """
    before = None if parts is None else run_state(parts)
    placeholders_read.clear()
    # Before the first task, a plugin may be deciding what runs, so it must work. A stdout callback only prints.
    must_work = about.get('stops_run') and 'task' not in about and not plugin.get('is_stdout')
    problem = None
    try:
        hook()
    except Exception as error:  # noqa: BLE001 (a plugin may fail in any way)
        if must_work:
            problem = f'failed: {type(error).__name__}: {error}'
        else:
            display.warning(f'{failure}: {error}')
    except BaseException as error:  # noqa: BLE001 (such as SystemExit)
        code = getattr(error, 'code', 1)
        if code or not about.get('is_finished'):
            stop_run(plugin, 'ended the run' + (f': {code}' if isinstance(code, str) else ''))
        return
    if must_work and placeholders_read:
        problem = f'uses `{placeholders_read[0]}`, which is not available to callbacks'
    elif before is not None and parts is not None:
        changed = sorted(path for path, _ in before.items() ^ run_state(parts).items())
        if changed:
            problem = f'sets `{changed[0]}`, but callbacks cannot change a run'
    if problem:
        stop_run(plugin, problem)


def call(method: str, *args: Any, **named: Any) -> None:
    """Tells all plugins."""
    # Ansible passes the objects that it then runs to these methods, and copies to the others.
    parts = args if method.startswith('v2_playbook_on_') and method.endswith('_start') else None

    def invoke(plugin: CallbackBase, name: str) -> None:
        getattr(plugin, name)(*args, **named)

    for plugin in loaded:
        kind = type(plugin)
        for name in (method, 'v2_on_any'):
            if plugin.disabled:
                break
            failure = 'Failure using method ({}) in callback plugin ({})'.format(name, getattr(kind, 'CALLBACK_NAME', kind.__module__))
            run_hook(plugin._description, functools.partial(invoke, plugin, name), parts if name == method else None, failure)


def receives_tasks(plugin: CallbackBase) -> bool:
    """Returns true if a plugin has a method of its own for the start or the result of a task."""
    names = [name for name in dir(CallbackBase) if 'runner_' in name or name.endswith(('task_start', 'on_any'))]
    return any(getattr(type(plugin), name) is not getattr(CallbackBase, name) for name in names)


def plugins(_: str, given: dict[str, Any], load: Callable[[str, str], Any]) -> bool:
    """Loads plugins. Returns true if one of them could end the run between two tasks."""
    import ansible.utils.display
    from ansible import context
    about.update(given)
    arguments = given.get('arguments') or {}
    context.CLIARGS = {name: tuple(value) if isinstance(value, list) else value for name, value in arguments.items()}
    sys.stdout, sys.stderr = Stream('say'), Stream('complain')
    if not hasattr(ansible.utils.display.Display, 'banner'):
        ansible.utils.display.Display = Display

    def create(description: dict[str, Any]) -> None:
        kind = load('callback', description['path']).CallbackModule
        # The type may be inherited, which only loading the plugin shows.
        if getattr(kind, 'CALLBACK_TYPE', None) == 'stdout' and not description.get('is_stdout'):
            return
        kind._defined, kind._description = description['options'] or {}, description
        plugin = kind()
        plugin.set_options()
        loaded.append(plugin)

    for one in given['plugins']:
        # Libraries set environment variables for themselves when they are imported, so loading is not checked for changes.
        run_hook(one, functools.partial(create, one), None, f"Skipping callback plugin '{one['name']}', unable to load due to")
    return any(receives_tasks(plugin) for plugin in loaded if not plugin.disabled and not plugin._description.get('is_stdout'))


def event(name: str, data: Event, load: Callable[[str, str], Any]) -> None:
    """Tells plugins of an event, as ansible-runner names it."""
    if name == 'playbook_on_start':
        path = os.path.abspath(data.get('playbook') or '')
        file_name = AD_HOC_PLAYBOOK if path.endswith(AD_HOC_PLAYBOOK) else path
        call('v2_playbook_on_start', Playbook(path, _file_name=file_name, _basedir=os.path.dirname(path)))
    elif name == 'playbook_on_play_start':
        tasks.clear()
        play = Play(data)
        for plugin in loaded:
            plugin._play = play
        call('v2_playbook_on_play_start', play)
    elif name == 'playbook_on_task_start':
        about['task'] = task_of(data)
        if data.get('is_conditional'):
            call('v2_playbook_on_handler_task_start', task_of(data))
        else:
            call('v2_playbook_on_task_start', task_of(data), is_conditional=False)
    elif name == 'playbook_on_include':
        call('v2_playbook_on_include', Named('', _filename=data.get('included_file'), _hosts=[], _args={}, _vars={}, _task=about.get('task')))
    elif name == 'playbook_on_no_hosts_matched':
        call('v2_playbook_on_no_hosts_matched')
    elif name == 'playbook_on_no_hosts_remaining':
        call('v2_playbook_on_no_hosts_remaining')
    elif name == 'playbook_on_notify':
        call('v2_playbook_on_notify', Named(data.get('handler', '')), Host(data.get('host', '')))
    elif name == 'playbook_on_vars_prompt':
        call('v2_playbook_on_vars_prompt', data.get('varname'), private=data.get('private'), prompt=data.get('prompt'))
    elif name == 'playbook_on_stats':
        about['is_finished'] = True
        call('v2_playbook_on_stats', Stats(data))
    elif name == 'runner_on_start':
        call('v2_runner_on_start', Host(data.get('host', '')), task_of(data))
    elif name.startswith('runner_') and hasattr(CallbackBase, 'v2_' + name):
        result = Result(data)
        if name == 'runner_on_ok' and 'diff' in result._result:
            call('v2_on_file_diff', result)
        named = {'ignore_errors': bool(data.get('ignore_errors'))} if name == 'runner_on_failed' else {}
        call('v2_' + name, result, **named)
