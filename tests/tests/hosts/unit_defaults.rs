//! `systemd_unit` derives its defaults from the unit, and `mount` hides no data.

use tests::tasks::HostFixture;

const APPLY: [&str; 2] = ["apply", "--yes"];

#[track_caller]
fn expect_refusal(fixture: &HostFixture, command: &[&str], tasks: &str, message: &str) {
    let output = fixture.engine(command, tasks).expect_exit(3).printed();
    assert!(output.contains(message), "expected `{message}`:\n{output}");
}

#[track_caller]
fn expect_drift(fixture: &HostFixture) {
    tests::Program::engine(["drift", "-i", "hosts.yaml"], fixture.path(), fixture.path())
        .run()
        .expect_exit(2);
}

fn main_process(fixture: &HostFixture) -> String {
    fixture.sh("systemctl show -P MainPID app")
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_starts_at_boot_and_a_job_is_left_to_its_timer() {
    let fixture = HostFixture::new(&[]);
    let tasks = "
- systemd_unit: {name: app, argv: [/bin/sh, -c, 'printf %s \"$0\" >/srv/word; exec sleep infinity', 'k9%h ${HOME} \"\\;']}
- systemd_unit: {name: purge, service: {Type: oneshot, ExecStart: /usr/bin/touch /srv/purged}}
- systemd_unit: {name: purge.timer, timer: {OnCalendar: '*-02-29 04:00'}}
";
    fixture.converge(tasks);
    assert_eq!(fixture.sh("ls /srv; cat /srv/word"), "word\nk9%h ${HOME} \"\\;");
    let at_boot = "systemctl list-dependencies --plain default.target | grep -oE '(app|purge)\\.[a-z]+' | sort";
    assert_eq!(fixture.sh(at_boot), "app.service\npurge.timer");

    // A host that an earlier release has set up lacks only the link.
    let before = main_process(&fixture);
    fixture.sh("rm /etc/systemd/system/multi-user.target.wants/app.service");
    expect_drift(&fixture);
    fixture.converge(tasks);
    assert_eq!(main_process(&fixture), before);

    fixture.converge(&tasks.replace("name: app,", "name: app, state: stopped,"));
    assert_eq!(fixture.sh(at_boot), "purge.timer");
    fixture.converge(tasks);

    fixture.engine(&["destroy", "--yes"], tasks).expect_exit(0);
    assert_eq!(fixture.sh("find /etc/systemd/system -name 'app.*' -o -name 'purge.*'"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn a_service_restarts_for_what_tasks_change_and_not_for_what_it_writes() {
    let fixture = HostFixture::new(&[]);
    let files = |environment: u32, settings: u32| {
        format!(
            "- copy: {{dest: /etc/app.env, content: 'A={environment}'}}\n\
             - lineinfile: {{path: /srv/app.conf, regexp: '^b=', line: b={settings}, create: true}}\n"
        )
    };
    let unit = |extra: &str| {
        format!(
            "- systemd_unit: {{name: app, argv: [env, tail, -f, /srv/app.conf], service: {{EnvironmentFile: /etc/app.env, {extra}}}}}\n"
        )
    };
    let restarts = |tasks: String| {
        let before = main_process(&fixture);
        fixture.converge(&tasks);
        main_process(&fixture) != before
    };
    fixture.converge(&(files(1, 1) + &unit("")));
    assert!(restarts(files(2, 1) + &unit("")));
    assert!(restarts(files(2, 2) + &unit("")));
    fixture.sh("echo own=1 >>/srv/app.conf");
    assert!(!restarts(files(2, 2) + &unit("")));

    // The apply that changed the file did not reach the unit.
    fixture.engine(&APPLY, &(files(2, 3) + "- fail:\n" + &unit(""))).expect_exit(3);
    assert!(restarts(files(2, 3) + &unit("")));

    // Without its note, as after an upgrade of engine, an earlier change restarts nothing.
    fixture.sh("touch /etc/app.env; rm /var/lib/engine/notes.json");
    assert!(!restarts(files(2, 3) + &unit("")));

    let reloadable = unit("ExecReload: /bin/true");
    fixture.converge(&(files(2, 3) + &reloadable));
    assert!(!restarts(files(2, 4) + &reloadable));
}

#[test]
#[ignore = "needs test hosts"]
fn a_secret_variable_is_private_and_moving_it_restarts_nothing() {
    let fixture = HostFixture::new(&[]);
    let task = |value: &str| {
        format!(
            "- systemd_unit: {{name: app, argv: [sleep, infinity], service: {{Environment: {{TOKEN: '{value}'}}}}}}\n"
        )
    };
    let secret = |value: &str| task(value) + "  no_log: true\n";
    fixture.converge(&task("heron-1"));
    let before = main_process(&fixture);
    fixture.converge(&secret("heron-1"));
    assert_eq!(main_process(&fixture), before);

    let value = "heron \"2\" $a `b` \\n 5%h";
    fixture.converge(&secret(value));
    let variable = "tr '\\0' '\\n' </proc/$(systemctl show -P MainPID app)/environ | grep ^TOKEN";
    assert_eq!(fixture.sh(variable), format!("TOKEN={value}"));
    let public = "runuser -u nobody -- sh -c 'systemctl show app; cat /etc/systemd/system/app.*' 2>&1 | grep -c heron; true";
    assert_eq!(fixture.sh(public), "0");
}

#[test]
#[ignore = "needs test hosts"]
fn readiness_belongs_to_the_unit() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("install -d -o daemon /srv/app");
    let unit = |check: &str| {
        format!(
            "- systemd_unit:\n    name: app\n    ready_timeout: 3\n    ready_command: '{check}'\n    \
             argv: [sh, -c, 'test -e broken || touch ready; exec sleep infinity']\n    \
             service: {{User: daemon, WorkingDirectory: /srv/app, ExecStopPost: rm -f ready}}\n"
        )
    };
    let tasks = unit("test -O ready");
    fixture.converge(&tasks);

    fixture.engine(&["plan"], &unit("touch planned")).expect_exit(0);
    fixture.sh("test ! -e /srv/app/planned; rm /srv/app/ready");
    let before = main_process(&fixture);
    expect_drift(&fixture);
    fixture.converge(&tasks);
    assert_ne!(main_process(&fixture), before);

    fixture.sh("touch /srv/app/broken");
    let restart = tasks.clone() + "- service: {name: app, state: restarted}\n";
    expect_refusal(&fixture, &APPLY, &restart, "is not ready after");
    expect_drift(&fixture);

    // It has not passed since that start, so it may still be starting.
    let before = main_process(&fixture);
    expect_refusal(&fixture, &APPLY, &tasks, "is not ready after");
    assert_eq!(main_process(&fixture), before);
}

#[test]
#[ignore = "needs test hosts"]
fn an_empty_disk_hides_only_what_this_apply_has_made() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("mkdir -p /srv/old /srv/new /var/disk/lost+found; echo 1 >/srv/old/block");
    let mount = |name: &str, extra: &str| {
        format!(
            "- mount: {{path: /srv/{name}, src: /var/disk, fstype: none, opts: bind, state: mounted, {extra}}}\n"
        )
    };
    for command in [&["plan"][..], &APPLY] {
        expect_refusal(&fixture, command, &mount("old", ""), "cp -a /srv/old/. /var/disk");
    }
    fixture.sh("test -e /srv/old/block && ! grep /srv/old /etc/fstab");

    let install = "- copy: {dest: /srv/new/skeleton, content: x}\n";
    fixture.engine(&APPLY, &format!("{install}- fail:\n")).expect_exit(3);
    fixture.converge(&(mount("new", "") + &mount("old", "hide_files: true")));
    assert_eq!(fixture.sh("ls /srv/old"), "lost+found");
}

#[test]
#[ignore = "needs test hosts"]
fn no_mount_hides_a_genesis_or_the_directory_of_a_running_service() {
    let fixture = HostFixture::new(&[]);
    fixture.sh("mkdir -p /srv/chain /srv/app /var/disk; touch /srv/app/state");
    fixture.converge(
        "- genesis: {path: /srv/chain/genesis.json, parts: [{validators: [a]}]}\n\
         - systemd_unit: {name: app, argv: [sh, -c, sleep infinity, --home=/srv/app]}\n",
    );
    let tmpfs = |name: &str| {
        format!(
            "- mount: {{path: /srv/{name}, src: tmpfs, fstype: tmpfs, state: mounted, hide_files: true}}\n"
        )
    };
    expect_refusal(&fixture, &APPLY, &tmpfs("chain"), "would hide the genesis");
    expect_refusal(&fixture, &APPLY, &tmpfs("app"), "from the running app.service");

    fixture.converge(&("- service: {name: app, state: stopped}\n".to_owned() + &tmpfs("app")));
    fixture.sh("cp -a /srv/chain/. /var/disk");
    fixture.converge(
        "- mount: {path: /srv/chain, src: /var/disk, fstype: none, opts: bind, state: mounted}\n",
    );
}

#[test]
#[ignore = "needs test hosts"]
fn the_user_of_a_node_edits_its_own_settings() {
    let fixture = HostFixture::new(&[]);
    fixture.sh(
        "useradd -m node; runuser -u node -- sh -c 'umask 077; echo port = 1 >/home/node/c.toml'",
    );
    let tasks =
        "- {config_keys: {path: ~/c.toml, set: {port: 2}}, become: true, become_user: node}\n";
    fixture.converge(tasks);
    assert_eq!(
        fixture.sh("cd /home/node; stat -c '%U %a' c.toml; cat c.toml"),
        "node 600\nport = 2"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn drift_checks_a_unit_with_a_secret_and_notices_a_wiped_host() {
    let host = HostFixture::new(&[]);
    let task = r#"
    - systemd_unit: {name: shop, argv: [/bin/sleep, infinity], service: {Environment: {TOKEN: "{{ token }}"}}}
      vars: {token: c4nary-c4nary}
"#;
    host.engine(&["apply", "--yes", "--sensitive", "token"], task).expect_exit(0);
    let drift = |more: &[&str]| {
        let args = ["drift", "-i", "hosts.yaml"].into_iter().chain(more.iter().copied());
        tests::Program::engine(args, host.path(), host.path()).run()
    };
    assert!(drift(&[]).expect_exit(0).out.contains("Drift: none"));
    assert_eq!(host.sh("grep -rl c4nary /var/lib/engine; true"), "");
    host.sh("systemctl stop shop");
    assert!(drift(&[]).expect_exit(2).out.contains("shop.service"));

    host.sh("rm -r /var/lib/engine");
    assert!(drift(&[]).expect_exit(2).out.contains("has no record of an apply"));
    drift(&["--ignore", "host node-*"]).expect_exit(0);
}
