//! `ansible-pull` and `ansible-console`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use super::called::Place;
use crate::support::galaxy::Site;
use std::process::Command;

const SITE: &str = "- hosts: localhost\n  gather_facts: false\n  tasks:\n    - debug: {msg: \"{{ greeting }} from {{ playbook_dir | basename }}\"}\n";

/// Creates a directory with a Git repository of playbooks, on which the `git` helper operates.
fn repository() -> Place {
    let place = Place::new(&[
        ("playbooks/local.yml", SITE),
        ("playbooks/ansible.cfg", "[defaults]\nstdout_callback = yaml\n"),
    ]);
    git(&place, &["init", "-q", "-b", "main", "."]);
    commit(&place);
    place
}

fn git(place: &Place, args: &[&str]) {
    let mut command = Command::new("git");
    command
        .args(["-c", "user.name=n", "-c", "user.email=e@x", "-c", "commit.gpgsign=false"])
        .args(args);
    assert!(
        command
            .current_dir(place.path().join("playbooks"))
            .env("HOME", place.path())
            .status()
            .unwrap()
            .success()
    );
}

fn commit(place: &Place) {
    git(place, &["add", "-A"]);
    git(place, &["commit", "-q", "-m", "x"]);
}

#[test]
fn playbooks_are_fetched_and_applied_locally() {
    let place = repository();
    let url = format!("file://{}", place.path().join("playbooks").display());
    let pull = |more: &[&str]| {
        place.run(
            "ansible-pull",
            &[&["-U", &url, "-d", "got", "-e", "greeting=hi"], more].concat(),
            &[],
            "",
        )
    };
    let (said, errors, code) = pull(&[]);
    assert!(
        code == 0 && said.contains("localhost | CHANGED") && said.contains("msg: hi from got"),
        "{said}{errors}"
    );
    let (said, _, code) = pull(&["-o"]);
    assert!(
        code == 0
            && said.ends_with("Repository has not changed, quitting.\n")
            && !said.contains("PLAY"),
        "{said}"
    );
    place.write("playbooks/other.yml", &SITE.replace("localhost", "all"));
    commit(&place);
    let (said, errors, code) = pull(&["-o", "--purge", "-i", "localhost,elsewhere", "other.yml"]);
    assert!(
        code == 0 && said.contains("ok: [localhost]") && !said.contains("[elsewhere]"),
        "{said}{errors}"
    );
    assert!(!place.path().join("got").exists(), "it is removed");
    let (_, errors, code) = pull(&["missing.yml"]);
    assert!(code == 5 && errors.contains("Could not find a playbook to run."), "{errors}");
}

#[test]
fn unsigned_or_missing_playbooks_are_not_applied() {
    let place = repository();
    let url = format!("file://{}", place.path().join("playbooks").display());
    let pull = |args: &[&str]| {
        place.run("ansible-pull", &[args, &["-e", "greeting=hi"]].concat(), &[], "")
    };
    let (said, _, code) = pull(&["-U", &url, "--verify-commit"]);
    assert!(
        code == 2 && said.contains("Failed to verify GPG signature") && !said.contains("hi from"),
        "{said}"
    );
    assert_eq!(pull(&["-U", "file:///nothing/here"]).2, 2);
    assert_eq!(pull(&[]).2, 5);
    pull(&["-U", &url, "-d", "got"]);
    std::fs::remove_dir_all(place.path().join("playbooks/.git")).unwrap();
    let (said, _, code) = pull(&["-U", &url, "-d", "got", "--force"]);
    assert!(code == 0 && said.contains("hi from got"), "what was there is applied: {said}");
}

#[test]
fn a_console_keeps_hosts_and_settings_between_lines() {
    let place = Place::new(&[("hosts", "[web]\na\nb\n[db]\nc\n")]);
    let lines = "list\ncd web\nlist\n!echo $((6*7))\ncheck yes\ncopy dest=made content=x\ncheck no\nfrobnicate\ncd a\ndebug msg=one\nexit\nlist\n";
    let (said, errors, code) =
        place.run("ansible-console", &["-i", "hosts", "-c", "local"], &[], lines);
    let expected = "a\nb\nc\na\nb\n";
    assert!(code == 0 && said.starts_with(expected), "{said}{errors}");
    for part in [
        "a | CHANGED | rc=0 >>\n42",
        "b | CHANGED | rc=0 >>\n42",
        "a | SUCCESS => {\n    \"msg\": \"one\"\n}\n",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    assert!(!said.contains("c | ") && !place.path().join("made").exists());
    assert!(errors.contains("there is no command or module `frobnicate`"), "{errors}");
}

#[test]
fn roles_are_fetched_from_galaxy() {
    let mut site = Site::default();
    site.token = Some("secret".into());
    let galaxy = site.role("me.web", "1.0", &[]).role("me.db", "2.0", &[]).start();
    let place = Place::new(&[]);
    let ask = |words: &[&str]| {
        place.run(
            "ansible-galaxy",
            &[&["role"], words, &["-s", &galaxy.url, "--token", "secret"]].concat(),
            &[],
            "",
        )
    };
    let (said, errors, code) = ask(&["search", "we"]);
    assert!(
        code == 0 && said.contains("Found 1 roles") && said.contains(" me.web Does web.\n"),
        "{said}{errors}"
    );
    let (said, _, code) = ask(&["info", "me.web", "me.none"]);
    assert!(
        code == 0
            && said.contains("\nRole: me.web\n")
            && said.contains("\tgithub_repo: y\n")
            && said.contains("me.none was not found"),
        "{said}"
    );
    let (said, errors, code) = ask(&["import", "me", "web-role", "--branch", "main"]);
    assert_eq!(
        (said.as_str(), errors.as_str(), code),
        ("Successfully submitted import request 5\nread\n", "", 0)
    );
    assert_eq!(ask(&["search"]).2, 5, "without a word there is nothing to look for");
}
