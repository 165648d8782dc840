"""Values that must not appear in output. Results carry them to the controller, which redacts them."""

from __future__ import annotations

import re
from collections.abc import Iterable

_registered: set[str] = set()


def register_secret(value: str) -> str:
    if value.strip():
        _registered.add(value.strip())
    return value


def register_secrets(values: Iterable[str]) -> None:
    for value in values:
        register_secret(value)


def mask_secrets(value: str, *, mask_placeholder: str = '$REDACTED$') -> str:
    if not _registered:
        return value
    # Longest first, so that nothing is left of a secret that contains another.
    pattern = '|'.join(re.escape(secret) for secret in sorted(_registered, key=len, reverse=True))
    return re.sub(pattern, lambda _: mask_placeholder, value)
