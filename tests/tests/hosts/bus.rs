//! Hosts reached over a message bus, through a real NATS server.

use std::time::Duration;
use tests::bus::Bus;
use tests::{Hosts, Program, Run, poll_until};

/// Returns a run's stdout and stderr.
fn combined_output(run: &Run) -> String {
    format!("{}{}", run.out, run.err)
}

fn contains_text(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|part| part == text.as_bytes())
}

const OUTBOUND_INVENTORY: &str =
    "all:\n  hosts:\n    edge:\n      ansible_connection: bus\n      ansible_user: root\n";

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn outbound_host_is_applied_to_and_traffic_is_private() {
    let bus = Bus::new();
    bus.trust(&["edge"]);
    let edge = bus.start_worker("edge", &["agent"]);
    let received = bus.tap();
    let made = bus.path("made");
    // The content is chosen so that compression alone would not hide it.
    let tasks = format!(
        "    - copy: {{dest: {}, content: 'the-password-of-the-shop'}}\n      register: made\n",
        made.display()
    );
    let first = bus.apply(OUTBOUND_INVENTORY, &tasks, &[]).expect_exit(0);
    assert!(combined_output(&first).contains("1 changed"), "{}", combined_output(&first));
    assert_eq!(std::fs::read_to_string(&made).unwrap(), "the-password-of-the-shop");
    assert!(
        combined_output(&bus.apply(OUTBOUND_INVENTORY, &tasks, &[]).expect_exit(0))
            .contains("no changes")
    );
    let traffic = received.lock().unwrap().clone();
    assert!(
        contains_text(&traffic, "engine.tunnel.") && traffic.len() > 10_000,
        "{} bytes crossed the bus",
        traffic.len()
    );
    for secret in ["the-password-of-the-shop", made.to_str().unwrap(), "ENGINE-AGENT"] {
        assert!(!contains_text(&traffic, secret), "`{secret}` can be read on the bus");
    }

    // A controller that is no longer trusted is rejected with an explanation.
    let line = bus.public_key_line("other");
    std::fs::write(bus.path("edge/.config/engine/bus/controllers"), line).unwrap();
    let refused = bus.apply(OUTBOUND_INVENTORY, &tasks, &[]);
    assert_eq!(refused.code, 4, "{}", refused.err);
    assert!(
        combined_output(&refused).contains("does not trust this controller"),
        "{}",
        combined_output(&refused)
    );
    drop(edge);
    let gone = bus.apply(OUTBOUND_INVENTORY, &tasks, &[]);
    assert!(
        gone.code == 4 && combined_output(&gone).contains("`edge` is not on the message bus"),
        "{}",
        combined_output(&gone)
    );
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn stderr_is_complete_although_the_exit_code_arrives_first() {
    let bus = Bus::new();
    bus.trust(&["edge"]);
    let _edge = bus.start_worker("edge", &["agent"]);
    let tasks = "
    - raw: exec >&-; { sleep 0.05; echo late >&2; } &
      register: result
      failed_when: \"'late' not in result.stderr\"
";
    bus.apply(OUTBOUND_INVENTORY, tasks, &[]).expect_exit(0);
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn offline_hosts_do_not_stop_the_others() {
    let bus = Bus::new();
    let names: Vec<String> = (0..10).map(|number| format!("edge-{number}")).collect();
    bus.trust(&names.iter().map(String::as_str).collect::<Vec<_>>());
    let _online = bus.start_worker("edge-9", &["agent"]);
    let inventory = "all:\n  hosts:\n    edge-[0:9]: {ansible_connection: bus}\n";
    let run = bus.apply(inventory, "    - raw: 'true'\n", &[]).expect_exit(4);
    assert!(run.printed().contains("1 changed, 9 unreachable"), "{}", run.printed());
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn a_key_does_only_what_the_controller_allows() {
    let bus = Bus::with_permissions(&["edge"]);
    bus.trust(&["edge"]);
    let file = bus.path("desk/.config/engine/bus/workers");
    let key = std::fs::read_to_string(&file).unwrap();
    let _edge = bus.start_untrusted("edge", &["worker"]);
    // Nothing listens on this port, so a worker that is sent the host reports a refused connection.
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    for (role, site, is_sent) in [
        ("", "", false),
        ("", "prod", false),
        ("host", "prod", false),
        ("worker", "prod", false),
        ("worker test", "prod", false),
        ("worker test", "", false),
        ("worker", "", true),
        ("worker test prod", "prod", true),
    ] {
        std::fs::write(&file, format!("{} {role}\n", key.trim())).unwrap();
        let site = if site.is_empty() { String::new() } else { format!(", engine_site: {site}") };
        let inventory = format!(
            "all:\n  hosts:\n    db: {{ansible_host: 127.0.0.1, ansible_port: {port}{site}}}\n"
        );
        let output = combined_output(&bus.apply(&inventory, "    - ping:\n", &[]).expect_exit(4));
        assert_eq!(output.contains("worker `edge`"), is_sent, "{role}{site}: {output}");
        assert_eq!(output.contains("engine bus trust NAME"), !is_sent, "{role}{site}: {output}");
    }
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn the_printed_permissions_keep_a_host_from_anothers_traffic() {
    use std::io::{BufRead, Write};
    let bus = Bus::with_permissions(&["edge", "other"]);
    for (command, is_allowed) in [
        ("SUB engine.worker.edge 1", true),
        ("SUB engine.tunnel.edge.in 1", true),
        ("SUB engine.worker.other 1", false),
        ("SUB engine.tunnel.other.in 1", false),
        ("SUB engine.tunnel.*.in 1", false),
        ("SUB engine.tunnel.*.out 1", false),
        ("SUB _INBOX.> 1", false),
        ("PUB engine.worker.other 0\r\n", false),
        ("PUB engine.tunnel.other.in 0\r\n", false),
    ] {
        let mut stream =
            std::net::TcpStream::connect(bus.url().trim_start_matches("nats://")).unwrap();
        let login = r#"{"user": "edge", "pass": "CHANGE-ME", "verbose": false}"#;
        write!(stream, "CONNECT {login}\r\n{command}\r\nPING\r\n").unwrap();
        let mut lines = std::io::BufReader::new(stream).lines().map(Result::unwrap);
        let answer = lines.find(|line| line == "PONG" || line.starts_with("-ERR")).unwrap();
        assert_eq!(answer == "PONG", is_allowed, "{command}: {answer}");
    }
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn run_survives_a_broker_restart() {
    let bus = Bus::new();
    bus.trust(&["edge"]);
    let _edge = bus.start_worker("edge", &["agent"]);
    let mark = bus.path("mark");
    let tasks: String = (0..8)
        .map(|n| format!("    - shell: echo {n} >>{}; sleep 0.5\n", mark.display()))
        .collect();
    let run = std::thread::scope(|scope| {
        let applied = scope.spawn(|| bus.apply(OUTBOUND_INVENTORY, &tasks, &[]));
        poll_until(|| std::fs::read_to_string(&mark).ok().filter(|text| text.contains('2')))
            .expect("the run has started");
        bus.stop_server(0);
        std::thread::sleep(Duration::from_secs(1));
        bus.start_server(0);
        applied.join().unwrap()
    });
    run.expect_exit(0);
    assert_eq!(
        std::fs::read_to_string(&mark).unwrap(),
        "0\n1\n2\n3\n4\n5\n6\n7\n",
        "each task runs once, in order"
    );
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn run_continues_elsewhere_if_its_controller_dies() {
    let bus = Bus::with_permissions(&["edge"]);
    bus.exchange_keys(&["desk", "spare"], &["edge"]);
    let _edge = bus.start_worker("edge", &["agent"]);
    let mark = bus.path("mark");
    let task =
        |number: usize| format!("    - shell: sleep 1; echo {number} >>{}\n", mark.display());
    let tasks = format!(
        "- hosts: all\n  gather_facts: false\n  tasks:\n{}",
        (0..3).map(task).collect::<String>()
    );
    let (inventory, jobs) = ("hosts.yaml", "jobs: [{name: others, every: 1m, take_over: true}]\n");
    let git = |name: &str, args: &[&str]| {
        let mut command = std::process::Command::new("git");
        command
            .current_dir(bus.path(name).join("shop"))
            .args(["-c", "user.name=me", "-c", "user.email=me@here"])
            .args(args);
        // Fixed dates give both clones the same commit ID.
        command
            .env("GIT_AUTHOR_DATE", "2026-01-01T00:00:00Z")
            .env("GIT_COMMITTER_DATE", "2026-01-01T00:00:00Z");
        assert!(command.status().unwrap().success(), "{args:?}");
    };
    for name in ["desk", "spare"] {
        let shop = bus.path(name).join("shop");
        std::fs::create_dir(&shop).unwrap();
        for (file, text) in
            [(inventory, OUTBOUND_INVENTORY), ("site.yaml", &tasks), ("serve.yaml", jobs)]
        {
            std::fs::write(shop.join(file), text).unwrap();
        }
        for words in [
            &["init", "-q"][..],
            &["remote", "add", "origin", "https://git.example.org/shop.git"],
            &["add", "."],
        ] {
            git(name, words);
        }
        git(name, &["commit", "-q", "-m", "one"]);
    }
    let marks = || std::fs::read_to_string(&mark).unwrap_or_default();
    let start_apply = || bus.spawn_engine("desk", "shop", &["apply", "--yes", "-i", inventory]);
    let run_standby = || {
        let mut standby = bus.spawn_engine("spare", "shop", &["serve", "--once"]);
        (standby.wait(), bus.output("spare"))
    };
    assert_eq!(run_standby(), (Some(0), String::new()));

    // Kill the run while the standby is at a different commit.
    let run = start_apply();
    poll_until(|| (marks() == "0\n").then_some(())).expect("the run has started");
    drop(run);
    git("spare", &["commit", "-q", "--allow-empty", "-m", "two"]);
    let (code, reported) = run_standby();
    assert!(
        code == Some(5) && reported.contains("yet: the local repository is at commit"),
        "{code:?} {reported}"
    );
    git("spare", &["reset", "-q", "--hard", "HEAD~1"]);
    let (code, reported) = run_standby();
    assert!(
        code == Some(0)
            && reported
                .contains("is gone; resuming its run on git.example.org/shop/site.yaml here"),
        "{code:?} {reported}"
    );
    assert_eq!(marks(), "0\n1\n2\n");
    assert_eq!(run_standby(), (Some(0), String::new()));

    // A run that finished without reporting it to the bus is not repeated.
    let mut ended = bus.spawn_engine(
        "spare",
        "shop",
        &["apply", "--yes", "-i", inventory, "--take-over", "20260101T000000Z-0001"],
    );
    assert_eq!(ended.wait(), Some(0));
    assert!(
        bus.output("spare").contains("no host has a record of the run 20260101T000000Z-0001"),
        "{}",
        bus.output("spare")
    );
    assert_eq!(marks(), "0\n1\n2\n");

    // A run that the user interrupted is not taken over.
    let run = start_apply();
    poll_until(|| (marks().lines().count() == 4).then_some(())).expect("the run has started");
    run.signal("INT");
    poll_until(|| bus.output("desk").contains("Interrupted").then_some(()))
        .expect("the run received the interrupt");
    assert_eq!(run_standby(), (Some(0), String::new()));
    drop(run);
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn a_standby_resumes_only_with_the_original_environment() {
    let bus = Bus::new();
    bus.exchange_keys(&["desk", "spare"], &["unused"]);
    let shop = bus.path("shop");
    std::fs::create_dir(&shop).unwrap();
    let site = "- hosts: all
  gather_facts: false
  tasks:
    - command: 'true'
    - shell: test -e {{ playbook_dir }}/began || { touch {{ playbook_dir }}/began; sleep 60; }
      register: waited
    - copy: {dest: '{{ playbook_dir }}/release', content: \"{{ lookup('env', 'RELEASE') }}\"}
      when: waited.rc == 0
      ignore_errors: true
    - copy: {dest: '{{ playbook_dir }}/last', content: done}
";
    std::fs::write(shop.join("site.yaml"), site).unwrap();
    std::fs::write(shop.join("hosts"), "here ansible_connection=local\n").unwrap();
    let url = bus.url();
    let apply = ["apply", "--yes", "--bus", &url, "-i", "hosts", "site.yaml"];
    let state = bus.path("state");
    let received = bus.tap();
    // Starts a run, kills it in its second task, and returns its ID.
    let abandon_run = || {
        received.lock().unwrap().clear();
        let mut command = tests::program::engine_command(&bus.path("desk"), &shop);
        command.args(apply).env("RELEASE", "1.7").env("XDG_STATE_HOME", &state);
        let mut run = command.env_remove("XDG_CONFIG_HOME").spawn().unwrap();
        let began = poll_until(|| shop.join("began").exists().then_some(()));
        run.kill().unwrap();
        run.wait().unwrap();
        began.expect("the run has started");
        let traffic = String::from_utf8_lossy(&received.lock().unwrap()).into_owned();
        let subject = traffic.split_once("MSG $KV.engine-runs.").unwrap().1;
        subject.split(' ').next().unwrap().to_owned()
    };
    let take_over = |run: &str, name: &str, value: &str| {
        let arguments = apply.into_iter().chain(["--take-over", run]);
        let program = Program::engine(arguments, &bus.path("spare"), &shop);
        program.with_env("XDG_STATE_HOME", &state).with_env(name, value).run()
    };
    let exists = |name: &str| shop.join(name).exists();

    let run = abandon_run();
    let refused = take_over(&run, "ANSIBLE_SKIP_TAGS", "slow").expect_exit(5);
    assert!(refused.err.contains("variable `ANSIBLE_SKIP_TAGS`"), "{}", refused.err);
    let stopped = take_over(&run, "RELEASE", "1.6").expect_exit(5);
    assert!(stopped.err.contains("variable `RELEASE`"), "{}", stopped.err);
    assert!(!exists("release") && !exists("last"));

    std::fs::remove_file(shop.join("began")).unwrap();
    take_over(&abandon_run(), "RELEASE", "1.7").expect_exit(0);
    assert_eq!(std::fs::read_to_string(shop.join("release")).unwrap(), "1.7");
}

#[test]
#[ignore = "needs a NATS server from PyPI"]
fn task_that_kills_an_outbound_host_is_not_repeated() {
    let bus = Bus::new();
    bus.trust(&["edge"]);
    let edge = bus.start_worker("edge", &["agent"]);
    let mark = bus.path("mark");
    let tasks = format!("    - shell: echo down >>{}; sleep 60\n", mark.display());
    let run = std::thread::scope(|scope| {
        let applied = scope.spawn(|| bus.apply(OUTBOUND_INVENTORY, &tasks, &[]));
        poll_until(|| mark.exists().then_some(())).expect("the run has started");
        drop(edge);
        let _again = bus.start_worker("edge", &["agent"]);
        applied.join().unwrap()
    });
    run.expect_exit(4);
    assert_eq!(std::fs::read_to_string(&mark).unwrap(), "down\n");
}

#[test]
#[ignore = "needs test hosts"]
fn workers_reach_the_hosts_of_their_site() {
    let hosts = Hosts::for_test(2, &[]);
    let bus = Bus::new();
    bus.trust(&["west-1", "west-2", "east-1", "edge"]);
    let west = ["west-1", "west-2"].map(|name| bus.start_worker(name, &["worker"]));
    let inventory = hosts.inventory("ubuntu");
    let tasks = "    - copy: {dest: ~/note, content: hello}\n    - command: cat /home/ubuntu/note\n      register: said\n\
                 \x20   - assert: {that: said.stdout == 'hello'}\n";
    bus.apply(&inventory, tasks, &[]).expect_exit(0);
    for host in 0..2 {
        assert_eq!(hosts.sh(host, "cat /home/ubuntu/note"), "hello");
    }
    // If one of two workers dies, the other does all the work.
    let [gone, _left] = west;
    drop(gone);
    bus.apply(&inventory, tasks, &["-b"]).expect_exit(0);
    // Use more hosts than the worker's initial limit on open files allows.
    let (head, _) = inventory.split_once("    node-0:").unwrap();
    let names: String = (0..10)
        .map(|name| format!("    name-{name}: {{ansible_host: {}}}\n", hosts.address(name % 2)))
        .collect();
    bus.apply(&format!("{head}{names}"), "    - ping:\n", &[]).expect_exit(0);

    // A command's own exit code 255 is not a lost connection, so its output is complete.
    let exits = "    - raw: (sleep 1; echo late) & exit 255\n      register: ended\n      failed_when: ended.rc != 255 or 'late' not in ended.stdout\n";
    let outbound_inventory = "all:\n  hosts:\n    edge: {ansible_connection: bus}\n";
    let _edge = bus.start_worker("edge", &["agent"]);
    bus.apply(outbound_inventory, exits, &[]).expect_exit(0);
    // Only live output is labelled with its host.
    for (inventory, host) in [(inventory.as_str(), "node-0"), (outbound_inventory, "edge")] {
        let run = bus.apply(inventory, "    - shell: echo early; sleep 1\n", &["-v", "-l", host]);
        let output = combined_output(&run.expect_exit(0));
        assert!(output.contains(&format!("{host} | early\n")), "{output}");
    }
    // ssh has the exit code while it still holds much of the output.
    let long_output = "    - raw: head -c 8000000 /dev/zero | tr '\\0' x\n      register: long\n      no_log: true\n\
                       \x20   - assert: {that: long.stdout | length == 8000000}\n";
    bus.apply(&inventory, long_output, &[]).expect_exit(0);
    // A host that is lost behind a worker is unreachable.
    bus.apply(&inventory, "    - raw: kill -9 $PPID; sleep 5\n", &["-l", "node-0"]).expect_exit(4);

    let east_inventory = inventory.replace("  vars:\n", "  vars:\n    engine_site: east\n");
    let without_worker = bus.apply(&east_inventory, tasks, &[]);
    assert!(
        without_worker.code == 4
            && combined_output(&without_worker).contains("no worker for site `east`"),
        "{}",
        combined_output(&without_worker)
    );
    let _east = bus.start_worker("east-1", &["worker", "--site", "east"]);
    bus.apply(&east_inventory, tasks, &[]).expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn an_enrolled_host_needs_no_login() {
    let hosts = Hosts::for_test(1, &[]);
    let bus = Bus::cluster(&hosts.gateway(), 1);
    bus.public_key_line("desk");
    let (desk, url) = (bus.path("desk"), bus.url());
    std::fs::write(desk.join("hosts.yaml"), hosts.inventory("ubuntu")).unwrap();
    let enroll = || {
        Program::engine(["enroll", "all", "--to", &url, "--yes", "-i", "hosts.yaml"], &desk, &desk)
            .run()
            .expect_exit(0)
    };
    enroll();
    assert!(combined_output(&enroll()).contains("no changes"));
    let outbound_inventory = "all:\n  hosts:\n    node-0:\n      ansible_connection: bus\n";
    // The host's service restarts two seconds after it is changed.
    let tasks = "    - copy: {dest: /root/note, content: hello}\n    - shell: systemctl stop ssh.socket ssh\n";
    poll_until(|| (bus.apply(outbound_inventory, tasks, &[]).code == 0).then_some(()))
        .expect("it is there");
    assert_eq!(std::fs::read_to_string(hosts.root(0).join("root/note")).unwrap(), "hello");
    bus.apply(outbound_inventory, "    - command: systemctl start ssh\n", &[]).expect_exit(0);
}

#[test]
#[ignore = "needs test hosts"]
fn an_enrolled_host_behaves_like_one_with_ssh() {
    let hosts = Hosts::for_test(1, &["iptables"]);
    let bus = Bus::cluster(&hosts.gateway(), 1);
    bus.public_key_line("desk");
    let (desk, url) = (bus.path("desk"), bus.url());
    // `other` matches the limit but not the pattern, and could not be reached.
    let inventory = hosts.inventory("ubuntu") + "    other: {ansible_connection: bus}\n";
    std::fs::write(desk.join("hosts.yaml"), inventory).unwrap();
    let to = url.replace("nats://", "nats://edge:open%40sesame@");
    let enroll = ["enroll", "node-*", "-l", "node-0,other", "--to", &to, "-y", "-i", "hosts.yaml"];
    let enrolled = Program::engine(enroll, &desk, &desk).run().expect_exit(0);
    assert!(!combined_output(&enrolled).contains("sesame"), "{}", combined_output(&enrolled));
    let search = "grep -rl 'open.*sesame' /etc/engine /etc/systemd /var/lib/engine; stat -c %a /etc/engine/bus/login";
    assert_eq!(hosts.sh(0, search), "/etc/engine/bus/login\n600\n");
    assert_eq!(
        hosts.sh(0, "systemctl list-timers --no-legend 'run-*'"),
        "",
        "a restart is pending"
    );

    // The inventory keeps the address that the host was enrolled over.
    let outbound_inventory = |user: &str| {
        hosts.inventory(user).replace("  vars:\n", "  vars:\n    ansible_connection: bus\n")
    };
    let who = "    - shell: echo $(id -un) $USER $HOME >~/who\n    - raw: pwd >>~/who\n\
               \x20   - {shell: id -un >>/home/ubuntu/who, become: true}\n";
    bus.apply(&outbound_inventory("ubuntu"), who, &[]).expect_exit(0);
    assert_eq!(
        hosts.sh(0, "cat /home/ubuntu/who"),
        "ubuntu ubuntu /home/ubuntu\n/home/ubuntu\nroot\n"
    );
    let refused = bus.apply(&outbound_inventory("dave"), who, &[]).expect_exit(4);
    assert!(
        combined_output(&refused).contains("as `dave`: the user does not exist"),
        "{}",
        combined_output(&refused)
    );

    let reject = |port: &str, keywords: &str| {
        let task = format!(
            "    - iptables: {{chain: OUTPUT, protocol: tcp, destination_port: '{port}', syn: match, jump: REJECT}}\n{keywords}"
        );
        bus.apply(&outbound_inventory("root"), &task, &[])
    };
    let port = url.rsplit(':').next().unwrap();
    reject("23", "").expect_exit(0);
    for keywords in ["", "      revert_after: 3s\n"] {
        let lockout = reject(port, keywords).expect_exit(3);
        assert!(
            combined_output(&lockout).contains("restored: rule"),
            "{}",
            combined_output(&lockout)
        );
        let rules = hosts.sh(0, "iptables -S OUTPUT");
        assert!(rules.contains("--dport 23 ") && !rules.contains(port), "{rules}");
    }
}
