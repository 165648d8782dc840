//! Interrupts an apply of thirty varied tasks at forty points, with every kind of interruption. The
//! next apply must leave the host in the same state as an undisturbed apply, with no leftovers.
//!
//! By default, the test uses a fixed sample of the points. `ENGINE_MOMENTS` takes `all`, as in
//! `tests/run --all`, or a comma-separated list such as `7,12`.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tests::host_state::HostState;
use tests::program::engine_command;
use tests::{Hosts, Program, Run};

const FAULT_POINTS: usize = 40;
/// Spread over the run, with each of the `FAULTS`.
const DEFAULT_SAMPLE: [usize; 8] = [2, 7, 12, 17, 22, 27, 32, 37];

/// How many hosts are tested in parallel. They spend most of their time waiting.
const HOST_COUNT: usize = 4;

const SITE: &str = r##"
- hosts: all
  vars: {users: [anna, ben], listen: 8080}
  tasks:
    - group: {name: app, gid: 4000}
    - user: {name: "{{ item.0 }}", uid: "{{ item.1 }}", group: app, shell: /bin/sh, create_home: false}
      loop: "{{ users | zip([4001, 4002]) }}"
    - file: {path: "/srv/app/{{ item }}", state: directory, owner: anna, group: app, mode: "0750"}
      loop: [bin, data, etc]
    - copy: {dest: /srv/app/bin/app, mode: "0755", content: "#!/bin/sh\nexec sleep infinity\n"}
      notify: Restart
    - copy: {dest: /etc/systemd/system/app.service, content: "[Service]\nExecStart=/srv/app/bin/app\n[Install]\nWantedBy=multi-user.target\n"}
      notify: Restart
    - template: {src: main.j2, dest: /srv/app/etc/main, mode: "0640"}
      notify: Restart
    - systemd: {name: app, state: started, enabled: true, daemon_reload: true}
    - apt: {deb: /var/cache/demo-one.deb}
      notify: Packages
    - lineinfile: {path: /srv/app/etc/lines, line: "{{ item }}=on", regexp: "^{{ item }}=", create: true, mode: "0644"}
      loop: [a, b, c]
      notify: Restart
    - shell: echo made >/srv/app/data/made
      args: {creates: /srv/app/data/made}
    - copy: {src: large, dest: /srv/app/data/large, mode: "0600"}
      notify: Sum
    - copy: {src: tree/, dest: /srv/app/tree/}
    - lineinfile: {path: /srv/app/data/large, line: end}
      notify: Sum
    - apt: {deb: /var/cache/demo-two.deb, policy_rc_d: 101}
      notify: Packages
    - lineinfile: {path: /etc/demo-one.conf, line: "listen={{ listen }}"}
    - cron: {name: job, minute: "5", user: root, job: /bin/true, cron_file: app-job}
    - blockinfile: {path: /srv/app/etc/hosts, create: true, block: "192.0.2.1 one\n192.0.2.2 two"}
    - unarchive: {src: tree.tgz, dest: /srv/app/data}
    - file: {src: /srv/app/data/large, dest: /srv/app/current, state: link}
    - copy: {dest: /etc/sudoers.d/app, content: "anna ALL=(ALL) NOPASSWD: /bin/true\n", mode: "0440", validate: visudo -cf %s}
    - command: cat /srv/app/data/made
      register: made
      changed_when: false
    - copy: {dest: /srv/app/etc/final, content: "{{ made.stdout }} on {{ inventory_hostname }}\n"}
      notify: Restart
    - replace: {path: /srv/app/etc/hosts, regexp: two, replace: three}
    - block:
        - command: "false"
      rescue:
        - copy: {dest: /srv/app/rescued, content: "rescued\n"}
    - file: {path: /srv/app/etc/touched, state: touch, mode: "0644", access_time: preserve, modification_time: preserve}
    - hostname: {name: "{{ inventory_hostname }}"}
    - authorized_key: {user: root, key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEoOqXRVmJHNC1fJ2hPxtMRYShmIIEBw+seFmfnlu5pS anna@example}
    - apt: {name: demo-two, state: absent, purge: true}
      notify: Packages
    - ini_file: {path: /srv/app/etc/ini, section: one, option: two, value: three, mode: "0644"}
    - file: {path: /srv/app/data/made, state: absent}
  handlers:
    - name: Restart
      systemd: {name: app, state: restarted, daemon_reload: true}
    - name: Sum
      shell: sha256sum </srv/app/data/large >/srv/app/data/large.sum
    - name: Packages
      shell: dpkg-query -W 'demo-*' >/srv/app/data/packages
