"""Samples and helpers that several inventory plugins share."""

from __future__ import annotations

import subprocess
import time
from functools import lru_cache
from typing import Any

from spec import HOME, Request, Sample

#: All plugins read these with the same code. Their samples are those of `hcloud`.
SHARED_OPTIONS = ["cache_connection", "cache_plugin", "cache_prefix", "cache_timeout", "leading_separator", "strict", "use_extra_vars"]
CACHE = {"cache": True, "cache_plugin": "jsonfile", "cache_connection": f"{HOME}/inventory-cache"}
OWN_CACHE_FORMAT = "the cache files have other names"


def constructed(variable: str) -> dict[str, Any]:
    """Returns samples for the options that build variables and groups. `variable` is a string that all hosts have."""
    return {
        "compose": Sample({"copied": variable}, shows=['"copied": "']),
        "groups": Sample({"named": f"{variable} is defined"}, shows=['"named": {"hosts"']),
        "keyed_groups": Sample(
            [
                {"key": variable, "prefix": "by", "separator": "__", "parent_group": "keyed"},
                {"key": "{'a': ''}", "prefix": "filled", "default_value": "none"},
                {"key": "{'a': ''}", "prefix": "bare", "trailing_separator": False},
            ],
            shows=['"keyed": {"children": ["by__', '"filled_a_none"', '"bare_a"'],
        ),
    }


def cached() -> dict[str, Any]:
    """Returns the sample for `cache`: the second run sends no request."""
    return {"cache": Sample(True, options=CACHE, previous=Sample(options=CACHE), hides=["GET ", "POST "], differs=OWN_CACHE_FORMAT)}


def switched(env: dict[str, str | None], files: dict[str, str | None] | None = None, **sample: Any) -> Sample:
    """Returns a run with a warm cache, after the user has selected something else."""
    options = {**CACHE, **sample.pop("options", {})}
    before = Sample(options=options, env=sample.pop("previous_env", {}))
    return Sample(options=options, env=env, files=files or {}, previous=before, differs=OWN_CACHE_FORMAT, **sample)


def delay_if_slow(request: Request) -> None:
    """Exceeds a timeout of one second if the token ends with `slow`."""
    if request.headers.get("Authorization", "").endswith("slow"):
        time.sleep(1.3)


def options_of(*names: str, **described: dict[str, Any]) -> dict[str, Any]:
    """Builds an option list in the format of `ansible-doc`."""
    return {**{name: {} for name in names}, **described}


@lru_cache(maxsize=None)
def rsa_key_and_certificate() -> str:
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=test", "-keyout", "-"]
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout
