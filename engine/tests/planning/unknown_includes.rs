//! Includes whose file or items are known only after apply.

use super::calls::{ALLOWED, PROBE, REFUSED};
use crate::support::project::Project;

#[test]
fn each_pass_over_unknown_items_is_held_to_the_planned_tasks() {
    let project = Project::with_tasks(
        "
    - {command: seq 3, register: numbers}
    - set_fact: {previous: none}
    - {include_tasks: outer.yaml, loop: '{{ numbers.stdout_lines }}', loop_control: {index_var: index}}",
    );
    project.write(
        "outer.yaml",
        "- {include_tasks: inner.yaml, loop: [a, b], loop_control: {loop_var: letter}}
- shell: echo {{ index }} {{ previous }} >> log
- set_fact: {previous: '{{ item }}'}",
    );
    project.write("inner.yaml", "- file: {path: '{{ letter }}{{ item }}', state: absent}");
    project.write("b3", "");
    project.run(0, "plan --out plan.json --strict");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("log"), ["0 none", "1 1", "2 2"]);
    assert!(!project.path("b3").exists());
}

#[test]
fn a_file_that_includes_itself_may_repeat_its_tasks() {
    let project = Project::with_tasks("\n    - include_tasks: retry.yaml");
    project.write(
        "retry.yaml",
        "- {shell: 'echo x >> log; wc -l < log', register: count}\n- {include_tasks: retry.yaml, when: count.stdout | int < 4}",
    );
    project.run(0, "plan --out plan.json");
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("log").len(), 4);
}

#[test]
fn unlisted_tasks_destroy_nothing_and_run_no_program() {
    for (task, options, code) in [
        ("copy: {dest: out, content: x}", "", 0),
        ("copy: {dest: out, content: x}", " --strict", 5),
        ("file: {path: precious, state: absent}", "", 5),
        ("{command: rm precious, changed_when: false}", "", 5),
        ("raw: rm precious", "", 5),
        ("remover:", "", 5),
        ("marker: {path: out}", "", 5),
    ] {
        let project =
            Project::with_tasks(&format!("{PROBE}\n    - include_tasks: '{{{{ probe.stdout }}}}'"));
        project.write("x", format!("- {task}"));
        project.write("library/remover.py", "#!/bin/sh\nrm precious; echo '{}'\n");
        project.write("library/marker.py", super::refusals::MARKER_MODULE);
        project.write("precious", "");
        let plan = project.run(0, &format!("plan -v --out plan.json{options}"));
        assert_eq!(plan.contains("tasks that are not listed"), options.is_empty(), "{plan}");
        let output = project.run(code, "apply plan.json");
        assert!(output.contains(if code == 0 { ALLOWED } else { REFUSED }), "{task}\n{output}");
        assert!(project.path("precious").exists(), "{task}");
        assert_eq!(project.path("out").exists(), code == 0, "{task}");
    }
}

#[test]
fn a_file_that_appears_after_the_plan_is_refused() {
    let project = Project::with_tasks(
        "\n    - {command: sh generate, register: made}\n    - include_tasks: 'on-{{ made.stdout }}.yaml'",
    );
    project.write("generate", "echo '- copy: {dest: out, content: x}' > on-new.yaml; echo new");
    project.write("on-old.yaml", "- copy: {dest: old, content: x}");
    project.run(0, "plan --out plan.json");
    assert!(project.run(5, "apply plan.json").contains(REFUSED) && !project.path("out").exists());
}
