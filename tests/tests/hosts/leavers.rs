//! Revocation and removal with real accounts, services, firewalls and cloned machines.

use tests::{Hosts, Program};

struct Site {
    hosts: Hosts,
    directory: tempfile::TempDir,
}

impl Site {
    fn new(count: usize, packages: &[&str]) -> Site {
        let site = Site {
            hosts: Hosts::for_test(count, packages),
            directory: tempfile::tempdir().unwrap(),
        };
        site.write("hosts.yaml", &site.hosts.inventory("root"));
        site
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.directory.path().join(name), text).unwrap();
    }

    fn set_tasks(&self, tasks: &str) {
        self.write(
            "site.yaml",
            &format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}]}}"),
        );
    }

    #[track_caller]
    fn engine(&self, code: i32, command: &str) -> String {
        let (args, path) = (command.split(' ').chain(["-i", "hosts.yaml"]), self.directory.path());
        let run = Program::engine(args, path, path).run().expect_exit(code);
        run.out + &run.err
    }
}

/// The part of `properties::operations` that needs a second machine.
#[test]
#[ignore = "needs test hosts"]
fn exit_code_0_means_done_on_a_clone() {
    let site = Site::new(2, &[]);
    let set_team = |team: &str| {
        site.set_tasks(&format!(
            "{{name: Keys, authorized_key: {{user: root, path: /srv/keys, manage_dir: false, key: 'ssh-ed25519 AAAA{{{{ item }}}} {{{{ item }}}}'}}, loop: [{team}]}}"
        ));
    };
    let has_leaver = || (0..2).any(|host| site.hosts.sh(host, "cat /srv/keys").contains("bob"));
    for (keeps_machine_id, is_foreign) in
        [(false, false), (false, true), (true, false), (true, true)]
    {
        let key = if is_foreign { "ssh-ed25519 AAAAbob bob\\n" } else { "" };
        site.hosts.sh(0, &format!("rm -f /var/lib/engine/ledger.json; printf '{key}' >/srv/keys"));
        set_team("ann, bob");
        site.engine(0, "apply --yes --limit node-0");
        let image = site.hosts.sh(0, "tar czC / var/lib/engine/ledger.json srv/keys | base64 -w0");
        let id =
            if keeps_machine_id { site.hosts.sh(0, "cat /etc/machine-id") } else { "1".repeat(32) };
        site.hosts.sh(1, &format!("umount /etc/machine-id; echo {} >/etc/machine-id && echo {image} | base64 -d | tar xzC /", id.trim()));
        set_team("ann");
        site.engine(0, "apply --yes");
        assert!(site.engine(2, "drift --limit node-1").contains("bob"));
        if is_foreign {
            site.engine(2, "apply --yes --prune");
            site.engine(2, "drift --limit node-1");
            assert!(has_leaver());
            site.engine(0, "project settle --yes --resource=*\t*bob* --drop");
        }
        site.engine(0, "apply --yes --prune");
        assert!(!has_leaver());
        site.engine(0, "drift");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_host_that_leaves_a_play_restarts_only_its_running_services() {
    let site = Site::new(2, &[]);
    let select = |pattern: &str| {
        let plays = r#"
- {hosts: all, gather_facts: false, tasks: [ping: ]}
- name: Shop
  hosts: PATTERN
  gather_facts: false
  tasks:
    - copy: {dest: /etc/systemd/system/pruned.service, content: "[Service]\nExecStart=/bin/sleep 600\n"}
    - {copy: {dest: /etc/shop.conf, content: x}, notify: restart}
  handlers:
    - {name: restart, service: {name: "{{ item }}", state: restarted}, loop: [pruned, stopped, cron]}"#;
        site.write("site.yaml", &plays.replace("PATTERN", pattern));
    };
    for host in 0..2 {
        site.hosts.sh(
            host,
            r"printf '[Service]\nExecStart=/bin/sleep 600\n' >/etc/systemd/system/stopped.service",
        );
    }
    select("all");
    site.engine(0, "apply --yes");
    site.hosts.sh(1, "systemctl stop stopped");
    let cron_process = || site.hosts.sh(1, "systemctl show -p MainPID cron");
    let before = cron_process();
    select("node-0");
    // The handler fails for the unit that is gone, so the user has to check the others.
    site.engine(2, "apply --yes --prune --fail-on replace");
    assert_ne!(cron_process(), before);
    site.hosts.sh(1, "! systemctl is-active pruned stopped");
    site.engine(0, "drift");
}

#[test]
#[ignore = "needs test hosts"]
fn an_undo_warns_only_about_ufw_rules_that_let_more_through() {
    let site = Site::new(1, &["ufw"]);
    site.hosts.sh(0, "ufw default allow incoming && ufw allow 81 && ufw --force enable");
    for (rule, warns) in [
        ("allow, port: '80'", false),
        ("deny, port: '82'", true),
        ("allow, port: '81', delete: true", true),
    ] {
        site.set_tasks(&format!("ufw: {{rule: {rule}}}"));
        site.engine(0, "apply --yes");
        let plan = site.engine(0, "undo --check");
        assert_eq!(plan.contains("access"), warns, "{plan}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_membership_ends_with_the_list_of_groups_and_cannot_return_unnoticed() {
    let site = Site::new(1, &[]);
    for (groups, expected) in
        [(", groups: [adm, sudo]", "cy adm sudo"), (", groups: sudo", "cy sudo"), ("", "cy")]
    {
        site.set_tasks(&format!("user: {{name: cy{groups}}}"));
        site.engine(0, "apply --yes --prune");
        assert_eq!(site.hosts.sh(0, "id -Gn cy").trim(), expected);
    }
    site.engine(0, "drift");
    site.hosts.sh(0, "usermod -aG sudo cy");
    assert!(site.engine(2, "drift").contains("cy:sudo"));
}

#[test]
#[ignore = "needs test hosts"]
fn an_undecided_rule_is_reported_when_two_logins_share_a_ledger() {
    let site = Site::new(1, &[]);
    site.set_tasks(
        r#"{copy: {dest: /srv/other, content: x}, become: true, vars: {ansible_user: ubuntu}},
        {name: Sudo, copy: {dest: '/etc/sudoers.d/{{ item }}', content: "{{ item }} ALL=ALL\n", mode: '0440'},
         loop: [ann, bob], when: item != away, become: true}"#,
    );
    site.engine(0, "apply --yes -e away=nobody");
    for command in ["apply --yes --prune -e away=bob", "drift"] {
        assert!(site.engine(2, command).contains("/etc/sudoers.d/bob"));
    }
}

#[test]
#[ignore = "needs test hosts"]
fn drift_reports_a_host_that_has_missed_a_revocation() {
    let site = Site::new(2, &[]);
    for (pattern, team) in [("all", "ann, bob"), ("node-0", "ann")] {
        let task =
            format!("{{user: {{name: '{{{{ item }}}}', create_home: false}}, loop: [{team}]}}");
        site.write(
            "site.yaml",
            &format!("- {{hosts: {pattern}, gather_facts: false, tasks: [{task}]}}"),
        );
        let commit = "git init -q && git add site.yaml && git -c user.name=a -c user.email=a@example.org commit -qm team";
        let status = std::process::Command::new("sh")
            .args(["-c", commit])
            .current_dir(&site.directory)
            .status();
        assert!(status.unwrap().success());
        site.engine(0, "apply --yes --prune");
    }
    assert!(site.engine(2, "drift").contains("node-1: user bob was revoked on other hosts"));
}
