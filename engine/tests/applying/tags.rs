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
    Project::with_tasks(" [{debug: , tags: deploy}]").run(1, "apply --yes --tags deplyo");
    // A file with another name may have this tag.
    let output = project().run(0, "plan --tags packges");
    assert!(
        output.contains("which `--tags` names") && output.contains("did you mean `packages`?"),
        "{output}"
    );
}

#[test]
fn a_mistyped_part_of_a_limit_is_an_error() {
    let project = project();
    let output = project.run(1, "plan -i localhost,primary --limit all:!primray");
    assert!(output.contains("did you mean `primary`?"), "{output}");
    project.run(1, "plan -i localhost,web1 --limit all:!web2");
    project.run(0, "plan -i localhost,web1 -c local --limit localhost,web2");
    // Some inventories have a group only while it has hosts.
    project.run(0, "plan -i localhost,primary -c local --limit all:!maintenance");
}

#[test]
fn special_tags_and_tags_in_includes_are_known() {
    let output = project()
        .run(0, "plan --tags all,never,rendered,applied --skip-tags packages,deeper,always");
    assert!(!output.contains("no task has"), "{output}");
}
