"""Runs `ansible-playbook` many times from one process, which saves its start-up time. Needs a Python that has ansible-core.

Each line of input is a JSON list of a directory and arguments. The output goes to `ansible.log` there, and the exit code is printed.
"""

import gc
import json
import os
import sys

import ansible.executor.task_executor  # noqa: F401 (imported once here instead of in every run)
from ansible.cli.playbook import PlaybookCLI
from ansible.plugins import loader


def preload_plugins() -> None:
    """Ansible forks a worker for every task, and each worker would otherwise load the plugins that it needs again."""
    loader.init_plugin_loader()
    for kind in [loader.action_loader, loader.callback_loader, loader.connection_loader, loader.inventory_loader, loader.shell_loader]:
        list(kind.all(class_only=True))
    for kind in [loader.filter_loader, loader.test_loader]:
        list(kind.all())
    # Garbage collection in a forked process copies every page that it visits.
    gc.disable()


def run(directory: str, arguments: list) -> int:
    child = os.fork()
    if child == 0:
        os.chdir(directory)
        log = os.open("ansible.log", os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(log, 1)
        os.dup2(log, 2)
        code = 250
        try:
            PlaybookCLI.cli_executor(["ansible-playbook", *arguments])
        except SystemExit as exited:
            code = int(exited.code or 0)
        finally:
            sys.stdout.flush()
            os._exit(code)
    return os.WEXITSTATUS(os.waitpid(child, 0)[1])


preload_plugins()
for line in sys.stdin:
    print(run(*json.loads(line)), flush=True)
