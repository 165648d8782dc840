"""Serves a plugin's mock on the loopback address, and logs the requests."""

from __future__ import annotations

import json
import socketserver
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Callable, Iterable
from urllib.parse import parse_qs, urlsplit

from spec import Request, Response

CERTIFICATES = Path("/run/certificates")


def create_certificates(host_names: Iterable[str]) -> None:
    """Creates two CAs, a server certificate from each, and a client certificate."""
    CERTIFICATES.mkdir()
    names = ",".join(["IP:127.0.0.1", "DNS:localhost", *(f"DNS:{name}" for name in host_names)])

    def issue(name: str, issuer: str = "") -> None:
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        command += ["-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem"]
        if issuer:
            command += ["-CA", f"{issuer}.pem", "-CAkey", f"{issuer}.key"]
            command += ["-addext", f"subjectAltName={names}", "-addext", "basicConstraints=CA:FALSE"]
        else:
            command += ["-addext", "keyUsage=keyCertSign"]
        subprocess.run(command, cwd=CERTIFICATES, check=True, capture_output=True)

    for name in ("trusted", "untrusted"):
        issue(f"{name}-ca")
        issue(name, f"{name}-ca")
    issue("client", "untrusted-ca")


class MockServer:
    """Listens on the ports that `spec` names, and passes each request to `serve`."""

    def __init__(self, sockets: Iterable[str]) -> None:
        self.serve: Callable[[Request], Any] | None = None
        self.log: list[str] = []
        servers: list[socketserver.BaseServer] = []
        for port, certificate in [(80, ""), (8080, ""), (8081, ""), (443, "trusted"), (8443, "untrusted")]:
            server = ThreadingHTTPServer(("127.0.0.1", port), self.handler("https" if certificate else "http"))
            if certificate:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(CERTIFICATES / f"{certificate}.pem", CERTIFICATES / f"{certificate}.key")
                context.load_verify_locations(CERTIFICATES / "untrusted-ca.pem")
                context.verify_mode = ssl.CERT_OPTIONAL
                server.socket = context.wrap_socket(server.socket, server_side=True)
            servers.append(server)
        servers += [socketserver.ThreadingUnixStreamServer(path, self.handler("unix")) for path in sockets]
        for listener in servers:
            threading.Thread(target=listener.serve_forever, daemon=True).start()

    def handler(self, scheme: str) -> type[BaseHTTPRequestHandler]:
        mock = self

        class Handler(BaseHTTPRequestHandler):
            def respond(self) -> None:
                url = urlsplit(self.path)
                body = self.rfile.read(int(self.headers.get("Content-Length") or 0)).decode(errors="replace")
                root = f"{scheme}://{self.headers.get('Host')}"
                query = parse_qs(url.query, keep_blank_values=True)
                has_certificate = isinstance(self.connection, ssl.SSLSocket) and self.connection.getpeercert()
                headers = [f"{name.lower()}: {value}" for name, value in sorted(self.headers.items())]
                headers += ["client certificate"] if has_certificate else []
                mock.log.append("\n  ".join([f"{self.command} {root}{self.path}", *headers, body]))
                request = Request(self.command, root, url.path, query, self.headers, body)
                response = mock.serve(request) if mock.serve else Response("there is no mock", 404)
                self.send(response if isinstance(response, Response) else Response(response))

            def send(self, response: Response) -> None:
                is_json = isinstance(response.body, (dict, list))
                body = json.dumps(response.body) if is_json else response.body
                data = body if isinstance(body, bytes) else body.encode()
                headers = {"Content-Type": "application/json" if is_json else "text/xml", **response.headers}
                self.send_response(response.status)
                for name, value in {**headers, "Content-Length": str(len(data)), "Connection": "close"}.items():
                    self.send_header(name, value)
                self.end_headers()
                try:
                    self.wfile.write(data)
                except (ConnectionError, ssl.SSLError):
                    pass  # The client timed out, which some samples intend.

            do_GET = do_POST = do_PUT = do_DELETE = do_LIST = do_CONNECT = respond

            def log_message(self, format: str, *args: Any) -> None:
                pass

        return Handler
