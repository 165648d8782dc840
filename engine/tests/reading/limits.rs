//! Input that would exhaust memory or never finish is rejected, with the responsible task or file
//! named. Runs are limited to 2 GiB.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::launcher;
use std::path::Path;
use std::process::Command;

/// Runs `engine` with a 2 GiB memory limit and returns its output and exit code.
fn run(dir: &Path, args: &[&str]) -> (String, Option<i32>) {
    let mut command = Command::new("sh");
    command
        .args(["-c", "ulimit -c 0; ulimit -v 2097152; exec \"$@\" 2>&1", "sh", launcher::ENGINE])
        .args(args);
    let output = command
        .current_dir(dir)
        .env("NO_COLOR", "1")
        .env("XDG_STATE_HOME", dir.join("state"))
        .output()
        .unwrap();
    (String::from_utf8_lossy(&output.stdout).into_owned(), output.status.code())
}

#[test]
fn oversized_template_results_are_refused_by_name() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("hosts"), "a ansible_connection=local\n").unwrap();
    let (text, list) = ("longer than 128 MiB", "more than 10000000 items");
    let greedy = [
        ("{{ 'x' | center(9999999999) | length }}", text),
        ("{{ 'x'.rjust(9999999999) | length }}", text),
        ("{{ '%9999999999d' | format(1) | length }}", text),
        ("{{ '%*d' | format(2000000000, 1) | length }}", text),
        ("{{ '{:>9999999999}'.format(1) | length }}", text),
        ("{{ ('x' * 100000).replace('x', 'y' * 100000) | length }}", text),
        ("{{ ('x' * 100000) | regex_replace('x', 'y' * 100000) | length }}", text),
        ("{{ ('a\n' * 100000) | indent(1000000) | length }}", text),
        (
            "{% set n = namespace(x='x') %}{% for i in range(64) %}{% set n.x = n.x ~ n.x %}{% endfor %}{{ n.x | length }}",
            text,
        ),
        (
            "{% for i in range(100000) %}{% for j in range(100000) %}text that has no end {% endfor %}{% endfor %}",
            text,
        ),
        ("{{ range(100) | permutations(6) | length }}", list),
        ("{{ range(1000) | product(range(1000), range(1000)) | length }}", list),
        ("{{ ([1] * 100000000) | length }}", list),
        ("{{ lookup('pipe', 'yes') | length }}", "`yes`: it printed more than 128 MiB"),
        ("{{ lookup('file', '/dev/zero') | length }}", "exceeds the file size limit of 256 MiB"),
    ];
    for (template, reason) in greedy {
        let task = serde_json::json!([{"hosts": "all", "gather_facts": false, "tasks": [{"name": "greedy", "debug": {"msg": template}}]}]);
        std::fs::write(dir.path().join("site.yaml"), task.to_string()).unwrap();
        let (output, code) = run(dir.path(), &["plan", "-i", "hosts", "site.yaml"]);
        assert_eq!(code, Some(3), "{template}: {output}");
        assert!(output.contains("greedy") && output.contains(reason), "{template}: {output}");
    }
}

#[test]
fn huge_numbers_with_small_results_are_evaluated() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("hosts"), "here ansible_connection=local\n").unwrap();
    let that = [
        "[] * 1000000000000000000 == []",
        "range(9223372036854775806, 9223372036854775807, 5) == [9223372036854775806]",
    ];
    let task = serde_json::json!([{"hosts": "all", "gather_facts": false, "tasks": [{"assert": {"that": that}}]}]);
    std::fs::write(dir.path().join("site.yaml"), task.to_string()).unwrap();
    let (output, code) = run(dir.path(), &["plan", "-i", "hosts", "site.yaml"]);
    assert_eq!(code, Some(0), "{output}");
}

#[test]
fn an_inventory_script_that_never_stops_printing_is_refused() {
    use std::os::unix::fs::PermissionsExt;
    let dir = tempfile::tempdir().unwrap();
    let script = dir.path().join("endless");
    std::fs::write(&script, "#!/bin/sh\nexec yes\n").unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
    let (output, code) = run(dir.path(), &["inventory", "-i", "endless", "--list"]);
    assert_eq!(code, Some(1), "{output}");
    assert!(output.contains("endless") && output.contains("more than 128 MiB"), "{output}");
}
