"""The secret stores of AWS, Google Cloud and Azure. The mocks follow their API references."""

from __future__ import annotations

import base64
import json
import subprocess
from typing import Any
from urllib.parse import parse_qs

from spec import HOME, OTHER_URL, URL, Plugin, Request, Response, Sample

PARAMETERS = {"/shop/password": "one", "/shop/db/user": "two"}
SECRETS = {"shop/db": '{"login": {"user": "ann", "port": 5432}}', "shop/mail": "three", "team/open": "four"}


def aws_error(code: str, message: str = "") -> Response:
    return Response({"__type": code, "message": message}, 400)


def serve_aws(request: Request) -> object:
    action, body = request.headers["X-Amz-Target"].split(".")[1], json.loads(request.body)
    name = body.get("Name") or body.get("Path") or body.get("SecretId") or ""
    if name.endswith("denied"):
        return aws_error("AccessDeniedException")
    if action == "GetParameter":
        value = PARAMETERS.get(name) if body["WithDecryption"] else "ciphertext"
        return {"Parameter": {"Name": name, "Value": value}} if name in PARAMETERS else aws_error("ParameterNotFound")
    if action == "GetParametersByPath":
        below = [key for key in PARAMETERS if key.startswith(f"{name}/") and (body["Recursive"] or "/" not in key[len(name) + 1 :])]
        return {"Parameters": [{"Name": key, "Value": PARAMETERS[key]} for key in below]}
    if action == "ListSecrets":
        return {"SecretList": [{"Name": key} for key in [*SECRETS, "team/denied"] if key.startswith(body["Filters"][0]["Values"][0])]}
    if name == "deleted":
        return aws_error("InvalidRequestException", "You can't perform this operation on the secret because it was marked for deletion.")
    return {"SecretString": SECRETS[name]} if name in SECRETS else aws_error("ResourceNotFoundException")


NO_KEYS = {"access_key": None, "secret_key": None}
AWS_OPTIONS = {"region": "eu-west-1", "access_key": "KEY", "secret_key": "secret", "endpoint_url": URL}
PROFILE: dict[str, Any] = {".aws/credentials": "[staging]\naws_access_key_id = STAGING\naws_secret_access_key = s\n"}
AWS_SAMPLES = {
    "access_key": Sample("OTHER", shows=["Credential=OTHER"]),
    "secret_key": "other",
    "session_token": Sample("session", shows=["x-amz-security-token: session"]),
    "profile": Sample("staging", options=NO_KEYS, files=PROFILE, env={"AWS_EC2_METADATA_DISABLED": "true"}, shows=["Credential=STAGING"]),
    "region": Sample("us-east-2", shows=["us-east-2"]),
    "endpoint_url": Sample(OTHER_URL, shows=[f"POST {OTHER_URL}"]),
}
BY_PATH = {"bypath": True}


def tolerated(term: str) -> tuple[Sample, ...]:
    return Sample("skip", terms=[term], hides=["skipped SSM", "skipped secret"]), Sample("warn", terms=[term], shows=[term, "skipped "])


def serve_google(request: Request) -> object:
    if request.path.endswith("/token"):
        fields = parse_qs(request.body)
        if "assertion" not in fields:
            return {"access_token": request.path.split("/")[-2], "expires_in": 3600, "token_type": "Bearer"}
        claims = json.loads(base64.urlsafe_b64decode(fields["assertion"][0].split(".")[1] + "=="))
        return {"access_token": f"{claims['iss']},{claims['scope']}", "expires_in": 3600, "token_type": "Bearer"}
    if "/absent/" in request.path:
        return Response({"error": {"code": 404, "message": "Secret not found."}}, 404)
    if request.path.endswith("/versions"):
        return {"versions": [{"name": f"{request.path}/7"}]}
    return {"payload": {"data": base64.b64encode(f"for {request.headers['Authorization']}".encode()).decode()}}


def service_account() -> str:
    key = subprocess.run(["openssl", "genpkey", "-algorithm", "RSA"], capture_output=True, text=True, check=True).stdout
    return json.dumps({"type": "service_account", "client_email": "ci@example.org", "private_key": key, "token_uri": f"{URL}/token"})


ACCOUNT = service_account()
AS_ACCOUNT: dict[str, Any] = {"auth_kind": "serviceaccount", "access_token": None}
GOOGLE_FALLBACKS = ["project", "auth_kind", "access_token", "service_account_file", "service_account_contents", "service_account_email"]


def serve_azure(request: Request) -> object:
    if request.path.startswith("/metadata/identity"):
        return {"access_token": "machine"}
    if request.path.endswith("/token"):
        return {"access_token": "principal"}
    return {"value": f"for {request.headers['Authorization']}"}


AZ: dict[str, Any] = {"bin/az": '#!/bin/sh\necho \'{"accessToken": "user"}\'\n'}
NO_PRINCIPAL = {"client_id": None, "secret": None, "tenant": None}

