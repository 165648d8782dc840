//! Tests for `users.rs`.

use super::differences::format_date;
use super::prediction::to_overlay_state;
use super::*;

#[test]
fn only_a_password_can_be_unlocked() {
    let mut harness = crate::test_support::TestHost::new();
    let mut differs = |hash: &str, password: Option<&str>, locked| {
        let user = User {
            shadow: Some(ShadowEntry { hash: hash.into(), ..ShadowEntry::default() }),
            ..User::default()
        };
        let desired = DesiredUser {
            locked,
            password: password.map(str::to_string),
            ..DesiredUser::default()
        };
        let differences = harness.host.accounts().differences(&user, &desired).unwrap();
        differences.iter().map(|difference| difference.name).collect::<Vec<_>>()
    };
    for (hash, unlocks, locks) in [
        ("", false, true),
        ("!", false, false),
        ("!!", false, false),
        ("*", false, true),
        ("!*", true, false),
        ("!$6$x", true, false),
        ("$6$x", false, true),
    ] {
        assert_eq!(
            (
                !differs(hash, None, Some(false)).is_empty(),
                !differs(hash, None, Some(true)).is_empty()
            ),
            (unlocks, locks),
            "{hash}"
        );
    }
    assert_eq!(
        (differs("", Some("!"), None), differs("!$6$x", Some("$6$x"), None)),
        (vec!["password"], vec![])
    );
}

#[test]
fn groups_list_members_regardless_of_primary_group() {
    let mut harness = crate::test_support::TestHost::new();
    let mut accounts = harness.host.accounts();
    let root = accounts.user("root").unwrap().unwrap();
    for groups in [["root".to_string()], ["0".to_string()]] {
        assert_eq!(
            accounts.wanted_groups(&root, &DesiredUser::default(), &groups).unwrap(),
            ["root"]
        );
    }
}

#[test]
fn planned_users_are_remembered() {
    let user = User {
        entry: PasswdEntry {
            name: "loom".into(),
            home: "/opt/loom".into(),
            shell: "/bin/sh".into(),
            ..PasswdEntry::default()
        },
        planned: true,
        planned_group: false,
        groups: vec!["adm".into()],
        shadow: Some(ShadowEntry {
            hash: "!".into(),
            warn: Some(7),
            expires: Some(3),
            ..ShadowEntry::default()
        }),
    };
    assert_eq!(from_overlay_state("loom", &to_overlay_state(&user, "shop")), Some(user));
    assert_eq!(from_overlay_state("loom", &Value::Null), None);
    assert_eq!(format_date(19782), "2024-02-29");
}
