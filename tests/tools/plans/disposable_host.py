"""Disposable test hosts that are booted, used and removed without affecting any other set of hosts."""

from __future__ import annotations

import fcntl
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

SSH_GRACE_SECONDS = 30


class HostError(Exception):
    """A host could not be booted, set up or removed."""


def call(command: list[str], env: dict[str, str] | None = None) -> str:
    """Run a command on this machine and return its combined output."""
    # A file instead of a pipe: background processes of `hosts` and `ssh` may keep it open.
    with tempfile.TemporaryFile() as log:
        process = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=env, check=False)
        log.seek(0)
        output = log.read().decode(errors="replace")
    if process.returncode != 0:
        raise HostError(f"`{shlex.join(command)}` exited with {process.returncode}: {output.strip()}")
    return output


class Host:
    """One host of a set."""

    def __init__(self, directory: Path, name: str) -> None:
        self.name = name
        self.root = directory / name / "root"
        self._directory = directory

    def _ssh(self, *options: str) -> list[str]:
        # The set's own keepalive is too short for a busy machine.
        settings = ["ControlPersist=yes", "ServerAliveInterval=30", "ConnectTimeout=30"]
        settings.append(f"ControlPath={self._directory}/verify-{self.name}.ctl")
        return ["ssh", "-F", str(self._directory / "ssh_config"), *(f"-o{setting}" for setting in settings), *options, self.name]

    def gateway(self) -> str:
        """Return this machine's address in the host's network."""
        return call([*self._ssh(), "echo $SSH_CLIENT"]).split()[0]

    def connect(self, host_port: int, local_port: int) -> None:
        """Open the SSH connection that all commands share, and forward a loopback port of the host to this machine.

        The connection stays usable if a playbook disables root logins or blocks new connections.
        """
        call([*self._ssh("-oExitOnForwardFailure=yes", "-R", f"127.0.0.1:{host_port}:127.0.0.1:{local_port}"), "true"])

    def run(self, command: list[str], cwd: str, log: Path, timeout_seconds: int) -> int:
        """Run a command as root, write its output to `log` and return its exit code, which is 124 after a timeout."""
        line = f"cd {shlex.quote(cwd)} && exec timeout -k 10 {timeout_seconds} {shlex.join(command)}"
        with log.open("wb") as file:
            try:
                return subprocess.run(
                    [*self._ssh(), line],
                    stdin=subprocess.DEVNULL,
                    stdout=file,
                    stderr=file,
                    timeout=timeout_seconds + SSH_GRACE_SECONDS,
                    check=False,
                ).returncode
            except subprocess.TimeoutExpired:
                return 124

    def disconnect(self) -> None:
        # This fails if there is no connection, which is fine.
        subprocess.run(self._ssh("-O", "exit"), capture_output=True, check=False)


class HostSet:
    """A set of hosts that `hosts up` left running.

    This object holds the set's lock, so `hosts down` and `hosts ssh` skip the set. It also removes the set's `kept`
    marker, so if this process is killed, the next run that takes the set's number cleans up.
    """

    def __init__(self, program: Path, directory: Path) -> None:
        self.program = program
        self.directory = directory
        self._marker = directory / "kept"
        if not self._marker.is_file():
            raise HostError(f"{directory} is not a kept set of test hosts")
        self._lock = os.open(directory.with_suffix(".lock"), os.O_WRONLY)
        fcntl.flock(self._lock, fcntl.LOCK_EX)
        self._checkout = self._marker.read_text()
        self._marker.unlink()
        self.hosts = [Host(directory, f"node-{index}") for index, _ in enumerate(directory.glob("node-*/root"))]

    @classmethod
    def boot(cls, program: Path, count: int, packages: str, kind: str = "plain") -> HostSet:
        output = call([str(program), "up", str(count), "--kind", kind, *(["--packages", packages] if packages else [])])
        inventory = re.search(r"^inventory file: (.+)$", output, re.MULTILINE)
        if not inventory:
            raise HostError(f"`hosts up` did not print the path of its inventory: {output}")
        return cls(program, Path(inventory[1]).parent)

    def _disconnect(self) -> None:
        for host in self.hosts:
            host.disconnect()

    def keep(self) -> None:
        """Leave the hosts running after this process exits."""
        self._disconnect()
        self._marker.write_text(self._checkout)
        os.close(self._lock)

    def remove(self) -> None:
        """Remove this set of hosts and no other."""
        self._disconnect()
        # `hosts down` removes every kept set in its cache, so it gets a cache that contains only a link to this set.
        # It does not recognise mounts through that link, so they are unmounted here.
        for root in self.directory.glob("node-*/root"):
            if os.path.ismount(root):
                call(["umount", "-l", str(root)])
        self._marker.write_text(self._checkout)
        with tempfile.TemporaryDirectory() as cache:
            Path(cache, "run").mkdir()
            Path(cache, "run", self.directory.name).symlink_to(self.directory)
            call([str(self.program), "down"], {**os.environ, "ENGINE_TEST_CACHE": cache})
        if any(host.root.exists() for host in self.hosts):
            raise HostError(f"{self.program} did not remove {self.directory}; was it built in another checkout?")
        shutil.rmtree(self.directory)
        os.close(self._lock)
