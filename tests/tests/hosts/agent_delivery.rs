//! One task over every connection type and `become` method, on a host that has no agent yet.
//! `tests/run` repeats these tests with the optimised program, once with its agents alongside and
//! once with them embedded.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use tests::bus::Bus;
use tests::program::{agents, binary_path};
use tests::{Hosts, Program};

/// `find` is not in the core agent, so a host that receives the core agent first must also fetch
/// the full one.
const TASKS: &str = "    - shell: id -un >/var/tmp/ran-as\n    - find: {paths: /srv}\n";

const BECOME_METHODS: [&str; 4] = ["sudo", "su", "doas", "machinectl"];

/// Each container connection, its client program, and the client's arguments for running a command
/// in the container `web`.
const CONTAINER_CLIENTS: [(&str, &str, &str); 6] = [
    ("docker", "docker", "exec -i web"),
    ("podman", "podman", "exec -i web"),
    ("kubectl", "kubectl", "exec -i web --"),
    ("lxc", "lxc-attach", "-n web --"),
    ("lxd", "lxc", "exec web --"),
    ("incus", "incus", "exec web --"),
];

/// Boots a host with the programs under test and the playbook in `/srv`.
fn boot_host() -> Hosts {
    let hosts = Hosts::for_test_without_agent(1, &["opendoas", "systemd-container", "xz-utils"]);
    let srv = hosts.root(0).join("srv");
    for program in agents().into_iter().chain([binary_path("engine")]) {
        std::fs::copy(&program, srv.join(program.file_name().unwrap())).unwrap();
    }
    std::fs::write(
        srv.join("site.yaml"),
        format!("- hosts: all\n  gather_facts: false\n  tasks:\n{TASKS}"),
    )
    .unwrap();
    hosts.sh(0, "echo 'permit nopass root' >/etc/doas.conf");
    hosts
}

fn apply(hosts: &Hosts, inventory: &str, arguments: &[&str]) {
    let (directory, site) = (hosts.directory(), hosts.root(0).join("srv/site.yaml"));
    std::fs::write(directory.join("delivery.yaml"), inventory).unwrap();
    let arguments =
        [&["apply", "--yes", "-i", "delivery.yaml", site.to_str().unwrap()], arguments].concat();
    let path = format!("{}:{}", directory.display(), std::env::var("PATH").unwrap());
    Program::engine(arguments, directory, directory).with_env("PATH", path).run().expect_exit(0);
}

/// Asserts that the task ran as `user` and that the host received a small agent, if any. Then
/// removes the evidence and the agents.
#[track_caller]
fn check_and_reset(hosts: &Hosts, case: &str, user: &str, expects_upload: bool) {
    assert_eq!(hosts.sh(0, "cat /var/tmp/ran-as && rm /var/tmp/ran-as").trim(), user, "{case}");
    let sizes = hosts.sh(0, r"find /root /home /var/cache/engine /var/tmp /tmp -name 'agent-*' -printf '%s\n' -delete 2>/dev/null; true");
    let sizes: Vec<u64> = sizes.lines().map(|size| size.parse().unwrap()).collect();
    let program = std::fs::metadata(binary_path("engine")).unwrap().len();
    assert_eq!(!sizes.is_empty(), expects_upload, "{case}");
    assert!(
        sizes.iter().all(|size| *size < program * 6 / 10),
        "{case}: agents of {sizes:?} bytes, a program of {program}"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn ssh_with_every_become_method_and_compression() {
    let hosts = boot_host();
    let inventory = hosts.inventory("root");
    for method in BECOME_METHODS {
        apply(&hosts, &inventory, &["-b", "--become-user", "carol", "--become-method", method]);
        check_and_reset(&hosts, method, "carol", true);
    }
    // Each step leaves the host with a worse decompressor: xz (for embedded agents), gzip, and
    // none.
    for removed in ["/usr/lib/apt/apt-helper /usr/bin/zstd", "/usr/bin/xz", "/bin/gzip"] {
        hosts.sh(0, &format!("rm -f {removed}"));
        apply(&hosts, &inventory, &[]);
        check_and_reset(&hosts, removed, "root", true);
    }
}

#[test]
#[ignore = "needs test hosts"]
fn local_with_every_become_method() {
    let hosts = boot_host();
    let apply = "cd /srv && ./engine apply --yes -c local -i localhost, site.yaml";
    hosts.sh(0, apply);
    check_and_reset(&hosts, "local", "root", false);
    for method in BECOME_METHODS {
        hosts.sh(0, &format!("{apply} -b --become-user carol --become-method {method}"));
        check_and_reset(&hosts, method, "carol", true);
    }
}

/// Writes a stand-in for a container client. It accepts only `arguments`, and runs the command
/// after them in the tree `root`.
fn write_client(path: &Path, arguments: &str, root: &Path) {
    let script = format!(
        "#!/bin/sh\nfor word in {arguments}; do [ \"$1\" = \"$word\" ] || exit 125; shift; done\nexec chroot {} \"$@\"\n",
        root.display()
    );
    std::fs::write(path, script).unwrap();
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
#[ignore = "needs test hosts"]
fn containers_and_sockets() {
    let hosts = boot_host();
    let root = hosts.root(0);
    let inventory = |connection: &str, address: &Path| {
        format!(
            "all: {{hosts: {{web: {{ansible_connection: {connection}, ansible_host: {}}}}}}}",
            address.display()
        )
    };
    for (connection, client, arguments) in CONTAINER_CLIENTS {
        write_client(&hosts.directory().join(client), arguments, root);
        apply(&hosts, &inventory(connection, Path::new("web")), &[]);
        check_and_reset(&hosts, connection, "root", true);
    }
    apply(&hosts, &inventory("chroot", root), &[]);
    check_and_reset(&hosts, "chroot", "root", true);

    hosts.sh(0, super::connections::SOCKET_SETUP);
    apply(&hosts, &inventory("socket", &root.join("srv/agent.sock")), &[]);
    check_and_reset(&hosts, "socket", "root", false);
}

#[test]
#[ignore = "needs test hosts"]
fn workers_and_hosts_on_a_bus() {
    let hosts = boot_host();
    let bus = Bus::new();
    bus.trust(&["worker", "edge"]);
    let _running = [bus.start_worker("worker", &["worker"]), bus.start_worker("edge", &["agent"])];
    bus.apply(&hosts.inventory("root"), TASKS, &["-b", "--become-user", "carol"]).expect_exit(0);
    check_and_reset(&hosts, "worker", "carol", true);

    let written = bus.path("written");
    let task = format!("    - copy: {{dest: {}, content: over the bus}}\n", written.display());
    bus.apply("all: {hosts: {edge: {ansible_connection: bus}}}", &task, &[]).expect_exit(0);
    assert_eq!(std::fs::read_to_string(written).unwrap(), "over the bus");
}
