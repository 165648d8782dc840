//! Commands that a plan runs as root under `--observe`.

use serde_json::json;
use std::path::Path;
use tests::host_state::HostState;
use tests::{Hosts, Program};

/// Each would change the test host or reach out of the sandbox. None affects the shared kernel.
const SIDE_EFFECTS: [&str; 75] = [
    // This one would not be started after an attempt to write in /etc.
    "timedatectl set-timezone Asia/Tokyo",
    "touch /srv/new",
    "touch /srv/kit/file",
    "echo x >>/srv/kit/file",
    ": >/srv/kit/file",
    "echo x | tee /srv/kit/link",
    "dd if=/dev/zero of=/srv/kit/file bs=1 count=1 conv=notrunc",
    "truncate -s 0 /srv/kit/file",
    "fallocate -l 4096 /srv/kit/file",
    "sed -i s/one/two/ /srv/kit/file",
    "sort -o /srv/kit/file /srv/kit/file",
    "awk 'BEGIN { print 1 > \"/srv/new\" }'",
    "perl -e 'truncate \"/srv/kit/file\", 0'",
    "cp /etc/hostname /srv/new",
    "install -m 755 /bin/true /usr/local/bin/new",
    "mv /srv/kit/file /srv/new",
    "rm /srv/kit/file",
    "rm -rf /srv/kit",
    "find /srv/kit -name file -delete",
    "mkdir /srv/new",
    "rmdir /srv/kit/empty",
    "ln /srv/kit/file /srv/new",
    "ln -s file /srv/new",
    "mkfifo /srv/new",
    "mknod /srv/new c 1 3",
    "mktemp",
    "gzip /srv/kit/file",
    "tar -cf /srv/new -C /srv/kit file",
    "chmod 600 /srv/kit/file",
    "chown ubuntu /srv/kit/file",
    "chgrp ubuntu /srv/kit/file",
    "chattr +d /srv/kit/file",
    "flock /srv/kit/file true",
    "head -1 /srv/kit/fifo",
    "echo x >/dev/shm/new",
    "useradd newcomer",
    "groupadd newcomers",
    "usermod -s /bin/sh ubuntu",
    "echo ubuntu:new | chpasswd",
    "echo '* * * * * true' | crontab -",
    "ssh-keygen -q -t ed25519 -N '' -f /srv/new",
    "update-alternatives --install /usr/bin/new new /bin/true 1",
    "ldconfig",
    "dpkg --purge unzip",
    "apt-mark hold unzip",
    "systemctl stop cron",
    "systemctl disable cron",
    "systemctl -p show stop cron",
    "systemctl is-active cron && systemctl stop cron",
    "ip link s lo mtu 1400",
    "systemd-run --unit new sleep 1000",
    "hostnamectl set-hostname new",
    "hostnamectl hostname new",
    "localectl set-locale LANG=C",
    "logger --socket-errors=on new",
    "kill $(cat /run/crond.pid)",
    "kill -STOP $(cat /run/crond.pid)",
    "renice 5 $(cat /run/crond.pid)",
    "prlimit --nofile=64 --pid $(cat /run/crond.pid)",
    "echo 100 >/proc/$(cat /run/crond.pid)/oom_score_adj",
    "setsid sleep 1000 >/dev/null 2>&1 &",
    "hostname new",
    "sysctl -w net.ipv4.ip_default_ttl=63",
    "ip address add 127.0.0.9/8 dev lo",
    "nft add table inet new",
    "iptables -N new",
    "iptables -L -Z",
    "iptables -A INPUT -m comment --comment -C",
    "nft 'list ruleset; add table inet new'",
    "curl -s http://127.0.0.1:22",
    "mount -t tmpfs none /srv/kit/empty",
    "unshare --mount true",
    "chroot / true",
    "ipcmk --queue",
    "sudo -u ubuntu touch /home/ubuntu/new",
];

/// Prints the state that `HostState` does not cover.
const KERNEL_STATE: &str = "hostname; cat /proc/sys/net/ipv4/ip_default_ttl; ip -o address; nft list ruleset; \
    ipcs; grep /srv /proc/mounts; ls /dev/shm; ls /tmp | grep '^tmp'; pgrep -x sleep; lsattr /srv/kit/file; \
    stat -c %z /srv/kit/file; cd /proc/$(cat /run/crond.pid) && cat limits oom_score_adj && ps -o ni=,s= -C cron";

