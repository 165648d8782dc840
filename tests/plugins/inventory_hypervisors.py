"""Proxmox and libvirt."""

from __future__ import annotations

from typing import Any

from common import SHARED_OPTIONS, cached, constructed
from spec import OTHER_URL, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample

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

PLUGINS = [PROXMOX, LIBVIRT]
