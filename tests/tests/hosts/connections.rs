//! Connection types and `become`, including their error messages.

use std::path::PathBuf;
use tempfile::TempDir;
use tests::hosts::CAROLS_PASSWORD;
use tests::{Hosts, Program, Run};

/// Test hosts, and a local directory for an inventory and playbooks.
struct Fixture {
    hosts: Hosts,
    directory: TempDir,
}

impl Fixture {
    fn new(count: usize) -> Fixture {
        let hosts = Hosts::for_test(count, &[]);
        Fixture { hosts, directory: tempfile::tempdir().unwrap() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Applies these tasks to every host of an inventory.
    fn apply(&self, inventory: &str, tasks: &str, args: &[&str]) -> Run {
        std::fs::write(self.path("hosts.yaml"), inventory).unwrap();
        std::fs::write(
            self.path("site.yaml"),
            format!("- hosts: all\n  gather_facts: false\n  tasks:\n{tasks}"),
        )
        .unwrap();
        let all = ["apply", "--yes", "-i", "hosts.yaml", "site.yaml"].iter().chain(args);
        Program::engine(all, self.directory.path(), self.directory.path()).run()
    }

    /// Counts the logins that sshd has accepted.
    fn login_count(&self, index: usize) -> usize {
        self.hosts
            .sh(index, "journalctl -u ssh --no-pager | grep -c 'Accepted publickey'")
            .trim()
            .parse()
            .unwrap()
    }
}

const RECORD_USER_TASK: &str = "    - shell: id -un >~/who-i-am\n";

#[test]
#[ignore = "needs test hosts"]
fn users_become_root_or_stay_themselves() {
    let case = Fixture::new(1);
    assert_eq!(case.hosts.sh(0, "command -v python3 python || echo none").trim(), "none");

    case.apply(&case.hosts.inventory("ubuntu"), RECORD_USER_TASK, &[]).expect_exit(0);
    assert_eq!(case.hosts.sh(0, "cat /home/ubuntu/who-i-am").trim(), "ubuntu");
    case.apply(&case.hosts.inventory("ubuntu"), RECORD_USER_TASK, &["-b"]).expect_exit(0);
    assert_eq!(case.hosts.sh(0, "cat /root/who-i-am").trim(), "root");
    case.apply(
        &case.hosts.inventory("ubuntu"),
        RECORD_USER_TASK,
        &["-b", "--become-user", "carol"],
    )
    .expect_exit(0);
    assert_eq!(case.hosts.sh(0, "cat /home/carol/who-i-am").trim(), "carol");
    case.hosts.sh(0, "rm /root/who-i-am /home/*/who-i-am");

    // A password from a variable, then from a file.
    let inventory_with_password = |password: &str| {
        case.hosts
            .inventory("carol")
            .replace("  vars:\n", &format!("  vars:\n    ansible_become_password: {password}\n"))
    };
    case.apply(&inventory_with_password(CAROLS_PASSWORD), RECORD_USER_TASK, &["-b"]).expect_exit(0);
    assert_eq!(case.hosts.sh(0, "cat /root/who-i-am").trim(), "root");
    std::fs::write(case.path("password"), CAROLS_PASSWORD).unwrap();
    case.apply(
        &case.hosts.inventory("carol"),
        RECORD_USER_TASK,
        &["-b", "--become-password-file", "password"],
    )
    .expect_exit(0);

    let none = case.apply(&case.hosts.inventory("carol"), RECORD_USER_TASK, &["-b"]);
    assert!(none.code != 0 && none.err.contains("password"), "{}", none.err);
    let wrong = case.apply(&inventory_with_password("wrong"), RECORD_USER_TASK, &["-b"]);
    assert!(wrong.code != 0 && wrong.err.contains("password"), "{}", wrong.err);
    for run in [&none, &wrong] {
        assert!(
            !run.err.contains("wrong\n") && !run.err.contains(CAROLS_PASSWORD),
            "a password is shown: {}",
            run.err
        );
    }
    let journal = case.hosts.sh(0, "journalctl --no-pager");
    assert!(!journal.contains(CAROLS_PASSWORD), "a password is in the host's journal");
}

#[test]
#[ignore = "needs test hosts"]
fn a_host_behind_another_is_reached_and_a_second_run_reuses_the_connection() {
    let case = Fixture::new(2);
    let direct = case.hosts.inventory("ubuntu");
    case.apply(&direct, RECORD_USER_TASK, &[]).expect_exit(0);
    let before = case.login_count(1);
    case.apply(&direct, RECORD_USER_TASK, &[]).expect_exit(0);
    assert_eq!(case.login_count(1), before, "the second run logged in again");

    // From here on, only node-0 can reach node-1.
    case.hosts.sh(1, &format!("nft 'add table inet f; add chain inet f i {{ type filter hook input priority 0; }}; add rule inet f i tcp dport 22 ip saddr != {} drop'", case.hosts.address(0)));
    let jump = format!(
        "-o ProxyCommand=\"ssh -i {} -o UserKnownHostsFile={} -W %h:%p root@{}\" -o UserKnownHostsFile={}",
        case.hosts.key().display(),
        case.hosts.known_hosts().display(),
        case.hosts.address(0),
        case.hosts.known_hosts().display()
    );
    let inventory = format!(
        "all:\n  hosts:\n    behind:\n      ansible_host: {}\n      ansible_user: ubuntu\n      ansible_ssh_private_key_file: {}\n      ansible_ssh_common_args: '{jump}'\n",
        case.hosts.address(1),
        case.hosts.key().display()
    );
    case.apply(&inventory, "    - copy: {content: behind, dest: ~/behind}\n", &[]).expect_exit(0);
    assert_eq!(
        std::fs::read_to_string(case.hosts.root(1).join("home/ubuntu/behind")).unwrap(),
        "behind"
    );
}

#[test]
#[ignore = "needs test hosts"]
fn errors_are_reported() {
    let case = Fixture::new(1);
    let good = case.hosts.inventory("root");
    let mut settings = insta::Settings::clone_current();
    settings.set_omit_expression(true);
    settings.set_prepend_module_to_snapshot(false);
    settings.set_snapshot_path("snapshots/connections");
    settings.add_filter(r"\b\d+\.\d+ ?s\b", "[time]");
    settings.add_filter(r"10\.213\.\d+\.", "10.213.0.");
    settings.add_filter(&case.directory.path().to_string_lossy(), "[folder]");
    settings.add_filter(&case.hosts.directory().to_string_lossy(), "[hosts]");
    settings.add_filter(r"SHA256:[\w+/]+", "SHA256:[key]");
    settings.add_filter(r"Run \d{8}T\S+\n", "");
    // A worker adds its name to the errors that it reports.
    settings.add_filter("note: worker `worker`\n", "");
    let expect = |name: &str, run: Run| {
        assert_ne!(run.code, 0, "{name}: expected a failure:\n{}", run.err);
        settings.bind(|| {
            insta::assert_snapshot!(name, format!("exit code {}\n{}", run.code, run.printed()))
        });
    };
    let ping = "    - ping:\n";

    std::process::Command::new("ssh-keygen")
        .args(["-q", "-t", "ed25519", "-N", "", "-f"])
        .arg(case.path("other"))
        .status()
        .unwrap();
    let other =
        good.replace(&*case.hosts.key().to_string_lossy(), &case.path("other").to_string_lossy());
    expect("wrong_key", case.apply(&other, ping, &[]));
    let unknown = good.replace(&*case.hosts.known_hosts().to_string_lossy(), "/dev/null");
    expect("unknown_host_key", case.apply(&unknown, ping, &[]));
    expect(
        "wrong_user",
        case.apply(&good.replace("ansible_user: root", "ansible_user: nobody"), ping, &[]),
    );
    let carol = case
        .hosts
        .inventory("carol")
        .replace("  vars:\n", "  vars:\n    ansible_become_password: wrong\n");
    expect("wrong_sudo_password", case.apply(&carol, ping, &["-b"]));
    expect("missing_sudo_password", case.apply(&case.hosts.inventory("carol"), ping, &["-b"]));

    case.hosts.sh(0, "mkdir /mnt/small && mount -t tmpfs -o size=64k tmpfs /mnt/small");
    std::fs::write(case.path("large"), vec![b'x'; 1 << 20]).unwrap();
    expect(
        "disk_full",
        case.apply(&good, "    - copy: {src: large, dest: /mnt/small/large}\n", &[]),
    );
    assert_eq!(case.hosts.sh(0, "ls -A /mnt/small").trim(), "", "a partial file is left");

    // The timeout is long enough for the kernel to find that no host has this address.
    let absent =
        good.replace(&case.hosts.address(0), &case.hosts.address(0).replace(".10", ".200"));
    expect("absent_host", case.apply(&absent, ping, &["-T", "20"]));
}

#[test]
#[ignore = "needs test hosts"]
fn other_hosts_continue_if_an_agent_or_connection_dies() {
    let case = Fixture::new(2);
    let inventory = case.hosts.inventory("ubuntu");
    let slow = "    - shell: sleep 8\n    - copy: {dest: ~/after, content: after}\n";
    let last_task_ran = |index: usize| case.hosts.root(index).join("home/ubuntu/after").exists();
    let agent = "pgrep -u ubuntu -f 'agent-[0-9a-f]{64} agent( --claim|$)'";
    let interrupt_with = |line: &str| {
        // Processes started by a killed agent's shell outlive the agent.
        case.hosts.sh(1, "pkill -x sleep -u ubuntu; true");
        std::thread::scope(|scope| {
            let run = scope.spawn(|| case.apply(&inventory, slow, &[]));
            case.hosts.sh(
                1,
                "for i in $(seq 600); do pgrep -x sleep -u ubuntu && exit; sleep 0.1; done; exit 1",
            );
            case.hosts.sh(1, line);
            run.join().unwrap().expect_exit(4)
        })
    };
    let run = interrupt_with(&format!("kill -9 $({agent})"));
    assert!(run.err.contains("the agent on node-1 was killed"), "{}", run.err);
    assert!(last_task_ran(0) && !last_task_ran(1), "{}", run.err);

    std::fs::remove_file(case.hosts.root(0).join("home/ubuntu/after")).unwrap();
    let run = interrupt_with(&case.hosts.disconnect_command("ubuntu"));
    assert!(run.err.contains("connection to node-1 lost"), "{}", run.err);
    assert!(last_task_ran(0) && !last_task_ran(1), "{}", run.err);
    let gone = format!("for i in $(seq 50); do {agent} || exit 0; sleep 0.1; done; exit 1");
    case.hosts.sh(1, &gone);

    case.apply(&inventory, slow, &[]).expect_exit(0);
    assert!(last_task_ran(1), "the next run does not connect again");
}

#[test]
#[ignore = "needs test hosts"]
fn chroots_and_containers_are_hosts_too() {
    let case = Fixture::new(1);
    // The fake `docker` enters the same tree and logs its arguments.
    let root = case.hosts.root(0).display();
    let docker = format!(
        "#!/bin/sh\necho \"$@\" >> {}\nwhile [ \"$1\" != web ]; do shift; done; shift\nexec chroot {root} \"$@\"\n",
        case.path("calls").display()
    );
    std::fs::write(case.path("docker"), docker).unwrap();
    std::fs::set_permissions(
        case.path("docker"),
        std::os::unix::fs::PermissionsExt::from_mode(0o755),
    )
    .unwrap();
    let inventory = format!(
        "all:\n  hosts:\n    tree: {{ansible_connection: community.general.chroot, ansible_host: {root}}}\n    \
         web: {{ansible_connection: community.docker.docker, ansible_docker_executable: {}, ansible_user: root}}\n",
        case.path("docker").display()
    );
    // Nothing is mounted in the tree, not even `/proc`, which is normally used to move a large file
    // into place.
    std::fs::write(case.path("large"), vec![b'x'; 9 << 20]).unwrap();
    let tasks = format!(
        "    - copy: {{content: 'of {{{{ inventory_hostname }}}} ', dest: '/srv/{{{{ inventory_hostname }}}}'}}\n    \
         - copy: {{src: {}, dest: '/srv/large-{{{{ inventory_hostname }}}}'}}\n",
        case.path("large").display()
    );
    case.apply(&inventory, &tasks, &[]).expect_exit(0);
    assert_eq!(
        case.hosts.sh(0, "cat /srv/tree /srv/web; cat /srv/large-* | wc -c"),
        "of tree of web 18874368\n"
    );
    let calls = std::fs::read_to_string(case.path("calls")).unwrap();
    assert!(calls.starts_with("exec -i -u root web sh -c "), "{calls}");
    let again = case.apply(&inventory, &tasks, &[]).expect_exit(0);
    assert!(again.printed().contains("no changes"), "{}", again.printed());
}

/// The systemd units that serve an agent on a socket.
pub(crate) const SOCKET_SETUP: &str = "printf '[Socket]\\nListenStream=/srv/agent.sock\\nAccept=yes\\n' >/etc/systemd/system/agent.socket
printf '[Service]\\nExecStart=/srv/engine agent\\nStandardInput=socket\\nStandardError=journal\\n' >/etc/systemd/system/agent@.service
systemctl daemon-reload && systemctl start agent.socket";

#[test]
#[ignore = "needs test hosts"]
fn agent_serves_a_socket() {
    let case = Fixture::new(1);
    let root = case.hosts.root(0).to_path_buf();
    std::fs::copy(tests::program::binary_path("engine"), root.join("srv/engine")).unwrap();
    case.hosts.sh(0, SOCKET_SETUP);
    let inventory = format!(
        "web: {{hosts: {{web1: {{ansible_connection: socket, ansible_host: {}/srv/agent.sock}}}}}}\n",
        root.display()
    );
    let tasks =
        "    - copy: {content: here, dest: /srv/said}\n    - command: id -un\n      become: true\n";
    case.apply(&inventory, tasks, &[]).expect_exit(0);
    assert_eq!(case.hosts.sh(0, "cat /srv/said"), "here");
    let run = case.apply(&inventory, "    - raw: id\n", &[]).expect_exit(3);
    assert!(run.err.contains("is served by an agent, not a shell"), "{}", run.err);
    case.hosts.sh(0, "systemctl stop agent.socket; rm -f /srv/agent.sock");
    let run = case.apply(&inventory, tasks, &[]).expect_exit(4);
    assert!(run.err.contains("cannot connect to the agent for web1"), "{}", run.err);
}

/// A typical host setup: root creates the user who does the rest.
const TWO_USERS: &str = r#"
- hosts: all
  gather_facts: false
  remote_user: root
  tasks:
    - user: {name: deploy, shell: /bin/bash}
    - authorized_key: {user: deploy, key: "{{ lookup('file', key) }}"}
    - copy: {dest: /etc/sudoers.d/deploy, content: "deploy ALL=(ALL) NOPASSWD: ALL\n", mode: "0440"}
    - copy: {dest: /srv/one, content: "one\n"}
    - meta: reset_connection
    - lineinfile: {path: /srv/one, line: two}
- hosts: all
  remote_user: deploy
  tasks:
    - copy: {dest: ~/note, content: "{{ ansible_facts.user_id }} {{ ansible_facts.distribution }}\n"}
    - lineinfile: {path: /srv/one, line: three}
      become: true
- hosts: all
  gather_facts: false
  remote_user: root
  tasks:
    - replace: {path: /srv/one, regexp: three, replace: four}
"#;

#[test]
#[ignore = "needs test hosts"]
fn plan_continues_across_connections_of_other_users() {
    let case = Fixture::new(1);
    // An `ansible_user` in the inventory would override `remote_user` in every play.
    std::fs::write(
        case.path("hosts.yaml"),
        case.hosts.inventory("root").replace("    ansible_user: root\n", ""),
    )
    .unwrap();
    std::fs::write(case.path("site.yaml"), TWO_USERS).unwrap();
    let key = format!("key={}.pub", case.hosts.key().display());
    let engine = |args: &[&str]| {
        let all = [args, &["-i", "hosts.yaml", "-e", &key, "site.yaml"]].concat();
        Program::engine(all, case.directory.path(), case.directory.path()).run()
    };
    let plan = engine(&["plan", "--detailed-exitcode"]).expect_exit(2);
    let reported = [
        "+ user deploy",
        "/home/deploy/note  content \"deploy Debian\"",
        "line 2 \"two\"",
        "line 3 \"three\"",
        "+four",
    ];
    assert!(reported.iter().all(|part| plan.out.contains(part)), "{}", plan.out);
    engine(&["apply", "--yes"]).expect_exit(0);
    assert_eq!(
        case.hosts.sh(0, "cat /srv/one /home/deploy/note"),
        "one\ntwo\nfour\ndeploy Debian\n"
    );
}

/// Adds a key to an existing account and a second port to sshd.
const EXTRA_KEY_AND_PORT: &str = r#"
- hosts: all
  gather_facts: false
  remote_user: root
  tasks:
    - authorized_key: {user: ops, key: "{{ lookup('file', key) }}"}
- hosts: all
  gather_facts: false
  remote_user: ops
  tasks:
    - copy: {dest: ~/note, content: "one\n"}
- hosts: all
  gather_facts: false
  remote_user: root
  tasks:
    - copy: {dest: /etc/ssh/sshd_config.d/port.conf, content: "Port 22\nPort 2222\n"}
      register: port
    - service: {name: ssh, state: restarted}
      when: port is changed
    - set_fact: {ansible_port: 2222}
    - lineinfile: {path: /home/ops/note, line: two}
"#;

#[test]
#[ignore = "needs test hosts"]
fn plan_continues_if_it_creates_the_access_itself() {
    let case = Fixture::new(1);
    std::fs::write(
        case.path("hosts.yaml"),
        case.hosts.inventory("root").replace("    ansible_user: root\n", ""),
    )
    .unwrap();
    std::fs::write(case.path("site.yaml"), EXTRA_KEY_AND_PORT).unwrap();
    case.hosts.sh(0, "useradd -m ops");
    let key = format!("key={}.pub", case.hosts.key().display());
    let engine = |args: &[&str]| {
        let all = [args, &["-i", "hosts.yaml", "-e", &key, "site.yaml"]].concat();
        Program::engine(all, case.directory.path(), case.directory.path()).run()
    };
    let plan = engine(&["plan", "--detailed-exitcode"]).expect_exit(2);
    let reported = ["+ file /home/ops/note", "owner ops", "line 2 \"two\""];
    assert!(reported.iter().all(|part| plan.out.contains(part)), "{}", plan.out);
    let warned =
        ["refused the login of `ops`: planning continues", "port 2222: planning continues"];
    assert!(warned.iter().all(|part| plan.err.contains(part)), "{}", plan.err);
    engine(&["apply", "--yes"]).expect_exit(0);
    assert_eq!(
        case.hosts.sh(0, "cat /home/ops/note; stat -c %U /home/ops/note"),
        "one\ntwo\nops\n"
    );
}
