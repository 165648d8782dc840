"""The marks of filters and tests that want more than their arguments."""
import sys
from typing import NoReturn


class Passed:
    def __init__(self, name):
        self.name = name

    def __call__(self, function):
        function.jinja_pass_arg = self
        return function


pass_context = contextfilter = contextfunction = Passed('context')
pass_environment = environmentfilter = environmentfunction = Passed('environment')
pass_eval_context = evalcontextfilter = evalcontextfunction = Passed('eval_context')


class Undefined:
    """An undefined argument, which fails when it is used."""

    def __init__(self, hint: str = '') -> None:
        self._hint = hint

    def _fail(self, *args: object) -> NoReturn:
        raise ValueError(self._hint)

    __str__ = __bool__ = __iter__ = __len__ = __eq__ = __ne__ = __hash__ = __contains__ = _fail


StrictUndefined = Undefined
sys.modules['jinja2.runtime'] = sys.modules[__name__]
