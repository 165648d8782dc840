//! The playbook language: each `tests/reading/language/*.case` must give the per-host results
//! recorded with ansible-core 2.21.
//!
//! A case file consists of `-- NAME --` sections. Most are project files, of which `site.yml` is
//! run. These are special:
//!
//! - `hosts`: the inventory. The default has `a` and `b` in `g1` and `c` in `g2`, all local.
//! - `args`: extra command-line arguments.
//! - `expect`: `HOST|STATUS|TASK` lines, each followed by any `debug` output as `HOST|>|LINE`, and
//!   finally `exit CODE`.
//! - `here`: marks a case whose hosts write files that the playbook reads.
//! - `ssh`: marks a case that needs the SSH client.
//!
//! Cases without `here` run a second time as if their hosts were remote, which pipelines the tasks.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::support::{join_comments, launcher, replace_owner};
use std::collections::BTreeMap;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

const INVENTORY: &str = "[g1]\na\nb\n[g2]\nc\n[all:vars]\nansible_connection=local\n";

/// The time limit for one case.
const CASE_TIMEOUT: Duration = Duration::from_secs(60);

fn sections(text: &str) -> BTreeMap<String, String> {
    let mut sections = BTreeMap::new();
    let mut current = None;
    for line in text.lines() {
        match line.strip_prefix("-- ").and_then(|l| l.strip_suffix(" --")) {
            Some(name) => {
                current = Some(sections.entry(name.to_string()).or_insert_with(String::new))
            }
            None => {
                if let Some(section) = &mut current {
                    section.push_str(line);
                    section.push('\n');
                }
            }
        }
    }
    sections
}

fn write_files(dir: &Path, files: &BTreeMap<String, String>) {
    use std::os::unix::fs::PermissionsExt;
    std::fs::write(dir.join("hosts"), INVENTORY).unwrap();
    for (name, text) in
        files.iter().filter(|(name, _)| !["expect", "args", "here", "ssh"].contains(&name.as_str()))
    {
        let path = dir.join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
        if text.starts_with("#!") {
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        }
    }
}

