"""Loopback mocks of the parts of GitHub's and GitLab's REST APIs that the CI integrations use.

They follow GitHub's pages on issue comments, pull requests, collaborators, commits, workflow runs, artifacts,
pagination and rate limits, and GitLab's pages on notes, merge requests, commits, jobs, job artifacts, generic packages, pagination,
rate limits and quick actions.
"""

from __future__ import annotations

import hashlib
import io
import itertools
import json
import math
import os
import re
import tarfile
import threading
import time
import zipfile
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any, Callable
from urllib.parse import parse_qsl, urlencode, urlsplit

MAX_PER_PAGE = 100
RELEASE = "/tools/engine/releases/download/v1.2.3"
GITHUB_BOT = {"login": "github-actions[bot]", "type": "Bot"}
GITHUB_USER = {"login": "ann", "type": "User"}
GITHUB_TOKENS = {"workflow-token": GITHUB_BOT, "read-only-token": GITHUB_BOT, "contents-token": GITHUB_BOT, "personal-token": GITHUB_USER}
# Each user's role, and the legacy permission that it maps to.
GITHUB_ROLES = {"ann": ("admin", "admin"), "max": ("maintain", "write"), "will": ("write", "write"), "eve": ("read", "read")}


@dataclass
class Request:
    method: str
    path: str
    query: dict[str, str]
    headers: dict[str, str]
    body: bytes


@dataclass
class Response:
    status: int
    body: Any = None
    headers: dict[str, str] = field(default_factory=dict)


@dataclass
class Outage:
    """Starts at the first request with this method, and rejects every request until `seconds` have passed."""

    method: str
    seconds: int
    response: Callable[[int], Response]
    until: float | None = None


class Server:
    """An HTTP server on loopback that records its requests."""

    def __init__(self, respond: Callable[[Request], Response]) -> None:
        requests: list[Request] = []

        class Handler(BaseHTTPRequestHandler):
            def handle_request(self) -> None:
                url = urlsplit(self.path)
                headers = {name.lower(): value for name, value in self.headers.items()}
                body = self.rfile.read(int(headers.get("content-length", 0)))
                requests.append(Request(self.command, url.path, dict(parse_qsl(url.query)), headers, body))
                response = respond(requests[-1])
                is_file = isinstance(response.body, bytes)
                data = response.body if is_file else json.dumps(response.body).encode()
                self.send_response(response.status)
                self.send_header("Content-Type", "application/octet-stream" if is_file else "application/json; charset=utf-8")
                for name, value in {**response.headers, "Content-Length": str(len(data))}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(data)

            do_GET = do_POST = do_PUT = do_PATCH = handle_request

            def log_message(self, format: str, *args: object) -> None:
                """Log nothing."""

        self.requests = requests
        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self._server.server_port}"
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


def publish_release(files: dict[str, bytes], program: bytes, target: str = f"{os.uname().machine}-unknown-linux-gnu") -> str:
    """Add release 1.2.3 of the repository /tools/engine to a server's files, and return its archive's digest."""
    name, archive = f"engine-1.2.3-{target}", io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w:gz") as writer:
        for path, content, mode in (("bin/engine", program, 0o755), ("share/man/man1/engine.1.gz", b"manual", 0o644)):
            member = tarfile.TarInfo(f"{name}/{path}")
            member.size, member.mode = len(content), mode
            writer.addfile(member, io.BytesIO(content))
    digest = hashlib.sha256(archive.getvalue()).hexdigest()
    files[f"{RELEASE}/{name}.tar.gz"] = archive.getvalue()
    files[f"{RELEASE}/SHA256SUMS"] = f"{'0' * 64}  {name}.cdx.json\n{digest}  {name}.tar.gz\n".encode()
    return digest


