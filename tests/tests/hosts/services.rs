//! Services under a real systemd, and their firewall ports.

use tests::{Hosts, Program};

/// A directory with a playbook and an inventory of the hosts.
struct Site(tempfile::TempDir);

impl Site {
    fn new(hosts: &Hosts, playbook: &str) -> Site {
        let directory = tempfile::tempdir().expect("the directory can be created");
        for (name, text) in
            [("hosts.yaml", hosts.inventory("root").as_str()), ("site.yaml", playbook)]
        {
            std::fs::write(directory.path().join(name), text).expect("the file can be written");
        }
        Site(directory)
    }

    /// Applies the playbook and returns the output.
    fn apply(&self, more: &[&str]) -> String {
        let args = ["apply", "--yes", "-i", "hosts.yaml"].iter().chain(more);
        Program::engine(args, self.0.path(), self.0.path()).run().expect_exit(0).printed()
    }
}

const SERVICE: &str = r#"
- hosts: all
  tasks:
    - copy:
        dest: /etc/systemd/system/app.service
        content: |
          [Service]
          ExecStart=/bin/sleep infinity
          [Install]
          WantedBy=multi-user.target
      notify: restart
    - systemd: {name: app, state: started, enabled: true, daemon_reload: true}
  handlers:
    - name: restart
      systemd: {name: app, state: restarted, daemon_reload: true}
"#;

#[test]
#[ignore = "needs test hosts"]
fn unit_files_are_read_when_they_changed_and_only_then() {
    let hosts = Hosts::for_test(1, &[]);
    let site = Site::new(&hosts, SERVICE);
    let reload_count = || {
        hosts
            .sh(0, "journalctl --sync; journalctl -b --no-pager | grep -c Reloading || :")
            .trim()
            .parse::<u32>()
            .unwrap()
    };
    // Applies and returns the number of daemon reloads.
    let apply = || {
        let before = reload_count();
        site.apply(&[]);
        reload_count() - before
    };
    assert_eq!(apply(), 1, "enabled, started and, by the handler, restarted");
    assert_eq!(apply(), 0, "nothing changed");
    hosts.sh(0, "mkdir /etc/systemd/system/app.service.d && echo '[Service]' > /etc/systemd/system/app.service.d/more.conf");
    assert_eq!(apply(), 1, "systemd's configuration was changed externally");
    assert_eq!(
        hosts.sh(0, "systemctl is-enabled app; systemctl is-active app; systemctl show -p NeedDaemonReload app"),
        "enabled\nactive\nNeedDaemonReload=no\n"
    );
}

const UNITS: &str = r#"
- hosts: all
  tasks:
    - systemd_unit: {name: tick, service: {Type: oneshot, ExecStart: /bin/true}, state: stopped, enabled: false}
    - systemd_unit: {name: tick.timer, timer: {OnUnitActiveSec: 1h, OnBootSec: 1h}, install: {WantedBy: timers.target}, mode: "0600"}
    - systemd_unit: {name: door, service: {ExecStart: /bin/cat, StandardInput: socket}, state: stopped, enabled: false}
    - systemd_unit: {name: door.socket, socket: {ListenStream: /run/door}, install: {WantedBy: sockets.target}}
    - systemd_unit: {name: brief, path: /run/systemd/system, service: {ExecStart: /bin/sleep infinity}}
    - systemd_unit: {name: steady, service: {ExecStart: "/bin/sleep {{ seconds }}"}, restart_on_change: false}
"#;

#[test]
#[ignore = "needs test hosts"]
fn units_of_all_kinds() {
    let hosts = Hosts::for_test(1, &[]);
    let site = Site::new(&hosts, UNITS);
    let apply = |seconds: &str| site.apply(&["-e", &format!("seconds={seconds}")]);
    apply("1000");
    let state = "cd /etc/systemd/system; stat -c %a tick.timer; systemctl is-active tick.timer door.socket brief steady; \
                 systemctl is-enabled tick.timer door.socket; ls /run/systemd/system/brief.service";
    let all = "600\nactive\nactive\nactive\nactive\nenabled\nenabled\n/run/systemd/system/brief.service\n";
    assert_eq!(hosts.sh(0, state), all);
    assert!(apply("1000").contains("no changes"));
    apply("2000");
    assert_eq!(
        hosts.sh(0, "pgrep -fx '/bin/sleep [0-9]+' -a | cut -d' ' -f2-; grep Exec /etc/systemd/system/steady.service"),
        "/bin/sleep 1000\nExecStart=/bin/sleep 2000\n"
    );
}

