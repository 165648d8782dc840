"""Describes a native plugin to `run.py`: a working setup, a mock service, and a sample per option."""

from __future__ import annotations

from dataclasses import dataclass, field
from email.message import Message
from typing import Any, Callable, Sequence

#: The mock's URLs. It also listens on port 80, and on port 443 with a trusted certificate.
URL = "http://127.0.0.1:8080"
OTHER_URL = "http://127.0.0.1:8081"
#: This port has a certificate from the CA in the file `untrusted-ca.pem`.
UNTRUSTED_URL = "https://127.0.0.1:8443"
#: The working directory and `HOME` of every run. It also contains `client.pem` and `client.key`.
HOME = "/run/trial"


@dataclass
class Request:
    """A request to the mock. `root` is the scheme and authority that the client used."""

    method: str
    root: str
    path: str
    query: dict[str, list[str]]
    headers: Message
    body: str

    def parameter(self, name: str, default: str = "") -> str:
        return self.query.get(name, [default])[0]


@dataclass
class Response:
    """A response. A dictionary or list is sent as JSON."""

    body: Any
    status: int = 200
    headers: dict[str, str] = field(default_factory=dict)


@dataclass
class Sample:
    """A value for an option, and the setup in which that value makes a difference.

    `options`, `env` and `files` are added to the plugin's own; `None` removes an entry.
    """

    value: Any = None
    options: dict[str, Any] = field(default_factory=dict)
    env: dict[str, str | None] = field(default_factory=dict)
    files: dict[str, str | None] = field(default_factory=dict)
    #: Replaces the terms of a lookup.
    terms: Sequence[Any] | None = None
    #: Additional command-line arguments.
    arguments: Sequence[str] = ()
    #: A run that precedes this one by 100 seconds, and whose cache it inherits.
    previous: Sample | None = None
    #: Files whose content after the run is added to the messages.
    reads: Sequence[str] = ()
    #: Whether the run fails with this value.
    fails: bool = False
    #: The exact hosts of the resulting inventory.
    hosts: Sequence[str] | None = None
    #: Strings that the result, messages, requests or commands must contain, and must not contain.
    shows: Sequence[str] = ()
    hides: Sequence[str] = ()
    #: Why `--compare` does not compare this sample with the original.
    differs: str = ""


@dataclass
class Plugin:
    """A native plugin. Each option of the original is in `samples`, `refused` or `no_effect`."""

    #: The type for `ansible-doc -t`: `inventory`, `lookup`, `vars` or `callback`.
    kind: str
    name: str
    #: Options, environment variables and files with which the plugin works.
    #: Files below `bin/` are executable and on `PATH`; their invocations are logged.
    options: dict[str, Any] = field(default_factory=dict)
    env: dict[str, str] = field(default_factory=dict)
    files: dict[str, str] = field(default_factory=dict)
    #: The terms of a lookup, or the name of an inventory file.
    terms: Sequence[Any] = ()
    file_name: str = "inventory.yml"
    #: The mock. It returns a `Response`, or only a body.
    serve: Callable[[Request], Any] | None = None
    #: Host names that resolve to the mock, and Unix sockets below `/run` that it listens on.
    host_names: Sequence[str] = ()
    sockets: Sequence[str] = ()
    #: Honoured options: a value, a `Sample`, or a tuple of them.
    samples: dict[str, Any] = field(default_factory=dict)
    #: Options that are refused by name: a value or a `Sample`.
    refused: dict[str, Any] = field(default_factory=dict)
    #: Options, or sources such as `$NAME` and `[section]key`, that cannot change the result, and why.
    no_effect: dict[str, str] = field(default_factory=dict)
    #: Options that another plugin reads with the same code, and whose samples are there.
    shared: Sequence[str] = ()
    #: Behaviour that no option selects, by description. The `value` of these samples is unused.
    scenarios: dict[str, Sample] = field(default_factory=dict)
    #: Environment variables that the original reads without documenting them, by option.
    undocumented_env: dict[str, Sequence[str]] = field(default_factory=dict)
    #: The options, in the format of `ansible-doc`, if the `ansible` package lacks the original.
    documented: dict[str, Any] | None = None
    #: Regular expressions for text that varies between identical runs, such as signatures.
    volatile: Sequence[str] = ()
    #: The PyPI and Debian packages that `--compare` installs for the original.
    libraries: Sequence[str] = ()
    debian_packages: Sequence[str] = ()
    #: The description that `--compare` uses instead, if the original cannot use this one's stand-in programs.
    for_comparison: Plugin | None = None
    #: Removes documented differences from a result before `--compare` compares it.
    comparable: Callable[[Any], Any] = lambda result: result
