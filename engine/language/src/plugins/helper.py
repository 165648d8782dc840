# Runs filters, tests, lookups and actions for the program that started this, which asks line by line in JSON.
import collections.abc
import contextlib
import functools
import importlib.machinery
import importlib.util
import json
import os
import queue
import signal
import sys
import threading
import traceback
import types


def without_secrets(text: str) -> str:
    """Masks what plugins have registered with `module_utils.secrets`."""
    secrets = sys.modules.get('ansible.module_utils.secrets')
    return secrets.mask_secrets(text) if secrets else text


def encoded(value):
    """A value as the other end reads it."""
    if value is None or isinstance(value, (bool, int)):
        return value if value is None or isinstance(value, bool) else int(value)
    if isinstance(value, str):
        text = str.__str__(value).encode('utf-8', 'replace').decode()
        return text if without_secrets(text) == text else {'secret': text}
    if isinstance(value, float):
        return float(value) if abs(value) < float('inf') else {'float': str(float(value))}
    if isinstance(value, bytes):
        return value.decode('utf-8', 'replace')
    if isinstance(value, collections.abc.Mapping):
        return {'map': [[encoded(key), encoded(item)] for key, item in views.entries_to_send(value)]}
    if isinstance(value, views.Unknown):
        return {'unknown': value.label}
    if isinstance(value, collections.abc.Iterable):
        return [encoded(item) for item in value]
    return str(value)


@functools.lru_cache(None)
def undefined_class() -> type:
    """Returns the class of undefined arguments. Their attributes and items are undefined too."""
    from jinja2 import StrictUndefined

    class AnsibleUndefined(StrictUndefined):
        def __getattr__(self, name: object) -> object:
            return self

        __getitem__ = __getattr__

    return AnsibleUndefined


def decoded(tagged):
    (tag, content), = tagged.items()
    if tag == 'map':
        return dict(content)
    if tag == 'view':
        return views.variables(*content)
    if tag == 'undefined':
        return undefined_class()(hint=content)
    return {'partial': views.View, 'unknown': views.Unknown, 'float': float}[tag](content)


def is_template(text):
    return any(mark in text for mark in ('{{', '{%', '{#'))


