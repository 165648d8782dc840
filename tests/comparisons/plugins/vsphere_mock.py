"""vCenter's SOAP API and its tagging service, for `engine` and for VMware's Python libraries."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from typing import Any

from spec import Request, Response


@dataclass
class Typed:
    """A SOAP value with an explicit type. `content` is a string or a dictionary of child elements."""

    kind: str
    content: Any


@dataclass
class Reference:
    kind: str
    identifier: str


def xml(name: str, value: Any) -> str:
    if isinstance(value, list):
        return "".join(xml(name, item) for item in value)
    if isinstance(value, Reference):
        return f'<{name} type="{value.kind}" xsi:type="ManagedObjectReference">{value.identifier}</{name}>'
    attribute, content = (f' xsi:type="{value.kind}"', value.content) if isinstance(value, Typed) else ("", value)
    text = "".join(xml(*child) for child in content.items()) if isinstance(content, dict) else content
    return f"<{name}{attribute}>{text}</{name}>"


def custom_values(name: str) -> Typed:
    values = [Typed("CustomFieldStringValue", {"key": 7, "value": "ann"})] if name == "web" else []
    return Typed("ArrayOfCustomFieldValue", {"CustomFieldValue": values})


def virtual_machine(name: str, state: str, **container: Reference) -> dict[str, Any]:
    host = Reference("HostSystem", "esx")
    return {
        "name": name,
        "config.name": name,
        "config.uuid": "1",
        "config.guestId": "debian12",
        "config.version": "vmx-21",
        "config.template": Typed("xsd:boolean", "false"),
        "config.hardware.numCPU": Typed("xsd:int", "2"),
        "customValue": custom_values(name),
        "runtime.connectionState": Typed("VirtualMachineConnectionState", state),
        "summary": Typed("VirtualMachineSummary", {"runtime": {"host": host}}),
        "summary.runtime.host": host,
        "summary.runtime.powerState": Typed("VirtualMachinePowerState", "poweredOn"),
        **({"guest.ipAddress": "192.0.2.1"} if state == "connected" else {}),
        **container,
    }


#: Two of three interfaces are enabled for management.
NET_CONFIG = {
    "nicType": "management",
    "multiSelectAllowed": "true",
    "candidateVnic": [
        {"device": f"vmk{index}", "key": f"key-{index}", "portgroup": "p", "spec": {"ip": {"dhcp": "false", "ipAddress": f"192.0.2.1{index}"}}}
        for index in range(3)
    ],
    "selectedVnic": ["key-0", "key-1"],
}


def esxi_host(name: str, state: str, parent: Reference) -> dict[str, Any]:
    return {
        "name": name,
        "config.version": "8",
        "config.virtualNicManagerInfo.netConfig": Typed("ArrayOfVirtualNicManagerNetConfig", {"VirtualNicManagerNetConfig": NET_CONFIG}),
        "configManager": Typed("HostConfigManager", {"virtualNicManager": Reference("HostVirtualNicManager", name)}),
        "customValue": custom_values(name),
        "parent": parent,
        "summary.runtime.connectionState": Typed("HostSystemConnectionState", state),
        "summary.runtime.powerState": Typed("HostSystemPowerState", "poweredOn"),
    }


ROOT, DATACENTER, SHOP = Reference("Folder", "root"), Reference("Datacenter", "dc"), Reference("Folder", "shop")
#: The objects' properties, by type and ID.
OBJECTS: dict[str, dict[str, dict[str, Any]]] = {
    "VirtualMachine": {
        "web": virtual_machine("web", "connected", parent=SHOP),
        "db": virtual_machine("db", "connected", parentVApp=Reference("VirtualApp", "app")),
        "lost": virtual_machine("lost", "orphaned", parent=DATACENTER),
    },
    "HostSystem": {
        "web": esxi_host("web", "connected", SHOP),
        "db": esxi_host("db", "connected", DATACENTER),
        "esx": esxi_host("esx", "disconnected", Reference("ComputeResource", "alone")),
    },
    "VirtualApp": {"app": {"name": "app", "parent": Reference("ResourcePool", "pool"), "parentFolder": Reference("Folder", "vm")}},
    "ComputeResource": {"alone": {"name": "standalone", "parent": DATACENTER}},
    "Folder": {"root": {"name": "Datacenters"}, **{name: {"name": name, "parent": DATACENTER} for name in ("shop", "vm")}},
    "Datacenter": {"dc": {"name": "DC", "parent": ROOT}},
    "CustomFieldsManager": {"cf": {"field": Typed("ArrayOfCustomFieldDef", {"CustomFieldDef": {"key": 7, "name": "Cost-owner"}})}},
}
SERVICES = {
    "rootFolder": ROOT,
    "propertyCollector": Reference("PropertyCollector", "pc"),
    "viewManager": Reference("ViewManager", "vm"),
    "sessionManager": Reference("SessionManager", "sm"),
    "customFieldsManager": Reference("CustomFieldsManager", "cf"),
    "searchIndex": Reference("SearchIndex", "si"),
}
TAG = {"id": "t", "name": "blue", "category_id": "c", "description": "", "used_by": []}
CATEGORY = {"id": "c", "name": "colour", "description": "", "cardinality": "SINGLE", "associable_types": [], "used_by": []}


def element(body: str, name: str) -> str:
    return "".join(re.findall(f"<{name}\\b[^>]*>([^<]*)<", body)[:1])


def with_type(value: Any) -> Any:
    return Typed("xsd:string", value) if isinstance(value, str) else value


def retrieve(body: str) -> list[Any]:
    """Returns the requested properties of one object, or of the objects in a container view."""
    kind, target = element(body, "type"), element(body, "obj")
    container = target.partition("-in-")[2]
    objects = []
    for identifier, properties in OBJECTS[kind].items():
        parent = properties.get("parent") or properties.get("parentVApp")
        if identifier == target or parent and container in ("root", parent.identifier):
            paths = sorted(set(re.findall("<pathSet>([^<]*)", body)) & set(properties))
            values = [{"name": path, "val": with_type(properties[path])} for path in paths]
            objects.append({"obj": Reference(kind, identifier), "propSet": values})
    return objects


def soap_result(method: str, body: str) -> Any:
    if method == "CreateContainerView":
        return Reference("ContainerView", f"{element(body, 'type')}-in-{element(body, 'container')}")
    if method == "FindByInventoryPath":
        return SHOP if element(body, "inventoryPath").strip("/") == "DC/shop" else []
    if method == "RetrieveProperties":
        return retrieve(body)
    if method == "RetrievePropertiesEx":
        return {"objects": retrieve(body)}
    if method == "Fetch":
        # pyVmomi reads a single property with this undocumented method.
        kind = re.findall(r'<_this[^>]* type="(\w+)"', body)[0]
        if kind == "ServiceInstance":
            return Typed("ServiceContent", SERVICES)
        return with_type(OBJECTS[kind][element(body, "_this")].get(element(body, "prop"), []))
    return {"RetrieveServiceContent": SERVICES, "Login": {"key": "S"}, "QueryNetConfig": NET_CONFIG}.get(method, [])


def rest_result(request: Request) -> Any:
    if request.path.endswith("/tag-association"):
        return [{"object_id": one, "tag_ids": ["t"]} for one in json.loads(request.body)["object_ids"]]
    if "/tagging/" in request.path:
        return TAG if "/tag/" in request.path else CATEGORY
    return "session"


def json_rpc_result(call: dict[str, Any]) -> Any:
    """Serves the same tags over JSON-RPC, which the Automation SDK uses."""
    service, operation = call["serviceId"], call["operationId"]
    if operation == "list_attached_tags_on_objects":
        objects = call["input"]["STRUCTURE"]["operation-input"]["object_ids"]
        return [{"STRUCTURE": {f"{service}.object_to_tags": {"object_id": one, "tag_ids": ["t"]}}} for one in objects]
    if operation == "get":
        return {"STRUCTURE": {f"{service}_model": TAG if service.endswith(".tag") else CATEGORY}}
    return {"create": {"SECRET": "session"}, "delete": None, "list": ["t"], "list_attached_tags": ["t"]}[operation]


def serve(request: Request) -> Any:
    if request.path.startswith("/rest/"):
        return {"value": rest_result(request)}
    if request.path == "/api":
        call = json.loads(request.body)
        return {"jsonrpc": "2.0", "id": call["id"], "result": {"output": json_rpc_result(call["params"])}}
    if request.path.endswith("/vimServiceVersions.xml"):
        return f'<namespaces version="1.0">{xml("namespace", {"name": "urn:vim25", "version": "8.0.3.0"})}</namespaces>'
    method = re.findall(r"Body><(\w+)", request.body)[0]
    result = xml("returnval", soap_result(method, request.body))
    schema = "http://www.w3.org/2001/XMLSchema"
    namespaces = f'xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsd="{schema}" xmlns:xsi="{schema}-instance"'
    envelope = f'<s:Envelope {namespaces}><s:Body><{method}Response xmlns="urn:vim25">{result}</{method}Response></s:Body></s:Envelope>'
    return Response(envelope, headers={"Set-Cookie": 'vmware_soap_session="S"'})
