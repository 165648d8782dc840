//! The `docker_swarm` module: manages a node's swarm membership and the swarm's settings.

use crate::arguments;
use crate::docker::{json_at, to_string_map, with_secret_fields};
use contract::module;
use host::Host;
use host::clients::docker::{DockerRequest, Engine, url_encode};
use protocol::change::{Action, Change};
use protocol::choices;
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::time::Duration;

choices! { pub enum State { Present = "present", Join = "join", Absent = "absent", Remove = "remove" } }

arguments! {
    pub struct Args {
        /// `present` creates or updates a swarm, `join` joins an existing one, `absent` leaves the
        /// swarm, and `remove` removes another node.
        state: State = State::Present,
        /// Address that is advertised to other nodes.
        advertise_addr: Option<String>,
        /// Address to listen on.
        listen_addr: String = "0.0.0.0:2377".to_string(),
        /// Address for overlay network traffic.
        data_path_addr: Option<String>,
        /// Port for overlay network traffic.
        data_path_port: Option<i64>,
        /// Address pools for the swarm's networks.
        default_addr_pool: Option<Vec<String>>,
        /// Prefix length of the subnets allocated from `default_addr_pool`.
        subnet_size: Option<i64>,
        /// Force creating a new swarm, leaving a swarm as a manager, or removing a node. This is
        /// dangerous: it bypasses Docker's safety checks.
        force: bool = false,
        /// Addresses of the managers to join.
        remote_addrs: Option<Vec<String>>,
        /// Token for joining the swarm.
        join_token: Option<String>,
        /// ID of the node to remove, with `state: remove`.
        node_id: Option<String>,
        /// Name of the swarm.
        name: Option<String>,
        /// Labels of the swarm.
        labels: Option<Map>,
        /// Number of finished tasks to retain.
        task_history_retention_limit: Option<i64>,
        /// Number of Raft log entries between snapshots.
        snapshot_interval: Option<i64>,
        /// Number of old snapshots to retain.
        keep_old_snapshots: Option<i64>,
        /// Number of Raft log entries to retain for slow followers.
        log_entries_for_slow_followers: Option<i64>,
        /// Ticks between Raft heartbeats.
        heartbeat_tick: Option<i64>,
        /// Ticks without a leader before an election starts.
        election_tick: Option<i64>,
        /// Interval between node heartbeats, in nanoseconds.
        dispatcher_heartbeat_period: Option<i64>,
        /// Validity period of node certificates, in nanoseconds.
        node_cert_expiry: Option<i64>,
        /// CA certificate that signs node certificates.
        signing_ca_cert: Option<String>,
        /// Private key of `signing_ca_cert`.
        signing_ca_key: Option<String>,
        /// Increase this number to generate a new CA.
        ca_force_rotate: Option<i64>,
        /// Lock the managers' data with an unlock key.
        autolock_managers: Option<bool>,
        /// Rotate the join token for workers.
        rotate_worker_token: bool = false,
        /// Rotate the join token for managers.
        rotate_manager_token: bool = false,
    } with docker connection
}

