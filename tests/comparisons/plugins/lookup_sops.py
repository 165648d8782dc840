"""The lookup and the vars plugin of `community.sops`. SOPS 3.13.1 encrypted the files in `sops/`."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from spec import HOME, Plugin, Sample

KEY = "AGE-SECRET-KEY-1PWK4SCZNUUFAWVGVX6MFL0FU5DWHQTF46PXVV0DDGX5MJFJC4L0QU3EKYS"
FILES = {path.name: path.read_text() for path in (Path(__file__).parent / "sops").iterdir()}
SHOP = FILES["shop.sops.json"]
NO_KEY: dict[str, str | None] = {"SOPS_AGE_KEY": None}

#: Stands in for the program where only the way in which it is called matters.
SOPS = f"""#!/bin/sh
env | grep -E '^(SOPS_(AGE_SSH|GCP)|AWS_[APS]|GOOGLE_)' | sort >>{HOME}/commands.log
echo '{{"password": "from-program"}}'
"""
PROGRAM: dict[str, str | None] = {"bin/sops": SOPS}
STAND_IN = "the original needs the real program"


def passed(value: Any, text: str) -> Sample:
    """An option that the program receives when no built-in key fits."""
    return Sample(value, env=NO_KEY, files=PROGRAM, shows=[text, "from-program"], differs=STAND_IN)


def needs_program(value: Any, text: str) -> Sample:
    return Sample(value, files=PROGRAM, shows=[text, "from-program"], differs=STAND_IN)


KEY_SAMPLES = {
    "age_key": Sample(KEY, env=NO_KEY),
    "age_keyfile": Sample(f"{HOME}/key.txt", env=NO_KEY, files={"key.txt": KEY}),
    "age_key_cmd": Sample(f"echo {KEY}", env=NO_KEY),
    "age_ssh_private_keyfile": passed(f"{HOME}/id", f"SOPS_AGE_SSH_PRIVATE_KEY_FILE={HOME}/id"),
    "age_ssh_private_key_cmd": passed("print-key", "SOPS_AGE_SSH_PRIVATE_KEY_CMD=print-key"),
    "aws_profile": passed("staging", "AWS_PROFILE=staging"),
    "aws_access_key_id": passed("id", "AWS_ACCESS_KEY_ID=id"),
    "aws_secret_access_key": passed("secret", "AWS_SECRET_ACCESS_KEY=secret"),
    "aws_session_token": passed("session", "AWS_SESSION_TOKEN=session"),
    "gcp_oauth_access_token": passed("token", "GOOGLE_OAUTH_ACCESS_TOKEN=token"),
    "gcp_kms_client_type": passed("rest", "SOPS_GCP_KMS_CLIENT_TYPE=rest"),
    "config_path": needs_program(f"{HOME}/sops.yaml", f"--config {HOME}/sops.yaml"),
    "enable_local_keyservice": needs_program(False, "--enable-local-keyservice=false"),
    "keyservice": needs_program(["unix:///run/a", "unix:///run/b"], "--keyservice unix:///run/a --keyservice unix:///run/b"),
    "sops_binary": Sample("other-sops", files={"bin/other-sops": SOPS}, shows=["from-program"], differs=STAND_IN),
}


def playbook(expression: str) -> str:
    task = {"copy": {"content": f"result: {{{{ {expression} }}}}", "dest": f"{HOME}/result"}}
    return json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}])


def enabled(*plugins: str) -> str:
    return f"[defaults]\nvars_plugins_enabled = {','.join(plugins)}\n"


PLAIN = "password: placeholder\n"
IN_DIRECTORY = {"group_vars/all.sops.json": None, "group_vars/all/secrets.sops.json": SHOP, "group_vars/all/vars.yml": PLAIN}
UNENCRYPTED: dict[str, str | None] = {"group_vars/all.sops.json": '{"password": "plain"}'}

PLUGINS = [
    Plugin(
        "lookup",
        "community.sops.sops",
        terms=["shop.sops.json"],
        env={"SOPS_AGE_KEY": KEY},
        files={**FILES, "shop.txt": SHOP},
        samples={
            **KEY_SAMPLES,
            "base64": Sample(True, options={"rstrip": False}, terms=["store.sops"], shows=["MIL//gBrZXkK"]),
            "rstrip": False,
            "extract": (Sample('["password"]', shows=["<one>"], hides=["5432"]), Sample('["port"]', shows=['\\"5432\\"'])),
            "empty_on_not_exist": Sample(True, terms=["absent.yaml"]),
            "input_type": (Sample("json", terms=["shop.txt"], shows=["5432"]), needs_program("dotenv", "--input-type dotenv")),
            "output_type": (Sample("yaml", shows=["port: 5432\\\\n"]), Sample("ini", fails=True, shows=["`ini`"], differs=STAND_IN)),
        },
        refused={"keyservice": ["unix:///run/a"]},
        no_effect={"register_result_as_secret": "results are always secret"},
        scenarios={
            "several documents": Sample(terms=["documents.sops.yaml"], shows=["a: 1\\\\n---\\\\nb:"]),
            "a changed file": Sample(files={"shop.sops.json": SHOP.replace("{", '{"x_unencrypted": 1,', 1)}, fails=True, shows=["MAC"]),
        },
    ),
    Plugin(
        "vars",
        "community.sops.sops",
        env={"SOPS_AGE_KEY": KEY},
        files={
            "ansible.cfg": enabled("host_group_vars", "community.sops.sops"),
            "site.yml": playbook("password | default('none') }} {{ port | default(0)"),
            "group_vars/all.sops.json": SHOP,
        },
        samples={
            **KEY_SAMPLES,
            "disable_vars_plugin_temporarily": Sample(True, env=NO_KEY, shows=["result: none"]),
            "handle_unencrypted_files": (
                Sample("skip", files=UNENCRYPTED, shows=["result: none"], hides=["not encrypted"]),
                Sample("warn", files=UNENCRYPTED, shows=["result: none", "not encrypted"]),
            ),
            "valid_extensions": Sample([".enc.json"], files={"group_vars/all.sops.json": None, "group_vars/all.enc.json": SHOP}, shows=["<one>"]),
        },
        no_effect={
            "cache": "a file is decrypted again only if it changes",
            "stage": "it decides when the files are read, not what they contain",
            "register_values_as_secrets": "values are always secret",
        },
        scenarios={
            "whole numbers stay integers": Sample(shows=['"result: <one> 5432"'], hides=["no effect"]),
            "SOPS files override plain ones in a directory": Sample(files=IN_DIRECTORY, shows=["<one>"]),
            "the order of the plugins decides": Sample(
                files={"group_vars/all.yml": PLAIN, "ansible.cfg": enabled("community.sops.sops", "host_group_vars")},
                shows=["placeholder 5432"],
            ),
            "comments in lists and merge keys": Sample(
                files={
                    "host_vars/localhost.sops.yaml": FILES["merged.sops.yaml"],
                    "site.yml": playbook("[database.user, database.port, accounts, limits_unencrypted.user, limits_unencrypted.answer]"),
                },
                shows=["['shop', 6432, ['ann', 'bob'], 'shop', 'yes']"],
            ),
        },
    ),
]