"##;

/// Builds two packages with slow install scripts.
const PACKAGES: &str = r#"cd "$(mktemp -d)" && for p in demo-one demo-two; do mkdir -p $p/DEBIAN $p/etc $p/usr/share/$p; echo a=1 >$p/etc/$p.conf
    head -c 2000000 /dev/zero >$p/usr/share/$p/data; echo /etc/$p.conf >$p/DEBIAN/conffiles
    printf '#!/bin/sh\nsleep 0.7; echo %s >/usr/local/%s\n' $p $p >$p/DEBIAN/postinst; chmod 755 $p/DEBIAN/postinst
    printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: a <a@example.org>\nDescription: for a test\n' $p >$p/DEBIAN/control
    dpkg-deb -b $p /var/cache/$p.deb; done >/dev/null && rm -r "$PWD""#;

/// Prints the state that file snapshots miss, and any leftovers. It first waits for the lockout
/// check that a host runs for a few seconds after losing its controller, and for the agent to delete
/// its journal, which the controller does not wait for. Undo records are kept per run, so they
/// differ; any other file in the undo store is a leftover.
const STATUS_SCRIPT: &str = "for i in $(seq 30); do { systemctl list-units --no-legend 'run-*.service'; ls -A /var/lib/engine/runs; } | grep -q . || break; sleep 1; done; \
    dpkg --audit; ls /var/lib/dpkg/updates; dpkg-query -W 'demo-*'; systemctl is-active app; \
    find /var/lib/engine /run/engine -type f | grep -vE '/undo/.*/([0-9a-f]{64}(.enc)?|changes.jsonl|ownership.json|run.json)$'; \
    ls -A /tmp | grep engine; ls /usr/sbin | grep policy; true";

/// Paths that inherently differ between runs.
const IGNORED_PATHS: [&str; 13] = [
    "root/.cache",
    "var/lib/engine",
    "var/lib/dpkg",
    "var/lib/apt",
    "etc/machine-id",
    "etc/systemd/network",
    "etc/passwd-",
    "etc/group-",
    "etc/shadow-",
    "etc/gshadow-",
    "etc/subuid-",
    "etc/subgid-",
    "etc/.pwd.lock",
];

/// The ways to interrupt a run.
const FAULTS: [&str; 6] = ["KILL", "TERM", "INT twice", "HUP", "agent killed", "connection lost"];

/// A host and the working directory for its applies.
struct Fixture<'a> {
    hosts: &'a Hosts,
    index: usize,
    directory: tempfile::TempDir,
}

