//! A plan neither drops a task nor fails because of something that it only expects.

use super::calls::{ALLOWED, PROBE};
use crate::support::project::Project;

/// A project whose first task removes `marker`, which the variable `found` then describes.
fn project_with_marker(keywords: &str, later_tasks: &str) -> Project {
    let project = Project::with_tasks(&format!(
        "
    - {{command: sh installer{keywords}}}
    - {{stat: {{path: marker}}, register: found}}
    - set_fact: {{is_gone: '{{{{ not found.stat.exists }}}}'}}{later_tasks}"
    ));
    project.write("installer", "rm marker; printf new > value");
    project.write("marker", "");
    project.write("value", "old");
    project
}

#[test]
fn a_command_that_is_only_expected_to_be_skipped_is_listed_but_not_pending() {
    let tasks = "
    - set_fact: {is_enabled: false}
    - {command: {argv: [touch, a b]}, when: is_gone, register: first}
    - {command: touch canary, when: first.changed, no_log: true}
    - {command: touch never, when: [is_enabled, is_gone]}";
    let project = project_with_marker(", changed_when: false", tasks);
    insta::assert_snapshot!(project.run(0, "plan --detailed-exitcode --out plan.json"));
    assert!(project.run(0, "apply plan.json").contains(ALLOWED));
    assert!(project.path("a b").exists() && project.path("canary").exists());

    let project = project_with_marker("", tasks);
    project.run(0, "plan --out plan.json");
    project.run(5, "apply --strict plan.json");
    assert!(!project.path("a b").exists());
}

#[test]
fn an_include_that_a_command_may_enable_is_conditional() {
    for (condition, runs) in
        [("not found.stat.exists", true), ("is_gone", true), ("[is_gone, 1 == 2]", false)]
    {
        let project = project_with_marker(
            "",
            &format!("\n    - {{include_tasks: more.yaml, when: {condition}}}"),
        );
        project.write("more.yaml", "- command: touch out");
        let plan = project.run(0, "plan --strict --out plan.json");
        assert_eq!(plan.contains("? command touch out"), runs, "{condition}\n{plan}");
        project.run(0, "apply plan.json");
        assert_eq!(project.path("out").exists(), runs, "{condition}");
    }
}

#[test]
fn a_file_that_a_command_may_rewrite_is_read_in_the_apply() {
    let project = project_with_marker(
        "",
        "
    - {slurp: {src: value}, register: file}
    - copy: {dest: out, content: 'is {{ file.content | b64decode }}'}",
    );
    assert!(project.run(0, "plan --out plan.json").contains("is (known after apply)"));
    project.run(0, "apply plan.json");
    assert_eq!(project.lines("out"), ["is new"]);
}

#[test]
fn an_error_after_an_unknown_condition_is_reported() {
    for conditions in ["[probe.rc == 0, typo]", "[probe.rc == 0, typo, false]"] {
        let project = Project::with_tasks(&format!(
            "{PROBE}\n    - {{file: {{path: missing, state: absent}}, when: {conditions}}}"
        ));
        let plan = project.run(0, "plan");
        assert!(plan.contains("this condition cannot be evaluated"), "{conditions}\n{plan}");
    }
}

#[test]
fn a_condition_on_items_does_not_drop_a_task_of_a_conditional_include() {
    let project = Project::with_tasks(&format!(
        "{PROBE}\n    - {{include_tasks: more.yaml, when: probe.rc == 0}}"
    ));
    project.write(
        "more.yaml",
        "- {command: 'touch {{ item.name }}', loop: [{name: out}, {}], when: item.name is defined}",
    );
    assert_eq!(project.run(0, "plan --out plan.json").matches("? command touch").count(), 1);
    project.run(0, "apply plan.json");
    assert!(project.path("out").exists());
}

#[test]
fn undefined_items_behind_an_unknown_condition_do_not_fail_the_plan() {
    for action in ["command: touch out", "include_tasks: more.yaml"] {
        let project = Project::with_tasks(&format!(
            "{PROBE}\n    - {{{action}, loop: '{{{{ undefined }}}}', when: probe.rc == 1}}"
        ));
        project.write("more.yaml", "- command: touch out");
        project.run(0, "plan --out plan.json");
        project.run(0, "apply plan.json");
        assert!(!project.path("out").exists());
    }
}

#[test]
fn a_template_with_a_backup_is_shown_although_the_old_content_is_unknown() {
    let project = Project::with_tasks(
        "\n    - shell: echo more >> out\n    - template: {src: in.j2, dest: out, backup: true}",
    );
    project.write("out", "old\n");
    project.write("in.j2", "first\nsecond\n");
    assert!(project.run(0, "plan --out plan.json").contains("+second"));
    project.run(0, "apply plan.json");
}

#[test]
#[ignore = "needs ssh-keygen"]
fn a_key_that_the_apply_generates_is_unknown() {
    for key in ["lookup('file', playbook_dir ~ '/key.pub')", "file.content | b64decode"] {
        let project = Project::with_tasks(&format!(
            "
    - openssh_keypair: {{path: '{{{{ playbook_dir }}}}/key', type: ed25519}}
    - {{slurp: {{src: '{{{{ playbook_dir }}}}/key.pub'}}, register: file}}
    - copy: {{dest: out, content: \"{{{{ ({key}).split()[0] }}}}\"}}"
        ));
        project.run(0, "plan --out plan.json");
        project.run(0, "apply plan.json");
        assert_eq!(project.lines("out"), ["ssh-ed25519"], "{key}");
    }
}

#[test]
fn a_file_may_become_secret_between_the_plan_and_its_task() {
    for is_first_run in [true, false] {
        let project = Project::with_tasks(&format!(
            "
    - {{shell: echo packaged >conf; echo 1, register: r}}
    - {{copy: {{dest: conf, content: hidden}}, no_log: true, when: (r.stdout == '1') == {is_first_run}}}
    - {{copy: {{dest: conf, content: plain}}, when: r.stdout == '1'}}"
        ));
        project.run(0, "plan --out plan.json");
        project.run(0, "apply plan.json");
        assert_eq!(project.lines("conf"), ["plain"]);
    }
}

#[test]
fn the_handler_of_a_secret_file_that_may_be_the_same_is_uncertain() {
    let project = Project::with_tasks(&format!(
        "{PROBE}
    - copy: {{dest: conf, content: \"{{{{ key }}}}\\n{{% if probe.rc == 0 %}}\\non\\n{{% endif %}}\\n\"}}
      notify: Reload
  handlers: [{{name: Reload, command: touch reloaded}}]"
    ));
    project.run(0, "apply --yes -e key=Secret-123456 --sensitive key");
    let plan = project.run(0, "plan -e key=Secret-123456 --sensitive key");
    assert!(plan.contains("? command touch reloaded"), "{plan}");
}
