//! Maps each container option to its field in the Docker API, with its requested and actual value.

use super::super::compare::{Shape, satisfies};
use super::super::{
    json_at, parse_bytes, parse_duration_nanos, suboption, to_docker_string, to_string_map,
};
use super::comparisons::Comparisons;
use super::inherited::is_anonymous_volume;
use super::references::{self, ContainerLookup, Namespace};
use super::{Args, CommandHandling, ports};
use host::Host;
use host::clients::docker::Engine;
use protocol::arguments::FromValue;
use protocol::outcome::{Failure, ModuleError};
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};

/// One container option that the task sets.
#[derive(Debug, Clone)]
pub(super) struct Setting {
    /// The name of the module argument.
    pub(super) option: &'static str,
    /// The path of the field in a create request, such as `HostConfig.Memory`.
    pub path: &'static str,
    /// The value to send in a create request.
    pub(super) request_value: Json,
    /// The value that a matching container reports, including what it inherits from the image.
    pub(super) wanted: Json,
    /// The value that the container currently reports.
    pub(super) existing: Json,
    /// The data shape, which determines how the option is compared.
    pub(super) shape: Shape,
    /// True if Docker can update the option on a running container.
    pub(super) can_update_in_place: bool,
    /// The name of a referenced container whose ID is known only after apply.
    pub(super) pending_container: Option<String>,
}

impl Setting {
    pub(super) fn is_satisfied(&self, comparisons: &Comparisons) -> bool {
        satisfies(
            self.shape,
            comparisons.strictness_for(self.option, self.shape),
            &self.wanted,
            &self.existing,
        )
    }
}

/// The current state that the options are compared against.
pub(super) struct Context<'a> {
    /// The existing container, or null if there is none.
    pub(super) container: &'a Json,
    /// The image whose settings the container inherits, or null if it is unknown.
    pub(super) image: &'a Json,
    /// The Docker daemon.
    pub(super) engine: &'a Engine,
    /// The host address for published ports that do not specify one.
    pub(super) default_ip: String,
    /// `network_mode`, resolved.
    pub(super) network_mode: Option<Namespace>,
    /// `ipc_mode`, resolved.
    pub(super) ipc_mode: Option<Namespace>,
    /// `pid_mode`, resolved.
    pub(super) pid_mode: Option<Namespace>,
}

struct SettingsBuilder<'a> {
    container: &'a Json,
    settings: Vec<Setting>,
}

impl SettingsBuilder<'_> {
    /// Returns the container's current value for this path of a create request.
    fn existing(&self, path: &str) -> Json {
        let path = if path.starts_with("HostConfig.") {
            path.to_string()
        } else {
            format!("Config.{path}")
        };
        json_at(self.container, &path).clone()
    }

    /// Adds an option to compare, with its wanted value and the container's current one.
    fn add(&mut self, option: &'static str, path: &'static str, shape: Shape, wanted: Json) {
        let existing = self.existing(path);
        self.settings.push(Setting {
            option,
            path,
            request_value: wanted.clone(),
            wanted,
            existing,
            shape,
            can_update_in_place: false,
            pending_container: None,
        });
    }

    /// Adds a scalar option, if the task gives it.
    fn add_scalar(
        &mut self,
        option: &'static str,
        path: &'static str,
        wanted: Option<impl Into<Json>>,
    ) {
        if let Some(wanted) = wanted {
            self.add(option, path, Shape::Value, wanted.into());
        }
    }

    /// Adds a scalar option that Docker can update in place, if the task gives it.
    fn add_updatable(
        &mut self,
        option: &'static str,
        path: &'static str,
        wanted: Option<impl Into<Json>>,
    ) {
        if let Some(wanted) = wanted {
            self.add(option, path, Shape::Value, wanted.into());
            if let Some(last) = self.settings.last_mut() {
                last.can_update_in_place = true;
            }
        }
    }

    /// Adds a list or set option, if the task gives it.
    fn add_list(
        &mut self,
        option: &'static str,
        path: &'static str,
        shape: Shape,
        wanted: Option<&Vec<String>>,
    ) {
        if let Some(wanted) = wanted {
            self.add(option, path, shape, json!(wanted));
        }
    }

    /// Adds a dictionary option, if the task gives it.
    fn add_dict(&mut self, option: &'static str, path: &'static str, wanted: Option<&Map>) {
        if let Some(wanted) = wanted {
            self.add(option, path, Shape::Dict, to_string_map(wanted));
        }
    }

    /// Adds a namespace option such as `pid_mode`, if given. A shared container matches by name or
    /// ID.
    fn add_namespace(
        &mut self,
        option: &'static str,
        path: &'static str,
        namespace: Option<&Namespace>,
    ) {
        let Some(namespace) = namespace else { return };
        self.add(option, path, Shape::Value, json!(namespace.mode));
        self.modify_last(|setting| {
            setting.pending_container = namespace.pending_container.clone();
            if setting
                .existing
                .as_str()
                .is_some_and(|reported_mode| namespace.matches(reported_mode))
            {
                setting.existing = setting.wanted.clone();
            }
        });
    }

    /// Applies `change` to the option added last.
    fn modify_last(&mut self, change: impl FnOnce(&mut Setting)) {
        self.settings.last_mut().map(change);
    }
}

