"""What modules are made of."""
import json
import os
import shutil
import subprocess
import sys
import syslog
import tempfile

from ansible.module_utils import secrets as _secrets
from ansible.module_utils.common.arguments import Arguments, Refused, env_fallback, masked  # noqa: F401
from ansible.module_utils.common.files import Files
from ansible.module_utils.common.process import get_bin_path
from ansible.module_utils.common.text.converters import jsonify, to_bytes, to_native, to_text  # noqa: F401
from ansible.module_utils.parsing.convert_bool import BOOLEANS, BOOLEANS_FALSE, BOOLEANS_TRUE, boolean  # noqa: F401

# Set by what starts the module.
_ANSIBLE_ARGS = None

FILE_COMMON_ARGUMENTS = dict(
    mode=dict(type='raw'), owner=dict(type='str'), group=dict(type='str'), attributes=dict(type='str', aliases=['attr']),
    seuser=dict(type='str'), serole=dict(type='str'), selevel=dict(type='str'), setype=dict(type='str'),
    unsafe_writes=dict(type='bool', default=False))


def missing_required_lib(library, reason=None, url=None):
    words = '%s on %s lacks the library %s' % (sys.executable, os.uname()[1], library)
    return words + (', needed %s' % reason if reason else '') + (': %s' % url if url else '')


def _load_params():
    return json.loads(_ANSIBLE_ARGS)['ANSIBLE_MODULE_ARGS']


class AnsibleModule(Files):
    def __init__(self, argument_spec, bypass_checks=False, no_log=False, mutually_exclusive=None, required_together=None,
                 required_one_of=None, add_file_common_args=False, supports_check_mode=False, required_if=None, required_by=None):
        given = _load_params()
        own = {name[9:]: given.pop(name) for name in list(given) if name.startswith('_ansible_')}
        self._name = own.get('module_name', 'module')
        self.check_mode, self._diff, self._verbosity = own.get('check_mode', False), own.get('diff', False), own.get('verbosity', 0)
        self.ansible_version, self.no_log = own.get('version', ''), no_log or own.get('no_log', False)
        self.supports_check_mode, self.run_command_environ_update = supports_check_mode, {}
        self._warnings, self._deprecations, self._tmpdir, self.cleanup_files = [], [], None, []
        spec = dict(FILE_COMMON_ARGUMENTS, **argument_spec) if add_file_common_args else argument_spec
        self.argument_spec, self.no_log_values, self.params = spec, set(), given
        arguments = Arguments(spec, dict(mutually_exclusive=mutually_exclusive, required_together=required_together,
                                         required_one_of=required_one_of, required_if=required_if, required_by=required_by))
        arguments.hide(given, self.no_log_values)
        try:
            self.params = arguments.read(given, self._name, self.no_log_values)
        except Refused as error:
            self.fail_json(msg=str(error))
        if self.check_mode and not supports_check_mode:
            self.exit_json(skipped=True, msg="%s cannot tell what it would do" % self._name)

    @property
    def tmpdir(self):
        if self._tmpdir is None:
            self._tmpdir = tempfile.mkdtemp(prefix='ansible-moduletmp-')
        return self._tmpdir

    def boolean(self, arg):
        return arg if arg is None else boolean(arg)

    def warn(self, warning):
        self._warnings.append(to_text(warning))

    def deprecate(self, msg, version=None, date=None, collection_name=None, **others):
        self._deprecations.append(dict(msg=to_text(msg), version=version, date=date, collection_name=collection_name))

    def debug(self, msg):
        pass

    def log(self, msg, log_args=None):
        if not self.no_log:
            syslog.openlog('ansible-%s' % self._name)
            syslog.syslog(syslog.LOG_INFO, _secrets.mask_secrets(masked(to_text(msg), self.no_log_values)).replace('\0', ''))

    def jsonify(self, data):
        return jsonify(data)

    def from_json(self, data):
        return json.loads(data)

    def _end(self, code, result):
        result = dict(result, warnings=[to_text(w) for w in result.get('warnings') or []] + self._warnings)
        result['deprecations'] = list(result.get('deprecations') or []) + self._deprecations
        result = {name: value for name, value in result.items() if value or name not in ('warnings', 'deprecations')}
        hidden = {name for name, option in self.argument_spec.items() if option.get('no_log')}
        shown = {name: 'VALUE_SPECIFIED_IN_NO_LOG_PARAMETER' if name in hidden else value for name, value in self.params.items()}
        result.setdefault('invocation', dict(module_args=shown))
        result = masked(result, self.no_log_values)
        if _secrets._registered:
            result['_ansible_new_secrets'] = sorted(_secrets._registered)
        print('\n' + jsonify(result))
        if self._tmpdir:
            shutil.rmtree(self._tmpdir, ignore_errors=True)
        for path in self.cleanup_files:
            self.cleanup(path)
        sys.exit(code)

    def exit_json(self, **kwargs):
        self._end(0, dict(dict(changed=False), **kwargs))

    def fail_json(self, msg, **kwargs):
        self._end(1, dict(kwargs, failed=True, msg=msg))

    def fail_on_missing_params(self, required_params=None):
        missing = [name for name in required_params or [] if not self.params.get(name)]
        if missing:
            self.fail_json(msg='missing required arguments: %s' % ', '.join(missing))

    def get_bin_path(self, arg, required=False, opt_dirs=None):
        try:
            return get_bin_path(arg, opt_dirs)
        except ValueError as error:
            return self.fail_json(msg=str(error)) if required else None

    def run_command(self, args, check_rc=False, close_fds=True, executable=None, data=None, binary_data=False, path_prefix=None, cwd=None,
                    use_unsafe_shell=False, prompt_regex=None, environ_update=None, umask=None, encoding='utf-8', errors='surrogate_or_strict',
                    expand_user_and_vars=True, pass_fds=None, before_communicate_callback=None, ignore_invalid_cwd=True,
                    handle_exceptions=True):
        """Code, output and errors of a command: a list of words, or a text."""
        import shlex
        environment = dict(os.environ, **self.run_command_environ_update, **(environ_update or {}))
        if path_prefix:
            environment['PATH'] = '%s:%s' % (path_prefix, environment.get('PATH', ''))
        if not use_unsafe_shell:
            args = shlex.split(to_text(args)) if isinstance(args, (str, bytes)) else [to_text(word) for word in args]
            args = [os.path.expandvars(os.path.expanduser(word)) for word in args] if expand_user_and_vars else args
        elif not isinstance(args, (str, bytes)):
            args = ' '.join(shlex.quote(to_text(word)) for word in args)
        if data is not None:
            data = to_bytes(data) + (b'' if binary_data else b'\n')
        cwd = cwd if cwd and (os.path.isdir(cwd) or not ignore_invalid_cwd) else None
        try:
            done = subprocess.run(args, shell=use_unsafe_shell, executable=executable, input=data, env=environment, cwd=cwd,
                                  stdin=subprocess.DEVNULL if data is None else None, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                  preexec_fn=(lambda: os.umask(umask)) if umask else None, pass_fds=pass_fds or ())
        except (OSError, ValueError) as error:
            if not handle_exceptions:
                raise
            return self.fail_json(rc=getattr(error, 'errno', 257), stdout='', stderr='', msg='Error executing command: %s' % error, cmd=args)
        out, err = done.stdout, done.stderr
        if encoding:
            out, err = to_text(out, encoding), to_text(err, encoding)
        if check_rc and done.returncode:
            self.fail_json(cmd=args, rc=done.returncode, stdout=out, stderr=err, msg=to_text(err).rstrip())
        return done.returncode, out, err
