//! `--profile` reports where a plan or an apply spent its time.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::path::Path;

fn engine(directory: &Path, args: &[&str]) -> String {
    let mut command = launcher::engine();
    command
        .args(args)
        .args(["-i", "hosts", "site.yaml"])
        .current_dir(directory)
        .env("XDG_STATE_HOME", directory.join("state"));
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn timings_are_reported_as_text_and_as_a_trace() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    std::fs::write(directory.join("hosts"), "web ansible_connection=local\n").unwrap();
    let site = "- hosts: all\n  gather_facts: false\n  tasks:\n    - name: Rest\n      command: sleep 0.3\n    - name: Done\n      ping:\n";
    std::fs::write(directory.join("site.yaml"), site).unwrap();

    let output = engine(directory, &["apply", "--yes", "--profile"]);
    let (_, profile) =
        output.split_once("profile: ").unwrap_or_else(|| panic!("no profile in {output}"));
    let longest = profile.lines().skip_while(|line| !line.contains("longest")).nth(1).unwrap();
    assert!(longest.contains("Rest") && longest.contains("site.yaml:4"), "{profile}");
    assert!(profile.lines().any(|line| line.ends_with("web  connect")), "{profile}");

    let output = engine(directory, &["plan", "--profile=trace.json"]);
    assert!(!output.contains("profile: "), "{output}");
    let trace = std::fs::read(directory.join("trace.json")).unwrap();
    let trace: serde_json::Value = serde_json::from_slice(&trace).unwrap();
    let names: Vec<_> = trace["traceEvents"]
        .as_array()
        .unwrap()
        .iter()
        .map(|event| event["name"].as_str().unwrap())
        .collect();
    assert!(
        ["read", "Rest", "Done", "connect", "start the agent"]
            .iter()
            .all(|name| names.contains(name)),
        "{names:?}"
    );
    assert!(!engine(directory, &["plan"]).contains("profile"), "no profile without --profile");
}
