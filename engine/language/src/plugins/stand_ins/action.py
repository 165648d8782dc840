"""What actions are made of: they run on the controller, and have the program that runs them do the work on hosts."""
import contextlib
import copy
import importlib
import json
import os
import shlex
import tempfile
from collections.abc import Mapping

import engine_loaders
import engine_objects
from __main__ import Templar, data_loader, encoded, found, program, without_secrets
from engine_views import variables

from ansible.errors import AnsibleActionFail, AnsibleActionSkip, AnsibleError
from ansible.utils.display import Display

# Larger files are sent to the host at once, instead of being held in memory.
MAX_HELD_BYTES = 16 * 1024 * 1024


class Told:
    """What is told of something; what is not is None, as a keyword that is not given."""

    def __init__(self, told):
        vars(self).update(told)

    def __getattr__(self, name):
        if name.startswith('__'):
            raise AttributeError(name)
        return None


class Task(Told):
    """The task that the action carries out."""

    def copy(self, **others):
        copied = copy.copy(self)
        copied.args = dict(self.args)
        return copied

    def get_name(self):
        return self.name

    def get_search_path(self):
        return program.ask('folders', '')


class Role(Told):
    """The role of the task."""

    def get_name(self, include_role_fqcn: bool = True) -> str:
        return '.'.join(filter(None, [include_role_fqcn and self._role_collection, self._role_name]))


class TemporaryDirectory:
    """An action's directory on the host.

    Most actions only put a file there for the `copy` module. The files therefore stay on the controller until something else needs
    them, which lets a plan show the copy.
    """

    def __init__(self) -> None:
        self.path = '/tmp/engine-action-' + os.urandom(12).hex()
        self.exists = False
        # The contents of the files that were not sent yet, by their path on the host.
        self.files = {}

    def send(self) -> None:
        """Creates the directory and its files on the host."""
        if not self.exists:
            made = run_line('mkdir -m 700 ' + self.path)
            if made['rc'] != 0:
                raise AnsibleError('Failed to create temporary directory: %s' % made['stderr'])
            self.exists = True
        files, self.files = self.files, {}
        for path, content in files.items():
            put(content, path)


# The directory of the running action, once it has asked for one.
temporary = None


@contextlib.contextmanager
def local_file(content: bytes, name: str):
    """Yields the path of a temporary file on the controller."""
    with tempfile.TemporaryDirectory() as directory:
        path = os.path.join(directory, name)
        with open(path, 'wb') as file:
            file.write(content)
        yield path


def request(kind: str, name: str, args: dict) -> dict:
    """Runs an action or a module, after sending the temporary directory if the arguments refer to it."""
    if temporary and temporary.path in json.dumps(encoded(args)):
        temporary.send()
    return program.ask(kind, name, args)


def put(content: bytes, path: str) -> None:
    """Writes a file on the host."""
    if temporary and os.path.dirname(path) == temporary.path and not temporary.exists:
        temporary.files[path] = content
        return
    with local_file(content, 'source') as source:
        must('copy', {'src': source, 'dest': path, 'mode': '0700', 'decrypt': False})


def run_module(name: str, args: dict) -> dict:
    """Runs a module. `copy` and `file` also accept the name of the file to use if their target is a directory."""
    short_name = name.replace('ansible.builtin.', '', 1).replace('ansible.legacy.', '', 1)
    basename = args.pop('_original_basename', None) if short_name in ('copy', 'file') else None
    if short_name == 'copy' and temporary and args.get('src') in temporary.files and args.get('mode') != 'preserve':
        with local_file(temporary.files[args['src']], os.path.basename(basename or args['src'])) as source:
            return request('action', 'ansible.builtin.copy', dict(args, src=source, remote_src=False, decrypt=False))
    target = next((key for key in ('dest', 'path', 'name') if args.get(key)), None)
    if basename and target and args.get('state') not in ('link', 'absent'):
        is_new_directory = short_name == 'copy' and args[target].endswith('/')
        if is_new_directory or request('module', 'stat', {'path': args[target], 'follow': True}).get('stat', {}).get('isdir'):
            args[target] = os.path.join(args[target], basename)
    return request('module', name, args)


class Shell:
    """The shell of the host."""

    SHELL_FAMILY = 'sh'
    _IS_WINDOWS = False

    @property
    def tmpdir(self):
        """A directory of the action's own on the host, made when it is first wanted."""
        global temporary
        temporary = temporary or TemporaryDirectory()
        return temporary.path

    def join_path(self, *parts):
        return os.path.join(*parts)

    def quote(self, text):
        return shlex.quote(text)

    def path_has_trailing_slash(self, path):
        return path.endswith('/')

    def get_remote_filename(self, path):
        return os.path.basename(path.strip())