/// Runs `engine` and returns its exit code and its stderr, with the results of a plain apply. If `as_remote` is set, hosts are treated as
/// remote.
fn run(dir: &Path, args: &[&str], as_remote: bool) -> (String, Option<i32>) {
    let output = std::fs::File::create(dir.join("said")).unwrap();
    let results = match args {
        ["apply", options @ ..] if !options.contains(&"--diff") => output.try_clone(),
        _ => std::fs::File::create(dir.join("told")),
    };
    let mut command = launcher::engine();
    command
        .args(args)
        .args(["-i", "hosts", "site.yml"])
        .current_dir(dir)
        .stdin(Stdio::null())
        .stdout(results.unwrap())
        .stderr(output)
        .env("NO_COLOR", "1")
        .env("XDG_CACHE_HOME", dir.join("cache"))
        .env("XDG_STATE_HOME", dir.join("state"))
        .envs(as_remote.then_some(("ENGINE_ASSUME_FAR", "1")));
    let mut child = command.spawn().unwrap();
    let started = Instant::now();
    while child.try_wait().unwrap().is_none() {
        if started.elapsed() > CASE_TIMEOUT {
            child.kill().unwrap();
            break;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    let code = child.wait().unwrap().code();
    (std::fs::read_to_string(dir.join("said")).unwrap(), code)
}

/// Splits a task's result line into status, host and remainder.
fn parse_result_line(line: &str) -> Option<(&str, &str, &str)> {
    let statuses = [
        "ok",
        "changed",
        "skipped",
        "failed",
        "ignored",
        "rescued",
        "unreachable",
        "unknown",
        "item",
        "again",
    ];
    let (status, rest) = line.trim_start().split_once("  ")?;
    let (host, rest) = rest.split_once("  ")?;
    (statuses.contains(&status) && line.find(status) == Some(11 - status.len()))
        .then_some((status, host, rest))
}

/// Whether a task is an include or `meta`, which Ansible reports differently.
fn is_include_or_meta(task: &str) -> bool {
    let bare = task.rsplit(" : ").next().unwrap_or(task);
    let silent = ["inc", "ansible.builtin.inc", "meta"];
    let includes_role = task.split(" : ").any(|part| part.ends_with("include_role"));
    includes_role
        || silent.iter().any(|start| bare.starts_with(start)) && !bare.starts_with("include_vars")
}

/// Converts the output into the format of `expect`, grouped by host.
fn to_expect_format(output: &str, code: Option<i32>) -> String {
    let mut hosts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    let (mut host, mut in_task_output) = (None, false);
    for line in output.lines() {
        if line.starts_with("failed: ") || line.starts_with("unreachable: ") {
            break;
        }
        if !line.starts_with(' ') {
            in_task_output = false;
        }
        if let Some((status, name, rest)) = parse_result_line(line) {
            in_task_output = matches!(status, "ok" | "changed" | "item");
            host = Some(name.to_string());
            if matches!(status, "item" | "again") {
                continue;
            }
            let task = rest.rsplit_once("  ").map_or(rest, |(task, _)| task);
            let task = task.split(" (on ").next().unwrap_or(task);
            let status = if status == "rescued" { "failed" } else { status };
            let lines = hosts.entry(name.to_string()).or_default();
            if !is_include_or_meta(task) || !matches!(status, "ok" | "changed") {
                lines.push(format!("{name}|{status}|{task}"));
            }
        } else if let (Some(text), Some(host), true) =
            (line.strip_prefix("    "), &host, in_task_output)
        {
            let detail = ["! ", "+ ", "~ ", "- "]
                .iter()
                .any(|sign| text.strip_prefix("         ").is_some_and(|t| t.starts_with(sign)));
            if !detail {
                let line = format!("{host}|>|{text}");
                hosts.entry(host.clone()).or_default().push(line);
            }
        }
    }
    let mut out = String::new();
    hosts.values().flatten().for_each(|line| writeln!(out, "{line}").unwrap());
    writeln!(out, "exit {}", code.map_or_else(|| "by a signal".to_string(), |c| c.to_string()))
        .unwrap();
    out
}

fn check_case(name: &str, files: &BTreeMap<String, String>, as_remote: bool) -> Option<String> {
    let dir = tempfile::tempdir().unwrap();
    write_files(dir.path(), files);
    let more: Vec<&str> =
        files.get("args").map(|a| a.split_whitespace().collect()).unwrap_or_default();
    let (output, code) = run(dir.path(), &[&["apply", "-y", "-v"][..], &more].concat(), as_remote);
    let (actual, expected) = (to_expect_format(&output, code), &files["expect"]);
    if actual == *expected {
        return None;
    }
    let diff = similar::TextDiff::from_lines(expected.as_str(), &actual);
    let tail: Vec<&str> = output.lines().filter(|l| !l.is_empty()).collect();
    let tail = tail[tail.len().saturating_sub(40)..].join("\n");
    let name = if as_remote { format!("{name}, far away") } else { name.to_owned() };
    Some(format!("== {name}\n{}\n-- stderr\n{tail}\n", diff.unified_diff().context_radius(2)))
}

/// Lists the files in `tests/reading/language` with this extension.
fn fixture_files(extension: &str) -> Vec<PathBuf> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reading/language");
    let mut paths: Vec<PathBuf> =
        std::fs::read_dir(dir).unwrap().map(|e| e.unwrap().path()).collect();
    paths.retain(|path| path.extension().is_some_and(|e| e == extension));
    paths.sort();
    paths
}

/// Returns the last command's stdout, with the directory's path masked.
fn read_stdout(dir: &Path) -> String {
    let canonical = dir.canonicalize().unwrap();
    replace_owner("root", &std::fs::read_to_string(dir.join("told")).unwrap())
        .replace(&canonical.display().to_string(), "DIR")
}

#[test]
fn playbook_results_match_ansible() {
    check_cases(false);
}

#[test]
#[ignore = "needs ssh"]
fn results_of_unreachable_hosts_match_ansible() {
    check_cases(true);
}

fn check_cases(with_ssh: bool) {
    let only = std::env::var("CASE").ok();
    let mut runs = Vec::new();
    for path in fixture_files("case") {
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        if only.as_ref().is_none_or(|o| name.contains(o.as_str())) {
            let files = Arc::new(sections(&std::fs::read_to_string(&path).unwrap()));
            if files.contains_key("ssh") != with_ssh {
                continue;
            }
            if !files.contains_key("here") {
                runs.push((name.clone(), files.clone(), true));
            }
            runs.push((name, files, false));
        }
    }
    assert!(!runs.is_empty(), "no case has this name");
    // Run cases in parallel, because they spend most of their time waiting.
    let runs = Mutex::new(runs);
    let next = || runs.lock().unwrap().pop();
    let problems = Mutex::new(Vec::new());
    std::thread::scope(|threads| {
        for _ in 0..4 {
            threads.spawn(|| {
                while let Some((name, files, as_remote)) = next() {
                    let found = check_case(&name, &files, as_remote);
                    problems.lock().unwrap().extend(found);
                }
            });
        }
    });
    let problems = problems.into_inner().unwrap();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// A plan with unknown values runs to the end and shows what each task depends on.
#[test]
fn plans_do_not_fail_for_what_they_cannot_know() {
    for path in fixture_files("plan") {
        let sections = sections(&std::fs::read_to_string(&path).unwrap());
        let Some(expected) = sections.get("expect") else { continue };
        let dir = tempfile::tempdir().unwrap();
        write_files(dir.path(), &sections);
        let (output, code) = run(dir.path(), &["plan"], false);
        let actual = format!("{}exit {}\n", read_stdout(dir.path()), code.unwrap());
        // Update the expected output in the same way as other snapshots.
        if std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always") {
            let text = std::fs::read_to_string(&path).unwrap();
            let (inputs, _) = text.split_once("-- expect --\n").unwrap();
            std::fs::write(&path, format!("{inputs}-- expect --\n{actual}")).unwrap();
            continue;
        }
        let diff = similar::TextDiff::from_lines(expected.as_str(), &actual);
        assert!(
            join_comments(&actual) == join_comments(expected),
            "{}:\n{}\n{output}",
            path.display(),
            diff.unified_diff()
        );
    }
}

/// A plan of file changes shows the same diff as `apply --diff`.
#[test]
fn plans_show_what_apply_does() {
    let text = std::fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reading/language/changes.plan"),
    )
    .unwrap();
    let dir = tempfile::tempdir().unwrap();
    write_files(dir.path(), &sections(&text));
    let (output, code) = run(dir.path(), &["plan", "--detailed-exitcode"], false);
    assert_eq!(code, Some(2), "{output}");
    let planned = read_stdout(dir.path());
    let (planned, _) = planned.rsplit_once("\nPlan: ").unwrap();
    let (output, code) = run(dir.path(), &["apply", "-y", "--diff"], false);
    assert_eq!(code, Some(0), "{output}");
    // The changes are between the results of the tasks and the totals.
    let applied = read_stdout(dir.path());
    let applied = &applied[applied.find("\na\n").unwrap() + 1..applied.rfind("\n\n").unwrap()];
    // A plan omits the name of a task that does not fit the line.
    let comment = regex::Regex::new(r"(\n +|  )# .*").unwrap();
    assert_eq!(
        comment.replace_all(planned.trim_end(), ""),
        comment.replace_all(applied.trim_end(), "")
    );
    assert!(
        planned.contains("handler-a") && planned.contains("rescued-b") && planned.contains("q-b"),
        "{planned}"
    );
}

