//! A diff never shows in plain text what the other revision has encrypted.

use super::{DIFF, repository, stage};
use crate::support::project::Project;

const FAILED: i32 = 3;
const SITE: &str = r#"- hosts: db
  tasks:
    - copy: {dest: /etc/shop.conf, content: "password = {{ password }}\n"}
    - copy: {dest: /etc/motd, content: "{{ greeting }}"}
"#;
const VAULT: &str = "$ANSIBLE_VAULT;1.1;AES256\n3132\n";
const OTHER_VAULT: &str = "$ANSIBLE_VAULT;1.1;AES256\n3334\n";
const INLINE: &str = "password: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n  3132\nport: 1\n";
const SOPS: &str =
    "password: ENC[AES256_GCM,data:MTI=,type:str]\nsops: {lastmodified: today, mac: x}\n";
const PLAIN: &str = "password: canary\n";
const FILE: &str = "group_vars/db/vault.yaml";
const VARIABLES: &str = "group_vars/db/variables.yaml";

type Files<'a> = &'a [(&'a str, &'a str)];

/// Returns a project that replaces the `old` files with the `new` ones, and changes the greeting.
fn changing(old: Files<'_>, new: Files<'_>) -> Project {
    let common = [("site.yaml", SITE), ("group_vars/all.yaml", "greeting: hello")];
    let project = repository(&[&common, old].concat());
    old.iter().for_each(|(name, _)| std::fs::remove_file(project.path(name)).unwrap());
    stage(&project, &[&[("group_vars/all.yaml", "greeting: welcome")], new].concat());
    project
}

/// Checks all formats for leaks, and returns the text format.
#[track_caller]
fn report(project: &Project, code: i32) -> String {
    let formats = ["markdown", "html", "json", "junit"];
    let options = formats.map(|format| format!("--report {format}=.{format}")).join(" ");
    let text = project.run(code, &format!("{DIFF} --diff {options}"));
    let reports = formats.map(|format| project.lines(&format!(".{format}")).join("\n"));
    for report in reports.iter().chain([&text]) {
        assert!(!report.contains("canary"), "{report}");
    }
    assert!(text.contains("welcome"), "{text}");
    text
}

#[test]
fn decrypting_fails_and_neither_direction_shows_the_values() {
    let reference = "password: '{{ vault_password }}'\n";
    let sops_with_plain_value =
        SOPS.replace("password: ENC", "password: canary\nother: ENC").replace("MTI=", "MzQ=");
    let samples: [(Files<'_>, Files<'_>); 11] = [
        (&[(FILE, VAULT)], &[(FILE, PLAIN)]),
        (&[(FILE, "\0GITCRYPT\0abc")], &[(FILE, PLAIN)]),
        (&[(FILE, VAULT)], &[("group_vars/db/secrets.yaml", PLAIN)]),
        (&[(FILE, VAULT)], &[("host_vars/db-1.yaml", PLAIN)]),
        (&[(FILE, VAULT), (VARIABLES, "port: 1\n")], &[(VARIABLES, "port: 1\npassword: canary\n")]),
        (&[(FILE, VAULT), (VARIABLES, reference)], &[(FILE, OTHER_VAULT), (VARIABLES, PLAIN)]),
        (&[(FILE, INLINE)], &[(FILE, "password: 'canary'  # comment\nport: 1\n")]),
        (&[(FILE, INLINE)], &[("host_vars/db-1.yaml", "password: |\n  a\n\n  canary\nport: 1\n")]),
        (&[(FILE, SOPS)], &[(FILE, PLAIN)]),
        (&[(FILE, SOPS)], &[(FILE, &sops_with_plain_value)]),
        (&[("group_vars/db.sops.yaml", SOPS)], &[("group_vars/db.yaml", PLAIN)]),
    ];
    for (encrypted, plain) in samples {
        let text = report(&changing(encrypted, plain), FAILED);
        assert!(text.contains("is no longer encrypted"), "{plain:?}: {text}");
        let text = report(&changing(plain, encrypted), 0);
        assert!(!text.contains("no longer encrypted"), "{plain:?}: {text}");
    }
}

#[test]
fn syntax_error_does_not_quote_a_decrypted_value() {
    for old in [VAULT, INLINE] {
        report(&changing(&[(FILE, old)], &[(FILE, "password: canary: [\n")]), FAILED);
    }
}

#[test]
fn secrets_that_stay_encrypted_are_no_mistake() {
    let rotated = INLINE.replace("3132", "3334");
    let samples: [(Files<'_>, Files<'_>); 5] = [
        (&[(FILE, VAULT)], &[("group_vars/db/secrets.yaml", VAULT), (VARIABLES, "port: 1\n")]),
        (&[(FILE, VAULT)], &[(FILE, OTHER_VAULT), (VARIABLES, "port: 1\n")]),
        (&[(FILE, INLINE)], &[(FILE, &rotated), ("group_vars/web.yaml", "password: test\n")]),
        (&[(FILE, INLINE)], &[(FILE, "password: \"{{ lookup('env', 'PASSWORD') }}\"\n")]),
        (&[(FILE, INLINE)], &[(VARIABLES, INLINE), ("group_vars/web.yaml", "password: test\n")]),
    ];
    for (old, new) in samples {
        report(&changing(old, new), 0);
    }
}
