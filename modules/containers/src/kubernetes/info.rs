//! The `k8s_info` module: queries Kubernetes objects.

use super::api::{Api, ObjectRef};
use super::compare::{Condition, is_object_ready, to_return_value};
use crate::arguments;
use crate::kubernetes::planned;
use contract::module;
use host::Host;
use host::processes::wait::PollSettings;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::Value as Json;
use std::time::Duration;

arguments! {
    pub struct Args {
        /// Kind of the objects.
        kind: String,
        /// API group and version of the kind.
        api_version ["api", "version"]: String = "v1".to_string(),
        /// Name of a single object.
        name: Option<String>,
        /// Namespace to search. Defaults to all namespaces.
        namespace: Option<String>,
        /// Label selectors that the objects must match.
        label_selectors: Vec<String> = Vec::new(),
        /// Field selectors that the objects must match.
        field_selectors: Vec<String> = Vec::new(),
        /// Wait until at least one object matches and all matching objects are ready.
        wait: bool = false,
        /// Maximum time to wait, in seconds.
        wait_timeout: u64 = 120,
        /// Seconds between checks.
        wait_sleep: u64 = 5,
        /// Status condition to wait for, with `type`, `status` and `reason`.
        wait_condition: Option<Map> {
            /// Type of the condition, such as `Ready`.
            kind as "type": Option<String>,
            /// Required status of the condition. Defaults to `True`.
            status: Option<String>,
            /// Required reason of the condition.
            reason: Option<String>,
        },
        /// Fields to omit from the result.
        hidden_fields: Vec<String> = vec!["metadata.managedFields".to_string()],
    } with kubernetes connection
}

module! {
    name: "k8s_info", collection: "kubernetes.core", aliases: ["k8s_facts"], effects: World, foresight: Reads,
    doc: "Returns Kubernetes objects, selected by kind, name, namespace, labels and fields. The \
          content of Secrets is marked secret in the result.",
    examples: [r#"{"kind": "Pod", "namespace": "shop", "label_selectors": ["app=web"]}"#, r#"{"kind": "Node", "name": "a", "wait": true}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let mut api = Api::new(args.cluster(host)?);
    let Some(kind) = api.find_kind(&args.api_version, &args.kind, host)? else {
        if planned::find_kind(&args.api_version, &args.kind, &api, host).is_some() {
            return Err(ModuleError::Unknown(format!(
                "{}, a kind that this plan creates",
                args.kind
            )));
        }
        return Ok(Outcome::new().with("resources", Value::list([])).with("api_found", false));
    };
    let namespace = args.namespace.clone().filter(|_| kind.namespaced).unwrap_or_default();
    if planned::changes_any(&kind, &namespace, args.name.as_deref(), &api, host) {
        return Err(ModuleError::Unknown(format!("{} that this plan changes", kind.kind)));
    }
    let fetch_objects = |host: &mut Host| -> Result<Vec<Json>, ModuleError> {
        match &args.name {
            // Without a namespace, a namespaced object is found through a field selector on its
            // name instead.
            Some(name) if !kind.namespaced || !namespace.is_empty() => {
                let object = ObjectRef {
                    kind: kind.clone(),
                    namespace: namespace.clone(),
                    name: name.clone(),
                };
                Ok(api.get_object(&object, host)?.into_iter().collect())
            }
            name => {
                let mut fields = args.field_selectors.clone();
                fields.extend(name.iter().map(|name| format!("metadata.name={name}")));
                api.list_objects(&kind, &namespace, &args.label_selectors, &fields, host)
            }
        }
    };
    let found = if args.wait {
        wait_until_ready(args, host, &fetch_objects)?
    } else {
        fetch_objects(host)?
    };
    let resources = found.iter().map(|object| to_return_value(object, &args.hidden_fields));
    Ok(Outcome::new().with("resources", Value::list(resources)).with("api_found", true))
}

/// Polls `fetch_objects` until it finds at least one object and all are ready, and returns them.
/// Fails after `wait_timeout`.
fn wait_until_ready(
    args: &Args,
    host: &mut Host,
    fetch_objects: &dyn Fn(&mut Host) -> Result<Vec<Json>, ModuleError>,
) -> Result<Vec<Json>, ModuleError> {
    let text = |name: &str| {
        args.wait_condition.as_ref().and_then(|given| given.get(name)).map(ToString::to_string)
    };
    let condition = text("type").map(|kind| Condition {
        kind,
        status: text("status").unwrap_or_else(|| "True".into()),
        reason: text("reason"),
    });
    let polling = PollSettings {
        delay: Duration::ZERO,
        timeout: Duration::from_secs(args.wait_timeout),
        interval: Duration::from_secs(args.wait_sleep),
    };
    let what = format!("whether there is a {} that is ready", args.kind);
    let found = host.wait_until(polling, &what, |host| {
        let found = fetch_objects(host)?;
        Ok((!found.is_empty()
            && found.iter().all(|object| is_object_ready(object, condition.as_ref())))
        .then_some(found))
    })?;
    found.ok_or_else(|| {
        Failure::new(format!("no {} is ready after {} seconds", args.kind, args.wait_timeout))
            .with("api_found", true)
            .into()
    })
}
