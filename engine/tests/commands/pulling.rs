//! `ansible-pull` and `ansible-console`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use super::ansible_commands::Workspace;
use crate::support::galaxy::GalaxyConfig;
use std::process::Command;

const SITE: &str = "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - debug: {msg: \"{{ greeting }} from {{ playbook_dir | basename }}\"}\n";

/// Creates a directory with a Git repository of playbooks, on which the `git` helper operates.
fn repository() -> Workspace {
    let workspace = Workspace::new(&[
        ("playbooks/local.yml", SITE),
        ("playbooks/ansible.cfg", "[defaults]\nstdout_callback = yaml\n"),
    ]);
    git(&workspace, &["init", "-q", "-b", "main", "."]);
    commit(&workspace);
    workspace
}

fn git(workspace: &Workspace, args: &[&str]) {
    let mut command = Command::new("git");
    command
        .args(["-c", "user.name=n", "-c", "user.email=e@x", "-c", "commit.gpgsign=false"])
        .args(args);
    assert!(
        command
            .current_dir(workspace.path().join("playbooks"))
            .env("HOME", workspace.path())
            .status()
            .unwrap()
            .success()
    );
}

fn commit(workspace: &Workspace) {
    git(workspace, &["add", "-A"]);
    git(workspace, &["commit", "-q", "-m", "x"]);
}

#[test]
fn playbooks_are_fetched_and_applied_locally() {
    let workspace = repository();
    let url = format!("file://{}", workspace.path().join("playbooks").display());
    let pull = |more: &[&str]| {
        workspace.run(
            "ansible-pull",
            &[&["-U", &url, "-d", "got", "-e", "greeting=hi"], more].concat(),
            &[],
            "",
        )
    };
    let (output, errors, code) = pull(&[]);
    assert!(
        code == 0 && output.contains("localhost | CHANGED") && output.contains("msg: hi from got"),
        "{output}{errors}"
    );
    let (output, _, code) = pull(&["-o"]);
    assert!(
        code == 0
            && output.ends_with("Repository has not changed, quitting.\n")
            && !output.contains("PLAY"),
        "{output}"
    );
    workspace.write("playbooks/other.yml", &SITE.replace("localhost", "all"));
    commit(&workspace);
    let (output, errors, code) = pull(&["-o", "--purge", "-i", "localhost,elsewhere", "other.yml"]);
    assert!(
        code == 0 && output.contains("ok: [localhost]") && !output.contains("[elsewhere]"),
        "{output}{errors}"
    );
    assert!(!workspace.path().join("got").exists(), "it is removed");
    let (_, errors, code) = pull(&["missing.yml"]);
    assert!(code == 5 && errors.contains("Could not find a playbook to run."), "{errors}");
}

#[test]
fn unsigned_or_missing_playbooks_are_not_applied() {
    let workspace = repository();
    let url = format!("file://{}", workspace.path().join("playbooks").display());
    let pull = |args: &[&str]| {
        workspace.run("ansible-pull", &[args, &["-e", "greeting=hi"]].concat(), &[], "")
    };
    let (output, _, code) = pull(&["-U", &url, "--verify-commit"]);
    assert!(
        code == 2
            && output.contains("Failed to verify GPG signature")
            && !output.contains("hi from"),
        "{output}"
    );
    assert_eq!(pull(&["-U", "file:///nothing/here"]).2, 2);
    assert_eq!(pull(&[]).2, 5);
    pull(&["-U", &url, "-d", "got"]);
    std::fs::remove_dir_all(workspace.path().join("playbooks/.git")).unwrap();
    let (output, _, code) = pull(&["-U", &url, "-d", "got", "--force"]);
    assert!(
        code == 0 && output.contains("hi from got"),
        "the existing checkout is applied: {output}"
    );
}

#[test]
fn a_console_keeps_hosts_and_settings_between_lines() {
    let workspace = Workspace::new(&[("hosts", "[web]\na\nb\n[db]\nc\n")]);
    let lines = "list\ncd web\nlist\n!echo $((6*7))\ncheck yes\ncopy dest=made content=x\ncheck no\nfrobnicate\ncd a\ndebug msg=one\nexit\nlist\n";
    let (output, errors, code) =
        workspace.run("ansible-console", &["-i", "hosts", "-c", "local"], &[], lines);
    let expected = "a\nb\nc\na\nb\n";
    assert!(code == 0 && output.starts_with(expected), "{output}{errors}");
    for part in [
        "a | CHANGED | rc=0 >>\n42",
        "b | CHANGED | rc=0 >>\n42",
        "a | SUCCESS => {\n    \"msg\": \"one\"\n}\n",
    ] {
        assert!(output.contains(part), "{part}: {output}");
    }
    assert!(!output.contains("c | ") && !workspace.path().join("made").exists());
    assert!(errors.contains("there is no command or module `frobnicate`"), "{errors}");
}

#[test]
fn roles_are_fetched_from_galaxy() {
    let mut site = GalaxyConfig::default();
    site.token = Some("secret".into());
    let galaxy = site.role("me.web", "1.0", &[]).role("me.db", "2.0", &[]).start();
    let workspace = Workspace::new(&[]);
    let role_command = |args: &[&str]| {
        workspace.run(
            "ansible-galaxy",
            &[&["role"], args, &["-s", &galaxy.url, "--token", "secret"]].concat(),
            &[],
            "",
        )
    };
    let (output, errors, code) = role_command(&["search", "we"]);
    assert!(
        code == 0 && output.contains("Found 1 roles") && output.contains(" me.web Does web.\n"),
        "{output}{errors}"
    );
    let (output, _, code) = role_command(&["info", "me.web", "me.none"]);
    assert!(
        code == 0
            && output.contains("\nRole: me.web\n")
            && output.contains("\tgithub_repo: y\n")
            && output.contains("me.none was not found"),
        "{output}"
    );
    let (output, errors, code) = role_command(&["import", "me", "web-role", "--branch", "main"]);
    assert_eq!(
        (output.as_str(), errors.as_str(), code),
        ("Successfully submitted import request 5\nread\n", "", 0)
    );
    assert_eq!(role_command(&["search"]).2, 5, "without a word there is nothing to look for");
}
