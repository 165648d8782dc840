"""Google Compute Engine, with the resource manager and Google's token services."""

from __future__ import annotations

import base64
import json
import re
from typing import Any
from urllib.parse import parse_qsl

from common import SHARED_OPTIONS, cached, constructed, rsa_key_and_certificate
from spec import HOME, URL, Plugin, Request, Response, Sample

#: Each folder's folders and projects.
FOLDERS = {"1": (["2"], ["common", "no-compute"]), "2": ([], ["shop"])}
PROJECTS = {"shop": [("web", "eu-a"), ("db", "eu-b")], "common": [("bastion", "eu-a")]}


def error(status: int, reason: str) -> Response:
    return Response({"error": {"code": status, "message": reason, "errors": [{"reason": reason}]}}, status)


def issue_token(request: Request) -> Any:
    """Returns a token that names the identity and scope that it was issued for."""
    form = dict(parse_qsl(request.body))
    if request.path.endswith(":generateAccessToken"):
        if request.headers["Authorization"] != "Bearer federated":
            return error(403, "forbidden")
        return {"accessToken": "impersonated", "expireTime": "2099-01-01T00:00:00Z"}
    if "assertion" in form:
        claims = json.loads(base64.urlsafe_b64decode(form["assertion"].split(".")[1] + "=="))
        token = f"{claims['iss']}:{claims['scope'].split('/')[-1]}"
    elif form.get("subject_token") == "oidc" or form.get("refresh_token") == "r":
        token = "federated"
    elif request.path.startswith("/computeMetadata/"):
        token = request.path.split("/")[-2]
    else:
        return Response({"error": "invalid_grant"}, 400)
    return {"access_token": token, "token_type": "Bearer", "expires_in": 3600}


def resource(kind: str, project: str, name: str, zone: str) -> dict[str, Any]:
    link = f"https://www.googleapis.com/compute/v1/projects/{project}/zones/{zone}"
    if kind == "disks":
        return {"name": name, "selfLink": f"{link}/disks/{name}", "sourceImage": "global/images/debian-12"}
    return {
        "name": name,
        "zone": link,
        "selfLink": f"{link}/instances/{name}",
        "labels": {"alias": f"{name}-alias"},
        "metadata": {"items": [{"key": "role", "value": name}]},
        "networkInterfaces": [{"networkIP": f"10.0.0.{len(name)}"}],
        "disks": [{"source": f"{link}/disks/data"}, {"source": f"{link}/disks/{name}", "boot": True}],
    }


def serve(request: Request) -> Any:
    if request.path == "/oidc":
        return {"value": "oidc"} if request.headers["Authorization"] == "Bearer job" else Response("", 401)
    if request.path.lower().endswith("token"):
        return issue_token(request)
    if request.path.startswith("/computeMetadata/"):
        account = {"email": request.path.rstrip("/").split("/")[-1], "scopes": []}
        return account if "service-accounts" in request.path else Response("", 404)
    if not request.headers["Authorization"]:
        return error(401, "required")
    kind = request.path.split("/")[-1]
    if kind in ("folders", "projects"):
        folders, projects = FOLDERS[re.sub(r"\D", "", request.parameter("parent") or request.parameter("filter"))]
        return {"folders": [{"name": f"folders/{name}"} for name in folders], "projects": [{"projectId": name} for name in projects]}
    project = request.path.split("/")[-3]
    if project not in PROJECTS:
        return error(403, "accessNotConfigured" if project == "no-compute" else "forbidden")
    wanted = [(name, zone) for name, zone in PROJECTS[project] if request.parameter("filter").strip("()") in ("", f"name = {name}")]
    return {"items": {f"zones/{zone}": {kind: [resource(kind, project, name, zone)]} for name, zone in wanted}}


