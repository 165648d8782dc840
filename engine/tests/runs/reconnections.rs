//! A run keeps its progress and its declarations when a new agent takes over, as after a reboot.

use crate::support::project::Project;

const APPLY: &str = "apply -i hosts --yes";
const WRITE: &str = "{copy: {dest: kept, content: kept}}";
const MIGRATE: &str = "{shell: echo migrated >>log}";
const RESET: &str = "{meta: reset_connection}";
const FIRST_GATE: &str = "{assert: {that: stage | int > 0}}";
const SECOND_GATE: &str = "{command: 'test {{ stage }} = 2'}";

fn project(tasks: &[&str]) -> Project {
    let playbook = format!("- {{hosts: all, gather_facts: false, tasks: [{}]}}", tasks.join(", "));
    Project::new(&[("hosts", "a ansible_connection=local"), ("site.yaml", &playbook)])
}

#[test]
fn a_second_resume_repeats_no_command() {
    for tasks in [
        [MIGRATE, FIRST_GATE, RESET, SECOND_GATE],
        [MIGRATE, RESET, FIRST_GATE, SECOND_GATE],
        [MIGRATE, FIRST_GATE, "{wait_for_connection: }", SECOND_GATE],
    ] {
        let project = project(&tasks);
        project.run(3, &format!("{APPLY} -e stage=0"));
        project.run(3, &format!("{APPLY} -e stage=1 --resume"));
        project.run(0, &format!("{APPLY} -e stage=2 --resume"));
        assert_eq!(project.lines("log"), ["migrated"], "{tasks:?}");
    }
}

#[test]
fn a_resume_prunes_nothing_that_it_has_replayed() {
    for tasks in [
        &[WRITE, FIRST_GATE, RESET, MIGRATE][..],
        &[WRITE, FIRST_GATE, RESET],
        &[WRITE, RESET, MIGRATE, FIRST_GATE],
        &[WRITE, RESET, MIGRATE, RESET, SECOND_GATE],
    ] {
        let project = project(tasks);
        project.run(3, &format!("{APPLY} -e stage=0"));
        project.run(0, &format!("{APPLY} -e stage=2 --resume --prune"));
        assert_eq!(project.lines("kept"), ["kept"], "{tasks:?}");
        project.write("kept", "by hand");
        project.run(2, "drift -i hosts");
    }
}

#[test]
fn a_command_after_an_edited_task_is_not_repeated_by_a_second_resume() {
    let edited = "{copy: {dest: conf, content: '{{ version }}'}}";
    let gate = "{assert: {that: stage | int != 1}}";
    let project = project(&[WRITE, RESET, edited, gate, MIGRATE, SECOND_GATE]);
    project.run(3, &format!("{APPLY} -e stage=0 -e version=old"));
    project.write("kept", "by hand");
    project.run(3, &format!("{APPLY} -e stage=1 -e version=new --resume"));
    let output = project.run(3, &format!("{APPLY} -e stage=2 -e version=new --resume"));
    assert!(output.contains("cannot resume"), "{output}");
    assert_eq!(project.lines("log"), ["migrated"]);
}

#[test]
fn an_unwritable_journal_causes_no_prune() {
    let project = project(&[WRITE, RESET, MIGRATE]);
    project.run(0, APPLY);
    std::fs::remove_dir_all(project.path(".state/engine/runs")).unwrap();
    project.write(".state/engine/runs", "");
    let output = project.run(0, &format!("{APPLY} --prune"));
    assert!(output.contains("it cannot be resumed"), "{output}");
    assert_eq!(project.lines("kept"), ["kept"]);
}
