//! One machine's record, written by several logins.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use tests::{Hosts, Program};

/// Returns a function that writes the given play keys to `site.yaml`, and runs `engine` as a login.
fn controller(hosts: &Hosts) -> impl Fn(&str, &str, i32, &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    move |user: &str, play: &str, code: i32, command: &str| {
        let path = directory.path();
        std::fs::write(path.join("hosts.yaml"), hosts.inventory(user)).unwrap();
        std::fs::write(
            path.join("site.yaml"),
            format!("- {{hosts: all, gather_facts: false, {play}}}"),
        )
        .unwrap();
        let args = command.split(' ').chain(["-i", "hosts.yaml"]);
        let run = Program::engine(args, path, path).run().expect_exit(code);
        run.out + &run.err
    }
}

#[test]
#[ignore = "needs test hosts"]
fn every_command_finds_the_parts_of_other_logins() {
    let hosts = Hosts::for_test(1, &[]);
    let engine = controller(&hosts);
    let play = "tasks: [copy: {dest: ~/own, content: x}]";
    engine("ubuntu", play, 0, "apply --yes");
    engine("root", play, 0, "apply --yes --prune");
    hosts.sh(0, "mv /home/ubuntu/own /home/ubuntu/moved");
    assert!(engine("root", play, 2, "drift").contains("/home/ubuntu/own"));
    engine("nobody", "vars: {ansible_user: root}", 2, "drift");
    hosts.sh(0, "mv /home/ubuntu/moved /home/ubuntu/own");
    engine("root", play, 0, "destroy --yes");
    hosts.sh(0, "test ! -e /home/ubuntu/own && test ! -e /root/own");

    let play = "become: true, become_user: www-data, tasks: [copy: {dest: /tmp/cache, content: x}]";
    engine("root", play, 0, "apply --yes");
    assert!(engine("root", play, 2, "destroy --yes").contains("www-data"));
}

#[test]
#[ignore = "needs test hosts"]
fn prune_revokes_memberships_and_stops_a_renamed_unit_first() {
    let hosts = Hosts::for_test(1, &[]);
    let engine = controller(&hosts);
    hosts.sh(0, "useradd -m -G adm ann; useradd -m -G adm eve");
    let play = |team: &str, unit: &str| {
        let content = "[Service]\\nType=oneshot\\nRemainAfterExit=yes\\nExecStart=/bin/mkdir /run/port\\nExecStop=/bin/rmdir /run/port\\n";
        format!(
            "tasks: [{{user: {{name: '{{{{ item }}}}', groups: sudo, append: true}}, loop: [{team}]}}, \
             {{copy: {{dest: /etc/systemd/system/{unit}.service, content: \"{content}\"}}}}, \
             {{systemd: {{name: {unit}, state: started, daemon_reload: true}}}}]"
        )
    };
    engine("root", &play("ann, eve", "old"), 0, "apply --yes");
    engine("root", &play("ann", "new"), 0, "apply --yes --prune --fail-on replace");
    assert_eq!(
        hosts.sh(0, "id -nG ann; id -nG eve; systemctl is-active new"),
        "ann adm sudo\neve adm\nactive\n"
    );
    engine("root", "tasks: []", 0, "drift");
}