/// Returns every option that the task sets, with wanted and current value, except image, networks
/// and state.
pub(super) fn desired_settings(
    args: &Args,
    context: &Context<'_>,
    host: &mut Host,
) -> Result<Vec<Setting>, ModuleError> {
    let mut desired = SettingsBuilder { container: context.container, settings: Vec::new() };
    add_process_options(args, &mut desired)?;
    add_limit_options(args, &mut desired)?;
    add_isolation_options(args, &mut desired, context);
    add_device_options(args, &mut desired)?;
    add_inherited_options(args, &mut desired, context, host)?;
    add_storage_options(args, &mut desired, context, host)?;
    // If an earlier task in the plan changed the container, compare with the planned values.
    for setting in &mut desired.settings {
        if let Some(planned) =
            context.container.get("Planned").and_then(|planned| planned.get(setting.path))
        {
            setting.existing = planned.clone();
        }
    }
    Ok(desired.settings)
}

/// Adds the options for the container's process: command, user, health check and so on.
fn add_process_options(args: &Args, desired: &mut SettingsBuilder<'_>) -> Result<(), ModuleError> {
    let apply_command_handling = |argv: Vec<String>| match args.command_handling {
        // Docker treats an empty list as a request for the image's default.
        _ if argv.is_empty() => Ok(None),
        CommandHandling::Correct => Ok(Some(argv)),
        CommandHandling::Compatibility => host::processes::command::split_words(&argv.join(" "))
            .map(Some)
            .map_err(ModuleError::failed),
    };
    let command = match args.command.as_ref().map(Value::reveal) {
        None | Some(Value::Null) => None,
        Some(Value::List(items)) => {
            apply_command_handling(items.iter().map(to_docker_string).collect())?
        }
        Some(line) => Some(
            host::processes::command::split_words(&to_docker_string(line))
                .map_err(|why| ModuleError::failed(format!("command: {why}")))?,
        ),
    };
    desired.add_list("command", "Cmd", Shape::List, command.as_ref());
    let entrypoint = args.entrypoint.clone().map(apply_command_handling).transpose()?.flatten();
    desired.add_list("entrypoint", "Entrypoint", Shape::List, entrypoint.as_ref());
    desired.add_scalar("user", "User", args.user.clone());
    desired.add_scalar("working_dir", "WorkingDir", args.working_dir.clone());
    desired.add_scalar("hostname", "Hostname", args.hostname.clone());
    desired.add_scalar("domainname", "Domainname", args.domainname.clone());
    desired.add_scalar("interactive", "OpenStdin", args.interactive);
    desired.add_scalar("tty", "Tty", args.tty);
    desired.add_scalar("stop_signal", "StopSignal", args.stop_signal.clone());
    desired.add_scalar("stop_timeout", "StopTimeout", args.stop_timeout);
    desired.add_scalar("mac_address", "MacAddress", args.mac_address.clone());
    if let Some(check) = &args.healthcheck {
        desired.add("healthcheck", "Healthcheck", Shape::Dict, to_api_healthcheck(check)?);
    }
    Ok(())
}

