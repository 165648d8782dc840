"""Docker, Kubernetes and Consul."""

from __future__ import annotations

import json
from typing import Any

from common import SHARED_OPTIONS, cached, constructed, options_of, switched
from spec import HOME, OTHER_URL, UNTRUSTED_URL, URL, Plugin, Request, Response, Sample


def docker(request: Request) -> Any:
    if request.path.endswith("/version"):
        return {"ApiVersion": "1.47", "Version": "27.0.0"}
    if request.path.endswith("/containers/json"):
        return [{"Id": f"id-{name}", "Names": [f"/{name}"]} for name in ("web", "db")]
    name = request.path.split("/")[-2][len("id-") :]
    ports = {f"{port}/tcp": [{"HostIp": "0.0.0.0", "HostPort": f"1{port}"}] for port in (22, 2222)}
    config = {"Image": "nginx", "Labels": {"com.docker.stack.namespace": "shop"}}
    return {"Id": f"id-{name}", "Name": f"/{name}", "State": {"Running": name == "web"}, "Config": config, "NetworkSettings": {"Ports": ports}}


# Without the connection variables, an option has an effect only if it changes the requests.
TLS = {"docker_host": "tcp://127.0.0.1:8443", "configure_docker_daemon": False}
VERIFIED = {**TLS, "validate_certs": True, "ca_path": f"{HOME}/untrusted-ca.pem"}
CLIENT = {**VERIFIED, "client_cert": f"{HOME}/client.pem", "client_key": f"{HOME}/client.key"}
SSH = {"connection_type": "ssh"}

DOCKER = Plugin(
    "inventory",
    "community.docker.docker_containers",
    file_name="docker.yml",
    serve=docker,
    sockets=["/run/docker.sock"],
    shared=SHARED_OPTIONS,
    samples={
        **constructed("docker_name"),
        "add_legacy_groups": Sample(True, shows=['"stack_shop"']),
        "api_version": Sample("1.45", shows=["/v1.45/"]),
        "ca_path": Sample(VERIFIED["ca_path"], options=VERIFIED),
        "client_cert": Sample(CLIENT["client_cert"], options=CLIENT, shows=["client certificate"]),
        "client_key": Sample(CLIENT["client_key"], options=CLIENT, shows=["client certificate"]),
        "configure_docker_daemon": Sample(False, hides=["ansible_docker_"]),
        "connection_type": ("docker-cli", "ssh"),
        "default_ip": Sample("192.0.2.1", options=SSH),
        "docker_host": "tcp://127.0.0.1:8080",
        "filters": (
            Sample([{"include": "docker_state.Running"}, {"exclude": True}], hosts=["web"]),
            Sample([{"exlude": True}], fails=True),
        ),
        "private_ssh_port": Sample(2222, options=SSH, shows=["12222"]),
        "timeout": 5,
        "tls": Sample(True, options=TLS),
        "tls_hostname": Sample("wrong.example.org", options=VERIFIED, fails=True),
        "use_ssh_client": True,
        "validate_certs": Sample(True, options={**TLS, "tls": True}, fails=True),
        "verbose_output": Sample(True, shows=["docker_config"]),
    },
    scenarios={"groups see the host's variables first": Sample(options={"groups": {"front": "docker_name == 'web'"}}, shows=['"front"'])},
    no_effect={"debug": "it only makes the original log"},
)


def kubernetes(request: Request) -> Any:
    kind = request.path.split("/")[-1]
    if kind == "v1":
        kinds = [("namespaces", "Namespace", False), ("pods", "Pod", True), ("services", "Service", True)]
        resources = [{"name": name, "kind": title, "namespaced": namespaced, "verbs": ["list"]} for name, title, namespaced in kinds]
        return {"groupVersion": "v1", "resources": resources}
    if kind == "namespaces":
        return {"items": [{"metadata": {"name": name}} for name in ("shop", "data")]}
    namespace = request.path.split("/")[-2]
    if kind == "pods":
        return {"items": [{"metadata": {"name": namespace, "namespace": namespace}, "status": {"containerStatuses": [{"name": "app"}]}}]}
    if kind == "services":
        return {"items": [{"metadata": {"name": f"{namespace}-service"}, "spec": {"externalName": "example.org"}}]}
    return Response({"kind": "Status", "code": 404}, 404)


def kubeconfig(current: str) -> str:
    clusters = [{"name": name, "cluster": {"server": url}} for name, url in [("prod", URL), ("test", OTHER_URL)]]
    contexts = [{"name": name, "context": {"cluster": name, "user": "ann"}} for name in ("prod", "test")]
    return json.dumps({"current-context": current, "clusters": clusters, "contexts": contexts, "users": [{"name": "ann", "user": {"token": "t"}}]})


def connection(shows: str, **settings: Any) -> Sample:
    return Sample([settings], shows=[shows])