class Connection:
    """The way to the host."""

    has_pipelining = connected = True
    has_native_async = always_pipeline_modules = False
    become = None

    def __init__(self, told):
        self.transport = self.ansible_name = self._load_name = told['connection']
        self._shell = Shell()

    def _connect(self):
        return self

    def close(self):
        pass

    reset = close

    def exec_command(self, cmd, in_data=None, sudoable=True):
        done = command(cmd, in_data)
        return done['rc'], done['stdout'].encode(), done['stderr'].encode()

    def put_file(self, in_path, out_path):
        if temporary and os.path.dirname(out_path) == temporary.path and os.path.getsize(in_path) <= MAX_HELD_BYTES:
            with open(in_path, 'rb') as file:
                content = file.read()
            # `get_real_file` leaves decryption to the `copy` below.
            if not content.startswith(b'$ANSIBLE_VAULT'):
                return put(content, out_path)
        must('copy', {'src': os.path.abspath(in_path), 'dest': out_path, 'mode': '0700'})

    def fetch_file(self, in_path, out_path):
        must('fetch', {'src': in_path, 'dest': os.path.abspath(out_path), 'flat': True})

    def get_option(self, option, hostvars=None):
        return variables().get('ansible_' + option)


def must(name, args):
    """Does a part of the work that has to succeed."""
    done = request('action', name, args)
    if done.get('failed'):
        raise AnsibleError(done.get('msg') or '%s failed' % name)
    return done


def command(line, data=None, executable=None, chdir=None):
    """What a line of the host's shell says, whatever it exits with."""
    if temporary:
        temporary.send()
    return run_line(line, data, executable, chdir)


def run_line(line, data=None, executable=None, chdir=None):
    args = {'_raw_params': line, 'executable': executable, 'chdir': chdir, 'strip_empty_ends': False}
    if data is not None:
        args.update(stdin=data, stdin_add_newline=False)
    done = program.ask('line', {key: value for key, value in args.items() if value is not None})
    return {'rc': done.get('rc', 1), 'stdout': done.get('stdout', ''), 'stderr': done.get('stderr') or done.get('msg') or ''}