/// Converts the option `healthcheck` to the form of Docker's API.
fn to_api_healthcheck(options: &Map) -> Result<Json, ModuleError> {
    let mut out = serde_json::Map::new();
    let is_cli_compatible = suboption(options, "test_cli_compatible")
        .map(bool::from_value)
        .transpose()
        .map_err(ModuleError::failed)?
        .unwrap_or(false);
    match suboption(options, "test").map(Value::reveal) {
        None if is_cli_compatible => {}
        None => return Ok(json!({"Test": ["NONE"]})),
        Some(Value::List(words)) => {
            let words: Vec<String> = words.iter().map(to_docker_string).collect();
            if !words.first().is_none_or(|w| ["NONE", "CMD", "CMD-SHELL"].contains(&w.as_str())) {
                return Err(ModuleError::failed(
                    "healthcheck.test: the first item must be NONE, CMD or CMD-SHELL",
                ));
            }
            out.insert("Test".into(), json!(words));
        }
        Some(line) => {
            out.insert("Test".into(), json!(["CMD-SHELL", to_docker_string(line)]));
        }
    }
    for (name, key) in [
        ("interval", "Interval"),
        ("timeout", "Timeout"),
        ("start_period", "StartPeriod"),
        ("start_interval", "StartInterval"),
    ] {
        if let Some(time) = suboption(options, name) {
            out.insert(key.into(), json!(parse_duration_nanos(name, &to_docker_string(time))?));
        }
    }
    if let Some(retries) = suboption(options, "retries") {
        let retries = i64::from_value(retries)
            .map_err(|why| ModuleError::failed(format!("healthcheck.retries {why}")))?;
        out.insert("Retries".into(), json!(retries));
    }
    Ok(Json::Object(out))
}

/// Adds the resource limits and the restart policy.
fn add_limit_options(args: &Args, desired: &mut SettingsBuilder<'_>) -> Result<(), ModuleError> {
    let size = |option: &'static str, given: &Option<String>| {
        given.as_deref().map(|text| parse_bytes(option, text)).transpose()
    };
    desired.add_updatable("blkio_weight", "HostConfig.BlkioWeight", args.blkio_weight);
    desired.add_updatable("cpu_period", "HostConfig.CpuPeriod", args.cpu_period);
    desired.add_updatable("cpu_quota", "HostConfig.CpuQuota", args.cpu_quota);
    desired.add_updatable("cpu_shares", "HostConfig.CpuShares", args.cpu_shares);
    desired.add_updatable(
        "cpus",
        "HostConfig.NanoCpus",
        args.cpus.map(|cpus| (cpus * 1e9).round() as i64),
    );
    desired.add_updatable("cpuset_cpus", "HostConfig.CpusetCpus", args.cpuset_cpus.clone());
    desired.add_updatable("cpuset_mems", "HostConfig.CpusetMems", args.cpuset_mems.clone());
    desired.add_updatable(
        "kernel_memory",
        "HostConfig.KernelMemory",
        size("kernel_memory", &args.kernel_memory)?,
    );
    desired.add_updatable("memory", "HostConfig.Memory", size("memory", &args.memory)?);
    desired.add_updatable(
        "memory_reservation",
        "HostConfig.MemoryReservation",
        size("memory_reservation", &args.memory_reservation)?,
    );
    let swap = match args.memory_swap.as_deref() {
        Some("unlimited" | "-1") => Some(-1),
        _ => size("memory_swap", &args.memory_swap)?,
    };
    desired.add_updatable("memory_swap", "HostConfig.MemorySwap", swap);
    desired.add_updatable("pids_limit", "HostConfig.PidsLimit", args.pids_limit);
    if let Some(policy) = args.restart_policy {
        let mut wanted = json!({"Name": policy.word()});
        if let Some(retries) = args.restart_retries {
            wanted["MaximumRetryCount"] = json!(retries);
        }
        desired.add("restart_policy", "HostConfig.RestartPolicy", Shape::Value, wanted);
        desired.modify_last(|setting| {
            setting.can_update_in_place = true;
            // Compare only the keys that the task sets.
            let keys = setting.wanted.as_object().cloned().unwrap_or_default();
            let existing: serde_json::Map<String, Json> = keys
                .keys()
                .filter_map(|key| Some((key.clone(), setting.existing.get(key)?.clone())))
                .collect();
            setting.existing =
                if setting.existing.is_null() { Json::Null } else { Json::Object(existing) };
        });
    }
    desired.add_scalar("memory_swappiness", "HostConfig.MemorySwappiness", args.memory_swappiness);
    desired.add_scalar("oom_killer", "HostConfig.OomKillDisable", args.oom_killer);
    desired.add_scalar("oom_score_adj", "HostConfig.OomScoreAdj", args.oom_score_adj);
    desired.add_scalar("shm_size", "HostConfig.ShmSize", size("shm_size", &args.shm_size)?);
    if let Some(limits) = &args.ulimits {
        let wanted = limits.iter().map(|text| parse_ulimit(text)).collect::<Result<Vec<_>, _>>()?;
        desired.add("ulimits", "HostConfig.Ulimits", Shape::Set, Json::Array(wanted));
    }
    Ok(())
}

