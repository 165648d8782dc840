"""The base of the CI integration tests: a git repository with a playbook, and an isolated environment to run jobs in."""

from __future__ import annotations

import functools
import io
import json
import os
import shutil
import signal
import subprocess
import tarfile
import tempfile
import time
import unittest
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parents[3]
ENGINE = Path(os.environ.get("ENGINE") or shutil.which("engine") or "engine").resolve()


@functools.lru_cache(maxsize=None)
def load_yaml(path: Path) -> Any:
    """Parse a file with engine, because Python's standard library has no YAML parser."""
    with tempfile.TemporaryDirectory() as directory:
        task = {"copy": {"dest": f"{directory}/out", "content": f"{{{{ lookup('file', '{path}') | from_yaml | to_json }}}}"}}
        Path(directory, "site.yaml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))
        command = [str(ENGINE), "apply", "--yes", "-i", "localhost,", "-c", "local"]
        environment = {"PATH": os.environ["PATH"], "HOME": directory, "XDG_STATE_HOME": directory}
        subprocess.run(command, cwd=directory, env=environment, check=True, capture_output=True)
        return json.loads(Path(directory, "out").read_bytes())


class WorkspaceTest(unittest.TestCase):
    """The repository starts with the commit `self.base`, whose playbook writes `colour = green` to `self.target`."""

    def setUp(self) -> None:
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        self.checkout, self.bin, self.target = self.root / "shop", self.root / "bin", self.root / "shop.conf"
        for path in (self.checkout, self.bin, self.root / "temp"):
            path.mkdir()
        (self.bin / "engine").symlink_to(ENGINE)
        self.sleeps = self.root / "sleeps"
        self.sleeps.touch()
        self.add_program("sleep", f'echo "$1" >>"{self.sleeps}"')
        self.environment = {
            "PATH": os.pathsep.join([str(self.bin), *os.get_exec_path()]),
            "HOME": str(self.root),
            "TMPDIR": str(self.root / "temp"),
            "XDG_STATE_HOME": str(self.root / "state"),
        }
        self.cancel: Callable[[subprocess.Popen[bytes]], None] | None = None
        self.git("init", "-q")
        (self.checkout / "hosts.yaml").write_text("web: {hosts: {web-1: {ansible_connection: local}}}\n")
        (self.checkout / ".github").mkdir()
        (self.checkout / ".github/engine-deploy").touch()
        self.git("add", ".github")
        self.base = self.commit("colour = green")

    def uninstall_engine(self) -> None:
        (self.bin / "engine").unlink()
        self.environment["PATH"] = os.pathsep.join(path for path in os.get_exec_path(self.environment) if not Path(path, "engine").exists())

    def add_program(self, name: str, script: str) -> None:
        (self.bin / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.bin / name).chmod(0o755)

    def replace_cargo(self) -> None:
        """Uninstall engine, and add a `cargo` that installs it again. Both append their first arguments to the file `calls`."""
        self.uninstall_engine()
        log = f'echo "$(basename "$0") $1 $2" >>"{self.root}/calls"'
        self.add_program("built", f'{log}; exec "{ENGINE}" "$@"')
        self.add_program("cargo", f'{log}; while [ "$1" != --root ]; do shift; done; install -D "{self.bin}/built" "$2/bin/engine"')

    def count_calls(self, call: str) -> int:
        return (self.root / "calls").read_text().splitlines().count(call)

    def commit_files(self, files: dict[str, str]) -> str:
        for name, text in files.items():
            (self.checkout / name).parent.mkdir(parents=True, exist_ok=True)
            (self.checkout / name).write_text(text)
        self.git("add", *files)
        self.git("commit", "-q", "-m", "Change files")
        return self.git("rev-parse", "HEAD")

    def commit_ansible_project(self, directory: str, storage_url: str, storage: dict[str, bytes]) -> str:
        """Replace the project with one that has an ansible.cfg, two playbooks, and a role to download that writes `colour`."""
        tasks = json.dumps([{"copy": {"dest": str(self.target), "content": "colour = {{ colour }}\n"}}]).encode()
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w:gz") as writer:
            for name, content in {"shop/tasks/main.yml": tasks, "shop/meta/main.yml": b"{}"}.items():
                member = tarfile.TarInfo(name)
                member.size = len(content)
                writer.addfile(member, io.BytesIO(content))
        storage["/shop.tar.gz"] = archive.getvalue()
        self.git("rm", "-q", "hosts.yaml", "site.yaml")
        files = {
            "ansible.cfg": "[defaults]\ninventory = machines\nroles_path = vendor\n",
            "machines": "[web]\nweb-1 ansible_connection=local\n",
            "group_vars/web.yml": "colour: green\n",
            "requirements.yml": json.dumps({"roles": [{"name": "shop", "src": f"{storage_url}/shop.tar.gz"}]}),
            "web shop.yml": "- {hosts: web, roles: [shop]}\n",
            "logs.yml": json.dumps([{"hosts": "web", "tasks": [{"file": {"path": str(self.root / "logs"), "state": "directory"}}]}]),
        }
        return self.commit_files({f"{directory}/{name}": text for name, text in files.items()})

    def commit_failing_deployment(self) -> str:
        """Commit a playbook that writes `colour = red`, and then fails on one of two hosts with output that is unsafe to post."""
        self.environment["SHOP_PASSWORD"] = "hunter2"
        script = self.root / "migrate"
        script.write_text('printf "disk is full: $SHOP_PASSWORD\\n\\140\\140\\140\\r@all <img>\\n/merge\\n" >&2; exit 1')
        (self.checkout / "hosts.yaml").write_text("web: {vars: {ansible_connection: local}, hosts: {web-1: {}, web-2: {}}}\n")
        write = {"copy": {"dest": str(self.target), "content": "colour = red\n"}, "when": "inventory_hostname == 'web-1'"}
        migrate = {"command": f"sh {script}", "when": "inventory_hostname == 'web-2'"}
        return self.commit_playbook(json.dumps([{"hosts": "web", "gather_facts": False, "tasks": [write, migrate]}]))

    def check_failed_deployment(self, comment: str) -> None:
        """Check the comment on the apply of `commit_failing_deployment`."""
        self.assertEqual(self.target.read_text(), "colour = red\n")
        self.assertRegex(comment, r"(?s)### Not fully applied: a task failed.*web-2.*disk is full: \*\*\*\n.*Live plan.*colour = red")
        lines = [line for line in comment.splitlines() if any(text in line for text in ("@all", "/merge", "disk is full"))]
        self.assertEqual({line[:4] for line in lines}, {"    "})
        self.assertEqual(comment.count("<!-- engine plan -->"), 1)

    def commit_nested_project(self, storage_url: str, storage: dict[str, bytes]) -> str:
        """Commit a project in ansible/ with a galaxy-requirements.yml, and files with similar names that must not be installed."""
        self.commit_ansible_project("ansible", storage_url, storage)
        self.git("rm", "-q", "ansible/requirements.yml")
        unused = f"- src: {storage_url}/unused.tar.gz\n"
        files = {
            "ansible/galaxy-requirements.yml": f"roles:\n  - name: shop\n    src: {storage_url}/shop.tar.gz\n",
            "ansible/molecule/default/requirements.yml": unused,
            "ansible/roles/base/tasks/requirements.yml": "- name: Check\n  ping:\n",
            "ansible/check-requirements.yml": "- name: Check\n  hosts: web\n",
            "chart/requirements.yaml": "dependencies:\n  - name: redis\n",
        }
        return self.commit_files(files)

    def commit_two_stages(self) -> str:
        """Replace the project with one whose playbook imports nine others, and that has two inventories with the same host name."""
        self.git("rm", "-q", "hosts.yaml")
        files = {"site.yaml": json.dumps([{"import_playbook": f"part-{number}.yaml"} for number in range(9)])}
        for number in range(9):
            task = {"copy": {"dest": f"{self.root}/part-{number}", "content": "{{ workers }}" if number == 0 else "v1"}}
            files[f"part-{number}.yaml"] = json.dumps([{"hosts": "web", "gather_facts": False, "tasks": [task]}])
        for stage in ("prod", "staging"):
            files[f"inventories/{stage}/hosts"] = "[web]\nweb-1 ansible_connection=local\n"
            files[f"inventories/{stage}/group_vars/web.yml"] = "workers: 2\n"
        return self.commit_files(files)

    def commit_unreachable_host(self) -> str:
        self.add_program("ssh", "echo 'ssh: connect to host 127.0.0.1 port 22: Connection refused' >&2; exit 255")
        return self.commit_files({"hosts.yaml": "web: {hosts: {web-1: {ansible_connection: local}, web-2: {ansible_host: 127.0.0.1}}}\n"})

    def commit_slow_deployment(self) -> str:
        """Commit a playbook whose first task waits until the job is cancelled, and whose second writes `self.target`."""
        wait = {"shell": f"touch {self.root}/started; until [ -e {self.root}/cancelled ]; do /bin/sleep 0.1; done"}
        write = {"copy": {"dest": str(self.target), "content": "too late"}}
        return self.commit_playbook(json.dumps([{"hosts": "web", "gather_facts": False, "tasks": [wait, write]}]))

    def cancel_with(self, send: Callable[[subprocess.Popen[bytes]], None]) -> None:
        """Call `send` for the script that starts the first task of `commit_slow_deployment`."""

        def cancel(process: subprocess.Popen[bytes]) -> None:
            while process.poll() is None and not (self.root / "started").exists():
                time.sleep(0.05)
            if process.poll() is None:
                self.cancel = None
                send(process)
                time.sleep(2)
                (self.root / "cancelled").touch()

        self.cancel = cancel

    def git(self, *arguments: str) -> str:
        command = ["git", "-c", "user.name=Ann", "-c", "user.email=ann@example.org", *arguments]
        return subprocess.check_output(command, cwd=self.checkout, env=self.environment, text=True).strip()

    def commit(self, content: str) -> str:
        """Commit a playbook that writes `content`, and return the commit."""
        task = {"name": "Write the settings", "copy": {"dest": str(self.target), "content": content + "\n"}}
        return self.commit_playbook(json.dumps([{"hosts": "web", "tasks": [task]}]))

    def commit_playbook(self, text: str) -> str:
        (self.checkout / "site.yaml").write_text(text)
        self.git("add", "hosts.yaml", "site.yaml")
        self.git("commit", "-q", "--allow-empty", "-m", "Change the playbook")
        return self.git("rev-parse", "HEAD")

    def shell(self, command: list[str], variables: dict[str, str], directory: str = ".") -> tuple[int, str]:
        """Run a command in the checkout, and return its exit code and output."""
        with ThreadPoolExecutor(1) as reader, subprocess.Popen(
            command,
            cwd=self.checkout / directory,
            env={**self.environment, **variables},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
            # A test runner in the background ignores this signal, and so would its children.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),  # noqa: PLW1509
        ) as process:
            assert process.stdout
            output = reader.submit(process.stdout.read)
            if self.cancel:
                self.cancel(process)
            text = output.result().decode(errors="replace")
        return process.returncode, text
