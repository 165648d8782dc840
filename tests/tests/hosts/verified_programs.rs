//! `systemd_unit` and `binary` check their result, as the running process shows.

use serde_json::{Value, json};
use tests::{Hosts, Program, Run, poll_until};

/// One host, reached through a login that uses sudo.
struct Site {
    hosts: Hosts,
    directory: tempfile::TempDir,
}

impl Site {
    fn new() -> Site {
        let site = Site { hosts: Hosts::for_test(1, &[]), directory: tempfile::tempdir().unwrap() };
        site.write("hosts.yaml", &site.hosts.inventory("ubuntu"));
        site
    }

    fn write(&self, name: &str, text: &str) {
        std::fs::write(self.directory.path().join(name), text).unwrap();
    }

    fn engine(&self, args: &[&str]) -> Run {
        Program::engine(args, self.directory.path(), self.directory.path()).run()
    }

    /// Runs a command of `engine` on a playbook with one task.
    fn run(&self, command: &[&str], task: &Value) -> Run {
        let play =
            json!([{"hosts": "all", "become": true, "gather_facts": false, "tasks": [task]}]);
        self.write("site.yaml", &play.to_string());
        self.engine(&[command, &["-i", "hosts.yaml", "site.yaml"]].concat())
    }

    fn apply(&self, task: &Value) -> Run {
        self.run(&["apply", "--yes"], task)
    }

    fn plan(&self, task: &Value) -> Run {
        self.run(&["plan", "--detailed-exitcode", "--out", "plan.json"], task)
    }

    /// Runs a shell command with the service's main process in `$pid`.
    fn inspect(&self, command: &str) -> String {
        self.hosts.sh(0, &format!("pid=$(systemctl show -P MainPID app); {command}"))
    }
}

fn unit(service: Value) -> Value {
    json!({"systemd_unit": {"name": "app", "service": service}})
}