/// `no_log` results, secret variables and values derived from them are never shown.
#[test]
fn secrets_are_shown_nowhere() {
    let site = "- hosts: a
  gather_facts: false
  vars: {word: hush-hush}
  tasks:
    - shell: echo {{ word }}; echo {{ word }} >&2; exit 1
      no_log: true
      register: r
      ignore_errors: true
    - debug: {msg: 'got {{ r.stdout }} {{ r.stdout | upper }}'}
    - debug: {var: r}
    - copy: {content: 'a\nb {{ r.stdout }}\n', dest: '{{ playbook_dir }}/f'}
    - copy: {content: 'x\ny {{ word }}\n', dest: '{{ playbook_dir }}/g'}
      no_log: true
    - set_fact: {made: '{{ r.stdout }}!'}
    - debug: {msg: '{{ item }}'}
      loop: ['{{ made }}', '{{ r }}']
    - shell: echo {{ made }}
      register: again
    - debug: {msg: '{{ item }} {{ word | length }}'}
      loop: ['{{ word }}']
      no_log: true
    - assert: {that: r.stdout == 'other', fail_msg: 'it is {{ r.stdout }}'}
      ignore_errors: true
    - fail: {msg: 'failed with {{ word }}'}
      no_log: true
";
    let dir = tempfile::tempdir().unwrap();
    write_files(dir.path(), &BTreeMap::from([("site.yml".to_string(), site.to_string())]));
    for args in [&["plan", "-vv"][..], &["apply", "-y", "-vvv", "--diff"]] {
        let (output, code) = run(dir.path(), args, false);
        let shown = format!("{output}{}", read_stdout(dir.path()));
        assert!(!shown.to_lowercase().contains("hush-hush"), "{args:?} shows the secret:\n{shown}");
        assert_eq!(code, Some(3), "{shown}");
    }
    assert!(std::fs::read_to_string(dir.path().join("f")).unwrap().contains("b hush-hush"));
}

/// Output from inventory scripts and hosts is data and is never evaluated as a template.
#[test]
fn data_is_never_code() {
    let script = "#!/bin/sh
echo '{\"all\": {\"hosts\": [\"a\"]}, \"_meta\": {\"hostvars\": {\"a\": {\"ansible_connection\": \"local\", \"x\": \"{{ 1 + 1 }}\"}}}}'
";
    let site = "- hosts: a
  gather_facts: false
  tasks:
    - shell: cat evil
      register: r
    - set_fact: {f: '{{ r.stdout }}', g: {h: ['{{ x }}']}}
    - debug: {msg: '{{ x }} {{ f }} {{ g.h[0] }} {{ hostvars.a.f }} {{ vars.f }} {{ r.stdout_lines[0] }}'}
    - debug: {msg: '{{ f }}'}
      loop: '{{ r.stdout_lines }}'
      loop_control: {label: '{{ item }}'}
    - debug: {msg: held}
      when: f == r.stdout
";
    let files =
        [("hosts", script), ("site.yml", site), ("evil", "{{ lookup('pipe', 'touch pwned') }}\n")];
    let dir = tempfile::tempdir().unwrap();
    write_files(dir.path(), &files.map(|(n, t)| (n.to_string(), t.to_string())).into());
    let site = site.replace("cat evil", &format!("cat {}/evil", dir.path().display()));
    std::fs::write(dir.path().join("site.yml"), site).unwrap();
    let (output, code) = run(dir.path(), &["apply", "-y", "-vv"], false);
    assert_eq!(code, Some(0), "{output}");
    assert!(
        output.contains("    {{ 1 + 1 }} {{ lookup") && output.contains("    held"),
        "{output}"
    );
    assert!(!dir.path().join("pwned").exists());
}
