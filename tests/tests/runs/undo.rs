//! `engine undo` for resources that need root.

use tests::tasks::HostFixture;
use tests::{Hosts, Program};

const SETUP: &str = r#"
useradd -m -G adm ann && useradd -m -G adm bob && groupadd legacy && gpasswd -a ann legacy
echo '@daily true' | crontab -u ann -
iptables -A INPUT -p tcp --dport 81 -j DROP
echo old >/etc/app.conf
printf '[Service]\nExecStart=/bin/sh -c "cp /etc/app.conf /run/app.loaded; exec sleep 999"\n' >/etc/systemd/system/app.service
systemctl daemon-reload && systemctl start app cron
mkdir /opt/repository && cd /opt/repository
make() { mkdir -p $1/DEBIAN
  printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: a test\n' $1 $2 >$1/DEBIAN/control
  dpkg-deb -b $1 $1_$2.deb >/dev/null; }
make own-new 1; make own-old 1; make own-old 2
for deb in *.deb; do dpkg-deb -f $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum $deb | cut -d' ' -f1)"; echo; done >Packages
echo 'deb [trusted=yes] file:/opt/repository ./' >/etc/apt/sources.list.d/own.list
apt-get -qq -o Dir::Etc::sourcelist=sources.list.d/own.list -o Dir::Etc::sourceparts=- -o APT::Get::List-Cleanup=0 update
dpkg -i own-old_1.deb
"#;

const SITE: &str = r#"
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - group: {name: web}
    - user: {name: web, group: web, groups: [adm]}
    - user: {name: ann, shell: /usr/sbin/nologin, groups: [web], password_expire_max: 30}
    - user: {name: bob, state: absent, remove: true}
    - group: {name: legacy, state: absent}
    - cron: {name: clean, user: ann, job: 'true'}
    - cron: {name: report, user: web, job: 'true'}
    - sysctl: {name: net.ipv4.tcp_keepalive_time, value: 123, sysctl_file: /etc/sysctl.d/app.conf}
    - iptables: {chain: INPUT, protocol: tcp, destination_port: 81, jump: DROP, state: absent}
    - iptables: {table: nat, chain: OUTPUT, destination: 192.0.2.1, jump: RETURN}
    - mount: {path: /srv/cache, src: tmpfs, fstype: tmpfs, state: mounted}
    - copy: {dest: /srv/cache/file, content: x, owner: web}
    - copy:
        dest: /etc/systemd/system/web.service
        content: "[Service]\nUser=web\nExecStart=/bin/sleep 999\n[Install]\nWantedBy=multi-user.target\n"
    - systemd: {name: web, state: started, enabled: true, daemon_reload: true}
    - systemd: {name: cron, state: stopped, enabled: false, masked: true}
    - copy: {dest: /etc/app.conf, content: "new\n", owner: web}
      notify: Restart
    - apt: {name: [own-new, own-old], state: latest}
  handlers:
    - {name: Restart, service: {name: app, state: restarted}}
"#;

/// Prints everything that the playbook changes, apart from the new package.
const STATE_SCRIPT: &str = "
sort /etc/passwd; sort /etc/group | cut -d: -f1,3; cut -d: -f1,2,4- /etc/shadow | sort
for user in ann bob web; do id $user; crontab -l -u $user; done 2>&1
find /home/ann /home/bob /home/web /srv /etc/sysctl.d /etc/systemd/system -printf '%p %u %g %m %l\\n' 2>&1 | sort
cat /etc/fstab /etc/app.conf /run/app.loaded; stat -c %U /etc/app.conf; findmnt -n /srv/cache
sysctl net.ipv4.tcp_keepalive_time; iptables -S; iptables -t nat -S; dpkg-query -W own-old
for unit in app cron web; do systemctl is-active $unit; systemctl is-enabled $unit; done 2>&1
true
";

