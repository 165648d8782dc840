"""The lookups of `community.hashi_vault`. The mock follows Vault's HTTP API."""

from __future__ import annotations

import json
import time
from typing import Any
from urllib.parse import unquote

from spec import HOME, OTHER_URL, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample

DENIED = Response({"errors": ["permission denied"]}, 403)


def serve(request: Request) -> object:
    path = unquote(request.path)[len("/v1/") :]
    if request.root == "http://standby.example":
        return Response("", 307, {"Location": URL + request.path})
    if path.startswith("auth/") and "/login" in path:
        is_valid = "wrong" not in json.loads(request.body or "{}").values()
        return {"auth": {"client_token": "issued", "lease_duration": 600}} if is_valid else Response({"errors": ["invalid"]}, 400)
    token = request.headers.get("X-Vault-Token")
    if token is None or (path == "auth/token/lookup-self" and token == "limited"):
        return DENIED
    if path.endswith("slow"):
        time.sleep(1.5)
    if path.endswith("behind"):
        return Response({"errors": ["required index state not present"]}, 412)
    if path.endswith("absent"):
        return Response({"errors": []}, 404)
    if request.method == "LIST" or request.parameter("list").lower() == "true":
        return {"data": {"keys": [path]}}
    namespace, version = request.headers.get("X-Vault-Namespace") or "root", request.parameter("version", "9")
    secret = {"password": f"{path} of {namespace} v{version} for {token}", "user": "shop"}
    return {"data": {"data": secret, "metadata": {"version": int(version)}} if "/data/" in path else secret}


def login(method: str, **options: Any) -> dict[str, Any]:
    return {"auth_method": method, "token": None, **options}


USERPASS = login("userpass", username="ann", password="word")
APPROLE = login("approle", role_id="role", secret_id="id")
CERT = login("cert", url="https://127.0.0.1", cert_auth_public_key=f"{HOME}/client.pem", cert_auth_private_key=f"{HOME}/client.key")
IN_FILE = {"token": None}
BEHIND = ["secret/data/behind"]

SHARED_SAMPLES: dict[str, Any] = {
    "url": Sample(OTHER_URL, env={"VAULT_ADDR": URL}, shows=[f"GET {OTHER_URL}"]),
    "namespace": (
        Sample("staging", env={"VAULT_NAMESPACE": "production"}, shows=["of staging"]),
        Sample("", env={"VAULT_NAMESPACE": "production"}, shows=["of root"]),
    ),
    "proxies": (
        Sample(OTHER_URL, options={"url": "http://vault.invalid"}, env={"no_proxy": "*"}),
        Sample({"http": OTHER_URL}, options={"url": "http://vault.invalid"}),
        Sample("socks4://127.0.0.1:8081", fails=True, shows=["`proxies`"]),
    ),
    "ca_cert": Sample(f"{HOME}/untrusted-ca.pem", options={"url": UNTRUSTED_URL}),
    "validate_certs": Sample(False, options={"url": UNTRUSTED_URL}),
    "timeout": Sample(1, terms=["secret/data/slow"], fails=True),
    "retries": (
        Sample(1, terms=BEHIND, fails=True, shows=["retrying"]),
        Sample({"total": 2, "status_forcelist": [412]}, options={"retry_action": "ignore"}, terms=BEHIND, fails=True, hides=["retrying"]),
    ),
    "auth_method": (
        Sample("ldap", options=USERPASS, shows=["auth/ldap/login/ann", "for issued"]),
        Sample("none", fails=True, hides=["x-vault-token"]),
        Sample("aws_iam", fails=True, shows=["`auth_method`"]),
    ),
    "mount_point": Sample("team", options=APPROLE, shows=["auth/team/login"]),
    "token": Sample("mine", env={"VAULT_TOKEN": "other"}, shows=["for mine"]),
    "token_path": Sample(f"{HOME}/tokens", options=IN_FILE, files={"tokens/.vault-token": "filed\n"}, shows=["for filed"]),
    "token_file": Sample("token", options=IN_FILE, files={"token": "filed\n"}, shows=["for filed"]),
    "token_validate": Sample(True, options={"token": "limited"}, fails=True),
    "username": Sample("bob", options=USERPASS, shows=["auth/userpass/login/bob"]),
    "password": Sample("other", options=USERPASS, shows=['"other"']),
    "role_id": Sample("other", options=APPROLE, shows=['"other"']),
    "secret_id": Sample("wrong", options=APPROLE, fails=True),
    "jwt": Sample("a.b.c", options=login("jwt", role_id="role"), shows=["a.b.c"]),
    "cert_auth_public_key": Sample(f"{HOME}/client.pem", options=CERT, shows=["client certificate"]),
    "cert_auth_private_key": Sample(f"{HOME}/client.key", options=CERT, shows=["client certificate"]),
}
DELEGATED = ["aws_access_key", "aws_iam_server_id", "aws_profile", "aws_secret_key", "aws_security_token", "region"]
DELEGATED += ["azure_client_id", "azure_client_secret", "azure_resource", "azure_tenant_id"]
NO_EFFECT = {
    **dict.fromkeys(DELEGATED, "it belongs to an `auth_method` that is refused, or delegated to the collection"),
    "retry_action": "it only decides about a warning, which the samples of `retries` check",
}


def sibling(name: str, terms: list[str], samples: dict[str, Any], scenarios: dict[str, Sample]) -> Plugin:
    in_file = Sample(files={"ansible.cfg": "[hashi_vault_collection]\nnamespace = staging\n"}, shows=["x-vault-namespace: staging"])
    return Plugin(
        "lookup",
        f"community.hashi_vault.{name}",
        terms=terms,
        options={"url": URL, "token": "t"},
        serve=serve,
        samples=samples,
        shared=[*SHARED_SAMPLES, *NO_EFFECT],
        scenarios={"ansible.cfg is read": in_file, **scenarios},
    )


ODD_NAME = {"names are encoded": Sample(terms=["Mail Server?#100%"], shows=["/Mail Server?#100% of root"])}
MOUNT = {"engine_mount_point": Sample("team", shows=["/v1/team/"])}

PLUGINS = [
    Plugin(
        "lookup",
        "community.hashi_vault.hashi_vault",
        terms=["secret/data/shop"],
        options={"url": URL, "token": "t"},
        serve=serve,
        host_names=["standby.example"],
        samples={
            **SHARED_SAMPLES,
            "return_format": (Sample("raw", shows=["metadata"]), Sample("values", terms=["secret/data/shop:password"], shows=[",shop"])),
            "secret": Sample("kv/other", terms=["token=t"], shows=["kv/other of root"]),
        },
        no_effect=NO_EFFECT,
        scenarios={
            "a standby node redirects": Sample(options={**APPROLE, "url": "http://standby.example"}, shows=["for issued"]),
            "the field follows the last colon": Sample(terms=["kv/a:b:password"], shows=["kv/a:b of root"]),
            "a path may have a query": Sample(terms=["secret=secret/data/shop?version=2"], shows=["v2"]),
            "a missing secret": Sample(terms=["kv/absent"], fails=True),
            "a misspelled option": Sample(options={"name_space": "staging"}, shows=["no option `name_space`"]),
        },
    ),
    sibling("vault_read", ["kv/shop"], {}, {"blanks are encoded": Sample(terms=["kv/a b"], shows=["kv/a b of root"])}),
    sibling("vault_list", ["kv"], {}, {}),
    sibling("vault_kv1_get", ["shop"], MOUNT, ODD_NAME),
    sibling("vault_kv2_get", ["shop"], {**MOUNT, "version": Sample(2, shows=["v2"])}, ODD_NAME),
]
