//! Maps the arguments of `podman_container` to the options of `podman create`.

use protocol::arguments;
use protocol::arguments::{Argument, ArgumentError, Arguments, FromValue, Kind};
use protocol::value::{Map, Value};

/// How an argument is passed on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// One option with a string value.
    Text,
    /// One option with the value `true` or `false`.
    Flag,
    /// One option for each list item.
    Each,
    /// One option for each dictionary entry, as `KEY=VALUE`.
    Pairs,
    /// One option for each dictionary entry, as `KEY:VALUE`.
    Colons,
}

/// An argument's name, aliases, shape, `podman` option and documentation.
pub(super) struct Row(
    pub(super) &'static str,
    pub(super) &'static [&'static str],
    pub(super) Shape,
    pub(super) &'static str,
    pub(super) &'static str,
);

impl Row {
    /// Returns the declaration of the module argument for this option.
    pub(super) fn argument(&self) -> Argument {
        let Row(name, aliases, shape, _, doc) = self;
        let kind = match shape {
            Shape::Text => Kind::of("string"),
            Shape::Flag => Kind::of("boolean"),
            Shape::Each => Kind::of("string").listed(),
            Shape::Pairs | Shape::Colons => Kind::of("dictionary"),
        };
        Argument { name, aliases, kind, required: false, default: None, choices: &[], doc }
    }

    /// Returns the values that a task gives for this option, one for each time that it is passed to `podman`.
    fn values(&self, module: &str, given: &Map) -> Result<Vec<String>, ArgumentError> {
        fn read<T: FromValue>(module: &str, given: &Map, row: &Row) -> Result<Option<T>, ArgumentError> {
            arguments::read(module, given, &row.argument())
        }
        let pairs = |between: char, map: Map| map.iter().map(|(key, value)| format!("{key}{between}{}", value.reveal())).collect();
        Ok(match self.2 {
            Shape::Text => read::<Value>(module, given, self)?.iter().map(text).collect(),
            Shape::Flag => read::<bool>(module, given, self)?.iter().map(ToString::to_string).collect(),
            Shape::Each => read::<Vec<String>>(module, given, self)?.unwrap_or_default(),
            // Podman spells the key `max_size` as `max-size`.
            Shape::Pairs if self.3 == "log-opt" => {
                let pairs = read::<Map>(module, given, self)?.map_or_else(Vec::new, |map| pairs('=', map));
                pairs.into_iter().map(|pair| pair.replacen("max_size=", "max-size=", 1)).collect()
            }
            Shape::Pairs => read::<Map>(module, given, self)?.map_or_else(Vec::new, |map| pairs('=', map)),
            Shape::Colons => read::<Map>(module, given, self)?.map_or_else(Vec::new, |map| pairs(':', map)),
        })
    }
}

/// Parses a task's arguments into the module's own ones and the `--option=value` words for `podman`.
pub(super) fn parsed<'r, Own: Arguments>(
    module: &str,
    given: &Map,
    rows: impl IntoIterator<Item = &'r Row>,
) -> Result<(Own, Vec<String>), ArgumentError> {
    let declared = Own::declared();
    let is_own = |name: &str| declared.iter().any(|argument| argument.name == name || argument.aliases.contains(&name));
    let own = given.iter().filter(|(name, _)| name.as_str().is_some_and(is_own));
    let own = own.map(|(name, value)| (name.clone(), value.clone())).collect();
    Ok((Own::parse(module, &own)?, to_cli_options(module, given, rows)?))
}

/// Converts a task's arguments to `--option=value` words for `podman`.
fn to_cli_options<'r>(module: &str, given: &Map, rows: impl IntoIterator<Item = &'r Row>) -> Result<Vec<String>, ArgumentError> {
    let mut options = Vec::new();
    for row in rows {
        options.extend(row.values(module, given)?.into_iter().map(|value| format!("--{}={value}", row.3)));
    }
    Ok(options)
}

/// Formats a value for `podman`, revealing secrets, with booleans as `true` and `false`.
pub(super) fn text(value: &Value) -> String {
    match value.reveal() {
        Value::Bool(on) => on.to_string(),
        other => other.to_string(),
    }
}

use Shape::{Colons, Each, Flag, Pairs, Text};

