"""Relays port 50401 to the local Raft port, and delays each direction by 75 ms."""

from __future__ import annotations

import asyncio
import time

DELAY_SECONDS = 0.075


async def relay(source: asyncio.StreamReader, target: asyncio.StreamWriter) -> None:
    chunks: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()

    async def receive() -> None:
        try:
            while chunk := await source.read(65536):
                chunks.put_nowait((time.monotonic() + DELAY_SECONDS, chunk))
        finally:
            chunks.put_nowait((time.monotonic() + DELAY_SECONDS, b""))

    async def send() -> None:
        while True:
            due, chunk = await chunks.get()
            await asyncio.sleep(due - time.monotonic())
            if not chunk:
                target.close()
                return
            target.write(chunk)

    await asyncio.gather(receive(), send(), return_exceptions=True)


async def handle(from_peer: asyncio.StreamReader, to_peer: asyncio.StreamWriter) -> None:
    try:
        from_node, to_node = await asyncio.open_connection("127.0.0.1", 50400)
    except ConnectionRefusedError:
        to_peer.close()
        return
    await asyncio.gather(relay(from_peer, to_node), relay(from_node, to_peer))


async def main() -> None:
    server = await asyncio.start_server(handle, "0.0.0.0", 50401)
    await server.serve_forever()


asyncio.run(main())
