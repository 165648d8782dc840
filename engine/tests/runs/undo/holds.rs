//! What an undo leaves alone, because reverting it would lose data or break something.

use super::{APPLY, UNDO, conf_contents, conf_task, project, write_playbook};
use crate::support::launcher;
use crate::support::project::Project;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

const SMALL_STORE: [(&str, &str); 1] = [("ENGINE_UNDO_MEGABYTES", "1")];

/// Undoes the last apply, and returns the list of what stays.
fn partial_undo(project: &Project) -> String {
    let output = project.run(2, UNDO).replace(project.path("").to_str().unwrap(), "");
    let (_, rest) = output.split_once("Cannot be undone:\n").unwrap();
    // The results follow, with their times.
    rest.split_inclusive('\n').take_while(|line| !line.starts_with("undo on ")).collect()
}

#[test]
fn moved_data_survives_undo_and_destroy() {
    let project = project();
    project.write("a/old/data", "x".repeat(2 << 20));
    project.write("b/old/data", "small");
    let copy = "{copy: {src: '{{ root }}/old/', dest: '{{ root }}/new/', remote_src: true}}";
    let grant = "{lineinfile: {path: '{{ root }}/admins', line: eve, create: true}}";
    write_playbook(&project, "", &[grant, copy, "{file: {path: '{{ root }}/old', state: absent}}"]);
    project.run_with(0, APPLY, &SMALL_STORE);
    insta::assert_snapshot!(partial_undo(&project));
    assert!(project.path("b/old/data").exists() && !project.path("b/new").exists());
    assert!(project.run(2, "destroy -i hosts --yes").contains("last copy"));
    assert!(project.path("a/new/data").exists());
}

#[test]
fn a_backup_stays_if_its_original_has_changed() {
    let project = project();
    let backup = "{copy: {src: '{{ root }}/conf', dest: '{{ root }}/saved', remote_src: true}}";
    write_playbook(&project, "", &[backup, "{shell: 'echo broken >a/conf; false'}"]);
    project.run(3, &format!("{APPLY} --undo-on-failure"));
    assert_eq!(project.lines("a/saved"), ["by hand"]);
    assert!(!project.path("b/saved").exists());
}

#[test]
fn a_link_keeps_its_release_if_the_previous_one_is_gone() {
    let project = project();
    project.write("a/1/program", "x".repeat(2 << 20));
    std::os::unix::fs::symlink("1", project.path("a/current")).unwrap();
    let tasks = [
        "{file: {path: '{{ root }}/2', state: directory}}",
        "{copy: {dest: '{{ root }}/2/program', content: two}}",
        "{file: {path: '{{ root }}/current', src: '2', state: link}}",
        "{file: {path: '{{ root }}/1', state: absent}}",
    ];
    write_playbook(&project, "", &tasks);
    project.run_with(0, APPLY, &SMALL_STORE);
    insta::assert_snapshot!(partial_undo(&project));
    assert_eq!(project.lines("a/current/program"), ["two"]);
}

#[test]
fn the_files_of_a_service_stay_together_and_an_unattended_undo_stops() {
    let project = project();
    project.write("a/password", "x".repeat(2 << 20));
    let tasks = [
        &conf_task("new"),
        "{copy: {dest: '{{ root }}/user', content: new}, notify: Reload}",
        "{copy: {dest: '{{ root }}/password', content: hunter2}, notify: Reload, no_log: true}",
        "{fail: }",
    ];
    write_playbook(&project, "handlers: [{name: Reload, debug: }]", &tasks);
    let limit = [("ENGINE_UNDO_MEGABYTES", "1")];
    let output = project.run_with(3, &format!("{APPLY} --undo-on-failure"), &limit);
    assert!(output.contains("the result would be partial"), "{output}");
    assert_eq!(conf_contents(&project), ["new", "by hand"]);
    insta::assert_snapshot!(partial_undo(&project));
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
    assert!(project.path("a/user").exists() && !project.path("b/user").exists());
}