#[test]
#[ignore = "needs test hosts"]
fn services_accounts_and_system_settings_are_restored() {
    let hosts = Hosts::for_test(1, &["iptables"]);
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    std::fs::write(directory.path().join("site.yaml"), SITE).unwrap();
    let engine = |args: &[&str]| {
        Program::engine(
            args.iter().chain(&["-i", "hosts.yaml"]),
            directory.path(),
            directory.path(),
        )
        .run()
    };
    hosts.sh(0, SETUP);
    let original = hosts.sh(0, STATE_SCRIPT);
    engine(&["apply", "--yes"]).expect_exit(0);
    let applied = hosts.sh(0, STATE_SCRIPT);
    let history = engine(&["history", "--format=json"]).expect_exit(0).out;
    let history: serde_json::Value = serde_json::from_str(&history).unwrap();
    let run = history.as_object().unwrap().values().next().unwrap()[0]["id"].as_str().unwrap();

    let plan = engine(&["undo", "--yes", "--restore-revoked"]).expect_exit(2).out;
    assert!(plan.contains("may restore access") && plan.contains("package own-new"), "{plan}");
    assert_eq!(hosts.sh(0, STATE_SCRIPT), original);
    engine(&["undo", "--yes", "--restore-revoked", "--to", run]).expect_exit(0);
    assert_eq!(hosts.sh(0, STATE_SCRIPT), applied);
    engine(&["undo", "--yes", "--restore-revoked", "--remove-packages"]).expect_exit(0);
    assert_eq!(hosts.sh(0, STATE_SCRIPT), original);
    assert_eq!(hosts.sh(0, "dpkg-query -W own-new 2>/dev/null || echo removed"), "removed\n");
}

/// Runs a command on the playbook with these tasks, checks its exit code, and returns its output.
#[track_caller]
fn run(fixture: &HostFixture, code: i32, command: &str, tasks: &str) -> String {
    let playbook = format!(
        "- {{hosts: all, gather_facts: false, tasks: [{tasks}],
             handlers: [{{name: Restart, service: {{name: app, state: restarted}}}}]}}"
    );
    std::fs::write(fixture.path().join("site.yaml"), playbook).expect("a writable directory");
    let args = command.split(' ').chain(["--yes", "-i", "hosts.yaml"]);
    let run = Program::engine(args, fixture.path(), fixture.path()).run().expect_exit(code);
    run.out + &run.err
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_runs_again_after_two_failed_attempts() {
    let fixture = HostFixture::new(&[]);
    fixture.sh(r"echo true >/etc/app.sh
        printf '[Service]\nExecStartPre=/bin/sh /etc/app.sh\nExecStart=/bin/sleep 999\n' >/etc/systemd/system/app.service
        systemctl start app");
    for code in [1, 2] {
        let task =
            format!("{{copy: {{dest: /etc/app.sh, content: exit {code}}}, notify: Restart}}");
        run(&fixture, 3, "apply", &task);
    }
    run(&fixture, 0, "undo", "");
    assert_eq!(fixture.sh("cat /etc/app.sh; systemctl is-active app"), "true\nactive");
}

#[test]
#[ignore = "needs test hosts"]
fn accounts_stay_consistent_with_their_files_and_packages() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("useradd -m -u 2001 ann; su ann -c 'cd; echo old | tee early >late'");
    let home = "cd /home/ann; stat -c '%n %u %g' . *; cat *";
    let original = fixture.sh(home);
    let tasks = "{copy: {dest: /home/ann/early, content: new}}, {user: {name: ann, uid: 2002, group: adm}},
                 {copy: {dest: /home/ann/late, content: new}}, {copy: {dest: /home/ann/new, content: new, owner: ann}}";
    run(&fixture, 0, "apply", tasks);
    run(&fixture, 0, "undo", "");
    assert_eq!(fixture.sh(home), original);

    run(&fixture, 0, "apply", "{user: {name: ann, state: absent, remove: true}}");
    fixture.sh("useradd -u 2001 newcomer");
    assert!(run(&fixture, 2, "undo", "").contains("its ID 2001 now belongs to newcomer"));
    assert_eq!(fixture.sh("find /home -user newcomer"), "");

    run(&fixture, 0, "apply", "{group: {name: '{{ item }}'}, loop: [timers, unused]}");
    fixture.sh("dpkg-statoverride --add root timers 755 /usr/bin/timeout");
    for (code, command) in [(2, "undo"), (2, "destroy")] {
        assert!(run(&fixture, code, command, "").contains("the package coreutils needs it"));
        assert_eq!(fixture.sh("getent group timers unused | cut -d: -f1"), "timers");
    }
}