class Forge:
    """What both forges have: pagination, rate limits, and downloads that redirect to a storage server.

    Tests do not wait. Their `sleep` program appends its argument to the file `sleeps`, which advances this mock's clock.
    """

    default_per_page: int

    def __init__(self, sleeps: Path) -> None:
        self.sleeps = sleeps
        self.outages: list[Outage] = []
        self.early_retries = 0
        self.files: dict[str, bytes] = {}
        self.storage = Server(lambda request: Response(200, self.files[request.path]) if request.path in self.files else Response(404))
        self.api = Server(self._respond)

    def close(self) -> None:
        self.api.close()
        self.storage.close()

    def route(self, request: Request) -> Response:
        raise NotImplementedError

    def writes(self) -> list[str]:
        return [request.method for request in self.api.requests if request.method != "GET"]

    def _respond(self, request: Request) -> Response:
        now = time.time() + sum(map(int, self.sleeps.read_text().split()))
        for outage in self.outages:
            if outage.until is None and outage.method == request.method:
                outage.until = now + outage.seconds
                return outage.response(math.ceil(outage.until))
            if outage.until is not None and now < outage.until:
                self.early_retries += 1
                return outage.response(math.ceil(outage.until))
        return self.route(request)

    def page(self, request: Request, items: list[Any]) -> Response:
        size = min(int(request.query.get("per_page", self.default_per_page)), MAX_PER_PAGE)
        number, last = int(request.query.get("page", 1)), max(1, math.ceil(len(items) / size))
        pages = {"prev": number - 1, "next": number + 1, "first": 1, "last": last}
        url = self.api.url + request.path
        links = [f'<{url}?{urlencode({**request.query, "page": page})}>; rel="{rel}"' for rel, page in pages.items() if 0 < page <= last]
        return Response(200, items[(number - 1) * size : number * size], {"Link": ", ".join(links)} if last > 1 else {})

    def redirect(self, content: bytes) -> Response:
        path = f"/{len(self.files)}"
        self.files[path] = content
        return Response(302, b"", {"Location": self.storage.url + path})


