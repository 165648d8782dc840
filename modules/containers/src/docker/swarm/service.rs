//! The `docker_swarm_service` module: manages swarm services.

use super::spec::{self, ServiceOption};
use crate::arguments;
use crate::docker::compare::satisfies;
use crate::docker::image::pull::registry_auth_header;
use crate::docker::swarm::service_info::{describe_service, omitted_options};
use crate::docker::{json_at, json_to_value, split_image_name};
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::withheld::withhold_old_value;
use serde_json::{Value as Json, json};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Mode { Replicated = "replicated", Global = "global", ReplicatedJob = "replicated-job" } }
choices! { pub enum EndpointMode { Vip = "vip", Dnsrr = "dnsrr" } }

arguments! {
    pub struct Args {
        /// Name of the service.
        name: String,
        /// Whether the service should exist.
        state: State = State::Present,
        /// Image of the service's containers.
        image: Option<String>,
        /// Query the registry and pin the image to its digest.
        resolve_image: bool = false,
        /// Command to run, as a string or a list.
        command: Option<Value>,
        /// Arguments for the command.
        args: Option<Vec<String>>,
        /// Environment variables, as a dictionary or a list of `NAME=value`.
        env: Option<Value>,
        /// Paths of files on the host with `NAME=value` lines. Later files and `env` take
        /// precedence.
        env_files: Option<Vec<PathBuf>>,
        /// Working directory in the containers.
        working_dir: Option<String>,
        /// User to run as.
        user: Option<String>,
        /// Supplementary groups for the containers' processes.
        groups: Option<Vec<String>>,
        /// Hostname of the containers.
        hostname: Option<String>,
        /// Additional `/etc/hosts` entries, as a dictionary from hostname to address.
        hosts: Option<Map>,
        /// DNS servers.
        dns: Option<Vec<String>>,
        /// DNS resolver options.
        dns_options: Option<Vec<String>>,
        /// DNS search domains.
        dns_search: Option<Vec<String>>,
        /// Allocate a pseudo-terminal.
        tty: Option<bool>,
        /// Mount the containers' root file system read-only.
        read_only: Option<bool>,
        /// Run a minimal init process as PID 1.
        init: Option<bool>,
        /// Linux capabilities to add to the default set.
        cap_add: Option<Vec<String>>,
        /// Linux capabilities to drop.
        cap_drop: Option<Vec<String>>,
        /// Kernel parameters to set in the containers.
        sysctls: Option<Map>,
        /// Signal to stop the containers with.
        stop_signal: Option<String>,
        /// Time to wait for a container to stop before it is killed.
        stop_grace_period: Option<String>,
        /// Health check settings: `test`, `interval`, `timeout`, `retries` and `start_period`.
        healthcheck: Option<Map> {
            /// Check to run: a shell command, or a list that starts with `CMD`, `CMD-SHELL` or
            /// `NONE`. If omitted, the health check is disabled.
            test: Option<Value>,
            /// Time between checks.
            interval: Option<String>,
            /// Time limit for one check.
            timeout: Option<String>,
            /// Number of consecutive failures after which a container is unhealthy.
            retries: Option<i64>,
            /// Grace period for a container to start.
            start_period: Option<String>,
        },
        /// Labels of the service.
        labels: Option<Map>,
        /// Labels of the service's containers.
        container_labels: Option<Map>,
        /// Scheduling mode: a fixed number of tasks (`replicated`), one task per node (`global`),
        /// or tasks that run to completion (`replicated-job`).
        mode: Mode = Mode::Replicated,
        /// Number of replicas. -1 keeps the current number.
        replicas: i64 = -1,
        /// Service discovery mode: a virtual IP (`vip`) or DNS round robin (`dnsrr`).
        endpoint_mode: Option<EndpointMode>,
        /// Ports to publish, each with `target_port`, `published_port`, `protocol` and `mode`.
        publish: Option<Vec<Map>> {
            /// Port in the container.
            target_port: u16,
            /// Port on the nodes. Defaults to a free port.
            published_port: Option<u16>,
            /// Protocol: `tcp`, `udp` or `sctp`.
            protocol: Option<String>,
            /// Publish on all nodes (`ingress`) or only on nodes that run a task (`host`).
            mode: Option<String>,
        },
        /// Networks to connect to: names, or dictionaries with `name`, `aliases` and `options`.
        networks: Option<Vec<Value>> {
            /// Name of the network.
            name: String,
            /// Additional names for the service in this network.
            aliases: Option<Vec<String>>,
            /// Options for the network driver.
            options: Option<Map>,
        },
        /// Volumes and paths to mount in the containers.
        mounts: Option<Vec<Map>> {
            /// Volume name or host path to mount.
            source: Option<String>,
            /// Path in the container.
            target: String,
            /// Mount type: `bind`, `volume`, `tmpfs` or `npipe`.
            kind as "type": Option<String>,
            /// Mount read-only.
            readonly: Option<bool>,
            /// Labels of the volume.
            labels: Option<Map>,
            /// Propagation mode of a bind mount.
            propagation: Option<String>,
            /// Do not populate a new volume with the image's files.
            no_copy: Option<bool>,
            /// Volume driver settings.
            driver_config: Option<Map> {
                /// Name of the volume driver.
                name: Option<String>,
                /// Options for the volume driver.
                options: Option<Map>,
            },
            /// Size of a tmpfs mount.
            tmpfs_size: Option<String>,
            /// Mode of a tmpfs mount.
            tmpfs_mode: Option<Value>,
        },
        /// Configs to mount, each with `config_name`, `filename`, `uid`, `gid` and `mode`.
        configs: Option<Vec<Map>> {
            /// ID of the config.
            config_id: Option<String>,
            /// Name of the config.
            config_name: String,
            /// File name in the container. Defaults to `config_name`.
            filename: Option<String>,
            /// User ID of the file's owner.
            uid: Option<String>,
            /// Group ID of the file.
            gid: Option<String>,
            /// Mode of the file.
            mode: Option<Value>,
        },
        /// Secrets to mount, each with `secret_name`, `filename`, `uid`, `gid` and `mode`.
        secrets: Option<Vec<Map>> {
            /// ID of the secret.
            secret_id: Option<String>,
            /// Name of the secret.
            secret_name: String,
            /// File name in the container. Defaults to `secret_name`.
            filename: Option<String>,
            /// User ID of the file's owner.
            uid: Option<String>,
            /// Group ID of the file.
            gid: Option<String>,
            /// Mode of the file.
            mode: Option<Value>,
        },
        /// Resource limits: `cpus` and `memory`.
        limits: Option<Map> {
            /// Maximum number of CPUs.
            cpus: Option<f64>,
            /// Memory limit, such as `512M`.
            memory: Option<String>,
        },
        /// Resource reservations: `cpus` and `memory`.
        reservations: Option<Map> {
            /// Number of CPUs to reserve.
            cpus: Option<f64>,
            /// Memory to reserve, such as `512M`.
            memory: Option<String>,
        },
        /// Logging settings: `driver` and `options`.
        logging: Option<Map> {
            /// Logging driver.
            driver: Option<String>,
            /// Options for the logging driver.
            options: Option<Map>,
        },
        /// Placement settings: `constraints`, `preferences` and `replicas_max_per_node`.
        placement: Option<Map> {
            /// Conditions that a node must meet, such as `node.role == worker`.
            constraints: Option<Vec<String>>,
            /// How to spread tasks across nodes, such as `spread: node.labels.zone`.
            preferences: Option<Vec<Map>>,
            /// Maximum number of tasks per node.
            replicas_max_per_node: Option<i64>,
        },
        /// Restart policy: `condition`, `delay`, `max_attempts` and `window`.
        restart_config: Option<Map> {
            /// When to restart a task: `none`, `on-failure` or `any`.
            condition: Option<String>,
            /// Delay before a restart.
            delay: Option<String>,
            /// Maximum number of restarts.
            max_attempts: Option<i64>,
            /// Time window in which restarts are counted.
            window: Option<String>,
        },
        /// Rolling update settings: `parallelism`, `delay`, `order`, `failure_action`, `monitor`
        /// and `max_failure_ratio`.
        update_config: Option<Map> {
            /// Number of tasks to update at a time.
            parallelism: Option<i64>,
            /// Delay between batches.
            delay: Option<String>,
            /// What to do if an updated task fails.
            failure_action: Option<String>,
            /// Time to monitor each task for failure.
            monitor: Option<String>,
            /// Fraction of tasks that may fail.
            max_failure_ratio: Option<f64>,
            /// Whether the new task starts before the old one stops: `start-first` or `stop-first`.
            order: Option<String>,
        },
        /// Rollback settings, with the same keys as `update_config`.
        rollback_config: Option<Map> {
            /// Number of tasks to roll back at a time.
            parallelism: Option<i64>,
            /// Delay between batches.
            delay: Option<String>,
            /// What to do if a rolled-back task fails.
            failure_action: Option<String>,
            /// Time to monitor each task for failure.
            monitor: Option<String>,
            /// Fraction of tasks that may fail.
            max_failure_ratio: Option<f64>,
            /// Whether the new task starts before the old one stops: `start-first` or `stop-first`.
            order: Option<String>,
        },
        /// Recreate all tasks even if nothing has changed.
        force_update: bool = false,
    } with docker connection
}