const PORTS: &str = r#"
- hosts: all
  tasks:
    - service: {name: firewalld, state: started}
    - firewall: {ports: [8080/tcp], backend: firewalld, zone: work, permanent: false}
    - firewall: {ports: [8081/tcp], zone: work, state: "{{ wanted }}"}
"#;

#[test]
#[ignore = "needs test hosts"]
fn ports_of_a_zone() {
    let hosts = Hosts::for_test(1, &["firewalld"]);
    let site = Site::new(&hosts, PORTS);
    let ports = |wanted: &str| {
        site.apply(&["-e", &format!("wanted={wanted}")]);
        hosts
            .sh(0, "for way in '' --permanent; do firewall-cmd $way --zone=work --list-ports; done")
    };
    assert_eq!(ports("open"), "8080/tcp 8081/tcp\n8081/tcp\n");
    assert_eq!(ports("closed"), "8080/tcp\n\n");
}

#[test]
#[ignore = "needs test hosts"]
fn systemd_is_asked_over_the_system_bus_which_is_not_started_for_that() {
    let hosts = Hosts::for_test(1, &[]);
    let site = Site::new(&hosts, SERVICE);
    site.apply(&[]);
    hosts.sh(
        0,
        "systemd-run -q --unit watch -p StandardOutput=file:/root/calls dbus-monitor --system; \
         timeout 20 sh -c 'until grep -qs NameLost /root/calls; do sleep 0.05; done'; systemctl stop app",
    );
    site.apply(&[]);
    assert_eq!(hosts.sh(0, "systemctl is-active app").trim(), "active");
    hosts.sh(0, "timeout 20 sh -c 'until grep -q UnitFileState /root/calls; do sleep 0.05; done'");
    // The D-Bus socket stays active, so the first client would start the bus.
    hosts.sh(0, "systemctl stop watch app dbus.service; systemctl is-active dbus.socket");
    site.apply(&[]);
    assert_eq!(
        hosts
            .sh(0, "systemctl is-active app dbus.service || :")
            .split_whitespace()
            .collect::<Vec<_>>(),
        ["active", "inactive"]
    );
}

const MASK: &str = r#"
- hosts: all
  gather_facts: false
  tasks:
    - systemd: {name: ctrl-alt-del.target, masked: "{{ masked }}"}
    - systemd: {name: nickname, masked: "{{ masked }}", state: "{{ 'stopped' if masked | bool else 'started' }}"}
"#;

#[test]
#[ignore = "needs test hosts"]
fn a_mask_applies_to_the_alias_and_not_to_its_target() {
    let hosts = Hosts::for_test(1, &[]);
    hosts.sh(
        0,
        r"cd /lib/systemd/system; printf '[Service]\nExecStart=/bin/sleep infinity\n' >app.service; ln -s app.service nickname.service",
    );
    hosts.sh(0, "systemctl daemon-reload && systemctl start app");
    let site = Site::new(&hosts, MASK);
    let state = || {
        hosts.sh(0, "find /etc/systemd/system -maxdepth 1 -lname /dev/null -newer /lib/systemd/system/app.service -printf '%f\\n' | sort; systemctl is-active app; true")
    };
    for (masked, expected) in [
        ("masked=true", "ctrl-alt-del.target\nnickname.service\ninactive\n"),
        ("masked=false", "active\n"),
    ] {
        site.apply(&["-e", masked]);
        assert_eq!(state(), expected);
        let again = site.apply(&["-e", masked]);
        assert!(again.contains("no changes"), "{again}");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_command_waits_for_a_service_that_is_still_starting() {
    let hosts = Hosts::for_test(1, &[]);
    hosts.sh(
        0,
        r#"printf '%s\n' [Service] 'ExecStart=/bin/sh -c "timeout 0.4 cat /dev/zero >/dev/null; touch /run/up; exec sleep infinity"' \
          >/etc/systemd/system/slow.service"#,
    );
    let tasks = "[systemd: {name: slow, state: started}, command: test -e /run/up]";
    Site::new(&hosts, &format!("- {{hosts: all, gather_facts: false, tasks: {tasks}}}")).apply(&[]);
}
