"""Generates short sequences of tasks that share a resource. `guarantees.py` runs them."""

from __future__ import annotations

import random
from dataclasses import dataclass, replace
from typing import Any, Dict

Task = Dict[str, Any]

# Each script runs in its host's directory, and logs its name there.
SCRIPTS = {
    "build": "cat version >out; touch build.tmp",
    "migrate": "true",
    "reset": "mkdir -p app; echo stock >app/conf",
    "flaky": '[ "${PWD##*/}" = a ]',
    "init": "touch initialised",
    "restart": "true",
    "upgrade": "echo upgraded >conf",
    "toggle": "if grep -q upgraded conf; then echo stock >conf; else echo upgraded >conf; fi",
    "compile": "mkdir -p ../../dist; cat version >../../dist/app.js",
    "add_visitor": "id visitor || useradd -N visitor",
}
# Its name is also that of a built-in kind of resource.
LIBRARY_MODULE = """#!/bin/sh
. "$1"
mkdir -p "$home/app"; echo default >"$home/app/conf"
echo '{"changed": true}'
"""


@dataclass(frozen=True)
class Family:
    """Steps that share resources. The scripts run in a host's directory."""

    steps: dict[str, list[Task]]
    drifts: list[str]
    reset: str = ""
    observe: str = ""
    needs_root: bool = False


def script(name: str, **keywords: Any) -> Task:
    return {"command": {"cmd": f"sh ../../{name}", "chdir": "{{ d }}"}, **keywords}


def path(name: str) -> str:
    return "{{ d }}/" + name


def write(name: str, content: str, **keywords: Any) -> Task:
    return {"copy": {"dest": path(name), "content": content + "\n", "mode": "0644"}, **keywords}


def remove(name: str) -> Task:
    return {"file": {"path": path(name), "state": "absent"}}


def shell(line: str, **arguments: str) -> Task:
    return {"shell": {"cmd": line, "chdir": "{{ d }}", **arguments}}


def as_visitor(task: Task) -> Task:
    return {**task, "become": True, "become_user": "visitor"}


def allow(port: int) -> Task:
    return {"iptables": {"chain": "OUTPUT", "protocol": "tcp", "destination_port": str(port), "jump": "ACCEPT"}}


def ask(**keywords: Any) -> Task:
    arguments = {"url": "{{ server }}/{{ inventory_hostname }}/release", "return_content": True, "use_proxy": False}
    return {"uri": arguments, "register": "page", **keywords}


def query(line: str, **keywords: Any) -> Task:
    return {**shell(line), "register": "answer", "changed_when": False, **keywords}


DIRECTORY: Task = {"file": {"path": path("app"), "state": "directory", "mode": "0755"}}
PROBE = script("flaky", register="probe", ignore_errors=True)
STAT: Task = {"stat": {"path": path("conf")}, "register": "conf"}
KEEP = write("conf", "ours", register="kept")
CONFIGURE = [DIRECTORY, write("app/conf", "ours")]
QUERY = query("cat conf")
IS_UPGRADED = "'upgraded' in answer.stdout"
# The tasks of `included.yaml`.
INCLUDED = [write("marker", "set", register="marker"), script("migrate", when="marker.changed")]
SHOP_UNIT: Task = {"copy": {"dest": "/etc/systemd/system/shop.service", "content": "[Service]\nExecStart=/bin/sleep infinity\n"}}

