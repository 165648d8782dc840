"""OpenStack's identity, compute and block storage services."""

from __future__ import annotations

import json
from typing import Any

from common import SHARED_OPTIONS, cached, constructed, switched
from spec import HOME, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample


def server(number: int, name: str, has_microversion: bool) -> dict[str, Any]:
    addresses = [
        {"addr": f"2001:db8::{number}", "version": 6, "OS-EXT-IPS:type": "fixed"},
        {"addr": f"10.0.0.{number}", "version": 4, "OS-EXT-IPS:type": "fixed"},
        {"addr": f"192.0.2.{number}", "version": 4, "OS-EXT-IPS:type": "floating"},
    ]
    networks = {} if name == "building" else {"net": addresses if name == "web" else addresses[:2]}
    details = {"tags": [name], "flavor": {"original_name": "small"}} if has_microversion else {"flavor": {"id": "f"}}
    return {"id": f"id-{name}", "name": name, "addresses": networks, "metadata": {"role": name}, "image": {"id": "i"}, **details}


def log_in(request: Request) -> Response:
    if json.loads(request.body)["auth"]["identity"]["password"]["user"]["password"] != "p":
        return Response({"error": {"code": 401, "message": "The request you have made requires authentication."}}, 401)
    catalog = [
        {
            "type": kind,
            "endpoints": [
                {"interface": interface, "region": region, "region_id": region, "url": f"{request.root}/{region}-{interface}/{version}/abc123"}
                for region in ("one", "two", "down")
                for interface in ("public", "internal")
            ],
        }
        for kind, version in [("compute", "v2.1"), ("block-storage", "v3")]
    ]
    token = {"expires_at": "2099-01-01T00:00:00Z", "project": {"id": "abc123"}, "user": {"id": "u"}, "methods": ["password"], "catalog": catalog}
    return Response({"token": token}, 201, {"X-Subject-Token": "t"})


def serve(request: Request) -> Any:
    path = request.path.rstrip("/")
    links = [{"rel": "self", "href": f"{request.root}{path}/"}]
    if path == "/v3/auth/tokens":
        return log_in(request)
    if path.endswith("/v3"):
        return {"version": {"id": "v3.0", "status": "CURRENT", "links": links}}
    if path.endswith("/v2.1"):
        return {"version": {"id": "v2.1", "status": "CURRENT", "version": "2.96", "min_version": "2.1", "links": links}}
    if path.endswith("/volumes/detail"):
        return {"volumes": [{"id": "volume", "attachments": [{"server_id": "id-web"}], "bootable": "true"}]}
    if not path.endswith("/servers/detail") or path.startswith("/down"):
        return Response({"itemNotFound": {"code": 404, "message": "Not found."}}, 404)
    names = ["web", "db", "building"] if path.startswith("/one") else ["far"]
    names += ["foreign"] if request.parameter("all_tenants") else []
    has_microversion = "OpenStack-API-Version" in request.headers
    servers = [server(number, name, has_microversion) for number, name in enumerate(names, 1)]
    return {"servers": [one for one in servers if request.parameter("tags-any") in ("", one["name"])]}


AUTH = {"auth_url": f"{URL}/v3", "username": "u", "password": "p", "project_name": "shop", "user_domain_name": "d", "project_domain_name": "d"}


def clouds(**entries: dict[str, Any]) -> str:
    return json.dumps({"clouds": {name: {"auth": AUTH, **entry} for name, entry in entries.items()}})


def with_cloud(entry: dict[str, Any], **sample: Any) -> Sample:
    return Sample(files={"clouds.yaml": clouds(shop=entry), **sample.pop("files", {})}, **sample)


def comparable(result: Any) -> Any:
    """The fields of `openstack` depend on the version of the SDK, so only the main ones are compared."""
    for variables in result["_meta"]["hostvars"].values():
        variables["openstack"] = {name: variables["openstack"][name] for name in ("addresses", "cloud", "id", "metadata", "name", "tags")}
    return result


