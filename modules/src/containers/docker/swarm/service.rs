//! Module `docker_swarm_service`: services of a swarm.

use super::spec::{self, Part};
use crate::containers::docker::compare::satisfies;
use crate::containers::docker::image::pull::credentials;
use crate::containers::docker::swarm::service_info::{spare, told};
use crate::containers::docker::{at, image_parts, value};
use crate::{arguments, choices, module};
use host::Host;
use host::clients::docker::{Call, Engine, escaped};
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::path::PathBuf;

choices! { pub enum State { Present = "present", Absent = "absent" } }
choices! { pub enum Mode { Replicated = "replicated", Global = "global", ReplicatedJob = "replicated-job" } }
choices! { pub enum EndpointMode { Vip = "vip", Dnsrr = "dnsrr" } }

arguments! {
    pub struct Args {
        /// The service's name.
        name: String,
        /// Whether it is there.
        state: State = State::Present,
        /// The image.
        image: Option<String>,
        /// Asks the registry for the image's digest.
        resolve_image: bool = false,
        /// Program, as a line or a list.
        command: Option<Value>,
        /// Its arguments.
        args: Option<Vec<String>>,
        /// Environment: a dictionary, or a list of `NAME=value`.
        env: Option<Value>,
        /// Files of the host with lines `NAME=value`; later ones and `env` win.
        env_files: Option<Vec<PathBuf>>,
        /// Working folder.
        working_dir: Option<String>,
        /// Who runs it.
        user: Option<String>,
        /// Other groups of its processes.
        groups: Option<Vec<String>>,
        /// Host name inside.
        hostname: Option<String>,
        /// Lines of /etc/hosts: addresses by name.
        hosts: Option<Map>,
        /// Servers of names.
        dns: Option<Vec<String>>,
        /// Options of the resolver.
        dns_options: Option<Vec<String>>,
        /// Domains to search.
        dns_search: Option<Vec<String>>,
        /// Gives it a terminal.
        tty: Option<bool>,
        /// Whether its root is read-only.
        read_only: Option<bool>,
        /// Runs a small init as first process.
        init: Option<bool>,
        /// Capabilities it has besides the usual ones.
        cap_add: Option<Vec<String>>,
        /// Capabilities it has not.
        cap_drop: Option<Vec<String>>,
        /// Parameters of the kernel.
        sysctls: Option<Map>,
        /// The signal that stops.
        stop_signal: Option<String>,
        /// How long it has to stop.
        stop_grace_period: Option<String>,
        /// Health check: `test`, `interval`, `timeout`, `retries`, `start_period`.
        healthcheck: Option<Map> {
            /// The command: a line for the shell, or a list that begins with `CMD`, `CMD-SHELL` or `NONE`. Without one there is no check.
            test: Option<Value>,
            /// How long between two checks.
            interval: Option<String>,
            /// How long one may take.
            timeout: Option<String>,
            /// How many have to fail in a row.
            retries: Option<i64>,
            /// How long it has to start.
            start_period: Option<String>,
        },
        /// Labels of the service.
        labels: Option<Map>,
        /// Labels of its containers.
        container_labels: Option<Map>,
        /// How tasks are made: so many, one a node, or until they end.
        mode: Mode = Mode::Replicated,
        /// How many; -1 leaves it as it is.
        replicas: i64 = -1,
        /// How it is found.
        endpoint_mode: Option<EndpointMode>,
        /// Ports: each with `target_port`, `published_port`, `protocol`, `mode`.
        publish: Option<Vec<Map>> {
            /// The port inside.
            target_port: u16,
            /// The port outside; one that is free unless given.
            published_port: Option<u16>,
            /// The protocol: `tcp`, `udp` or `sctp`.
            protocol: Option<String>,
            /// Whether it is open on all nodes (`ingress`) or on those that run a task (`host`).
            mode: Option<String>,
        },
        /// Networks: names, or dictionaries with `name`, `aliases`, `options`.
        networks: Option<Vec<Value>> {
            /// Its name.
            name: String,
            /// Other names of the service there.
            aliases: Option<Vec<String>>,
            /// Options of its driver.
            options: Option<Map>,
        },
        /// Mounts.
        mounts: Option<Vec<Map>> {
            /// What is mounted: a volume or a path.
            source: Option<String>,
            /// The path inside.
            target: String,
            /// Its type: `bind`, `volume`, `tmpfs` or `npipe`.
            kind as "type": Option<String>,
            /// Whether it is read-only.
            readonly: Option<bool>,
            /// Labels of the volume.
            labels: Option<Map>,
            /// How mounts below it are passed on.
            propagation: Option<String>,
            /// Leaves a new volume empty.
            no_copy: Option<bool>,
            /// Who makes the volume.
            driver_config: Option<Map> {
                /// The driver.
                name: Option<String>,
                /// Its options.
                options: Option<Map>,
            },
            /// The size of a tmpfs.
            tmpfs_size: Option<String>,
            /// The mode of a tmpfs.
            tmpfs_mode: Option<Value>,
        },
        /// Configurations: each with `config_name`, `filename`, `uid`, `gid`, `mode`.
        configs: Option<Vec<Map>> {
            /// Its identity.
            config_id: Option<String>,
            /// Its name.
            config_name: String,
            /// The name of its file; its own name unless given.
            filename: Option<String>,
            /// The file's owner.
            uid: Option<String>,
            /// The file's group.
            gid: Option<String>,
            /// The file's mode.
            mode: Option<Value>,
        },
        /// Secrets: each with `secret_name`, `filename`, `uid`, `gid`, `mode`.
        secrets: Option<Vec<Map>> {
            /// Its identity.
            secret_id: Option<String>,
            /// Its name.
            secret_name: String,
            /// The name of its file; its own name unless given.
            filename: Option<String>,
            /// The file's owner.
            uid: Option<String>,
            /// The file's group.
            gid: Option<String>,
            /// The file's mode.
            mode: Option<Value>,
        },
        /// What it may use: `cpus`, `memory`.
        limits: Option<Map> {
            /// How many processors.
            cpus: Option<f64>,
            /// How much memory, e.g. `512M`.
            memory: Option<String>,
        },
        /// What is kept for it: `cpus`, `memory`.
        reservations: Option<Map> {
            /// How many processors.
            cpus: Option<f64>,
            /// How much memory, e.g. `512M`.
            memory: Option<String>,
        },
        /// Where its output goes: `driver`, `options`.
        logging: Option<Map> {
            /// The driver.
            driver: Option<String>,
            /// Its options.
            options: Option<Map>,
        },
        /// Where it runs: `constraints`, `preferences`, `replicas_max_per_node`.
        placement: Option<Map> {
            /// What a node has to be, e.g. `node.role == worker`.
            constraints: Option<Vec<String>>,
            /// How tasks are spread, e.g. `spread: node.labels.zone`.
            preferences: Option<Vec<Map>>,
            /// How many tasks a node has at most.
            replicas_max_per_node: Option<i64>,
        },
        /// When it is started again: `condition`, `delay`, `max_attempts`, `window`.
        restart_config: Option<Map> {
            /// When: `none`, `on-failure` or `any`.
            condition: Option<String>,
            /// How long it waits before.
            delay: Option<String>,
            /// How often at most.
            max_attempts: Option<i64>,
            /// Within which time these count.
            window: Option<String>,
        },
        /// How it is changed: `parallelism`, `delay`, `order`, `failure_action`, `monitor`, `max_failure_ratio`.
        update_config: Option<Map> {
            /// How many tasks at a time.
            parallelism: Option<i64>,
            /// How long between them.
            delay: Option<String>,
            /// What happens where one fails.
            failure_action: Option<String>,
            /// How long a task is watched.
            monitor: Option<String>,
            /// Which part of them may fail.
            max_failure_ratio: Option<f64>,
            /// Whether the new one starts first: `start-first` or `stop-first`.
            order: Option<String>,
        },
        /// How a change is taken back.
        rollback_config: Option<Map> {
            /// How many tasks at a time.
            parallelism: Option<i64>,
            /// How long between them.
            delay: Option<String>,
            /// What happens where one fails.
            failure_action: Option<String>,
            /// How long a task is watched.
            monitor: Option<String>,
            /// Which part of them may fail.
            max_failure_ratio: Option<f64>,
            /// Whether the new one starts first: `start-first` or `stop-first`.
            order: Option<String>,
        },
        /// Makes all tasks anew in any case.
        force_update: bool = false,
    } with docker connection
}

