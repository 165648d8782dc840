//! `engine serve`: recurring jobs.

use super::local::{LocalProject, wait_for_exit};
use std::io::{BufRead, BufReader, Read, Write};
use std::time::Duration;

const SITE: &str = r#"
- hosts: web
  gather_facts: false
  tasks:
    - copy: {dest: "{{ playbook_dir }}/out", content: "{{ lookup('file', 'wanted') }}\n"}
"#;
const JOBS: &str = "jobs:\n  - {name: look, every: 1h, run: drift -i hosts}\n  - {name: approved, every: 1h, plans: approved}\n";

fn directory() -> LocalProject {
    let directory =
        LocalProject::new("web", &[("site.yaml", SITE), ("wanted", "one"), ("serve.yaml", JOBS)]);
    directory.engine(0, &["apply", "--yes"]);
    std::fs::create_dir(directory.path("approved")).unwrap();
    directory
}

#[test]
fn approved_plans_are_applied_once_and_drift_is_reported() {
    let directory = directory();
    directory.write("wanted", "two");
    directory.engine(0, &["plan", "--out", "approved/a.json"]);
    directory.write("out", "by hand\n");
    directory.engine(0, &["plan", "--out", "approved/b.json"]);
    let output = directory.engine(5, &["serve", "--once"]);
    assert!(
        output.contains("look: 1 resource of web drifted\n")
            && output.contains("look: exited with code 2 after"),
        "{output}"
    );
    assert!(
        output.contains("approved: ") && directory.path("approved/stale/a.json").exists(),
        "the host has changed: {output}"
    );
    assert!(directory.path("approved/applied/b.json").exists(), "{output}");
    assert_eq!(directory.read("out"), "two\n");
    assert!(
        directory.engine(0, &["serve", "--once"]).contains("approved: exited with code 0"),
        "there is no plan left"
    );
}

#[test]
fn a_plan_that_arrives_during_an_apply_is_kept() {
    let slow = "- hosts: web\n  gather_facts: false\n  tasks:\n    - shell: cd {{ playbook_dir }}; touch began; until [ -e go ]; do sleep 0.1; done\n";
    for command in [&["serve", "--once"][..], &["apply", "approved/plan.json"]] {
        let directory = directory();
        directory.write("slow.yaml", slow);
        directory.write("wanted", "two");
        directory.engine(0, &["plan", "slow.yaml", "--out", "approved/plan.json"]);
        directory.engine(0, &["plan", "--out", "next.json"]);
        directory.write("serve.yaml", "jobs: [{every: 1h, plans: approved}]\n");
        let first = directory.start(command);
        directory.wait_for("began");
        std::fs::rename(directory.path("next.json"), directory.path("approved/plan.json")).unwrap();
        directory.write("go", "");
        assert_eq!(wait_for_exit(first).0, Some(0));
        directory.engine(0, &["serve", "--once"]);
        assert_eq!(directory.read("out"), "two\n", "{command:?}");
        if command[0] == "serve" {
            assert!(directory.read("approved/applied/plan.json").contains("slow.yaml"));
            assert!(directory.read("approved/applied/plan-1.json").contains("site.yaml"));
        }
    }
}

/// The host `far` is unreachable while the file `away` exists.
const HOSTS_WITH_FAR: &str = r#"near
far ansible_ssh_executable=false ansible_connection="{{ 'ssh' if (inventory_dir ~ '/away') is exists else 'local' }}""#;

#[test]
fn a_plan_waits_for_a_host_that_is_away() {
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: cd {{ playbook_dir }}; echo {{ inventory_hostname }} >>log\n";
    let directory = LocalProject::new(HOSTS_WITH_FAR, &[("site.yaml", site), ("serve.yaml", JOBS)]);
    std::fs::create_dir(directory.path("approved")).unwrap();
    directory.engine(0, &["plan", "--out", "approved/plan.json"]);
    directory.write("away", "");
    directory.engine(4, &["apply", "approved/plan.json", "--require-all-hosts"]);
    let output = directory.engine(4, &["serve", "--once"]);
    assert!(
        output.contains("look: unreachable: far") && !output.contains("of far drifted"),
        "{output}"
    );
    assert!(
        directory.path("approved/plan.json").exists() && directory.read("log").is_empty(),
        "{output}"
    );

    // The plan is also finished if it has reached only some of its hosts.
    directory.engine(4, &["apply", "approved/plan.json"]);
    std::fs::remove_file(directory.path("away")).unwrap();
    directory.engine(0, &["serve", "--once"]);
    assert!(directory.path("approved/applied/plan.json").exists());
    assert_eq!(directory.read("log"), "near\nfar\n");
}