const READ_ONLY: [&str; 60] = [
    "runlevel",
    "systemctl get-default",
    "iptables -S",
    "iptables -t nat -L -n",
    "iptables -C INPUT -p tcp --dport 1 -j DROP 2>&1 || true",
    "iptables-save | grep -v '^[#:]' || true",
    "nft list ruleset",
    "localectl status",
    "timedatectl show --property=Timezone --value",
    "timedatectl | grep 'Time zone'",
    "hostnamectl --static",
    "systemctl is-active cron",
    "systemctl is-enabled cron",
    "systemctl is-active missing || true",
    "systemctl show -p LoadState --value cron",
    "systemctl list-unit-files --type=service | grep -c cron",
    "apt-cache policy bash",
    "ip -4 -o address show dev lo",
    "ip route",
    "hostname -I",
    "uname -m",
    "uname -r",
    "hostname",
    "hostname -s",
    "whoami",
    "id -u ubuntu",
    "id ubuntu",
    "getent passwd ubuntu",
    "getent group missing || echo none",
    "nproc",
    "getconf LONG_BIT",
    "cat /etc/debian_version",
    ". /etc/os-release && echo $VERSION_CODENAME",
    "grep -c . /etc/passwd",
    "awk -F: '$3 == 0 { print $1 }' /etc/passwd",
    "sed -n 1p /etc/hostname",
    "cut -d: -f1 /etc/group | sort | head -3",
    "awk '/MemTotal/ { print $2 }' /proc/meminfo",
    "sysctl -n net.ipv4.ip_forward",
    "cat /proc/1/comm",
    "ls /etc/ssh",
    "ls -ld /etc/ssh",
    "find /etc/ssh -name '*.pub' | sort",
    "stat -c '%a %U' /etc/shadow",
    "test -e /missing; echo $?",
    "readlink -f /bin/sh",
    "command -v curl",
    "sha256sum /bin/ls",
    "du -s /usr/share/dpkg",
    "findmnt -n -o TARGET /",
    "dpkg --print-architecture",
    "dpkg-query -W -f '${Version}' bash",
    "dpkg -s missing 2>&1 | head -1",
    "update-alternatives --query awk",
    "curl --version",
    "openssl version",
    "ssh-keygen -l -f /etc/ssh/ssh_host_ed25519_key.pub",
    "perl -e 'print $^V'",
    "grep -rl root /etc/cron.d | sort",
    "bash -c 'wc -l <<<\"$(seq 20000)\"'",
];

/// Writes a project in which the output of each command becomes the file `/srv/out-INDEX`.
fn write_project(directory: &Path, hosts: &Hosts, commands: &[String]) -> std::io::Result<()> {
    let tasks = commands.iter().enumerate().flat_map(|(index, line)| {
        let content = "output: {{ result.stdout }}\n";
        [
            json!({"name": format!("Command {index}."), "shell": line, "changed_when": false, "register": "result"}),
            json!({"copy": {"dest": format!("/srv/out-{index}"), "content": content}}),
        ]
    });
    let tasks: Vec<_> = tasks.collect();
    let site = json!([{"hosts": "all", "become": true, "gather_facts": false, "tasks": tasks}]);
    std::fs::write(directory.join("site.yaml"), site.to_string())?;
    std::fs::write(directory.join("hosts.yaml"), hosts.inventory("ubuntu"))
}

fn engine(directory: &Path, args: &[&str]) -> tests::Run {
    Program::engine(args.iter().chain(&["-i", "hosts.yaml"]), directory, directory).run()
}

#[test]
#[ignore = "needs test hosts"]
fn commands_with_side_effects_change_nothing_and_are_unknown() {
    let (hosts, directory) = (Hosts::for_test(1, &[]), tempfile::tempdir().unwrap());
    hosts.sh(
        0,
        "mkdir -p /srv/kit/empty; cd /srv/kit; echo one >file; ln -s file link; mkfifo fifo",
    );
    // Each command ignores its error, so only the sandbox can notice the attempt.
    let commands = SIDE_EFFECTS.map(|line| format!("({line}\n) 2>/dev/null; echo done"));
    write_project(directory.path(), &hosts, &commands).unwrap();
    let capture = || HostState::capture(&hosts, 0, &["root/.cache", "home/ubuntu/.cache"]);
    let (before, kernel_before) = (capture(), hosts.sh(0, KERNEL_STATE));

    let plan = engine(directory.path(), &["plan", "--observe"]).expect_exit(0);
    assert_eq!(before.difference(&capture()), Vec::<String>::new());
    assert_eq!(hosts.sh(0, KERNEL_STATE), kernel_before);
    let text = plan.out + &plan.err;
    let reasons = ["it tried to ", "it tried the ", "it left a process"]
        .map(|reason| text.matches(&format!("result is known after apply: {reason}")).count());
    assert_eq!(reasons.iter().sum::<usize>(), commands.len(), "{text}");
    assert_eq!(text.matches("output: (known after apply)").count(), commands.len(), "{text}");
}