def texts(value):
    """Every text in a value."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, views.View):
        yield from texts(value._own)
    elif isinstance(value, (dict, list)):
        for item in value.values() if isinstance(value, dict) else value:
            yield from texts(item)


class Refused(Exception):
    """What the other end cannot answer."""


class Program:
    """The program at the other end."""

    def __init__(self):
        self.incoming = os.fdopen(os.dup(0), 'r', encoding='utf-8')
        self.outgoing = os.fdopen(os.dup(1), 'w', encoding='utf-8')
        # What plugins print, or programs that they run, is no message.
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        # Texts that look like templates, but came as data.
        self.data = set()
        # The label of the first unknown entry that the running plugin has read.
        self.unknown = None
        self.start_reading()

    def start_reading(self) -> None:
        self.lines = queue.SimpleQueue()
        threading.Thread(target=self.read, daemon=True).start()

    def switch_to(self, connection: int) -> None:
        """Makes a forked process use a connection of its own."""
        # Closing the inherited stream would wait for a lock that the parent's reading thread holds.
        self.inherited = self.incoming
        os.dup2(0, self.incoming.fileno(), inheritable=False)
        self.outgoing.close()
        self.incoming = os.fdopen(connection, 'r', encoding='utf-8')
        self.outgoing = os.fdopen(os.dup(connection), 'w', encoding='utf-8')
        self.start_reading()

    def read_unknown(self, label: str) -> None:
        """Stops the running plugin. Its result is unknown even if it catches the exception."""
        self.unknown = self.unknown or label
        raise Refused('known only after apply')

    def read(self):
        with contextlib.suppress(ConnectionError):
            for line in self.incoming:
                self.lines.put(line)
        # The program is gone: so is all that plugins run.
        os.killpg(0, signal.SIGKILL)

    def send(self, message):
        self.outgoing.write(json.dumps(message) + '\n')
        self.outgoing.flush()

    def ask(self, *question):
        """The answer to a question; KeyError for what there is not."""
        if self.unknown and question[0] in ('action', 'module'):
            self.read_unknown(self.unknown)
        self.send(['ask'] + [encoded(part) for part in question])
        return self.serve()

    def serve(self):
        """Does what is asked for until an answer comes."""
        while True:
            line = self.lines.get()
            word, *rest = json.loads(line, object_hook=decoded)
            if is_template(line):
                self.data.update(text for text in texts(rest) if is_template(text))
            if word == 'answer':
                return rest[0]
            if word == 'missing':
                raise KeyError('there is no such thing')
            if word == 'error':
                raise Refused(rest[0])
            self.send(reply(word, rest))


class StandIns:
    """Finds what stands in for libraries that are not installed."""

    sources = dict(globals().get('sources', ()))

    def __init__(self, *first):
        self.first = first

    def find_spec(self, name, path=None, target=None):
        # The real `six` provides its submodules through a finder that comes after this one.
        if name.startswith('ansible.module_utils.six.') and hasattr(sys.modules.get('ansible.module_utils.six'), '_importer'):
            return None
        if self.source(name) and (not self.first or name.startswith(self.first)):
            return importlib.util.spec_from_loader(name, self, is_package=self.source(name)[1])

    def source(self, name):
        above, _, last = name.rpartition('.')
        if above == 'ansible.plugins.action':
            return 'from ansible.plugins.action import native\nActionModule = native(%r)\n' % last, False
        return ('', True) if name == 'ansible.inventory' else self.sources.get(name)

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        exec(compile(self.source(module.__name__)[0], '<%s>' % module.__name__, 'exec'), vars(module))


program = Program()
# These modules come with this script, and import `program` from it.
sys.meta_path.insert(0, StandIns('engine_'))
import engine_loaders as loaders
import engine_objects as objects
import engine_views as views


class Called(collections.abc.Mapping):
    """Filters or tests by name, as `environment.filters` has them."""

    def __init__(self, kind):
        self.kind = kind

    def __getitem__(self, name):
        return lambda *args, **named: program.ask(self.kind, name, args, named)

    def __iter__(self):
        return iter(())

    def __len__(self):
        return 0


class Environment:
    """What filters of Jinja's kind may want of its environment."""

    filters = Called('filter')
    tests = Called('test')

    def call_filter(self, name, value, args=None, kwargs=None, context=None, eval_ctx=None):
        return self.filters[name](value, *(args or ()), **(kwargs or {}))

    def call_test(self, name, value, args=None, kwargs=None, context=None, eval_ctx=None):
        return self.tests[name](value, *(args or ()), **(kwargs or {}))


class Context(views.Variables):
    """The same of its context."""

    environment = Environment()
    name = None

    def resolve(self, name):
        return self.get(name)

    def get_all(self):
        return self.copy()

    parent = vars = property(get_all)


def passed_first(function):
    """What a function wants before its arguments, by the marks that Jinja's decorators leave."""
    mark = getattr(getattr(function, 'jinja_pass_arg', None), 'name', None)
    if mark == 'context' or getattr(function, 'contextfilter', False) or getattr(function, 'contextfunction', False):
        return [views.variables(kind=Context)]
    if mark == 'eval_context' or getattr(function, 'evalcontextfilter', False):
        return [views.variables(kind=Context)]
    if mark == 'environment' or getattr(function, 'environmentfilter', False):
        return [Environment()]
    return []