fn parse_ulimit(text: &str) -> Result<Json, ModuleError> {
    let invalid_ulimit =
        || ModuleError::failed(format!("ulimits: {text:?} is not NAME:SOFT or NAME:SOFT:HARD"));
    let mut parts = text.split(':');
    let name = parts.next().filter(|n| !n.is_empty()).ok_or_else(invalid_ulimit)?;
    let soft: i64 = parts.next().and_then(|n| n.parse().ok()).ok_or_else(invalid_ulimit)?;
    let hard: i64 = parts.next().map_or(Ok(soft), |n| n.parse().map_err(|_| invalid_ulimit()))?;
    Ok(json!({"Name": name, "Soft": soft, "Hard": hard}))
}

/// Adds the options for namespaces, security, DNS, links and logging.
fn add_isolation_options(args: &Args, desired: &mut SettingsBuilder<'_>, context: &Context<'_>) {
    desired.add_scalar("auto_remove", "HostConfig.AutoRemove", args.auto_remove);
    desired.add_list("capabilities", "HostConfig.CapAdd", Shape::Set, args.capabilities.as_ref());
    desired.add_list("cap_drop", "HostConfig.CapDrop", Shape::Set, args.cap_drop.as_ref());
    // Whether Docker reports the `CAP_` prefix depends on its version.
    for setting in desired
        .settings
        .iter_mut()
        .filter(|setting| matches!(setting.option, "capabilities" | "cap_drop"))
    {
        setting.wanted = normalize_capabilities(&setting.wanted);
        setting.existing = normalize_capabilities(&setting.existing);
    }
    desired.add_scalar("cgroup_parent", "HostConfig.CgroupParent", args.cgroup_parent.clone());
    desired.add_scalar(
        "cgroupns_mode",
        "HostConfig.CgroupnsMode",
        args.cgroupns_mode.map(|mode| mode.word()),
    );
    desired.add_list("dns_opts", "HostConfig.DnsOptions", Shape::Set, args.dns_opts.as_ref());
    desired.add_list(
        "dns_search_domains",
        "HostConfig.DnsSearch",
        Shape::List,
        args.dns_search_domains.as_ref(),
    );
    desired.add_list("dns_servers", "HostConfig.Dns", Shape::List, args.dns_servers.as_ref());
    let hosts = args.etc_hosts.as_ref().map(|map| {
        map.iter().map(|(name, ip)| format!("{name}:{}", to_docker_string(ip))).collect()
    });
    desired.add_list("etc_hosts", "HostConfig.ExtraHosts", Shape::Set, hosts.as_ref());
    desired.add_list("groups", "HostConfig.GroupAdd", Shape::Set, args.groups.as_ref());
    desired.add_scalar("init", "HostConfig.Init", args.init);
    desired.add_namespace("ipc_mode", "HostConfig.IpcMode", context.ipc_mode.as_ref());
    let links: Option<Vec<String>> =
        args.links.as_ref().map(|links| links.iter().map(|link| link_with_alias(link)).collect());
    desired.add_list("links", "HostConfig.Links", Shape::Set, links.as_ref());
    if links.is_some() {
        desired.modify_last(|setting| {
            let reported_links = setting.existing.as_array().cloned().unwrap_or_default();
            setting.existing = reported_links
                .iter()
                .filter_map(|link| Some(link_in_task_form(link.as_str()?)))
                .collect();
        });
    }
    if args.log_driver.is_some() {
        desired.add_scalar("log_driver", "HostConfig.LogConfig.Type", args.log_driver.clone());
        desired.add_dict("log_options", "HostConfig.LogConfig.Config", args.log_options.as_ref());
    }
    desired.add_namespace("network_mode", "HostConfig.NetworkMode", context.network_mode.as_ref());
    if context.network_mode.is_some() {
        desired.modify_last(|setting| {
            let default =
                |json: &Json| if json == "default" { json!("bridge") } else { json.clone() };
            (setting.wanted, setting.existing) =
                (default(&setting.wanted), default(&setting.existing));
        });
    }
    desired.add_namespace("pid_mode", "HostConfig.PidMode", context.pid_mode.as_ref());
    desired.add_scalar("privileged", "HostConfig.Privileged", args.privileged);
    desired.add_scalar("publish_all_ports", "HostConfig.PublishAllPorts", args.publish_all_ports);
    desired.add_scalar("read_only", "HostConfig.ReadonlyRootfs", args.read_only);
    desired.add_scalar("runtime", "HostConfig.Runtime", args.runtime.clone());
    desired.add_list(
        "security_opts",
        "HostConfig.SecurityOpt",
        Shape::Set,
        args.security_opts.as_ref(),
    );
    desired.add_dict("storage_opts", "HostConfig.StorageOpt", args.storage_opts.as_ref());
    desired.add_dict("sysctls", "HostConfig.Sysctls", args.sysctls.as_ref());
    desired.add_scalar("userns_mode", "HostConfig.UsernsMode", args.userns_mode.clone());
    desired.add_scalar("uts", "HostConfig.UTSMode", args.uts.clone());
}

