//! Checks the Vagrant instructions in `README.md` and `vagrant/README.md`, using Vagrant's Docker
//! provider on a test host.

use serde_json::Value;
use std::process::Command;
use tests::ethereum::client_archive;
use tests::hosts::SERVICE_PACKAGES;
use tests::program::{agents, binary_path, repository_root};
use tests::readme::commands;
use tests::{Hosts, Program};

/// Packages for running real virtual machines, including a kernel for them.
const LIBVIRT_PACKAGES: [&str; 7] = [
    "vagrant",
    "vagrant-libvirt",
    "qemu-system-x86",
    "qemu-utils",
    "libvirt-daemon-system",
    "dnsmasq-base",
    "linux-image-cloud-amd64",
];

/// A developer's machine with Vagrant and a checkout in which everything is built.
struct Workstation {
    hosts: Hosts,
    provider: &'static str,
}

impl Workstation {
    /// Boots a host with `packages`. The command `image` builds the machine image from a Debian
    /// archive that includes the packages `image_packages`.
    fn new(
        provider: &'static str,
        packages: &[&str],
        image: &str,
        image_packages: &[&str],
    ) -> Workstation {
        let hosts = Hosts::for_test(1, packages);
        let script = r#"set -e
            release=$2/root/project/target/$(uname -m)-unknown-linux-gnu/release
            mkdir -p "$release"
            cp -r "$1/playbooks" "$1/vagrant" "$2/root/project"
            rm -rf "$2/root/project/vagrant/.vagrant"
            shift 2
            cp "$@" "$release"
            for name in jubavisor jubaclassifier jubaclassifier_proxy; do ln -s jubatus "$release/$name"; done"#;
        let mut copy = Command::new("sh");
        copy.args(["-c", script, "copy"]).arg(repository_root()).arg(hosts.root(0));
        copy.args(["engine", "loom", "geth", "bootnode", "jubatus"].map(binary_path));
        copy.args(agents());
        assert!(copy.status().unwrap().success());
        hosts.pipe_image_to(0, image_packages, image).unwrap();
        Workstation { hosts, provider }
    }

    /// Uses the Docker provider, with these packages on each machine.
    fn with_docker(packages: &[&str]) -> Workstation {
        Workstation::new("docker", &SERVICE_PACKAGES, "docker import - debian:bookworm", packages)
    }

    /// Runs a command in the project directory as a user would, and returns its output and exit
    /// code.
    fn try_sh(&self, line: &str) -> (String, i32) {
        let environment = format!(
            "PATH=$PATH:$(echo $PWD/target/*/release) VAGRANT_DEFAULT_PROVIDER={} NO_COLOR=1",
            self.provider
        );
        let line = format!("cd project && export {environment}; {line}");
        let output = self.hosts.run(0, &line).unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned()
            + &String::from_utf8_lossy(&output.stderr);
        (text, output.status.code().unwrap_or(-1))
    }

    #[track_caller]
    fn sh(&self, line: &str) -> String {
        let (output, code) = self.try_sh(line);
        assert_eq!(code, 0, "{line}\n{output}");
        output
    }

