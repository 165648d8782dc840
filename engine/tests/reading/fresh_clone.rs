//! `engine check` and `engine explain` work without a project's secrets and dependencies.

use crate::support::project::Project;
use std::os::unix::fs::PermissionsExt;

const SITE: &str = "\
- hosts: mail
  gather_facts: false
  vars_files: [operators.yaml, locked.yaml]
  roles: [acme.postfix]
  tasks:
    - copy: {dest: /etc/relay, content: '{{ relay_host }} {{ relay_login }}'}
      notify: Restart postfix
    - copy: {dest: /etc/relay.pem, src: relay.pem}
";

fn write_script(project: &Project, name: &str, commands: &str) {
    project.write(name, format!("#!/bin/sh\n{commands}\n"));
    std::fs::set_permissions(project.path(name), PermissionsExt::from_mode(0o755)).unwrap();
}

fn project() -> Project {
    let project = Project::new(&[
        ("hosts", "[mail]\nmx-1 ansible_connection=local\n"),
        ("site.yaml", SITE),
        (".gitignore", "/operators.yaml\n*.pem\n"),
        ("group_vars/all.yaml", "relay_host: smtp.example.org\n"),
        ("group_vars/mail.yaml", "relay_login: postmaster\n"),
        ("key", "correct horse\n"),
    ]);
    project.write("locked.yaml", b"\0GITCRYPT\0\xff\xfe");
    project.run(0, "vault encrypt --vault-password-file key group_vars/mail.yaml");
    project
}

#[test]
fn what_is_missing_is_named_and_a_plan_still_needs_it() {
    let project = project();
    project.write("ansible.cfg", "[defaults]\nroles_path = roles\n");
    let directory = project.path("").display().to_string();
    let commands =
        ["check -i hosts", "explain -i hosts mx-1 relay_host", "explain -i hosts mx-1 /etc/relay"];
    let output = commands.map(|command| format!("$ engine {command}\n{}", project.run(0, command)));
    insta::assert_snapshot!(output.concat().replace(&directory, ""));
    project.run(1, "plan -i hosts");
    project.run(1, "plan -i hosts --vault-password-file key");
}

#[test]
fn a_password_script_runs_only_if_the_user_names_it() {
    let project = project();
    write_script(&project, "unlock", "touch ran; cat key");
    project.write("ansible.cfg", "[defaults]\nvault_password_file = unlock\n");
    let explain = "explain -i hosts mx-1 relay_login";
    project.run(0, "check -i hosts");
    assert!(!project.run(0, explain).contains("(sensitive)"));
    assert!(!project.path("ran").exists());
    assert!(
        project.run(0, &format!("{explain} --vault-password-file unlock")).contains("(sensitive)")
    );
    project.run(1, &format!("{explain} --vault-password-file nowhere"));
    project.write("ansible.cfg", "[defaults]\nvault_password_file = key\n");
    assert!(project.run(0, explain).contains("(sensitive)"));
}

#[test]
fn mistakes_fail_a_check_but_not_an_explanation() {
    let project = project();
    project.write("host_vars/mx-1.yaml", "open: [\n");
    project.write("site.yaml", "- hosts: mail\n  tasks:\n    - debug: {msg: '{{ relay_hots }}'}\n    - import_tasks: gone.yaml\n");
    let check = project.run(1, "check -i hosts");
    insta::assert_snapshot!(
        check + &project.run(0, "explain -i hosts --facts never mx-1 relay_host")
    );
}

#[test]
fn an_inventory_script_that_fails_leaves_its_hosts_unknown() {
    let project = project();
    write_script(&project, "cloud", "echo no credentials >&2; exit 1");
    assert!(project.run(0, "check -i cloud").contains("no credentials"));
    assert!(project.run(0, "explain -i cloud mail relay_host").contains("smtp.example.org"));
    project.run(1, "check -i /nonexistent/hosts");
}