/// Normalises capability names to upper case without `CAP_`.
fn normalize_capabilities(list: &Json) -> Json {
    let names = list.as_array().into_iter().flatten().filter_map(Json::as_str);
    names.map(|name| name.to_uppercase().trim_start_matches("CAP_").to_string()).collect()
}

/// Returns a link as `name:alias`; the alias defaults to the name.
fn link_with_alias(link: &str) -> String {
    if link.contains(':') { link.to_string() } else { format!("{link}:{link}") }
}

/// Converts a link as Docker reports it, `/other:/name/alias`, to a task's `other:alias`.
fn link_in_task_form(link: &str) -> String {
    let (other, alias) = link.split_once(':').unwrap_or((link, link));
    format!("{}:{}", other.trim_start_matches('/'), alias.rsplit('/').next().unwrap_or(alias))
}

fn add_device_options(args: &Args, desired: &mut SettingsBuilder<'_>) -> Result<(), ModuleError> {
    if let Some(devices) = &args.devices {
        let wanted = devices.iter().map(|text| {
            let mut parts = text.split(':');
            let host_path = parts.next().unwrap_or_default();
            let container_path = parts.next().unwrap_or(host_path);
            json!({"PathOnHost": host_path, "PathInContainer": container_path, "CgroupPermissions": parts.next().unwrap_or("rwm")})
        });
        desired.add("devices", "HostConfig.Devices", Shape::Set, wanted.collect());
    }
    desired.add_list(
        "device_cgroup_rules",
        "HostConfig.DeviceCgroupRules",
        Shape::List,
        args.device_cgroup_rules.as_ref(),
    );
    for (option, path, limits, is_bytes) in [
        ("device_read_bps", "HostConfig.BlkioDeviceReadBps", &args.device_read_bps, true),
        ("device_write_bps", "HostConfig.BlkioDeviceWriteBps", &args.device_write_bps, true),
        ("device_read_iops", "HostConfig.BlkioDeviceReadIOps", &args.device_read_iops, false),
        ("device_write_iops", "HostConfig.BlkioDeviceWriteIOps", &args.device_write_iops, false),
    ] {
        let Some(limits) = limits else { continue };
        let wanted = limits
            .iter()
            .map(|map| to_api_rate_limit(option, map, is_bytes))
            .collect::<Result<Vec<_>, _>>()?;
        desired.add(option, path, Shape::Set, Json::Array(wanted));
    }
    if let Some(requests) = &args.device_requests {
        let wanted = requests.iter().map(to_api_device_request).collect::<Result<Vec<_>, _>>()?;
        desired.add(
            "device_requests",
            "HostConfig.DeviceRequests",
            Shape::Set,
            Json::Array(wanted),
        );
    }
    Ok(())
}

/// Converts a device rate limit to the format of Docker's API. The rate is a size such as `10M` if
/// `is_bytes`, otherwise a number of operations.
fn to_api_rate_limit(option: &str, map: &Map, is_bytes: bool) -> Result<Json, ModuleError> {
    let (Some(path), Some(rate)) = (suboption(map, "path"), suboption(map, "rate")) else {
        return Err(ModuleError::failed(format!("{option}: `path` and `rate` are required")));
    };
    let rate = if is_bytes {
        parse_bytes(option, &to_docker_string(rate))?
    } else {
        i64::from_value(rate).map_err(|why| ModuleError::failed(format!("{option}: rate {why}")))?
    };
    Ok(json!({"Path": to_docker_string(path), "Rate": rate}))
}

