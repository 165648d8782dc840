"""Forks the processes that run action plugins."""
from __future__ import annotations

import gc
import os
import shutil
import signal
import socket
import tempfile

from __main__ import program

CONNECT_TIMEOUT_SECONDS = 60


def fork() -> str:
    """Forks this process. The child serves the first connection to the socket whose path is returned."""
    directory = tempfile.mkdtemp(prefix='engine-')
    path = os.path.join(directory, 'socket')
    with socket.socket(socket.AF_UNIX) as listener:
        try:
            listener.bind(path)
            listener.listen(1)
            # Nobody waits for the children.
            signal.signal(signal.SIGCHLD, signal.SIG_IGN)
            # A child's garbage collector would write to every shared page.
            gc.freeze()
            is_child = os.fork() == 0
        except BaseException:
            shutil.rmtree(directory)
            raise
        if is_child:
            try:
                serve(listener, directory)
            finally:
                os._exit(1)
    return path


def serve(listener: socket.socket, directory: str) -> None:
    # A helper ends its whole process group with itself.
    os.setpgid(0, 0)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    listener.settimeout(CONNECT_TIMEOUT_SECONDS)
    try:
        connection, _ = listener.accept()
    finally:
        listener.close()
        shutil.rmtree(directory)
    connection.setblocking(True)
    program.switch_to(connection.detach())
    program.serve()