module! {
    name: "docker_swarm", collection: "community.docker", aliases: [], effects: World,
    resources: |task| {
        task.resources(Kind::SwarmNode, "{node_id}")
            .only_if(task.is("state", &["remove"]))
            .removed_if(true)
            .or(task.resources(Kind::Swarm, "swarm").updated())
    },
    doc: "Manages a Docker daemon's swarm membership and, on a manager, the swarm's settings. The \
          join tokens are returned in `swarm_facts`.",
    examples: [
        r#"{"state": "present", "advertise_addr": "10.0.0.1"}"#,
        r#"{"state": "join", "advertise_addr": "10.0.0.2", "join_token": "SWMTKN-1-x", "remote_addrs": ["10.0.0.1:2377"]}"#,
        r#"{"state": "absent", "force": true}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let engine = args.engine(host)?;
    let state = match host.planned_state("swarm", "swarm") {
        Some(planned_state) if planned_state.as_str() == Some(PLANNED_JOIN_STATE) => {
            "active".to_string()
        }
        Some(planned_state) => planned_state.to_string(),
        None => local_node_state(&engine, host)?,
    };
    match args.state {
        State::Present => ensure_present(args, &state, &engine, host),
        State::Join => join(args, &state, &engine, host),
        State::Absent => leave(args, &state, &engine, host),
        State::Remove => remove_node(args, &engine, host),
    }
}

/// The state that a plan records after joining an existing swarm, whose contents are unknown.
const PLANNED_JOIN_STATE: &str = "joined";

/// Fields that grant access to the swarm and must be redacted.
pub(super) const SECRET_FIELDS: [&str; 2] = ["JoinTokens", "UnlockKey"];

/// Returns this node's swarm state: `inactive`, `active`, `pending`, `locked` and so on.
fn local_node_state(engine: &Engine, host: &mut Host) -> Result<String, ModuleError> {
    let info = host.docker_get(engine, "/info")?.unwrap_or_default();
    Ok(json_at(&info, "Swarm.LocalNodeState").as_str().unwrap_or("inactive").to_string())
}

/// Returns the swarm settings that the task gives, as tuples of option name, path in the spec and
/// value.
fn wanted_settings(args: &Args) -> Vec<(&'static str, &'static str, Json)> {
    let number = |given: Option<i64>| given.map(|n| json!(n));
    let all = [
        ("name", "Name", args.name.as_ref().map(|n| json!(n))),
        ("labels", "Labels", args.labels.as_ref().map(to_string_map)),
        (
            "task_history_retention_limit",
            "Orchestration.TaskHistoryRetentionLimit",
            number(args.task_history_retention_limit),
        ),
        ("snapshot_interval", "Raft.SnapshotInterval", number(args.snapshot_interval)),
        ("keep_old_snapshots", "Raft.KeepOldSnapshots", number(args.keep_old_snapshots)),
        (
            "log_entries_for_slow_followers",
            "Raft.LogEntriesForSlowFollowers",
            number(args.log_entries_for_slow_followers),
        ),
        ("heartbeat_tick", "Raft.HeartbeatTick", number(args.heartbeat_tick)),
        ("election_tick", "Raft.ElectionTick", number(args.election_tick)),
        (
            "dispatcher_heartbeat_period",
            "Dispatcher.HeartbeatPeriod",
            number(args.dispatcher_heartbeat_period),
        ),
        ("node_cert_expiry", "CAConfig.NodeCertExpiry", number(args.node_cert_expiry)),
        ("ca_force_rotate", "CAConfig.ForceRotate", number(args.ca_force_rotate)),
        // Docker stores certificates with one trailing newline.
        (
            "signing_ca_cert",
            SIGNING_CA_PATH,
            args.signing_ca_cert.as_ref().map(|c| json!(format!("{}\n", c.trim()))),
        ),
        (
            "autolock_managers",
            "EncryptionConfig.AutoLockManagers",
            args.autolock_managers.map(|a| json!(a)),
        ),
    ];
    all.into_iter().filter_map(|(option, path, wanted)| Some((option, path, wanted?))).collect()
}

/// The spec path that sets the signing certificate. Docker never returns the value at this path.
const SIGNING_CA_PATH: &str = "CAConfig.SigningCACert";

/// Returns the swarm's current value for a path of its spec.
fn current_setting<'a>(swarm: &'a Json, path: &str) -> &'a Json {
    if path == SIGNING_CA_PATH {
        json_at(swarm, "TLSInfo.TrustRoot")
    } else {
        json_at(&swarm["Spec"], path)
    }
}

/// Sets a value in the swarm's spec. Setting the signing certificate also sets its key.
fn set_spec_value(args: &Args, spec: &mut Json, path: &str, value: &Json) {
    set_at_path(spec, path, value.clone());
    if let Some(key) = args.signing_ca_key.as_ref().filter(|_| path == SIGNING_CA_PATH) {
        set_at_path(spec, "CAConfig.SigningCAKey", json!(key));
    }
}

/// Sets the value at a dotted path, creating objects on the way.
fn set_at_path(json: &mut Json, path: &str, value: Json) {
    let mut current = json;
    for name in path.split('.') {
        if !current.is_object() {
            *current = json!({});
        }
        current = &mut current[name];
    }
    *current = value;
}