class ActionBase:
    """What every action builds on."""

    TRANSFERS_FILES = BYPASS_HOST_LOOP = supports_raw_params = False
    _VALID_ARGS = frozenset()
    _requires_connection = _supports_check_mode = True
    _supports_async = False
    _display = Display()

    def __init__(self, task, connection=None, play_context=None, loader=None, templar=None, shared_loader_obj=None, **others):
        self._task, self._connection, self._play_context = task, connection, play_context
        self._loader, self._templar, self._shared_loader_obj = loader, templar, shared_loader_obj

    def run(self, tmp=None, task_vars=None):
        if self._task.async_val and not self._supports_async:
            raise AnsibleActionFail('This action (%s) does not support async.' % self._task.action)
        if self._task.check_mode and not self._supports_check_mode:
            raise AnsibleActionSkip('This action (%s) does not support check mode.' % self._task.action)
        strange = sorted(set(self._task.args) - set(self._VALID_ARGS)) if self._VALID_ARGS else []
        if strange:
            raise AnsibleActionFail('Invalid options for %s: %s' % (self._task.action, ','.join(strange)))
        return {}

    def cleanup(self, force=False):
        pass

    def validate_argument_spec(self, argument_spec=None, **rules):
        """The arguments as a module with this specification takes them."""
        from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
        result = ArgumentSpecValidator(argument_spec or {}, **rules).validate(self._task.args)
        if result.error_messages:
            raise AnsibleActionFail('Validation of arguments failed:\n' + '\n'.join(result.error_messages))
        return result, result.validated_parameters

    def _execute_module(self, module_name=None, module_args=None, tmp=None, task_vars=None, wrap_async=False, **others):
        args = dict(self._task.args if module_args is None else module_args)
        return run_module(module_name or self._task.action, args)

    def _low_level_execute_command(self, cmd, sudoable=True, in_data=None, executable=None, encoding_errors=None, chdir=None):
        done = command(cmd, in_data, executable, chdir)
        return dict(done, stdout_lines=done['stdout'].splitlines(), stderr_lines=done['stderr'].splitlines())

    def _make_tmp_path(self, remote_user=None):
        return self._connection._shell.tmpdir

    def _early_needs_tmp_path(self):
        return self.TRANSFERS_FILES

    def _remove_tmp_path(self, tmp_path, force=False):
        if temporary and tmp_path == temporary.path:
            remove_temporary_directory()

    def _transfer_file(self, local_path, remote_path):
        self._connection.put_file(local_path, remote_path)
        return remote_path

    def _transfer_data(self, remote_path, data):
        text = json.dumps(data) if isinstance(data, dict) else data
        if isinstance(text, str) and without_secrets(text) != text:
            # The engine would not recognise registered secrets in a file.
            must('copy', {'content': text, 'dest': remote_path, 'mode': '0700'})
        else:
            put(text if isinstance(text, bytes) else text.encode('utf-8', 'surrogateescape'), remote_path)
        return remote_path

    def _fixup_perms2(self, remote_paths, remote_user=None, execute=True):
        # They belong to whom the work is done as.
        return remote_paths

    def _remote_expand_user(self, path, sudoable=True, pathsep=None):
        if not path.startswith('~'):
            return path
        user, slash, rest = path.partition('/')
        return run_line('echo %s' % user)['stdout'].strip() + slash + rest

    def _execute_remote_stat(self, path, all_vars=None, follow=False, tmp=None, checksum=True):
        done = request('module', 'stat', {'path': path, 'follow': follow, 'get_checksum': checksum})
        if done.get('failed'):
            raise AnsibleError('Failed to get information on remote file (%s): %s' % (path, done.get('msg')))
        return dict({'checksum': '1' if not done['stat']['exists'] else ''}, **done['stat'])

    def _remote_file_exists(self, path):
        return self._execute_remote_stat(path, checksum=False)['exists']

    def _find_needle(self, dirname, needle):
        path = found(needle, dirname)
        if path is None:
            raise AnsibleError("Could not find or access '%s'" % needle)
        return path

    def _get_diff_data(self, destination, source, task_vars=None, content=None, source_file=True):
        """Both texts, as results show them."""
        there = request('module', 'slurp', {'path': destination}) if self._remote_file_exists(destination) else {}
        import base64
        after = source
        if source_file:
            with open(source, encoding='utf-8', errors='replace') as file:
                after = file.read()
        before = base64.b64decode(there.get('content', '')).decode('utf-8', 'replace')
        return {'before': before, 'after': after, 'before_header': destination, 'after_header': source if source_file else destination}

    def _get_remote_user(self):
        return self._play_context.remote_user

    def _is_pipelining_enabled(self, module_style=None, wrap_async=False):
        return True


def native(name):
    """An action of the program's own; `normal` is what modules without an action have."""

    def run(self, tmp=None, task_vars=None):
        if name == 'normal':
            return self._execute_module(task_vars=task_vars)
        return request('action', name, self._task.args)

    return type('ActionModule', (ActionBase,), {'run': run, '_supports_async': True})


def remove_temporary_directory() -> None:
    global temporary
    removed, temporary = temporary, None
    if removed and removed.exists:
        run_line('rm -rf ' + removed.path)


def task_and_play(keywords: dict, play: dict, loader: object) -> tuple:
    """Returns the task and the play context: Ansible's own objects if they are available, or else their replacements."""
    role = keywords.pop('role')
    role = role and {'_role_name': role['name'], '_role_path': role['path'], '_role_collection': role['collection']}
    if engine_loaders.has_core():
        return engine_objects.task(keywords, role and engine_objects.role(role), loader), engine_objects.play_context(play)
    return Task(dict(keywords, _role=role and Role(role))), Told(play)


def carried_out(module, told):
    """What the action of a module makes of a task."""
    loader, shared_loaders = data_loader(), importlib.import_module(engine_loaders.LOADER_MODULE)
    task, play = task_and_play(told['task'], told['play'], loader)
    action = module.ActionModule(task, Connection(told['play']), play, loader, Templar(), shared_loaders)
    try:
        result = action.run(task_vars=variables())
        if not isinstance(result, Mapping):
            raise TypeError('returned %s instead of %s' % (type(result), dict))
        return dict(result)
    except (AnsibleActionFail, AnsibleActionSkip) as stopped:
        # Since ansible-core 2.19, the exception's result has neither the status nor the message.
        status = 'skipped' if isinstance(stopped, AnsibleActionSkip) else 'failed'
        return {**stopped.result, status: True, 'msg': stopped.message}
    finally:
        try:
            action.cleanup()
        finally:
            remove_temporary_directory()