SECURE = {"host": UNTRUSTED_URL, "api_key": "t"}
CA, CERTIFICATE, KEY = (f"{HOME}/{name}" for name in ("untrusted-ca.pem", "client.pem", "client.key"))
CONNECTION_OPTIONS = ["name", "kubeconfig", "context", "host", "api_key", "username", "password", "namespaces", "validate_certs", "verify_ssl"]
CONNECTION_OPTIONS += ["client_cert", "cert_file", "client_key", "key_file", "ca_cert", "ssl_ca_cert"]

KUBERNETES = Plugin(
    "inventory",
    "kubernetes.core.k8s",
    file_name="k8s.yml",
    files={".kube/config": kubeconfig("prod"), "other": kubeconfig("test")},
    serve=kubernetes,
    # The options of kubernetes.core 2.4; version 6 removed the plugin.
    documented=options_of(connections={"suboptions": CONNECTION_OPTIONS}),
    samples={
        "connections": (
            connection('"own": {"children"', name="own"),
            connection(OTHER_URL, kubeconfig=f"{HOME}/other"),
            connection(OTHER_URL, context="test"),
            connection("Bearer given", host=URL, api_key="given"),
            connection("Basic YW5uOnA=", host=URL, username="ann", password="p"),
            connection(UNTRUSTED_URL, **SECURE, validate_certs=False),
            connection(UNTRUSTED_URL, **SECURE, verify_ssl=False),
            connection("client certificate", **SECURE, ca_cert=CA, client_cert=CERTIFICATE, client_key=KEY),
            connection("client certificate", **SECURE, ssl_ca_cert=CA, cert_file=CERTIFICATE, key_file=KEY),
            Sample([{"namespaces": ["shop"]}], hosts=["shop-service", "shop_app"], shows=['"external_name": "example.org"']),
            Sample([{"namespaces": "shop"}], fails=True),
            Sample([{"contxt": "test"}], fails=True, shows=["contxt"]),
        ),
    },
    scenarios={
        "K8S_AUTH_CONTEXT": Sample(env={"K8S_AUTH_CONTEXT": "test"}, shows=[OTHER_URL], hides=[URL]),
        "KUBECONFIG": Sample(env={"KUBECONFIG": f"{HOME}/other"}, shows=[OTHER_URL], hides=[URL]),
        "another context misses the cache": switched({}, {".kube/config": kubeconfig("test")}, shows=[OTHER_URL]),
    },
)


def consul(request: Request) -> Any:
    # Consul filters its catalogue by the token's permissions, and does not report an error.
    names = ["web", "db"] if request.headers["X-Consul-Token"] == "t" else ["web"]
    if request.path == "/v1/catalog/nodes":
        return [{"Node": name} for name in names]
    return {"Node": {"Node": request.path.split("/")[-1], "Address": "192.0.2.1", "Datacenter": "dc1"}, "Services": []}


def variable(name: str) -> dict[str, Any]:
    return {"env": [{"name": f"CONSUL_{name}"}]}


CONSUL = Plugin(
    "inventory",
    "consul",
    options={"url": URL},
    serve=consul,
    # Ansible has no such plugin. These are the options in the manual.
    documented=options_of(
        *cached(),
        "filter",
        "filters",
        ca_path=variable("CACERT"),
        datacenter=variable("DATACENTER"),
        namespace=variable("NAMESPACE"),
        partition=variable("PARTITION"),
        token=variable("HTTP_TOKEN"),
        url=variable("HTTP_ADDR"),
        validate_certs=variable("HTTP_SSL_VERIFY"),
    ),
    samples={
        **cached(),
        "ca_path": Sample(CA, options={"url": UNTRUSTED_URL}),
        "datacenter": Sample("dc2", shows=["dc=dc2"]),
        "filter": Sample("Node", shows=["filter=Node"]),
        "filters": Sample(["consul_datacenter == 'dc2'"], hosts=[]),
        "namespace": Sample("shop", shows=["ns=shop"]),
        "partition": Sample("shop", shows=["partition=shop"]),
        "token": Sample("t", hosts=["db", "web"]),
        "url": OTHER_URL,
        "validate_certs": Sample(False, options={"url": UNTRUSTED_URL}),
    },
    scenarios={
        "the token is in a file": Sample(env={"CONSUL_HTTP_TOKEN_FILE": "token"}, files={"token": "t\n"}, hosts=["db", "web"]),
        "a client certificate": Sample(
            options={"url": UNTRUSTED_URL, "ca_path": CA}, env={"CONSUL_CLIENT_CERT": CERTIFICATE, "CONSUL_CLIENT_KEY": KEY}, shows=["client certificate"]
        ),
    },
)

PLUGINS = [DOCKER, KUBERNETES, CONSUL]
