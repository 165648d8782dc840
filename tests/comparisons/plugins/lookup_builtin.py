"""The lookups of ansible-core that have options, and `filetree`."""

from __future__ import annotations

import time
from typing import Any

from spec import HOME, OTHER_URL, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample


def serve(request: Request) -> object:
    if request.path == "/moved":
        return Response("", 302, {"Location": "/page"})
    if request.path == "/private" and "Authorization" not in request.headers:
        return Response("", 401, {"WWW-Authenticate": 'Basic realm="mock"'})
    if request.path == "/slow":
        time.sleep(0.5)
    return f"one\ntwo {request.headers.get('X-Team')} {request.headers.get('Authorization')}\n"


def builtin(name: str, terms: list[Any], samples: dict[str, Any], **more: Any) -> Plugin:
    return Plugin("lookup", f"ansible.builtin.{name}", terms=terms, samples=samples, **more)


LOGIN = {"username": "ann", "password": "word"}
TEAM = {"headers": {"X-Team": "shop"}}
INI = "[global]\nUser = ann\nhome = /home/%(user)s\ncity = Köln\n[other]\nuser = bob\n"
CSV = "a\tKöln\tsecond\n"
SEEDED = {"seed": "fixed"}

PLUGINS = [
    builtin(
        "url",
        [f"{URL}/page"],
        {
            "ca_path": Sample(f"{HOME}/untrusted-ca.pem", terms=[UNTRUSTED_URL]),
            "validate_certs": Sample(False, terms=[UNTRUSTED_URL]),
            "follow_redirects": Sample("none", terms=[f"{URL}/moved"], fails=True),
            "force": Sample(True, shows=["cache-control: no-cache"]),
            "force_basic_auth": Sample(True, options=LOGIN, shows=["authorization: Basic"]),
            "headers": Sample({"X-Team": "shop"}, shows=["two shop"]),
            "http_agent": Sample("mine", shows=["user-agent: mine"]),
            "username": Sample("bob", options=LOGIN, terms=[f"{URL}/private"]),
            "password": Sample("other", options=LOGIN, terms=[f"{URL}/private"]),
            "split_lines": False,
            "timeout": Sample(0.1, terms=[f"{URL}/slow"], fails=True),
            "unredirected_headers": Sample(["X-Team"], options=TEAM, terms=[f"{URL}/moved"], shows=["two None"]),
            "use_netrc": Sample(False, files={".netrc": "default login ann password word\n"}, hides=["authorization"]),
            "use_proxy": Sample(False, env={"http_proxy": OTHER_URL}, terms=["http://page.invalid/"], fails=True),
        },
        refused={"ciphers": ["AES256-SHA"], "unix_socket": "/run/absent", "use_gssapi": True},
        serve=serve,
    ),
    builtin(
        "config",
        ["DEFAULT_FORKS"],
        {"on_missing": Sample("warn", terms=["ABSENT"], shows=["`ABSENT`"]), "show_origin": Sample(True, shows=["default"])},
        refused={
            "plugin_type": Sample("shell", options={"plugin_name": "sh"}),
            "plugin_name": Sample("sh", options={"plugin_type": "shell"}),
        },
        scenarios={
            "ansible.cfg is read": Sample(
                terms=["DEFAULT_BECOME_USER", "DEFAULT_PRIVATE_KEY_FILE"],
                files={"ansible.cfg": "[defaults]\nprivate_key_file = id\n[privilege_escalation]\nbecome_user = shop\n"},
                shows=[f"shop,{HOME}/id"],
            )
        },
    ),
    builtin(
        "csvfile",
        ["a"],
        {
            "col": 2,
            "keycol": Sample(2, terms=["second"]),
            "default": Sample("none", terms=["absent"]),
            "delimiter": Sample(",", files={"ansible.csv": "a,b\n"}),
            "encoding": "latin-1",
            "file": Sample("other.csv", files={"other.csv": "a\tother\n"}),
        },
        files={"ansible.csv": CSV},
    ),
    builtin(
        "ini",
        ["user"],
        {
            "allow_no_value": Sample(True, files={"ansible.ini": INI + "[global2]\nbare\n"}, options={"section": "global2"}),
            "case_sensitive": True,
            "default": Sample("none", terms=["absent"]),
            "encoding": Sample("latin-1", terms=["city"]),
            "file": Sample("other.ini", files={"other.ini": "[global]\nuser = other\n"}),
            "interpolation": Sample(False, terms=["home"]),
            "re": Sample(True, terms=["us.*"]),
            "section": "other",
            "type": Sample("properties", files={"ansible.ini": "user=carol\n"}),
        },
        files={"ansible.ini": INI},
    ),
    builtin("env", ["ABSENT"], {"default": "none"}),
    builtin("vars", ["inventory_hostname"], {"default": Sample("none", terms=["absent"])}),
    builtin("file", ["text"], {"lstrip": True, "rstrip": False}, files={"text": " a \n"}),
    builtin(
        "first_found",
        ["a"],
        {"files": Sample(["b"], terms=[]), "paths": Sample(["more"], options={"files": ["b"]}, terms=[]), "skip": Sample(True, terms=["absent"])},
        files={"a": "", "b": "", "more/b": ""},
    ),
    builtin("sequence", ["end=3"], {"start": 2, "stride": 2, "format": "%02d", "end": Sample(2, terms=[]), "count": Sample(2, terms=[])}),
    builtin(
        "password",
        ["stored"],
        {
            "encrypt": "sha256_crypt",
            "ident": Sample("2a", options={"encrypt": "bcrypt"}, files={"stored": f"word salt={'a' * 21}e\n"}, shows=["$2a$"]),
            "chars": Sample(["digits"], options=SEEDED, terms=["/dev/null"]),
            "length": Sample(5, options=SEEDED, terms=["/dev/null"]),
            "seed": Sample("other", terms=["/dev/null"]),
        },
        files={"stored": "word salt=abcdefgh\n"},
    ),
    builtin(
        "template",
        ["page.j2"],
        {
            "comment_start_string": "<#",
            "comment_end_string": Sample("#>", files={"page.j2": "a{# b #>c"}),
            "variable_start_string": "[[",
            "variable_end_string": Sample("]]", files={"page.j2": "{{ 1 ]]"}),
            "template_vars": {"name": "ann"},
            "trim_blocks": False,
        },
        no_effect=dict.fromkeys(["convert_data", "jinja2_native"], "it is deprecated, and ansible-core no longer uses it"),
        files={"page.j2": "{% if true %}\n{{ name | default('none') }} [[ 2 }} <# c #}{% endif %}"},
    ),
    builtin(
        "subelements",
        [[{"keys": [1]}], "keys"],
        {},
        no_effect={"skip_missing": "the original reads it only from the third term"},
    ),
    Plugin(
        "lookup",
        "community.general.filetree",
        terms=["tree"],
        files={"tree/a": "", "tree/keys/b": "", "other/a": ""},
        samples={"exclude": Sample("key", hides=["keys"], differs="the entries have timestamps")},
        scenarios={"the first tree wins": Sample(terms=["tree", "other"], hides=["other/a"], differs="the entries have timestamps")},
    ),
]