class GitHub(Forge):
    """The repository ops/shop."""

    default_per_page = 30

    def __init__(self, sleeps: Path) -> None:
        super().__init__(sleeps)
        self.pulls: dict[int, dict[str, Any]] = {}
        self.comments: list[dict[str, Any]] = []
        self.artifacts: list[dict[str, Any]] = []
        self.runs: dict[int, dict[str, Any]] = {}
        self._archives: dict[int, bytes] = {}
        self._times = (time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second)) for second in itertools.count())

    def push(self, number: int, sha: str, label: str = "ops:feature") -> None:
        pull = self.pulls.setdefault(number, {"number": number, "state": "open", "merged_at": None, "base": {"ref": "main"}})
        pull["head"] = {"sha": sha, "label": label}

    def retarget(self, number: int, branch: str) -> None:
        self.pulls[number]["base"] = {"ref": branch}

    def merge(self, number: int, commit: str) -> None:
        self.pulls[number].update(state="closed", merged_at=next(self._times), merge_commit_sha=commit)

    def add_comment(self, number: int, user: dict[str, str], body: str) -> dict[str, Any]:
        self.comments.append({"id": 3_000_000_000 + len(self.comments), "issue_url": f"issues/{number}", "user": user, "body": body})
        return self.comments[-1]

    def add_run(self, run_id: int, event: str, branch: str, sha: str, is_fork: bool = False) -> None:
        repositories = {"repository": {"id": 1}, "head_repository": {"id": 2 if is_fork else 1}}
        self.runs[run_id] = {"id": run_id, "event": event, "head_branch": branch, "head_sha": sha, **repositories}

    def add_artifact(self, run_id: int, name: str, files: dict[str, bytes]) -> int:
        archive = io.BytesIO()
        with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED) as writer:
            for path, content in files.items():
                writer.writestr(path, content)
        artifact_id = 500 + len(self.artifacts)
        run = self.runs[run_id]
        origin = {key: run[key] for key in ("id", "head_branch", "head_sha")}
        origin.update(repository_id=run["repository"]["id"], head_repository_id=run["head_repository"]["id"])
        self.artifacts.append({"id": artifact_id, "name": name, "expired": False, "workflow_run": origin})
        self._archives[artifact_id] = archive.getvalue()
        return artifact_id

    def route(self, request: Request) -> Response:
        token = re.sub(r"^(token|Bearer) ", "", request.headers.get("authorization", ""))
        if token not in GITHUB_TOKENS:
            return Response(401, {"message": "Bad credentials"})
        user = GITHUB_TOKENS[token]
        forbidden = Response(403, {"message": "Resource not accessible by integration"}, {"X-RateLimit-Remaining": "999"})
        line = f"{request.method} {request.path.replace('/repos/ops/shop/', '', 1)}"
        if line == "GET /user":
            return forbidden if user == GITHUB_BOT else Response(200, user)
        if token == "contents-token" and re.search("pulls|issues", line):
            return forbidden
        if line == "GET pulls":
            head, base, state = request.query.get("head"), request.query.get("base"), request.query.get("state", "open")
            pulls = [pull for pull in self.pulls.values() if head in (None, pull["head"]["label"]) and base in (None, pull["base"]["ref"])]
            return self.page(request, [pull for pull in pulls if state in ("all", pull["state"])])
        if match := re.fullmatch(r"GET commits/(\w+)/pulls", line):
            return self.page(request, [pull for pull in self.pulls.values() if match[1] in (pull["head"]["sha"], pull.get("merge_commit_sha"))])
        if (match := re.fullmatch(r"GET collaborators/([\w-]+)/permission", line)) and match[1] in GITHUB_ROLES:
            return Response(200, dict(zip(("role_name", "permission"), GITHUB_ROLES[match[1]])))
        for comment in self.comments:
            if line == f"GET issues/comments/{comment['id']}":
                return Response(200, comment)
        if (match := re.fullmatch(r"GET pulls/(\d+)", line)) and int(match[1]) in self.pulls:
            return Response(200, self.pulls[int(match[1])])
        if match := re.fullmatch(r"GET (issues/\d+)/comments", line):
            return self.page(request, [comment for comment in self.comments if comment["issue_url"] == match[1]])
        if (match := re.fullmatch(r"GET actions/runs/(\d+)", line)) and int(match[1]) in self.runs:
            return Response(200, self.runs[int(match[1])])
        if (match := re.fullmatch(r"GET actions/artifacts/(\d+)", line)) and int(match[1]) in self._archives:
            return Response(200, next(artifact for artifact in self.artifacts if artifact["id"] == int(match[1])))
        if match := re.fullmatch(r"GET actions(?:/runs/(\d+))?/artifacts", line):
            found = [artifact for artifact in reversed(self.artifacts) if not match[1] or artifact["workflow_run"]["id"] == int(match[1])]
            found = [artifact for artifact in found if request.query.get("name") in (None, artifact["name"])]
            page = self.page(request, found)
            return Response(200, {"total_count": len(found), "artifacts": page.body}, page.headers)
        if match := re.fullmatch(r"GET actions/artifacts/(\d+)/zip", line):
            return self.redirect(self._archives[int(match[1])])
        if match := re.fullmatch(r"POST issues/(\d+)/comments|PATCH issues/comments/(\d+)", line):
            if token == "read-only-token":
                return forbidden
            body = json.loads(request.body).get("body")
            if not isinstance(body, str) or not 0 < len(body) <= 65536:
                return Response(422, {"message": "Validation Failed"})
            if match[1] and int(match[1]) in self.pulls:
                return Response(201, self.add_comment(int(match[1]), user, body))
            # A token with write access may edit anyone's comment.
            for comment in self.comments:
                if str(comment["id"]) == match[2]:
                    comment["body"] = body
                    return Response(200, comment)
        return Response(404, {"message": "Not Found"})