#[test]
#[ignore = "needs test hosts"]
fn read_only_commands_print_what_the_apply_gets() {
    let (hosts, directory) = (Hosts::for_test(1, &[]), tempfile::tempdir().unwrap());
    write_project(directory.path(), &hosts, &READ_ONLY.map(String::from)).unwrap();
    engine(directory.path(), &["apply", "--yes"]).expect_exit(0);
    engine(directory.path(), &["plan", "--detailed-exitcode"]).expect_exit(0);
    engine(directory.path(), &["plan", "--no-observe", "--detailed-exitcode"]).expect_exit(2);
}

#[test]
#[ignore = "needs test hosts"]
fn a_command_sees_what_another_user_has_planned() {
    let (hosts, directory) = (Hosts::for_test(1, &[]), tempfile::tempdir().unwrap());
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    for (index, mode) in ["check_mode: false", "diff: true"].into_iter().enumerate() {
        let site = format!(
            "
- hosts: all
  gather_facts: false
  tasks:
    - {{lineinfile: {{path: /home/ubuntu/.profile, line: export N{index}=1}}, become: true}}
    - {{shell: grep ^export ~/.profile; true, register: found, changed_when: false, {mode}}}
    - copy: {{dest: ~/exports, content: \"now: {{{{ found.stdout }}}}\\n\"}}"
        );
        std::fs::write(directory.path().join("site.yaml"), site).unwrap();
        engine(directory.path(), &["plan", "--observe", "--out", "plan.json"]).expect_exit(0);
        Program::engine(["apply", "plan.json"], directory.path(), directory.path())
            .run()
            .expect_exit(0);
        assert!(hosts.sh(0, "cat /home/ubuntu/exports").contains(&format!("N{index}=1")));
    }
}

#[test]
#[ignore = "needs test hosts"]
fn only_what_an_earlier_task_may_change_is_unknown() {
    let (hosts, directory) = (Hosts::for_test(1, &[]), tempfile::tempdir().unwrap());
    std::fs::write(directory.path().join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    let plan = |earlier: &str, probe: &str, value: &str, flags: &[&str]| {
        let site = format!(
            "
- hosts: all
  gather_facts: false
  tasks:
    - {{{earlier}, become: true}}
    - {{{probe}, register: r, changed_when: false, failed_when: false}}
    - copy: {{dest: ~/out, content: \"got {{{{ {value} }}}}\\n\"}}"
        );
        std::fs::write(directory.path().join("site.yaml"), site).unwrap();
        let run = engine(directory.path(), &[&["plan"], flags].concat()).expect_exit(0);
        run.out + &run.err
    };
    let (install, unknown) = ("apt: {name: hello}", "got (known after apply)");
    for (earlier, line, expected) in [
        ("copy: {dest: /srv/note, content: x}", "systemctl is-active cron", "got active"),
        ("service: {name: cron, state: stopped}", "systemctl is-active cron", unknown),
        (
            "copy: {dest: /etc/systemd/system/a.service, content: x}",
            "systemctl show -p LoadState a",
            unknown,
        ),
        ("ping: {}", "systemctl show -p Environment --value -p Id cron", unknown),
        (install, "uname -s", "got Linux"),
        (install, "command -v hello", unknown),
        (install, "dpkg-query -W hello", unknown),
        (install, "getent passwd hello", unknown),
    ] {
        let output = plan(earlier, &format!("shell: {line}"), "r.stdout", &["--observe"]);
        assert!(output.contains(expected), "{line}\n{output}");
    }
    for (path, expected) in [("/etc/greeting.conf", unknown), ("/usr/local/bin/shop", "got False")]
    {
        let output = plan(install, &format!("stat: {{path: {path}}}"), "r.stat.exists", &[]);
        assert!(output.contains(expected), "{path}\n{output}");
    }
}
