//! A task that depends on a change is that change's handler.

use super::{APPLY, UNDO, project, write_playbook};
use crate::support::launcher;
use crate::support::project::Project;

const WRITE: &str =
    "{name: Write, copy: {dest: '{{ root }}/conf', content: '{{ release }}'}, register: table}";
const COMPILE: &str = "{name: Compile, shell: 'cp {{ root }}/conf {{ root }}/db; echo ran >>{{ root }}/log', when: table is changed}";
const GATE: &str = "{assert: {that: is_open | default(true) | bool}}";

fn site(keywords: &str, tasks: &[&str]) -> Project {
    let project = project();
    write_playbook(&project, keywords, tasks);
    project
}

fn apply(project: &Project, code: i32, variables: &str) -> String {
    let options: Vec<String> = variables.split(' ').map(|it| format!("-e {it}")).collect();
    project.run(code, &format!("{APPLY} {}", options.join(" ")))
}

#[test]
fn reverting_the_commit_after_an_undo_runs_the_dependents_once() {
    for compile in [COMPILE.to_owned(), COMPILE.replace("when:", "changed_when: false, when:")] {
        let project = site("", &[WRITE, &compile]);
        apply(&project, 0, "release=good");
        apply(&project, 0, "release=bad");
        project.run(2, UNDO);
        assert!(project.run(2, "drift -i hosts").contains("when table is changed"));
        assert!(
            project.run(0, "plan -i hosts -e release=good").contains("`Write` counts as changed")
        );
        for _ in 0..2 {
            apply(&project, 0, "release=good");
            assert_eq!(
                (project.lines("a/db").concat(), project.lines("a/log").len()),
                ("good".into(), 3)
            );
        }
        project.run(0, "drift -i hosts");
    }
}

#[test]
fn a_retry_runs_only_the_dependents_that_a_failure_has_skipped() {
    let template =
        "{name: Write, template: {src: conf.j2, dest: '{{ root }}/conf'}, register: table}";
    let items = COMPILE
        .replace("when: table is changed", "when: item.changed, loop: '{{ table.results }}'");
    let looped = WRITE.replace("register", "loop: [1], register");
    for tasks in [
        [WRITE, GATE, COMPILE],
        [WRITE, COMPILE, GATE],
        [template, GATE, COMPILE],
        [&looped, GATE, &items],
    ] {
        let project = site("", &tasks);
        project.write("conf.j2", "{{ release }}");
        apply(&project, 3, "release=one is_open=false");
        for _ in 0..2 {
            apply(&project, 0, "release=one");
            assert_eq!(project.lines("a/log"), ["ran"], "{tasks:?}");
        }
    }
}

/// Returns playbooks in which `COMPILE` is in an include or a later play. `before` and `after` are the tasks around it.
fn distant_dependents(before: &str, after: &str) -> Vec<Project> {
    let play = |name: &str, tasks: &str| {
        format!("- {{name: {name}, hosts: all, gather_facts: false, tasks: [{tasks}]}}\n")
    };
    let include = "{include_tasks: outer.yaml}";
    let playbooks = [
        play("All", &format!("{WRITE}, {before}, {include}, {after}")),
        play("All", &format!("{WRITE}, {before}, {{include_role: {{name: db}}}}, {after}")),
        play("First", WRITE)
            + &play("Second", before)
            + &play("Third", &format!("{COMPILE}, {after}")),
        play("Same", WRITE) + &play("Same", before) + &play("Same", &format!("{include}, {after}")),
    ];
    let to_project = |playbook: String| {
        let project = project();
        project.write("site.yaml", playbook);
        project.write("outer.yaml", "- include_tasks: inner.yaml");
        project.write("inner.yaml", format!("- {COMPILE}"));
        let unconditional = COMPILE.replace(", when: table is changed", "");
        project.write(
            "roles/db/tasks/main.yaml",
            format!("- {{block: [{unconditional}], when: table is changed}}"),
        );
        project
    };
    playbooks.into_iter().map(to_project).collect()
}

#[test]
fn dependents_in_includes_and_later_plays_run_once_after_a_failure() {
    let idle = "{debug: {}}";
    for project in distant_dependents(GATE, idle).into_iter().chain(distant_dependents(idle, GATE))
    {
        apply(&project, 3, "release=one is_open=false");
        for _ in 0..2 {
            apply(&project, 0, "release=one");
            assert_eq!(project.lines("a/log"), ["ran"], "{:?}", project.lines("site.yaml"));
        }
    }
}

#[test]
fn dependents_in_includes_and_later_plays_run_once_after_an_undo() {
    for project in distant_dependents(GATE, GATE) {
        apply(&project, 0, "release=good");
        apply(&project, 0, "release=bad");
        project.run(2, UNDO);
        for _ in 0..2 {
            apply(&project, 0, "release=good");
            let found = (project.lines("a/db").concat(), project.lines("a/log").len());
            assert_eq!(found, ("good".into(), 3), "{:?}", project.lines("site.yaml"));
        }
        project.run(0, "drift -i hosts");
    }
}

