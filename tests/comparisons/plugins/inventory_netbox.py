"""NetBox 4."""

from __future__ import annotations

from typing import Any

from common import SHARED_OPTIONS, cached, constructed, delay_if_slow
from spec import HOME, OTHER_URL, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample


def named(number: int, slug: str, **more: Any) -> dict[str, Any]:
    return {"id": number, "name": slug, "slug": slug, **more}


SITE = named(1, "ams", region=named(1, "europe"), group=None, prefix_count=1, time_zone="Europe/Amsterdam", facility="am3")
ROLE, RACK = named(1, "switch"), named(1, "r1", role=named(1, "network"))
ROOM = named(1, "room", site=SITE, parent=None)
ADDRESS = {"id": 1, "address": "10.0.0.1/24", "dns_name": "sw1.example.org"}
CHASSIS = {"id": 1, "name": "stack", "master": {"id": 1}}


def machine(number: int, name: str, **more: Any) -> dict[str, Any]:
    fields = {"custom_fields": {"alias": f"{name}-alias"}, "config_context": {"ntp": "a"}, "local_context_data": {"dns": "b"}}
    return {"id": number, "name": name, "status": {"value": "active", "label": "Active"}, "site": SITE, "tags": [], **fields, **more}


LISTS: dict[str, list[dict[str, Any]]] = {
    "dcim/devices": [
        machine(1, "sw1", role=ROLE, rack=RACK, location=ROOM, virtual_chassis=CHASSIS, serial="", primary_ip=ADDRESS, oob_ip={"address": "10.9.0.1/24"}),
        machine(2, "sw1-member", role=ROLE, virtual_chassis=CHASSIS),
        machine(3, "server"),
    ],
    "virtualization/virtual-machines": [machine(1, "vm1", device=named(3, "server")), machine(2, "vm2")],
    "dcim/sites": [SITE],
    "dcim/regions": [named(1, "europe", parent=None)],
    "dcim/locations": [ROOM],
    "dcim/racks": [RACK],
    "dcim/device-roles": [ROLE],
    "dcim/interfaces": [{"id": 1, "name": "eth0", "device": {"id": 1}, "count_ipaddresses": 1, "tags": []}],
    "ipam/ip-addresses": [{**ADDRESS, "assigned_object_type": "dcim.interface", "assigned_object_id": 1, "assigned_object": {}}],
    "ipam/prefixes": [{"id": 1, "prefix": "10.0.0.0/24", "scope_type": "dcim.site", "scope_id": 1, "scope": {"id": 1}}],
    "ipam/services": [{"id": 1, "name": "ssh", "parent_object_type": "dcim.device", "parent_object_id": 1, "parent": {"id": 1}}],
    "virtualization/virtual-disks": [{"id": 1, "name": "root", "virtual_machine": {"id": 1}}],
}
FILTERS = {"dcim/devices": ["name", "site", "rack_id"], "virtualization/virtual-machines": ["name", "site"]}


def serve(request: Request) -> Any:
    kind = request.path[len("/api/") :].strip("/")
    token = request.headers.get("Authorization", "").split(" ")[-1]
    if not token.startswith("t") or token == "t-few" and kind in ("dcim/racks", "ipam/services"):
        return Response({"detail": "You do not have permission to perform this action."}, 403)
    if kind == "status":
        return {"netbox-version": "4.5.0"}
    if kind == "schema":
        paths = {f"/api/{path}/": {"get": {"parameters": [{"name": name} for name in names]}} for path, names in FILTERS.items()}
        return {"info": {"version": "4.5.0"}, "paths": paths}
    if kind == "dcim/devices":
        delay_if_slow(request)
    items = LISTS.get(kind, [])
    # A list ignores the filters that it does not have.
    for name in set(FILTERS.get(kind, [])) & set(request.query):
        values = [{"name": item["name"], "site": "ams", "rack_id": str(item.get("rack", {}).get("id"))}[name] for item in items]
        items = [item for item, value in zip(items, values) if value in request.query[name]]
    if kind == "ipam/services" and {"device_id", "virtual_machine_id"} & set(request.query):
        items = [item for item in items if str(item["parent_object_id"]) in request.query.get("device_id", [])]
    items = [{key: value for key, value in item.items() if key != request.parameter("exclude")} for item in items]
    return {"count": len(items), "next": None, "results": items}


