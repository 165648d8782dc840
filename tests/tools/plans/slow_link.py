#!/usr/bin/env python3
"""An SSH ProxyCommand that delays traffic. Usage: slow_link.py HOST PORT FILE

FILE holds the round-trip time in milliseconds. It is read for each packet, so it also applies to connections that are open.
"""

from __future__ import annotations

import os
import queue
import socket
import sys
import threading
import time
from pathlib import Path

BUFFER_BYTES = 1 << 16


def receive(source: int, packets: queue.Queue[tuple[float, bytes]], setting: Path) -> None:
    while True:
        data = os.read(source, BUFFER_BYTES)
        packets.put((time.monotonic() + float(setting.read_text() or 0) / 2000, data))
        if not data:
            return


def forward(source: int, destination: int, setting: Path) -> None:
    """Copy one direction, and end the process when it closes."""
    packets: queue.Queue[tuple[float, bytes]] = queue.Queue()
    threading.Thread(target=receive, args=(source, packets, setting), daemon=True).start()
    try:
        while True:
            due, data = packets.get()
            time.sleep(max(0.0, due - time.monotonic()))
            if not data:
                return
            while data:
                data = data[os.write(destination, data) :]
    finally:
        os._exit(0)


def main() -> None:
    host, port, setting = sys.argv[1:]
    with socket.create_connection((host, int(port))) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        threading.Thread(target=forward, args=(0, connection.fileno(), Path(setting)), daemon=True).start()
        forward(connection.fileno(), 1, Path(setting))


if __name__ == "__main__":
    main()
