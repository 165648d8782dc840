"""Bitwarden, 1Password and `pass`. The stand-ins for their programs follow their CLI references."""

from __future__ import annotations

from spec import HOME, Plugin, Sample

BW = r"""#!/usr/bin/env python3
import json, os, sys

words = sys.argv[1:]
after = lambda flag, default=None: words[words.index(flag) + 1] if flag in words else default
session = after("--session", os.environ.get("BW_SESSION", "default"))
collections = [{"id": f"id-{name}", "name": name, "organizationId": f"org-{name}"} for name in ("production", "staging", "staging-old")]
items = [
    {"id": f"item-{it['name']}", "name": "database", "collectionIds": [it["id"]], "organizationId": it["organizationId"],
     "login": {"password": f"of-{it['name']}-in-{session}", "username": "shop"}}
    for it in collections
]
items[1]["fields"] = [{"name": "port", "value": "5432"}]
selected = lambda it: after("--search", "") in it["name"] and after("--organizationid") in (None, it["organizationId"])
if words[0] in ("status", "sync"):
    print(json.dumps({"status": "unlocked"}))
elif words[:2] == ["list", "collections"]:
    print(json.dumps(list(filter(selected, collections))))
elif words[:2] == ["list", "items"]:
    print(json.dumps([it for it in filter(selected, items) if after("--collectionid") in (None, *it["collectionIds"])]))
else:
    print(json.dumps(next((it for it in items if it["id"] == words[2]), None) or sys.exit("Not found.")))
"""

OP = r"""#!/usr/bin/env python3
import json, os, sys

words = [part for word in sys.argv[1:] for part in (word.split("=", 1) if word.startswith("--") else [word])]
after = lambda flag, default: words[words.index(flag) + 1] if flag in words else default
tokens = [value for name, value in sorted(os.environ.items()) if name.startswith("OP_")]
if "--version" in words:
    print("2.30.0")
elif os.path.exists("signed-out"):
    sys.exit("[ERROR] account is not signed in")
elif "read" in words:
    print("referenced")
else:
    password = " ".join([after("--account", "default"), after("--vault", "any"), *tokens])
    print(json.dumps({"fields": [
        {"id": "password", "label": "password", "value": password},
        {"id": "a1", "label": "Password", "value": "of-replica", "section": {"id": "s1", "label": "Replica"}},
        {"id": "a2", "label": "one-time password", "value": "otpauth://totp/x", "totp": "123456"},
    ]}))
"""

PASS = r"""#!/bin/sh
[ "$1" = --version ] && exec echo "pass: the standard unix password manager"
entry=${PASSWORD_STORE_DIR:-$HOME/.password-store}/$2
[ -d "$entry" ] && exec ls "$entry"
[ -f "$entry.gpg" ] && exec cat "$entry.gpg"
echo "Error: $2 is not in the password store." >&2
exit 1
"""

SIGNED_OUT = Sample("given", files={"signed-out": ""})
ORIGINAL_IGNORES = "the original passes the account only when it checks the login"
CONNECT = {"vault": "shop", "connect_host": "http://connect", "connect_token": "token"}
WRITING = ["backup", "length", "locktimeout", "nosymbols", "preserve", "timestamp", "umask", "userpass"]

