//! A host that enforces SELinux. One test covers everything, because the guest is slow to boot.

use std::path::PathBuf;
use tests::checkout::Checkout;
use tests::hosts::SelinuxGuest;
use tests::program::{binary_path, repository_root};
use tests::{Program, Run};

struct Fixture {
    guest: SelinuxGuest,
    checkout: Checkout,
}

fn data_file(name: &str) -> PathBuf {
    repository_root().join("tests/tests/hosts/selinux").join(name)
}

impl Fixture {
    fn new() -> Fixture {
        let (guest, checkout) = (SelinuxGuest::start().unwrap(), Checkout::new());
        let inventory = format!(
            "{}loom:\n  hosts:\n    guest: {{private_ip: 10.0.2.15, loom_binary: {}, loom_timeout: 300}}\n",
            guest.inventory("ubuntu"),
            binary_path("loom").display()
        );
        std::fs::write(checkout.path("hosts.yaml"), inventory).unwrap();
        for name in ["files.yaml", "system.yaml", "lockout.yaml", "disable.yaml"] {
            std::fs::copy(data_file(name), checkout.path(name)).unwrap();
        }
        Fixture { guest, checkout }
    }

    fn engine(&self, line: &str) -> Run {
        Program::engine(line.split(' '), &self.checkout.home(), &self.checkout.root()).run()
    }

    #[track_caller]
    fn script(&self, name: &str) -> String {
        self.guest.sh(&std::fs::read_to_string(data_file(name)).unwrap())
    }
}

#[test]
#[ignore = "needs root and QEMU"]
fn an_enforcing_host() {
    let host = Fixture::new();
    host.script("prepare.sh");
    labels_are_planned_checked_and_restored(&host);
    confined_services_work(&host);
    a_rollback_keeps_labels(&host);

    host.engine("apply --yes -i hosts.yaml disable.yaml").expect_exit(0);
    assert_eq!(host.guest.sh("getenforce"), "Permissive\n");

    host.script("fapolicyd.sh");
    host.engine("plan --detailed-exitcode -i hosts.yaml disable.yaml").expect_exit(0);
    let refused = host.engine("run -i hosts.yaml --module ping all");
    let output = refused.out + &refused.err;
    assert!(refused.code != 0 && output.contains("refuses to execute the agent"), "{output}");
}

fn labels_are_planned_checked_and_restored(host: &Fixture) {
    let before = host.script("labels.sh");
    host.engine("plan -i hosts.yaml files.yaml --out plan.json").expect_exit(0);
    host.engine("apply plan.json").expect_exit(0);
    insta::assert_snapshot!("labels", host.script("labels.sh"));
    host.engine("plan --detailed-exitcode -i hosts.yaml files.yaml").expect_exit(0);
    host.engine("drift -i hosts.yaml").expect_exit(0);

    host.guest.sh("chcon -t tmp_t /srv/site/new.html /srv/conf/app.ini");
    let drift = host.engine("drift -i hosts.yaml").expect_exit(2).out;
    assert_eq!(drift.matches("tmp_t").count(), 2, "{drift}");

    host.engine("undo --yes -i hosts.yaml files.yaml").expect_exit(0);
    assert_eq!(host.script("labels.sh"), before);
}

fn confined_services_work(host: &Fixture) {
    host.script("denials.sh");
    for playbook in ["playbooks/loom/site.yaml", "files.yaml", "system.yaml"] {
        host.engine(&format!("apply --yes -i hosts.yaml {playbook}")).expect_exit(0);
        assert_eq!(host.script("denials.sh"), "", "{playbook}");
    }
    insta::assert_snapshot!("services", host.script("services.sh"));
    host.guest.run_as("dora", "true").unwrap();
}

fn a_rollback_keeps_labels(host: &Fixture) {
    // A new file in this directory would get another user.
    let label = "stat -c %C .ssh/authorized_keys";
    host.guest.sh("chcon -u user_u /home/ubuntu/.ssh/authorized_keys");
    let before = host.guest.run_as("ubuntu", label).unwrap();
    host.engine("apply --yes -i hosts.yaml lockout.yaml").expect_exit(3);
    assert_eq!(host.guest.run_as("ubuntu", label).unwrap(), before);
}
