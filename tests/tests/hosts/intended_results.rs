//! Tasks for which Ansible succeeds and leaves the host wrong. Each does what it means, or fails
//! before its first change.

use tests::Program;
use tests::tasks::HostFixture;

#[track_caller]
fn expect_refusal(host: &HostFixture, tasks: &str, message: &str) {
    let run = host.engine(&["apply", "--yes"], tasks);
    assert!(run.code != 0 && run.err.contains(message), "{}{}", run.out, run.err);
}

#[track_caller]
fn expect_warning(host: &HostFixture, tasks: &str, message: &str) {
    let run = host.engine(&["plan", "--detailed-exitcode"], tasks).expect_exit(0);
    assert!(format!("{}{}", run.out, run.err).contains(message), "{}{}", run.out, run.err);
}

#[test]
#[ignore = "needs test hosts"]
fn a_download_follows_its_url() {
    let host = HostFixture::new(&["python3"]);
    host.sh("mkdir /srv/www; cd /srv/www; for v in 1 2; do echo release $v >$v; done; touch -d '-9 days' *
        systemd-run -q python3 -m http.server -b 127.0.0.1 -d /srv/www 8000
        install 1 /srv/program; echo edited >/srv/settings
        until bash -c ': </dev/tcp/127.0.0.1/8000' 2>/dev/null; do sleep 0.1; done");
    let download = |version: u8, name: &str| {
        format!("- get_url: {{url: 'http://127.0.0.1:8000/{version}', dest: /srv/{name}}}\n")
    };
    host.converge(&download(2, "program"));
    assert_eq!(host.sh("cat /srv/program"), "release 2");
    Program::engine(["undo", "--yes", "-i", "hosts.yaml"], host.path(), host.path())
        .run()
        .expect_exit(0);
    assert_eq!(host.sh("cat /srv/program"), "release 1");
    host.converge(&download(2, "program"));
    assert_eq!(host.sh("cat /srv/program"), "release 2");

    expect_warning(&host, &download(1, "settings"), "may have been edited");
    for version in [1, 2] {
        let edit = "- lineinfile: {path: /srv/text, line: mine}\n";
        let uri = format!(
            "- uri: {{url: 'http://127.0.0.1:8000/{version}', dest: /srv/page, status_code: [200, 304]}}"
        );
        host.engine(&["apply", "--yes"], &uri).expect_exit(0);
        host.converge(&(download(version, "text") + edit));
        assert_eq!(
            host.sh("cat /srv/text /srv/page"),
            format!("release {version}\nmine\nrelease {version}")
        );
    }
}

#[test]
#[ignore = "needs test hosts"]
fn an_archive_gives_nothing_to_its_packer() {
    let host = HostFixture::new(&[]);
    host.sh("cd /srv; mkdir -p tree/bin tree/new fresh/bin old asked named/bin; echo 1 >tree/bin/tool; chmod 4755 tree/bin/tool
        pack() { tar -cf $1 --owner=$2 --group=$2 --mtime=$3 -C tree bin new; }
        pack 1.tar builder:4321 2020-01-01; pack 2.tar builder:4321 2021-01-01; pack named.tar daemon:4321 2020-01-01
        tar -xf 1.tar -C old");
    let unpack = |archive: &str, dest: &str, options: &str| {
        host.converge(&format!(
            "- unarchive: {{src: /srv/{archive}.tar, remote_src: true, dest: /srv/{dest}, extra_opts: [{options}]}}"
        ));
        host.sh(&format!("cd /srv/{dest}; echo $(stat -c '%u:%g/%a' bin bin/tool new)"))
    };
    let as_by_tar = "4321:4321/755 4321:4321/4755 4321:4321/755";
    assert_eq!(unpack("1", "fresh", ""), "0:0/755 0:0/755 0:0/755");
    assert_eq!(unpack("1", "asked", "--same-owner"), as_by_tar);
    assert_eq!(unpack("named", "named", ""), "0:0/755 1:1/4755 1:1/755");
    assert_eq!(unpack("1", "old", ""), as_by_tar);
    assert_eq!(unpack("2", "old", ""), "4321:4321/755 0:0/755 4321:4321/755");
}

#[test]
#[ignore = "needs test hosts"]
fn apt_can_read_its_sources_and_removes_what_is_absent() {
    let host = HostFixture::new(&[]);
    let line = "deb [signed-by=/old.gpg] http://127.0.0.1/apt stable main";
    host.sh(&format!("cd /etc/apt/sources.list.d; rm -f *; echo '{line}' >old.list"));
    let source = "- deb822_repository: {name: new, uris: 'http://127.0.0.1/apt/', suites: stable, components: main, signed_by: /new.gpg}\n";
    let one_line = |repo: &str, state: &str| {
        format!("- apt_repository: {{repo: '{repo}', state: {state}, update_cache: false}}\n")
    };
    expect_refusal(&host, source, "Conflicting values");
    expect_refusal(&host, &one_line(&line.replace("old", "new"), "present"), "Conflicting values");
    expect_refusal(
        &host,
        "- deb822_repository: {name: new, uris: 'http://127.0.0.1/b', suites: stable}",
        "Malformed",
    );
    assert_eq!(host.sh("ls /etc/apt/sources.list.d"), "old.list");
    let removal = one_line("deb http://127.0.0.1/apt stable main", "absent");
    host.converge(&format!("{removal}{source}"));
    assert_eq!(host.sh("cd /etc/apt/sources.list.d; ls; rm *"), "new.sources");
    // The removal of a source's old form does not fight the task that adds its new one.
    host.converge(&(removal + &one_line(line, "present")));
    assert_eq!(host.sh("cat /etc/apt/sources.list.d/*"), line);

    host.sh(r"cd /srv; mkdir -p p/DEBIAN; printf 'Package: broken\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: x\n' >p/DEBIAN/control
        printf '#!/bin/sh\nexit 1\n' >p/DEBIAN/postinst; chmod 755 p/DEBIAN/postinst; dpkg-deb -b p; ! dpkg -i p.deb");
    host.converge("- apt: {name: broken, state: absent}");
    assert_eq!(host.sh("dpkg --audit"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn a_new_fault_fails_and_an_old_one_warns() {
    let host = HostFixture::new(&["cron", "iptables"]);
    let job =
        |file: &str| format!("- cron: {{name: a, job: 'true', user: root, cron_file: {file}}}");
    let installed = r"printf '#Ansible: a\n* * * * * root true\n'";
    expect_refusal(&host, &job("a.b"), "ignores a file with this name");
    host.sh(&format!("test ! -e /etc/cron.d/a.b && {installed} >/etc/cron.d/a.b"));
    expect_warning(&host, &job("a.b"), "ignores a file with this name");
    host.sh("echo '61 * * * * root x' >/etc/cron.d/bad");
    expect_refusal(&host, &job("bad"), "cannot read its line 1");
    host.sh(&format!("{installed} >>/etc/cron.d/bad"));
    expect_warning(&host, &job("bad"), "cannot read its line 1");

    let rule = |more: &str| format!("- iptables: {{chain: FORWARD, protocol: tcp, {more}}}");
    expect_warning(&host, &rule("destination_port: 80, policy: ACCEPT"), "ignores the rule");
    host.sh("iptables -P FORWARD DROP; iptables -A FORWARD -j RETURN");
    expect_refusal(&host, &rule("destination_port: 80, policy: ACCEPT"), "ignores the rule");
    expect_refusal(&host, &rule("destination_port: 80, flush: true"), "ignores the rule");
    expect_refusal(&host, &rule("destination_ports: [], jump: ACCEPT"), "matches every packet");
    assert_eq!(host.sh("iptables -S FORWARD"), "-P FORWARD DROP\n-A FORWARD -j RETURN");

    let copy = |name: &str, mode: &str| {
        format!("- copy: {{dest: /srv/{name}, content: x, mode: {mode}}}\n")
    };
    host.sh("printf x >/srv/old; chmod 1224 /srv/old; useradd -m -p secret ann");
    expect_warning(&host, &copy("old", "660"), "keeps the mode 1224");
    expect_refusal(&host, &copy("unclear", "400"), "may mean 0400 or 0620");
    host.converge(&(copy("new", "660") + &copy("octal", "0764")));
    assert_eq!(
        host.sh("cd /srv; echo $(stat -c %a new octal old; ls)"),
        "660 764 1224 new octal old"
    );
    expect_warning(&host, "- user: {name: ann, password: secret}", "not to have been hashed");
    expect_refusal(&host, "- user: {name: ann, password: other}", "not a hash");
}

#[test]
#[ignore = "needs test hosts"]
fn a_cron_job_that_has_moved_up_to_a_comment_is_kept() {
    let host = HostFixture::new(&["cron"]);
    let job = |more: &str| format!("- cron: {{name: a, {more}}}");
    let (daily, other) = (job("special_time: daily, job: backup"), "1 2 * * * bill");
    host.sh(&format!(r"printf '#Ansible: a\n@hourly former\n{other}\n' | crontab -"));
    let expected = format!("#Ansible: a\n@daily backup\n{other}");
    for edit in ["", "/backup/d", "s/backup/edited/", "s/@daily backup/@hourly former/"] {
        host.sh(&format!("crontab -l | sed '{edit}' | crontab -"));
        host.converge(&daily);
        assert_eq!(host.sh("crontab -l"), expected, "{edit}");
    }
    host.sh("crontab -l | sed /backup/d | crontab -");
    host.converge(&job("state: absent"));
    assert_eq!(host.sh("crontab -l"), other);
}

#[test]
#[ignore = "needs test hosts"]
fn the_second_entry_of_a_mount_point_is_mounted() {
    let host = HostFixture::new(&[]);
    let other = "/dev/missing /mnt/x ext4 noauto 0 0";
    host.sh(&format!(r"printf '{other}\ntmpfs /mnt/x tmpfs size=1m 0 0\n' >/etc/fstab"));
    host.converge(
        "- mount: {path: /mnt/x, src: tmpfs, fstype: tmpfs, opts: size=2m, state: mounted}",
    );
    assert_eq!(host.sh("cat /etc/fstab"), format!("{other}\ntmpfs /mnt/x tmpfs size=2m 0 0"));
    assert_eq!(host.sh("findmnt -no SIZE /mnt/x"), "2M");
}

#[test]
#[ignore = "needs test hosts"]
fn a_haproxy_server_that_is_down_is_drained_and_enabled() {
    let host = HostFixture::new(&["haproxy", "socat"]);
    host.sh(r"printf 'backend www\n  server web1 127.0.0.1:9 weight 10 check inter 100\n' >>/etc/haproxy/haproxy.cfg; systemctl restart haproxy");
    let state = || {
        host.sh("echo show servers state | socat - /run/haproxy/admin.sock | awk '/web1/ {print $6, $7, $8}'")
    };
    tests::poll_until(|| (state() == "0 0 10").then_some(())).expect("the server is down");
    let task =
        |more: &str| format!("- haproxy: {{host: web1, socket: /run/haproxy/admin.sock, {more}}}");
    host.converge(&task("state: drain"));
    assert_eq!(state(), "0 8 10");
    host.converge(&task("state: enabled, weight: 200%"));
    assert_eq!(state(), "0 0 20");
    expect_refusal(
        &host,
        &task("state: enabled, wait: true, wait_retries: 1, wait_interval: 1"),
        "is not up",
    );
}