#[test]
fn a_plan_that_a_killed_server_left_behind_is_applied() {
    let directory = directory();
    directory.write("wanted", "two");
    directory.engine(0, &["plan", "--out", "approved/plan.json.applying"]);
    directory.engine(0, &["serve", "--once"]);
    assert!(directory.path("approved/applied/plan.json").exists());
    assert_eq!(directory.read("out"), "two\n");
}

#[test]
fn metrics_are_served_until_shutdown() {
    let directory = directory();
    directory.write("out", "by hand\n");
    let mut server = directory.start(&["serve", "--listen", "127.0.0.1:0"]);
    let mut output = BufReader::new(server.stderr.take().unwrap());
    let mut line = String::new();
    output.read_line(&mut line).unwrap();
    let address = line
        .trim()
        .strip_prefix("metrics are at http://")
        .and_then(|rest| rest.strip_suffix("/metrics"))
        .unwrap_or_else(|| panic!("{line}"));
    let http_get = |target: &str| {
        let mut stream = std::net::TcpStream::connect(address).unwrap();
        write!(stream, "GET {target} HTTP/1.1\r\nHost: here\r\n\r\n").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer
    };
    let reports_drift = || {
        http_get("/metrics")
            .contains("engine_drifted_resources{job_name=\"look\",host=\"web\"} 1\n")
    };
    assert!(
        (0..100).any(|_| reports_drift() || {
            std::thread::sleep(Duration::from_millis(100));
            false
        }),
        "{}",
        http_get("/metrics")
    );
    assert!(
        http_get("/healthz").starts_with("HTTP/1.1 200")
            && http_get("/other").starts_with("HTTP/1.1 404")
    );
    let id = rustix::process::Pid::from_child(&server);
    rustix::process::kill_process(id, rustix::process::Signal::TERM).unwrap();
    assert!(server.wait().unwrap().success());
}

#[test]
fn running_jobs_finish_before_shutdown() {
    let directory = directory();
    directory
        .write("slow.yaml", &SITE.replace("    - copy:", "    - command: sleep 2\n    - copy:"));
    directory.write(
        "serve.yaml",
        "jobs: [{name: slow, every: 1h, run: apply --yes -i hosts slow.yaml}]\n",
    );
    directory.write("wanted", "two");
    let mut server = directory.start(&["serve", "--listen", "off"]);
    let mut output = BufReader::new(server.stderr.take().unwrap()).lines();
    assert!(output.by_ref().any(|line| line.unwrap().starts_with("slow: ")), "the job has started");
    rustix::process::kill_process(
        rustix::process::Pid::from_child(&server),
        rustix::process::Signal::TERM,
    )
    .unwrap();
    let rest: Vec<String> = output.map(Result::unwrap).collect();
    assert!(server.wait().unwrap().success());
    assert!(rest.iter().any(|line| line.starts_with("slow: exited with code 0")), "{rest:?}");
    assert_eq!(directory.read("out"), "two\n");
}

#[test]
fn drift_notifies_once_for_each_new_finding() {
    let directory = directory();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    directory.write("ansible.cfg", &format!("[notify]\non = failure\nwebhook = {url}\n"));
    let (sender, alerts) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let mut request = BufReader::new(&stream);
            request.by_ref().lines().map_while(Result::ok).find(String::is_empty);
            let mut values =
                serde_json::Deserializer::from_reader(request).into_iter::<serde_json::Value>();
            sender.send(values.next().unwrap().unwrap().to_string()).unwrap();
            stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").unwrap();
        }
    });
    let is_sent = |args: &[&str], content: &str| {
        directory.write("out", content);
        directory.command(args).output().unwrap();
        let alert = alerts.try_recv();
        alert.inspect(|it| assert!(it.contains("file ") && !it.contains("by hand"), "{it}")).is_ok()
    };
    let contents = ["one\n", "by hand\n", "by hand\n", "one\n", "by hand\n"];
    let sent = contents.map(|content| is_sent(&["serve", "--once"], content));
    assert_eq!(sent, [false, true, false, false, true]);
    assert!(is_sent(&["drift"], "by hand\n"));
}
