"""Sets up test hosts as a controller and the hosts that it manages. No code of a project runs here."""

from __future__ import annotations

import re
import shutil
import sys
from pathlib import Path

import apt_proxy
from disposable_host import Host, call
from snapshot import WORK_DIR

PROJECT_DIR = f"{WORK_DIR}/project"
WHEEL_DIR = f"{WORK_DIR}/wheels"
LATENCY_FILE = f"{WORK_DIR}/latency"
APT_PROXY_PORT = 31420
# This user of the host image has passwordless sudo.
SUDO_USER = "ubuntu"


def install_programs(host: Host, source: Path, directory: str) -> None:
    """Copy engine and its agents into a directory below the host's work directory."""
    target = host.root / WORK_DIR[1:] / directory
    target.mkdir(parents=True)
    for program in [source / "engine", *source.glob("engine-*agent*")]:
        if not program.suffix:
            shutil.copy(program, target)


def start_proxy(host: Host, address: str) -> int:
    return apt_proxy.start((host.root / "etc/apt/sources.list").read_text(), address)


def use_proxy(host: Host, address: str, port: int) -> None:
    (host.root / "etc/apt/apt.conf.d/00engine-verify").write_text(f'Acquire::http::Proxy "http://{address}:{port}";\n')


def connect_to_mirror(host: Host) -> None:
    """Give apt a tunnel to the mirror. The tunnel passes any firewall, but does not survive a reboot."""
    host.connect(APT_PROXY_PORT, start_proxy(host, "127.0.0.1"))
    use_proxy(host, "127.0.0.1", APT_PROXY_PORT)


class Fleet:
    """The last host is the controller. It manages the others over SSH, or itself if it is the only host."""

    def __init__(self, hosts: list[Host]) -> None:
        self.controller = hosts[-1]
        self.managed = hosts[:-1] or hosts
        self.is_local = len(hosts) == 1
        self.inventory = f"{WORK_DIR}/inventory.ini"
        self._inventory_text = ""
        self._hosts = hosts

    def set_up(self, programs: Path, project: Path) -> None:
        for host in self._hosts:
            (host.root / WORK_DIR[1:]).mkdir(parents=True)
        connect_to_mirror(self.controller)
        install_programs(self.controller, programs, "bin")
        copy = self.controller.root / PROJECT_DIR[1:]
        shutil.copytree(project, copy, symlinks=True)
        copy.chmod(0o755)
        if (project / "inventory.ini").is_file():
            self.inventory, self._inventory_text = "inventory.ini", self._with_addresses((project / "inventory.ini").read_text())
            (copy / "inventory.ini").write_text(self._inventory_text)
        else:
            connection = " ansible_connection=local" if self.is_local else ""
            (self.controller.root / self.inventory[1:]).write_text("".join(f"{host.name}{connection}\n" for host in self.managed))
        if not self.is_local:
            self._authorize_controller()
            # A playbook may reboot these hosts and disable root logins, so they get no tunnel.
            gateway = self.controller.gateway()
            port = start_proxy(self.controller, gateway)
            for host in self.managed:
                use_proxy(host, gateway, port)

    def _with_addresses(self, text: str) -> str:
        for address, name in re.findall(r"^(\S+)\s+(node-\d+)$", (self.controller.root / "etc/hosts").read_text(), re.MULTILINE):
            text = text.replace(f"{{{name}}}", address)
        return text

    def download_wheels(self, requirements: list[str]) -> None:
        options = ["-q", "--no-deps", "--only-binary=:all:", "--ignore-requires-python", "-d", str(self.controller.root / WHEEL_DIR[1:])]
        call([sys.executable, "-m", "pip", "download", *options, *requirements])

    def add_slow_link(self) -> None:
        """Send the controller's SSH connections through slow_link.py."""
        shutil.copy(Path(__file__).with_name("slow_link.py"), self.controller.root / WORK_DIR[1:])
        (self.controller.root / "root/.ssh/config").write_text(f"ProxyCommand python3 -IS {WORK_DIR}/slow_link.py %h %p {LATENCY_FILE}\n")
        self.set_latency(0)

    def set_latency(self, milliseconds: int) -> None:
        (self.controller.root / LATENCY_FILE[1:]).write_text(str(milliseconds))

    def _authorize_controller(self) -> None:
        """Give the controller a key of its own, because the harness's key also opens the hosts of every other set."""
        ssh_dir = self.controller.root / "root/.ssh"
        call(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "controller", "-f", str(ssh_dir / "id_ed25519")])
        # All hosts have the image's host key.
        (ssh_dir / "known_hosts").write_text("* " + (self.controller.root / "etc/ssh/ssh_host_ed25519_key.pub").read_text())
        for host in self.managed:
            for home in ("root", f"home/{SUDO_USER}"):
                with (host.root / home / ".ssh/authorized_keys").open("a") as file:
                    file.write((ssh_dir / "id_ed25519.pub").read_text())

    def inventory_names(self, host: Host) -> set[str]:
        """Return the names under which a play or a delegation may reach a managed host."""
        if self.is_local:
            return {host.name, "localhost", "127.0.0.1", *re.findall(r"^[^\s#;\[]\S*", self._inventory_text, re.MULTILINE)}
        aliases = re.findall(rf"^(\S+) .*\bansible_host={host.name}\b", self._inventory_text, re.MULTILINE)
        return {host.name, *aliases}
