"""Azure Resource Manager, with its login service and the Azure CLI."""

from __future__ import annotations

import base64
import json
from dataclasses import replace
from typing import Any
from urllib.parse import parse_qs, urlsplit

from common import (
    SHARED_OPTIONS,
    cached,
    constructed,
    rsa_key_and_certificate,
    switched,
)
from spec import HOME, OTHER_URL, UNTRUSTED_URL, Plugin, Request, Response, Sample

#: Each subscription's machines, by resource group.
SUBSCRIPTIONS = {"prod": {"shop": ["web", "off"], "data": ["db"]}, "test": {"shop": ["test"]}}
#: The images by machine. Only marketplace and custom images have variables.
IMAGES = {
    "web": {"publisher": "Debian", "offer": "debian-12", "sku": "12", "version": "latest", "exactVersion": "1"},
    "db": {"communityGalleryImageId": "/CommunityGalleries/g/Images/i"},
}


def machine(path: str, name: str) -> dict[str, Any]:
    interfaces = [{"id": f"{path}/nic/{index}", "properties": {"primary": index == 2}} for index in (1, 2)]
    storage = {
        "imageReference": IMAGES.get(name, {"id": "/images/custom"}),
        "osDisk": {"name": "root", "osType": "Linux", "managedDisk": {"id": "/disks/root"}},
        "dataDisks": [{"name": "data", "lun": 0, "managedDisk": {"id": "/disks/data"}}],
    }
    properties = {
        "provisioningState": "Succeeded",
        "vmId": name,
        "timeCreated": "2024-01-01T00:00:00+00:00",
        "hardwareProfile": {"vmSize": "Standard_B1s"},
        "networkProfile": {"networkInterfaces": interfaces},
        "osProfile": {"computerName": name, "linuxConfiguration": {}},
        "storageProfile": storage,
    }
    kind = "Microsoft.Compute/" + "/".join(path.split("/")[7::2])
    optional = {"tags": {"role": "shop"}, "zones": ["1"]} if name == "web" else {}
    return {"id": path, "name": name, "type": kind, "location": "west-europe", "properties": properties, **optional}


def network_interface(path: str) -> dict[str, Any]:
    parts = path.split("/")
    network = "/".join([*parts[:6], "Microsoft.Network"])
    configuration = {"privateIPAddress": f"10.0.0.{parts[-1]}", "subnet": {"id": f"{network}/virtualNetworks/n/subnets/s"}}
    properties: dict[str, Any] = {"ipConfigurations": [{"properties": configuration}], "macAddress": f"00-0D-3A-00-00-0{parts[-1]}"}
    if path.endswith("/web/nic/1"):
        configuration["publicIPAddress"] = {"id": f"{network}/publicIPAddresses/front"}
        properties["networkSecurityGroup"] = {"id": f"{network}/networkSecurityGroups/open"}
    return {"id": path, "name": parts[-1], "properties": properties}


def batch_item(batch: Request, item: dict[str, str]) -> dict[str, Any]:
    """Answers one request of a batch. The endpoint is undocumented, so this has the fields that the original reads."""
    url = urlsplit(item["url"])
    result = serve(replace(batch, method=item["httpMethod"], path=url.path, query=parse_qs(url.query)))
    response = result if isinstance(result, Response) else Response(result)
    return {"name": item["name"], "httpStatusCode": response.status, "content": response.body}


def list_machines(request: Request, subscription: str, group: str) -> Any:
    groups = SUBSCRIPTIONS[subscription]
    if group and group not in groups:
        return Response({"error": {"code": "AuthorizationFailed", "message": "No access."}}, 403)
    machines = [
        machine(f"/subscriptions/{subscription}/resourceGroups/{owner}/providers/Microsoft.Compute/virtualMachines/{name}", name)
        for owner, names in groups.items()
        for name in names
        if group in ("", owner)
    ]
    if request.parameter("$skiptoken") or len(machines) == 1:
        return {"value": machines[-1:]}
    # Azure spells out the default port in these links.
    root = request.root if request.root.count(":") == 2 else f"{request.root}:443"
    return {"value": machines[:-1], "nextLink": f"{root}{request.path}?api-version=2024-07-01&$skiptoken=1"}


def id_token(request: Request) -> str:
    issuer = f"{request.root}/x/v2.0"
    claims = {"iss": issuer, "aud": "c", "tid": "x", "sub": "user", "preferred_username": "ann", "iat": 0, "exp": 2**32}
    return f"e30.{base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip('=')}."


