//! `--prune` tells a deleted task or item from a skipped one, or reports that it cannot.

use super::orphans::{site, write_playbook};
use crate::support::project::Project;

const PRUNE: &str = "apply -y -i hosts --prune --prune-max 99";
const GRANT: &str = "copy: {dest: '{{ playbook_dir }}/out/{{ item.id }}', content: x}";

fn granted(project: &Project) -> String {
    "abcd".chars().filter(|id| project.path(&format!("out/{id}")).exists()).collect()
}

/// Returns a loop over people, of whom only those in `ops` pass the condition.
fn staff(action: &str, ops: &str, sales: &str) -> String {
    let people = ops.chars().map(|id| (id, "ops")).chain(sales.chars().map(|id| (id, "sales")));
    let items: Vec<_> =
        people.map(|(id, unit)| format!("{{id: {id}, unit: {unit}, shell: sh}}")).collect();
    format!("\n  - {{{action}, when: item.unit == 'ops', loop: [{}]}}", items.join(", "))
}

#[test]
fn a_leaver_is_removed_from_a_filtered_loop() {
    for action in [GRANT, "include_tasks: grant.yaml"] {
        let project = site("");
        project.write("grant.yaml", format!("- {GRANT}"));
        for (ops, sales) in [("ab", "c"), ("a", "cd"), ("", "cd")] {
            write_playbook(&project, &staff(action, ops, sales));
            project.run(0, PRUNE);
            assert_eq!(granted(&project), ops, "{action}");
        }
    }
}

#[test]
fn what_was_always_skipped_protects_nothing_else() {
    for skipped in [
        "copy: {dest: '@/{{ other }}', content: y}, when: false",
        "include_tasks: '{{ family }}.yaml', when: false",
        "include_role: {name: rare}, tags: never",
    ] {
        let project = site(&format!("\n  - import_tasks: guest.yaml\n  - {{{skipped}}}"));
        project.write("guest.yaml", staff(GRANT, "a", ""));
        project.write("roles/rare/tasks/main.yaml", "- ping:");
        project.run(0, PRUNE);
        write_playbook(&project, &format!("\n  - {{{skipped}}}"));
        project.run(0, PRUNE);
        assert_eq!(granted(&project), "", "{skipped}");
    }
}

#[test]
fn an_include_that_runs_once_keeps_its_nested_tasks() {
    let project = site(
        "\n  - {copy: {dest: @/marker, content: x}, register: marker}\n  - {include_tasks: '{{ \"outer\" }}.yaml', when: marker.changed}",
    );
    project.write("outer.yaml", "- include_tasks: inner.yaml");
    project.write("inner.yaml", staff(GRANT, "a", "b"));
    for _ in 0..3 {
        project.run(0, PRUNE);
        assert_eq!(granted(&project), "a");
    }
    project.run(0, "drift -i hosts");
}

#[test]
fn an_undecided_resource_is_work_left_until_it_is_settled() {
    let project = site(&staff(GRANT, "abc", ""));
    project.run(0, PRUNE);
    write_playbook(&project, &staff(GRANT, "a", "bc"));
    assert!(project.run(2, PRUNE).contains("the prune is incomplete"));
    let output = project.run(2, "drift -i hosts")
        + &project.run(0, "project settle -y -i hosts --drop --resource file\t*/b");
    let name = project.path("").file_name().unwrap().display().to_string();
    let output = output.replace(&project.path("").display().to_string(), "").replace(&name, "shop");
    insta::assert_snapshot!(output);
    project.run(2, PRUNE);
    project.run(0, "project settle -y -i hosts --keep --resource *\t*");
    project.run(0, PRUNE);
    project.run(0, "drift -i hosts");
    assert_eq!(granted(&project), "ac");
}

#[test]
fn an_edited_item_stays_although_another_item_mentions_it() {
    let project = site("");
    for (ops, sales, code) in [("ab", "", 0), ("a", "b", 2)] {
        write_playbook(&project, &staff(GRANT, ops, sales).replace("id: a,", "id: a, manager: b,"));
        project.run(code, PRUNE);
    }
    assert_eq!(granted(&project), "ab");
}