#[test]
fn a_conditional_include_is_repeated_only_if_it_was_cut_short() {
    let include = "{include_tasks: outer.yaml, when: table is changed}";
    let compile = COMPILE.replace(", when: table is changed", "");
    let (nested, idle) = ("{include_tasks: inner.yaml}", "{debug: {}}");
    let guarded = format!("{{block: [{compile}], rescue: [{idle}]}}");
    let with_cleanup = |tasks: &str| format!("{{block: [{tasks}], always: [{idle}]}}");
    let second_item = "{assert: {that: item == 1 or is_open | default(true) | bool}}";
    let looped = include.replace("when:", "loop: [1, 2], when:");
    // The tasks after `WRITE`, those of the include, and how often they compile in all.
    for (tasks, included, count) in [
        (format!("{include}, {GATE}"), compile.clone(), 1),
        (format!("{include}, {GATE}"), nested.to_owned(), 1),
        (format!("{include}, {GATE}"), guarded, 1),
        (format!("{include}, {GATE}, {include}"), compile.clone(), 3),
        (format!("{include}, {GATE}, {COMPILE}"), idle.to_owned(), 1),
        (include.to_owned(), format!("{GATE}, {nested}"), 1),
        (include.to_owned(), format!("{nested}, {GATE}"), 2),
        (include.to_owned(), with_cleanup(&format!("{GATE}, {compile}")), 1),
        (with_cleanup(include), format!("{GATE}, {compile}"), 1),
        (looped, format!("{second_item}, {compile}"), 3),
    ] {
        let project = site("", &[WRITE, &tasks]);
        project.write("outer.yaml", format!("[{included}]"));
        project.write("inner.yaml", format!("[{compile}]"));
        apply(&project, 3, "release=one is_open=false");
        for _ in 0..2 {
            apply(&project, 0, "release=one");
            assert_eq!(project.lines("a/log").len(), count, "{tasks} with {included}");
        }
    }
}

#[test]
fn a_variable_that_an_include_or_a_later_play_registers_itself_is_another_one() {
    let create = "{file: {path: '{{ root }}/data', state: directory}, register: table}";
    let project = project();
    project.write("own.yaml", format!("[{WRITE}, {COMPILE}]"));
    let play = |tasks: String| format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}]}}\n");
    let first = play(format!("{create}, {GATE}, {{include_tasks: own.yaml}}"));
    project.write("site.yaml", first + &play(format!("{WRITE}, {COMPILE}")));
    apply(&project, 3, "release=one is_open=false");
    apply(&project, 0, "release=one");
}

#[test]
fn a_saved_plan_and_a_resume_run_them_too() {
    for commands in [
        &["plan -i hosts -e release=one --out plan.json", "apply plan.json -e release=one"][..],
        &["apply -i hosts --yes -e release=one --resume"],
    ] {
        let project = site("", &[WRITE, GATE, COMPILE]);
        apply(&project, 3, "release=one is_open=false");
        commands.iter().for_each(|command| _ = project.run(0, command));
        apply(&project, 0, "release=one");
        assert_eq!(project.lines("a/log"), ["ran"], "{commands:?}");
    }
}

#[test]
fn other_changes_leave_work_and_repeat_nothing() {
    let create =
        "{name: Create, file: {path: '{{ root }}/data', state: directory}, register: table}";
    let project = site("", &[create, GATE, COMPILE]);
    apply(&project, 3, "is_open=false");
    assert!(apply(&project, 2, "is_open=true").contains("do their work yourself"));
    assert!(!project.path("a/log").exists());
    let mut discard =
        launcher::isolated(project.path(""), project.path(""), project.path(".state"));
    discard.args([
        "handlers",
        "discard",
        "-i",
        "hosts",
        "--handler",
        "when table is changed (Create)",
    ]);
    launcher::run(&mut discard, 0);
    apply(&project, 0, "is_open=true");
}

#[test]
fn a_change_that_changed_when_denies_leaves_no_record() {
    let project =
        site("", &[&WRITE.replace("register", "changed_when: 1 > 2, register"), GATE, COMPILE]);
    apply(&project, 3, "release=one is_open=false");
    apply(&project, 0, "release=one");
    assert!(!project.path("a/log").exists());
}

#[test]
fn dependents_that_tags_leave_out_stay_pending_until_a_whole_apply() {
    let selected = "{shell: 'echo ran >>{{ root }}/selected', when: table is changed}";
    let project = site("", &[WRITE, selected, &COMPILE.replace("when:", "tags: late, when:")]);
    for _ in 0..2 {
        project.run(0, &format!("{APPLY} -e release=one --skip-tags late"));
    }
    assert_eq!(project.lines("a/selected"), ["ran"]);
    project.run(2, "drift -i hosts");
    for _ in 0..2 {
        apply(&project, 0, "release=one");
        assert_eq!(project.lines("a/log"), ["ran"]);
    }
}
