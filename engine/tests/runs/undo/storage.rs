//! The size, retention and encryption of what hosts keep.

use super::{
    APPLY, UNDO, apply_conf, conf_contents, conf_task, project, run_ids, store_contains,
    undo_store_paths, write_playbook,
};

#[test]
fn edits_of_one_file_keep_one_copy() {
    let project = project();
    let edits =
        "{lineinfile: {path: '{{ root }}/conf', line: 'line {{ item }}'}, loop: '{{ range(20) }}'}";
    write_playbook(&project, "", &[edits]);
    project.run(0, APPLY);
    assert!(!store_contains(&project, "line 0"));
    project.run(0, UNDO);
    assert_eq!(conf_contents(&project), ["by hand", "by hand"]);
}

#[test]
fn a_recurring_change_does_not_displace_other_runs() {
    let project = project();
    apply_conf(&project, "good", &[]);
    apply_conf(&project, "bad", &[]);
    write_playbook(&project, "", &["{copy: {dest: '{{ root }}/stamp', content: '{{ now() }}'}}"]);
    for _ in 0..3 {
        project.run_with(0, APPLY, &[("ENGINE_UNDO_RUNS", "2")]);
    }
    project.run(2, &format!("{UNDO} --to {}", run_ids(&project)[0]));
    assert_eq!(conf_contents(&project), ["good", "good"]);
}

#[test]
fn an_emptied_log_is_reported() {
    let project = project();
    apply_conf(&project, "new", &[]);
    for log in undo_store_paths(&project).iter().filter(|path| path.ends_with("changes.jsonl")) {
        std::fs::write(log, "").unwrap();
    }
    assert!(project.run(2, UNDO).contains("their record is damaged"));
}

#[test]
fn any_vault_password_of_the_run_restores_a_secret_file() {
    let project = project();
    ["ours", "theirs", "wrong"].iter().for_each(|name| project.write(name, name));
    write_playbook(&project, "vars_files: [secrets]", &[&conf_task("{{ token }}")]);
    for token in ["first-token", "second-token"] {
        project.write("secrets", format!("token: {token}"));
        project.run(0, "vault encrypt secrets --vault-id ours");
        project.run(0, &format!("{APPLY} --vault-id ours --vault-id theirs"));
    }
    std::fs::remove_file(project.path(".state/engine/key")).unwrap();
    assert!(
        project
            .run_named_undo(2, &format!("{UNDO} --vault-id wrong"))
            .contains("encrypted with the vault password")
    );
    let plan = project.run(0, "undo -i hosts --vault-id theirs --out .state/undo.json");
    project.run(0, "apply .state/undo.json --vault-id theirs");
    assert_eq!(conf_contents(&project), ["first-token", "first-token"]);
    assert!(!plan.contains("-token") && !project.state_contains("-token"), "{plan}");
}

#[test]
fn copies_and_output_of_a_secret_file_are_not_stored() {
    for option in ["", " --vault-id password"] {
        let project = project();
        project.write("password", "example");
        let tasks = [
            "{copy: {dest: '{{ root }}/conf', content: hidden-token}, no_log: true}",
            "{command: 'cp {{ root }}/conf {{ root }}/copy'}",
            "{file: {path: '{{ root }}/copy', state: absent}}",
            "{command: 'cat {{ root }}/conf', register: shown, changed_when: false}",
            "{shell: 'echo once >>{{ root }}/log'}",
            "{assert: {that: [\"(playbook_dir ~ '/ready') is file\", shown.stdout | length == 12]}}",
        ];
        write_playbook(&project, "", &tasks);
        project.run(3, &format!("{APPLY}{option}"));
        assert!(!project.state_contains("hidden-token"));
        project.write("ready", "");
        if !option.is_empty() {
            assert!(project.run(3, &format!("{APPLY} --resume")).contains("vault password"));
        }
        project.run(0, &format!("{APPLY} --resume{option}"));
        assert_eq!(project.lines("a/log"), ["once"]);
    }
}

#[test]
fn a_backup_is_encrypted_once_a_later_task_reveals_its_secret() {
    let project = project();
    project.write("password", "example");
    project.write("a/conf", "token=old-token\n");
    project.write("secrets", "token: old-token");
    project.run(0, "vault encrypt secrets --vault-id password");
    let tasks = [
        "{lineinfile: {path: '{{ root }}/conf', line: public}}",
        "{lineinfile: {path: '{{ root }}/conf', line: 'token={{ token }}'}}",
    ];
    write_playbook(&project, "vars_files: [secrets]", &tasks);
    project.run(0, &format!("{APPLY} --vault-id password"));
    let output = project.run(0, &format!("{UNDO} --vault-id password"));
    assert_eq!(conf_contents(&project), ["token=old-token", "by hand"]);
    assert!(!output.contains("old-token") && !project.state_contains("old-token"), "{output}");
}
