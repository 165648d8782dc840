//! One machine's record, written by several logins.

use tests::program::{agents, binary_path};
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
    engine("no-such-user", "vars: {ansible_user: root}", 2, "drift");
    hosts.sh(0, "mv /home/ubuntu/moved /home/ubuntu/own");
    engine("root", play, 0, "destroy --yes");
    hosts.sh(0, "test ! -e /home/ubuntu/own && test ! -e /root/own");

    // The next apply runs nothing as the login user, so that part must not keep the handler.
    let play = "become: true, handlers: [{name: Load, command: id}], tasks: [{copy: {dest: /srv/conf, content: x}, notify: Load}]";
    for (code, command) in [(0, "apply --yes"), (2, "undo --yes"), (0, "apply --yes"), (0, "drift")]
    {
        engine("ubuntu", play, code, &format!("{command} --project handlers"));
    }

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
    engine("root", &play("ann", "new"), 2, "apply --yes --prune --fail-on replace");
    assert_eq!(
        hosts.sh(0, "id -nG ann; id -nG eve; systemctl is-active new"),
        "ann adm sudo\neve adm\nactive\n"
    );
    // Her account existed before, and waits for a decision.
    assert!(engine("root", "tasks: []", 2, "drift").contains("user eve"));
}

#[test]
#[ignore = "needs test hosts"]
fn accounts_are_revoked_and_restored_despite_obstacles() {
    let hosts = Hosts::for_test(1, &[]);
    let engine = controller(&hosts);
    let data = "{file: {path: /srv/data, state: directory, owner: app}}";
    let users =
        "{user: {name: '{{ item }}', groups: sudo, append: true}, loop: [app, idle, edited, busy]}";
    engine("root", &format!("tasks: [{users}, {data}]"), 0, "apply --yes");

    hosts.sh(0, "useradd -m keeper");
    let moves = "tasks: [user: {name: keeper, home: /srv/keeper, move_home: true}]";
    let rules = hosts.directory().join("rules.yaml");
    std::fs::write(&rules, "all: {vars: {engine_protect: [directory /home/keeper]}}").unwrap();
    engine("root", moves, 6, &format!("apply --yes --project move -i {}", rules.display()));
    hosts.sh(0, "test -d /home/keeper && usermod -c Other edited && systemd-run -u job --uid busy -p Type=exec sleep 600");
    engine("root", &format!("tasks: [{data}]"), 3, "apply --yes --prune --prune-max 99");
    assert_eq!(
        hosts.sh(0, "id -nG app; id -nG edited; id -nG busy; ! id idle"),
        "app\nedited\nbusy\n"
    );

    hosts.sh(0, "useradd -m -u 3000 former && su former -c 'echo mine >~/notes'");
    let swap =
        "tasks: [user: {name: former, state: absent, remove: true}, user: {name: next, uid: 3000}]";
    engine("root", swap, 0, "apply --yes --project swap");
    engine("root", swap, 0, "undo --yes --project swap --restore-revoked");
    assert_eq!(hosts.sh(0, "stat -c %U:%G /home/former/notes; ! id next"), "former:former\n");
}

