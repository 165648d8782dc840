//! The `docker_container` module: manages Docker containers.

mod comparisons;
pub(crate) mod inherited;
mod mounts;
mod networks;
mod operations;
mod options;
mod ports;
mod references;
mod replace;
mod run;
mod status;

use crate::arguments;
use contract::module;
use protocol::choices;
use protocol::value::{Map, Value};
use serde_json::{Value as Json, json};
use std::path::PathBuf;

choices! { pub enum CgroupnsMode { Host = "host", Private = "private" } }
choices! { pub enum CommandHandling { Compatibility = "compatibility", Correct = "correct" } }
choices! { pub enum DefaultBehavior { Compatibility = "compatibility", NoDefaults = "no_defaults" } }
choices! { pub enum ImageComparison { Desired = "desired-image", Current = "current-image" } }
choices! { pub enum LabelMismatch { Ignore = "ignore", Fail = "fail" } }
choices! { pub enum NameMismatch { Recreate = "recreate", Ignore = "ignore" } }
choices! { pub enum Pull { Never = "never", Missing = "missing" | "no", Always = "always" | "yes" } }
choices! { pub enum PullForesight { ImageNotPresent = "image_not_present", Always = "always" } }
choices! { pub enum RestartPolicy { No = "no", OnFailure = "on-failure", Always = "always", UnlessStopped = "unless-stopped" } }
choices! { pub enum State { Absent = "absent", Present = "present", Healthy = "healthy", Stopped = "stopped", Started = "started" } }

