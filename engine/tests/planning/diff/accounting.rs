//! Every changed file and every new mistake appears in the report.

use super::{
    DIFF, commit, edit, items, playbook, repository, run_json, shop_repository, stable, stage, text,
};
use serde_json::Value;

fn statuses(report: &Value) -> Vec<String> {
    let files = items(&report["review"]["files"]);
    files.map(|file| format!("{} {}", text(&file["path"]), text(&file["status"]))).collect()
}

#[test]
fn each_changed_file_is_in_one_of_three_groups() {
    let project = shop_repository();
    edit(&project, "templates/shop.j2", "name shop", "name store");
    edit(&project, "site.yaml", "- hosts: db", "# The database\n- hosts: db");
    stage(
        &project,
        &[
            ("README.md", "Hello\n"),
            ("host_vars/db-1.yaml", "spare: 1\n"),
            ("group_vars/mail.yaml", "port: 25\n"),
            ("backup.yaml", "- hosts: db\n  roles: [backup]\n"),
            ("roles/backup/tasks/main.yaml", "- group: {name: backup}\n"),
            ("tools/<b>@all.sh", "true\n"),
        ],
    );
    let output =
        project.run(0, &format!("{DIFF} --report markdown=.diff.md --report html=.diff.html"));
    insta::assert_snapshot!("files_as_text", stable(&output));
    insta::assert_snapshot!("files_as_markdown", stable(&project.lines(".diff.md").join("\n")));
    assert!(project.lines(".diff.html").concat().contains("tools/&lt;b&gt;@all.sh"));
}

#[test]
fn no_changes_requires_that_every_file_is_evaluated() {
    let project = shop_repository();
    stage(&project, &[("README.md", "Hello\n"), ("group_vars/web.yaml", "port: '{{ 80 }}'\n")]);
    assert!(
        project.run(0, "diff --fail-on unknown --detailed-exitcode").contains("Diff: no changes.")
    );
    stage(&project, &[("roles/spare/tasks/main.yaml", "- group: {name: spare}\n")]);
    let output = project.run(6, "diff --fail-on unknown");
    assert!(output.contains("1 file not evaluated.") && !output.contains("no changes"), "{output}");
    project.run(2, "diff --detailed-exitcode");
    project.run(0, &format!("{DIFF} --detailed-exitcode"));
}

#[test]
fn a_changed_task_that_fails_in_both_revisions_is_not_evaluated() {
    let project =
        repository(&[("site.yaml", &playbook(" [group: {name: '{{ 1 / 0 }}', gid: 1}]"))]);
    edit(&project, "site.yaml", "gid: 1", "gid: 2");
    assert_eq!(
        statuses(&run_json(&project, 6, "diff --fail-on unknown")),
        ["site.yaml not_evaluated"]
    );
}

#[test]
fn new_mistakes_lead_and_old_ones_are_a_footnote() {
    let project = shop_repository();
    edit(&project, "site.yaml", "shell: /bin/sh", "shel: /bin/sh");
    commit(&project);
    edit(&project, "site.yaml", "- name: Reload", "# Renamed\n    - name: Reload nginx");
    insta::assert_snapshot!(
        "mistakes_as_markdown",
        stable(&project.run(3, "diff --format markdown"))
    );
    assert!(project.run(3, "diff --format junit").contains("<failure message=\"site.yaml:"));
}

#[test]
fn a_cause_of_unknowns_has_one_remedy() {
    let tasks =
        " [{group: {name: '{{ item }}', gid: 1}, loop: [a, b], when: ansible_system == 'Linux'}]";
    let project = repository(&[("site.yaml", &playbook(tasks))]);
    edit(&project, "site.yaml", "gid: 1", "gid: 2");
    let output = project.run(0, "diff");
    assert_eq!(output.matches("`--snapshot`").count(), 1, "{output}");
}

#[test]
fn an_unlocked_git_crypt_file_is_not_shown() {
    let project = repository(&[
        ("site.yaml", &playbook(" [copy: {src: key, dest: /srv/key}]")),
        ("files/key", "\0GITCRYPT\0one"),
    ]);
    stage(&project, &[("files/key", "\0GITCRYPT\0two")]);
    project.write("files/key", "canary\n");
    let output = project.run(2, "diff --detailed-exitcode");
    assert!(output.contains("/srv/key") && !output.contains("canary"), "{output}");
}

#[test]
fn a_report_is_not_written_through_a_link_of_the_branch() {
    let project = shop_repository();
    std::os::unix::fs::symlink(".target", project.path("diff.md")).unwrap();
    assert!(project.run(1, "diff --report markdown=diff.md").contains("cannot write the report"));
    assert!(!project.path(".target").exists());
}

#[test]
fn a_play_with_default_hosts_does_not_vouch_for_the_others() {
    let site = "- hosts: \"{{ tier | default('db') }}\"\n  tasks: [{group: {name: one}, when: tier is defined}]\n";
    let project = repository(&[("site.yaml", site)]);
    edit(&project, "site.yaml", "one", "two");
    assert_eq!(statuses(&run_json(&project, 0, "diff")), ["site.yaml not_evaluated"]);
    assert_eq!(statuses(&run_json(&project, 0, "diff -e tier=web")), ["site.yaml has_effects"]);
}