pub(super) const OPTIONS: &[Row] = &[
    Row("annotation", &[], Pairs, "annotation", "Notes for other programs."),
    Row("arch", &[], Text, "arch", "The architecture of the image."),
    Row("attach", &[], Each, "attach", "Which of its streams `podman` stays at."),
    Row("authfile", &[], Text, "authfile", "A file with logins of registries."),
    Row("blkio_weight", &[], Text, "blkio-weight", "Its share of what disks can do, from 10 to 1000."),
    Row("blkio_weight_device", &[], Colons, "blkio-weight-device", "The same for single devices."),
    Row("cap_add", &["capabilities"], Each, "cap-add", "Capabilities that it gets."),
    Row("cap_drop", &[], Each, "cap-drop", "Capabilities that it loses."),
    Row("cgroup_conf", &[], Pairs, "cgroup-conf", "Files of its cgroup, and what they hold."),
    Row("cgroup_parent", &[], Text, "cgroup-parent", "The cgroup above its own."),
    Row("cgroupns", &[], Text, "cgroupns", "Its namespace of cgroups."),
    Row("cgroups", &[], Text, "cgroups", "Whether it has cgroups: `enabled`, `disabled`, `no-conmon`, `split`."),
    Row("chrootdirs", &[], Text, "chrootdirs", "Folders in it that are roots of their own."),
    Row("cidfile", &[], Text, "cidfile", "A file for its number."),
    Row("conmon_pidfile", &[], Text, "conmon-pidfile", "A file for the process that watches it."),
    Row("cpu_period", &[], Text, "cpu-period", "The period of the scheduler, in microseconds."),
    Row("cpu_quota", &[], Text, "cpu-quota", "How much of the period it may use."),
    Row("cpu_rt_period", &[], Text, "cpu-rt-period", "The same for real time."),
    Row("cpu_rt_runtime", &[], Text, "cpu-rt-runtime", "The same for real time."),
    Row("cpu_shares", &[], Text, "cpu-shares", "Its share of processors."),
    Row("cpus", &[], Text, "cpus", "How many processors it may use."),
    Row("cpuset_cpus", &[], Text, "cpuset-cpus", "Which processors it may use."),
    Row("cpuset_mems", &[], Text, "cpuset-mems", "Which nodes of memory it may use."),
    Row("decryption_key", &[], Text, "decryption-key", "A key for encrypted images."),
    Row("device", &[], Each, "device", "Devices of the host: `HOST:CONTAINER:PERMISSIONS`."),
    Row("device_cgroup_rule", &[], Text, "device-cgroup-rule", "A rule for devices that come later."),
    Row("device_read_bps", &[], Each, "device-read-bps", "How many bytes a second it may read of a device."),
    Row("device_read_iops", &[], Each, "device-read-iops", "How many reads a second."),
    Row("device_write_bps", &[], Each, "device-write-bps", "How many bytes a second it may write."),
    Row("device_write_iops", &[], Each, "device-write-iops", "How many writes a second."),
    Row("dns", &["dns_servers"], Each, "dns", "Servers of names."),
    Row("dns_option", &["dns_opts"], Text, "dns-option", "Options of looking up names."),
    Row("dns_search", &["dns_search_domains"], Each, "dns-search", "Domains in which names are looked up."),
    Row("entrypoint", &[], Text, "entrypoint", "What runs instead of the image's own program."),
    Row("env_file", &["env_files"], Each, "env-file", "Files with environment variables."),
    Row("env_host", &[], Flag, "env-host", "Takes over the environment of `podman`."),
    Row("env_merge", &[], Pairs, "env-merge", "Variables made of those that the image has."),
    Row("etc_hosts", &["add_hosts"], Colons, "add-host", "Names with their addresses, for its /etc/hosts."),
    Row("expose", &["exposed", "exposed_ports"], Each, "expose", "Ports that others may use."),
    Row("gidmap", &[], Each, "gidmap", "How numbers of groups differ from the host's."),
    Row("gpus", &[], Text, "gpus", "Graphics processors that it gets."),
    Row("group_add", &["groups"], Each, "group-add", "Further groups of its user."),
    Row("group_entry", &[], Text, "group-entry", "The line for its /etc/group."),
    Row("health_startup_cmd", &[], Text, "health-startup-cmd", "What tells that it has started."),
    Row("health_startup_interval", &[], Text, "health-startup-interval", "How often that is asked."),
    Row("health_startup_retries", &[], Text, "health-startup-retries", "How often that may fail."),
    Row("health_startup_success", &[], Text, "health-startup-success", "How often that must succeed."),
    Row("health_startup_timeout", &[], Text, "health-startup-timeout", "How long that may take."),
    Row("healthcheck", &["health_cmd"], Text, "health-cmd", "What tells that it is healthy."),
    Row("healthcheck_failure_action", &["health_on_failure"], Text, "health-on-failure", "What becomes of it when it is not."),
    Row("healthcheck_interval", &["health_interval"], Text, "health-interval", "How often it is asked."),
    Row("healthcheck_retries", &["health_retries"], Text, "health-retries", "How often that may fail."),
    Row("healthcheck_start_period", &["health_start_period"], Text, "health-start-period", "How long it may take to start."),
    Row("healthcheck_timeout", &["health_timeout"], Text, "health-timeout", "How long an answer may take."),
    Row("hooks_dir", &[], Each, "hooks-dir", "Folders with hooks."),
    Row("hostname", &[], Text, "hostname", "Its own name."),
    Row("hostuser", &[], Text, "hostuser", "A user of the host that it knows."),
    Row("http_proxy", &[], Flag, "http-proxy", "Whether it gets the variables for proxies."),
    Row("image_volume", &[], Text, "image-volume", "What becomes of volumes that the image names."),
    Row("init", &[], Flag, "init", "Whether a small init runs in it."),
    Row("init_ctr", &[], Text, "init-ctr", "Runs before the others of its pod."),
    Row("init_path", &[], Text, "init-path", "The program for `init`."),
    Row("interactive", &[], Flag, "interactive", "Keeps its standard input open."),
    Row("ip", &[], Text, "ip", "Its address."),
    Row("ip6", &[], Text, "ip6", "Its IPv6 address."),
    Row("ipc", &["ipc_mode"], Text, "ipc", "Its namespace of shared memory."),
    Row("kernel_memory", &[], Text, "kernel-memory", "How much memory of the kernel it may use."),
    Row("label", &["labels"], Pairs, "label", "Labels."),
    Row("label_file", &[], Text, "label-file", "A file with labels."),
    Row("log_driver", &[], Text, "log-driver", "Where its output goes."),
    Row("log_opt", &["log_options"], Pairs, "log-opt", "Options of that."),
    Row("mac_address", &[], Text, "mac-address", "Its hardware address."),
    Row("memory", &[], Text, "memory", "How much memory it may use."),
    Row("memory_reservation", &[], Text, "memory-reservation", "How much memory it keeps where there is little."),
    Row("memory_swap", &[], Text, "memory-swap", "Memory and swap together."),
    Row("memory_swappiness", &[], Text, "memory-swappiness", "How soon it is swapped out, from 0 to 100."),
    Row("mount", &["mounts"], Each, "mount", "File systems: `type=bind,source=…,destination=…`."),
    Row("network", &["net", "network_mode"], Each, "network", "Its networks, or `host`, `none`, …."),
    Row("network_aliases", &["network_alias"], Each, "network-alias", "Other names in its networks."),
    Row("no_healthcheck", &[], Flag, "no-healthcheck", "Nobody asks whether it is healthy."),
    Row("no_hosts", &[], Flag, "no-hosts", "Leaves its /etc/hosts alone."),
    Row("oom_kill_disable", &[], Flag, "oom-kill-disable", "Keeps it from being killed where memory is short."),
    Row("oom_score_adj", &[], Text, "oom-score-adj", "How soon it is killed then."),
    Row("os", &[], Text, "os", "The system of the image."),
    Row("passwd", &[], Flag, "passwd", "Whether its user gets a line in its /etc/passwd."),
    Row("passwd_entry", &[], Text, "passwd-entry", "That line."),
    Row("personality", &[], Text, "personality", "Its execution domain."),
    Row("pid", &["pid_mode"], Text, "pid", "Its namespace of processes."),
    Row("pid_file", &[], Text, "pidfile", "A file for its first process."),
    Row("pids_limit", &[], Text, "pids-limit", "How many processes it may have."),
    Row("platform", &[], Text, "platform", "The platform of the image."),
    Row("pod", &[], Text, "pod", "The pod that it belongs to."),
    Row("pod_id_file", &[], Text, "pod-id-file", "A file that names the pod."),
    Row("preserve_fd", &[], Each, "preserve-fd", "Open files that it gets."),
    Row("preserve_fds", &[], Text, "preserve-fds", "How many open files it gets."),
    Row("privileged", &[], Flag, "privileged", "Lets it do what root may."),
    Row("publish", &["ports", "published", "published_ports"], Each, "publish", "Ports of the host that lead to it: `HOST:CONTAINER`."),
    Row("publish_all", &[], Flag, "publish-all", "Gives all its ports one of the host."),
    Row("pull", &[], Text, "pull", "When the image is fetched: `missing`, `always`, `never`, `newer`."),
    Row("rdt_class", &[], Text, "rdt-class", "Its class of resources."),
    Row("read_only", &[], Flag, "read-only", "Nothing can be written to its root."),
    Row("read_only_tmpfs", &[], Flag, "read-only-tmpfs", "Whether /run and /tmp can be written to then."),
    Row("requires", &[], Each, "requires", "Containers that start before it."),
    Row("restart_policy", &[], Text, "restart", "When it is started again."),
    Row("retry", &[], Text, "retry", "How often fetching the image is tried."),
    Row("retry_delay", &[], Text, "retry-delay", "How long between two tries."),
    Row("rm", &["remove", "auto_remove"], Flag, "rm", "Removes it when it ends."),
    Row("rmi", &[], Flag, "rmi", "Removes the image then too."),
    Row("rootfs", &[], Flag, "rootfs", "The image is a folder."),
    Row("sdnotify", &[], Text, "sdnotify", "Who tells systemd that it is ready."),
    Row("seccomp_policy", &[], Text, "seccomp-policy", "Which system calls it may make."),
    Row("secrets", &[], Each, "secret", "Secrets of Podman that it gets."),
    Row("security_opt", &[], Each, "security-opt", "Options for SELinux, seccomp, …."),
    Row("shm_size", &[], Text, "shm-size", "The size of /dev/shm."),
    Row("shm_size_systemd", &[], Text, "shm-size-systemd", "The size of the same for systemd."),
    Row("sig_proxy", &[], Flag, "sig-proxy", "Whether signals are passed on."),
    Row("stop_signal", &[], Text, "stop-signal", "The signal that ends it."),
    Row("stop_timeout", &[], Text, "stop-timeout", "How long it may take to end."),
    Row("subgidname", &[], Text, "subgidname", "Its groups, by a name of /etc/subgid."),
    Row("subuidname", &[], Text, "subuidname", "Its users, by a name of /etc/subuid."),
    Row("sysctl", &[], Pairs, "sysctl", "Parameters of the kernel."),
    Row("systemd", &[], Text, "systemd", "Whether it runs systemd."),
    Row("timeout", &[], Text, "timeout", "How long it may run."),
    Row("timezone", &[], Text, "tz", "Its time zone."),
    Row("tls_verify", &[], Flag, "tls-verify", "Whether registries are asked by TLS alone."),
    Row("tmpfs", &[], Colons, "tmpfs", "Folders in memory, with their options."),
    Row("tty", &[], Flag, "tty", "Gives it a terminal."),
    Row("uidmap", &[], Each, "uidmap", "How numbers of users differ from the host's."),
    Row("ulimit", &["ulimits"], Each, "ulimit", "Limits of its processes."),
    Row("umask", &[], Text, "umask", "The umask in it."),
    Row("unsetenv", &[], Each, "unsetenv", "Variables that it does not get."),
    Row("unsetenv_all", &[], Flag, "unsetenv-all", "Gives it none of the usual variables."),
    Row("user", &[], Text, "user", "Who it runs as."),
    Row("userns", &["userns_mode"], Text, "userns", "Its namespace of users."),
    Row("uts", &[], Text, "uts", "Its namespace of names."),
    Row("variant", &[], Text, "variant", "The variant of the architecture."),
    Row("volume", &["volumes"], Each, "volume", "Folders and volumes: `HOST:CONTAINER:OPTIONS`."),
    Row("volumes_from", &[], Each, "volumes-from", "Containers whose volumes it gets too."),
    Row("workdir", &["working_dir"], Text, "workdir", "Where its program starts."),
];
