//! A plan is bound to the files and real paths behind its names. A policy runs between the check of a
//! saved plan and its apply, so the tests use one to interfere at the later moment too.

use crate::support::project::Project;

const PLAN: &str = "plan --out plan.json";
const REMOVE: &str =
    "\n    - {name: Remove, file: {path: '{{ playbook_dir }}/spool', state: absent}}";

fn sh(project: &Project, script: &str) {
    let mut shell = std::process::Command::new("sh");
    assert!(shell.args(["-ec", script]).current_dir(project.path("")).status().unwrap().success());
}

/// Makes a `change` after the review, at either moment, and checks the exit code and whether `path` exists.
#[track_caller]
fn check(setup: &str, tasks: &str, change: &str, code: i32, (path, exists): (&str, bool)) {
    for is_late in [false, true] {
        let project = Project::with_tasks(tasks);
        sh(&project, setup);
        project.run(0, PLAN);
        project.write("policy", if is_late { change } else { "" });
        sh(&project, if is_late { "" } else { change });
        let printed = project.run(code, "apply plan.json --policy sh\tpolicy");
        assert_eq!(project.path(path).exists(), exists, "{printed}");
    }
}

#[test]
fn a_removed_directory_may_lose_files_but_not_gain_any() {
    let setup = "mkdir -p spool/a; touch spool/a/1 spool/2 spool/3";
    for gain in
        ["touch spool/a/new", "rm spool/2; touch spool/new", "rm spool/[23]; touch spool/new"]
    {
        check(setup, REMOVE, gain, 5, ("spool", true));
    }
    check("mkdir spool", REMOVE, "touch spool/new", 5, ("spool/new", true));
    for other in ["true", "rm spool/2", "echo more >>spool/3"] {
        check(setup, REMOVE, other, 0, ("spool", false));
    }
}

#[test]
fn the_apply_may_add_files_itself() {
    let tasks = format!("\n    - command: touch spool/new{REMOVE}");
    check("mkdir spool", &tasks, "true", 0, ("spool", false));
}

#[test]
fn only_a_directory_that_the_task_has_removed_before_may_fill_up() {
    for (setup, code) in [("mkdir spool", 0), ("true", 5)] {
        let project = Project::with_tasks(REMOVE);
        sh(&project, setup);
        project.run(0, "apply --yes");
        project.run(0, "apply --yes");
        project.write("spool/1", "");
        project.run(0, PLAN);
        project.write("spool/2", "");
        project.run(code, "apply plan.json");
        assert_eq!(project.path("spool").exists(), code == 5);
    }
}

#[test]
fn a_link_must_lead_where_it_led() {
    for task in [
        "copy: {dest: '{{ playbook_dir }}/current/out', content: x}",
        "command: {cmd: touch out, chdir: '{{ playbook_dir }}/current'}",
    ] {
        let tasks = format!("\n    - {task}");
        let setup = "mkdir one two; ln -s one current";
        check(setup, &tasks, "true", 0, ("one/out", true));
        check(setup, &tasks, "ln -sfn two current", 5, ("two/out", false));
        check(
            "mkdir current two",
            &tasks,
            "rmdir current; ln -s two current",
            5,
            ("two/out", false),
        );
    }
}