def serve(request: Request) -> Any:
    parts = request.path.split("/")
    if request.path == "/metadata/endpoints":
        return {"resourceManager": UNTRUSTED_URL, "authentication": {"loginEndpoint": request.root}}
    if parts[-1] == "openid-configuration":
        tenant = f"{request.root}/{parts[1]}"
        oauth = f"{tenant}/oauth2/v2.0"
        return {"issuer": f"{tenant}/v2.0", "authorization_endpoint": f"{oauth}/authorize", "token_endpoint": f"{oauth}/token"}
    if parts[-2] == "userrealm":
        return {"account_type": "Managed"}
    if parts[-1] == "token":
        user = {"id_token": id_token(request)} if "grant_type=password" in request.body else {}
        return {"access_token": "t", "token_type": "Bearer", "expires_in": 3599, **user}
    if request.headers["Authorization"] != "Bearer t":
        return Response({"error": {"code": "AuthenticationFailed", "message": "No token."}}, 401)
    if request.path == "/batch":
        return {"responses": [batch_item(request, item) for item in json.loads(request.body)["requests"]]}
    if parts[-1] == "subscriptions":
        return {"value": [{"subscriptionId": name, "state": "Enabled"} for name in SUBSCRIPTIONS]}
    if parts[-1] == "instanceView":
        return {"statuses": [{"code": f"PowerState/{'deallocated' if parts[-2] == 'off' else 'running'}"}]}
    if parts[-2] == "nic":
        return network_interface(request.path)
    if parts[-2] == "publicIPAddresses":
        return {"id": request.path, "name": parts[-1], "properties": {"ipAddress": "192.0.2.1", "dnsSettings": {"fqdn": "web.example.org"}}}
    if parts[-1] == "virtualMachineScaleSets":
        return {"value": [{"id": f"{request.path}/pool", "name": "pool", "properties": {"orchestrationMode": "Uniform"}}]}
    if parts[-2] == "pool":
        return {"value": [machine(f"{request.path}/0", "pool_0")] if parts[-1] == "virtualMachines" else []}
    if parts[-1] == "virtualMachines":
        return list_machines(request, parts[2], parts[4] if parts[3] == "resourceGroups" else "")
    # This account may read its machines' interfaces, but not list all of them.
    return Response({"error": {"code": "AuthorizationFailed", "message": "No access."}}, 403)


AZ = """#!/bin/sh
case "$*" in
  "account show --query id"*) cut -d'"' -f4 "$HOME/.azure/azureProfile.json" ;;
  "cloud show --query name"*) cut -d'"' -f8 "$HOME/.azure/azureProfile.json" ;;
  "account show"*) cat "$HOME/.azure/azureProfile.json" ;;
  "account get-access-token"*) echo '{"accessToken": "t", "expires_on": 4102444800}' ;;
  *) exit 2 ;;
esac
"""
PROFILE = "[staging]\nsubscription_id = test\nclient_id = staging\nsecret = s\ntenant = x\n"
NO_LOGIN = dict.fromkeys(["client_id", "secret", "tenant", "subscription_id"])
LOGIN_ENV: dict[str, str | None] = {"AZURE_CLIENT_ID": "c", "AZURE_SECRET": "s", "AZURE_TENANT": "x", "AZURE_SUBSCRIPTION_ID": "prod"}
USER = {"secret": None, "ad_user": "ann", "password": "p"}
BATCHES = "tunes the original's batch requests, which are not used"
NOT_PASSED_ON = "the original documents this option, but does not pass it to its login"
#: The original imports these clients before the login library, although it uses none of them.
MANAGEMENT_CLIENTS = """
    authorization automation compute containerinstance containerregistry containerservice datafactory dns eventhub iothub loganalytics
    managementgroups marketplaceordering monitor mysqlflexibleservers network notificationhubs postgresqlflexibleservers privatedns rdbms
    recoveryservicesbackup resource search servicebus sql storage trafficmanager web
"""
LIBRARIES = ["azure-cli-core", "azure-identity", "azure-storage-blob", "azure-storage-file-share", "netaddr"]

