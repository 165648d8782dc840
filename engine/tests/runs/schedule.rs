//! `engine serve`: recurring jobs.

use super::local::Folder;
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
    let said = folder.engine(5, &["serve", "--once"]);
    assert!(
        said.contains("look: 1 resource of web drifted\n")
            && said.contains("look: exited with code 2 after"),
        "{said}"
    );
    assert!(
        said.contains("approved: ") && folder.path("approved/stale/a.json").exists(),
        "the host is not as it was: {said}"
    );
    assert!(folder.path("approved/applied/b.json").exists(), "{said}");
    assert_eq!(folder.read("out"), "two\n");
    assert!(
        folder.engine(0, &["serve", "--once"]).contains("approved: exited with code 0"),
        "there is no plan left"
    );
}

#[test]
fn metrics_are_served_until_shutdown() {
    let folder = folder();
    folder.write("out", "by hand\n");
    let mut server = folder.start(&["serve", "--listen", "127.0.0.1:0"]);
    let mut said = BufReader::new(server.stderr.take().unwrap());
    let mut line = String::new();
    said.read_line(&mut line).unwrap();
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
    let mut said = BufReader::new(server.stderr.take().unwrap()).lines();
    assert!(said.by_ref().any(|line| line.unwrap().starts_with("slow: ")), "the job has begun");
    rustix::process::kill_process(
        rustix::process::Pid::from_child(&server),
        rustix::process::Signal::TERM,
    )
    .unwrap();
    let rest: Vec<String> = said.map(Result::unwrap).collect();
    assert!(server.wait().unwrap().success());
    assert!(rest.iter().any(|line| line.starts_with("slow: exited with code 0")), "{rest:?}");
    assert_eq!(folder.read("out"), "two\n");
}
