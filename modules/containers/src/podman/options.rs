//! Maps the arguments of `podman_container` to the options of `podman create`.

use protocol::arguments;
use protocol::arguments::{Argument, ArgumentError, ArgumentType, Arguments, FromValue};
use protocol::value::{Map, Value};

/// How an argument is passed on the command line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OptionShape {
    /// One option with a string value.
    Text,
    /// One option with the value `true` or `false`.
    Flag,
    /// One option for each list item.
    Repeated,
    /// One option for each dictionary entry, as `KEY=VALUE`.
    EqualsPairs,
    /// One option for each dictionary entry, as `KEY:VALUE`.
    ColonPairs,
}

/// An argument's name, aliases, shape, `podman` option and documentation.
pub(super) struct OptionSpec(
    pub(super) &'static str,
    pub(super) &'static [&'static str],
    pub(super) OptionShape,
    pub(super) &'static str,
    pub(super) &'static str,
);

impl OptionSpec {
    /// Returns the declaration of the module argument for this option.
    pub(super) fn argument(&self) -> Argument {
        let OptionSpec(name, aliases, shape, _, doc) = self;
        let kind = match shape {
            OptionShape::Text => ArgumentType::of("string"),
            OptionShape::Flag => ArgumentType::of("boolean"),
            OptionShape::Repeated => ArgumentType::of("string").into_list(),
            OptionShape::EqualsPairs | OptionShape::ColonPairs => ArgumentType::of("dictionary"),
        };
        Argument { name, aliases, kind, required: false, default: None, choices: &[], doc }
    }

    /// Returns the values that a task gives for this option, one for each time that it is passed to
    /// `podman`.
    fn values(&self, module: &str, task_args: &Map) -> Result<Vec<String>, ArgumentError> {
        fn read<T: FromValue>(
            module: &str,
            task_args: &Map,
            spec: &OptionSpec,
        ) -> Result<Option<T>, ArgumentError> {
            arguments::parse_optional(module, task_args, &spec.argument())
        }
        let pairs = |separator: char, map: Map| {
            map.iter().map(|(key, value)| format!("{key}{separator}{}", value.reveal())).collect()
        };
        Ok(match self.2 {
            OptionShape::Text => {
                read::<Value>(module, task_args, self)?.iter().map(to_podman_string).collect()
            }
            OptionShape::Flag => {
                read::<bool>(module, task_args, self)?.iter().map(ToString::to_string).collect()
            }
            OptionShape::Repeated => {
                read::<Vec<String>>(module, task_args, self)?.unwrap_or_default()
            }
            // Podman spells the key `max_size` as `max-size`.
            OptionShape::EqualsPairs if self.3 == "log-opt" => {
                let pairs = read::<Map>(module, task_args, self)?
                    .map_or_else(Vec::new, |map| pairs('=', map));
                pairs.into_iter().map(|pair| pair.replacen("max_size=", "max-size=", 1)).collect()
            }
            OptionShape::EqualsPairs => {
                read::<Map>(module, task_args, self)?.map_or_else(Vec::new, |map| pairs('=', map))
            }
            OptionShape::ColonPairs => {
                read::<Map>(module, task_args, self)?.map_or_else(Vec::new, |map| pairs(':', map))
            }
        })
    }
}

/// Parses a task's arguments into the module's own ones and the `--option=value` words for
/// `podman`.
pub(super) fn parse_arguments<'r, Own: Arguments>(
    module: &str,
    task_args: &Map,
    specs: impl IntoIterator<Item = &'r OptionSpec>,
) -> Result<(Own, Vec<String>), ArgumentError> {
    let declared = Own::declared();
    let is_declared = |name: &str| {
        declared.iter().any(|argument| argument.name == name || argument.aliases.contains(&name))
    };
    let declared_args = task_args.iter().filter(|(name, _)| name.as_str().is_some_and(is_declared));
    let declared_args = declared_args.map(|(name, value)| (name.clone(), value.clone())).collect();
    Ok((Own::parse(module, &declared_args)?, to_cli_options(module, task_args, specs)?))
}

/// Converts a task's arguments to `--option=value` words for `podman`.
fn to_cli_options<'r>(
    module: &str,
    task_args: &Map,
    specs: impl IntoIterator<Item = &'r OptionSpec>,
) -> Result<Vec<String>, ArgumentError> {
    let mut options = Vec::new();
    for spec in specs {
        options.extend(
            spec.values(module, task_args)?
                .into_iter()
                .map(|value| format!("--{}={value}", spec.3)),
        );
    }
    Ok(options)
}

