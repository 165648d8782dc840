//! The apply of a saved plan refuses an unreviewed change before making it.

use crate::support::project::Project;

/// A module that supports check mode, and creates the file `path`.
pub(crate) const MARKER_MODULE: &str = r#"#!/usr/bin/python3
import os
from ansible.module_utils.basic import AnsibleModule
module = AnsibleModule(dict(path=dict(required=True)), supports_check_mode=True)
missing = not os.path.exists(module.params["path"])
if missing and not module.check_mode:
    open(module.params["path"], "w").close()
module.exit_json(changed=missing, answer=42)
"#;

/// A task that the plan treats as read-only. During the apply, it simulates an outside change to
/// the host.
const TAMPER: &str = "
    - {shell: rm marker done; echo precious > stray, changed_when: false}
    - {stat: {path: stray}, register: stray}";

#[test]
fn every_kind_of_task_is_refused_before_it_acts() {
    for task in [
        "{file: {path: stray, state: absent}}",
        "{copy: {dest: marker, content: ''}, ignore_errors: true}",
        "{copy: {dest: marker, content: ''}, failed_when: false, retries: 2, delay: 0}",
        "{lineinfile: {path: stray, line: ours, backup: true}, when: stray.stat.exists}",
        "{command: touch marker, args: {creates: done}}",
        "{command: touch marker, when: stray.stat.exists, changed_when: false}",
        "{command: touch marker, when: stray.stat.exists, async: 10, poll: 1}",
        "{raw: touch marker, when: stray.stat.exists}",
        "{fetch: {src: stray, dest: marker, flat: true}, when: stray.stat.exists}",
        "{tempfile: {path: .}, when: stray.stat.exists}",
        "{marker: {path: marker}}",
        "{block: [{copy: {dest: marker, content: ''}}], rescue: [{file: {path: stray, state: absent}}]}",
    ] {
        let project = Project::with_tasks(&format!(
            "{TAMPER}\n    - {task}\n    - copy: {{dest: last, content: reviewed}}"
        ));
        [("marker", ""), ("done", ""), ("library/marker.py", MARKER_MODULE)]
            .iter()
            .for_each(|(name, text)| project.write(name, text));
        project.run(0, "plan --strict --out plan.json");
        let output = project.run(5, "apply plan.json");
        assert!(
            output.contains("was stopped before a change that is not in the plan"),
            "{task}\n{output}"
        );
        let entries = std::fs::read_dir(project.path("."))
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap());
        let mut names: Vec<String> = entries.filter(|name| !name.starts_with('.')).collect();
        names.sort();
        assert_eq!(names, ["library", "plan.json", "site.yaml", "stray"], "{task}\n{output}");
        assert_eq!(project.lines("stray"), ["precious"], "{task}");
    }
}

#[test]
fn a_task_that_may_run_is_allowed_only_for_the_path_that_was_shown() {
    let project = Project::with_tasks(
        "
    - {command: echo name, register: name}
    - copy: {dest: \"{{ lookup('env', 'DIRECTORY') }}/{{ name.stdout }}\", content: text}",
    );
    ["a/keep", "b/keep"].iter().for_each(|name| project.write(name, ""));
    let plan = project.run_with(0, "plan --out plan.json", &[("DIRECTORY", "a")]);
    assert!(plan.contains("? copy a/(known after apply)"), "{plan}");
    project.run_with(5, "apply plan.json", &[("DIRECTORY", "b")]);
    assert!(!project.path("b/name").exists());
    project.run_with(0, "plan --out plan.json", &[("DIRECTORY", "a")]);
    project.run_with(0, "apply plan.json", &[("DIRECTORY", "a")]);
    assert_eq!(project.lines("a/name"), ["text"]);
}

#[test]
fn an_external_module_is_approved_with_its_arguments() {
    let project = Project::with_tasks(
        "\n    - marker: {path: \"{{ lookup('env', 'FILE') }}\"}\n      when: true",
    );
    project.write(
        "library/marker.py",
        "#!/bin/sh\n. \"$1\"; touch \"$path\"; echo '{\"changed\": true}'\n",
    );
    project.run_with(0, "plan --out plan.json", &[("FILE", "reviewed")]);
    project.run_with(5, "apply plan.json", &[("FILE", "other")]);
    assert!(!project.path("other").exists());
    project.run_with(0, "apply plan.json", &[("FILE", "reviewed")]);
    assert!(project.path("reviewed").exists());
}

#[test]
fn a_handler_runs_no_more_often_than_was_reviewed() {
    let project = Project::with_tasks(
        "
    - {copy: {dest: first, content: text}, notify: Count}
    - meta: flush_handlers
    - {shell: touch again, changed_when: false}
    - {stat: {path: again}, register: again, changed_when: again.stat.exists, notify: Count}
  handlers:
    - {name: Count, shell: echo ran >> count}",
    );
    project.run(0, "plan --out plan.json");
    project.run(5, "apply plan.json");
    assert_eq!(project.lines("count"), ["ran"]);
}

#[test]
fn commands_that_report_no_change_are_listed_but_not_counted() {
    let project = Project::with_tasks("\n    - {command: touch hidden, changed_when: false}");
    let plan = project.run(0, "plan --detailed-exitcode --out plan.json");
    for output in
        [plan, project.run(0, "show plan.json"), project.run(0, "show plan.json --format markdown")]
    {
        assert!(
            output.contains("no changes") && output.contains("! command touch hidden"),
            "{output}"
        );
    }
}

#[test]
fn the_apply_of_a_failed_plan_ends_where_the_plan_did() {
    let project = Project::with_tasks(
        "
    - {shell: touch input, changed_when: false}
    - copy: {dest: before, content: text}
    - slurp: {src: input}
    - copy: {dest: after, content: text}",
    );
    let plan = project.run(3, "plan --out plan.json");
    assert!(plan.contains("Saved, but the plan failed") && !plan.contains("Saved: "), "{plan}");
    project.run(5, "apply plan.json");
    assert!(project.path("before").exists() && !project.path("after").exists());
}

#[test]
#[ignore = "needs ssh"]
fn plan_that_reached_no_host_reports_it() {
    let project = Project::new(&[
        ("site.yaml", "- hosts: all\n  tasks: [ping: ]"),
        ("hosts", "web ansible_host=127.0.0.1 ansible_port=1"),
    ]);
    let plan = project.run(4, "plan -i hosts --out plan.json");
    assert!(plan.contains("Saved, but the plan reached no host"), "{plan}");
}

/// `released/0.1.0-c0b52f9c/plan.json` was written by that commit. It has concrete values for fields that
/// are now "known after apply".
#[test]
fn a_plan_of_the_second_release_is_stale() {
    let fixture = |name: &str| {
        std::fs::read_to_string(format!(
            "{}/tests/released/0.1.0-c0b52f9c/{name}",
            env!("CARGO_MANIFEST_DIR")
        ))
        .unwrap()
    };
    let project =
        Project::new(&[("site.yaml", &fixture("site.yaml")), ("plan.json", &fixture("plan.json"))]);
    ["epoch", "log", "old"].iter().for_each(|name| project.write(name, "before\n"));
    let output = project.run(5, "apply plan.json");
    assert!(output.contains("+(known after apply)"), "{output}");
    assert!(["epoch", "log", "old"].iter().all(|name| project.lines(name) == ["before"]));
}
