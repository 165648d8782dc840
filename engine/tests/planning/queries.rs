//! The queries that a plan runs by default, and what it does with answers that may change.

use super::observe::has_sandbox;
use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;

const QUERY: &str = "{command: cat state, register: r, changed_when: false}";

/// Returns a project that has been applied once. Its script then changes nothing, or `state` to `next`.
fn applied_project(tasks: &str) -> Project {
    let project = Project::with_tasks(&format!("\n    - command: sh step\n    - {QUERY}{tasks}"));
    project.write("step", "test ! -e next || cp next state");
    project.write("state", "old");
    project.write("more.yaml", "- {tempfile: {}, register: t}\n- copy: {dest: '{{ t.path }}', content: x}\n- command: mv {{ t.path }} out");
    project.run(0, "apply --yes");
    project
}

fn has_no_unknown_task(plan: &str) -> bool {
    !has_sandbox() || !plan.lines().any(|line| line.trim_start().starts_with("? "))
}

#[test]
fn only_registered_queries_run_by_default() {
    for (probe, options, is_known) in [
        (QUERY, "", true),
        ("{raw: cat state, register: r, changed_when: false}", "", true),
        (QUERY, "--no-observe", false),
        ("{command: cat state, register: r}", "", false),
        ("{shell: cat state; kill -0 1 2>&- || true, register: r, changed_when: false}", "", false),
    ] {
        let project = Project::with_tasks(&format!(
            "\n    - {probe}\n    - copy: {{dest: out, content: \"got {{{{ r.stdout }}}}\\n\"}}"
        ));
        project.write("state", "old");
        let plan = project.run(0, format!("plan --out plan.json {options}").trim_end());
        assert_eq!(plan.contains("\"got old\""), is_known && has_sandbox(), "{probe}\n{plan}");
        assert!(!plan.contains("warning"), "{plan}");
        project.run(0, "apply plan.json");
        assert_eq!(project.lines("out"), ["got old"]);
    }
}