/// Formats a value for `podman`, revealing secrets, with booleans as `true` and `false`.
pub(super) fn to_podman_string(value: &Value) -> String {
    match value.reveal() {
        Value::Bool(flag) => flag.to_string(),
        other => other.to_string(),
    }
}

use OptionShape::{ColonPairs, EqualsPairs, Flag, Repeated, Text};

pub(super) const OPTIONS: &[OptionSpec] = &[
    OptionSpec(
        "annotation",
        &[],
        EqualsPairs,
        "annotation",
        "Annotations: metadata for other programs.",
    ),
    OptionSpec("arch", &[], Text, "arch", "CPU architecture of the image."),
    OptionSpec("attach", &[], Repeated, "attach", "Standard streams that `podman` attaches to."),
    OptionSpec("authfile", &[], Text, "authfile", "Path of a file with registry credentials."),
    OptionSpec(
        "blkio_weight",
        &[],
        Text,
        "blkio-weight",
        "Relative block I/O weight, from 10 to 1000.",
    ),
    OptionSpec(
        "blkio_weight_device",
        &[],
        ColonPairs,
        "blkio-weight-device",
        "Relative block I/O weight for each device.",
    ),
    OptionSpec("cap_add", &["capabilities"], Repeated, "cap-add", "Linux capabilities to add."),
    OptionSpec("cap_drop", &[], Repeated, "cap-drop", "Linux capabilities to drop."),
    OptionSpec(
        "cgroup_conf",
        &[],
        EqualsPairs,
        "cgroup-conf",
        "Cgroup files and the values to write to them.",
    ),
    OptionSpec("cgroup_parent", &[], Text, "cgroup-parent", "Parent cgroup."),
    OptionSpec("cgroupns", &[], Text, "cgroupns", "Cgroup namespace mode."),
    OptionSpec(
        "cgroups",
        &[],
        Text,
        "cgroups",
        "Cgroup mode: `enabled`, `disabled`, `no-conmon` or `split`.",
    ),
    OptionSpec(
        "chrootdirs",
        &[],
        Text,
        "chrootdirs",
        "Directories in the container that are used as chroots.",
    ),
    OptionSpec("cidfile", &[], Text, "cidfile", "File to write the container ID to."),
    OptionSpec(
        "conmon_pidfile",
        &[],
        Text,
        "conmon-pidfile",
        "File to write the PID of the `conmon` monitor to.",
    ),
    OptionSpec("cpu_period", &[], Text, "cpu-period", "CPU scheduler period, in microseconds."),
    OptionSpec(
        "cpu_quota",
        &[],
        Text,
        "cpu-quota",
        "CPU time allowed per period, in microseconds.",
    ),
    OptionSpec(
        "cpu_rt_period",
        &[],
        Text,
        "cpu-rt-period",
        "Real-time scheduler period, in microseconds.",
    ),
    OptionSpec(
        "cpu_rt_runtime",
        &[],
        Text,
        "cpu-rt-runtime",
        "Real-time CPU time allowed per period, in microseconds.",
    ),
    OptionSpec("cpu_shares", &[], Text, "cpu-shares", "Relative CPU weight."),
    OptionSpec("cpus", &[], Text, "cpus", "CPU limit, as a number of CPUs."),
    OptionSpec("cpuset_cpus", &[], Text, "cpuset-cpus", "CPUs that processes may run on."),
    OptionSpec(
        "cpuset_mems",
        &[],
        Text,
        "cpuset-mems",
        "NUMA memory nodes that processes may use.",
    ),
    OptionSpec("decryption_key", &[], Text, "decryption-key", "Key for decrypting images."),
    OptionSpec(
        "device",
        &[],
        Repeated,
        "device",
        "Host devices to add, as `HOST:CONTAINER:PERMISSIONS`.",
    ),
    OptionSpec(
        "device_cgroup_rule",
        &[],
        Text,
        "device-cgroup-rule",
        "Cgroup access rule for devices that are added later.",
    ),
    OptionSpec(
        "device_read_bps",
        &[],
        Repeated,
        "device-read-bps",
        "Read limits for devices, in bytes per second.",
    ),
    OptionSpec(
        "device_read_iops",
        &[],
        Repeated,
        "device-read-iops",
        "Read limits for devices, in operations per second.",
    ),
    OptionSpec(
        "device_write_bps",
        &[],
        Repeated,
        "device-write-bps",
        "Write limits for devices, in bytes per second.",
    ),
    OptionSpec(
        "device_write_iops",
        &[],
        Repeated,
        "device-write-iops",
        "Write limits for devices, in operations per second.",
    ),
    OptionSpec("dns", &["dns_servers"], Repeated, "dns", "DNS servers."),
    OptionSpec("dns_option", &["dns_opts"], Text, "dns-option", "DNS resolver options."),
    OptionSpec(
        "dns_search",
        &["dns_search_domains"],
        Repeated,
        "dns-search",
        "DNS search domains.",
    ),
    OptionSpec(
        "entrypoint",
        &[],
        Text,
        "entrypoint",
        "Command that overrides the image's entrypoint.",
    ),
    OptionSpec(
        "env_file",
        &["env_files"],
        Repeated,
        "env-file",
        "Files to read environment variables from.",
    ),
    OptionSpec(
        "env_host",
        &[],
        Flag,
        "env-host",
        "Pass the environment of `podman` to the container.",
    ),
    OptionSpec(
        "env_merge",
        &[],
        EqualsPairs,
        "env-merge",
        "Environment variables derived from the image's variables.",
    ),
    OptionSpec(
        "etc_hosts",
        &["add_hosts"],
        ColonPairs,
        "add-host",
        "Hostnames and their IP addresses to add to /etc/hosts.",
    ),
    OptionSpec("expose", &["exposed", "exposed_ports"], Repeated, "expose", "Ports to expose."),
    OptionSpec("gidmap", &[], Repeated, "gidmap", "GID mappings for the user namespace."),
    OptionSpec("gpus", &[], Text, "gpus", "GPUs to make available."),
    OptionSpec(
        "group_add",
        &["groups"],
        Repeated,
        "group-add",
        "Supplementary groups for the container's user.",
    ),
    OptionSpec(
        "group_entry",
        &[],
        Text,
        "group-entry",
        "Entry to write to the container's /etc/group.",
    ),
    OptionSpec(
        "health_startup_cmd",
        &[],
        Text,
        "health-startup-cmd",
        "Startup health check command.",
    ),
    OptionSpec(
        "health_startup_interval",
        &[],
        Text,
        "health-startup-interval",
        "Interval between startup health checks.",
    ),
    OptionSpec(
        "health_startup_retries",
        &[],
        Text,
        "health-startup-retries",
        "Number of times the startup health check may fail.",
    ),
    OptionSpec(
        "health_startup_success",
        &[],
        Text,
        "health-startup-success",
        "Number of times the startup check must succeed.",
    ),
    OptionSpec(
        "health_startup_timeout",
        &[],
        Text,
        "health-startup-timeout",
        "Timeout for each startup health check.",
    ),
    OptionSpec("healthcheck", &["health_cmd"], Text, "health-cmd", "Health check command."),
    OptionSpec(
        "healthcheck_failure_action",
        &["health_on_failure"],
        Text,
        "health-on-failure",
        "Action to take if the container is unhealthy.",
    ),
    OptionSpec(
        "healthcheck_interval",
        &["health_interval"],
        Text,
        "health-interval",
        "Interval between health checks.",
    ),
    OptionSpec(
        "healthcheck_retries",
        &["health_retries"],
        Text,
        "health-retries",
        "Number of times the health check may fail.",
    ),
    OptionSpec(
        "healthcheck_start_period",
        &["health_start_period"],
        Text,
        "health-start-period",
        "Grace period for the container to start.",
    ),
    OptionSpec(
        "healthcheck_timeout",
        &["health_timeout"],
        Text,
        "health-timeout",
        "Timeout for each health check.",
    ),
    OptionSpec("hooks_dir", &[], Repeated, "hooks-dir", "Directories that contain OCI hooks."),
    OptionSpec("hostname", &[], Text, "hostname", "Hostname to set."),
    OptionSpec("hostuser", &[], Text, "hostuser", "Host user account to add to the container."),
    OptionSpec(
        "http_proxy",
        &[],
        Flag,
        "http-proxy",
        "Pass proxy environment variables to the container.",
    ),
    OptionSpec(
        "image_volume",
        &[],
        Text,
        "image-volume",
        "How to handle volumes that the image declares.",
    ),
    OptionSpec("init", &[], Flag, "init", "Run a minimal init process in the container."),
    OptionSpec(
        "init_ctr",
        &[],
        Text,
        "init-ctr",
        "Init container type. Init containers run before the pod's other containers.",
    ),
    OptionSpec("init_path", &[], Text, "init-path", "Path of the binary to use for `init`."),
    OptionSpec("interactive", &[], Flag, "interactive", "Keep standard input open."),
    OptionSpec("ip", &[], Text, "ip", "Static IPv4 address."),
    OptionSpec("ip6", &[], Text, "ip6", "Static IPv6 address."),
    OptionSpec("ipc", &["ipc_mode"], Text, "ipc", "IPC namespace mode."),
    OptionSpec("kernel_memory", &[], Text, "kernel-memory", "Kernel memory limit."),
    OptionSpec("label", &["labels"], EqualsPairs, "label", "Labels to set."),
    OptionSpec("label_file", &[], Text, "label-file", "File to read labels from."),
    OptionSpec("log_driver", &[], Text, "log-driver", "Logging driver."),
    OptionSpec(
        "log_opt",
        &["log_options"],
        EqualsPairs,
        "log-opt",
        "Options for the logging driver.",
    ),
    OptionSpec("mac_address", &[], Text, "mac-address", "Static MAC address."),
    OptionSpec("memory", &[], Text, "memory", "Memory limit."),
    OptionSpec(
        "memory_reservation",
        &[],
        Text,
        "memory-reservation",
        "Soft memory limit, which applies if the host is low on memory.",
    ),
    OptionSpec("memory_swap", &[], Text, "memory-swap", "Combined limit for memory and swap."),
    OptionSpec(
        "memory_swappiness",
        &[],
        Text,
        "memory-swappiness",
        "Tendency to swap out memory, from 0 to 100.",
    ),
    OptionSpec(
        "mount",
        &["mounts"],
        Repeated,
        "mount",
        "File systems to mount, as `type=bind,source=…,destination=…`.",
    ),
    OptionSpec(
        "network",
        &["net", "network_mode"],
        Repeated,
        "network",
        "Networks to join, or a mode such as `host` or `none`.",
    ),
    OptionSpec(
        "network_aliases",
        &["network_alias"],
        Repeated,
        "network-alias",
        "Additional DNS names on the container's networks.",
    ),
    OptionSpec("no_healthcheck", &[], Flag, "no-healthcheck", "Disable health checks."),
    OptionSpec("no_hosts", &[], Flag, "no-hosts", "Do not modify the image's /etc/hosts."),
    OptionSpec(
        "oom_kill_disable",
        &[],
        Flag,
        "oom-kill-disable",
        "Disable the OOM killer for the container.",
    ),
    OptionSpec(
        "oom_score_adj",
        &[],
        Text,
        "oom-score-adj",
        "OOM score adjustment. Processes with higher scores are killed first.",
    ),
    OptionSpec("os", &[], Text, "os", "Operating system of the image."),
    OptionSpec("passwd", &[], Flag, "passwd", "Add the container's user to its /etc/passwd."),
    OptionSpec(
        "passwd_entry",
        &[],
        Text,
        "passwd-entry",
        "Entry to write to the container's /etc/passwd.",
    ),
    OptionSpec("personality", &[], Text, "personality", "Linux execution domain."),
    OptionSpec("pid", &["pid_mode"], Text, "pid", "PID namespace mode."),
    OptionSpec(
        "pid_file",
        &[],
        Text,
        "pidfile",
        "File to write the PID of the container's main process to.",
    ),
    OptionSpec("pids_limit", &[], Text, "pids-limit", "Maximum number of processes."),
    OptionSpec("platform", &[], Text, "platform", "Platform of the image."),
    OptionSpec("pod", &[], Text, "pod", "Pod to run the container in."),
    OptionSpec("pod_id_file", &[], Text, "pod-id-file", "File that holds the pod ID."),
    OptionSpec(
        "preserve_fd",
        &[],
        Repeated,
        "preserve-fd",
        "File descriptors to pass to the container.",
    ),
    OptionSpec(
        "preserve_fds",
        &[],
        Text,
        "preserve-fds",
        "Number of additional file descriptors to pass to the container.",
    ),
    OptionSpec(
        "privileged",
        &[],
        Flag,
        "privileged",
        "Run in privileged mode (dangerous: disables most isolation from the host).",
    ),
    OptionSpec(
        "publish",
        &["ports", "published", "published_ports"],
        Repeated,
        "publish",
        "Ports to publish, as `HOST:CONTAINER`.",
    ),
    OptionSpec("publish_all", &[], Flag, "publish-all", "Publish all exposed ports on the host."),
    OptionSpec(
        "pull",
        &[],
        Text,
        "pull",
        "When to pull the image: `missing`, `always`, `never` or `newer`.",
    ),
    OptionSpec("rdt_class", &[], Text, "rdt-class", "Intel RDT resource class."),
    OptionSpec("read_only", &[], Flag, "read-only", "Make the root file system read-only."),
    OptionSpec(
        "read_only_tmpfs",
        &[],
        Flag,
        "read-only-tmpfs",
        "Keep /run and /tmp writable if `read_only` is set.",
    ),
    OptionSpec(
        "requires",
        &[],
        Repeated,
        "requires",
        "Containers that must start before this one.",
    ),
    OptionSpec(
        "restart_policy",
        &[],
        Text,
        "restart",
        "Restart policy to apply when a container exits.",
    ),
    OptionSpec("retry", &[], Text, "retry", "Number of times to retry pulling the image."),
    OptionSpec(
        "retry_delay",
        &[],
        Text,
        "retry-delay",
        "Delay between attempts to pull the image.",
    ),
    OptionSpec("rm", &["remove", "auto_remove"], Flag, "rm", "Remove the container when it exits."),
    OptionSpec("rmi", &[], Flag, "rmi", "Also remove the image when the container exits."),
    OptionSpec(
        "rootfs",
        &[],
        Flag,
        "rootfs",
        "Treat `image` as the path of a root file system directory.",
    ),
    OptionSpec(
        "sdnotify",
        &[],
        Text,
        "sdnotify",
        "How systemd is notified that the container is ready.",
    ),
    OptionSpec(
        "seccomp_policy",
        &[],
        Text,
        "seccomp-policy",
        "Policy for choosing the seccomp profile, which limits system calls.",
    ),
    OptionSpec(
        "secrets",
        &[],
        Repeated,
        "secret",
        "Podman secrets to make available to the container.",
    ),
    OptionSpec(
        "security_opt",
        &[],
        Repeated,
        "security-opt",
        "Security options, such as SELinux and seccomp settings.",
    ),
    OptionSpec("shm_size", &[], Text, "shm-size", "Size of /dev/shm."),
    OptionSpec(
        "shm_size_systemd",
        &[],
        Text,
        "shm-size-systemd",
        "Size of the tmpfs mounts for systemd.",
    ),
    OptionSpec("sig_proxy", &[], Flag, "sig-proxy", "Forward signals to the container."),
    OptionSpec("stop_signal", &[], Text, "stop-signal", "Signal that stops the container."),
    OptionSpec(
        "stop_timeout",
        &[],
        Text,
        "stop-timeout",
        "Seconds to wait for the container to stop.",
    ),
    OptionSpec(
        "subgidname",
        &[],
        Text,
        "subgidname",
        "Name of the /etc/subgid entry to use for GID mapping.",
    ),
    OptionSpec(
        "subuidname",
        &[],
        Text,
        "subuidname",
        "Name of the /etc/subuid entry to use for UID mapping.",
    ),
    OptionSpec("sysctl", &[], EqualsPairs, "sysctl", "Kernel parameters to set."),
    OptionSpec("systemd", &[], Text, "systemd", "Whether to run the container in systemd mode."),
    OptionSpec("timeout", &[], Text, "timeout", "Maximum run time of the container, in seconds."),
    OptionSpec("timezone", &[], Text, "tz", "Time zone of the container."),
    OptionSpec(
        "tls_verify",
        &[],
        Flag,
        "tls-verify",
        "Require HTTPS and verify registry certificates. Disabling this is insecure.",
    ),
    OptionSpec(
        "tmpfs",
        &[],
        ColonPairs,
        "tmpfs",
        "Directories to mount as tmpfs, with their mount options.",
    ),
    OptionSpec("tty", &[], Flag, "tty", "Allocate a pseudo-terminal."),
    OptionSpec("uidmap", &[], Repeated, "uidmap", "UID mappings for the user namespace."),
    OptionSpec(
        "ulimit",
        &["ulimits"],
        Repeated,
        "ulimit",
        "Resource limits for the container's processes.",
    ),
    OptionSpec("umask", &[], Text, "umask", "Umask inside the container."),
    OptionSpec("unsetenv", &[], Repeated, "unsetenv", "Default environment variables to unset."),
    OptionSpec(
        "unsetenv_all",
        &[],
        Flag,
        "unsetenv-all",
        "Unset all default environment variables.",
    ),
    OptionSpec("user", &[], Text, "user", "User to run the container as."),
    OptionSpec("userns", &["userns_mode"], Text, "userns", "User namespace mode."),
    OptionSpec("uts", &[], Text, "uts", "UTS (hostname) namespace mode."),
    OptionSpec("variant", &[], Text, "variant", "Architecture variant of the image."),
    OptionSpec(
        "volume",
        &["volumes"],
        Repeated,
        "volume",
        "Directories and volumes to mount, as `HOST:CONTAINER:OPTIONS`.",
    ),
    OptionSpec(
        "volumes_from",
        &[],
        Repeated,
        "volumes-from",
        "Containers whose volumes are also mounted.",
    ),
    OptionSpec(
        "workdir",
        &["working_dir"],
        Text,
        "workdir",
        "Working directory inside the container.",
    ),
];