FAMILIES = {
    "files": Family(
        steps={
            "directory": [DIRECTORY],
            "configure": CONFIGURE,
            "edit": [{"lineinfile": {"path": path("app/conf"), "line": "extra", "create": True, "mode": "0644"}}],
            "link": [{"file": {"path": path("current"), "src": path("app"), "state": "link", "force": True}}],
            "restrict": [{"file": {"path": path("app"), "state": "directory", "mode": "o-rwx", "recurse": True}}],
            "remove_file": [remove("app/conf")],
            "remove_directory": [remove("app")],
            "write_if_present": [
                {"stat": {"path": path("app/conf")}, "register": "conf"},
                write("seen", "yes", when="conf.stat.exists"),
            ],
            "reset": [script("reset")],
            "library": [{"database": {"home": "{{ d }}"}}],
        },
        drifts=["rm -rf app", "mkdir -p app; echo edited >app/conf", "mkdir -p app; chmod 777 app; touch app/stray"],
    ),
    "commands": Family(
        steps={
            "build": [script("build")],
            "quiet_build": [script("build", changed_when=False)],
            "migrate": [script("migrate", register="migration", changed_when="'applied' in migration.stdout")],
            "flaky": [script("flaky")],
            "init": [{"command": {"cmd": "sh ../../init", "chdir": "{{ d }}", "creates": "initialised"}}],
            "install": [{"copy": {"src": path("out"), "dest": path("live"), "remote_src": True, "mode": "0755"}}],
            "clean": [remove("build.tmp")],
            "clean_found": [
                {"find": {"paths": "{{ d }}", "patterns": "*.tmp"}, "register": "found"},
                {"file": {"path": "{{ item.path }}", "state": "absent"}, "loop": "{{ found.files }}"},
            ],
            "record": [
                {"command": "cat {{ d }}/out", "register": "built", "changed_when": False},
                write("built", "{{ built.stdout | default('') }}"),
            ],
        },
        drifts=["echo 2 >version", "rm -f live initialised", "touch build.tmp"],
        reset="echo 1 >version; echo 0 >out",
    ),
    # A plan knows which paths these programs write.
    "utilities": Family(
        steps={
            "configure": [write("conf", "ours")],
            "move": [shell("mv conf conf.old", removes="conf")],
            "copy": [shell("cp stock conf")],
            "delete": [shell("rm -f conf")],
            "substitute": [shell("sed -i s/stock/patched/ conf")],
            "protect": [shell("chmod 600 conf")],
            "create_once": [shell("echo create_once >>log; echo first >conf", creates="conf")],
            "edit": [{"lineinfile": {"path": path("conf"), "line": "extra", "create": True, "mode": "0644"}}],
            "seed": [{"copy": {"dest": path("conf"), "content": "seed\n", "force": False}}],
            "back_up": [{"copy": {"src": path("conf"), "dest": path("conf.old"), "remote_src": True, "mode": "0644"}}],
            "read": [{"slurp": {"src": path("conf")}, "register": "text"}, write("seen", "{{ text.content }}")],
            "record_checksum": [STAT, write("sum", "{{ conf.stat.checksum | default('') }}")],
            "init_if_missing": [STAT, script("init", when="not conf.stat.exists")],
            "remove_if_missing": [STAT, {**remove("conf.old"), "when": "not conf.stat.exists"}],
            "remove_backup": [remove("conf.old")],
            "upgrade": [script("upgrade")],
        },
        drifts=["rm -f conf", "echo edited >conf", "touch conf.old"],
        reset="echo stock | tee stock >conf",
    ),
    "control": Family(
        steps={
            "configure": CONFIGURE,
            "repair_if_failed": [PROBE, script("reset", when="probe is failed")],
            "remove_if_failed": [PROBE, {**remove("app"), "when": "probe.rc != 0"}],
            "fail_if_failed": [PROBE, {"fail": {}, "when": "probe is failed"}],
            "end_if_failed": [PROBE, {"meta": "end_host", "when": "probe is failed"}, script("migrate")],
            "always": [{"block": [script("flaky")], "always": [remove("app/conf")]}, script("migrate")],
            "fatal": [script("flaky", any_errors_fatal=True)],
            "flush": [write("app.conf", "ours", notify="Restart"), {"meta": "flush_handlers"}, script("migrate")],
            "follow_change": [DIRECTORY, write("app/conf", "ours", register="conf"), script("init", when="conf.changed")],
            "remember": [PROBE, {"set_fact": {"duty": "spare"}, "when": "probe is failed"}, write("duty", "{{ duty | default('main') }}")],
            "once": [script("init", run_once=True)],
        },
        drifts=["rm -rf app", "rm -f duty app.conf"],
    ),
    # A result reaches a condition in every way that it can.
    "results": Family(
        steps={
            "upgrade": [script("upgrade")],
            "direct": [KEEP, script("restart", when="kept.changed")],
            "alias": [KEEP, script("restart", when="is_stale", vars={"is_stale": "{{ kept.changed }}"})],
            "fact": [
                KEEP,
                {"set_fact": {"must_restart": "{{ is_stale }}"}, "vars": {"is_stale": "{{ kept.changed }}"}},
                script("restart", when="must_restart"),
            ],
            "peer": [KEEP, script("restart", when="hostvars['a'].kept.changed")],
            "once": [{**KEEP, "run_once": True}, script("restart", when="kept.changed")],
            "environment": [
                {"command": "id -u", "register": "account", "changed_when": False},
                script("migrate", environment={"ACCOUNT": "{{ account.stdout | default('') }}"}),
            ],
            "guarded": [{"command": {"cmd": "sh ../../init", "chdir": "{{ d }}", "creates": "initialised"}}],
            "unguard": [remove("initialised")],
        },
        drifts=["echo edited >conf", "rm -f initialised"],
    ),
    # The plan runs the queries, and the scripts change their answers during the apply.
    "queries": Family(
        steps={
            "upgrade": [script("upgrade")],
            "toggle": [script("toggle")],
            "configure": [write("conf", "upgraded by us")],
            "raw_toggle": [{"raw": "cd {{ d }} && sh ../../toggle"}],
            "run_if": [QUERY, script("init", when=IS_UPGRADED)],
            "run_unless": [QUERY, script("restart", when=f"not {IS_UPGRADED}")],
            "write_if": [QUERY, write("seen", "{{ answer.stdout }}", when=IS_UPGRADED)],
            "remove_if": [QUERY, {**remove("conf.old"), "when": IS_UPGRADED}],
            "record": [QUERY, write("seen", "{{ answer.stdout }}")],
            "if_failed": [query("grep -q upgraded conf", ignore_errors=True), script("init", when="answer is failed")],
            "fact": [QUERY, {"set_fact": {"is_new": "{{ " + IS_UPGRADED + " }}"}}, script("migrate", when="is_new")],
            "conditional_fact": [QUERY, {"set_fact": {"duty": "spare"}, "when": IS_UPGRADED}, write("duty", "{{ duty | default('main') }}")],
            "follow": [QUERY, write("flag", "set", when=IS_UPGRADED, register="flag"), script("restart", when="flag.changed")],
            "each": [query("grep upgraded conf || true"), write("{{ item[:8] }}", "found", loop="{{ answer.stdout_lines }}")],
            "include": [QUERY, {"include_tasks": "included.yaml", "when": IS_UPGRADED}, script("build")],
            "raw_query": [{"raw": "cat {{ d }}/conf", "register": "answer", "changed_when": False}, script("init", when=IS_UPGRADED)],
            "require": [query("grep -q upgraded conf")],
        },
        drifts=["echo edited >conf", "echo upgraded >conf", "touch conf.old; rm -f seen flag marker"],
        reset="echo stock | tee conf.old version >conf",
    ),
    "controller": Family(
        steps={
            "compile": [script("compile", run_once=True)],
            "send": [{"copy": {"src": "dist/app.js", "dest": path("app.js"), "mode": "0644"}}],
            "send_all": [{"copy": {"src": "{{ item }}", "dest": path(""), "mode": "0644"}, "with_fileglob": "dist/*.js"}],
            "read": [write("seen", "{{ lookup('file', 'dist/app.js') }}")],
            "migrate": [script("migrate")],
        },
        drifts=["echo 2 >version", "rm -f app.js seen"],
        reset="echo 1 >version; mkdir -p ../../dist; echo 0 >../../dist/app.js",
    ),
    "http": Family(
        steps={
            "deploy": [write("release", "2")],
            "check": [ask(failed_when="'2' not in page.content | default('')")],
            "wait": [ask(until="'2' in page.content | default('2')", retries=1, delay=0)],
            "assert": [ask(), {"assert": {"that": "'2' in page.content | default('2')"}}],
            "record": [ask(), write("serving", "{{ page.content | default('') }}")],
            "migrate": [script("migrate")],
        },
        drifts=["echo 1 >release", "rm -f serving"],
        reset="echo 1 >release",
    ),
    "accounts": Family(
        steps={
            "join": [{"user": {"name": "visitor", "group": "users", "groups": "staff", "append": True, "create_home": False}}],
            "add_by_command": [script("add_visitor")],
            "share": [{"file": {"path": path("app"), "state": "directory", "group": "staff", "mode": "0775"}}],
            "give": [{"file": {"path": path("app"), "state": "directory", "owner": "visitor", "mode": "0700", "recurse": True}}],
            "use": [as_visitor(write("app/page", "hello"))],
            "remove": [{"user": {"name": "visitor", "state": "absent", "force": True}}],
        },
        drifts=["usermod -G '' visitor", "chown root app", "userdel -f visitor"],
        reset="userdel -f visitor; useradd -N -u 2000 visitor; mkdir -m 700 app",
        observe="id -nG visitor",
        needs_root=True,
    ),
    "services": Family(
        steps={
            "define": [SHOP_UNIT, {"systemd": {"daemon_reload": True}}],
            "start": [{"systemd": {"name": "shop", "state": "started"}}],
            "stop": [{"systemd": {"name": "shop", "state": "stopped"}, "failed_when": False}],
            "stop_by_command": [{"command": "systemctl stop shop"}],
            "remove": [{"systemd_unit": {"name": "shop", "state": "absent"}}],
            "migrate": [script("migrate")],
        },
        drifts=["systemctl stop shop", "systemctl start shop"],
        reset="systemctl stop shop; rm -f /etc/systemd/system/shop.service; systemctl daemon-reload",
        observe="systemctl is-active shop; cat /etc/systemd/system/shop.service",
        needs_root=True,
    ),
    "firewall": Family(
        steps={
            "flush": [{"iptables": {"chain": "OUTPUT", "flush": True}}],
            "flush_by_command": [{"command": "iptables -F OUTPUT"}],
            "allow_web": [allow(80)],
            "allow_mail": [allow(25)],
            "revoke_web": [{"iptables": {**allow(80)["iptables"], "state": "absent"}}],
        },
        drifts=["iptables -F OUTPUT", "iptables -A OUTPUT -p tcp --dport 23 -j ACCEPT"],
        reset="iptables -F OUTPUT",
        observe="iptables -S OUTPUT",
        needs_root=True,
    ),
    "mounts": Family(
        steps={
            "mount": [{"mount": {"path": path("app"), "src": "tmpfs", "fstype": "tmpfs", "opts": "mode=755", "state": "mounted"}}],
            "unmount": [{"mount": {"path": path("app"), "state": "unmounted"}}],
            "configure": CONFIGURE,
            "remove_file": [remove("app/conf")],
        },
        drifts=["umount app", "rm -f app/conf"],
        observe="findmnt -no FSTYPE app; cat /etc/fstab",
        needs_root=True,
    ),
    "packages": Family(
        steps={
            "install": [{"apt": {"deb": "/srv/shop.deb"}}],
            "purge": [{"apt": {"name": "shop", "state": "absent", "purge": True}}],
            "edit": [{"lineinfile": {"path": "/etc/shop/conf", "line": "extra"}}],
            "remove_default": [{"file": {"path": "/etc/shop/default", "state": "absent"}}],
            "migrate": [script("migrate")],
        },
        drifts=["dpkg -P shop", "touch /etc/shop/default"],
        reset="""dpkg -P shop; rm -rf /etc/shop
            [ -e /srv/shop.deb ] && exit
            mkdir -p /srv/shop/DEBIAN /srv/shop/etc/shop; cd /srv/shop; echo stock | tee etc/shop/conf >etc/shop/default
            printf '%s\\n' 'Package: shop' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: test' >DEBIAN/control
            dpkg-deb -b . ../shop.deb""",
        observe="dpkg-query -W shop; grep -r . /etc/shop | sort",
        needs_root=True,
    ),
}
VARIATIONS = ["", "", "", "", "notify", "notify", "ignore_errors", "rescue", "check_mode"]