module! {
    name: "docker_swarm_service", collection: "community.docker", aliases: [], effects: World,
    traits: [controls_workloads],
    resources: |task| task.resources(Kind::SwarmService, "{name}").recreated_to_set(&["mode"]),
    doc: "Manages swarm services. Every option that the task sets is compared with the service. \
          If any differs, the service is updated, and options that the task omits are reset to \
          their defaults. Changing `mode` recreates the service.",
    examples: [
        r#"{"name": "web", "image": "nginx:1.27", "replicas": 3, "publish": [{"target_port": 80, "published_port": 8080, "mode": "host"}], "networks": ["front"]}"#,
        r#"{"name": "web", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let key = args.name.as_str();
    let existing = match host.planned_state("swarm service", key) {
        Some(planned_state) => planned_state.to_json(),
        None => find_service(key, &engine, host)?,
    };
    let build_outcome = |changes: Vec<String>, rebuilt: bool, service: Value| {
        Outcome::new()
            .with("changes", changes)
            .with("rebuilt", rebuilt)
            .with("swarm_service", service)
    };
    let id = existing["ID"].as_str().unwrap_or_default().to_string();
    let remove = |host: &mut Host| {
        let call = DockerRequest::new("DELETE", format!("/services/{}", url_encode(&id)));
        host.docker_modify(&engine, &call)?
            .map(|a| a.require_success(&format!("cannot remove the service {key}")))
            .transpose()
            .map(|_| ())
    };
    if args.state == State::Absent {
        if existing.is_null() {
            return Ok(build_outcome(Vec::new(), false, Value::map::<&str>([])));
        }
        let change = Change::new(Action::Delete, Kind::SwarmService, key).field(
            "state",
            "present",
            Value::Null,
        );
        host.perform_change(change, Value::Null, remove)?;
        return Ok(build_outcome(Vec::new(), false, Value::map::<&str>([])));
    }
    if args.image.is_none() {
        return Err(ModuleError::failed(
            "state is present but all of the following are missing: image",
        ));
    }
    let options = spec::wanted_options(args, &engine, host)?;
    let current_spec = &existing["Spec"];
    let planned = &existing["Planned"];
    let current_value = |option: &ServiceOption| {
        planned.get(option.path).cloned().unwrap_or_else(|| option.current_value(current_spec))
    };
    let differing = options.iter().filter(|option| {
        existing.is_null()
            || !satisfies(option.shape, option.strictness(), &option.wanted, &current_value(option))
    });
    let mode = mode_of(current_spec);
    let must_recreate = !existing.is_null() && mode != args.mode.word();
    let mut change = Change::new(
        if existing.is_null() { Action::Create } else { Action::Update },
        Kind::SwarmService,
        key,
    );
    for option in differing {
        let before =
            if existing.is_null() { Value::Null } else { json_to_value(&current_value(option)) };
        change = change.field(option.name, before, json_to_value(&option.wanted));
    }
    withhold_old_value(&mut change, "env");
    if must_recreate {
        change = change.field("mode", mode, args.mode.word());
    }
    let changes: Vec<String> = if existing.is_null() {
        Vec::new()
    } else {
        change.fields.iter().map(|f| f.name.clone()).collect()
    };
    if args.force_update && !existing.is_null() {
        change = change.field("force_update", false, true);
    }
    let replicas = match json_at(current_spec, "Mode.Replicated.Replicas") {
        existing if args.replicas < 0 && !existing.is_null() && !must_recreate => existing.clone(),
        _ if args.mode == Mode::Global => Json::Null,
        _ => json!(if args.replicas < 0 { 1 } else { args.replicas }),
    };
    let service = json_to_value(&describe_service(&options, args.mode.word(), &replicas));
    if change.fields.is_empty() {
        return Ok(build_outcome(changes, false, service));
    }
    // An update resets the options that the task omits to their defaults.
    for (name, actual) in omitted_options(&options, current_spec) {
        change = change.field(name, json_to_value(&actual), Value::Null);
    }
    if must_recreate {
        change = change.field("recreated", false, true);
    }
    let mut wanted = json!({"Name": key, "TaskTemplate": {"ContainerSpec": {}}});
    wanted["Mode"] = match args.mode {
        _ if !existing.is_null() && !must_recreate => current_spec["Mode"].clone(),
        Mode::Replicated => json!({"Replicated": {"Replicas": replicas}}),
        Mode::Global => json!({"Global": {}}),
        Mode::ReplicatedJob => {
            json!({"ReplicatedJob": {"TotalCompletions": replicas, "MaxConcurrent": replicas}})
        }
    };
    for option in &options {
        spec::set_at_path(&mut wanted, option.path, option.wanted.clone());
    }
    let force_update_count =
        json_at(current_spec, "TaskTemplate.ForceUpdate").as_i64().unwrap_or(0)
            + i64::from(args.force_update);
    spec::set_at_path(&mut wanted, "TaskTemplate.ForceUpdate", json!(force_update_count));
    let planned_state = json!({"ID": "", "Spec": wanted, "Planned": options.iter().map(|p| (p.path.to_string(), p.wanted.clone())).collect::<serde_json::Map<_, _>>()});
    host.perform_change(change, Value::from_json(&planned_state), |host| {
        let path = if existing.is_null() || must_recreate {
            if must_recreate {
                remove(host)?;
            }
            "/services/create".to_string()
        } else {
            format!(
                "/services/{}/update?version={}",
                url_encode(&id),
                json_at(&existing, "Version.Index")
            )
        };
        // The nodes pull the image with the credentials in this request.
        let repository =
            args.image.as_deref().map(|image| split_image_name(image).0).unwrap_or_default();
        let headers = registry_auth_header(repository, host)?
            .map(|auth| ("X-Registry-Auth", auth))
            .into_iter()
            .collect();
        let response = host.docker_modify(
            &engine,
            &DockerRequest { headers, ..DockerRequest::post(path, &wanted) },
        )?;
        let response = response
            .map(|a| a.require_success(&format!("cannot create or update the service {key}")))
            .transpose();
        let response = match response {
            Err(ModuleError::Failed(mut failure)) if must_recreate => {
                // The old service was deleted because its mode is immutable and names are unique.
                // Try to restore it.
                let restore_response = host.docker_modify(
                    &engine,
                    &DockerRequest::post("/services/create", current_spec),
                )?;
                if restore_response.is_some_and(|answer| answer.status < 400) {
                    failure.message += &format!("; the service {key} was restored");
                }
                return Err(ModuleError::Failed(failure));
            }
            other => other?,
        };
        for warning in response
            .map(|a| a.json())
            .iter()
            .flat_map(|a| a["Warnings"].as_array().cloned().unwrap_or_default())
        {
            host.warn(format!("Docker warning: {}", warning.as_str().unwrap_or_default()));
        }
        let after = find_service(key, &engine, host)?;
        match options.iter().find(|option| {
            !satisfies(
                option.shape,
                option.strictness(),
                &option.wanted,
                &option.current_value(&after["Spec"]),
            )
        }) {
            Some(option) => Err(Failure::new(format!(
                "the service {key} did not converge: its {} is {}",
                option.name,
                option.current_value(&after["Spec"])
            ))
            .into()),
            None => Ok(()),
        }
    })?;
    Ok(build_outcome(changes, must_recreate, service))
}

/// Returns the service with this name, or null if there is none.
fn find_service(name: &str, engine: &Engine, host: &mut Host) -> Result<Json, ModuleError> {
    let filter = json!({"name": [name]}).to_string();
    let response = host.docker_read(
        engine,
        &DockerRequest::new("GET", format!("/services?filters={}", url_encode(&filter))),
    )?;
    if response.status == 503 {
        return Err(host.defer_failure(
            Failure::new(response.message())
                .hint("services can only be managed on a swarm manager: see `docker_swarm`"),
        ));
    }
    let found = response.require_success("cannot list services")?.json();
    Ok(found
        .as_array()
        .into_iter()
        .flatten()
        .find(|s| json_at(s, "Spec.Name") == name)
        .cloned()
        .unwrap_or_default())
}

fn mode_of(spec: &Json) -> &'static str {
    let mode = &spec["Mode"];
    if mode.get("Global").is_some() {
        "global"
    } else if mode.get("ReplicatedJob").is_some() {
        "replicated-job"
    } else {
        "replicated"
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server};

    #[test]
    fn plan_continues_if_an_image_is_not_pushed_yet() {
        let found = r#"{"Descriptor": {"digest": "sha256:12"}}"#;
        let server = Server::start(&[
            ("/services?filters=%7B%22name%22%3A%5B%22web%22%5D%7D", "200 OK", "[]"),
            ("/distribution/registry%3A5000/there%3A1/json", "200 OK", found),
            (
                "/distribution/registry%3A5000/to-come%3A1/json",
                "404 Not Found",
                r#"{"message": "manifest unknown"}"#,
            ),
        ]);
        let mut harness = ModuleHarness::new();
        let args = |image: &str| json!({"name": "web", "image": format!("registry:5000/{image}:1"), "resolve_image": true, "docker_host": server.url});
        let plan = harness.run(false, &MODULE, args("there"));
        let image = plan.changes[0]
            .fields
            .iter()
            .find(|field| field.name == "image")
            .map(|field| field.after.to_string());
        assert_eq!(image.as_deref(), Some("registry:5000/there:1@sha256:12"));
        harness.host.clear_overlay();
        match harness.run(false, &MODULE, args("to-come")).result {
            Err(ModuleError::Unknown(why)) => {
                assert!(why.contains("registry:5000/to-come:1: manifest unknown"), "{why}")
            }
            other => panic!("a plan cannot know yet: {other:?}"),
        }
        assert!(harness.expect_failure(&MODULE, args("to-come")).contains("manifest unknown"));
    }

    #[test]
    fn sysctls_are_planned_as_strings() {
        let server = Server::start(&[(
            "/services?filters=%7B%22name%22%3A%5B%22web%22%5D%7D",
            "200 OK",
            "[]",
        )]);
        let args = json!({"name": "web", "image": "nginx:1", "sysctls": {"net.core.somaxconn": 1024}, "docker_host": server.url});
        let plan = ModuleHarness::new().run(false, &MODULE, args);
        let field = plan.changes[0].fields.iter().find(|field| field.name == "sysctls").unwrap();
        assert_eq!(field.after.to_json(), json!({"net.core.somaxconn": "1024"}));
    }
}