PLUGINS = [
    Plugin(
        "lookup",
        "amazon.aws.ssm_parameter",
        terms=["/shop/password"],
        options=AWS_OPTIONS,
        serve=serve_aws,
        samples={
            **AWS_SAMPLES,
            "decrypt": Sample(False, shows=["ciphertext"]),
            "bypath": Sample(True, terms=["/shop"], shows=["one"], hides=["two"]),
            "recursive": Sample(True, options=BY_PATH, terms=["/shop"], shows=["two"]),
            "shortnames": Sample(True, options=BY_PATH, terms=["/shop"], hides=["/password"]),
            "droppath": Sample(True, options=BY_PATH, terms=["/shop"], shows=["/password"], hides=["/shop/password"]),
            "on_missing": (*tolerated("/absent"), Sample("skip", options=BY_PATH, terms=["/absent"], shows=["result: {}"])),
            "on_denied": (*tolerated("/denied"), Sample("skip", options=BY_PATH, terms=["/denied"], shows=["result: {}"])),
        },
        scenarios={"half a key is an error": Sample(options={"secret_key": None}, fails=True, hides=["POST"])},
    ),
    Plugin(
        "lookup",
        "amazon.aws.secretsmanager_secret",
        terms=["shop/mail"],
        options=AWS_OPTIONS,
        serve=serve_aws,
        shared=list(AWS_SAMPLES),
        samples={
            "bypath": Sample(True, terms=["shop/"], shows=["three", "ann"]),
            "join": Sample(True, terms=["shop/mail", "team/open"], shows=["threefour"]),
            "nested": Sample(True, terms=["shop/db.login.port"], shows=['\\"5432\\"']),
            "version_id": Sample("0" * 32, shows=["0" * 32]),
            "version_stage": Sample("AWSPREVIOUS", shows=["AWSPREVIOUS"]),
            "on_missing": (*tolerated("absent"), Sample("warn", options={"nested": True}, terms=["shop/db.none"], shows=["result: []"])),
            "on_denied": (*tolerated("denied"), Sample("skip", options=BY_PATH, terms=["team/"], shows=["four", "null"])),
            "on_deleted": tolerated("deleted"),
        },
    ),
    Plugin(
        "lookup",
        "google.cloud.gcp_secret_manager",
        options={"key": "db", "project": "shop", "auth_kind": "accesstoken", "access_token": "given"},
        serve=serve_google,
        host_names=["secretmanager.googleapis.com", "secretmanager.europe-west1.rep.googleapis.com"],
        undocumented_env={name: [f"GCP_{name.upper()}"] for name in GOOGLE_FALLBACKS},
        volatile=[r"assertion=[\w.-]+"],
        samples={
            "key": Sample("mail", shows=["/secrets/mail/"]),
            "project": Sample("staging", shows=["/projects/staging/"]),
            "location": Sample("europe-west1", shows=["/locations/europe-west1/"]),
            "version": Sample("3", shows=["/versions/3:access"]),
            "access_token": Sample("other", shows=["for Bearer other"]),
            "auth_kind": Sample("accesstoken", shows=["for Bearer given"]),
            "service_account_email": Sample("vm", options={"auth_kind": "machineaccount", "access_token": None}, shows=["for Bearer vm"]),
            "service_account_contents": Sample(ACCOUNT, options=AS_ACCOUNT, shows=["for Bearer ci@"]),
            "service_account_file": Sample(f"{HOME}/key.json", options=AS_ACCOUNT, files={"key.json": ACCOUNT}, shows=["for Bearer ci@"]),
            "scopes": Sample(["narrow"], options={**AS_ACCOUNT, "service_account_contents": ACCOUNT}, shows=[",narrow"]),
            "on_error": (
                Sample("warn", options={"key": "absent"}, shows=["left empty"]),
                Sample("ignore", options={"key": "absent"}, hides=["left empty"]),
            ),
        },
    ),
    Plugin(
        "lookup",
        "azure.azcollection.azure_keyvault_secret",
        terms=["db"],
        options={"vault_url": URL, "client_id": "client", "secret": "word", "tenant": "tenant"},
        serve=serve_azure,
        host_names=["login.microsoftonline.com", "login.microsoftonline.us"],
        samples={
            "vault_url": Sample(OTHER_URL, shows=[f"GET {OTHER_URL}/secrets/db"]),
            "client_id": Sample("other", shows=["client_id=other"]),
            "secret": Sample("other", shows=["client_secret=other"]),
            "tenant": Sample("other", shows=["/other/oauth2"]),
            "oidc_token": Sample("federated", options={"secret": None}, shows=["client_assertion=federated"]),
            "oidc_token_file_path": Sample(f"{HOME}/jwt", options={"secret": None}, files={"jwt": "filed"}, shows=["client_assertion=filed"]),
            "cloud_environment": Sample("AzureUSGovernment", shows=["login.microsoftonline.us"]),
            "auth_source": Sample("cli", files=AZ, shows=["for Bearer user"]),
            "use_cli": Sample(True, files=AZ, shows=["for Bearer user"]),
            "subscription_id": Sample("staging", options=NO_PRINCIPAL, files=AZ, shows=["--subscription staging"]),
            "use_msi": (Sample(True, shows=["for Bearer machine"]), Sample(False, options=NO_PRINCIPAL, fails=True)),
            "cloud_type": Sample("usgovcloudapi", options={"use_msi": True}, shows=["vault.usgovcloudapi.net"]),
        },
    ),
]