@dataclass(frozen=True)
class Sequence:
    family: str
    # Pairs of a step's name and its variation.
    steps: tuple[tuple[str, str], ...]
    # `fresh`, `converged`, or a script that makes a converged host drift.
    start: str

    def __str__(self) -> str:
        steps = ", ".join(f"{name} ({variation})" if variation else name for name, variation in self.steps)
        return f"{self.family}: {steps}; start: {self.start}"

    def hosts(self) -> list[str]:
        # Hosts have their own directories, but share the system.
        return ["a"] if FAMILIES[self.family].needs_root else ["a", "b"]

    def hides_a_change(self) -> bool:
        return any(name == "quiet_build" for name, _ in self.steps)

    def documented_refusals(self) -> list[str]:
        """Return parts of the messages with which the apply may stop, by the exceptions of guarantee 3."""
        names = [name for name, _ in self.steps]
        refusals = [
            # The first step wrongly declares that it changes nothing.
            ("quiet_build", "clean_found", "build.tmp: expected no change, found to remove"),
            ("quiet_build", "install", "live: content (new value): changed since the plan was made"),
            # The first step removes the path that guards the second.
            ("delete", "create_once", "echo first >conf': expected no change, found to run"),
            ("move", "create_once", "echo first >conf': expected no change, found to run"),
        ]
        return [message for first, second, message in refusals if first in names and second in names[names.index(first) :]]

    def playbook(self) -> list[Task]:
        tasks = [task for name, variation in self.steps for task in vary(FAMILIES[self.family].steps[name], variation)]
        return [{"hosts": "all", "gather_facts": False, "tasks": tasks, "handlers": [{"name": "Restart", **script("restart")}]}]

    def simpler(self) -> list[Sequence]:
        """Return the sequences that differ by one simplification."""
        shorter = [self.steps[:at] + self.steps[at + 1 :] for at in range(len(self.steps))]
        plainer = [(*self.steps[:at], (name, ""), *self.steps[at + 1 :]) for at, (name, variation) in enumerate(self.steps) if variation]
        starts = {"fresh": [], "converged": ["fresh"]}.get(self.start, ["fresh", "converged"])
        return [replace(self, steps=steps) for steps in shorter + plainer if steps] + [replace(self, start=start) for start in starts]


def vary(tasks: list[Task], variation: str) -> list[Task]:
    if variation == "rescue":
        return [{"block": tasks, "rescue": [write("rescued", "yes")]}]
    keywords = {variation: "Restart" if variation == "notify" else True} if variation else {}
    return [*tasks[:-1], {**tasks[-1], **keywords}]


def generate(seed: int, families: list[str]) -> Sequence:
    choose = random.Random(seed)
    name = choose.choice(families)
    family = FAMILIES[name]
    steps = tuple((choose.choice(list(family.steps)), choose.choice(VARIATIONS)) for _ in range(choose.randint(2, 4)))
    return Sequence(name, steps, choose.choice(["fresh", "converged", choose.choice(family.drifts)]))