class Files:
    """The loader of files that lookups and actions are given."""

    _own_basedir = None

    def get_basedir(self):
        return self._own_basedir or program.ask('folders', '')[-1]

    def set_basedir(self, basedir):
        self._own_basedir = os.path.abspath(basedir)

    _basedir = property(get_basedir, set_basedir)

    def path_dwim(self, path):
        return os.path.join(self.get_basedir(), os.path.expanduser(path))

    def path_dwim_relative(self, path, dirname, source, is_role=False):
        """Returns the first existing `source` near `path` or the playbook, or else the last candidate."""
        if source.startswith(('/', '~')):
            return os.path.normpath(os.path.expanduser(source))
        base = self.path_dwim(path)
        if os.path.basename(os.path.normpath(base)) == 'tasks':
            base = os.path.dirname(os.path.normpath(base))
        candidates = [
            os.path.join(self.path_dwim(path), dirname, source),
            os.path.join(base, dirname, source),
            os.path.join(base, 'tasks', source),
            os.path.join(base, source),
            self.path_dwim(os.path.join(dirname, source)),
            self.path_dwim(source),
        ]
        return os.path.normpath(next(filter(os.path.exists, candidates), candidates[-1]))

    def path_dwim_relative_stack(self, paths, kind, name, is_role=False):
        return found(name, kind)

    def path_exists(self, path):
        return os.path.exists(self.path_dwim(path))

    def is_file(self, path):
        return os.path.isfile(self.path_dwim(path))

    def is_directory(self, path):
        return os.path.isdir(self.path_dwim(path))

    def is_executable(self, path):
        return bool(os.stat(self.path_dwim(path)).st_mode & 0o111)

    def find_vars_files(self, path, name, extensions=None, allow_dir=True):
        """Returns the variables file `name` in `path`, or the files below a directory of that name."""
        endings = ['', '.yml', '.yaml', '.json'] if extensions is None else extensions
        endings = [ending if not ending or ending.startswith('.') else '.' + ending for ending in endings]

        def below(directory):
            for entry in sorted(os.listdir(directory)):
                full, ending = os.path.join(directory, entry), os.path.splitext(entry)[1]
                if entry.startswith('.') or entry.endswith('~'):
                    continue
                if os.path.isdir(full):
                    yield from () if ending else below(full)
                elif not ending or ending in endings:
                    yield full

        for candidate in (self.path_dwim(os.path.join(path, name + ending)) for ending in endings):
            if os.path.isfile(candidate):
                return [candidate]
            if allow_dir and os.path.isdir(candidate):
                return list(below(candidate))
        return []

    def cleanup_tmp_file(self, file_path):
        """Does nothing, because `get_real_file` creates no temporary files."""

    def cleanup_all_tmp_files(self):
        """Does nothing, like `cleanup_tmp_file`."""

    def list_directory(self, path):
        return os.listdir(self.path_dwim(path))

    def get_real_file(self, path, decrypt=True):
        return self.path_dwim(path)

    def get_text_file_contents(self, path, encoding=None):
        return self._get_file_contents(path)[0].decode(encoding or 'utf-8')

    def _get_file_contents(self, path):
        with open(self.path_dwim(path), 'rb') as file:
            return file.read(), True

    def load(self, data, file_name=None, show_content=True, json_only=False):
        try:
            return json.loads(data)
        except ValueError:
            if json_only:
                raise
        import yaml
        return yaml.safe_load(data)

    def load_from_file(self, path, *args, **named):
        return self.load(self._get_file_contents(path)[0])


class Templar:
    """What plugins render texts with. Variables come rendered: what was handed out as data stays as it is."""

    _loader = Files()

    def __init__(self, loader=None, variables=None):
        self.environment = Environment()
        self.environment.loader = types.SimpleNamespace(searchpath=[])
        self.available_variables = views.variables(kind=Context) if variables is None else variables

    @property
    def _available_variables(self):
        return self.available_variables

    def template(self, value, overrides=None, convert_bare=False, fail_on_undefined=None, **others):
        # Its entries are data, and templating them would read them all.
        if isinstance(value, views.View) and not any(map(self.is_template, texts(value))):
            return value.copy()
        if isinstance(value, collections.abc.Mapping):
            return {key: self.template(item, overrides, fail_on_undefined=fail_on_undefined) for key, item in value.items()}
        if isinstance(value, (list, tuple)):
            return [self.template(item, overrides, fail_on_undefined=fail_on_undefined) for item in value]
        is_bare = convert_bare and self._is_bare_expression(value)
        if not is_bare and not self.is_template(value):
            return value
        searchpath = self.environment.loader.searchpath
        searchpath = [searchpath] if isinstance(searchpath, str) else list(map(str, searchpath))
        options = dict(overrides or {}, searchpath=searchpath, convert_bare=is_bare, fail_on_undefined=fail_on_undefined is not False)
        return program.ask('render', value, views.added_variables(self.available_variables), options)

    do_template = template

    def _is_bare_expression(self, value: object) -> bool:
        """Returns true for a string without braces that starts with a variable or has a filter."""
        if not isinstance(value, str) or is_template(value):
            return False
        return '|' in value or value.partition('.')[0].partition('[')[0] in self.available_variables

    def is_template(self, value):
        return isinstance(value, str) and is_template(value) and value not in program.data

    is_possibly_template = is_template

    def copy_with_new_env(self, available_variables=None, searchpath=None, **others):
        templar = Templar(variables=self.available_variables if available_variables is None else available_variables)
        templar.environment.loader.searchpath = searchpath or self.environment.loader.searchpath
        return templar

    @contextlib.contextmanager
    def set_temporary_context(self, **changes):
        before = self.available_variables, self.environment
        changed = self.copy_with_new_env(**changes)
        self.available_variables, self.environment = changed.available_variables, changed.environment
        try:
            yield
        finally:
            self.available_variables, self.environment = before


