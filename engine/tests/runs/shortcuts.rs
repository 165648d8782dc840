//! A run that has not done its work does not exit with 0, and one that has done it does.

use super::orphans::{site, write_playbook};
use crate::support::launcher;
use std::process::Stdio;

const OPTIONS: &str = "-i hosts site.yaml --project shop";

#[test]
fn an_inherited_handler_sees_the_change_that_notified_it() {
    for keyword in ["when: written is changed", "loop: \"{{ [written] | select('changed') }}\""] {
        let project = site(&format!(
            "\n  - {{copy: {{dest: @/conf, content: x}}, register: written, notify: Restart}}\
             \n  - {{command: test -e @/healthy, changed_when: false}}\
             \n  handlers:\n  - {{name: Restart, command: touch @/restarted, {keyword}}}"
        ));
        let apply = format!("apply --yes {OPTIONS}");
        project.run(3, &apply);
        project.write("out/healthy", "");
        project.run(0, &apply);
        assert!(project.path("out/restarted").exists());
        project.run(0, "drift -i hosts");
    }
}

#[test]
fn history_lists_what_each_run_has_changed() {
    let tasks = |content: &str| {
        format!(
            "\n  - copy: {{dest: @/theirs, content: \"old\\n\"}}\n  - copy: {{dest: @/ours, content: {content}}}"
        )
    };
    let project = site("");
    for content in ["a", "b"] {
        write_playbook(&project, &tasks(content));
        project.run(0, &format!("apply --yes {OPTIONS}"));
    }
    let history = project.run(0, "history -v -i hosts");
    assert!(history.matches("out/ours").count() == 2 && !history.contains("theirs"), "{history}");
}

#[test]
fn a_query_does_not_make_an_undo_partial() {
    for (keyword, code) in [("changed_when: false", 0), ("changed_when: true", 2)] {
        let project = site(&format!(
            "\n  - {{command: 'true', {keyword}}}\n  - copy: {{dest: @/theirs, content: new}}"
        ));
        project.run(0, &format!("apply --yes {OPTIONS}"));
        project.run(code, &format!("undo --yes {OPTIONS}"));
        assert_eq!(project.lines("out/theirs"), ["old"]);
    }
}

#[test]
fn the_undo_of_a_killed_run_is_complete_if_the_playbook_has_no_commands() {
    for (last_task, code) in [("debug: {}", 0), ("command: 'true'", 2)] {
        let project = site(&format!(
            "\n  - copy: {{dest: @/new, content: x}}\n  - wait_for: {{path: @/never, timeout: 3}}\n  - {last_task}"
        ));
        let root = project.path("");
        let mut command = launcher::isolated(&root, &root, root.join(".state"));
        command.args(["apply", "--yes"]).args(OPTIONS.split(' '));
        let mut apply = command.stdin(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        while !project.path("out/new").exists() && apply.try_wait().unwrap().is_none() {
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        std::thread::sleep(std::time::Duration::from_millis(200));
        apply.kill().unwrap();
        apply.wait().unwrap();
        project.run(code, &format!("undo --yes {OPTIONS}"));
        assert!(!project.path("out/new").exists());
    }
}

#[test]
fn a_prune_after_a_move_of_the_repository_is_incomplete() {
    let project = site(
        "\n  - {lineinfile: {path: @/keys, create: true, line: '{{ item }}'}, loop: '{{ team }}'}",
    );
    let git = |arguments: &str| {
        let mut git = std::process::Command::new("git");
        git.current_dir(project.path("")).args([
            "-c",
            "user.name=a",
            "-c",
            "user.email=a@example.org",
        ]);
        launcher::run(git.args(arguments.split(' ')), 0);
    };
    [
        "init -q",
        "remote add origin https://example.org/old/shop",
        "add site.yaml hosts",
        "commit -qm first",
    ]
    .into_iter()
    .for_each(git);
    let prune = "apply --yes -i hosts site.yaml --prune -e";
    project.run(0, &format!(r#"{prune} {{"team":["ann","bob"]}}"#));
    git("remote set-url origin https://example.org/new/shop");
    let prune = format!(r#"{prune} {{"team":["ann"]}}"#);
    project.run(2, &prune);
    project.run(
        0,
        "project rename -i hosts example.org/old/shop/site.yaml example.org/new/shop/site.yaml",
    );
    project.run(0, &prune);
    assert_eq!(project.lines("out/keys"), ["ann"]);
}