fn to_api_device_request(map: &Map) -> Result<Json, ModuleError> {
    let mut out = serde_json::Map::new();
    for (name, key) in [
        ("driver", "Driver"),
        ("count", "Count"),
        ("device_ids", "DeviceIDs"),
        ("capabilities", "Capabilities"),
    ] {
        if let Some(given) = suboption(map, name) {
            out.insert(key.into(), given.to_json());
        }
    }
    if let Some(options) = suboption(map, "options").and_then(Value::as_map) {
        out.insert("Options".into(), to_string_map(options));
    }
    Ok(Json::Object(out))
}

/// Adds the options that the image contributes to: environment, labels and ports.
fn add_inherited_options(
    args: &Args,
    desired: &mut SettingsBuilder<'_>,
    context: &Context<'_>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    let config = json_at(context.image, "Config");
    let mut environment: Vec<(String, String)> = Vec::new();
    if let Some(file) = &args.env_file {
        let content = host.files().read(file)?.ok_or_else(|| {
            Failure::new(format!("the env_file {} does not exist", file.display()))
        })?;
        let content = String::from_utf8_lossy(&content).into_owned();
        let lines = content
            .lines()
            .map(str::trim)
            .filter(|line| !line.is_empty() && !line.starts_with('#'));
        environment.extend(
            lines
                .filter_map(|line| line.split_once('='))
                .map(|(k, v)| (k.to_string(), v.to_string())),
        );
    }
    for (name, value) in
        args.env.as_ref().map(super::super::env_pairs).transpose()?.unwrap_or_default()
    {
        environment.retain(|(other, _)| *other != name);
        environment.push((name, value));
    }
    if args.env.is_some() || args.env_file.is_some() {
        let task_env: Vec<String> =
            environment.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let inherited_env =
            json_at(config, "Env").as_array().into_iter().flatten().filter_map(Json::as_str);
        let not_overridden = inherited_env
            .filter(|line| {
                !environment.iter().any(|(name, _)| line.split('=').next() == Some(name))
            })
            .map(str::to_string);
        let wanted: Vec<String> = not_overridden.chain(task_env.iter().cloned()).collect();
        desired.add_list("env", "Env", Shape::Set, Some(&wanted));
        desired.modify_last(|setting| setting.request_value = json!(task_env));
    }
    if let Some(labels) = &args.labels {
        desired.add_dict("labels", "Labels", Some(labels));
        desired.modify_last(|setting| {
            let mut all = json_at(config, "Labels").as_object().cloned().unwrap_or_default();
            all.extend(setting.request_value.as_object().cloned().unwrap_or_default());
            setting.wanted = Json::Object(all);
        });
    }
    let mut exposed_ports =
        ports::expand_exposed(args.exposed_ports.as_deref().unwrap_or_default())?;
    if let Some(published) = &args.published_ports {
        let wanted = ports::parse_bindings(published, &context.default_ip)?;
        exposed_ports
            .extend(wanted.as_object().into_iter().flatten().map(|(port, _)| port.clone()));
        desired.add("published_ports", "HostConfig.PortBindings", Shape::Dict, wanted);
        desired.modify_last(|setting| setting.existing = ports::sort_bindings(&setting.existing));
    }
    if args.exposed_ports.is_some() || args.published_ports.is_some() {
        let names = |json: &Json| {
            json.as_object().into_iter().flatten().map(|(port, _)| port.clone()).collect::<Vec<_>>()
        };
        exposed_ports.sort();
        exposed_ports.dedup();
        let sent: serde_json::Map<String, Json> =
            exposed_ports.iter().map(|port| (port.clone(), json!({}))).collect();
        desired.add("exposed_ports", "ExposedPorts", Shape::Set, Json::Object(sent));
        exposed_ports.extend(names(json_at(config, "ExposedPorts")));
        desired.modify_last(|setting| {
            (setting.wanted, setting.existing) =
                (json!(exposed_ports), json!(names(&setting.existing)))
        });
    }
    Ok(())
}

