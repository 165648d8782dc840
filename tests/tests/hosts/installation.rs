//! The packages of `.ci/release`, each installed on a fresh host without Rust.

use tests::program::binary_path;
use tests::{Hosts, Program, readme};

/// The hosts of the README's example, with their names. Host 0 is the controller.
const WEB_HOSTS: [(usize, &str); 2] = [(1, "web-1.example.org"), (2, "web-2.example.org")];

/// Boots a controller with the packages in `/srv/packages`, and the hosts of the README's example.
/// The packages are taken from the directory `packages` next to the program under test.
fn boot_hosts() -> Hosts {
    let hosts = Hosts::for_test(1 + WEB_HOSTS.len(), &["python3-venv"]);
    let (packages, srv) =
        (binary_path("engine").with_file_name("packages"), hosts.root(0).join("srv"));
    Program::new("cp", ["-RL", packages.to_str().unwrap(), "."], &srv, &srv).run().expect_exit(0);
    for name in ["hosts.yaml", "site.yaml"] {
        std::fs::write(srv.join(name), readme::block(&format!("# {name}")).join("\n")).unwrap();
    }
    hosts.sh(0, "chmod -R a+rX /srv && ! command -v cargo && ! command -v engine");
    let public_key = hosts.sh(
        0,
        "runuser -l ubuntu -c 'ssh-keygen -q -t ed25519 -N \"\" -f .ssh/id_ed25519 && cat .ssh/id_ed25519.pub'",
    );
    for (index, name) in WEB_HOSTS {
        add_admin(&hosts, index, &public_key);
        download_nginx(&hosts, index);
        let address = hosts.address(index);
        hosts.sh(
            0,
            &format!(
                "echo {address} {name} >>/etc/hosts &&
                runuser -l ubuntu -c 'ssh-keyscan {name} >>.ssh/known_hosts'"
            ),
        );
    }
    hosts
}

/// Creates the login of the README's inventory.
fn add_admin(hosts: &Hosts, index: usize, public_key: &str) {
    hosts.sh(
        index,
        &format!(
            "useradd -m admin && echo 'admin ALL=(ALL) NOPASSWD:ALL' >/etc/sudoers.d/admin &&
            runuser -l admin -c 'mkdir .ssh && echo \"{public_key}\" >.ssh/authorized_keys'"
        ),
    );
}

/// Fills a host's package cache from this machine, because test hosts cannot reach a mirror.
fn download_nginx(hosts: &Hosts, index: usize) {
    let root = hosts.root(index);
    let script = "apt-get -o Dir=\"$PWD\" update && apt-get -o Dir=\"$PWD\" --download-only -y install nginx";
    Program::new("sh", ["-c", script], root, root).run().expect_exit(0);
}

/// Runs `install` as an ordinary user, and then the README's example through a saved plan.
fn install_and_apply(hosts: &Hosts, install: &str) {
    let script = format!(
        "{install}
        cp /srv/hosts.yaml /srv/site.yaml .
        engine plan -i hosts.yaml --out plan.json
        engine apply --yes plan.json
        engine plan -i hosts.yaml --detailed-exitcode
        engine drift -i hosts.yaml
        engine --version"
    );
    std::fs::write(hosts.root(0).join("srv/install-and-apply"), script).unwrap();
    let output = hosts.sh(0, "runuser -l ubuntu -c 'sh -e /srv/install-and-apply'");
    let version = Program::engine(["--version"], hosts.directory(), hosts.directory()).run().out;
    assert!(version.starts_with(concat!("engine ", env!("CARGO_PKG_VERSION"))), "{version}");
    assert!(output.ends_with(&format!("Drift: none on 2 hosts.\n{version}")), "{output}");
    for (_, name) in WEB_HOSTS {
        assert_eq!(hosts.sh(0, &format!("curl -fsS {name}")), format!("Hello from {name}\n"));
    }
}

#[test]
#[ignore = "needs test hosts and the packages"]
fn the_deb_installs_a_working_program() {
    let hosts = boot_hosts();
    install_and_apply(
        &hosts,
        "sudo dpkg -i /srv/packages/engine_*_$(dpkg --print-architecture).deb",
    );
    hosts.sh(0, "dpkg --purge engine && ! command -v engine");
}

#[test]
#[ignore = "needs test hosts and the packages"]
fn the_wheel_installs_a_working_program() {
    let install = "python3 -m venv venv && . venv/bin/activate
        pip install --no-index --find-links /srv/packages --only-binary :all: engine";
    install_and_apply(&boot_hosts(), install);
}

#[test]
#[ignore = "needs test hosts and the packages"]
fn the_install_script_installs_a_working_program() {
    let hosts = boot_hosts();
    let release = concat!("releases/download/v", env!("CARGO_PKG_VERSION"));
    hosts.sh(
        0,
        &format!(
            "mkdir -p /srv/site/releases/download && ln -s /srv/packages /srv/site/{release} &&
            systemd-run python3 -m http.server --bind 127.0.0.1 --directory /srv/site 8000"
        ),
    );
    let install = format!(
        "export ENGINE_REPOSITORY=http://127.0.0.1:8000 PATH=$HOME/.local/bin:$PATH
        curl -fsS --retry 8 --retry-connrefused $ENGINE_REPOSITORY/{release}/install.sh | sh"
    );
    install_and_apply(&hosts, &install);
}
