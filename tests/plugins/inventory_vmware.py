"""vCenter's SOAP API and its tagging service."""

from __future__ import annotations

import json
import re
from typing import Any

from common import SHARED_OPTIONS, cached, constructed
from spec import Plugin, Request, Response, Sample


def virtual_machine(name: str, folder: str, state: str) -> dict[str, str]:
    properties = {"name": name, "config.name": name, "config.uuid": "1", "config.guestId": "debian12", "config.version": "vmx-21"}
    return {**properties, "guest.ipAddress": "192.0.2.1", "runtime.connectionState": state, "summary.runtime.host": "HostSystem:esx", "parent": folder}


def esxi_host(name: str, folder: str, state: str) -> dict[str, str]:
    return {"name": name, "summary.runtime.connectionState": state, "summary.runtime.powerState": "poweredOn", "config.version": "8", "parent": folder}


#: The objects' properties, by type and ID. A value `Type:id` is a reference.
OBJECTS = {
    "VirtualMachine": {
        "web": virtual_machine("web", "Folder:shop", "connected"),
        "db": virtual_machine("db", "Datacenter:dc", "connected"),
        "lost": virtual_machine("lost", "Datacenter:dc", "orphaned"),
    },
    "HostSystem": {
        "web": esxi_host("web", "Folder:shop", "connected"),
        "db": esxi_host("db", "Datacenter:dc", "connected"),
        "esx": esxi_host("esx", "ComputeResource:alone", "disconnected"),
    },
    "ComputeResource": {"alone": {"name": "standalone", "parent": "Datacenter:dc"}},
    "Folder": {"shop": {"name": "shop", "parent": "Datacenter:dc"}},
    "Datacenter": {"dc": {"name": "DC", "parent": "Folder:root"}},
}
SERVICES = {"rootFolder": "root", "propertyCollector": "pc", "viewManager": "vm", "sessionManager": "sm", "searchIndex": "si"}


def element(body: str, name: str) -> str:
    return "".join(re.findall(f"<{name}\\b[^>]*>([^<]*)<", body)[:1])


def retrieve(body: str) -> str:
    kind, container = element(body, "obj").split("-in-")
    objects = ""
    for identifier, properties in OBJECTS[kind].items():
        if container != "root" and not properties["parent"].endswith(f":{container}"):
            continue
        objects += f'<objects><obj type="{kind}">{identifier}</obj>'
        for path in sorted(set(re.findall("<pathSet>([^<]*)", body)) & set(properties)):
            target, _, value = properties[path].rpartition(":")
            attributes = f'type="{target}" xsi:type="ManagedObjectReference"' if target else 'xsi:type="xsd:string"'
            objects += f"<propSet><name>{path}</name><val {attributes}>{value}</val></propSet>"
        objects += "</objects>"
    return f"<returnval>{objects}</returnval>"


def tagging(request: Request) -> Any:
    if request.path.endswith("/tag-association"):
        return [{"object_id": one, "tag_ids": ["t"]} for one in json.loads(request.body)["object_ids"]]
    if "/tagging/" in request.path:
        return {"id": "t", "name": "blue", "category_id": "c"} if "/tag/" in request.path else {"id": "c", "name": "colour"}
    return "session"


def serve(request: Request) -> Any:
    if request.path.startswith("/rest/"):
        return {"value": tagging(request)}
    body = request.body
    method = re.findall(r"Body><(\w+)", body)[0]
    result = ""
    if method == "RetrieveServiceContent":
        result = "<returnval>" + "".join(f'<{name} type="Folder">{value}</{name}>' for name, value in SERVICES.items()) + "</returnval>"
    elif method == "CreateContainerView":
        result = f'<returnval type="ContainerView">{element(body, "type")}-in-{element(body, "container")}</returnval>'
    elif method == "FindByInventoryPath" and element(body, "inventoryPath").strip("/") == "DC/shop":
        result = '<returnval type="Folder">shop</returnval>'
    elif method == "RetrievePropertiesEx":
        result = retrieve(body)
    namespaces = 'xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"'
    envelope = f'<s:Envelope {namespaces}><s:Body><{method}Response xmlns="urn:vim25">{result}</{method}Response></s:Body></s:Envelope>'
    return Response(envelope, headers={"Set-Cookie": 'vmware_soap_session="S"'})


def plugin(name: str, samples: dict[str, Any], refused: dict[str, Any], no_effect: list[str]) -> Plugin:
    return Plugin(
        "inventory",
        name,
        file_name=f"{name.split('.')[-1]}.yml",
        options={"hostname": "vcenter.example.org", "username": "ann", "password": "p"},
        serve=serve,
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
    "properties": Sample([], hides=['"uuid"']),
    "set_ansible_host": Sample(False, hides=["ansible_host"]),
}
EARLIER = {
    "enable_backward_compatibility": Sample(False, hides=['"config.name"']),
    "filters": (Sample(["name == 'db'"], hosts=["db_1"]), Sample(["name != 'db'"], hosts=["web_1"])),
    "with_nested_properties": Sample(False, hides=['"config": {']),
    "with_sanitized_property_name": Sample(True, options={"groups": {"raw": "config.guestId is defined"}}, shows=["guest_id", '"raw"']),
    "with_tags": Sample(True, shows=['"categories": ["colour"]']),
}
ONLY_IN_ORIGINAL = {"resources": [{"datacenter": ["DC"]}], "subproperties": [{"property": "a", "subelements": ["b"]}], "with_path": True}

PLUGINS = [
    plugin("vmware.vmware.vms", {**CURRENT, **MACHINES}, {}, ["proxy_protocol"]),
    plugin("vmware.vmware.esxi_hosts", {**CURRENT, "hostnames": Sample(["name ~ '.eu'"], hosts=["db.eu", "web.eu"])}, {}, ["proxy_protocol"]),
    plugin("community.vmware.vmware_vm_inventory", EARLIER, ONLY_IN_ORIGINAL, []),
]
