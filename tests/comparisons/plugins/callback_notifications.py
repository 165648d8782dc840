"""The `slack` callback."""

from __future__ import annotations

import json

from spec import OTHER_URL, UNTRUSTED_URL, URL, Plugin, Sample

PLUGINS = [
    Plugin(
        "callback",
        "community.general.slack",
        files={
            "ansible.cfg": f"[defaults]\ncallbacks_enabled = community.general.slack\n[callback_slack]\nwebhook_url = {URL}/hook\n",
            "site.yml": json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [{"debug": {}}]}]),
        },
        serve=lambda request: "ok",
        samples={
            "channel": Sample("ops", shows=['"ops"']),
            "username": Sample("robot", shows=['"robot"']),
            "webhook_url": Sample(OTHER_URL, files={"ansible.cfg": "[defaults]\ncallbacks_enabled = community.general.slack\n"}, shows=[f"POST {OTHER_URL}"]),
            "validate_certs": Sample(False, env={"SLACK_WEBHOOK_URL": UNTRUSTED_URL}, shows=[f"POST {UNTRUSTED_URL}"]),
        },
        no_effect={"http_agent": "the original has no way to set it"},
    )
]
