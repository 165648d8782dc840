"""Hetzner Cloud, DigitalOcean, Vultr and Linode."""

from __future__ import annotations

from typing import Any

from common import (
    CACHE,
    OWN_CACHE_FORMAT,
    SHARED_OPTIONS,
    cached,
    constructed,
    delay_if_slow,
    options_of,
    switched,
)
from spec import HOME, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample


def is_authorised(request: Request) -> bool:
    delay_if_slow(request)
    return request.headers.get("Authorization", "").startswith("Bearer t")


def hetzner_server(number: int, name: str, location: str, status: str, flavor: str) -> dict[str, Any]:
    public = {
        "ipv4": {"id": number, "ip": f"192.0.2.{number}", "blocked": False, "dns_ptr": f"{name}.example.org"},
        "ipv6": {"id": 10 + number, "ip": f"2001:db8:{number}::/64", "blocked": False, "dns_ptr": []},
        "floating_ips": [],
        "firewalls": [],
    }
    private = {"network": 7, "ip": f"10.0.0.{number}", "alias_ips": [], "mac_address": "86:00:00:00:00:01"}
    return {
        "id": number,
        "name": name,
        "status": status,
        "labels": {"role": name},
        "location": {"id": number, "name": location},
        "server_type": {"id": number, "name": f"cx{number}", "architecture": "x86"},
        "image": {"id": number, "name": None, "description": "golden", "os_flavor": flavor, "type": "snapshot"},
        "public_net": public,
        "private_net": [private] if name == "web" else [],
    }


def hetzner(request: Request) -> Any:
    if not is_authorised(request):
        return Response({"error": {"code": "unauthorized", "message": "unable to authenticate"}}, 401)
    network = {"id": 7, "name": "inner"}
    if request.path == "/v1/networks/7":
        return {"network": network}
    servers = [hetzner_server(1, "web", "fsn1", "running", "debian"), hetzner_server(2, "db", "hel1", "off", "rocky")]
    servers = [server for server in servers if server["status"] in request.query.get("status", [server["status"]])]
    servers = [server for server in servers if request.parameter("label_selector") in ("", f"role={server['name']}")]
    kind = request.path.split("/")[-1]
    items = {"servers": servers, "networks": [network], "locations": []}[kind]
    return {kind: items, "meta": {"pagination": {"page": 1, "per_page": 50, "next_page": None}}}


def cache_sample(value: Any, shows: str) -> Sample:
    return Sample(value, options=CACHE, previous=Sample(options=CACHE), shows=[shows], differs=OWN_CACHE_FORMAT)


EXTRA_VARIABLES = "`ansible-inventory` also lists extra variables with each host"

HCLOUD = Plugin(
    "inventory",
    "hetzner.hcloud.hcloud",
    file_name="hcloud.yml",
    options={"api_token": "t"},
    serve=hetzner,
    host_names=["api.hetzner.cloud"],
    samples={
        **constructed("hcloud_name"),
        **cached(),
        "leading_separator": Sample(False, options={"keyed_groups": [{"key": "'x'"}]}, shows=['"x": {"hosts"']),
        "strict": Sample(True, options={"groups": {"broken": "no_such_variable"}}, fails=True),
        "use_extra_vars": Sample(True, options={"compose": {"copied": "extra"}}, arguments=["-e", "extra=given"], differs=EXTRA_VARIABLES),
        "cache_connection": cache_sample(f"{HOME}/inventory-cache-2", "cached in inventory-cache-2/"),
        "cache_plugin": cache_sample("jsonfile", "cached in"),
        "cache_prefix": (cache_sample("own_", "/own_hetzner"), cache_sample("", "/hetzner")),
        "cache_timeout": cache_sample(50, "GET "),
        "api_endpoint": f"{URL}/v1",
        "api_token": "t2",
        "connect_with": (
            "public_ipv6",
            "hostname",
            "ipv4_dns_ptr",
            Sample("private_ipv4", options={"network": "inner"}, shows=['"ansible_host": "10.0.0.1"']),
        ),
        "group": "cloud",
        "hostname": Sample("{{ stage }}-{{ hcloud_name }}", arguments=["-e", "stage=a"], hosts=["a-db", "a-web"], differs=EXTRA_VARIABLES),
        "hostvars_prefix": ("x_", Sample("", shows=['"location": "fsn1"', '"image_name": "golden"'])),
        "hostvars_suffix": "_x",
        "images": Sample(["rocky"], hosts=["db"]),
        "label_selector": Sample("role=web", hosts=["web"]),
        "locations": Sample(["hel1"], hosts=["db"]),
        "network": (Sample("inner", hosts=["web"]), Sample("7", hosts=["web"])),
        "status": Sample(["off"], hosts=["db"]),
        "types": Sample(["cx1"], hosts=["web"]),
    },
    scenarios={
        "another token misses the cache": switched(
            {"HCLOUD_TOKEN": "t2"}, options={"api_token": None}, previous_env={"HCLOUD_TOKEN": "t1"}, shows=["Bearer t2"]
        ),
        "a template's variable is in the cache key": switched(
            {"KEY": "t2"}, options={"api_token": "{{ lookup('env', 'KEY') }}"}, previous_env={"KEY": "t1"}, shows=["Bearer t2"]
        ),
        "other variables are not in the cache key": switched({"TERM": "dumb"}, hides=["GET "]),
        "an unsupported cache is named": Sample(
            options={**CACHE, "cache_plugin": "redis"}, shows=["`cache_plugin` is `redis`"], differs="it has no Redis server"
        ),
        "a fatal failure keeps its reason": Sample(
            options={"api_token": "wrong"}, env={"ANSIBLE_INVENTORY_UNPARSED_FAILED": "true"}, fails=True, shows=["401"]
        ),
        "keyed_groups must be a list": Sample(options={"keyed_groups": {"key": "hcloud_name"}}, fails=True),
        "compose must be a dictionary": Sample(options={"compose": [{"a": "1"}]}, fails=True),
    },
)


