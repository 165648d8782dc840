//! System modules on real hosts, checked by their real effects: packet filters, mounted file
//! systems, logins, cron jobs, packages and reboots.

use std::net::{SocketAddr, TcpStream};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use tests::poll_until;
use tests::program::binary_path;
use tests::tasks::HostFixture;

/// Whether the host accepts connections to a port.
fn accepts(fixture: &HostFixture, port: u16) -> bool {
    let address: SocketAddr = format!("{}:{port}", fixture.hosts.address(0)).parse().unwrap();
    TcpStream::connect_timeout(&address, Duration::from_secs(1)).is_ok()
}

/// Starts a service that listens on `port`.
fn listen(fixture: &HostFixture, port: u16) {
    let unit = "[Socket]\\nListenStream=%s\\nAccept=yes\\n";
    fixture.sh(&format!("printf '{unit}' {port} >/etc/systemd/system/greet.socket"));
    fixture.sh("printf '[Service]\\nExecStart=/bin/echo hello\\nStandardOutput=socket\\n' >/etc/systemd/system/greet@.service");
    fixture.sh("systemctl daemon-reload; systemctl start greet.socket");
}

#[test]
#[ignore = "needs test hosts"]
fn packet_filters_filter() {
    let fixture = HostFixture::new(&["firewalld", "ufw"]);
    listen(&fixture, 8080);
    fixture.converge("- service: {name: firewalld, state: started, enabled: true}\n");
    assert!(!accepts(&fixture, 8080), "firewalld allows a port that should be blocked");
    fixture.converge(
        "- firewalld: {port: 8080/tcp, state: enabled, permanent: true, immediate: true}\n",
    );
    assert!(accepts(&fixture, 8080), "firewalld blocks an enabled port");
    fixture.converge(
        "- firewalld: {port: 8080/tcp, state: disabled, permanent: true, immediate: true}\n",
    );
    assert!(!accepts(&fixture, 8080));
    fixture.converge("- service: {name: firewalld, state: stopped, enabled: false}\n");
    assert!(accepts(&fixture, 8080), "nothing filters any more");

    fixture.converge(
        "- ufw: {rule: allow, port: '22', proto: tcp}\n- ufw: {state: enabled, policy: deny}\n",
    );
    assert!(!accepts(&fixture, 8080), "ufw allows a port that should be blocked");
    fixture.converge("- ufw: {rule: allow, port: '8080', proto: tcp}\n");
    assert!(accepts(&fixture, 8080), "ufw blocks an allowed port");
    fixture.converge("- ufw: {rule: allow, port: '8080', proto: tcp, delete: true}\n");
    assert!(!accepts(&fixture, 8080));
    fixture.converge("- ufw: {state: disabled}\n");
    assert!(accepts(&fixture, 8080));

    let reject =
        "iptables: {chain: INPUT, protocol: tcp, destination_port: '8080', jump: REJECT, state: ";
    fixture.converge(&format!("- {reject}present}}\n"));
    assert!(!accepts(&fixture, 8080), "iptables allows a port that should be blocked");
    fixture.converge(&format!("- {reject}absent}}\n"));
    assert!(accepts(&fixture, 8080));

    let rules = r#"
- copy:
    dest: /etc/nftables.conf
    content: |
      #!/usr/sbin/nft -f
      flush ruleset
      table inet filter {
        chain input {
          type filter hook input priority filter; policy drop;
          ct state established,related accept
          tcp dport { 22PORT } accept
        }
      }
    validate: nft -c -f %s
- systemd: {name: nftables, state: STATE, enabled: true}
"#;
    fixture.converge(&rules.replace("PORT", "").replace("STATE", "started"));
    assert!(!accepts(&fixture, 8080), "nftables allows a port that should be blocked");
    fixture
        .engine(&["apply", "--yes"], &rules.replace("PORT", ", 8080").replace("STATE", "reloaded"))
        .expect_exit(0);
    assert!(accepts(&fixture, 8080), "nftables blocks an added port");
}

