//! `engine serve`: recurring jobs.

use super::local::{Folder, wait_for_exit};
use std::io::{BufRead, BufReader, Read, Write};
use std::time::Duration;

const SITE: &str = r#"
- hosts: web
  gather_facts: false
  tasks:
    - copy: {dest: "{{ playbook_dir }}/out", content: "{{ lookup('file', 'wanted') }}\n"}
"#;
const JOBS: &str = "jobs:\n  - {name: look, every: 1h, run: drift -i hosts}\n  - {name: approved, every: 1h, plans: approved}\n";

fn folder() -> Folder {
    let folder =
        Folder::new("web", &[("site.yaml", SITE), ("wanted", "one"), ("serve.yaml", JOBS)]);
    folder.engine(0, &["apply", "--yes"]);
    std::fs::create_dir(folder.path("approved")).unwrap();
    folder
}

#[test]
fn approved_plans_are_applied_once_and_drift_is_reported() {
    let folder = folder();
    folder.write("wanted", "two");
    folder.engine(0, &["plan", "--out", "approved/a.json"]);
    folder.write("out", "by hand\n");
    folder.engine(0, &["plan", "--out", "approved/b.json"]);
    let output = folder.engine(5, &["serve", "--once"]);
    assert!(
        output.contains("look: 1 resource of web drifted\n")
            && output.contains("look: exited with code 2 after"),
        "{output}"
    );
    assert!(
        output.contains("approved: ") && folder.path("approved/stale/a.json").exists(),
        "the host has changed: {output}"
    );
    assert!(folder.path("approved/applied/b.json").exists(), "{output}");
    assert_eq!(folder.read("out"), "two\n");
    assert!(
        folder.engine(0, &["serve", "--once"]).contains("approved: exited with code 0"),
        "there is no plan left"
    );
}

#[test]
fn a_plan_that_arrives_during_an_apply_is_kept() {
    let slow = "- hosts: web\n  gather_facts: false\n  tasks:\n    - shell: cd {{ playbook_dir }}; touch began; until [ -e go ]; do sleep 0.1; done\n";
    for command in [&["serve", "--once"][..], &["apply", "approved/plan.json"]] {
        let folder = folder();
        folder.write("slow.yaml", slow);
        folder.write("wanted", "two");
        folder.engine(0, &["plan", "slow.yaml", "--out", "approved/plan.json"]);
        folder.engine(0, &["plan", "--out", "next.json"]);
        folder.write("serve.yaml", "jobs: [{every: 1h, plans: approved}]\n");
        let first = folder.start(command);
        folder.wait_for("began");
        std::fs::rename(folder.path("next.json"), folder.path("approved/plan.json")).unwrap();
        folder.write("go", "");
        assert_eq!(wait_for_exit(first).0, Some(0));
        folder.engine(0, &["serve", "--once"]);
        assert_eq!(folder.read("out"), "two\n", "{command:?}");
        if command[0] == "serve" {
            assert!(folder.read("approved/applied/plan.json").contains("slow.yaml"));
            assert!(folder.read("approved/applied/plan-1.json").contains("site.yaml"));
        }
    }
}

/// The host `far` is unreachable while the file `away` exists.
const HOSTS_WITH_FAR: &str = r#"near
far ansible_ssh_executable=false ansible_connection="{{ 'ssh' if (inventory_dir ~ '/away') is exists else 'local' }}""#;

#[test]
fn a_plan_waits_for_a_host_that_is_away() {
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - shell: cd {{ playbook_dir }}; echo {{ inventory_hostname }} >>log\n";
    let folder = Folder::new(HOSTS_WITH_FAR, &[("site.yaml", site), ("serve.yaml", JOBS)]);
    std::fs::create_dir(folder.path("approved")).unwrap();
    folder.engine(0, &["plan", "--out", "approved/plan.json"]);
    folder.write("away", "");
    folder.engine(4, &["apply", "approved/plan.json", "--require-all-hosts"]);
    let output = folder.engine(4, &["serve", "--once"]);
    assert!(
        output.contains("look: unreachable: far") && !output.contains("of far drifted"),
        "{output}"
    );
    assert!(
        folder.path("approved/plan.json").exists() && folder.read("log").is_empty(),
        "{output}"
    );

    // The plan is also finished if it has reached only some of its hosts.
    folder.engine(5, &["apply", "approved/plan.json"]);
    std::fs::remove_file(folder.path("away")).unwrap();
    folder.engine(0, &["serve", "--once"]);
    assert!(folder.path("approved/applied/plan.json").exists());
    assert_eq!(folder.read("log"), "near\nfar\n");
}

#[test]
fn a_plan_that_a_killed_server_left_behind_is_applied() {
    let folder = folder();
    folder.write("wanted", "two");
    folder.engine(0, &["plan", "--out", "approved/plan.json.applying"]);
    folder.engine(0, &["serve", "--once"]);
    assert!(folder.path("approved/applied/plan.json").exists());
    assert_eq!(folder.read("out"), "two\n");
}

#[test]
fn metrics_are_served_until_shutdown() {
    let folder = folder();
    folder.write("out", "by hand\n");
    let mut server = folder.start(&["serve", "--listen", "127.0.0.1:0"]);
    let mut output = BufReader::new(server.stderr.take().unwrap());
    let mut line = String::new();
    output.read_line(&mut line).unwrap();
    let address = line
        .trim()
        .strip_prefix("metrics are at http://")
        .and_then(|rest| rest.strip_suffix("/metrics"))
        .unwrap_or_else(|| panic!("{line}"));
    let ask = |target: &str| {
        let mut stream = std::net::TcpStream::connect(address).unwrap();
        write!(stream, "GET {target} HTTP/1.1\r\nHost: here\r\n\r\n").unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).unwrap();
        answer
    };
    let is_told =
        || ask("/metrics").contains("engine_drifted_resources{job_name=\"look\",host=\"web\"} 1\n");
    assert!(
        (0..100).any(|_| is_told() || {
            std::thread::sleep(Duration::from_millis(100));
            false
        }),
        "{}",
        ask("/metrics")
    );
    assert!(
        ask("/healthz").starts_with("HTTP/1.1 200") && ask("/other").starts_with("HTTP/1.1 404")
    );
    let id = rustix::process::Pid::from_child(&server);
    rustix::process::kill_process(id, rustix::process::Signal::TERM).unwrap();
    assert!(server.wait().unwrap().success());
}

#[test]
fn running_jobs_finish_before_shutdown() {
    let folder = folder();
    folder.write("slow.yaml", &SITE.replace("    - copy:", "    - command: sleep 2\n    - copy:"));
    folder.write(
        "serve.yaml",
        "jobs: [{name: slow, every: 1h, run: apply --yes -i hosts slow.yaml}]\n",
    );
    folder.write("wanted", "two");
    let mut server = folder.start(&["serve", "--listen", "off"]);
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
    assert_eq!(folder.read("out"), "two\n");
}
