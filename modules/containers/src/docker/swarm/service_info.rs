//! Maps the option names that `docker_swarm_service` returns to their paths in a service's spec.

use super::spec::ServiceOption;
use crate::docker::compare::Shape;
use crate::docker::compare::Shape::{Dict, List, Set, Value};
use crate::docker::compare::is_equivalent;
use crate::docker::json_at;
use serde_json::{Value as Json, json};

/// Option name, path in the spec, and shape for comparison.
const SERVICE_OPTIONS: [(&str, &str, Shape); 50] = [
    ("args", "TaskTemplate.ContainerSpec.Args", List),
    ("cap_add", "TaskTemplate.ContainerSpec.CapabilityAdd", Set),
    ("cap_drop", "TaskTemplate.ContainerSpec.CapabilityDrop", Set),
    ("command", "TaskTemplate.ContainerSpec.Command", List),
    ("configs", "TaskTemplate.ContainerSpec.Configs", Set),
    ("constraints", "TaskTemplate.Placement.Constraints", Set),
    ("container_labels", "TaskTemplate.ContainerSpec.Labels", Dict),
    ("dns", "TaskTemplate.ContainerSpec.DNSConfig.Nameservers", List),
    ("dns_options", "TaskTemplate.ContainerSpec.DNSConfig.Options", List),
    ("dns_search", "TaskTemplate.ContainerSpec.DNSConfig.Search", List),
    ("endpoint_mode", "EndpointSpec.Mode", Value),
    ("env", "TaskTemplate.ContainerSpec.Env", Set),
    ("groups", "TaskTemplate.ContainerSpec.Groups", Set),
    ("healthcheck", "TaskTemplate.ContainerSpec.Healthcheck", Dict),
    ("hostname", "TaskTemplate.ContainerSpec.Hostname", Value),
    ("hosts", "TaskTemplate.ContainerSpec.Hosts", Set),
    ("image", "TaskTemplate.ContainerSpec.Image", Value),
    ("init", "TaskTemplate.ContainerSpec.Init", Value),
    ("labels", "Labels", Dict),
    ("limit_cpu", "TaskTemplate.Resources.Limits.NanoCPUs", Value),
    ("limit_memory", "TaskTemplate.Resources.Limits.MemoryBytes", Value),
    ("log_driver", "TaskTemplate.LogDriver.Name", Value),
    ("log_driver_options", "TaskTemplate.LogDriver.Options", Dict),
    ("mounts", "TaskTemplate.ContainerSpec.Mounts", Set),
    ("networks", "TaskTemplate.Networks", Set),
    ("placement_preferences", "TaskTemplate.Placement.Preferences", Set),
    ("publish", "EndpointSpec.Ports", Set),
    ("read_only", "TaskTemplate.ContainerSpec.ReadOnly", Value),
    ("replicas", "Mode.Replicated.Replicas", Value),
    ("replicas_max_per_node", "TaskTemplate.Placement.MaxReplicas", Value),
    ("reserve_cpu", "TaskTemplate.Resources.Reservations.NanoCPUs", Value),
    ("reserve_memory", "TaskTemplate.Resources.Reservations.MemoryBytes", Value),
    ("restart_policy", "TaskTemplate.RestartPolicy.Condition", Value),
    ("restart_policy_attempts", "TaskTemplate.RestartPolicy.MaxAttempts", Value),
    ("restart_policy_delay", "TaskTemplate.RestartPolicy.Delay", Value),
    ("restart_policy_window", "TaskTemplate.RestartPolicy.Window", Value),
    ("rollback_config", "RollbackConfig", Dict),
    ("secrets", "TaskTemplate.ContainerSpec.Secrets", Set),
    ("stop_grace_period", "TaskTemplate.ContainerSpec.StopGracePeriod", Value),
    ("stop_signal", "TaskTemplate.ContainerSpec.StopSignal", Value),
    ("sysctls", "TaskTemplate.ContainerSpec.Sysctls", Dict),
    ("tty", "TaskTemplate.ContainerSpec.TTY", Value),
    ("update_delay", "UpdateConfig.Delay", Value),
    ("update_failure_action", "UpdateConfig.FailureAction", Value),
    ("update_max_failure_ratio", "UpdateConfig.MaxFailureRatio", Value),
    ("update_monitor", "UpdateConfig.Monitor", Value),
    ("update_order", "UpdateConfig.Order", Value),
    ("update_parallelism", "UpdateConfig.Parallelism", Value),
    ("user", "TaskTemplate.ContainerSpec.User", Value),
    ("working_dir", "TaskTemplate.ContainerSpec.Dir", Value),
];