PLUGINS = [
    Plugin(
        "lookup",
        "community.general.bitwarden",
        terms=["database"],
        options={"field": "password"},
        files={"bin/bw": BW},
        samples={
            "bw_session": Sample("mine", shows=["-in-mine"], hides=["--session"]),
            "collection_id": Sample("id-staging", shows=["of-staging-in"], hides=["of-production"]),
            "collection_name": (
                Sample("staging", shows=["of-staging-in"], hides=["of-production", "of-staging-old"]),
                Sample("absent", fails=True),
                Sample("staging", options={"collection_id": "id-staging"}, fails=True),
            ),
            "organization_id": Sample("org-staging", shows=["of-staging-in"], hides=["of-production"]),
            "field": (Sample("username", hides=["of-"]), Sample("port", shows=["5432"]), Sample("absent", fails=True)),
            "result_count": Sample(1, fails=True),
            "search": (Sample("id", terms=["item-staging"], shows=["of-staging-in"]), Sample("", terms=["data"], shows=["of-production"])),
            "sync": Sample(True, shows=["bw sync"]),
        },
        scenarios={
            "no term lists a collection": Sample(terms=[], options={"collection_name": "staging"}, shows=["of-staging-in"]),
            "an unknown ID finds nothing": Sample(terms=["absent"], options={"search": "id"}, shows=["result: []"]),
        },
    ),
    Plugin(
        "lookup",
        "community.general.onepassword",
        terms=["database"],
        files={"bin/op": OP},
        samples={
            "account_id": Sample("A1", shows=["A1 any"]),
            "subdomain": Sample("staging", shows=["staging.1password.com any"], differs=ORIGINAL_IGNORES),
            "domain": Sample("1password.eu", options={"subdomain": "staging"}, shows=["staging.1password.eu any"], differs=ORIGINAL_IGNORES),
            "vault": Sample("shop", shows=["default shop"]),
            "field": (Sample("One-Time Password", shows=["otpauth"]), Sample("totp", shows=["123456"])),
            "section": Sample("replica", shows=["of-replica"]),
            "service_account_token": Sample("service", options={"vault": "shop"}, shows=["shop service"]),
            "connect_host": Sample("http://other", options=CONNECT, shows=["http://other token"]),
            "connect_token": Sample("other", options=CONNECT, shows=["http://connect other"]),
        },
        refused={"master_password": SIGNED_OUT, "username": SIGNED_OUT, "secret_key": SIGNED_OUT},
        scenarios={
            "a reference": Sample(terms=["op://shop/database/password"], shows=["referenced"]),
            "a session makes the password unnecessary": Sample(options={"master_password": "word"}, shows=["default any"]),
        },
    ),
    Plugin(
        "lookup",
        "community.general.passwordstore",
        terms=["shop/db"],
        files={
            "bin/pass": PASS,
            "bin/gopass": "#!/bin/sh\necho of-gopass\n",
            ".password-store/shop/db.gpg": "of-production\nuser: 'ann'\nport: 5432\n",
            ".password-store/notes.gpg": "word\nfree text\nurl: http://a: b\n",
            "staging/shop/db.gpg": "of-staging\n",
        },
        samples={
            "backend": Sample("gopass", shows=["of-gopass"]),
            "directory": (Sample(f"{HOME}/staging", shows=["of-staging"]), Sample(f"{HOME}/absent", options={"missing": "empty"}, fails=True)),
            "subkey": (Sample("port", shows=["result: 5432"]), Sample("user", hides=["'ann'"]), Sample("url", terms=["notes"], shows=["http://a: b"])),
            "returnall": Sample(True, shows=["5432"]),
            "keep_trailing_newline": Sample(True, options={"returnall": True}),
            "missing": (Sample("empty", terms=["absent"], shows=["null"]), Sample("warn", terms=["absent"], shows=["no entry `absent`"])),
            "missing_subkey": Sample("error", options={"subkey": "absent"}, fails=True),
        },
        refused={"overwrite": True, "create": Sample(True, terms=["absent"]), "missing": Sample("create", terms=["absent"])},
        no_effect={
            **dict.fromkeys(WRITING, "it applies to writing, which is refused, or delegated to the collection"),
            "lock": "it only serialises reads",
        },
        scenarios={
            "options in the term": Sample(terms=[f"shop/db directory={HOME}/staging create=false"], shows=["of-staging"]),
            "an unknown option in the term": Sample(terms=["shop/db dir=staging"], fails=True),
            "an existing entry is not created": Sample(options={"create": True}, shows=["of-production"]),
            "a directory is no entry": Sample(terms=["shop"], fails=True),
        },
    ),
]