module! {
    name: "docker_swarm_service", collection: "community.docker", aliases: [], effects: World,
    doc: "Services of a swarm. Each option that the task gives is compared with the service. Where one differs the service is changed, and \
          what the task does not say is as usual then; one whose `mode` differs is made anew.",
    examples: [
        r#"{"name": "web", "image": "nginx:1.27", "replicas": 3, "publish": [{"target_port": 80, "published_port": 8080, "mode": "host"}], "networks": ["front"]}"#,
        r#"{"name": "web", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let key = args.name.as_str();
    let there = match host.remembered("swarm service", key) {
        Some(known) => known.to_json(),
        None => find_service(key, &engine, host)?,
    };
    let answer = |changes: Vec<String>, rebuilt: bool, service: Value| {
        Outcome::new().with("changes", changes).with("rebuilt", rebuilt).with("swarm_service", service)
    };
    let id = there["ID"].as_str().unwrap_or_default().to_string();
    let remove = |host: &mut Host| {
        let call = Call::new("DELETE", format!("/services/{}", escaped(&id)));
        host.tell_engine(&engine, &call)?.map(|a| a.require(&format!("cannot remove the service {key}"))).transpose().map(|_| ())
    };
    if args.state == State::Absent {
        if there.is_null() {
            return Ok(answer(Vec::new(), false, Value::map::<&str>([])));
        }
        let change = Change::new(Action::Delete, "swarm service", key).field("state", "present", Value::Null);
        host.make_so(change, Value::Null, remove)?;
        return Ok(answer(Vec::new(), false, Value::map::<&str>([])));
    }
    if args.image.is_none() {
        return Err(ModuleError::failed("state is present but all of the following are missing: image"));
    }
    let parts = spec::parts(args, &engine, host)?;
    let now = &there["Spec"];
    let planned = &there["Planned"];
    let shown = |part: &Part| planned.get(part.path).cloned().unwrap_or_else(|| part.read(now));
    let differing = parts.iter().filter(|part| there.is_null() || !satisfies(part.shape, part.strictness(), &part.wanted, &shown(part)));
    let mode = mode_of(now);
    let anew = !there.is_null() && mode != args.mode.word();
    let mut change = Change::new(if there.is_null() { Action::Create } else { Action::Update }, "swarm service", key);
    for part in differing {
        let before = if there.is_null() { Value::Null } else { value(&shown(part)) };
        change = change.field(part.name, before, value(&part.wanted));
    }
    if anew {
        change = change.field("mode", mode, args.mode.word());
    }
    let changes: Vec<String> = if there.is_null() { Vec::new() } else { change.fields.iter().map(|f| f.name.clone()).collect() };
    if args.force_update && !there.is_null() {
        change = change.field("force_update", false, true);
    }
    let replicas = match at(now, "Mode.Replicated.Replicas") {
        there if args.replicas < 0 && !there.is_null() && !anew => there.clone(),
        _ if args.mode == Mode::Global => Json::Null,
        _ => json!(if args.replicas < 0 { 1 } else { args.replicas }),
    };
    let service = value(&told(&parts, args.mode.word(), &replicas));
    if change.fields.is_empty() {
        return Ok(answer(changes, false, service));
    }
    // What the task does not say is as usual once the service is changed.
    for (name, is) in spare(&parts, now) {
        change = change.field(name, value(&is), Value::Null);
    }
    if anew {
        change = change.field("recreated", false, true);
    }
    let mut wanted = json!({"Name": key, "TaskTemplate": {"ContainerSpec": {}}});
    wanted["Mode"] = match args.mode {
        _ if !there.is_null() && !anew => now["Mode"].clone(),
        Mode::Replicated => json!({"Replicated": {"Replicas": replicas}}),
        Mode::Global => json!({"Global": {}}),
        Mode::ReplicatedJob => json!({"ReplicatedJob": {"TotalCompletions": replicas, "MaxConcurrent": replicas}}),
    };
    for part in &parts {
        spec::put(&mut wanted, part.path, part.wanted.clone());
    }
    let count = at(now, "TaskTemplate.ForceUpdate").as_i64().unwrap_or(0) + i64::from(args.force_update);
    spec::put(&mut wanted, "TaskTemplate.ForceUpdate", json!(count));
    let becomes = json!({"ID": "", "Spec": wanted, "Planned": parts.iter().map(|p| (p.path.to_string(), p.wanted.clone())).collect::<serde_json::Map<_, _>>()});
    host.make_so(change, Value::from_json(&becomes), |host| {
        let path = if there.is_null() || anew {
            if anew {
                remove(host)?;
            }
            "/services/create".to_string()
        } else {
            format!("/services/{}/update?version={}", escaped(&id), at(&there, "Version.Index"))
        };
        // The nodes that run it fetch the image with the login that comes along.
        let repository = args.image.as_deref().map(|image| image_parts(image).0).unwrap_or_default();
        let headers = credentials(repository, host)?.map(|auth| ("X-Registry-Auth", auth)).into_iter().collect();
        let answer = host.tell_engine(&engine, &Call { headers, ..Call::post(path, &wanted) })?;
        let answer = answer.map(|a| a.require(&format!("cannot make the service {key} so"))).transpose();
        let answer = match answer {
            Err(ModuleError::Failed(mut failure)) if anew => {
                // Its mode cannot be changed, and its name belongs to one alone: so the old one had to go.
                let back = host.tell_engine(&engine, &Call::post("/services/create", now))?;
                if back.is_some_and(|answer| answer.status < 400) {
                    failure.message += &format!("; the service {key} is as it was before");
                }
                return Err(ModuleError::Failed(failure));
            }
            other => other?,
        };
        for warning in answer.map(|a| a.json()).iter().flat_map(|a| a["Warnings"].as_array().cloned().unwrap_or_default()) {
            host.warn(format!("Docker warning: {}", warning.as_str().unwrap_or_default()));
        }
        let after = find_service(key, &engine, host)?;
        match parts.iter().find(|part| !satisfies(part.shape, part.strictness(), &part.wanted, &part.read(&after["Spec"]))) {
            Some(part) => {
                Err(Failure::new(format!("the service {key} did not converge: its {} is {}", part.name, part.read(&after["Spec"]))).into())
            }
            None => Ok(()),
        }
    })?;
    Ok(answer(changes, anew, service))
}

/// Returns the service with this name, or null if there is none.
fn find_service(name: &str, engine: &Engine, host: &mut Host) -> Result<Json, ModuleError> {
    let filter = json!({"name": [name]}).to_string();
    let answer = host.question_engine(engine, &Call::new("GET", format!("/services?filters={}", escaped(&filter))))?;
    if answer.status == 503 {
        return Err(host.premature(Failure::new(answer.message()).hint("services are made on a manager of a swarm: see `docker_swarm`")));
    }
    let found = answer.require("cannot list services")?.json();
    Ok(found.as_array().into_iter().flatten().find(|s| at(s, "Spec.Name") == name).cloned().unwrap_or_default())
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
    use crate::tests::bench::{Bench, Server};

    #[test]
    fn a_plan_goes_on_where_an_image_is_still_to_be_pushed() {
        let found = r#"{"Descriptor": {"digest": "sha256:12"}}"#;
        let server = Server::start(&[
            ("/services?filters=%7B%22name%22%3A%5B%22web%22%5D%7D", "200 OK", "[]"),
            ("/distribution/registry%3A5000/there%3A1/json", "200 OK", found),
            ("/distribution/registry%3A5000/to-come%3A1/json", "404 Not Found", r#"{"message": "manifest unknown"}"#),
        ]);
        let mut bench = Bench::new();
        let args = |image: &str| json!({"name": "web", "image": format!("registry:5000/{image}:1"), "resolve_image": true, "docker_host": server.url});
        let plan = bench.run(false, &MODULE, args("there"));
        let image = plan.changes[0].fields.iter().find(|field| field.name == "image").map(|field| field.after.to_string());
        assert_eq!(image.as_deref(), Some("registry:5000/there:1@sha256:12"));
        bench.host.forget();
        match bench.run(false, &MODULE, args("to-come")).result {
            Err(ModuleError::Unknown(why)) => assert!(why.contains("registry:5000/to-come:1: manifest unknown"), "{why}"),
            other => panic!("a plan cannot know yet: {other:?}"),
        }
        assert!(bench.failure(&MODULE, args("to-come")).contains("manifest unknown"));
    }
}
