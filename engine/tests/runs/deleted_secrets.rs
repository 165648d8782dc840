//! What a task deletes from a private file is nowhere in the host's records.

use crate::support::project::Project;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

const SECRET: &str = "Vt83kq0Pz71mwx4L";
const APPLY: &str = "apply --yes --project shop site.yaml";
const UNDO: &str = "undo --yes --project shop -i localhost, -c local";
const EDIT: &str = "lineinfile: {path: login, regexp: ^port, line: port=2}";

fn project() -> Project {
    let project = Project::new(&[("login", &format!("token={SECRET}\nport=1\n"))]);
    std::fs::set_permissions(project.path("login"), Permissions::from_mode(0o600)).unwrap();
    project
}

fn apply(project: &Project, code: i32, tasks: &str) {
    project.write(
        "site.yaml",
        format!("- hosts: localhost\n  gather_facts: false\n  tasks: [{tasks}]"),
    );
    project.run_with(code, APPLY, &[("USER", "ann")]);
}

fn lose_key(project: &Project) {
    std::fs::remove_file(project.path(".state/engine/key")).unwrap();
}

#[test]
fn every_way_of_deleting_encrypts_the_backup() {
    for task in [
        "file: {path: login, state: absent}",
        "copy: {dest: ./login, content: ''}",
        r#"copy: {dest: ./login, content: "port=1\n"}"#,
        "lineinfile: {path: login, regexp: ^token, state: absent}",
        "lineinfile: {path: login, line: 'token=Vt83kq0Pz71mwx4L', state: absent}",
        "replace: {path: login, regexp: 'token=.*', replace: 'token='}",
        "{lineinfile: {path: login, regexp: ^token, state: absent}, async: 30, poll: 0.1}",
        &format!("{EDIT}, file: {{path: login, state: absent}}"),
    ] {
        let project = project();
        apply(&project, 0, task);
        assert!(!project.state_contains(SECRET), "{task}");
        project.run(0, UNDO);
        assert_eq!(project.lines("login"), [&format!("token={SECRET}"), "port=1"], "{task}");
    }
}

#[test]
fn a_failed_run_keeps_no_deleted_text_for_its_resumption() {
    let project = project();
    apply(
        &project,
        3,
        "lineinfile: {path: login, regexp: ^token, state: absent}, command: 'false'",
    );
    assert!(!project.state_contains(SECRET));
}

#[test]
fn a_deletion_encrypts_the_backups_of_earlier_runs() {
    let project = project();
    apply(&project, 0, EDIT);
    assert!(project.state_contains(SECRET));
    apply(&project, 0, "file: {path: login, state: absent}");
    assert!(!project.state_contains(SECRET));

    project.run(0, UNDO);
    assert_eq!(project.lines("login")[1], "port=2");
}

#[test]
fn only_a_deletion_needs_the_key() {
    let (edited, deleted) = (project(), project());
    apply(&edited, 0, EDIT);
    lose_key(&edited);
    edited.run_named_undo(0, UNDO);
    assert_eq!(edited.lines("login")[1], "port=1");

    apply(&deleted, 0, "file: {path: login, state: absent}");
    lose_key(&deleted);
    let output = deleted.run_named_undo(2, UNDO);
    assert!(output.contains("encrypted with the key of ann@"), "{output}");
}

#[test]
fn the_ledger_has_no_private_text_and_still_finds_drift() {
    for task in [
        "copy: {dest: ./new, mode: '0600', content: SECRET}",
        "lineinfile: {path: new, mode: '0600', create: true, line: SECRET}",
        "blockinfile: {path: new, mode: '0600', create: true, block: SECRET}",
        "ini_file: {path: new, mode: '0600', section: db, option: login, value: SECRET}",
        "lineinfile: {path: new, create: true, line: 'url=https://me:SECRET@example.org'}",
    ] {
        let project = Project::new(&[]);
        apply(&project, 0, &task.replace("SECRET", SECRET));
        assert!(!project.state_contains(SECRET), "{task}");
        project.run(0, "drift -i localhost, -c local");
        let text = project.lines("new").join("\n");
        project.write("new", text.replace(SECRET, "other"));
        project.run(2, "drift -i localhost, -c local");
    }
}

#[test]
fn a_new_cron_file_with_a_secret_is_private() {
    let project = Project::with_tasks(
        " [cron: {name: a, user: root, cron_file: '{{ playbook_dir }}/{{ name }}', job: '{{ job }}'}]",
    );
    for (name, option, mode) in [("open", "", 0o644), ("closed", " --sensitive job", 0o600)] {
        project.run(0, &format!("{APPLY} -e name={name} -e job={SECRET}{option}"));
        assert_eq!(project.path(name).metadata().unwrap().permissions().mode() & 0o777, mode);
    }
}