#[test]
fn what_another_project_declares_stays() {
    let project = project();
    let tasks = [
        "{copy: {dest: '{{ root }}/shared', content: x}}",
        "{lineinfile: {path: '{{ root }}/conf', line: '!'}}",
    ];
    write_playbook(&project, "", &tasks);
    project.run(0, APPLY);
    std::fs::copy(project.path("site.yaml"), project.path("other.yaml")).unwrap();
    project.run(0, &format!("{APPLY} other.yaml --project other --limit a"));
    insta::assert_snapshot!(partial_undo(&project));
    assert_eq!(conf_contents(&project), ["by hand!", "by hand"]);
    assert!(project.path("a/shared").exists() && !project.path("b/shared").exists());
}

#[test]
fn an_edited_file_keeps_the_new_paths_that_it_names() {
    let project = project();
    let tasks = [
        &conf_task("include extra.conf; log {{ root }}/logs/access;"),
        "{copy: {dest: '{{ root }}/{{ item }}.conf', content: x}, loop: [extra, unused]}",
        "{file: {path: '{{ root }}/logs', state: directory}}",
    ];
    write_playbook(&project, "", &tasks);
    project.run(0, APPLY);
    project.write("a/conf", project.lines("a/conf").concat() + " # edited");
    project.run(2, UNDO);
    let exists = ["a/extra.conf", "a/logs", "a/unused.conf", "b/logs"]
        .map(|name| project.path(name).exists());
    assert_eq!(exists, [true, true, false, false]);
}

#[test]
fn a_removed_directory_is_not_merged_into_a_new_one() {
    let wipe = "{file: {path: '{{ root }}/data', state: absent}}";
    let recreate = "{file: {path: '{{ root }}/data/wal', state: directory}}";
    for (tasks, new_file) in [(&[wipe][..], "a/data/db"), (&[wipe, recreate], "a/data/wal/2")] {
        let project = project();
        for name in ["a/data/db", "a/data/wal/1", "b/data/db", "b/data/wal/1"] {
            project.write(name, "old");
        }
        write_playbook(&project, "", tasks);
        project.run(0, APPLY);
        project.write(new_file, "new");
        assert!(partial_undo(&project).contains("a/data has other files now"));
        assert!(!project.path("a/data/wal/1").exists());
        assert_eq!([project.lines(new_file), project.lines("b/data/wal/1")], [["new"], ["old"]]);

        std::fs::remove_file(project.path(new_file)).unwrap();
        project.run(0, UNDO);
        assert_eq!([project.lines("a/data/db"), project.lines("a/data/wal/1")], [["old"]; 2]);
    }
}

#[test]
#[ignore = "needs root"]
fn a_removed_directory_is_not_merged_into_one_that_cannot_be_listed() {
    let project = project();
    project.write("a/data/1", "old");
    write_playbook(&project, "", &["{file: {path: '{{ root }}/data', state: absent}}"]);
    project.run(0, APPLY);
    project.write("a/data/2", "new");
    std::fs::set_permissions(project.path("a/data"), Permissions::from_mode(0o300)).unwrap();
    let root = project.path("");
    let mut undo = launcher::isolate(Command::new("setpriv"), &root, &root, project.path(".state"));
    undo.args([
        "--inh-caps=-all",
        "--bounding-set=-dac_override,-dac_read_search",
        launcher::ENGINE,
    ]);
    let output = launcher::run(undo.args(UNDO.split(' ')), 2);
    assert!(output.contains("a/data for other files: Permission denied"), "{output}");
    assert!(!project.path("a/data/1").exists());
}

#[test]
fn a_revoked_key_returns_only_on_request() {
    let project = project();
    let key =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl leaver";
    project.write("a/keys", format!("{key}\n"));
    let revoke = "{lineinfile: {path: '{{ root }}/keys', regexp: leaver, state: absent}}";
    write_playbook(&project, "", &[revoke, &super::conf_task("new")]);
    project.run(0, APPLY);
    assert!(project.run(2, UNDO).contains("--restore-revoked"));
    assert_eq!(super::conf_contents(&project), ["by hand"; 2]);
    assert!(project.lines("a/keys").is_empty());
    project.run(0, &format!("{UNDO} --restore-revoked"));
    assert_eq!(project.lines("a/keys"), [key]);
}