def found(name, kind):
    """The file of this name in the folders for files of a kind."""
    if os.path.isabs(os.path.expanduser(name)):
        return os.path.expanduser(name)
    paths = (os.path.join(folder, name) for folder in program.ask('folders', kind))
    return next((path for path in paths if os.path.exists(path)), None)


def converted(value, kind):
    """An option's value in the type that it is documented with."""
    if value is None:
        return None
    if kind in ('bool', 'boolean'):
        return value if isinstance(value, bool) else str(value).lower() in ('yes', 'on', '1', 'true', 't', 'y')
    if kind in ('list', 'pathlist'):
        return [part.strip() for part in value.split(',')] if isinstance(value, str) else list(value)
    simple = {'int': int, 'integer': int, 'float': float, 'str': str, 'string': str}.get(kind)
    return simple(value) if simple and not isinstance(value, (dict, list)) else value


class Options:
    """The options of a lookup: what the call says, variables, the environment, and documented defaults."""

    _variables = {}
    _direct = {}

    def set_options(self, task_keys=None, var_options=None, direct=None):
        self._variables, self._direct = var_options or {}, direct or {}

    def set_option(self, option, value):
        self._direct = dict(self._direct, **{option: value})

    def documented(self):
        text = getattr(sys.modules[type(self).__mro__[2].__module__], 'DOCUMENTATION', None)
        if not text:
            return {}
        import yaml
        return (yaml.safe_load(text) or {}).get('options') or {}

    def has_option(self, option):
        return option in self._direct or option in self.documented()

    def get_option(self, option, hostvars=None):
        known = self.documented().get(option) or {}
        if option in self._direct:
            return converted(self._direct[option], known.get('type'))
        if not known and option not in self.documented():
            raise KeyError('%s is no option of this lookup' % option)
        for source in known.get('vars') or []:
            if source['name'] in self._variables:
                return converted(self._variables[source['name']], known.get('type'))
        for source in known.get('env') or []:
            if source['name'] in os.environ:
                return converted(os.environ[source['name']], known.get('type'))
        return converted(known.get('default'), known.get('type'))

    def get_options(self, hostvars=None):
        return {option: self.get_option(option) for option in set(self.documented()) | set(self._direct)}

    def find_file_in_search_path(self, myvars, subdir, needle, ignore_missing=False):
        return found(needle, subdir)

    def get_basedir(self, variables):
        return Files().get_basedir()


def data_loader():
    """Returns Ansible's loader of files if it is available, or else its replacement."""
    return objects.data_loader() if loaders.has_core() else Files()


def lookup(module, args, named):
    """Runs the lookup of a module."""
    loader, templar = data_loader(), Templar()
    instance = loaders.real_lookup(module.__file__, loader=loader, templar=templar) if loaders.has_core() else None
    if instance is None:
        kind = type('LookupModule', (Options, module.LookupModule), {})
        try:
            instance = kind(loader=loader, templar=templar)
        except TypeError:
            instance = kind()
    instance._loader, instance._templar = loader, templar
    result = instance.run(list(args), variables=views.variables(), **named)
    if not isinstance(result, collections.abc.Sequence) or isinstance(result, (str, bytes)):
        raise TypeError('returned %s instead of %s' % (type(result), list))
    return result


modules = {}


def load(kind, path):
    """The module of a file, loaded once, under the name that Ansible gives it: relative imports start from there."""
    if path not in modules:
        # Libraries of collections are found from the folder that holds them all.
        root, collected, inside = path.rpartition('/ansible_collections/')
        if collected:
            loaders.add_collection_root(root)
        stem = os.path.basename(path)[:-3]
        if collected:
            name = 'ansible_collections.' + inside[:-3].replace('/', '.')
        else:
            name = 'ansible.plugins.%s.%s' % (kind, stem if kind == 'lookup' else '%s_%d' % (stem, len(modules)))
        spec = importlib.util.spec_from_file_location(name, path)
        module = importlib.util.module_from_spec(spec)
        sys.modules[name] = module
        try:
            spec.loader.exec_module(module)
        except BaseException:
            # Ansible's loaders would take the incomplete module for the plugin.
            del sys.modules[name]
            raise
        modules[path] = module
    return modules[path]