def digitalocean(request: Request) -> Any:
    if not is_authorised(request):
        return Response({"id": "unauthorized", "message": "Unable to authenticate you."}, 401)
    return {"droplets": [{"id": 1, "name": "web", "disk": 25}, {"id": 2, "name": "db", "disk": 50}], "links": {}}


DIGITALOCEAN = Plugin(
    "inventory",
    "community.digitalocean.digitalocean",
    file_name="digitalocean.yml",
    options={"oauth_token": "t"},
    serve=digitalocean,
    host_names=["api.digitalocean.com"],
    documented=options_of(
        *constructed(""),
        *cached(),
        *["attributes", "baseurl", "filters", "pagination", "timeout", "validate_certs", "var_prefix"],
        oauth_token={"aliases": ["api_token"]},
    ),
    undocumented_env={"oauth_token": ["DO_API_TOKEN", "DO_API_KEY", "DO_OAUTH_TOKEN", "OAUTH_TOKEN"]},
    samples={
        **constructed("do_name"),
        **cached(),
        "attributes": (Sample(["disk"], shows=["do_disk"]), Sample([], hides=["do_id"])),
        "baseurl": f"{URL}/v2",
        "filters": Sample(["do_id == 2"], hosts=["db"]),
        "oauth_token": "t2",
        "pagination": 5,
        "timeout": Sample(1, options={"oauth_token": "t-slow"}, fails=True),
        "validate_certs": Sample(False, options={"baseurl": f"{UNTRUSTED_URL}/v2"}),
        "var_prefix": ("x_", Sample("", shows=['"id": 1'])),
    },
)


def vultr(request: Request) -> Any:
    if not is_authorised(request):
        return Response({"error": "Invalid API token.", "status": 401}, 401)
    labels = {"/v2/instances": ["web", "db"], "/v2/bare-metals": ["metal"]}[request.path]
    items = [{"id": label, "label": label, "ram": 1024} for label in labels]
    return {request.path.split("/")[-1].replace("-", "_"): items, "meta": {"links": {"next": ""}}}


VULTR = Plugin(
    "inventory",
    "vultr.cloud.vultr",
    file_name="vultr.yml",
    options={"api_key": "t"},
    serve=vultr,
    host_names=["api.vultr.com"],
    shared=SHARED_OPTIONS,
    undocumented_env={"api_key": ["VULTR_API_KEY"], "api_endpoint": ["VULTR_API_ENDPOINT"]},
    samples={
        **constructed("vultr_label"),
        **cached(),
        "api_endpoint": f"{URL}/v2",
        "api_key": "t2",
        "api_results_per_page": 5,
        "api_timeout": Sample(1, options={"api_key": "t-slow"}, fails=True),
        "attributes": (Sample(["ram"], shows=["vultr_ram"]), Sample([], hides=["vultr_id"])),
        "filters": Sample(["vultr_id == 'db'"], hosts=["db"]),
        "instance_type": Sample("bare_metal", hosts=["metal"]),
        "validate_certs": Sample(False, options={"api_endpoint": f"{UNTRUSTED_URL}/v2"}),
        "variable_prefix": ("x_", Sample("", shows=['"label": "web"'])),
    },
    no_effect=dict.fromkeys(["api_retries", "api_retry_max_delay"], "only the collection's modules read it"),
)


def linode(request: Request) -> Any:
    if not is_authorised(request):
        return Response({"errors": [{"reason": "Invalid Token"}]}, 401)
    if request.path.endswith("/ips"):
        return {"ipv4": {"public": [{"address": "192.0.2.1", "type": "ipv4"}]}, "ipv6": {}}
    items = [
        {"id": number, "label": name, "group": "shop", "region": f"r{number}", "type": f"t{number}", "tags": [name]}
        for number, name in enumerate(["web", "db"], 1)
    ]
    return {"data": items, "page": 1, "pages": 1, "results": len(items)}


LINODE = Plugin(
    "inventory",
    "community.general.linode",
    file_name="linode.yml",
    options={"access_token": "t"},
    serve=linode,
    host_names=["api.linode.com"],
    shared=SHARED_OPTIONS,
    samples={
        **constructed("label"),
        **cached(),
        "access_token": "t2",
        "ip_style": (Sample("api", differs="the original fails"), Sample("other", fails=True)),
        "regions": Sample(["r2"], hosts=["db"]),
        "tags": Sample(["web"], hosts=["web"]),
        "types": Sample(["t2"], hosts=["db"]),
    },
)

PLUGINS = [HCLOUD, DIGITALOCEAN, VULTR, LINODE]