/// Handles `state: present`: initialises a swarm if the node is not in one or `force` is set;
/// otherwise updates its settings and rotates tokens as requested.
fn ensure_present(
    args: &Args,
    state: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    let settings = wanted_settings(args);
    let with_facts = |outcome: Outcome, host: &mut Host| with_swarm_facts(outcome, engine, host);
    if state != "active" || args.force {
        let mut spec = json!({});
        for (_, path, value) in &settings {
            set_spec_value(args, &mut spec, path, value);
        }
        let mut body = json!({"ListenAddr": args.listen_addr, "ForceNewCluster": args.force && state == "active", "Spec": spec});
        let optional_fields = [
            ("AdvertiseAddr", args.advertise_addr.as_ref().map(|a| json!(a))),
            ("DataPathAddr", args.data_path_addr.as_ref().map(|a| json!(a))),
            ("DataPathPort", args.data_path_port.map(|p| json!(p))),
            ("DefaultAddrPool", args.default_addr_pool.as_ref().map(|p| json!(p))),
            ("SubnetSize", args.subnet_size.map(|s| json!(s))),
        ];
        for (key, value) in optional_fields {
            if let Some(value) = value {
                body[key] = value;
            }
        }
        let mut change =
            Change::new(Action::Create, Kind::Swarm, "swarm").field("state", state, "active");
        for (option, _, value) in &settings {
            change = change.field(option, Value::Null, crate::docker::json_to_value(value));
        }
        host.perform_change(change, Value::str("active"), |host| {
            let call = DockerRequest {
                read_timeout: Some(Duration::from_secs(120)),
                ..DockerRequest::post("/swarm/init", &body)
            };
            host.docker_modify(engine, &call)?
                .map(|a| a.require_success("Can not create a new Swarm Cluster"))
                .transpose()
                .map(|_| ())
        })?;
        return with_facts(
            Outcome::new().with("actions", vec!["New Swarm cluster created".to_string()]),
            host,
        );
    }
    if host.planned_state("swarm", "swarm").is_some() {
        return with_facts(Outcome::new(), host);
    }
    let Some(existing) = inspect_swarm(engine, host)? else {
        // A worker cannot read the swarm's settings.
        return with_facts(Outcome::new(), host);
    };
    let differing: Vec<_> = settings
        .iter()
        .filter(|(_, path, value)| current_setting(&existing, path) != value)
        .collect();
    if differing.is_empty() && !args.rotate_manager_token && !args.rotate_worker_token {
        return with_facts(
            Outcome::new().with("actions", vec!["No modification".to_string()]),
            host,
        );
    }
    let mut after = existing["Spec"].clone();
    let mut change = Change::new(Action::Update, Kind::Swarm, "swarm");
    for (option, path, value) in differing {
        change = change.field(
            option,
            crate::docker::json_to_value(current_setting(&existing, path)),
            crate::docker::json_to_value(value),
        );
        set_spec_value(args, &mut after, path, value);
    }
    for (option, is_requested) in [
        ("rotate_worker_token", args.rotate_worker_token),
        ("rotate_manager_token", args.rotate_manager_token),
    ] {
        if is_requested {
            change = change.field(option, false, true);
        }
    }
    let path = format!(
        "/swarm/update?version={}&rotateWorkerToken={}&rotateManagerToken={}",
        json_at(&existing, "Version.Index"),
        args.rotate_worker_token,
        args.rotate_manager_token
    );
    host.perform_change(change, Value::str("active"), |host| {
        host.docker_modify(engine, &DockerRequest::post(path, &after))?
            .map(|a| a.require_success("Can not update a Swarm Cluster"))
            .transpose()?;
        await_ca_rotation(engine, host)
    })?;
    with_facts(Outcome::new().with("actions", vec!["Swarm cluster updated".to_string()]), host)
}

/// Waits for a root CA rotation to finish, before which the swarm reports the old CA. Only warns on
/// timeout.
fn await_ca_rotation(engine: &Engine, host: &mut Host) -> Result<(), ModuleError> {
    for _ in 0..engine.timeout.as_secs() {
        if inspect_swarm(engine, host)?.is_none_or(|swarm| swarm["RootRotationInProgress"] != true)
        {
            return Ok(());
        }
        host.sleep(Duration::from_secs(1))?;
    }
    host.warn("unreachable nodes still have certificates from the swarm's previous CA".to_string());
    Ok(())
}

/// Inspects the swarm. Returns `None` if this node is not a manager.
fn inspect_swarm(engine: &Engine, host: &mut Host) -> Result<Option<Json>, ModuleError> {
    let response = host.docker_read(engine, &DockerRequest::new("GET", "/swarm"))?;
    Ok(if response.status == 200 { Some(response.json()) } else { None })
}

/// Adds `swarm_facts` to the outcome, with join tokens and unlock key marked secret; unknown if
/// this plan changes the swarm.
fn with_swarm_facts(
    outcome: Outcome,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    if host.planned_state("swarm", "swarm").is_some() {
        return Ok(outcome.with_unknown("swarm_facts"));
    }
    let existing = inspect_swarm(engine, host)?.unwrap_or_default();
    let mut facts = existing.clone();
    facts["UnlockKey"] = Json::Null;
    if json_at(&existing, "Spec.EncryptionConfig.AutoLockManagers") == &json!(true) {
        let key = host.docker_read(engine, &DockerRequest::new("GET", "/swarm/unlockkey"))?.json();
        facts["UnlockKey"] = key["UnlockKey"].clone();
    }
    Ok(outcome.with("swarm_facts", with_secret_fields(&facts, &SECRET_FIELDS)))
}