impl Fixture<'_> {
    fn new(hosts: &Hosts, index: usize) -> Fixture<'_> {
        let directory = tempfile::tempdir().unwrap();
        let write =
            |name: &str, text: &[u8]| std::fs::write(directory.path().join(name), text).unwrap();
        write("hosts.yaml", hosts.inventory("root").as_bytes());
        write("site.yaml", SITE.as_bytes());
        write("main.j2", b"{% for user in users %}\nuser {{ user }}\n{% endfor %}\nlisten {{ listen }}\n{{ ansible_facts.os_family }}\n");
        write("large", "a large file\n".repeat(2 << 20).as_bytes());
        for at in 0..40 {
            std::fs::create_dir_all(directory.path().join(format!("tree/d{}", at % 5))).unwrap();
            write(&format!("tree/d{}/{at}", at % 5), format!("{at}\n").repeat(1000).as_bytes());
        }
        let packed = Command::new("tar")
            .args(["-czf", "tree.tgz", "tree"])
            .current_dir(directory.path())
            .status();
        assert!(packed.unwrap().success());
        Fixture { hosts, index, directory }
    }

    fn apply_args(&self, more: &[&str]) -> Vec<String> {
        let node = format!("node-{}", self.index);
        ["apply", "--yes", "-i", "hosts.yaml", "-l", &node]
            .iter()
            .chain(more)
            .map(ToString::to_string)
            .collect()
    }

    fn apply(&self, more: &[&str]) -> Run {
        Program::engine(self.apply_args(more), self.directory.path(), self.directory.path()).run()
    }

    fn state(&self) -> (String, HostState) {
        (
            self.hosts.sh(self.index, STATUS_SCRIPT),
            HostState::capture(self.hosts, self.index, &IGNORED_PATHS).without_timestamps(),
        )
    }

    /// Starts an apply and interrupts it shortly after it has printed `fault_point` lines.
    fn interrupt_apply(&self, fault_point: usize) {
        let mut apply = engine_command(self.directory.path(), self.directory.path());
        apply.args(self.apply_args(&[])).env("NO_COLOR", "1");
        apply.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut apply = apply.spawn().unwrap();
        let mut lines = BufReader::new(apply.stdout.take().unwrap()).lines();
        let before = lines.by_ref().take(fault_point).map_while(Result::ok).count();
        // Keep draining the output, or the process would block.
        let rest = std::thread::spawn(move || lines.map_while(Result::ok).count());
        std::thread::sleep(Duration::from_millis((fault_point * 7 % 5) as u64 * 120));
        let send = |signal: &str| {
            drop(
                Command::new("kill")
                    .args([signal, &apply.id().to_string()])
                    .stderr(Stdio::null())
                    .status(),
            )
        };
        let fault = FAULTS[fault_point % FAULTS.len()];
        match fault {
            "INT twice" => {
                send("-INT");
                std::thread::sleep(Duration::from_millis(200));
                send("-INT");
            }
            "agent killed" => drop(self.hosts.run(self.index, "pkill -KILL -f '[a]gent'")),
            "connection lost" => {
                drop(self.hosts.run(self.index, &self.hosts.disconnect_command("root")))
            }
            signal => send(&format!("-{signal}")),
        }
        apply.wait().unwrap();
        if matches!(fault, "agent killed" | "connection lost") {
            self.hosts.reconnect_if_outbound(self.index);
        }
        eprintln!(
            "  fault point {fault_point}: after {before} lines, {} followed",
            rest.join().unwrap()
        );
    }

    /// Interrupts an apply, runs it again, and returns a description of anything that went wrong.
    fn check_recovery(
        &self,
        fault_point: usize,
        undisturbed: &(String, HostState),
    ) -> Option<String> {
        let began = Instant::now();
        self.hosts.replace(self.index).unwrap();
        self.hosts.sh(self.index, PACKAGES);
        self.interrupt_apply(fault_point);
        let retry_options = if fault_point.is_multiple_of(2) { &[][..] } else { &["--resume"] };
        let mut again = self.apply(retry_options);
        if again.code == 1 && again.err.contains("was interrupted on these hosts") {
            // The run had already finished or not yet started.
            again = self.apply(&[]);
        }
        let now = self.state();
        let mut differences = undisturbed.1.difference(&now.1);
        if now.0 != undisturbed.0 {
            differences.push(format!("status:\n{}\nexpected:\n{}", now.0, undisturbed.0));
        }
        let what = format!(
            "fault point {fault_point}, {}, {retry_options:?}",
            FAULTS[fault_point % FAULTS.len()]
        );
        eprintln!(
            "{what}: exit {}, {} differences, {:.0} s",
            again.code,
            differences.len(),
            began.elapsed().as_secs_f64()
        );
        (again.code != 0 || !differences.is_empty()).then(|| {
            format!("{what}: exit {}\n{}\n{}", again.code, differences.join("\n"), again.err)
        })
    }
}

#[test]
#[ignore = "needs test hosts"]
fn apply_converges_after_any_interruption() {
    let fault_points = super::fault_points("ENGINE_MOMENTS", FAULT_POINTS, &DEFAULT_SAMPLE);
    let count = HOST_COUNT.min(fault_points.len());
    let hosts = Hosts::for_test(count, &["cron"]);
    eprintln!("fault points (ENGINE_MOMENTS): {fault_points:?}");
    let next = Mutex::new(fault_points.into_iter());
    let interrupt_apply = |index: usize| {
        let host = Fixture::new(&hosts, index);
        hosts.sh(index, PACKAGES);
        host.apply(&[]).expect_exit(0);
        let undisturbed = host.state();
        let fault_points = std::iter::from_fn(|| next.lock().unwrap().next());
        fault_points
            .filter_map(|fault_point| host.check_recovery(fault_point, &undisturbed))
            .collect::<Vec<_>>()
    };
    let failures: Vec<String> = std::thread::scope(|scope| {
        let interrupt_apply = &interrupt_apply;
        let all: Vec<_> =
            (0..count).map(|index| scope.spawn(move || interrupt_apply(index))).collect();
        all.into_iter().flat_map(|one| one.join().unwrap()).collect()
    });
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}