class GitLab(Forge):
    """Project 5, its public fork 6 and its private fork 7."""

    default_per_page = 20
    BOT_ID = 40
    PRIVATE_FORK = 7

    def __init__(self, sleeps: Path) -> None:
        super().__init__(sleeps)
        self.merge_requests: dict[int, dict[str, Any]] = {}
        self.notes: list[dict[str, Any]] = []
        self.jobs: list[dict[str, Any]] = []
        self.packages: dict[str, bytes] = {}
        self.quick_actions: list[str] = []
        self._artifacts: dict[int, dict[str, bytes]] = {}

    def push(self, iid: int, sha: str) -> None:
        new = {"iid": iid, "state": "opened", "target_branch": "main", "head_pipeline": None, "discussion_locked": False}
        self.merge_requests.setdefault(iid, new)["sha"] = sha

    def merge(self, iid: int, commit: str) -> None:
        self.merge_requests[iid].update(state="merged", merge_commit_sha=commit)

    def add_pipeline(self, iid: int, project: int, jobs: dict[str, str], artifacts: dict[str, bytes]) -> None:
        """Add a pipeline whose jobs have these names and statuses."""
        pipeline = {"id": 1000 + len(self.jobs), "project_id": project}
        self.merge_requests[iid]["head_pipeline"] = pipeline
        for name, status in jobs.items():
            job_id = 9000 + len(self.jobs)
            self.jobs.append({"id": job_id, "name": name, "status": status, "pipeline": pipeline, "web_url": f"{self.api.url}/-/jobs/{job_id}"})
            self._artifacts[job_id] = artifacts

    def add_note(self, iid: int, author: int, body: str) -> dict[str, Any]:
        self.notes.append({"id": 300 + len(self.notes), "noteable_iid": iid, "author": {"id": author}, "body": body, "system": False})
        return self.notes[-1]

    def route(self, request: Request) -> Response:
        line = f"{request.method} {request.path.replace('/api/v4/', '', 1)}"
        not_found = Response(404, {"message": "404 Not found"})
        if request.headers.get("job-token") == "job-token" and re.fullmatch(r"(GET|PUT) projects/5/packages/generic(/[\w.-]+){3}", line):
            if request.method == "PUT":
                self.packages[request.path] = request.body
                return Response(201, {"message": "201 Created"})
            return self.redirect(self.packages[request.path]) if request.path in self.packages else not_found
        if request.headers.get("authorization") != "Bearer notes-token" and request.headers.get("private-token") != "notes-token":
            return Response(401, {"message": "401 Unauthorized"})
        if line == "GET user":
            return Response(200, {"id": self.BOT_ID, "username": "project_5_bot"})
        if line.startswith(f"GET projects/{self.PRIVATE_FORK}/"):
            return not_found
        # Only the response for a single merge request has its pipeline.
        listed = [{key: item[key] for key in item if key != "head_pipeline"} for _, item in sorted(self.merge_requests.items(), reverse=True)]
        if line == "GET projects/5/merge_requests":
            return self.page(request, [item for item in listed if request.query.get("state", "all") in ("all", item["state"])])
        if match := re.fullmatch(r"GET projects/5/repository/commits/(\w+)/merge_requests", line):
            return self.page(request, [item for item in listed if match[1] in (item["sha"], item.get("merge_commit_sha"))])
        if match := re.fullmatch(r"GET projects/5/merge_requests/(\d+)", line):
            return Response(200, self.merge_requests[int(match[1])])
        if match := re.fullmatch(r"GET projects/(\d+)/pipelines/(\d+)/jobs", line):
            pipeline = {"id": int(match[2]), "project_id": int(match[1])}
            return self.page(request, [job for job in reversed(self.jobs) if job["pipeline"] == pipeline])
        if match := re.fullmatch(r"GET projects/(\d+)/jobs/(\d+)/artifacts/(.+)", line):
            exists = any((job["pipeline"]["project_id"], job["id"]) == (int(match[1]), int(match[2])) for job in self.jobs)
            content = self._artifacts[int(match[2])].get(match[3]) if exists else None
            return not_found if content is None else self.redirect(content)
        if match := re.fullmatch(r"GET projects/5/merge_requests/(\d+)/notes", line):
            notes = [note for note in self.notes if note["noteable_iid"] == int(match[1])]
            return self.page(request, notes if request.query.get("sort") == "asc" else notes[::-1])
        if match := re.fullmatch(r"POST projects/5/merge_requests/(\d+)/notes|PUT projects/5/merge_requests/(\d+)/notes/(\d+)", line):
            return self._write_note(request, int(match[1] or match[2]), match[3])
        return not_found

    def _write_note(self, request: Request, iid: int, note_id: str | None) -> Response:
        is_json = request.headers.get("content-type") == "application/json"
        body = (json.loads(request.body) if is_json else dict(parse_qsl(request.body.decode()))).get("body")
        if not body or len(body) > 1_000_000:
            return Response(400, {"error": "body is missing or too long"})
        if self.merge_requests[iid]["discussion_locked"]:
            return Response(403, {"message": "403 Forbidden"})
        body = body.replace("\r", "").rstrip()
        self.quick_actions += re.findall(r"^/[a-z_]+", body, re.MULTILINE)
        if note_id is None:
            return Response(201, self.add_note(iid, self.BOT_ID, body))
        for note in self.notes:
            if (note["noteable_iid"], note["id"], note["author"]["id"]) == (iid, int(note_id), self.BOT_ID):
                note["body"] = body
                return Response(200, note)
        return Response(403, {"message": "403 Forbidden"})
