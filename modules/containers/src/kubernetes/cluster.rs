//! The `k8s_cluster_info` module: returns a cluster's version and resource kinds.

use super::api::Api;
use crate::arguments;
use contract::module;
use host::Host;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;

arguments! {
    pub struct Args {
        /// Ignored. The cluster is always queried.
        invalidate_cache: bool = true => NoEffect,
    } with kubernetes connection
}

module! {
    name: "k8s_cluster_info", collection: "kubernetes.core", aliases: [], effects: World, foresight: Reads,
    doc: "Returns the Kubernetes version and the resource kinds of a cluster. Fails if the \
          cluster is unreachable.",
    examples: [r#"{"kubeconfig": "/root/.kube/config"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let cluster = args.cluster(host)?;
    let base = cluster.base.clone();
    let api = Api::new(cluster);
    let version = api.get_json("/version", host)?;
    let mut kinds = Map::default();
    for group in api.get_json("/api", host)?["versions"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Json::as_str)
    {
        kinds.insert(
            Value::str(group),
            describe_resources(&api.get_json(&format!("/api/{group}"), host)?, true),
        );
    }
    for group in api.get_json("/apis", host)?["groups"].as_array().into_iter().flatten() {
        for version in group["versions"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|version| version["groupVersion"].as_str())
        {
            let preferred = group["preferredVersion"]["groupVersion"] == version;
            kinds.insert(
                Value::str(version),
                describe_resources(&api.get_json(&format!("/apis/{version}"), host)?, preferred),
            );
        }
    }
    let path = |path: Option<&std::path::PathBuf>| {
        Value::from(path.map(|path| path.display().to_string()))
    };
    let connection = Value::map([
        ("host", Value::str(&base.url)),
        ("cert_file", path(base.client_certificate.as_ref().map(|(certificate, _)| certificate))),
        ("ssl_ca_cert", path(base.ca_path.as_ref())),
        ("verify_ssl", base.validate_certs.into()),
        ("username", base.login.as_ref().map(|(user, _)| user.clone()).into()),
        (
            "password",
            base.login
                .as_ref()
                .map(|(_, password)| Value::str(password).into_secret())
                .unwrap_or_default(),
        ),
        ("proxy", base.proxy.as_deref().map(host::clients::http::without_credentials).into()),
    ]);
    let server = Value::map([("kubernetes", Value::from_json(&version))]);
    let version =
        Value::map([("client", Value::str(env!("CARGO_PKG_VERSION"))), ("server", server)]);
    Ok(Outcome::new().with("apis", kinds).with("connection", connection).with("version", version))
}

/// Converts an API version's resource list to a map from kind to its names and properties, without
/// subresources.
fn describe_resources(list: &Json, preferred: bool) -> Value {
    let resources = list["resources"].as_array().into_iter().flatten();
    // Skip subresources such as `pods/log`.
    let kinds =
        resources.filter(|resource| !resource["name"].as_str().unwrap_or("/").contains('/'));
    Value::map(kinds.filter_map(|resource| {
        let field = |name: &str| Value::from_json(&resource[name]);
        let list =
            |name: &str| Value::list(field(name).as_list().unwrap_or_default().iter().cloned());
        let described = Value::map([
            ("name", field("name")),
            ("singular_name", field("singularName")),
            ("namespaced", field("namespaced")),
            ("preferred", preferred.into()),
            ("short_names", list("shortNames")),
            ("categories", list("categories")),
        ]);
        Some((resource["kind"].as_str()?, described))
    }))
}

#[cfg(test)]
mod tests {
    use super::super::server::Server;
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    #[test]
    fn kinds_by_group_and_version() {
        let server = Server::start();
        let (outcome, changes) =
            ModuleHarness::new().assert_converges(&MODULE, json!({"host": server.url}));
        let returned = Value::from(outcome.returns).to_json();
        assert!(changes.is_empty());
        assert_eq!(returned["version"]["server"]["kubernetes"]["gitVersion"], "v1.31.0");
        assert_eq!(returned["apis"]["apps/v1"]["Deployment"]["name"], "deployments");
        assert_eq!(returned["apis"]["v1"].as_object().unwrap().len(), 3);
    }

    #[test]
    fn the_client_certificate_is_part_of_the_connection() {
        let server = Server::start();
        let args = json!({"host": server.url, "client_cert": "/scratch/admin.crt"});
        let (outcome, _) = ModuleHarness::new().apply(&MODULE, args);
        let returned = Value::from(outcome.returns).to_json();
        let file = returned["connection"]["cert_file"].as_str().unwrap();
        assert!(file.ends_with("/admin.crt"), "{file}");
    }
}