arguments! {
    pub struct Args {
        /// Name of the container, or the ID of an existing one.
        name: String,
        /// Desired state: `present` (exists), `started` (running), `healthy` (running and passing
        /// its health check), `stopped` or `absent`.
        state: State = State::Started,
        /// Image, as a name with a tag or digest, or as an ID. Required to create a container.
        image: Option<String>,
        /// When to pull the image.
        pull: Pull = Pull::Missing,
        /// Whether a plan shows a pull if `pull` is `always` and the registry cannot be queried.
        pull_check_mode_behavior: PullForesight = PullForesight::ImageNotPresent,
        /// Which image supplies the inherited settings for comparisons: the requested one or the
        /// container's current one.
        image_comparison: ImageComparison = ImageComparison::Desired,
        /// What to do if labels are compared strictly and the image has labels that the task does
        /// not list.
        image_label_mismatch: LabelMismatch = LabelMismatch::Ignore,
        /// What to do if the container uses the requested image under another name.
        image_name_mismatch: NameMismatch = NameMismatch::Recreate,
        /// Legacy form of `comparisons: {image: ignore}`.
        ignore_image: bool = false,
        /// Comparison mode for each option: `strict`, `ignore` or `allow_more_present`. The key `*`
        /// applies to all other options.
        comparisons: Option<Map>,
        /// `compatibility` applies the legacy defaults to options that the task omits.
        container_default_behavior: DefaultBehavior = DefaultBehavior::NoDefaults,
        /// Recreate the container even if it already matches the task.
        recreate: bool = false,
        /// Restart a running container that already matches the task.
        restart: bool = false,
        /// Kill the container instead of stopping it gracefully.
        force_kill ["forcekill"]: bool = false,
        /// Signal to kill the container with.
        kill_signal: Option<String>,
        /// Seconds to wait for the container to stop before it is killed.
        stop_timeout: Option<i64>,
        /// Signal to stop the container with.
        stop_signal: Option<String>,
        /// Keep anonymous volumes when the container is removed. If false, their data is deleted.
        keep_volumes: bool = true,
        /// Seconds to wait for the container to be removed.
        removal_wait_timeout: Option<f64>,
        /// Seconds to wait for the container to become healthy. 0 waits indefinitely.
        healthy_wait_timeout: f64 = 300.0,
        /// Leave the container running in the background. If false, the task waits for it to exit
        /// and fails on a non-zero exit code.
        detach: Option<bool>,
        /// Remove the container after it exits, with `detach: false`.
        cleanup: bool = false,
        /// Ignored. With `detach: false`, the container's output is always returned as
        /// `container.Output`.
        output_logs: bool = false => NoEffect,
        /// Pause the container's processes.
        paused: Option<bool>,
        /// Command to run, as a string or a list.
        command: Option<Value>,
        /// Overrides the image's entrypoint.
        entrypoint: Option<Vec<String>>,
        /// `correct` passes lists in `command` and `entrypoint` unchanged. `compatibility` joins
        /// them with spaces and splits them again.
        command_handling: CommandHandling = CommandHandling::Correct,
        /// User and group to run as, by name or ID.
        user: Option<String>,
        /// Working directory in the container.
        working_dir: Option<String>,
        /// Environment variables.
        env: Option<Map>,
        /// Path of a file on the host with `NAME=value` lines. `env` takes precedence.
        env_file: Option<PathBuf>,
        /// Labels of the container.
        labels: Option<Map>,
        /// Hostname of the container.
        hostname: Option<String>,
        /// Domain name of the container.
        domainname: Option<String>,
        /// Keep standard input open.
        interactive: Option<bool>,
        /// Allocate a pseudo-terminal.
        tty: Option<bool>,
        /// Health check settings: `test`, `interval`, `timeout`, `retries`, `start_period`,
        /// `start_interval` and `test_cli_compatible`.
        healthcheck: Option<Map> {
            /// Check to run: a shell command, or a list that starts with `CMD`, `CMD-SHELL` or
            /// `NONE`. If omitted, the health check is disabled.
            test: Option<Value>,
            /// Time between checks.
            interval: Option<String>,
            /// Time limit for one check.
            timeout: Option<String>,
            /// Number of consecutive failures after which the container is unhealthy.
            retries: Option<i64>,
            /// Grace period for the container to start.
            start_period: Option<String>,
            /// Time between checks during the start period.
            start_interval: Option<String>,
            /// Use the image's check if `test` is omitted, instead of disabling the health check.
            test_cli_compatible: Option<bool>,
        },
        /// When Docker restarts the container.
        restart_policy: Option<RestartPolicy>,
        /// Maximum number of restarts, with `on-failure`.
        restart_retries: Option<i64>,
        /// Remove the container as soon as it exits.
        auto_remove: Option<bool>,
        /// Run a minimal init process as PID 1.
        init: Option<bool>,
        /// Ports to publish, in the syntax of `docker run --publish`.
        published_ports ["ports"]: Option<Vec<String>>,
        /// Ports to expose without publishing them.
        exposed_ports ["exposed", "expose"]: Option<Vec<String>>,
        /// Publish all exposed ports on free host ports.
        publish_all_ports: Option<bool>,
        /// Host address for published ports that do not specify one.
        default_host_ip: Option<String>,
        /// Network mode: `bridge`, `host`, `none`, `container:NAME`, `default` or the name of a
        /// network.
        network_mode: Option<String>,
        /// Networks to connect to. Each has a `name`, and optionally `ipv4_address`,
        /// `ipv6_address`, `aliases`, `links` and `mac_address`.
        networks: Option<Vec<Map>> {
            /// Name of the network.
            name: String,
            /// IPv4 address of the container in this network.
            ipv4_address: Option<String>,
            /// IPv6 address of the container in this network.
            ipv6_address: Option<String>,
            /// Additional names for the container in this network.
            aliases: Option<Vec<String>>,
            /// Containers to link to in this network, with their aliases.
            links: Option<Vec<String>>,
            /// MAC address of the container in this network.
            mac_address: Option<String>,
        },
        /// Connect to `networks` instead of the default network, as `docker run` does.
        networks_cli_compatible: bool = true,
        /// Legacy form of `comparisons: {networks: strict}`.
        purge_networks: bool = false,
        /// Containers to link to, by name and optional alias, such as `db:store`.
        links: Option<Vec<String>>,
        /// MAC address of the container.
        mac_address: Option<String>,
        /// Additional `/etc/hosts` entries, as a dictionary from hostname to address.
        etc_hosts: Option<Map>,
        /// DNS servers.
        dns_servers: Option<Vec<String>>,
        /// DNS resolver options.
        dns_opts: Option<Vec<String>>,
        /// DNS search domains.
        dns_search_domains: Option<Vec<String>>,
        /// Bind mounts and volumes: `/host:/container:mode`, `name:/container`, or just
        /// `/container` for an anonymous volume.
        volumes: Option<Vec<String>>,
        /// Driver for new volumes.
        volume_driver: Option<String>,
        /// Containers whose volumes are also mounted in this one.
        volumes_from: Option<Vec<String>>,
        /// Mounts, with more options than `volumes` offers.
        mounts: Option<Vec<Map>> {
            /// Path in the container.
            target: String,
            /// Volume name or host path to mount.
            source: Option<String>,
            /// Mount type: `bind`, `volume`, `tmpfs`, `npipe`, `cluster` or `image`.
            kind as "type": Option<String>,
            /// Mount read-only.
            read_only: Option<bool>,
            /// Consistency requirement between the host's and the container's view of the mount.
            consistency: Option<String>,
            /// Propagation mode of a bind mount.
            propagation: Option<String>,
            /// Create the host path if it does not exist.
            create_mountpoint: Option<bool>,
            /// Do not include submounts in a bind mount.
            non_recursive: Option<bool>,
            /// Fail if submounts cannot be made read-only.
            read_only_force_recursive: Option<bool>,
            /// Leave the submounts of a read-only mount writable.
            read_only_non_recursive: Option<bool>,
            /// Labels of the volume.
            labels: Option<Map>,
            /// Do not populate a new volume with the image's files.
            no_copy: Option<bool>,
            /// Driver of the volume.
            volume_driver: Option<String>,
            /// Options for the volume driver.
            volume_options: Option<Map>,
            /// Subdirectory of the volume or image to mount.
            subpath: Option<String>,
            /// Size of a tmpfs mount.
            tmpfs_size: Option<String>,
            /// Mode of a tmpfs mount, in octal.
            tmpfs_mode: Option<String>,
            /// Options for a tmpfs mount, as a list of dictionaries with one option each.
            tmpfs_options: Option<Vec<Map>>,
        },
        /// In-memory file systems to mount: `/path` or `/path:options`.
        tmpfs: Option<Vec<String>>,
        /// Options for the storage driver.
        storage_opts: Option<Map>,
        /// Mount the container's root file system read-only.
        read_only: Option<bool>,
        /// Size of `/dev/shm`.
        shm_size: Option<String>,
        /// Relative block I/O weight, from 10 to 1000.
        blkio_weight: Option<i64>,
        /// CPU scheduler period, in microseconds.
        cpu_period: Option<i64>,
        /// CPU time allowed per period, in microseconds.
        cpu_quota: Option<i64>,
        /// Relative CPU weight.
        cpu_shares: Option<i64>,
        /// Number of CPUs that the container may use.
        cpus: Option<f64>,
        /// CPUs that the container may run on.
        cpuset_cpus: Option<String>,
        /// Memory nodes that the container may use.
        cpuset_mems: Option<String>,
        /// Memory limit, such as `512M`.
        memory: Option<String>,
        /// Soft memory limit, which applies when the host is low on memory.
        memory_reservation: Option<String>,
        /// Limit for memory plus swap. `unlimited` or -1 means no limit.
        memory_swap: Option<String>,
        /// Swappiness of the container's memory, from 0 to 100.
        memory_swappiness: Option<i64>,
        /// Kernel memory limit.
        kernel_memory: Option<String>,
        /// Disable the out-of-memory (OOM) killer for the container.
        oom_killer: Option<bool>,
        /// OOM score adjustment. Containers with a higher score are killed first when memory runs
        /// out.
        oom_score_adj: Option<i64>,
        /// Maximum number of processes. -1 means no limit.
        pids_limit: Option<i64>,
        /// Resource limits, such as `nofile:1024:2048`.
        ulimits: Option<Vec<String>>,
        /// Host devices to add, as `/dev/host:/dev/container:rwm`.
        devices: Option<Vec<String>>,
        /// Rules for the device cgroup.
        device_cgroup_rules: Option<Vec<String>>,
        /// Read limits for devices in bytes per second, each with `path` and `rate`.
        device_read_bps: Option<Vec<Map>> {
            /// Path of the device.
            path: String,
            /// Bytes per second, such as `10M`.
            rate: Option<Value>,
        },
        /// Read limits for devices in operations per second.
        device_read_iops: Option<Vec<Map>> {
            /// Path of the device.
            path: String,
            /// Operations per second.
            rate: Option<Value>,
        },
        /// Write limits for devices in bytes per second.
        device_write_bps: Option<Vec<Map>> {
            /// Path of the device.
            path: String,
            /// Bytes per second, such as `10M`.
            rate: Option<Value>,
        },
        /// Write limits for devices in operations per second.
        device_write_iops: Option<Vec<Map>> {
            /// Path of the device.
            path: String,
            /// Operations per second.
            rate: Option<Value>,
        },
        /// Devices to request from device drivers, such as GPUs.
        device_requests: Option<Vec<Map>> {
            /// Required capabilities, as a list of lists. A device must satisfy one of the inner
            /// lists.
            capabilities: Option<Value>,
            /// Number of devices. -1 requests all of them.
            count: Option<i64>,
            /// IDs of the devices.
            device_ids: Option<Vec<String>>,
            /// Device driver.
            driver: Option<String>,
            /// Options for the driver.
            options: Option<Map>,
        },
        /// Linux capabilities to add to the default set.
        capabilities: Option<Vec<String>>,
        /// Linux capabilities to drop.
        cap_drop: Option<Vec<String>>,
        /// Run the container in privileged mode. This is dangerous: it gives the container almost
        /// full access to the host.
        privileged: Option<bool>,
        /// Options for Linux security modules.
        security_opts: Option<Vec<String>>,
        /// Supplementary groups for the container's processes.
        groups: Option<Vec<String>>,
        /// Kernel parameters to set in the container.
        sysctls: Option<Map>,
        /// Parent cgroup of the container.
        cgroup_parent: Option<String>,
        /// Cgroup namespace mode.
        cgroupns_mode: Option<CgroupnsMode>,
        /// IPC namespace mode.
        ipc_mode: Option<String>,
        /// PID namespace mode.
        pid_mode: Option<String>,
        /// User namespace mode: `host` or an empty string.
        userns_mode: Option<String>,
        /// UTS (hostname) namespace mode.
        uts: Option<String>,
        /// Container runtime to use.
        runtime: Option<String>,
        /// Operating system and architecture, such as `linux/arm64`.
        platform: Option<String>,
        /// Logging driver.
        log_driver: Option<String>,
        /// Options for the logging driver.
        log_options ["log_opt"]: Option<Map>,
    } with docker connection
}