fn add_storage_options(
    args: &Args,
    desired: &mut SettingsBuilder<'_>,
    context: &Context<'_>,
    host: &mut Host,
) -> Result<(), ModuleError> {
    if let Some(volumes) = &args.volumes {
        let (binds, anonymous): (Vec<&String>, Vec<&String>) =
            volumes.iter().partition(|volume| volume.contains(':'));
        let binds: Vec<String> = binds.into_iter().map(|bind| expand_bind(bind, host)).collect();
        desired.add_list("volumes", "HostConfig.Binds", Shape::Set, Some(&binds));
        desired.modify_last(|setting| {
            let normalize_binds = |json: &Json| {
                json.as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(Json::as_str)
                    .map(normalize_bind)
                    .collect::<Json>()
            };
            (setting.wanted, setting.existing) =
                (normalize_binds(&setting.wanted), normalize_binds(&setting.existing));
        });
        let sent: serde_json::Map<String, Json> =
            anonymous.into_iter().map(|path| (path.clone(), json!({}))).collect();
        let mut all =
            json_at(context.image, "Config.Volumes").as_object().cloned().unwrap_or_default();
        all.extend(sent.clone());
        desired.add("volumes", "Volumes", Shape::Dict, Json::Object(sent));
        desired.modify_last(|setting| setting.wanted = Json::Object(all));
    }
    desired.add_list(
        "volumes_from",
        "HostConfig.VolumesFrom",
        Shape::Set,
        args.volumes_from.as_ref(),
    );
    for name in args.volumes_from.iter().flatten().filter(|_| !context.container.is_null()) {
        // The other container may have been recreated with different volumes.
        let other = references::find_container(
            name.split(':').next().unwrap_or_default(),
            context.engine,
            host,
        )?;
        if let ContainerLookup::Exists(other) | ContainerLookup::Planned(other) = other
            && !references::has_same_volumes(context.container, &other)
        {
            desired.modify_last(|setting| setting.existing = Json::Null);
        }
    }
    desired.add_scalar("volume_driver", "HostConfig.VolumeDriver", args.volume_driver.clone());
    if let Some(tmpfs) = &args.tmpfs {
        let wanted = tmpfs.iter().map(|text| text.split_once(':').unwrap_or((text, "")));
        let wanted = wanted.map(|(path, options)| (path.to_string(), json!(options))).collect();
        desired.add("tmpfs", "HostConfig.Tmpfs", Shape::Dict, Json::Object(wanted));
    }
    if let Some(mounts) = &args.mounts {
        let wanted =
            mounts.iter().map(super::mounts::to_api_mount).collect::<Result<Vec<_>, _>>()?;
        desired.add("mounts", "HostConfig.Mounts", Shape::Set, Json::Array(wanted));
        desired.modify_last(|setting| {
            // Ignore anonymous volumes carried over from a previous container, since a task cannot
            // name them.
            let is_requested = |mount: &Json| {
                setting
                    .wanted
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|wanted| wanted["Target"] == mount["Target"])
            };
            let is_compared = |mount: &&Json| {
                is_requested(mount) || !mount["Source"].as_str().is_some_and(is_anonymous_volume)
            };
            setting.existing = setting
                .existing
                .as_array()
                .into_iter()
                .flatten()
                .filter(is_compared)
                .cloned()
                .collect();
        });
    }
    Ok(())
}

/// Returns a bind as `source:target:mode`, with `~` expanded and `rw` as the default mode.
fn expand_bind(bind: &str, host: &Host) -> String {
    let mut parts = bind.splitn(3, ':');
    let (source, target) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    let source = if source.starts_with('~') {
        host.expand_home(source).display().to_string()
    } else {
        source.to_string()
    };
    format!("{source}:{target}:{}", parts.next().unwrap_or("rw"))
}

/// Normalises a bind for comparison: modes sorted, `rw` explicit, no trailing slash on the source.
fn normalize_bind(bind: &str) -> String {
    let mut parts = bind.splitn(3, ':');
    let (source, target) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    let mut modes: Vec<&str> =
        parts.next().unwrap_or("rw").split(',').filter(|mode| !mode.is_empty()).collect();
    if !modes.contains(&"ro") && !modes.contains(&"rw") {
        modes.push("rw");
    }
    modes.sort_unstable();
    let source = if source.len() > 1 { source.trim_end_matches('/') } else { source };
    format!("{source}:{target}:{}", modes.join(","))
}

#[cfg(test)]
mod tests;