TWO_CLOUDS: dict[str, str | None] = {"clouds.yaml": clouds(shop={"region_name": "one"}, other={"regions": ["two", "one"]})}
TLS = {"region_name": "one", "auth": {**AUTH, "auth_url": f"{UNTRUSTED_URL}/v3"}}

PLUGINS = [
    Plugin(
        "inventory",
        "openstack.cloud.openstack",
        file_name="openstack.yml",
        files={"clouds.yaml": clouds(shop={"region_name": "one"}), "other.yaml": clouds(other={"region_name": "two"})},
        serve=serve,
        shared=SHARED_OPTIONS,
        comparable=comparable,
        samples={
            **constructed("openstack.name"),
            **cached(),
            "all_projects": Sample(True, hosts=["db", "foreign", "web"]),
            "clouds_yaml_path": Sample([f"{HOME}/other.yaml"], hosts=["far"]),
            "expand_hostvars": Sample(True, shows=['"is_bootable": true']),
            "fail_on_errors": Sample(True, files={"clouds.yaml": clouds(shop={"regions": ["one", "down"]})}, fails=True),
            "inventory_hostname": Sample("uuid", hosts=["id-db", "id-web"]),
            "legacy_groups": Sample(False, hides=["flavor-small"]),
            "only_clouds": (Sample(["other"], files=TWO_CLOUDS, hosts=["far"]), Sample(["shop", "misspelt"], fails=True)),
            "only_ipv4": Sample(True, shows=['"ansible_host": "10.0.0.2"']),
            "private": Sample(True, hides=['"ansible_host": "192.0.2.1"']),
            "server_filters": (
                Sample({"any_tags": "db"}, hosts=["db"]),
                Sample({"metadata": {"role": "db"}}, hosts=["db"]),
                Sample({"stauts": "ACTIVE"}, fails=True, differs="the original ignores an unknown filter"),
            ),
            "show_all": Sample(True, hosts=["building", "db", "web"]),
            "use_names": Sample(True, shows=['"ansible_host": "web"']),
        },
        scenarios={
            "the endpoint ends with the project": Sample(shows=['"flavor-small"', '"tags": ["web"]']),
            "`compose` is always strict": Sample(options={"compose": {"ansible_host": "nothing"}}, fails=True),
            "`regions` precedes `region_name`": with_cloud({"region_name": "one", "regions": ["two"]}, hosts=["far"]),
            "a region's own values": with_cloud({"regions": [{"name": "one", "values": {"interface": "internal"}}]}, shows=["/one-internal/"]),
            "a profile": with_cloud(
                {"profile": "firm"}, files={"clouds-public.yaml": '{"public-clouds": {"firm": {"region_name": "two"}}}'}, hosts=["far"]
            ),
            "the password is in another directory": with_cloud(
                {"region_name": "one", "auth": {**AUTH, "password": "old"}},
                files={".config/openstack/secure.yaml": '{"clouds": {"shop": {"auth": {"password": "p"}}}}'},
            ),
            "`insecure`, with a client certificate": with_cloud(
                {**TLS, "insecure": True, "cert": "client.pem", "key": "client.key"}, shows=["client certificate"]
            ),
            "an unsupported login is refused": with_cloud({"auth_type": "v3oidcpassword"}, fails=True, shows=["`auth_type`"], differs="it is refused"),
            "a cloud in the environment": Sample(
                files={"clouds.yaml": None},
                env={**{f"OS_{name.upper()}": value for name, value in AUTH.items()}, "OS_REGION_NAME": "two", "OS_INTERFACE": "internal"},
                shows=["/two-internal/"],
            ),
            "an edited `clouds.yaml` misses the cache": switched({}, {"clouds.yaml": clouds(shop={"region_name": "two"})}, hosts=["far"]),
        },
    )
]