/// The suboptions of `rollback_config` and their names in the spec.
pub(super) const ROLLBACK_SUBOPTIONS: [(&str, &str); 6] = [
    ("parallelism", "Parallelism"),
    ("delay", "Delay"),
    ("failure_action", "FailureAction"),
    ("monitor", "Monitor"),
    ("max_failure_ratio", "MaxFailureRatio"),
    ("order", "Order"),
];

/// Returns the path of a service option in Docker's spec, and the shape by which it is compared.
pub(super) fn spec_path_and_shape(name: &str) -> (&'static str, Shape) {
    SERVICE_OPTIONS
        .iter()
        .find(|(known, ..)| *known == name)
        .map_or(("", Value), |(_, path, shape)| (path, *shape))
}

/// Returns the non-default options that the service has but the task omits, with their values: an
/// update drops them.
pub(super) fn omitted_options(
    task_options: &[ServiceOption],
    spec: &Json,
) -> Vec<(&'static str, Json)> {
    let omitted = SERVICE_OPTIONS.iter().filter(|(name, ..)| {
        *name != "replicas" && task_options.iter().all(|option| option.name != *name)
    });
    let values = omitted.map(|(name, path, _)| (*name, json_at(spec, path).clone()));
    values
        .filter(|(name, actual)| {
            !is_equivalent(actual, &Json::Null) && *actual != default_value(name)
        })
        .collect()
}

/// Returns the default that Docker's CLI writes for a service option, or null.
fn default_value(name: &str) -> Json {
    match name {
        "endpoint_mode" => json!("vip"),
        "restart_policy" => json!("any"),
        "restart_policy_delay" | "update_monitor" => json!(5_000_000_000i64),
        "rollback_config" => {
            json!({"Parallelism": 1, "FailureAction": "pause", "Monitor": 5_000_000_000i64, "MaxFailureRatio": 0, "Order": "stop-first"})
        }
        "stop_grace_period" => json!(10_000_000_000i64),
        "update_failure_action" => json!("pause"),
        "update_order" => json!("stop-first"),
        "update_parallelism" => json!(1),
        _ => Json::Null,
    }
}

/// Builds the return value `swarm_service`: every option as the task wants it, null where not
/// given.
pub(super) fn describe_service(options: &[ServiceOption], mode: &str, replicas: &Json) -> Json {
    let wanted =
        |name: &str| options.iter().find(|option| option.name == name).map(|option| &option.wanted);
    let mut out: serde_json::Map<String, Json> = SERVICE_OPTIONS
        .iter()
        .map(|(name, ..)| {
            (name.to_string(), wanted(name).map_or(Json::Null, |wanted| to_task_form(name, wanted)))
        })
        .collect();
    out.insert("mode".into(), json!(mode));
    out.insert("replicas".into(), replicas.clone());
    let disabled = wanted("healthcheck").map(|check| check["Test"] == json!(["NONE"]));
    out.insert("healthcheck_disabled".into(), json!(disabled));
    if disabled == Some(true) {
        out.insert("healthcheck".into(), Json::Null);
    }
    Json::Object(out)
}

