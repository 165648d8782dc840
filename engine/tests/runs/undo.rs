//! `engine undo` restores what a run changed, and reports everything that it does not restore.

mod checks;
mod dependents;
mod holds;
mod selection;
mod storage;
mod waves;

use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

const HOSTS: &str = "a\nb\n[all:vars]\nansible_connection=local\nroot={{ playbook_dir }}/{{ inventory_hostname }}\n";
const APPLY: &str = "apply -i hosts --yes";
const UNDO: &str = "undo -i hosts --yes";

/// Returns a project for the hosts `a` and `b`, each with a hand-made file `conf`.
fn project() -> Project {
    Project::new(&[("hosts", HOSTS), ("a/conf", "by hand\n"), ("b/conf", "by hand\n")])
}

/// Writes the playbook. `tasks` are YAML mappings, and `keywords` belong to the play.
fn write_playbook(project: &Project, keywords: &str, tasks: &[&str]) {
    let tasks = tasks.join(", ");
    project.write(
        "site.yaml",
        format!("- {{hosts: all, gather_facts: false, tasks: [{tasks}], {keywords}}}"),
    );
}

fn conf_task(content: &str) -> String {
    format!("{{copy: {{dest: '{{{{ root }}}}/conf', content: '{content}'}}}}")
}

fn apply_conf(project: &Project, content: &str, environment: &[(&str, &str)]) {
    write_playbook(project, "", &[&conf_task(content)]);
    project.run_with(0, APPLY, environment);
}

fn conf_contents(project: &Project) -> [String; 2] {
    ["a/conf", "b/conf"].map(|name| project.lines(name).concat())
}

fn mode(path: &Path) -> u32 {
    path.symlink_metadata().unwrap().permissions().mode() & 0o7777
}

/// Lists everything in the store of undo data.
fn undo_store_paths(project: &Project) -> Vec<PathBuf> {
    let mut all: Vec<PathBuf> = vec![project.path(".state/engine/undo")];
    all.retain(|root| root.exists());
    let mut next = 0;
    while let Some(path) = all.get(next).cloned() {
        all.extend(path.read_dir().into_iter().flatten().map(|entry| entry.unwrap().path()));
        next += 1;
    }
    all.sort();
    all
}

fn store_contains(project: &Project, text: &str) -> bool {
    let read = |path: &PathBuf| std::fs::read_to_string(path).unwrap_or_default();
    undo_store_paths(project).iter().any(|path| read(path).contains(text))
}