#[test]
#[ignore = "needs test hosts"]
fn records_survive_early_failures_clones_and_rollbacks() {
    let hosts = Hosts::for_test(1, &[]);
    let (ann, bob) = (controller(&hosts), controller(&hosts));
    let units = "become: true, tasks: [copy: {dest: /etc/systemd/system/job@.service, content: \"[Service]\\nExecStart=/bin/sleep 600\\n\"}, \
        systemd: {name: job@1, state: started, daemon_reload: true}]";
    ann("ubuntu", units, 0, "apply --yes --project shop");
    // Such a task may guard against the wrong inventory, so the host must stay untouched.
    let ledger = || hosts.sh(0, "cat /var/lib/engine/ledger.json");
    let before = ledger();
    ann("ubuntu", "become: true, tasks: [fail: ]", 3, "apply --yes --project shop");
    assert_eq!(ledger(), before);
    let undo = ann("ubuntu", units, 0, "undo --yes --project shop");
    assert!(undo.contains("failed before it changed"), "{undo}");
    hosts.sh(0, "systemctl is-active job@1");
    bob("root", units, 0, "apply --yes --project shop");
    bob("root", units, 0, "drift");

    // The records now look as if they came with the disk image of another host.
    hosts.sh(0, r#"sed -i 's/"shop","host":"node-0"/"shop","host":"image"/; s/"machine":"/&0/' /var/lib/engine/ledger.json && grep '"image"' /var/lib/engine/ledger.json"#);
    bob("root", "tasks: []", 0, "apply --yes --project shop --prune");
    hosts.sh(0, "! systemctl is-active job@1 && test ! -e /etc/systemd/system/job@.service");

    if !hosts.are_outbound() {
        hosts.sh(0, "echo 'AllowUsers nobody' >/root/draft");
        let lockout = "tasks: [copy: {src: /root/draft, dest: /etc/ssh/sshd_config.d/a.conf, remote_src: true}, \
            command: rm /root/draft, service: {name: ssh, state: restarted}]";
        assert!(bob("root", lockout, 3, "apply --yes").contains(".saved"));
        bob("root", "tasks: [ping: ]", 0, "apply --yes");
        assert_eq!(
            hosts.sh(0, "cat /var/lib/engine/guards/*.saved/*/a.conf"),
            "AllowUsers nobody\n"
        );
    }
}

#[test]
#[ignore = "needs test hosts"]
fn destroy_keeps_what_an_rpm_or_another_project_needs() {
    let hosts = Hosts::for_test(1, &["dnf", "rpm", "createrepo-c", "zypper"]);
    let engine = controller(&hosts);
    let play = "tasks: [group: {name: shop}, group: {name: spare}, firewall: {ports: [8443], backend: nftables}]";
    hosts.sh(0, "nft add table inet filter && nft 'add chain inet filter input { type filter hook input priority 0; policy drop; tcp dport != 8443 accept; }'");
    for name in ["one", "two"] {
        engine("root", play, 0, &format!("apply --yes --project {name}"));
    }
    hosts.sh(0, r"set -e; mv /var/lib/dpkg/info /root
        printf 'Name: shop\nVersion: 1\nRelease: 1\nSummary: x\nLicense: x\nBuildArch: noarch\n%%description\nx\n' >spec
        printf '%%install\nmkdir -p %%{buildroot}/srv/shop\n%%files\n%%attr(750,root,shop) /srv/shop\n' >>spec
        rpmbuild -bb --quiet --define '_rpmdir /root' spec; rpm -i --nodeps /root/noarch/*.rpm");
    engine("root", play, 0, "destroy --yes --project one");
    hosts.sh(0, "nft list ruleset | grep 'dport 8443' && getent group spare");
    assert!(
        engine("root", play, 2, "destroy --yes --project two")
            .contains("the package shop needs it")
    );
    hosts.sh(
        0,
        "! nft list ruleset | grep 'dport 8443' && ! getent group spare && getent group shop",
    );
}

#[test]
#[ignore = "needs test hosts"]
fn a_local_user_needs_roots_part_only_after_using_become() {
    let hosts = Hosts::for_test(1, &[]);
    for program in agents().into_iter().chain([binary_path("engine")]) {
        let installed = hosts.root(0).join("usr/local/bin").join(program.file_name().unwrap());
        std::fs::copy(program, installed).unwrap();
    }
    let play = |name: &str, keywords: &str| {
        let task = format!("copy: {{dest: /tmp/{name}, content: x}}");
        format!(
            "echo '- {{hosts: all, gather_facts: false, {keywords} tasks: [{task}]}}' >/srv/{name}.yaml"
        )
    };
    let plays =
        [play("other", ""), play("plain", ""), play("escalated", "become: true,")].join("; ");
    hosts.sh(0, &format!("{plays}; echo 'here ansible_connection=local' >/srv/hosts"));
    hosts.sh(0, "cd /srv; engine apply --yes -i hosts other.yaml; useradd -m plain");
    let exit_code = |user: &str, command: &str| {
        let output =
            hosts.run(0, &format!("su {user} -c 'cd /srv; engine {command} -i hosts'")).unwrap();
        let printed =
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        (output.status.code().unwrap(), printed)
    };
    // `plain` cannot use sudo.
    let apply = "apply --yes plain.yaml";
    for command in [apply, &format!("{apply} --prune"), "drift", "history", "undo --yes plain.yaml"]
    {
        let (code, errors) = exit_code("plain", command);
        assert!(code == 0 && !errors.contains("root"), "{command}: {errors}");
    }
    // The second apply runs no task as `ubuntu`, whose part must still lead to root's.
    assert_eq!(exit_code("ubuntu", "apply --yes plain.yaml").0, 0);
    assert_eq!(exit_code("ubuntu", "apply --yes escalated.yaml").0, 0);
    hosts.sh(0, "echo edited >/tmp/escalated");
    assert_eq!(exit_code("ubuntu", "drift").0, 2);
}