#[test]
#[ignore = "needs test hosts"]
fn file_systems_are_made_and_mounted() {
    let fixture = HostFixture::new(&["xfsprogs", "e2fsprogs"]);
    let tasks = r#"
- command: truncate -s 400M /var/{{ item }}.img
  args: {creates: "/var/{{ item }}.img"}
  loop: [ext4, xfs]
- filesystem: {dev: "/var/{{ item }}.img", fstype: "{{ item }}"}
  loop: [ext4, xfs]
- mount: {path: "/mnt/{{ item }}", src: "/var/{{ item }}.img", fstype: "{{ item }}", opts: "loop,nofail,noatime", state: mounted}
  loop: [ext4, xfs]
- copy: {dest: "/mnt/{{ item }}/kept", content: "on {{ item }}\n"}
  loop: [ext4, xfs]
"#;
    fixture.converge(tasks);
    for kind in ["ext4", "xfs"] {
        assert_eq!(fixture.sh(&format!("findmnt -no FSTYPE /mnt/{kind}")), kind);
        assert!(fixture.sh(&format!("findmnt -no OPTIONS /mnt/{kind}")).contains("noatime"));
    }
    // After a reboot, the file systems must be mounted from fstab.
    let reboot = "- reboot: {reboot_timeout: 120}\n- command: cat /mnt/{{ item }}/kept\n  loop: [ext4, xfs]\n";
    let boot = fixture.sh("cat /proc/sys/kernel/random/boot_id");
    fixture.engine(&["apply", "--yes"], reboot).expect_exit(0);
    assert_ne!(fixture.sh("cat /proc/sys/kernel/random/boot_id"), boot, "the host did not reboot");
    assert_eq!(fixture.sh("cat /mnt/ext4/kept /mnt/xfs/kept"), "on ext4\non xfs");
    fixture.converge(
        "- mount: {path: /mnt/xfs, state: absent}\n- mount: {path: /mnt/ext4, state: unmounted}\n",
    );
    assert_eq!(fixture.sh("findmnt -no TARGET /mnt/xfs /mnt/ext4 || echo none"), "none");
    assert_eq!(fixture.sh("grep -c /mnt /etc/fstab"), "1");
    fixture.sh("truncate -s 600M /var/ext4.img; e2fsck -fy /var/ext4.img 2>&1");
    fixture.converge("- filesystem: {dev: /var/ext4.img, fstype: ext4, resizefs: true}\n");
    assert_eq!(
        fixture.sh("dumpe2fs -h /var/ext4.img 2>/dev/null | awk '/^Block count/ {c = $3} /^Block size/ {s = $3} END {print c * s}'"),
        "629145600"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn users_log_in_and_their_jobs_run() {
    let fixture = HostFixture::new(&["supervisor", "git"]);
    let started = Instant::now();
    let key = fixture.path().join("id");
    let made = Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-f"])
        .arg(&key)
        .status()
        .unwrap();
    assert!(made.success());
    let tasks = r#"
- group: {name: makers, gid: 4400}
- user:
    name: dora
    uid: 4401
    group: makers
    groups: [adm]
    shell: /bin/bash
    password: "{{ 'open sesame' | password_hash('sha512', 'salted') }}"
- authorized_key: {user: dora, key: "{{ lookup('file', 'id.pub') }}"}
- cron: {name: tell, user: dora, job: "id -un >/tmp/told"}
- copy: {dest: /etc/sudoers.d/dora, content: "dora ALL=(ALL) ALL\n", mode: "0440", validate: "visudo -cf %s"}
"#;
    fixture.converge(tasks);
    let login = |line: &str| {
        let mut ssh = Command::new("ssh");
        ssh.arg("-F")
            .arg(fixture.hosts.ssh_config())
            .args(["-o", "ControlPath=none", "-o", "IdentitiesOnly=yes", "-i"])
            .arg(&key);
        ssh.args(["-l", "dora", "node-0", line]).stdin(Stdio::null());
        let output = ssh.output().unwrap();
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    };
    assert_eq!(login("id -un; id -gn; id -Gn; echo $SHELL"), "dora\nmakers\nmakers adm\n/bin/bash");
    assert_eq!(login("echo 'open sesame' | sudo -S -p '' id -u"), "0");

    fixture.converge(
        r##"
- copy: {dest: "/usr/local/lib/tool-{{ item }}", content: "#!/bin/sh\necho {{ item }}\n", mode: "0755"}
  loop: [one, two]
- alternatives: {name: tool, link: /usr/local/bin/tool, path: /usr/local/lib/tool-one, priority: 10, state: present}
- alternatives: {name: tool, link: /usr/local/bin/tool, path: /usr/local/lib/tool-two, priority: 20, state: present}
"##,
    );
    assert_eq!(fixture.sh("tool"), "two");
    fixture.converge("- alternatives: {name: tool, path: /usr/local/lib/tool-one}\n");
    assert_eq!(fixture.sh("tool"), "one");

    fixture.converge(
        r#"
- copy: {dest: /etc/supervisor/conf.d/nap.conf, content: "[program:nap]\ncommand=/bin/sleep 1000\nautostart=false\n"}
- service: {name: supervisor, state: started}
"#,
    );
    fixture
        .engine(&["apply", "--yes"], "- supervisorctl: {name: nap, state: present}\n")
        .expect_exit(0);
    fixture.converge("- supervisorctl: {name: nap, state: started}\n");
    assert!(fixture.sh("supervisorctl status nap").contains("RUNNING"));
    fixture.converge("- supervisorctl: {name: nap, state: stopped}\n");
    assert!(fixture.sh("supervisorctl status nap || true").contains("STOPPED"));

    fixture.sh("git init -q --bare -b main /srv/git/app.git; git clone -q /srv/git/app.git /root/app 2>/dev/null; cd /root/app; \
         git config user.email a@example.com; git config user.name a; echo 1 >f; git add f; git commit -qm 1; git tag v1; \
         echo 2 >f; git commit -qam 2; git push -q origin HEAD:main v1; \
         systemd-run -q -u gitd git daemon --export-all --base-path=/srv/git");
    let clone = |version: &str| {
        format!("- git: {{repo: 'git://127.0.0.1/app.git', dest: /srv/app, version: {version}}}\n")
    };
    fixture.converge(&clone("v1"));
    assert_eq!(fixture.sh("cat /srv/app/f"), "1");
    fixture.converge(&clone("main"));
    assert_eq!(fixture.sh("cat /srv/app/f"), "2");

    // Cron starts jobs on the minute.
    while started.elapsed() < Duration::from_secs(75)
        && fixture.sh("cat /tmp/told 2>/dev/null || true").is_empty()
    {
        std::thread::sleep(Duration::from_secs(1));
    }
    assert_eq!(fixture.sh("cat /tmp/told"), "dora", "the job did not run");
    // A user with running processes cannot be removed.
    poll_until(|| fixture.sh("pgrep -u dora || true").is_empty().then_some(()));
    fixture.converge("- cron: {name: tell, user: dora, state: absent}\n- user: {name: dora, state: absent, remove: true}\n");
    assert_eq!(login("id -un"), "");
}

#[test]
#[ignore = "needs test hosts"]
fn packages_come_and_go() {
    let fixture = HostFixture::new(&["gpg", "gpg-agent"]);
    let script = include_str!("../../differential/modules/files/repository.sh");
    std::fs::write(fixture.hosts.root(0).join("root/repository.sh"), script).unwrap();
    fixture.sh("sh /root/repository.sh >/dev/null; rm /etc/apt/sources.list.d/*; cd /root/repo; \
         gpg -q --batch --passphrase '' --quick-gen-key tests@example.com ed25519 sign never 2>/dev/null; \
         gpg -q --batch --yes --clearsign -o InRelease Release; gpg --armor --export tests@example.com >/root/key.asc; apt-get -q update 2>&1");
    let refused = "- apt_repository: {repo: 'deb file:/root/repo ./', filename: tests, update_cache_retries: 0}\n";
    let run = fixture.engine(&["apply", "--yes"], refused).expect_exit(3);
    assert!(run.err.contains("Failed to update apt cache"), "{}", run.err);
    assert_eq!(fixture.sh("ls /etc/apt/sources.list.d"), "", "an unsigned repository stayed");
    fixture.sh("cd /root/repo; gpg -q --batch --yes --clearsign -o InRelease Release");
    let tasks = r#"
- slurp: {src: /root/key.asc}
  register: key
- deb822_repository: {name: tests, uris: "file:/root/repo", suites: ./, signed_by: "{{ key.content | b64decode }}"}
  register: source
- apt: {update_cache: true}
  when: source is changed
- apt: {name: one=1.0}
"#;
    fixture.converge(tasks);
    let version =
        || fixture.sh("dpkg-query -W -f '${Version} ${db:Status-Status}' one 2>/dev/null || true");
    assert_eq!(version(), "1.0 installed");
    fixture.converge("- apt: {name: one, state: present}\n");
    assert_eq!(version(), "1.0 installed");
    fixture.converge("- apt: {name: [one, two], state: latest}\n");
    assert_eq!(version(), "2.0 installed");
    fixture.engine(&["apply", "--yes"], "- apt: {name: one=1.0}\n").expect_exit(3);
    fixture.converge("- apt: {name: one=1.0, allow_downgrade: true}\n- dpkg_selections: {name: one, selection: hold}\n");
    assert_eq!(
        (version(), fixture.sh("apt-mark showhold")),
        ("1.0 installed".to_owned(), "one".to_owned())
    );
    let gone = "- dpkg_selections: {name: one, selection: install}\n- apt: {name: [one, two], state: absent}\n";
    // A current hold does not fail the plan. Removing a package changes its selection again.
    fixture.engine(&["plan"], gone).expect_exit(0);
    fixture.engine(&["apply", "--yes"], gone).expect_exit(0);
    assert_eq!(
        (version(), fixture.sh("ls /etc/one.conf")),
        ("1.0 config-files".to_owned(), "/etc/one.conf".to_owned())
    );
    fixture.converge("- apt: {name: one, state: absent, purge: true}\n");
    assert_eq!(fixture.sh("ls /etc/one.conf 2>/dev/null || echo gone"), "gone");
    fixture.converge("- apt: {name: 'one=?.*0'}\n");
    assert_eq!(version(), "2.0 installed");
    let older = fixture
        .engine(&["apply", "--yes"], "- apt: {deb: /root/repo/one_1.0_all.deb}\n")
        .expect_exit(3);
    assert!(older.err.contains("A later version is already installed"), "{}", older.err);
    fixture.converge("- apt: {deb: /root/repo/one_1.0_all.deb, allow_downgrade: true}\n");
    assert_eq!(version(), "1.0 installed");
    fixture.converge("- apt: {deb: /root/repo/three_1.0_all.deb}\n");
    assert_eq!(fixture.sh("cat /usr/share/three/version"), "1.0");
}

#[test]
#[ignore = "needs test hosts"]
fn a_masked_unit_is_disabled_and_mount_options_are_restored() {
    let fixture = HostFixture::new(&[]);
    let links = || fixture.sh("find /etc/systemd/system/*.wants -name cron.service");
    for before in ["true", "systemctl unmask cron; systemctl enable cron; systemctl mask cron"] {
        fixture.sh(before);
        assert_ne!(links(), "");
        fixture.converge("- systemd: {name: cron, enabled: false, masked: true}\n");
        assert_eq!(links(), "");
    }
    let mount = "- mount: {src: tmpfs, path: /srv/scratch, fstype: tmpfs, opts: 'noexec,size=8m', state: mounted}\n";
    fixture.converge(mount);
    fixture.sh("mount -o remount,exec,size=16m /srv/scratch");
    assert!(fixture.converge(mount).out.contains("without noexec,size=8m"));
    assert!(fixture.sh("findmnt -no OPTIONS /srv/scratch").contains("noexec"));
}

#[test]
#[ignore = "needs test hosts"]
fn detached_work_survives_a_lost_connection() {
    let fixture = HostFixture::new(&[]);
    let start = r#"
- shell: until [ -e /root/reconnected ]; do sleep 0.2; done; echo done >/root/late
  async: 300
  poll: 0
  register: job
- copy: {content: "{{ job.ansible_job_id }}", dest: "{{ playbook_dir }}/job"}
  delegate_to: localhost
"#;
    fixture.engine(&["apply", "--yes"], start).expect_exit(0);
    let config = fixture.hosts.ssh_config();
    // End the connection's processes on both sides.
    let _ = Command::new("ssh").arg("-F").arg(&config).args(["-O", "exit", "node-0"]).output();
    fixture.hosts.unplug(0).unwrap();
    std::thread::sleep(Duration::from_secs(1));
    fixture.hosts.plug(0).unwrap();
    assert_eq!(fixture.sh("ls /root/late 2>/dev/null || echo not yet"), "not yet");
    fixture.sh("touch /root/reconnected");
    let job = std::fs::read_to_string(fixture.path().join("job")).unwrap();
    let wait = format!(
        "- async_status: {{jid: '{job}'}}\n  register: job\n  until: job.finished\n  retries: 20\n  delay: 1\n- assert: {{that: job.rc == 0}}\n"
    );
    fixture.engine(&["apply", "--yes"], &wait).expect_exit(0);
    assert_eq!(fixture.sh("cat /root/late"), "done");
}

#[test]
#[ignore = "needs script, from util-linux"]
fn prompts_work_at_a_terminal() {
    let directory = tempfile::tempdir().unwrap();
    let site = "- hosts: localhost\n  connection: local\n  gather_facts: false\n  vars_prompt:\n    - {name: word, prompt: Which word, private: false}\n\
                \x20   - {name: secret, prompt: And the secret, private: true}\n  tasks:\n    - copy: {dest: \"{{ playbook_dir }}/said\", content: \"{{ word }} {{ secret }}\"}\n";
    std::fs::write(directory.path().join("site.yaml"), site).unwrap();
    let line = format!("{} apply --yes site.yaml", binary_path("engine").display());
    let mut script = Command::new("script");
    script
        .args(["-q", "-e", "-c", &line, "/dev/null"])
        .current_dir(directory.path())
        .env("HOME", directory.path())
        .env("NO_COLOR", "1");
    let screen = directory.path().join("screen");
    let shown = || std::fs::read_to_string(&screen).unwrap();
    script.stdin(Stdio::piped()).stdout(std::fs::File::create(&screen).unwrap());
    let mut child = script.spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    for (prompt, answer) in [("Which word", "plain\n"), ("And the secret", "hidden\n")] {
        poll_until(|| shown().contains(prompt).then_some(())).expect(prompt);
        std::io::Write::write_all(&mut stdin, answer.as_bytes()).unwrap();
    }
    let answers = poll_until(|| std::fs::read_to_string(directory.path().join("said")).ok());
    drop(stdin);
    child.wait().unwrap();
    let shown = shown();
    assert_eq!(answers.as_deref(), Some("plain hidden"), "{shown}");
    assert!(!shown.contains("hidden"), "a private answer is shown: {shown}");
}