/// Handles `state: join`: joins the swarm and waits until the node is active. `state` is the node's
/// current swarm state.
fn join(
    args: &Args,
    state: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    if state == "active" {
        return Ok(Outcome::new()
            .with("actions", vec!["This node is already part of a swarm.".to_string()]));
    }
    let (Some(token), Some(managers)) = (&args.join_token, &args.remote_addrs) else {
        return Err(ModuleError::failed(
            "state is join but all of the following are missing: remote_addrs, join_token",
        ));
    };
    let mut body =
        json!({"ListenAddr": args.listen_addr, "RemoteAddrs": managers, "JoinToken": token});
    for (key, given) in
        [("AdvertiseAddr", &args.advertise_addr), ("DataPathAddr", &args.data_path_addr)]
    {
        if let Some(given) = given {
            body[key] = json!(given);
        }
    }
    let change = Change::new(Action::Update, Kind::Swarm, "swarm")
        .field("state", state, "active")
        .field("managers", Value::Null, managers.clone());
    host.perform_change(change, Value::str(PLANNED_JOIN_STATE), |host| {
        let call = DockerRequest {
            read_timeout: Some(Duration::from_secs(120)),
            ..DockerRequest::post("/swarm/join", &body)
        };
        host.docker_modify(engine, &call)?
            .map(|a| a.require_success("Can not join the Swarm Cluster"))
            .transpose()?;
        // Joining continues in the background.
        for _ in 0..100 {
            match local_node_state(engine, host)?.as_str() {
                "active" => return Ok(()),
                "error" => break,
                _ => host.sleep(Duration::from_millis(200))?,
            }
        }
        Err(Failure::new("Can not join the Swarm Cluster: the node is not active yet").into())
    })?;
    Ok(Outcome::new().with("actions", vec!["New node is added to swarm cluster".to_string()]))
}

/// Handles `state: absent`: makes the node leave its swarm. `state` is the node's current swarm
/// state.
fn leave(
    args: &Args,
    state: &str,
    engine: &Engine,
    host: &mut Host,
) -> Result<Outcome, ModuleError> {
    if state == "inactive" {
        return Ok(
            Outcome::new().with("actions", vec!["This node is not part of a swarm.".to_string()])
        );
    }
    let change =
        Change::new(Action::Update, Kind::Swarm, "swarm").field("state", state, "inactive");
    host.perform_change(change, Value::str("inactive"), |host| {
        let call = DockerRequest {
            read_timeout: Some(Duration::from_secs(120)),
            ..DockerRequest::new("POST", format!("/swarm/leave?force={}", args.force))
        };
        host.docker_modify(engine, &call)?
            .map(|a| a.require_success("This node can not leave the Swarm Cluster"))
            .transpose()
            .map(|_| ())
    })?;
    Ok(Outcome::new().with("actions", vec!["Node has left the swarm cluster".to_string()]))
}

/// Carries out `state: remove`: removes the node `node_id` from the swarm, if it is in it.
fn remove_node(args: &Args, engine: &Engine, host: &mut Host) -> Result<Outcome, ModuleError> {
    let Some(id) = &args.node_id else {
        return Err(ModuleError::failed(
            "state is remove but all of the following are missing: node_id",
        ));
    };
    let path = format!("/nodes/{}", url_encode(id));
    let existing = match host.planned_state("swarm node", id) {
        Some(planned_state) => Some(planned_state.to_json()).filter(|node| !node.is_null()),
        None => host.docker_get(engine, &path)?,
    };
    if existing.is_none() {
        return Ok(Outcome::new().with("actions", Value::list([])));
    }
    let change = Change::new(Action::Delete, Kind::SwarmNode, id.as_str()).field(
        "state",
        "present",
        Value::Null,
    );
    host.perform_change(change, Value::Null, |host| {
        let call = DockerRequest::new("DELETE", format!("{path}?force={}", args.force));
        host.docker_modify(engine, &call)?
            .map(|a| a.require_success("Can not remove the node from the Swarm Cluster"))
            .transpose()
            .map(|_| ())
    })?;
    Ok(Outcome::new().with("actions", vec![format!("Node is removed from swarm cluster: {id}")]))
}