#[test]
#[ignore = "needs test hosts"]
fn the_records_of_other_users_count() {
    let fixture = HostFixture::new(&[]);
    let write = |name: &str, user: &str| {
        format!(
            "{{copy: {{dest: /var/tmp/{name}, content: x}}, become: true, become_user: {user}}}"
        )
    };
    run(&fixture, 0, "apply", &write("shared", "root"));
    run(&fixture, 0, "apply --project other", &write("shared", "carol"));
    assert!(run(&fixture, 2, "undo", "").contains("the project other declares it too"));

    // This user has no home directory for undo data.
    let tasks = format!("{}, {}, {{fail: }}", write("first", "root"), write("second", "www-data"));
    run(&fixture, 3, "apply --project web --undo-on-failure", &tasks);
    assert_eq!(fixture.sh("cd /var/tmp; cat shared first second"), "xxx");

    let tasks = format!("{{user: {{name: joe}}}}, {}", write("notes", "joe"));
    run(&fixture, 0, "apply --project staff", &tasks);
    run(&fixture, 0, "apply --project staff --prune --prune-max 99", "{ping: }");
    assert!(
        run(&fixture, 2, "undo --project staff --restore-revoked", "")
            .contains("any changes made as joe")
    );
}

#[test]
#[ignore = "needs test hosts"]
fn files_on_a_new_mount_are_restored_before_the_unmount() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("mkdir /srv/disk; echo old >/srv/disk/conf");
    let tasks =
        "{mount: {path: /srv/data, src: /srv/disk, fstype: none, opts: bind, state: mounted}},
        {copy: {dest: /srv/data/conf, content: new}}";
    run(&fixture, 0, "apply", tasks);
    run(&fixture, 0, "undo", "");
    assert_eq!(fixture.sh("cat /srv/disk/conf; ls /srv"), "old\ndisk");
}

#[test]
#[ignore = "needs test hosts"]
fn an_apply_on_the_controller_does_not_block_the_undo_of_other_hosts() {
    let fixture = HostFixture::new(&[]);
    fixture.converge("- copy: {dest: /etc/shop.conf, content: x}\n");
    let other = tempfile::tempdir().unwrap();
    let (started, undone) = (other.path().join("started"), other.path().join("undone"));
    let wait = format!("touch {started:?}; until [ -e {undone:?} ]; do sleep 0.1; done");
    let site = serde_json::json!([{"hosts": "localhost", "tasks": [{"shell": wait}]}]);
    std::fs::write(other.path().join("site.yaml"), site.to_string()).unwrap();
    let undo = std::thread::scope(|scope| {
        let arguments = ["apply", "--yes", "--lock-timeout", "600", "site.yaml"];
        let apply = Program::engine(arguments, other.path(), other.path());
        let applying = scope.spawn(move || apply.run().expect_exit(0));
        while !started.exists() && !applying.is_finished() {
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
        let undo = fixture.engine(&["undo", "--yes", "--lock-timeout", "1"], "[]");
        std::fs::write(&undone, "").unwrap();
        undo
    });
    undo.expect_exit(0);
    assert_eq!(fixture.sh("test -e /etc/shop.conf || echo removed"), "removed");
}