#[test]
fn a_task_that_an_expected_answer_rules_out_runs_if_the_apply_changes_it() {
    for tasks in [
        "\n    - {command: touch out, when: r.stdout == 'new'}",
        "\n    - {copy: {dest: out, content: '{{ r.stdout }}'}, when: \"'new' in r.stdout_lines\"}",
        "\n    - {command: 'touch {{ item }}', loop: [out], when: r.stdout == 'new'}",
        "\n    - {shell: 'echo {{ item }} >out', loop: \"{{ r.stdout_lines | select('eq', 'new') }}\"}",
        "\n    - {include_tasks: more.yaml, when: r.stdout == 'new'}",
        "
    - set_fact: {is_new: \"{{ r.stdout == 'new' }}\"}
    - {command: touch out, when: is_new}",
        "
    - {set_fact: {is_new: true}, when: r.stdout == 'new'}
    - {command: touch out, when: is_new is defined}",
        "
    - {copy: {dest: flag, content: x}, when: r.stdout == 'new', register: flag}
    - {command: touch out, when: flag is changed}",
        "
    - {command: grep -q new state, register: found, changed_when: false, ignore_errors: true}
    - {command: touch out, when: found is succeeded}",
        "
    - {command: 'true', register: ran, changed_when: false, when: r.stdout == 'old'}
    - {command: touch out, when: ran is skipped}",
    ] {
        let project = applied_project(tasks);
        project.write("next", "new");
        let plan = project.run(0, "plan --out plan.json");
        assert!(has_no_unknown_task(&plan), "{tasks}\n{plan}");
        assert!(!project.path("out").exists());
        project.run(0, "apply plan.json");
        assert!(project.path("out").exists(), "{tasks}\n{plan}");
    }
}

#[test]
fn an_argument_from_an_expected_answer_keeps_a_placeholder() {
    let project = applied_project("\n    - {command: 'touch got-{{ r.stdout }}', when: r.rc == 0}");
    project.write("next", "new");
    let plan = project.run(0, "plan --out plan.json");
    assert!(plan.contains("touch got-(known after apply)"), "{plan}");
    project.run(0, "apply plan.json");
    assert!(project.path("got-new").exists());
}

#[test]
fn a_first_or_strict_plan_expects_nothing() {
    let project = applied_project("\n    - {command: touch out, when: r.stdout == 'new'}");
    project.write("next", "new");
    assert!(project.run(0, "plan --strict --out plan.json").contains("? command touch out"));
    project.run(0, "apply --strict plan.json");
    assert!(project.path("out").exists());
    let first = Project::with_tasks(&format!(
        "\n    - command: sh step\n    - {QUERY}\n    - {{command: touch out, when: r.stdout == 'new'}}"
    ));
    first.write("state", "old");
    assert!(first.run(0, "plan").contains("? command touch out"));
}

#[test]
fn a_removal_of_unknown_paths_is_never_ruled_out() {
    let project = applied_project(
        "\n    - {file: {path: '{{ r.stdout }}', state: absent}, when: r.stdout != 'old'}",
    );
    assert!(project.run(0, "plan").contains("? file (known after apply)"));
}

#[test]
fn an_answer_that_somebody_else_has_changed_enables_nothing() {
    let project = applied_project("\n    - {command: touch out, when: r.stdout == 'new'}");
    project.run(0, "plan --out plan.json");
    project.write("state", "new");
    project.run(if has_sandbox() { 5 } else { 0 }, "apply plan.json");
    assert_eq!(project.path("out").exists(), !has_sandbox());
}

#[test]
fn a_private_answer_decides_conditions_but_is_never_shown() {
    let project = Project::with_tasks(
        "
    - {shell: base64 <key, register: r, changed_when: false}
    - set_fact: {encoded: '{{ r.stdout }}'}
    - {command: touch never, when: encoded | length == 0}
    - {debug: {var: r}, when: 'r.stdout.split()[5] is defined'}
    - {command: 'touch {{ encoded }}', when: r.stdout | int(base=99) is defined}
    - {copy: {dest: out, content: '{{ encoded }}'}, when: r.rc == 0}",
    );
    project.write("key", "canary-text!");
    std::fs::set_permissions(project.path("key"), PermissionsExt::from_mode(0o600)).unwrap();
    let plan = project.run(0, "plan -vvv --out plan.json");
    assert!(!(plan.clone() + &project.lines("plan.json").concat()).contains("Y2FuYXJ5"), "{plan}");
    assert_eq!(project.run(0, "plan").contains("touch never"), !has_sandbox());
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("out"), ["Y2FuYXJ5LXRleHQh"]);
}

#[test]
fn a_query_that_cannot_run_makes_later_answers_expected() {
    let project = Project::with_tasks(&format!(
        "
    - {{shell: sh step, register: first, changed_when: false}}
    - {QUERY}
    - {{command: touch out, when: r.stdout == 'new'}}
    - copy: {{dest: applied, content: x}}"
    ));
    project.write("step", "kill -0 1 2>&-; test ! -e next || cp next state");
    project.write("state", "old");
    project.run(0, "apply --yes");
    project.write("next", "new");
    project.write("applied", "edited");
    let plan = project.run(0, "plan --out plan.json");
    assert!(has_no_unknown_task(&plan), "{plan}");
    project.run(0, "apply plan.json");
    assert!(project.path("out").exists());
}

#[test]
fn the_sandbox_judges_a_query_with_check_mode_off() {
    for (earlier, expected) in [("other", "got old"), ("state", "got (known after apply)")] {
        let project = Project::with_tasks(&format!(
            "
    - copy: {{dest: {earlier}, content: new}}
    - {{command: sh ask, register: r, changed_when: false, check_mode: false}}
    - copy: {{dest: out, content: 'got {{{{ r.stdout }}}}'}}"
        ));
        project.write("ask", "cat state");
        project.write("state", "old");
        let plan = project.run(0, "plan --out plan.json");
        assert!(plan.contains(expected) || !has_sandbox(), "{plan}");
        project.run(0, "apply plan.json");
    }
}
