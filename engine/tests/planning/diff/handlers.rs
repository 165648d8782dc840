//! Handlers that are new, have changed, or have a new trigger.

use super::{DIFF, NO_CHANGES, changes, commit, edit, playbook, repository};

const TASKS: &str = "
    - {group: {name: shop}, notify: Reload}
    - {file: {path: /srv/shop, state: directory}, tags: directory}
    - {command: migrate, tags: command}
  handlers:
    - {name: Reload, command: reload-shop}
    - {name: Flush, command: flush-cache}";

#[test]
fn a_handler_that_nothing_triggers_is_a_warning_and_not_a_change() {
    let project = repository(&[("site.yaml", &playbook(TASKS))]);
    edit(&project, "site.yaml", "tags: directory", "notify: Flush");
    assert_eq!(changes(&project), NO_CHANGES);
    for format in ["text", "json", "markdown", "html"] {
        let output = project.run(2, &format!("{DIFF} --detailed-exitcode --format {format}"));
        assert!(output.contains("it affects `command flush-cache`"), "{output}");
    }
}

#[test]
fn a_handler_that_an_unchanged_command_notifies_may_run() {
    let project = repository(&[("site.yaml", &playbook(TASKS))]);
    edit(&project, "site.yaml", "tags: command", "notify: [Reload]");
    assert_eq!(changes(&project), ["db-1 ? command reload-shop"]);
    commit(&project);
    edit(&project, "site.yaml", "reload-shop", "restart-shop");
    assert_eq!(changes(&project), ["db-1 ? command restart-shop"]);
    commit(&project);
    edit(&project, "site.yaml", "notify: [Reload]", "tags: command");
    project.run(0, &format!("{DIFF} --detailed-exitcode"));
}