/// Returns the IDs of the runs on the host `a`, oldest first.
fn run_ids(project: &Project) -> Vec<String> {
    let history = project.run(0, "history -i hosts --format json");
    let history: serde_json::Value = serde_json::from_str(&history).unwrap();
    let runs = history["a"].as_array().unwrap().iter();
    runs.map(|run| run["id"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn paths_are_restored_after_confirmation_and_without_the_playbook() {
    let project = project();
    project.write("a/tree/deep/file", "deep");
    let permissions = std::fs::Permissions::from_mode(0o640);
    std::fs::set_permissions(project.path("a/conf"), permissions).unwrap();
    std::os::unix::fs::symlink("conf", project.path("a/link")).unwrap();
    write_playbook(
        &project,
        "",
        &[
            "{copy: {dest: '{{ root }}/conf', content: new, mode: '0600', backup: true}}",
            "{file: {path: '{{ root }}/tree', state: absent}}",
            "{file: {path: '{{ root }}/new/deep', state: directory}}",
            "{file: {path: '{{ root }}/link', src: new, state: link}}",
        ],
    );
    project.run(0, "apply -i hosts --yes --project shop");
    project.write("site.yaml", "[broken");

    assert!(project.run(1, "undo -i hosts --project shop").contains("add `--yes`"));
    assert!(project.run(0, "undo -i hosts --project shop --yes --check").contains("+by hand"));
    assert_eq!(conf_contents(&project), ["new", "new"]);
    let output = project.run(0, "undo -i hosts --project shop --yes");
    assert!(!output.contains("partial"), "{output}");
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
    assert_eq!(mode(&project.path("a/conf")), 0o640);
    assert_eq!(project.lines("a/tree/deep/file"), ["deep"]);
    assert_eq!(std::fs::read_link(project.path("a/link")).unwrap(), Path::new("conf"));
    assert_eq!(project.path("b").read_dir().unwrap().count(), 1);
    assert!(project.run(0, "undo -i hosts --project shop --yes").contains("Nothing to undo"));
    assert!(project.run(0, "history -i hosts").contains("changed), undo"));
    for path in undo_store_paths(&project) {
        assert_eq!(mode(&path) & 0o077, 0, "{}", path.display());
    }
}

#[test]
fn what_stays_is_listed_before_and_after() {
    let project = project();
    write_playbook(
        &project,
        "",
        &[
            &conf_task("new"),
            "{file: {path: '{{ root }}/data', state: directory}}",
            "{name: Migrate, command: 'true'}",
            "{name: Look, command: 'true', changed_when: false}",
            "{name: Register, copy: {dest: '{{ root }}.seen', content: x}, delegate_to: localhost}",
        ],
    );
    project.run(0, APPLY);
    project.write("a/conf", "edited");
    project.write("b/data/upload", "theirs");
    let output = project.run(2, UNDO);
    for text in ["a/conf: it was changed since", "it contains upload", "`Migrate`", "`Register`"] {
        assert_eq!(output.matches(text).count(), 2, "{text}: {output}");
    }
    assert!(output.contains("The undo is partial"), "{output}");
    assert!(!output.contains("`Look`"), "{output}");
    assert_eq!(conf_contents(&project), ["edited", "by hand"]);
    assert!(project.path("b/data/upload").exists() && !project.path("a/data").exists());
    assert!(project.run(2, UNDO).contains("Nothing more can be undone"));
}

#[test]
fn a_directory_that_has_become_a_link_is_not_followed() {
    let project = project();
    project.write("a/own/file", "old");
    write_playbook(&project, "", &["{file: {path: '{{ root }}/own/file', state: absent}}"]);
    project.run(0, APPLY);
    std::fs::remove_dir(project.path("a/own")).unwrap();
    std::os::unix::fs::symlink("../b", project.path("a/own")).unwrap();
    assert!(project.run(2, UNDO).contains("has become a symlink"));
    assert!(!project.path("b/file").exists());
}

#[test]
fn the_last_apply_is_the_same_on_all_hosts_and_to_selects_another() {
    let project = project();
    apply_conf(&project, "1", &[]);
    apply_conf(&project, "2", &[]);
    write_playbook(&project, "", &[&conf_task("3")]);
    project.run(0, "apply -i hosts --yes --limit a");
    let (before, ids) = (undo_store_paths(&project), run_ids(&project));
    write_playbook(&project, "", &[&conf_task("3"), "{command: 'true', changed_when: false}"]);
    project.run(0, "apply -i hosts --yes --limit a");
    assert_eq!(undo_store_paths(&project), before, "an unchanged apply keeps nothing");

    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["2", "2"]);
    project.run(0, &format!("{UNDO} --to {}", ids[0]));
    assert_eq!(conf_contents(&project), ["1", "1"]);
    project.run(0, &format!("{UNDO} --to {}", ids[2]));
    assert_eq!(conf_contents(&project), ["3", "2"]);
    assert!(
        project
            .run(1, &format!("{UNDO} --to yesterday"))
            .contains("no record of the run `yesterday`")
    );
}

#[test]
fn without_a_vault_password_the_operators_key_protects_secrets() {
    let project = project();
    project.write("a/key", "-----BEGIN PRIVATE KEY-----\nhand-made\n");
    for secret in ["first-secret", "second-secret"] {
        let task = conf_task(secret).replace("{copy: {", "{no_log: true, copy: {backup: true, ");
        write_playbook(&project, "", &[&task, "{file: {path: '{{ root }}/key', state: absent}}"]);
        project.run(0, APPLY);
    }
    let output = project.run(0, UNDO);
    assert!(!output.contains("-secret"), "{output}");
    assert_eq!(conf_contents(&project), ["first-secret", "first-secret"]);
    for text in ["-secret", "hand-made"] {
        assert!(!store_contains(&project, text), "{text}");
    }
}

#[test]
fn a_public_key_stays_with_its_private_key_and_temporary_files_stay_gone() {
    let project = project();
    project.write("a/key", "-----BEGIN PRIVATE KEY-----\n");
    project.write("a/key.pub", "old");
    write_playbook(
        &project,
        "",
        &[
            "{copy: {dest: '{{ root }}/{{ item }}', content: new}, loop: [key, key.pub]}",
            "{tempfile: {path: '{{ root }}', state: directory}, register: scratch}",
            "{command: 'touch {{ scratch.path }}/leftover'}",
            "{file: {path: '{{ scratch.path }}', state: absent}}",
        ],
    );
    project.run(0, APPLY);
    std::fs::remove_file(project.path(".state/engine/key")).unwrap();
    let output = project.run_named_undo(2, UNDO);
    assert!(
        output.contains("a private key that is not reverted") && !output.contains("leftover"),
        "{output}"
    );
    assert_eq!(project.lines("a/key.pub"), ["new"]);
    assert_eq!(project.path("b").read_dir().unwrap().count(), 1);
}

#[test]
fn limits_are_kept_and_missing_data_is_reported() {
    let project = project();
    for content in ["one", "two", "three"] {
        apply_conf(&project, content, &[("ENGINE_UNDO_RUNS", "1")]);
    }
    assert!(store_contains(&project, "two") && !store_contains(&project, "by hand"));
    let output = project.run(2, &format!("{UNDO} --to {}", run_ids(&project)[0]));
    assert!(output.contains("has expired"), "{output}");
    assert_eq!(conf_contents(&project), ["two", "two"]);

    project.write("a/conf", "x".repeat(2 << 20));
    apply_conf(&project, "small", &[("ENGINE_UNDO_MEGABYTES", "1")]);
    assert!(project.run(2, UNDO).contains("exceeded the size limit"));
    assert_eq!(conf_contents(&project), ["small", "two"]);

    apply_conf(&project, "unrecorded", &[("ENGINE_UNDO_RUNS", "0")]);
    assert_eq!(undo_store_paths(&project).len(), 1);
    assert!(project.run(2, UNDO).contains("has no undo data"));
    project.run_with(1, APPLY, &[("ENGINE_UNDO_RUNS", "none")]);
}

#[test]
fn a_store_that_cannot_be_written_does_not_fail_the_apply() {
    let project = project();
    project.write(".state/engine/undo", "not a directory");
    write_playbook(&project, "", &[&conf_task("new")]);
    assert!(project.run(0, APPLY).contains("`engine undo` cannot revert"));
    assert_eq!(conf_contents(&project), ["new", "new"]);
    assert!(project.run(2, UNDO).contains("has no undo data"));
}

#[test]
fn a_saved_plan_is_reviewed_and_applied_like_any_other() {
    let project = project();
    project.write("a/authorized_keys", "ann\nbob\n");
    let revoke = "{lineinfile: {path: '{{ root }}/authorized_keys', line: bob, state: absent}}";
    write_playbook(&project, "", &[&conf_task("new"), revoke, "{name: Migrate, command: 'true'}"]);
    project.run(0, APPLY);
    project.run(0, "undo -i hosts --out undo.json --restore-revoked");
    for format in ["text", "markdown"] {
        let shown = project.run(0, &format!("show undo.json --format {format}"));
        assert!(shown.contains("Migrate") && shown.contains("may restore access"), "{shown}");
    }
    assert_eq!(conf_contents(&project), ["new", "new"]);
    project.write("b/conf", "edited");
    let output = project.run(5, "apply undo.json");
    assert!(output.contains("The undo is partial"), "{output}");
    assert_eq!(conf_contents(&project), ["by hand", "edited"]);
    project.run(5, "apply undo.json");
}

#[test]
fn a_failed_apply_is_undone_on_request() {
    for (option, expected) in [
        ("--yes", ["new", "new"]),
        ("--undo-on-failure", ["new", "by hand"]),
        ("--undo-on-failure=all", ["by hand", "by hand"]),
    ] {
        let project = project();
        write_playbook(
            &project,
            "serial: 1",
            &[&conf_task("new"), "{fail: , when: inventory_hostname == 'b'}"],
        );
        project.run(3, &format!("{APPLY} {option}"));
        assert_eq!(conf_contents(&project), expected, "{option}");
    }
}

#[test]
fn a_resumed_apply_and_its_pruning_are_undone_as_a_whole() {
    let project = project();
    write_playbook(&project, "", &["{copy: {dest: '{{ root }}/old', content: old}}"]);
    project.run(0, APPLY);
    let gate = "{assert: {that: \"(playbook_dir ~ '/ready') is file\"}}";
    write_playbook(
        &project,
        "",
        &[&conf_task("new"), gate, "{copy: {dest: '{{ root }}/late', content: x}}"],
    );
    project.run(3, APPLY);
    project.write("ready", "");
    project.run(0, &format!("{APPLY} --resume --prune"));
    assert!(project.path("a/late").exists() && !project.path("a/old").exists());
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
    assert!(!project.path("a/late").exists() && project.path("a/old").exists());
}

#[test]
fn resuming_an_undone_apply_makes_its_changes_again() {
    let project = project();
    let gate = "{assert: {that: \"(playbook_dir ~ '/ready') is file\"}}";
    write_playbook(&project, "", &[&conf_task("new"), gate]);
    project.run(3, &format!("{APPLY} --undo-on-failure"));
    project.write("ready", "");
    project.run(0, &format!("{APPLY} --resume"));
    assert_eq!(conf_contents(&project), ["new", "new"]);
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
}

#[test]
fn the_rules_of_the_inventory_apply() {
    let project = project();
    write_playbook(
        &project,
        "",
        &[&conf_task("new"), "{file: {path: '{{ root }}/data', state: directory}}"],
    );
    project.run(0, APPLY);
    project.write("group_vars/all.yaml", "engine_require_plan: true");
    project.run(6, UNDO);
    assert_eq!(conf_contents(&project), ["new", "new"]);
    let protected = project.path("a/data");
    let pattern = format!("engine_protect: [directory {}]", protected.display());
    project.write("group_vars/all.yaml", pattern);
    assert!(project.run(2, UNDO).contains("`engine_protect`"));
    assert!(protected.exists() && !project.path("b/data").exists());
}

#[test]
fn a_handler_that_is_a_command_stays_pending() {
    let command = "command: 'cp {{ root }}/conf {{ root }}/loaded'";
    for handler in [
        format!("name: Load, {command}"),
        format!("listen: Load, changed_when: false, {command}"),
        "name: Load, include_tasks: load.yaml".to_owned(),
    ] {
        let project = project();
        project.write("load.yaml", format!("- {command}"));
        let task = conf_task("{{ v }}").replacen('{', "{notify: Load, ", 1);
        write_playbook(&project, &format!("handlers: [{{{handler}}}]"), &[&task]);
        for version in ["good", "bad"] {
            project.run(0, &format!("{APPLY} -e v={version}"));
        }
        assert!(project.run(2, UNDO).contains("handler `Load`: pending"), "{handler}");
        assert!(project.run(2, "drift -i hosts").contains("2 pending handlers"));
        project.run(0, &format!("{APPLY} -e v=good"));
        assert_eq!(project.lines("a/loaded"), ["good"], "{handler}");
        project.run(0, "drift -i hosts");
    }
}

#[test]
fn drift_attributes_undone_changes_to_the_undo() {
    let project = project();
    project.write(".engine-project", "shop");
    apply_conf(&project, "good", &[]);
    apply_conf(&project, "bad", &[]);
    let undo = project.run(0, UNDO);
    assert!(undo.contains(" of shop/site.yaml\n"), "{undo}");
    let drift = project.run(2, "drift -i hosts");
    assert!(drift.contains("an apply of shop/site.yaml was undone at"), "{drift}");
    assert!(!drift.contains("To correct it"), "{drift}");
    project.run(0, "drift -i hosts --ignore=file\t*");

    apply_conf(&project, "good", &[]);
    project.write("a/conf", "edited");
    let drift = project.run(2, "drift -i hosts");
    assert!(drift.contains("To correct it") && !drift.contains("undone"), "{drift}");
}

#[test]
fn a_missing_vault_password_does_not_make_hosts_unreachable() {
    let project = project();
    apply_conf(&project, "good", &[]);
    project.write("password", "opensesame");
    project.write("group_vars/all.yaml", "token: 1");
    project.run(0, "vault encrypt group_vars/all.yaml --vault-password-file password");
    for command in ["drift -i hosts", "history -i hosts"] {
        let output = project.run(3, command);
        assert!(output.contains("vault") && !output.contains("unreachable"), "{output}");
    }
}
