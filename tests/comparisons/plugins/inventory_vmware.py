"""The three VMware plugins."""

from __future__ import annotations

from typing import Any

from common import SHARED_OPTIONS, cached, constructed
from spec import Plugin, Sample
from vsphere_mock import serve


def plugin(name: str, samples: dict[str, Any], refused: dict[str, Any], no_effect: list[str], scenarios: dict[str, Sample]) -> Plugin:
    return Plugin(
        "inventory",
        name,
        file_name=f"{name.split('.')[-1]}.yml",
        options={"hostname": "vcenter.example.org", "username": "ann", "password": "p"},
        serve=serve,
        libraries=["pyvmomi", "vmware-vapi-common-client", "vmware-vcenter"],
        host_names=["vcenter.example.org", "other.example.org"],
        shared=SHARED_OPTIONS,
        samples={
            **constructed("name"),
            **cached(),
            "hostname": "other.example.org",
            "hostnames": Sample(["name ~ '.eu'"], shows=['"web.eu"']),
            "password": "other",
            "port": Sample(8443, options={"validate_certs": False}),
            "properties": Sample(["name", "config.version"], options={"hostnames": ["name"]}, shows=['"version"']),
            "username": "bob",
            "validate_certs": Sample(False, options={"port": 8443}),
            **samples,
        },
        refused={"proxy_host": "127.0.0.1", **refused},
        no_effect=dict.fromkeys(["proxy_port", *no_effect], "applies only with `proxy_host`"),
        scenarios={
            "an object without a host name causes a warning": Sample(
                options={"hostnames": ["''"]}, hosts=[], shows=["`web` is skipped"], differs="the original fails"
            ),
            **scenarios,
        },
    )


CURRENT = {
    "filter_expressions": Sample(["name != 'db'"], hosts=["db"]),
    "flatten_nested_properties": Sample(True, options={"properties": ["config.version"]}, shows=['"config.version"']),
    "gather_path": Sample(False, hides=['"path"']),
    "gather_tags": Sample(True, shows=['"colour"']),
    "group_by_paths": Sample(True, shows=['"DC_shop": {"hosts": ["web"]}']),
    "group_by_paths_prefix": Sample("in", options={"group_by_paths": True}, shows=['"in_DC_shop"']),
    "rename_reserved_variables": Sample(True, shows=["vmware_inventory_name"]),
    "sanitize_property_names": Sample(True, shows=['"custom_value"']),
    "search_paths": Sample(["/DC/shop"], hosts=["web"]),
}
MACHINES = {
    "gather_compute_objects": Sample(True, shows=['"standalone"']),
    "flatten_nested_properties": Sample(True, options={"properties": ["config.version", "guest.ipAddress"]}, shows=['"config.version"']),
    "properties": (
        Sample([], hides=['"uuid"'], differs="`guest.ipAddress` is always fetched"),
        Sample(["guest.ipAddress"], hides=['"uuid"']),
    ),
    "set_ansible_host": Sample(False, hides=["ansible_host"]),
}
HOSTS = {"hostnames": Sample(["name ~ '.eu'"], hosts=["db.eu", "web.eu"])}
EARLIER = {
    "enable_backward_compatibility": Sample(False, hides=['"config.name"']),
    "filters": (Sample(["name == 'db'"], hosts=["db_1"]), Sample(["name != 'db'"], hosts=["web_1"])),
    "with_nested_properties": Sample(False, hides=['"config": {']),
    "with_sanitized_property_name": Sample(True, options={"groups": {"raw": "config.guestId is defined"}}, shows=["guest_id", '"raw"']),
    "with_tags": Sample(True, shows=['"categories": ["colour"]']),
}
ONLY_IN_ORIGINAL = {"resources": [{"datacenter": ["DC"]}], "subproperties": [{"property": "a", "subelements": ["b"]}], "with_path": True}
MACHINE_SCENARIOS = {
    "a machine in a vApp has a path": Sample(options={"group_by_paths": True}, shows=['"DC_vm_app": {"hosts": ["db"]}']),
    "flattening keeps empty dictionaries": Sample(options={"flatten_nested_properties": True}, shows=['"customValue": {}']),
}
HOST_SCENARIOS = {"the last management interface is used": Sample(shows=['"ansible_host": "192.0.2.11"'])}
EARLIER_SCENARIOS = {
    "attribute names are sanitised": Sample(options={"with_sanitized_property_name": True}, shows=['"cost_owner"']),
    "empty `properties` fetch the name": Sample(options={"properties": [], "hostnames": ["name"]}, hosts=["db", "web"]),
}

PLUGINS = [
    plugin("vmware.vmware.vms", {**CURRENT, **MACHINES}, {}, ["proxy_protocol"], MACHINE_SCENARIOS),
    plugin("vmware.vmware.esxi_hosts", {**CURRENT, **HOSTS}, {}, ["proxy_protocol"], HOST_SCENARIOS),
    plugin("community.vmware.vmware_vm_inventory", EARLIER, ONLY_IN_ORIGINAL, [], EARLIER_SCENARIOS),
]
