"""Proxmox and libvirt."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from common import SHARED_OPTIONS, cached, constructed
from spec import HOME, OTHER_URL, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample

PROXMOX_DATA: dict[str, Any] = {
    "/nodes": [{"node": "pve", "type": "node", "status": "online"}],
    "/nodes/pve/network": [
        {"iface": "vmbr9", "active": 1, "address": "10.99.0.1"},
        {"iface": "vmbr0", "active": 1, "address": "192.0.2.10", "gateway": "192.0.2.1"},
        {"iface": "bond0", "active": 1, "address": "10.98.0.1"},
    ],
    "/nodes/pve/qemu": [{"vmid": 100, "name": "web", "status": "running", "tags": "a;b"}],
    "/nodes/pve/qemu/100/config": {"tags": "a;b", "scsi0": "local:disk,size=8G", "net0": "virtio=AA,bridge=vmbr0"},
    "/nodes/pve/qemu/100/status/current": {"status": "running", "qmpstatus": "paused"},
    "/nodes/pve/qemu/100/snapshot": [{"name": "before"}, {"name": "current"}],
    "/nodes/pve/lxc": [{"vmid": 200, "name": "db", "status": "stopped"}],
    "/nodes/pve/lxc/200/config": {"lxc": [["lxc.apparmor.profile", "unconfined"]]},
    "/nodes/pve/lxc/200/status/current": {"status": "stopped"},
    "/nodes/pve/lxc/200/snapshot": [],
    "/pools": [{"poolid": "Shop"}],
    "/pools/Shop": {"members": [{"vmid": 100, "name": "web"}]},
}


def proxmox(request: Request) -> Any:
    path = request.path[len("/api2/json") :]
    if path == "/access/ticket":
        return {"data": {"ticket": "T"}}
    if not request.headers["Authorization"] and request.headers["Cookie"] != "PVEAuthCookie=T":
        return Response({"data": None}, 401)
    return {"data": PROXMOX_DATA[path]}


PROXMOX = Plugin(
    "inventory",
    "community.proxmox.proxmox",
    file_name="proxmox.yml",
    options={"url": URL, "user": "ann@pve", "token_id": "i", "token_secret": "s"},
    serve=proxmox,
    shared=SHARED_OPTIONS,
    samples={
        **constructed("proxmox_name"),
        **cached(),
        "exclude_nodes": Sample(True, hosts=["db", "web"]),
        "facts_prefix": ("pve-", Sample("", shows=['"vmid": 100'])),
        "filters": (
            Sample(["proxmox_status == 'running'"], hosts=["pve", "web"]),
            Sample(["'c' in proxmox_tags"], hosts=["db", "pve"], shows=["does not exclude"]),
        ),
        "group_prefix": (Sample("PVE_", shows=['"PVE_nodes"']), Sample("", shows=['"all_qemu"'])),
        "password": Sample("p", shows=["password=p"]),
        "qemu_extended_statuses": (Sample(True, options={"want_facts": True}, shows=['"proxmox_all_paused": {']), Sample(True, fails=True)),
        "token_id": "other",
        "token_secret": "other",
        "url": OTHER_URL,
        "user": "bob@pve",
        "validate_certs": Sample(False, options={"url": UNTRUSTED_URL}),
        "want_facts": Sample(True, shows=['"apparmor.profile": "unconfined"']),
        "want_post_filter_facts": Sample(True, options={"filters": ["proxmox_vmid == 100"]}, hides=["/200/"]),
        "want_proxmox_nodes_ansible_host": Sample(True, shows=['"ansible_host": "192.0.2.10"']),
    },
    scenarios={
        "the file's groups contain no nodes": Sample(options={"groups": {"guests": "true"}}, shows=['"guests": {"hosts": ["db", "web"]}']),
    },
)

VIRSH = """#!/bin/sh
case $4 in
  list) printf 'uuid-web\\nuuid-db\\n' ;;
  dominfo) printf 'Name: %s\\nState: running\\n' "${5#uuid-}" ;;
  dumpxml) echo "<domain type='kvm' id='1'></domain>" ;;
  domifaddr) [ "$7" != agent ] || echo 'eth0 52:54:00:00:00:01 ipv4 192.0.2.1/24' ;;
esac
"""

LIBVIRT = Plugin(
    "inventory",
    "community.libvirt.libvirt",
    options={"uri": "test:///default"},
    files={"bin/virsh": VIRSH},
    shared=SHARED_OPTIONS,
    samples={
        **constructed("info.state"),
        "alternate_id_groups": Sample(False, hides=['"uuid-web"']),
        "filter": Sample("^w", hosts=["web"]),
        "inventory_hostname": Sample("uuid", hosts=["uuid-db", "uuid-web"]),
        "uri": Sample("test:///other", shows=['"ansible_libvirt_uri": "test:///other"']),
    },
    scenarios={"guests are reached over SSH": Sample(shows=['"addr": "192.0.2.1"'], hides=["ansible_connection"])},
)

#: The test driver reports the clock as CPU time, which would make all runs differ.
REAL_VIRSH = """#!/bin/bash
set -o pipefail
/usr/bin/virsh "$@" | sed '/^CPU time:/d'
"""
UUIDS = {name: f"abcdef00-0000-4000-8000-00000000000{index}" for index, name in enumerate(["web", "db", "paused"])}


def driver_state(**states: int) -> str:
    """Returns a file for libvirt's test driver, with domains in these `virDomainState` states."""
    domains = [
        f"""<domain type="test" xmlns:test="http://libvirt.org/schemas/domain/test/1.0">
          <name>{name}</name><uuid>{UUIDS[name]}</uuid><memory>8192</memory><vcpu>2</vcpu><os><type>hvm</type></os>
          <devices><interface type="ethernet"><mac address="52:54:00:00:00:0{state}"/></interface></devices>
          <test:runstate>{state}</test:runstate>
        </domain>"""
        for name, state in states.items()
    ]
    return f"<node>{''.join(domains)}</node>"


def comparable_domains(inventory: Any) -> Any:
    for variables in inventory["_meta"]["hostvars"].values():
        # The original sets the URI only for QEMU and LXC.
        variables.pop("ansible_libvirt_uri", None)
        del variables["info"]["cpuTime_ns"]
        for name in ("guest_info", "interface_addresses"):
            variables[name].pop("error", None)
    return inventory


LIBVIRT.for_comparison = replace(
    LIBVIRT,
    options={"uri": f"test://{HOME}/node.xml"},
    files={"node.xml": driver_state(web=1, db=5, paused=3), "bin/virsh": REAL_VIRSH},
    libraries=["libvirt-python"],
    debian_packages=["gcc", "libvirt-clients", "libvirt-dev", "pkg-config"],
    comparable=comparable_domains,
    samples={
        **LIBVIRT.samples,
        "alternate_id_groups": Sample(False, hides=[f'"{UUIDS["web"]}"']),
        "filter": (Sample("^w", hosts=["web"]), Sample("1$", options={"inventory_hostname": "uuid"}, hosts=[UUIDS["db"]])),
        "inventory_hostname": Sample("uuid", hosts=list(UUIDS.values())),
        "uri": Sample("test:///default", hosts=["test"]),
    },
    scenarios={},
)

PLUGINS = [PROXMOX, LIBVIRT]