#[track_caller]
fn expect_failure(run: &Run, message: &str) {
    let output = format!("{}{}", run.out, run.err);
    assert!(run.code != 0 && output.contains(message), "expected `{message}`:\n{output}");
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_gets_its_settings_and_a_bad_unit_does_not_replace_it() {
    let site = Site::new();
    let sleep = "/bin/sleep infinity";
    let lower_case = unit(json!({"ExecStart": sleep, "user": "daemon"}));
    expect_failure(&site.plan(&lower_case), "line 3 (user)");
    expect_failure(&site.apply(&lower_case), "line 3 (user)");
    site.hosts.sh(0, "! test -e /etc/systemd/system/app.service");

    let text = "two words, \"quotes\", 'more', 100%h, $HOME, \\n and\na line";
    let working = unit(json!({
        "ExecStart": sleep, "User": "daemon", "Environment": {"TEXT": text}, "Restart": false,
        "UMask": "0027", "CPUShares": 100,
    }));
    site.apply(&working).expect_exit(0);
    let process =
        "ps -o user= $pid; grep Umask /proc/$pid/status; grep -z ^TEXT= /proc/$pid/environ";
    assert_eq!(site.inspect(process), format!("daemon\nUmask:\t0027\nTEXT={text}\0"));
    let state = "echo $pid; cat /etc/systemd/system/app.service";
    let before = site.inspect(state);
    for (task, message) in [
        (lower_case, "line 3 (user)"),
        (unit(json!({"ExecStart": sleep, "Restart": "sometimes"})), "line 3 (Restart)"),
        (unit(json!({"ExecStart": sleep, "Environment": "A=b c"})), "line 3 (Environment)"),
        (unit(json!({"ExecStart": [sleep, sleep]})), "more than one ExecStart="),
        (unit(json!({"ExecStart": "/no/program"})), "/no/program does not exist"),
        (unit(json!({"ExecStart": sleep, "User": "deamon"})), "the user deamon does not exist"),
        (unit(json!({"ExecStart": sleep, "Group": "deamon"})), "the group deamon does not exist"),
        (json!({"systemd_unit": {"name": "app@", "content": "[Service]"}}), "is a template"),
        (
            json!({"systemd_unit": {"name": "app", "content": "[service]\nExecStart=/bin/true"}}),
            "Unknown section",
        ),
    ] {
        expect_failure(&site.apply(&task), message);
        assert_eq!(site.inspect(state), before, "{task}");
    }
    site.plan(&working).expect_exit(0);

    // A drop-in may complete a unit.
    site.hosts.sh(
        0,
        r"cd /etc/systemd/system; mkdir app.service.d; printf '[Service]\nExecStart=/bin/sleep 999\n' >app.service.d/start.conf",
    );
    site.apply(&unit(json!({"User": "daemon"}))).expect_exit(0);
    assert_eq!(site.inspect("ps -o args= $pid"), "/bin/sleep 999\n");

    site.hosts.sh(0, "systemctl mask other");
    let masked = json!({"systemd_unit": {"name": "other", "service": {"ExecStart": sleep}}});
    expect_failure(&site.plan(&masked), "other.service is masked");

    // A unit without `[Install]` can be neither enabled nor disabled.
    for enabled in [true, false] {
        let global = json!({"systemd_unit": {
            "name": format!("static-{enabled}"), "service": {"ExecStart": sleep},
            "scope": "global", "state": "stopped", "enabled": enabled,
        }});
        assert!(!site.plan(&global).expect_exit(2).out.contains("enabled"));
        site.engine(&["apply", "plan.json"]).expect_exit(0);
        site.plan(&global).expect_exit(0);
    }
}

#[test]
#[ignore = "needs test hosts"]
fn a_crash_loop_fails_every_apply_until_it_is_fixed() {
    let site = Site::new();
    expect_failure(&site.apply(&unit(json!({"ExecStart": "/no/program"}))), "app.service");
    let task = unit(json!({
        "ExecStart": "/bin/sh -c 'test -e /srv/ready && exec sleep infinity; sleep 1; echo not ready; exit 1'",
        "Restart": "always", "RestartSec": 1, "StartLimitInterval": 0,
    }));
    expect_failure(&site.apply(&task), "does not stay up");
    let plan = site.plan(&task).expect_exit(2);
    assert!(format!("{}{}", plan.out, plan.err).contains("crash-looping"), "{}", plan.out);
    expect_failure(&site.engine(&["apply", "plan.json"]), "does not stay up");

    // The plan holds although the service may recover by itself after the first task.
    let fix = json!({"copy": {"dest": "/srv/ready", "content": ""}});
    site.plan(&json!({"block": [fix, task]})).expect_exit(2);
    site.engine(&["apply", "plan.json"]).expect_exit(0);
    assert_eq!(site.inspect("ps -o args= $pid"), "sleep infinity\n");

    // A single crash is not a loop.
    let restarts = || site.hosts.sh(0, "systemctl show -P NRestarts app");
    let before = restarts();
    site.inspect("kill -KILL $pid");
    poll_until(|| (restarts() != before).then_some(())).expect("systemd restarts the service");
    site.plan(&task).expect_exit(0);

    // A saved plan stops a service whether it is between two attempts or running.
    site.hosts.sh(0, "systemd-run -u flaky -p Restart=always -p RestartSec=999 sleep 999");
    let stop = json!({"systemd": {"name": "flaky", "state": "stopped"}});
    site.plan(&stop).expect_exit(2);
    site.hosts.sh(0, "systemctl kill -s KILL flaky");
    let is_waiting = || site.hosts.sh(0, "systemctl show -P SubState flaky") == "auto-restart\n";
    poll_until(|| is_waiting().then_some(())).expect("systemd notices the exit");
    site.engine(&["apply", "plan.json"]).expect_exit(0);

    // An undo brings back the service that a crash-looping one has replaced.
    let broken = unit(json!({"ExecStart": "/bin/sh -c 'sleep 1; exit 1'", "Restart": "always"}));
    expect_failure(&site.apply(&broken), "does not stay up");
    site.run(&["undo", "--yes"], &broken).expect_exit(0);
    let is_restored = || site.inspect("ps -o args= $pid || true") == "sleep infinity\n";
    poll_until(|| is_restored().then_some(())).expect("the former service runs");
    site.plan(&task).expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn a_program_that_cannot_run_does_not_replace_one_that_can() {
    let site = Site::new();
    site.hosts.sh(
        0,
        r"cd /srv; sed 's/libc\.so\.6/libQ.so.6/' /bin/sleep >unlinked; head -c 9000 /bin/sleep >truncated
          sed 's,/ld-linux,/ld-other,' /bin/sleep >foreign",
    );
    let binary =
        |source: &str| json!({"binary": {"name": "app", "src": source, "remote_src": true}});
    site.apply(&binary("/bin/true")).expect_exit(0);
    let mut other_version = binary("/bin/sleep");
    other_version["binary"]["version"] = "0.1".into();
    for (task, message) in [
        (binary("/srv/unlinked"), "libQ.so.6"),
        (binary("/srv/truncated"), "a truncated program"),
        (binary("/srv/foreign"), "which the host lacks"),
        (other_version, "not 0.1"),
    ] {
        expect_failure(&site.apply(&task), message);
        site.hosts.sh(0, "cmp /bin/true /usr/local/bin/app");
    }
    site.plan(&binary("/bin/sleep")).expect_exit(2);
    site.engine(&["apply", "plan.json"]).expect_exit(0);
    site.hosts.sh(0, "cmp /bin/sleep /usr/local/bin/app && app 0");
    site.plan(&binary("/bin/sleep")).expect_exit(0);

    // The checksum is that of the archive, which is needed only if the program is altered.
    let digest = site.hosts.sh(
        0,
        r"cd /srv; printf '#!/bin/sh\necho 1.2\n' >app; tar cf app.tar app; sha256sum <app.tar | cut -c-64",
    );
    let mut archived = binary("/srv/app.tar");
    archived["binary"]["version"] = "1.2".into();
    archived["binary"]["checksum"] = format!("sha256:{}", digest.trim()).into();
    site.apply(&archived).expect_exit(0);
    site.hosts.sh(0, "mv /srv/app.tar /srv/away");
    site.plan(&archived).expect_exit(0);
    site.hosts.sh(0, "mv /srv/away /srv/app.tar; echo '# altered' >>/usr/local/bin/app");
    site.apply(&archived).expect_exit(0);
    site.hosts.sh(0, "cmp /srv/app /usr/local/bin/app");
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_follows_its_program_its_watched_files_and_its_install_section() {
    let site = Site::new();
    let tasks = |script: &str, target: &str| {
        json!({"block": [
            {"copy": {"dest": "/usr/local/bin/app", "content": format!("#!/bin/sh\n{script}\n"), "mode": "0755"}},
            {"systemd_unit": {
                "name": "app", "service": {"ExecStart": "app", "Restart": "on-failure"},
                "install": {"WantedBy": target}, "watch": ["/srv/settings"],
            }},
        ]})
    };
    // The crashes reach the start limit, which must not delay the corrected program.
    expect_failure(&site.apply(&tasks("exit 1", "multi-user.target")), "app.service");
    site.apply(&tasks("exec sleep 1000", "multi-user.target")).expect_exit(0);
    site.apply(&tasks("exec sleep 2000", "multi-user.target")).expect_exit(0);
    assert_eq!(site.inspect("ps -o args= $pid"), "sleep 2000\n");

    let current = tasks("exec sleep 2000", "graphical.target");
    site.plan(&current).expect_exit(2);
    site.engine(&["apply", "plan.json"]).expect_exit(0);
    let links = site.hosts.sh(0, "cd /etc/systemd/system; echo *.wants/app.service");
    assert_eq!(links, "graphical.target.wants/app.service\n");

    // The plan cannot know whether the watched file changes.
    let before = site.inspect("echo $pid");
    site.plan(&json!({"block": [
        {"command": "mktemp", "register": "name"},
        {"genesis": {"path": "/srv/settings", "parts": [{"validators": ["{{ name.stdout }}"]}]}},
        current["block"][1],
    ]}))
    .expect_exit(2);
    site.engine(&["apply", "plan.json"]).expect_exit(0);
    assert_ne!(site.inspect("echo $pid"), before);

    expect_failure(
        &site.apply(&tasks("exit 0", "graphical.target")),
        "ended right after it started",
    );
}

#[test]
#[ignore = "needs test hosts"]
fn a_task_ends_when_its_service_answers() {
    let site = Site::new();
    let server = r#"use IO::Socket::INET; sleep 2;
        my $listener = IO::Socket::INET->new(LocalAddr => "127.0.0.2:8099", Listen => 5, ReuseAddr => 1);
        open my $mark, ">", "/srv/listens"; $SIG{PIPE} = "IGNORE";
        while (my $client = $listener->accept) {
            while (<$client>) { last if /^\r$/ }
            print $client "HTTP/1.0 200 OK\r\nContent-Length: 7\r\n\r\nsyncing";
        }"#;
    site.hosts.sh(0, &format!("echo '{server}' >/srv/server"));
    let task = |check: Value| {
        let mut task = unit(json!({"ExecStart": "/usr/bin/perl /srv/server"}));
        task["systemd_unit"].as_object_mut().unwrap().extend(check.as_object().unwrap().clone());
        task
    };
    site.apply(&task(json!({"ready_port": 8099, "ready_host": "127.0.0.2"}))).expect_exit(0);
    site.hosts.sh(0, "test -e /srv/listens");
    let answers = |pattern: &str| {
        site.hosts.sh(0, "systemctl stop app");
        let url = "http://127.0.0.2:8099/";
        site.apply(&task(json!({"ready_url": url, "ready_pattern": pattern, "ready_timeout": 8})))
    };
    answers("^sync").expect_exit(0);
    expect_failure(&answers("^ready"), "is not ready after");
}

#[test]
#[ignore = "needs test hosts"]
fn a_unit_on_a_used_host_runs_what_the_task_declares() {
    let site = Site::new();
    site.hosts.sh(
        0,
        "set -e; cd /opt; mkdir v1 v2; cp /bin/sleep v1; cp /bin/sleep v2; ln -s v1 current
        printf '[Service]\\nExecStart=/bin/true\\n' >/etc/systemd/system/app.service
        chmod 600 /etc/systemd/system/app.service",
    );
    let task = unit(json!({"ExecStart": "/opt/current/sleep infinity"}));
    site.apply(&task).expect_exit(0);
    assert_eq!(site.inspect("stat -c %a /etc/systemd/system/app.service"), "600\n");

    let switch = json!({"file": {"path": "/opt/current", "src": "v2", "state": "link"}});
    site.plan(&json!({"block": [switch, task]})).expect_exit(2);
    site.engine(&["apply", "plan.json"]).expect_exit(0);
    assert_eq!(site.inspect("readlink /proc/$pid/exe"), "/opt/v2/sleep\n");
    site.plan(&task).expect_exit(0);

    let mut shadowed = task.clone();
    shadowed["systemd_unit"]["path"] = "/usr/lib/systemd/system".into();
    expect_failure(&site.apply(&shadowed), "systemd uses /etc/systemd/system/app.service");

    let mut reloaded = unit(json!({"ExecStart": "/bin/sleep 999", "ExecReload": "/bin/true"}));
    reloaded["systemd_unit"]["state"] = "reloaded".into();
    site.apply(&reloaded).expect_exit(0);
    assert_eq!(site.inspect("ps -o args= $pid"), "/bin/sleep 999\n");
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_restarts_if_its_files_are_deleted_or_mounted_over() {
    let site = Site::new();
    site.hosts.sh(
        0,
        r"set -e; cd /srv; mkdir conf; touch a b c env conf/x; echo x >other; cp /bin/sleep .
        cd /etc/systemd/system; mkdir app.service.d; printf '[Service]\nNice=1\n' >app.service.d/nice.conf",
    );
    let mut task = unit(json!({"ExecStart": "/srv/sleep infinity", "EnvironmentFile": "/srv/env"}));
    task["systemd_unit"]["watch"] =
        json!(["/srv/a", "/srv/b", "/srv/c", "/srv/conf", "/srv/env", "/srv/optional"]);
    site.apply(&task).expect_exit(0);
    let expect_restart = |tasks: &Value| {
        let before = site.inspect("echo $pid");
        site.plan(tasks).expect_exit(2);
        site.engine(&["apply", "plan.json"]).expect_exit(0);
        assert_ne!(site.inspect("echo $pid"), before, "{tasks}");
        site.plan(tasks).expect_exit(0);
    };
    for command in [
        "rm /srv/a",
        "mount --bind /srv/other /srv/b",
        "rm -r /etc/systemd/system/app.service.d; systemctl daemon-reload",
    ] {
        site.hosts.sh(0, command);
        expect_restart(&task);
    }
    for earlier in [
        json!({"file": {"path": "/srv/c", "state": "absent"}}),
        json!({"file": {"path": "/srv/conf/x", "state": "absent"}}),
        json!({"block": [
            {"file": {"path": "/etc/systemd/system/app.service.d", "state": "directory"}},
            {"copy": {"dest": "/etc/systemd/system/app.service.d/new.conf", "content": "[Service]\n"}},
        ]}),
    ] {
        expect_restart(&json!({"block": [earlier, task]}));
    }

    // Other files in the same directory do not count, and a restart that would fail is not tried.
    let before = site.inspect("echo $pid; touch /srv/unrelated; rm /srv/sleep");
    site.plan(&task).expect_exit(0);
    site.hosts.sh(0, "cp /bin/sleep /srv; rm /srv/env");
    expect_failure(&site.apply(&task), "/srv/env does not exist");
    assert_eq!(site.inspect("echo $pid"), before);
}

#[test]
#[ignore = "needs test hosts"]
fn a_running_service_survives_mistakes_and_edits_by_hand_are_reported() {
    let site = Site::new();
    let with_mount = |service: Value| {
        let mut task = unit(service);
        task["systemd_unit"]["unit"] = json!({"RequiresMountsFor": "/var/lib"});
        task
    };
    let sleep = "/bin/sleep infinity";
    let healthy = with_mount(json!({"ExecStart": sleep}));
    site.apply(&healthy).expect_exit(0);
    let before = site.inspect("echo $pid");
    for service in [
        json!({"ExecStart": "/bin/slep infinity"}),
        json!({"ExecStart": sleep, "ExecStartPre": "/bin/true", "User": "nobdy"}),
        json!({"ExecStart": sleep, "EnvironmentFile": "/etc/missing"}),
    ] {
        expect_failure(&site.apply(&with_mount(service)), "does not exist");
    }
    let absent = json!({"systemd_unit": {"name": "app", "state": "absent"}});
    std::fs::create_dir(site.directory.path().join("group_vars")).unwrap();
    site.write("group_vars/all.yaml", "engine_protect: [unit app.service]");
    site.plan(&absent).expect_exit(6);
    site.apply(&absent).expect_exit(6);
    site.run(&["destroy", "--yes"], &healthy);
    assert_eq!(site.inspect("echo $pid"), before);

    site.hosts.sh(
        0,
        r"set -e; cd /etc/systemd/system; mkdir app.service.d
        printf '[Service]\nExecStart=\nExecStart=/bin/sleep 5555\n' >app.service.d/override.conf",
    );
    expect_failure(&site.apply(&healthy), "override.conf overrides the declared `ExecStart`");
    assert_eq!(site.inspect("echo $pid"), before);
}

#[test]
#[ignore = "needs test hosts"]
fn drift_reports_lost_mount_options_crash_loops_and_edited_programs() {
    let site = Site::new();
    site.write("tool", "#!/bin/sh\necho 1.1.0\n");
    let service = json!({
        "ExecStart": "/bin/sh -c 'test ! -e /srv/broken && exec sleep infinity'",
        "Restart": "always",
        "RestartSec": 5,
    });
    let tasks = json!({"block": [
        {"binary": {"name": "tool", "src": "tool", "version": "1.1.0"}},
        {"mount": {"path": "/mnt/q", "src": "tmpfs", "fstype": "tmpfs", "opts": "noexec", "state": "mounted"}},
        unit(service),
    ]});
    site.apply(&tasks).expect_exit(0);
    site.engine(&["drift", "-i", "hosts.yaml"]).expect_exit(0);
    site.inspect("echo '#x' >>/usr/local/bin/tool; mount -o remount,exec /mnt/q; touch /srv/broken; kill $pid");
    let restarts =
        || site.hosts.sh(0, "systemctl show -P NRestarts app").trim().parse::<u32>().unwrap();
    poll_until(|| (restarts() >= 2).then_some(())).expect("systemd restarts the service");
    let drift = site.engine(&["drift", "-i", "hosts.yaml"]);
    for finding in ["/usr/local/bin/tool", "without noexec", "crash-looping -> started"] {
        expect_failure(&drift, finding);
    }
    site.hosts.sh(0, "rm /srv/broken");
    site.apply(&tasks).expect_exit(0);
    assert_eq!(site.hosts.sh(0, "tail -1 /usr/local/bin/tool").trim(), "echo 1.1.0");
    site.engine(&["drift", "-i", "hosts.yaml"]).expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn the_service_module_uses_the_current_unit_file_and_reports_a_crash_loop() {
    let site = Site::new();
    let service = |state: &str| json!({"service": {"name": "app", "state": state}});
    site.hosts.sh(0, r#"printf '[Service]\nRestart=always\nRestartSec=3\nExecStart=/bin/sh -c "test ! -e /srv/broken && exec sleep infinity"\n' >/etc/systemd/system/app.service
        systemctl start app; echo Nice=1 >>/etc/systemd/system/app.service"#);
    site.apply(&service("restarted")).expect_exit(0);
    assert_eq!(site.inspect("cut -d' ' -f19 /proc/$pid/stat").trim(), "1", "the nice value");
    site.apply(&service("started")).expect_exit(0);
    site.inspect("touch /srv/broken; kill $pid");
    let restarts =
        || site.hosts.sh(0, "systemctl show -P NRestarts app").trim().parse::<u32>().unwrap();
    poll_until(|| (restarts() >= 2).then_some(())).expect("systemd restarts the service");
    expect_failure(&site.engine(&["drift", "-i", "hosts.yaml"]), "crash-looping -> started");
}

#[test]
#[ignore = "needs test hosts"]
fn an_undo_of_an_upgrade_shows_both_versions() {
    let site = Site::new();
    site.hosts.sh(0, r"for v in 1.1 1.2; do printf '#!/bin/sh\necho %s\n' $v >/srv/$v; done; install /srv/1.1 /usr/local/bin/app");
    let task =
        json!({"binary": {"name": "app", "src": "/srv/1.2", "remote_src": true, "version": "1.2"}});
    site.apply(&task).expect_exit(0);
    let undo = site.run(&["undo", "--yes"], &task).expect_exit(0).printed();
    assert!(undo.contains("version 1.2 -> 1.1"), "{undo}");
    assert_eq!(site.hosts.sh(0, "app"), "1.1\n");
}
