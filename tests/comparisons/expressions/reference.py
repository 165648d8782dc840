"""Renders templates with ansible-core, in this process."""

from __future__ import annotations

import contextlib
import copy
import io
import resource
import signal
import warnings
from typing import Any

from ansible.parsing.dataloader import DataLoader
from ansible.plugins.loader import init_plugin_loader
from ansible.template import Templar

try:
    from ansible.template import trust_as_template
except ImportError:  # Before 2.19, every string is trusted.
    trust_as_template = str

# A generated operand can ask for a string or a power of any size.
MAX_MEMORY_BYTES = 1 << 30
TIMEOUT_SECONDS = 2

# What `type_debug` returns for an operand that has failed.
DEFERRED_ERRORS = ("'CapturedExceptionMarker'", "'UndefinedMarker'", "'AnsibleUndefined'")

ESCAPES = {9: "\\t", 10: "\\n", 13: "\\r", 34: '\\"', 39: "\\'", 92: "\\\\"}


def canonical(value: Any) -> str:
    """Writes a value with its type, as `canonical` in golden_tests/generated.rs does. Strings are compared by their bytes."""
    if isinstance(value, str):
        value = value.encode("utf-8", "surrogateescape")
    if isinstance(value, bytes):
        return "'" + "".join(ESCAPES.get(byte, chr(byte) if 32 <= byte < 127 else f"\\x{byte:02x}") for byte in value) + "'"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(canonical, value)) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{canonical(key)}: {canonical(item)}" for key, item in value.items()) + "}"
    return str(value)


def time_out(*_: object) -> None:
    raise TimeoutError("the template takes too long")


def answers(templates: list[str], variables: dict[str, Any]) -> list[str]:
    """Returns each template's canonical value, or `!` and the error message."""
    init_plugin_loader()
    loader = DataLoader()
    warnings.simplefilter("ignore")
    signal.signal(signal.SIGVTALRM, time_out)
    limits = resource.getrlimit(resource.RLIMIT_AS)
    resource.setrlimit(resource.RLIMIT_AS, (MAX_MEMORY_BYTES, limits[1]))
    found = []
    with contextlib.redirect_stderr(io.StringIO()):
        for template in templates:
            signal.setitimer(signal.ITIMER_VIRTUAL, TIMEOUT_SECONDS)
            try:
                templar = Templar(loader=loader, variables=copy.deepcopy(variables))
                answer = canonical(templar.template(trust_as_template(template)))
                found.append(f"!{answer}" if answer in DEFERRED_ERRORS else answer)
            except Exception as error:  # noqa: BLE001 - any failure is an answer
                found.append(f"!{error}")
    signal.setitimer(signal.ITIMER_VIRTUAL, 0)
    resource.setrlimit(resource.RLIMIT_AS, limits)
    return found
