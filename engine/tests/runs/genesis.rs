//! Drift, undo and destroy of the files that `genesis` writes.

use super::orphans::site;
use crate::support::project::Project;

const APPLY: &str = "apply --yes -i hosts site.yaml";
const GENERATED: &str = r#"{"chain_id": "own", "validators": ["mine"]}"#;
const WITH_DATA: &str = "
  - {genesis: {path: @/g, data: @/blocks, state: own}, register: part}
  - genesis: {path: @/g, data: @/blocks, parts: ['{{ part }}'], set: {chain_id: x}}";
const WITHOUT_DATA: &str = "
  - {genesis: {path: @/g, state: own}, register: part}
  - genesis: {path: @/g, parts: ['{{ part.own }}'], set: {chain_id: x}}";

fn merged(tasks: &str) -> Project {
    let new_file = "\n  - genesis: {path: @/new, parts: [{validators: [a]}]}";
    let project = site(&format!("{tasks}{new_file}"));
    project.write("out/g", GENERATED);
    project.run(0, APPLY);
    project
}

#[test]
fn destroy_and_undo_remove_only_what_the_module_created() {
    for tasks in [WITH_DATA, WITHOUT_DATA] {
        for command in ["destroy", "undo"] {
            let project = merged(tasks);
            project.run(0, APPLY);
            let existing = || {
                ["g", "g.own", "g.own.merged", "new"]
                    .map(|it| project.path("out").join(it).exists())
            };
            assert_eq!(existing(), [true; 4]);
            let output = project.run(2, &format!("{command} --yes -i hosts site.yaml"));
            // Without `data`, an undo cannot know that the chain has not started.
            let is_undo = command == "undo";
            assert_eq!(existing(), [true, false, false, is_undo], "{tasks}\n{output}");
            assert_eq!(project.lines("out/g") == [GENERATED], is_undo && tasks == WITH_DATA);
        }
    }
}

#[test]
fn an_edit_to_the_genesis_of_a_started_node_is_drift() {
    let project = merged(WITH_DATA);
    project.write("out/blocks", "1");
    project.run(0, "drift -i hosts");
    project.write("out/g", project.lines("out/g").concat().replace("mine", "other"));
    let output = project.run(2, "drift -i hosts");
    assert!(output.contains("out/g "), "{output}");
}

#[test]
fn undo_keeps_the_genesis_that_a_node_has_started_with() {
    let project = merged(WITH_DATA);
    let agreed = project.lines("out/g");
    project.write("out/blocks/1", "");
    let output = project.run(2, "undo --yes -i hosts site.yaml");
    assert_eq!(project.lines("out/g"), agreed, "{output}");
    assert!(!project.path("out/g.own").exists(), "{output}");
}

#[test]
fn a_node_with_data_keeps_its_identity() {
    let project = site(
        "
  - genesis: {path: @/g, founders: all, part: {chain_id: x}, merge: [], data: @/blocks, identity: [@/id], removal_hint: ask Ann}
  - copy: {dest: '@/{{ item }}', content: '7'}
    loop: [id, other]",
    );
    let existing = || ["g", "id", "other"].map(|name| project.path("out").join(name).exists());
    project.run(0, APPLY);
    project.write("out/blocks", "1");
    let output = project.run(3, "undo --yes -i hosts site.yaml");
    assert!(output.contains("To remove the member, ask Ann"), "{output}");
    assert_eq!(existing(), [true; 3]);
    project.run(2, "destroy --yes -i hosts site.yaml");
    assert_eq!(existing(), [true, true, false]);

    project.run(0, APPLY);
    std::fs::remove_file(project.path("out/blocks")).unwrap();
    project.run(0, "destroy --yes -i hosts site.yaml");
    assert_eq!(existing(), [false; 3]);
}

#[test]
fn a_finished_genesis_is_copied_and_then_kept() {
    const PUBLISHED: &str = r#"{"validators":   ["x", "y"]}"#;
    let checksum =
        format!("sha256:{}", formats::digest::hex("sha256", PUBLISHED.as_bytes()).unwrap());
    for source in [
        "src: @/../net.json".to_owned(),
        format!("url: 'file://@/../net.json', checksum: '{checksum}'"),
    ] {
        let project = site(&format!("\n  - genesis: {{path: @/g, {source}}}"));
        project.write("net.json", PUBLISHED);
        project.write("out/g", GENERATED);
        project.run(0, "plan -i hosts site.yaml --out plan.json");
        project.run(0, "apply plan.json");
        assert_eq!(project.lines("out/g"), [PUBLISHED]);
        project.run(0, "plan -i hosts site.yaml --prune --detailed-exitcode");
        project.run(0, "drift -i hosts");

        project.write("net.json", r#"{"validators": ["z"]}"#);
        project.run(if source.starts_with("src") { 3 } else { 0 }, APPLY);
        assert_eq!(project.lines("out/g"), [PUBLISHED]);
    }
}

#[test]
fn a_genesis_of_your_own_never_changes_without_replace() {
    let project = site(
        "\n  - genesis: {path: @/g, merge: [], parts: [{config: {chainId: '{{ id }}'}, alloc: {}}]}",
    );
    project.run(0, &format!("{APPLY} -e id=15470"));
    let agreed = project.lines("out/g");
    assert!(agreed.concat().contains(r#""chainId": 15470"#));
    for lost in [None, Some("out/g.agreed")] {
        lost.inspect(|name| std::fs::remove_file(project.path(name)).unwrap());
        let output = project.run(3, &format!("{APPLY} -e id=15407"));
        assert!(output.contains("would change"), "{output}");
        assert_eq!(project.lines("out/g"), agreed);
    }
}
