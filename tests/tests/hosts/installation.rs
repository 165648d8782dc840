//! The packages of `.ci/release`, each installed on a fresh host without Rust.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use tests::program::{binary_path, repository_root};
use tests::{Hosts, Program};

/// Boots a host with the packages in `/srv/packages`. They are taken from the directory `packages`
/// next to the program under test.
fn boot_host() -> Hosts {
    let hosts = Hosts::for_test(1, &["python3-venv"]);
    let sources = [
        binary_path("engine").with_file_name("packages"),
        repository_root().join("tests/platforms"),
    ];
    let srv = hosts.root(0).join("srv");
    Program::new(
        "cp",
        ["-RL", sources[0].to_str().unwrap(), sources[1].to_str().unwrap(), "."],
        &srv,
        &srv,
    )
    .run()
    .expect_exit(0);
    hosts.sh(0, "chmod -R a+rX /srv && ! command -v cargo && ! command -v engine");
    hosts
}

/// Runs `install` as an ordinary user, and then a saved plan. It connects over SSH, so that the
/// installed program must provide an agent.
fn install_and_apply(hosts: &Hosts, install: &str) {
    let script = format!(
        "{install}
        ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
        cat ~/.ssh/id_ed25519.pub >>~/.ssh/authorized_keys
        ssh-keyscan 127.0.0.1 >~/.ssh/known_hosts
        /srv/platforms/check -i 127.0.0.1, >&2
        engine --version
        cat ~/engine-check/settings"
    );
    std::fs::write(hosts.root(0).join("srv/install-and-apply"), script).unwrap();
    let output = hosts.sh(0, "runuser -l ubuntu -c 'sh -e /srv/install-and-apply'");
    let version = Program::engine(["--version"], hosts.directory(), hosts.directory()).run().out;
    assert!(version.starts_with(concat!("engine ", env!("CARGO_PKG_VERSION"))), "{version}");
    assert!(output.ends_with(&format!("{version}colour = green\n")), "{output}");
}

#[test]
#[ignore = "needs test hosts and the packages"]
fn the_deb_installs_a_working_program() {
    let hosts = boot_host();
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
    install_and_apply(&boot_host(), install);
}

#[test]
#[ignore = "needs test hosts and the packages"]
fn the_install_script_installs_a_working_program() {
    let hosts = boot_host();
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