/// The options that Docker cannot change on an existing container.
const FIXED_OPTIONS: &[&str] = &[
    "image",
    "command",
    "entrypoint",
    "user",
    "working_dir",
    "env",
    "labels",
    "hostname",
    "domainname",
    "interactive",
    "tty",
    "healthcheck",
    "auto_remove",
    "init",
    "published_ports",
    "exposed_ports",
    "publish_all_ports",
    "network_mode",
    "links",
    "mac_address",
    "etc_hosts",
    "dns_servers",
    "dns_opts",
    "dns_search_domains",
    "volumes",
    "volume_driver",
    "volumes_from",
    "mounts",
    "tmpfs",
    "storage_opts",
    "read_only",
    "shm_size",
    "oom_score_adj",
    "ulimits",
    "devices",
    "device_cgroup_rules",
    "device_requests",
    "capabilities",
    "cap_drop",
    "privileged",
    "security_opts",
    "groups",
    "sysctls",
    "cgroup_parent",
    "cgroupns_mode",
    "ipc_mode",
    "pid_mode",
    "userns_mode",
    "uts",
    "runtime",
    "log_driver",
    "log_options",
];

module! {
    name: "docker_container", collection: "community.docker", aliases: [], effects: World,
    traits: [
        checked_without = &["env"], controls_workloads,
        prune_argument = Some(("state", "absent")),
        removal_argument = Some(("state", "absent")),
    ],
    resources: |task| {
        let compares = task.get("comparisons").is_none() && !task.flag("ignore_image");
        task.resources(Kind::Container, "{name}")
            .recreated_to_set(if compares { FIXED_OPTIONS } else { &[] })
            .recreated_if(task.flag("recreate"))
    },
    doc: "Manages Docker containers through the Docker Engine API. Every option that the task \
          sets is compared with the container. Differences are applied in place if Docker allows \
          it; otherwise the container is recreated. With `pull: always`, the registry is queried \
          first, so a plan shows whether the image would be pulled. Unlike in Ansible, a \
          recreated container inherits the old one's networks and anonymous volumes.",
    examples: [
        r#"{"name": "web", "image": "nginx:1.27", "published_ports": ["8080:80"], "restart_policy": "unless-stopped", "env": {"TZ": "UTC"}, "volumes": ["/srv/web:/usr/share/nginx/html:ro"]}"#,
        r#"{"name": "db", "image": "postgres:16", "networks": [{"name": "back", "aliases": ["store"]}], "memory": "512M", "healthcheck": {"test": ["CMD", "pg_isready"], "interval": "10s"}, "state": "healthy"}"#,
        r#"{"name": "old", "state": "absent", "keep_volumes": false}"#,
    ],
}