/// Converts an option's value from the form of Docker's spec to that of a task.
fn to_task_form(name: &str, wanted: &Json) -> Json {
    let pick_fields = |from: &Json, names: &[(&str, &str)]| {
        names.iter().map(|(name, path)| (name.to_string(), json_at(from, path).clone())).collect()
    };
    let convert_each = |names: &[(&str, &str)]| {
        wanted
            .as_array()
            .into_iter()
            .flatten()
            .map(|item| pick_fields(item, names))
            .collect::<Json>()
    };
    let without_nulls = |mut all: Json| {
        all.as_object_mut().into_iter().for_each(|all| all.retain(|_, value| !value.is_null()));
        all
    };
    let settings = |names: &[(&str, &str)]| without_nulls(pick_fields(wanted, names));
    match name {
        "limit_cpu" | "reserve_cpu" => json!(wanted.as_f64().map(|share| share / 1e9)),
        "hosts" => {
            let lines = wanted
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Json::as_str)
                .filter_map(|line| line.split_once(' '));
            lines.map(|(address, name)| (name.to_string(), json!(address))).collect()
        }
        "publish" => convert_each(&[
            ("protocol", "Protocol"),
            ("mode", "PublishMode"),
            ("published_port", "PublishedPort"),
            ("target_port", "TargetPort"),
        ]),
        "networks" => {
            let names = [("id", "Target"), ("aliases", "Aliases"), ("options", "DriverOpts")];
            wanted
                .as_array()
                .into_iter()
                .flatten()
                .map(|network| without_nulls(pick_fields(network, &names)))
                .collect()
        }
        "configs" => convert_each(&[
            ("config_id", "ConfigID"),
            ("config_name", "ConfigName"),
            ("filename", "File.Name"),
            ("uid", "File.UID"),
            ("gid", "File.GID"),
            ("mode", "File.Mode"),
        ]),
        "secrets" => convert_each(&[
            ("secret_id", "SecretID"),
            ("secret_name", "SecretName"),
            ("filename", "File.Name"),
            ("uid", "File.UID"),
            ("gid", "File.GID"),
            ("mode", "File.Mode"),
        ]),
        "mounts" => {
            let mut all = convert_each(&[
                ("type", "Type"),
                ("source", "Source"),
                ("target", "Target"),
                ("readonly", "ReadOnly"),
                ("propagation", "BindOptions.Propagation"),
                ("no_copy", "VolumeOptions.NoCopy"),
                ("labels", "VolumeOptions.Labels"),
                ("driver_config", "VolumeOptions.DriverConfig"),
                ("tmpfs_size", "TmpfsOptions.SizeBytes"),
                ("tmpfs_mode", "TmpfsOptions.Mode"),
            ]);
            for mount in all
                .as_array_mut()
                .into_iter()
                .flatten()
                .filter(|mount| mount["driver_config"].is_object())
            {
                mount["driver_config"] = pick_fields(
                    &mount["driver_config"],
                    &[("name", "Name"), ("options", "Options")],
                );
            }
            all
        }
        "placement_preferences" => convert_each(&[("spread", "Spread.SpreadDescriptor")]),
        "healthcheck" => settings(&[
            ("test", "Test"),
            ("interval", "Interval"),
            ("timeout", "Timeout"),
            ("start_period", "StartPeriod"),
            ("retries", "Retries"),
        ]),
        "rollback_config" => settings(&ROLLBACK_SUBOPTIONS),
        _ => wanted.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(name: &'static str, wanted: Json) -> ServiceOption {
        let (path, shape) = spec_path_and_shape(name);
        ServiceOption { name, path, wanted, shape }
    }

    #[test]
    fn parts_are_reported_as_options() {
        let options = [
            part("image", json!("web:1")),
            part("limit_cpu", json!(500_000_000)),
            part("hosts", json!(["10.0.0.1 one"])),
            part("publish", json!([{"TargetPort": 80, "Protocol": "tcp", "PublishMode": "host"}])),
            part("healthcheck", json!({"Test": ["CMD", "true"], "Retries": 3})),
        ];
        let describe_service = describe_service(&options, "replicated", &json!(2));
        for (name, wanted) in [
            ("image", json!("web:1")),
            ("limit_cpu", json!(0.5)),
            ("hosts", json!({"one": "10.0.0.1"})),
            (
                "publish",
                json!([{"protocol": "tcp", "mode": "host", "published_port": null, "target_port": 80}]),
            ),
            ("healthcheck", json!({"test": ["CMD", "true"], "retries": 3})),
            ("healthcheck_disabled", json!(false)),
            ("replicas", json!(2)),
            ("user", Json::Null),
        ] {
            assert_eq!(describe_service[name], wanted, "{name}");
        }
    }

    #[test]
    fn omitted_options_are_reset() {
        let spec = json!({"Labels": {}, "EndpointSpec": {"Mode": "vip"}, "TaskTemplate": {"RestartPolicy": {"Condition": "any"},
            "ContainerSpec": {"Image": "web:1", "User": "5", "Env": ["A=1"], "StopGracePeriod": 10_000_000_000i64}}});
        let given = [part("image", json!("web:2")), part("env", json!(["A=1"]))];
        assert_eq!(omitted_options(&given, &spec), [("user", json!("5"))]);
    }
}
