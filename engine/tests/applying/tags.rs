//! Tags on the command line that no task has.

use crate::support::project::Project;

const SITE: &str = r#"
- hosts: localhost
  gather_facts: false
  vars: {system: Debian, computed: rendered}
  tasks:
    - {name: Drop the database, command: "true", tags: [destroy, "{{ computed }}"]}
    - include_tasks: setup-{{ system }}.yaml
    - include_role: {name: shop, apply: {tags: applied}}
"#;

fn project() -> Project {
    Project::new(&[
        ("site.yaml", SITE),
        ("setup-Debian.yaml", "- {debug: , tags: packages}"),
        ("roles/shop/tasks/main.yaml", "- include_tasks: more.yaml"),
        ("roles/shop/tasks/more.yaml", "- {block: [debug: ], tags: 'deep, deeper'}"),
    ])
}

#[test]
fn a_mistyped_tag_is_reported_before_any_task_runs() {
    for command in ["plan", "apply --yes"] {
        let output = project().run(1, &format!("{command} --skip-tags destory"));
        let error = "no task has the tag `destory`, which `--skip-tags` names";
        assert!(output.contains(error) && !output.contains("Drop the database"), "{output}");
        assert_eq!(output.matches("did you mean `destroy`?").count(), 1, "{output}");
    }
    let output = project().run(0, "plan --tags packges");
    assert!(
        output.contains("which `--tags` names") && output.contains("did you mean `packages`?"),
        "{output}"
    );
}

#[test]
fn special_tags_and_tags_in_includes_are_known() {
    let output = project()
        .run(0, "plan --tags all,never,rendered,applied --skip-tags packages,deeper,always");
    assert!(!output.contains("no task has"), "{output}");
}