PLUGINS = [
    Plugin(
        "inventory",
        "azure.azcollection.azure_rm",
        file_name="azure_rm.yml",
        options={"client_id": "c", "secret": "s", "tenant": "x", "subscription_id": "prod", "plain_host_names": True},
        files={
            "bin/az": AZ,
            ".azure/azureProfile.json": '{"id": "test", "environmentName": "AzureUSGovernment"}',
            ".azure/credentials": PROFILE,
            "jwt": "federated",
            "identity.pem": rsa_key_and_certificate(),
        },
        serve=serve,
        libraries=[*LIBRARIES, *(f"azure-mgmt-{name}" for name in MANAGEMENT_CLIENTS.split())],
        host_names=["login.microsoftonline.com", "login.microsoftonline.us", "management.azure.com", "management.usgovcloudapi.net"],
        shared=SHARED_OPTIONS,
        volatile=[r"client_assertion=ey\S+", r"content-length: \d+"],
        undocumented_env={
            **{name: [f"AZURE_{name.upper()}"] for name in ("ad_user", "adfs_authority_url", "cert_validation_mode", "client_id")},
            **{name: [f"AZURE_{name.upper()}"] for name in ("cloud_environment", "password", "profile", "secret", "subscription_id")},
            "auth_source": ["ANSIBLE_AZURE_AUTH_SOURCE"],
            "include_vm_resource_groups": ["ANSIBLE_AZURE_VM_RESOURCE_GROUPS"],
            "include_vmss_resource_groups": ["ANSIBLE_AZURE_VMSS_RESOURCE_GROUPS"],
            "oidc_token": ["AZURE_FEDERATED_TOKEN"],
            "oidc_token_file_path": ["AZURE_FEDERATED_TOKEN_FILE"],
            "tenant": ["AZURE_TENANT", "AZURE_TENANT_ID"],
            "x509_certificate_path": ["AZURE_X509_CERTIFICATE_PATH"],
        },
        samples={
            **constructed("name"),
            **cached(),
            "ad_user": Sample("bob", options=USER, shows=["username=bob"]),
            "adfs_authority_url": Sample(OTHER_URL, options=NO_LOGIN, env=LOGIN_ENV, shows=[f"{OTHER_URL}/x/oauth2"]),
            "auth_source": (Sample("msi", shows=["/metadata/identity"]), Sample("cli", shows=["az account"])),
            "cert_validation_mode": Sample("ignore", options={"cloud_environment": OTHER_URL}, differs="the original fails on a custom cloud"),
            "client_id": Sample("other", shows=["client_id=other"]),
            "cloud_environment": Sample("AzureUSGovernment", shows=["usgovcloudapi"]),
            "conditional_groups": Sample({"data": "name == 'db'"}, shows=['"data": {"hosts": ["db"]}']),
            "default_host_filters": Sample([], hosts=["db", "off", "web"]),
            "exclude_host_filters": Sample(["name == 'db'"], hosts=["web"]),
            "fail_on_template_errors": Sample(
                False, options={"hostvar_expressions": {"ansible_host": "nothing"}}, shows=['"ansible_host": "10.0.0.2"']
            ),
            "groups": replace(constructed("name")["groups"], differs="the original ignores it"),
            "hostnames": Sample(["name ~ '.eu'"], hosts=["db.eu", "web.eu"]),
            "hostvar_expressions": {"copied": "name"},
            "include_host_filters": (Sample(["name == 'db'"], hosts=["db"]), Sample([], hosts=[])),
            "include_vm_resource_groups": (
                Sample(["data"], hosts=["db"]),
                Sample([], hosts=[]),
                Sample(["data", "denied"], options={"batch_fetch": False}, hosts=["db"], shows=["a resource group is skipped"]),
            ),
            "include_vmss_resource_groups": Sample(["shop"], hosts=["db", "pool_0", "web"]),
            "oidc_token": Sample("given", options={"secret": None}, shows=["client_assertion=given"], differs=NOT_PASSED_ON),
            "oidc_token_file_path": Sample(
                f"{HOME}/jwt", options={"secret": None}, shows=["client_assertion=federated"], differs=NOT_PASSED_ON
            ),
            "password": Sample("other", options=USER, shows=["password=other"]),
            "plain_host_names": Sample(True, hosts=["db", "web"]),
            "profile": (Sample("staging", options=NO_LOGIN, shows=["client_id=staging"]), Sample("misspelt", options=NO_LOGIN, fails=True)),
            "secret": Sample("other", shows=["client_secret=other"]),
            "subscription_id": Sample("test", hosts=["test"]),
            "tenant": Sample("other", shows=["/other/oauth2"]),
            "use_contrib_script_compatible_sanitization": Sample(True, options={"conditional_groups": {"a-b": "true"}}, shows=['"a-b"']),
            "x509_certificate_path": Sample(f"{HOME}/identity.pem", options={"secret": None}, shows=["jwt-bearer"], differs=NOT_PASSED_ON),
        },
        refused={"include_arc_resource_groups": ["*"], "include_hcivm_resource_groups": ["*"]},
        no_effect={
            **dict.fromkeys(["batch_fetch", "batch_fetch_interval", "batch_fetch_timeout"], BATCHES),
            **dict.fromkeys(["api_profile", "log_mode", "log_path"], "only the collection's modules use it"),
            "disable_instance_discovery": "instance discovery is never used",
            "thumbprint": "it is computed from the certificate",
        },
        scenarios={
            "a gallery image has no variables": Sample(shows=['"image": {}']),
            "`hostvar_expressions` replaces `compose`": Sample(
                options={"hostvar_expressions": {"copied": "name"}, "compose": {"ansible_host": "name"}}, hides=['"ansible_host": "db"']
            ),
            "`conditional_groups` sees composed variables": Sample(
                options={"compose": {"copied": "name"}, "conditional_groups": {"data": "copied == 'db'"}}, shows=['"data": {"hosts": ["db"]}']
            ),
            "the CLI selects the subscription and cloud": Sample(options=NO_LOGIN, hosts=["test"], shows=["usgovcloudapi"]),
            "`az account set` misses the cache": switched({}, {".azure/azureProfile.json": '{"id": "prod"}'}, options=NO_LOGIN, hosts=["db", "web"]),
            "several subscriptions need a choice": Sample(options={"subscription_id": None}, fails=True, shows=["prod, test"]),
            "an incomplete login does not fall back to the CLI": Sample(options={"secret": None}, fails=True, hides=["az account"]),
            "the environment overrides the resource groups": Sample(
                options={"include_vm_resource_groups": ["shop"]}, env={"ANSIBLE_AZURE_VM_RESOURCE_GROUPS": "data"}, hosts=["db"]
            ),
        },
    )
]