KEY = rsa_key_and_certificate().split("-----BEGIN CERTIFICATE")[0]
ACCOUNT = json.dumps({"type": "service_account", "client_email": "robot", "private_key": KEY, "token_uri": f"{URL}/token"})
SERVICE_ACCOUNT = {"auth_kind": "serviceaccount", "access_token": None}
IMPERSONATION = {
    "service_account_impersonation_url": "https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/robot@example.org:generateAccessToken"
}
POOL = {
    "type": "external_account",
    "audience": "//iam.googleapis.com/projects/1/locations/global/workloadIdentityPools/ci/providers/forge",
    "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
    "token_url": "https://sts.googleapis.com/v1/token",
}
URL_SOURCE = {"url": f"{URL}/oidc", "headers": {"Authorization": "Bearer job"}, "format": {"type": "json", "subject_token_field_name": "value"}}
USER = {"type": "authorized_user", "client_id": "c", "client_secret": "s", "refresh_token": "r"}


def application(credentials: dict[str, Any], **sample: Any) -> Sample:
    return Sample(
        options={"auth_kind": "application", "access_token": None},
        env={"GOOGLE_APPLICATION_CREDENTIALS": f"{HOME}/credentials.json", "GOOGLE_CLOUD_PROJECT": "shop"},
        files={"credentials.json": json.dumps(credentials), "jwt": "oidc"},
        **sample,
    )


PLUGINS = [
    Plugin(
        "inventory",
        "google.cloud.gcp_compute",
        file_name="gcp.yml",
        options={"auth_kind": "accesstoken", "access_token": "t", "projects": ["shop"], "hostnames": ["name"]},
        files={"account.json": ACCOUNT},
        serve=serve,
        host_names=[f"{name}.googleapis.com" for name in ("www", "compute", "cloudresourcemanager", "sts", "iamcredentials", "oauth2")],
        shared=SHARED_OPTIONS,
        volatile=[r"assertion=\S+"],
        samples={
            **constructed("name"),
            **cached(),
            "access_token": "t2",
            "auth_kind": "accesstoken",
            "filters": (Sample(["name = db"], hosts=["db"]), Sample(["(name = db)"], hides=["%28%28"])),
            "folders": Sample(["1"], options={"projects": None}, hosts=["bastion", "db", "web"], shows=["`no-compute` is skipped"]),
            "hostnames": (
                Sample(["labels.alias"], hosts=["db-alias", "web-alias"]),
                Sample(["hostname"], hosts=["db", "web"]),
                Sample(["privat_ip", "name"], fails=True),
            ),
            "name_suffix": Sample(".internal", hosts=["db.internal", "web.internal"]),
            "projects": (Sample(["common"], hosts=["bastion"]), Sample(["secret"], fails=True)),
            "retrieve_image_info": Sample(True, shows=['"image": "debian-12"']),
            "scopes": Sample(["auth/narrow"], options={**SERVICE_ACCOUNT, "service_account_contents": ACCOUNT}, shows=["robot:narrow"]),
            "service_account_contents": Sample(ACCOUNT, options=SERVICE_ACCOUNT, shows=["Bearer robot:compute"]),
            "service_account_email": Sample("other", options={"auth_kind": "machineaccount", "access_token": None}, shows=["Bearer other"]),
            "service_account_file": Sample(f"{HOME}/account.json", options=SERVICE_ACCOUNT, shows=["Bearer robot:compute"]),
            "use_contrib_script_compatible_sanitization": Sample(True, options={"keyed_groups": [{"key": "'a-b.c'"}]}, shows=["_a-b.c"]),
            "vars_prefix": "gcp_",
            "zones": Sample(["eu-b"], hosts=["db"]),
        },
        scenarios={
            "a key for another `auth_kind` is refused": Sample(
                options={"service_account_file": "account.json"}, fails=True, shows=["`service_account_file` requires"]
            ),
            "workload identity from a file": application({**POOL, "credential_source": {"file": f"{HOME}/jwt"}}, shows=["Bearer federated"]),
            "workload identity from a URL, with impersonation": application(
                {**POOL, **IMPERSONATION, "credential_source": URL_SOURCE}, shows=["Bearer impersonated"]
            ),
            "workload identity from AWS is refused": application(
                {**POOL, "credential_source": {"environment_id": "aws1", "url": f"{URL}/oidc"}}, fails=True, shows=["`environment_id`"]
            ),
            "a user impersonates a service account": application(
                {"type": "impersonated_service_account", "source_credentials": USER, **IMPERSONATION}, shows=["Bearer impersonated"]
            ),
        },
    )
]