    /// Runs a `vagrant/try` command and asserts that every step, from boot to teardown, succeeds.
    #[track_caller]
    fn assert_try_succeeds(&self, line: &str) {
        let output = self.sh(line);
        for step in ["up", "plan", "apply", "apply again", "no changes", "check", "destroy"] {
            assert!(
                output.lines().any(|line| line.starts_with(step) && line.contains(" done ")),
                "no {step}:\n{output}"
            );
        }
        println!("{output}");
        assert_eq!(self.sh("docker ps --all --quiet; ls vagrant/logs/*/1-up.log | wc -l"), "1\n");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn vagrant_up_gives_the_cluster() {
    let workstation = Workstation::with_docker(&[]);
    let readme_commands = commands();
    let up = readme_commands
        .iter()
        .find(|line| line.contains("vagrant up"))
        .expect("the README boots machines");
    workstation.sh(up);

    let inventory: Value =
        serde_json::from_str(&workstation.sh("engine inventory -i vagrant/ --list 2>/dev/null"))
            .unwrap();
    assert_eq!(
        inventory["loom"]["hosts"],
        serde_json::json!(["loom-0", "loom-1", "loom-2", "loom-3"])
    );
    for index in 0..4 {
        assert_eq!(
            inventory["_meta"]["hostvars"][format!("loom-{index}")]["private_ip"],
            format!("172.31.99.{}", 10 + index)
        );
    }
    for index in 0..4 {
        let status: Value = serde_json::from_str(
            &workstation
                .sh(&format!("curl -sS --max-time 5 http://172.31.99.{}:9999/status", 10 + index)),
        )
        .unwrap();
        assert_eq!(
            (status["peers"].as_array().unwrap().len(), &status["validators"]),
            (3, &4.into()),
            "{status}"
        );
    }
    for line in readme_commands.iter().filter(|line| line.contains("-i vagrant/")) {
        workstation.sh(line);
    }
    workstation.sh("engine plan --detailed-exitcode -i vagrant/ playbooks/loom/site.yaml");

    workstation.sh("cd vagrant && vagrant halt loom-2");
    let (output, code) = workstation.try_sh("engine plan -i vagrant/ playbooks/loom/site.yaml");
    assert!(
        code == 1 && output.contains("machine `loom-2` (stopped) is not running"),
        "{code}: {output}"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn a_playbook_is_tried_on_fresh_machines() {
    let workstation = Workstation::with_docker(&[]);
    let readme_commands = commands();
    let line = readme_commands
        .iter()
        .find(|line| line.starts_with("vagrant/try"))
        .expect("the README tries a playbook");
    workstation.assert_try_succeeds(&format!("NODES=2 {line}"));

    // A failing playbook is reported, and its machines are removed too.
    workstation.sh("printf -- '- hosts: bad\\n  tasks:\\n    - command: \"false\"\\n' >bad.yaml");
    let (output, code) = workstation.try_sh("NODES=1 vagrant/try bad.yaml");
    assert!(
        code == 1 && output.contains("apply        FAILED") && !output.contains("apply again"),
        "{code}: {output}"
    );
    assert_eq!(workstation.sh("docker ps --all --quiet"), "");

    // A playbook that does not run on machines is rejected before any are booted.
    let (output, code) = workstation.try_sh("vagrant/try geth");
    assert!(
        code == 1 && output.contains("geth runs in Kubernetes") && !output.contains("up "),
        "{code}: {output}"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn quorum_is_tried() {
    let workstation = Workstation::with_docker(&[]);
    workstation.assert_try_succeeds("NODES=2 vagrant/try quorum");
}

#[test]
#[ignore = "needs test hosts"]
fn cometbft_is_tried() {
    let workstation = Workstation::with_docker(&[]);
    let (output, code) = workstation.try_sh("vagrant/try cometbft");
    assert!(code == 1 && output.contains("cometbft_url is not set"), "{code}: {output}");

    let program = workstation.hosts.root(0).join("root/cometbft");
    std::fs::copy(tests::program::installed_path("cometbft-0.40"), program).unwrap();
    workstation.sh("NODES=2 vagrant/try cometbft -e cometbft_src=/root/cometbft");
}

#[test]
#[ignore = "needs test hosts"]
fn jubatus_is_tried() {
    let workstation = Workstation::with_docker(&["zookeeper"]);
    workstation.assert_try_succeeds("NODES=3 vagrant/try jubatus");
}

#[test]
#[ignore = "needs test hosts"]
fn ethereum_is_tried() {
    let workstation = Workstation::with_docker(&["nodejs"]);
    std::fs::copy(client_archive(), workstation.hosts.root(0).join("root/ethereumjs.tar.gz"))
        .unwrap();
    workstation.assert_try_succeeds(
        "NODES=2 vagrant/try ethereum -e ethereum_client=/root/ethereumjs.tar.gz",
    );
}

/// These machines run their own containers, mount GlusterFS and host a database.
#[test]
#[ignore = "needs test hosts"]
fn swarm_is_tried() {
    let workstation = Workstation::with_docker(&SERVICE_PACKAGES);
    let image = "zcat /root/app.tar.gz | docker load && docker tag app:1 nginx:stable && docker save nginx:stable >/root/nginx.tar";
    workstation.hosts.sh(0, &format!("{}\n{image}", include_str!("swarm/image.sh")));
    // The machine image already has nginx on port 80.
    let options = r#"{"stack_archives": {"nginx:stable": "/root/nginx.tar"}, "stack_command": ["httpd", "-f", "-p", "80", "-h", "/www"],
        "stack_http_port": 8080, "stack_https_port": 8443, "swarm_data_path_port": 4790}"#;
    workstation.assert_try_succeeds(&format!("NODES=3 vagrant/try swarm -e '{options}'"));
}

#[test]
#[ignore = "needs test hosts"]
fn virtual_machines_become_the_cluster() {
    let workstation =
        Workstation::new("libvirt", &LIBVIRT_PACKAGES, include_str!("vagrant/box.sh"), &[]);
    println!("{}", workstation.sh("BOX=debian/bookworm64 NODES=2 vagrant/try loom"));
}

/// Creates `vagrant/`, the Loom playbook, and programs in `bin/` that succeed and record their use.
const MOCK_PROJECT: &str = r#"set -e
    mkdir -p vagrant playbooks/loom bin build
    cp -r "$1/vagrant/try" "$1/vagrant/prerequisites" "$1/vagrant/group_vars" vagrant
    touch playbooks/loom/site.yaml own.yaml values.yaml
    printf '#!/bin/sh\necho "$1" >>"$CALLS"\n' >bin/vagrant
    printf '#!/bin/sh\nfor word; do case $word in *own.yaml | @*) test -f "${word#@}" || exit 1 ;; esac; done\n' >bin/engine
    chmod +x bin/*"#;

#[test]
fn try_checks_programs_before_booting_and_keeps_relative_paths() {
    let directory = tempfile::tempdir().unwrap();
    let sh = |script: &str| {
        let mut command = Command::new("sh");
        command.args(["-c", script, "sh"]).arg(repository_root()).current_dir(directory.path());
        let output = command.env("CALLS", directory.path().join("calls")).output().unwrap();
        (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
    };
    assert_eq!(sh(MOCK_PROJECT), (true, String::new()));
    let run =
        |arguments: &str| sh(&format!("PATH=$PWD/bin:$PATH BUILD=build vagrant/try {arguments}"));
    for expected in ["build/loom is missing", "build/loom is not a program for"] {
        let (succeeded, errors) = run("loom");
        assert!(!succeeded && errors.contains(expected), "{errors}");
        // The start of a macOS executable.
        std::fs::write(directory.path().join("build/loom"), b"\xcf\xfa\xed\xfe").unwrap();
    }
    assert!(!directory.path().join("calls").exists(), "Vagrant was run");
    std::fs::copy(binary_path("loom"), directory.path().join("build/loom")).unwrap();
    for arguments in ["loom", "own.yaml -e @values.yaml", "$PWD/own.yaml"] {
        assert_eq!(run(arguments), (true, String::new()), "{arguments}");
    }
}

#[test]
fn a_vagrantfile_without_vagrant_is_explained() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("Vagrantfile"), "").unwrap();
    let engine =
        Program::engine(["inventory", "-i", ".", "--list"], directory.path(), directory.path())
            .with_env("PATH", directory.path());
    let run = engine.run().expect_exit(1);
    assert!(
        run.err.contains("as an inventory requires `vagrant`")
            && run.err.contains("hint: install Vagrant"),
        "{}",
        run.err
    );
}