use run::converge;

/// Sets the value at a dotted path, creating intermediate objects as needed.
pub(crate) fn set_at_path(json: &mut Json, path: &str, value: Json) {
    let mut node = json;
    for name in path.split('.') {
        if !node.is_object() {
            *node = json!({});
        }
        node = &mut node[name];
    }
    *node = value;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::docker::compare::{Shape, Strictness};
    use contract::test_support::{ModuleHarness, Server};
    use protocol::arguments::Arguments;

    #[test]
    fn legacy_comparison_names() {
        let of = |given: Json| {
            let args = Args::parse("docker_container", Value::from_json(&given).as_map().unwrap())
                .unwrap();
            let read = comparisons::Comparisons::from_args(&args).unwrap();
            (
                read.strictness_for("image", Shape::Value),
                read.strictness_for("networks", Shape::Set),
            )
        };
        assert_eq!(of(json!({"name": "web"})), (Strictness::Strict, Strictness::AllowMorePresent));
        assert_eq!(of(json!({"name": "web", "ignore_image": true})).0, Strictness::Ignore);
        assert_eq!(of(json!({"name": "web", "purge_networks": true})).1, Strictness::Strict);
    }

    /// Returns the body of the create request sent to a mock Docker with this API version.
    fn sent(version: &str, more: Json) -> Json {
        let server = Server::start(&[
            ("/version", "200 OK", &json!({"ApiVersion": version}).to_string()),
            ("/images/box%3A1/json", "200 OK", r#"{"Id": "sha256:1", "Config": {}}"#),
            ("/containers/create?name=web", "201 Created", r#"{"Id": "c1"}"#),
            (
                "/containers/c1/json",
                "200 OK",
                r#"{"Id": "c1", "Name": "/web", "State": {"Status": "created"}}"#,
            ),
            ("/containers/c1/start", "204 No Content", ""),
            ("/networks/back/connect", "200 OK", ""),
        ]);
        let args = contract::test_support::merge_arguments(
            json!({"name": "web", "image": "box:1", "docker_host": server.url}),
            &more,
        );
        ModuleHarness::new().run(true, &MODULE, args).result.expect("it is made");
        let made = server
            .requests()
            .into_iter()
            .find(|request| request.starts_with("POST /containers/create"))
            .expect("it is made");
        serde_json::from_str(made.split_once("\r\n\r\n").expect("a body").1).expect("JSON")
    }

    #[test]
    fn mac_addresses_are_set_where_the_engine_reads_them() {
        let own = json!({"mac_address": "02:42:ac:11:00:09"});
        let endpoint = |body: &Json, network: &str| {
            body["NetworkingConfig"]["EndpointsConfig"][network]["MacAddress"].clone()
        };
        let old = sent("1.41", own.clone());
        assert_eq!(
            (&old["MacAddress"], endpoint(&old, "bridge")),
            (&own["mac_address"], Json::Null)
        );
        let new = sent("1.52", own.clone());
        assert_eq!(
            (&new["MacAddress"], endpoint(&new, "bridge")),
            (&Json::Null, own["mac_address"].clone())
        );
        // Before API 1.54, the MAC address for an additional network takes effect only at creation.
        let networks = json!({"networks": [{"name": "front"}, {"name": "back", "mac_address": "02:42:ac:11:00:0a"}]});
        assert_eq!(endpoint(&sent("1.52", networks.clone()), "back"), "02:42:ac:11:00:0a");
        assert_eq!(endpoint(&sent("1.54", networks), "back"), Json::Null);
    }
}