@functools.lru_cache(None)
def functions(kind, module):
    """Filters or tests of a module, by name."""
    owner = getattr(module, 'FilterModule' if kind == 'filter' else 'TestModule', None)
    return getattr(owner(), kind + 's')() if owner else {}


def done(word, kind, path, name=None, args=(), named=None):
    if word in ('plugins', 'event'):
        from ansible.plugins import callback
        return getattr(callback, word)(kind, json.loads(path), load)
    module = load(kind, path)
    if word == 'fork':
        if loaders.has_core():
            objects.import_classes()
        from engine_fork import fork
        return fork()
    if word == 'names':
        return list(functions(kind, module))
    if kind == 'lookup':
        return lookup(module, args, named)
    if kind == 'vars':
        from engine_vars import get_vars
        return get_vars(module, named)
    if kind == 'action':
        from ansible.plugins.action import carried_out
        return carried_out(module, named)
    function = functions(kind, module)[name]
    result = function(*passed_first(function), *args, **named)
    return bool(result) if kind == 'test' else result


def import_advice(error: BaseException) -> str:
    """Explains how to get a part of ansible-core that the stand-ins lack."""
    if not isinstance(error, ImportError) or (error.name or '').partition('.')[0] != 'ansible':
        return ''
    if fetched and sys.version_info < (3, 12):
        return '; this part of ansible-core needs Python 3.12 or later on the controller, which has %d.%d' % sys.version_info[:2]
    if not importlib.machinery.PathFinder.find_spec('ansible'):
        return '; run `engine install` to fetch ansible-core'
    return ''


def reply(word: str, request: list) -> list:
    """Handles a request, which may arrive while another plugin waits for an answer."""
    outer, program.unknown = program.unknown, None
    message = outcome(word, request)
    label, program.unknown = program.unknown, outer
    return ['value', {'unknown': label}] if label else message


def outcome(word, request):
    try:
        return ['value', encoded(done(word, *request))]
    except BaseException as error:
        lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == request[1]]
        words = str(getattr(error, 'message', None) or error) or type(error).__name__
        return ['error', without_secrets(words) + import_advice(error), lines[-1] if lines else getattr(error, 'lineno', None)]


class CachingLoader(importlib.machinery.SourceFileLoader):
    """Writes bytecode although Python runs with `-B`, which is meant for the user's files."""

    def get_code(self, name):
        sys.dont_write_bytecode = False
        try:
            return super().get_code(name)
        finally:
            sys.dont_write_bytecode = True


class FetchedLibrary:
    """Combines the stand-ins with the fetched module library, on a Python that is too old for the rest of ansible-core."""

    def find_spec(self, name, path=None, target=None):
        if name == 'ansible.module_utils':
            return importlib.machinery.PathFinder.find_spec(name, [os.path.join(fetched, 'ansible')])
        if name == 'ansible':
            # The module library finds its own files through this path.
            file = os.path.join(fetched, 'ansible', '__init__.py')
            spec = StandIns().find_spec(name)
            spec.origin, spec.has_location = file, True
            return spec


def find_in_fetched(path):
    if not (path + '/').startswith(fetched + '/'):
        raise ImportError(path)
    return importlib.machinery.FileFinder(path, (CachingLoader, ['.py']))


sys.path += sys.argv[1:]
# `fetched` is the directory of the packages that `engine install` fetched, if ansible-core is not installed.
if fetched and sys.version_info >= (3, 9):
    sys.path.append(fetched)
    sys.path_hooks.insert(0, find_in_fetched)
    if sys.version_info < (3, 12):
        sys.meta_path.insert(0, FetchedLibrary())
# What is installed is found first; but actions do their work through the program, wherever they run, and callbacks hear from it.
sys.meta_path.insert(0, StandIns('ansible.plugins.action', 'ansible.plugins.callback'))
sys.meta_path[1:1] = [loaders.CollectionPackages(), loaders.PluginLoaders(), loaders.TemplateModule()]
sys.meta_path.append(StandIns())
views.register_with_yaml()
program.serve()
