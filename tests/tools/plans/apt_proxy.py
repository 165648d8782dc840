"""An HTTP proxy that gives a test host, which has no route to any other network, access to its Debian mirror only."""

from __future__ import annotations

import shutil
import threading
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

MIRROR_TIMEOUT_SECONDS = 120


def start(sources_list: str, address: str) -> int:
    """Serve the mirrors of a `sources.list` at an address of this machine until this process exits, and return the port."""
    mirrors = {urlsplit(word).netloc for word in sources_list.split() if word.startswith("http://")}

    class Handler(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_GET(self) -> None:
            url = urlsplit(self.path)
            if url.scheme != "http" or url.netloc not in mirrors:
                self.send_error(403, "Only the Debian mirror is available in a test host")
                return
            try:
                response = urllib.request.urlopen(self.path, timeout=MIRROR_TIMEOUT_SECONDS)
            except urllib.error.HTTPError as error:
                self.send_error(error.code)
                return
            except OSError as error:
                self.send_error(502, explain=str(error))
                return
            with response:
                self.send_response(response.status)
                for name in ("Content-Length", "Content-Type", "Last-Modified"):
                    if name in response.headers:
                        self.send_header(name, response.headers[name])
                if "Content-Length" not in response.headers:
                    self.send_header("Connection", "close")
                self.end_headers()
                shutil.copyfileobj(response, self.wfile)

        def log_message(self, format: str, *args: object) -> None:
            """Log nothing: apt reports failed requests itself."""

    server = ThreadingHTTPServer((address, 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port
