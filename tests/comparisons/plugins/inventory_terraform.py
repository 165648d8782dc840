"""Terraform state. The option lists are those of cloud.terraform 4.0.0."""

from __future__ import annotations

import json
from typing import Any

from common import constructed, options_of, switched
from spec import HOME, URL, Plugin, Request, Response, Sample


def state(name: str) -> str:
    """Returns a state with one machine in the root module and one in a child module."""

    def resource(kind: str, provider: str, host: str, **more: str) -> dict[str, Any]:
        attributes = {"id": host, "name": host, "index": 7, "tags": {"Name": host, "Role": "web"}}
        source = f'provider["registry.terraform.io/{provider}"]'
        return {"mode": "managed", "type": kind, "name": host, "provider": source, "instances": [{"attributes": attributes}], **more}

    resources = [resource("hcloud_server", "hetznercloud/hcloud", "hetzner")]
    for kind, provider in [("aws_instance", "hashicorp/aws"), ("ansible_host", "ansible/ansible")]:
        resources += [resource(kind, provider, name), resource(kind, provider, f"{name}-child", module="module.child")]
    return json.dumps({"version": 4, "resources": resources})


def serve(request: Request) -> Any:
    if request.path.startswith("/states/"):
        return state("staging" if "/staging/" in request.path else "bucket")
    return Response("", 404)


TERRAFORM = f"""#!/bin/sh
echo "in ${{PWD##*/.tmp*}} $(cat main.tf.json 2>/dev/null) ${{TF_DATA_DIR:-}}" >>{HOME}/commands.log
[ "$1" = init ] || echo '{state("pulled")}'
"""
FILES = {
    "bin/terraform": TERRAFORM,
    "bin/other": TERRAFORM,
    "terraform.tfstate": state("prod"),
    "other/terraform.tfstate": state("other"),
    "terraform.tfstate.d/staging/terraform.tfstate": state("staging"),
}
S3 = {"bucket": "states", "key": "shop", "region": "eu-west-1", "access_key": "A", "secret_key": "B", "endpoints": {"s3": URL}}

STATE = Plugin(
    "inventory",
    "cloud.terraform.terraform_state",
    file_name="terraform_state.yml",
    options={"backend_type": "local", "backend_config": {"path": "terraform.tfstate"}, "hostnames": ["id"]},
    files=FILES,
    serve=serve,
    documented=options_of(
        *constructed(""),
        *["backend_config", "backend_config_files", "backend_type", "binary_path", "search_child_modules"],
        hostnames={"suboptions": ["name", "prefix", "separator"]},
        provider_mapping={"suboptions": ["provider_name", "types"]},
    ),
    samples={
        **constructed("id"),
        "backend_config": (
            Sample({"path": "other/terraform.tfstate"}, hosts=["other"]),
            Sample({"use_oidc": True}, options={"backend_type": "azurerm"}, shows=['{"azurerm":{"use_oidc":true}}']),
            Sample({"workspaces": {"name": "a"}}, options={"backend_type": "remote"}, shows=['{"remote":{"workspaces":{"name":"a"}}}']),
            Sample({"workspaces": {"tags": ["a"]}}, options={"backend_type": "cloud"}, shows=['{"cloud":{'], hides=["-backend-config"]),
            Sample(S3, options={"backend_type": "s3"}, hosts=["bucket"]),
            Sample({**S3, "sse_customer_key": "k"}, options={"backend_type": "s3"}, hosts=["pulled"]),
        ),
        "backend_config_files": (
            Sample(["a.tfbackend"], files={"a.tfbackend": '\ufeffpath = "other/terraform.tfstate" # here\r\n'}, hosts=["other"]),
            Sample(["a.tfbackend"], files={"a.tfbackend": 'path = "${"a"}"\n'}, shows=[f"-backend-config={HOME}/a.tfbackend"]),
        ),
        "backend_type": Sample("consul", hosts=["pulled"]),
        "binary_path": Sample("bin/other", options={"backend_type": "consul"}, shows=["other init"]),
        "hostnames": (
            Sample([{"name": "index", "prefix": "tag:Name", "separator": "-"}], hosts=["prod-7"]),
            Sample(["tag:Role,Name"], hosts=["prod"]),
        ),
        "provider_mapping": Sample([{"provider_name": "registry.terraform.io/hetznercloud/hcloud", "types": ["hcloud_server"]}], hosts=["hetzner", "prod"]),
        "search_child_modules": Sample(True, hosts=["prod", "prod-child"]),
    },
    scenarios={
        "`path` is only for the default workspace": Sample(env={"TF_WORKSPACE": "staging"}, hosts=["staging"]),
        "`init` leaves the user's data directory alone": Sample(options={"backend_type": "consul"}, env={"TF_DATA_DIR": "mine"}, hides=["mine"]),
        "an unsupported setting is named": Sample(
            options={"backend_type": "s3", "backend_config": {**S3, "insecure": True}, "binary_path": "missing"}, fails=True, shows=["`insecure`"]
        ),
    },
)


def initialised(kind: str, config: dict[str, Any]) -> dict[str, str | None]:
    return {".terraform/terraform.tfstate": json.dumps({"backend": {"type": kind, "config": config}}), ".terraform/environment": "staging"}


STAGING = ["staging", "staging-child"]

PROVIDER = Plugin(
    "inventory",
    "cloud.terraform.terraform_provider",
    files=FILES,
    serve=serve,
    documented=options_of("binary_path", "project_path", "search_child_modules", "state_file"),
    samples={
        "binary_path": Sample("other", files=initialised("cloud", {}), shows=["other state pull", f"in {HOME}"], hides=["init"]),
        "project_path": (Sample("other", hosts=["other", "other-child"]), Sample([], hosts=[]), Sample([".", "."], fails=True)),
        "search_child_modules": Sample(False, hosts=["prod"]),
        "state_file": Sample("other/terraform.tfstate", hosts=["other", "other-child"]),
    },
    scenarios={
        "the selected workspace": Sample(files={".terraform/environment": "staging"}, hosts=STAGING),
        "the selected workspace in S3": Sample(files=initialised("s3", {**S3, "insecure": None}), hosts=STAGING),
        "the selected workspace in TF_DATA_DIR": Sample(env={"TF_DATA_DIR": "data"}, files={"data/environment": "staging"}, hosts=STAGING),
        "TF_WORKSPACE overrides the selection": Sample(env={"TF_WORKSPACE": "default"}, files=initialised("local", {}), hosts=["prod", "prod-child"]),
        "another workspace misses the cache": switched({}, {".terraform/environment": "staging"}, hosts=STAGING),
    },
)

PLUGINS = [STATE, PROVIDER]