UNTRUSTED = {"api_endpoint": UNTRUSTED_URL}
CLIENT = {**UNTRUSTED, "validate_certs": False, "cert": f"{HOME}/client.pem", "key": f"{HOME}/client.key"}
UNKNOWN_FILTER = "the original only warns, and drops the filter"

PLUGINS = [
    Plugin(
        "inventory",
        "netbox.netbox.nb_inventory",
        options={"api_endpoint": URL, "token": "t"},
        serve=serve,
        shared=SHARED_OPTIONS,
        samples={
            **constructed("name"),
            **cached(),
            "ansible_host_dns_name": Sample(True, shows=['"ansible_host": "sw1.example.org"']),
            "api_endpoint": OTHER_URL,
            "ca_path": Sample(f"{HOME}/untrusted-ca.pem", options=UNTRUSTED),
            "cert": Sample(CLIENT["cert"], options=CLIENT, shows=["client certificate"]),
            "config_context": Sample(True, shows=['"ntp"']),
            "device_query_filters": (
                Sample([{"name": "sw1"}], hosts=["sw1", "vm1", "vm2"]),
                Sample([{"nmae": "sw1"}], fails=True, shows=["nmae"], differs=UNKNOWN_FILTER),
            ),
            "dns_name": Sample(True, shows=['"dns_name"']),
            "fetch_all": Sample(False, shows=["device_id=1"]),
            "flatten_config_context": Sample(True, options={"config_context": True}),
            "flatten_custom_fields": True,
            "flatten_local_context_data": True,
            "group_by": (
                ["sites", "device_roles", "racks", "rack_role", "is_virtual", "services", "status", "time_zone", "facility"],
                Sample(["region", "location"], shows=['"sites_ams"']),
                Sample(["sitse"], fails=True),
                Sample(["utc_offset"], fails=True, differs="it is refused"),
            ),
            "group_names_raw": Sample(True, options={"group_by": ["sites"]}, shows=['"ams": {']),
            "headers": (Sample({"X-Tenant": "a"}, shows=["x-tenant: a"]), Sample({"Authorization": "Bearer t2"}, hides=["Token t"])),
            "hostname_field": Sample("alias", hosts=["server-alias", "sw1-alias", "vm1-alias", "vm2-alias"]),
            "interfaces": Sample(True, shows=['"ip_addresses"']),
            "key": Sample(CLIENT["key"], options=CLIENT, shows=["client certificate"]),
            "max_uri_length": Sample(80, options={"fetch_all": False}),
            "oob_ip_as_primary_ip": Sample(True, options={"ansible_host_dns_name": True}, shows=['"ansible_host": "10.9.0.1"']),
            "plurals": Sample(False, shows=['"site": "ams"']),
            "prefixes": Sample(True, shows=['"prefix": "10.0.0.0/24"']),
            "query_filters": (
                Sample([{"name": "vm1"}], hosts=["vm1"]),
                Sample([{"rack_id": 1}], hosts=["sw1"]),
                Sample([{"rack_id": 1}, {"site": "ams"}], hosts=["sw1", "vm1", "vm2"], shows=["does not filter virtual machines"]),
                Sample([{"rak_id": 1}], fails=True, shows=["rak_id"], differs=UNKNOWN_FILTER),
            ),
            "racks": False,
            "rename_variables": Sample([{"pattern": "s(.*)", "repl": r"netbox_s\1"}], shows=['"netbox_sites"', '"is_virtual"']),
            "services": False,
            "site_data": True,
            "timeout": Sample(1, options={"token": "t-slow"}, fails=True),
            "token": ("t2", Sample({"type": "bearer", "value": "t2"}, shows=["Bearer t2"])),
            "validate_certs": Sample(False, options=UNTRUSTED),
            "virtual_chassis_name": Sample(True, hosts=["server", "stack", "vm1", "vm2"]),
            "virtual_disks": Sample(True, shows=['"root"'], differs="the original also gives disks to devices with the same ID"),
            "vm_query_filters": Sample([{"name": "vm1"}], hosts=["server", "sw1", "vm1"]),
        },
        refused={"follow_redirects": "none"},
        scenarios={
            "a token with few permissions": Sample(
                options={"token": "t-few"},
                hosts=["server", "sw1", "vm1", "vm2"],
                shows=["may be incomplete"],
                differs="`racks` is still set, from the device",
            ),
            "an invalid token": Sample(options={"token": "wrong"}, fails=True, shows=["check `token`"]),
        },
    )
]
