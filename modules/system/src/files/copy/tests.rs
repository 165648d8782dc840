//! Tests for `copy.rs`.

use super::*;
use contract::test_support::{ModuleHarness, return_value_text};
use protocol::listing::{ListingBuilder, ListingEntry, ListingEntryKind};
use serde_json::json;
use std::os::unix::fs::PermissionsExt;

#[test]
fn writes_content_and_json() {
    let mut harness = ModuleHarness::new();
    let (outcome, changes) = harness
        .assert_converges(&MODULE, json!({"dest": "/scratch/a", "content": "x", "mode": "0600"}));
    assert_eq!(return_value_text(&outcome, "checksum"), "11f6ad8ec52a2984abaafd7c3b516503785c2072");
    assert_eq!(
        (return_value_text(&outcome, "mode"), return_value_text(&outcome, "size"), changes.len()),
        ("0600".into(), "1".into(), 1)
    );
    harness.assert_converges(&MODULE, json!({"dest": "/scratch/b", "content": {"a": [1, true]}}));
    assert_eq!(harness.read("b").as_deref(), Some(r#"{"a": [1, true]}"#));
}

#[test]
fn plan_does_not_load_large_content() {
    let mut harness = ModuleHarness::new();
    let large_content: Vec<u8> = (0..9 << 20).map(|at: u32| (at >> 8) as u8).collect();
    let blob = harness.add_blob(&large_content);
    let args =
        json!({"dest": "/scratch/much", "src": "much", "_blob": blob, "_source_name": "much"});
    let planned = harness.run(false, &MODULE, args.clone()).result.unwrap();
    assert_eq!(return_value_text(&planned, "md5sum"), "(known after apply)");
    assert_eq!(return_value_text(&planned, "size"), "9437184");
    let later = harness.run(
        false,
        &MODULE,
        json!({"dest": "/scratch/again", "src": "/scratch/much", "remote_src": true}),
    );
    assert!(
        matches!(later.result, Err(ModuleError::Unknown(why)) if why.contains("too large to upload"))
    );
    let (outcome, changes) = harness.assert_converges(&MODULE, args);
    assert_eq!(changes[0].fields[1].after.to_string(), format!("blake3:{blob} (9437184 bytes)"));
    assert_eq!(return_value_text(&outcome, "checksum").len(), 40);
    assert!(std::fs::read(harness.path("much")).unwrap() == large_content);
}

#[test]
fn large_content_replaces_a_file_like_small_content() {
    let mut harness = ModuleHarness::new();
    let large_content = vec![7; 9 << 20];
    let blob = harness.add_blob(&large_content);
    for written in ["usual", "unsafe"] {
        let file = format!("{written}/file");
        harness.write(&file, "old");
        let existing = harness.path(&file);
        std::fs::set_permissions(&existing, PermissionsExt::from_mode(0o640)).unwrap();
        let args = json!({"dest": existing, "src": "much", "_blob": blob, "_source_name": "much", "unsafe_writes": written == "unsafe"});
        harness.assert_converges(&MODULE, args);
        assert!(std::fs::read(&existing).unwrap() == large_content);
        assert_eq!(std::fs::metadata(&existing).unwrap().permissions().mode() & 0o7777, 0o640);
        assert_eq!(
            std::fs::read_dir(harness.path(written)).unwrap().count(),
            1,
            "nothing is left beside it"
        );
    }
}

#[test]
fn a_folder_is_not_copied_into_itself() {
    let mut harness = ModuleHarness::new();
    harness.write("a/b/c", "x");
    let reason = harness.expect_failure(
        &MODULE,
        json!({"src": "/scratch/a/", "dest": "/scratch/a/b/copy/", "remote_src": true}),
    );
    assert!(reason.starts_with("cannot copy "), "{reason}");
    harness.assert_converges(
        &MODULE,
        json!({"src": "/scratch/a/", "dest": "/scratch/ab", "remote_src": true}),
    );
    assert_eq!(harness.read("ab/b/c").as_deref(), Some("x"));
}

#[test]
fn copies_no_devices() {
    let mut harness = ModuleHarness::new();
    let reason = harness.expect_failure(
        &MODULE,
        json!({"src": "/dev/null", "dest": "/scratch/x", "remote_src": true}),
    );
    assert_eq!(reason, "Cannot copy invalid source '/dev/null': not a file");
}

#[test]
fn copies_into_directories() {
    let mut harness = ModuleHarness::new();
    let blob = harness.add_blob(b"text");
    let args = json!({"dest": "/scratch/d/e/", "_blob": blob, "_source_name": "f", "src": "f", "directory_mode": "0700"});
    harness.assert_converges(&MODULE, args);
    assert_eq!(harness.read("d/e/f").as_deref(), Some("text"));
    let (outcome, _) =
        harness.assert_converges(&MODULE, json!({"dest": "/scratch/d", "_blob": blob, "_source_name": "g", "_mode": "0640", "mode": "preserve"}));
    assert!(return_value_text(&outcome, "dest").ends_with("/d/g"));
    assert_eq!(return_value_text(&outcome, "mode"), "0640");
    assert_eq!(
        harness.expect_failure(&MODULE, json!({"dest": "/scratch/d", "content": "x"})),
        "can not use content with a dir as dest"
    );
    assert!(
        harness
            .expect_failure(&MODULE, json!({"dest": "/scratch/no/x", "content": "x"}))
            .starts_with("Destination directory")
    );
}

#[test]
fn keeps_files_without_force_and_verifies_checksums() {
    let mut harness = ModuleHarness::new();
    harness.write("a", "old");
    assert!(
        harness
            .apply(&MODULE, json!({"dest": "/scratch/a", "content": "new", "force": false}))
            .1
            .is_empty()
    );
    assert!(
        harness
            .expect_failure(
                &MODULE,
                json!({"dest": "/scratch/a", "content": "new", "checksum": "00"})
            )
            .contains("expected checksum")
    );
    let (outcome, _) =
        harness.apply(&MODULE, json!({"dest": "/scratch/a", "content": "new", "backup": true}));
    assert!(return_value_text(&outcome, "backup_file").contains("/a."));
    assert!(
        harness
            .run(
                true,
                &MODULE,
                json!({"dest": "/scratch/a", "content": "x", "validate": "false %s"})
            )
            .result
            .is_err()
    );
    assert_eq!(harness.read("a").as_deref(), Some("new"));
}

#[test]
fn copies_trees() {
    let mut harness = ModuleHarness::new();
    harness.write("from/x/y", "1");
    harness.assert_converges(
        &MODULE,
        json!({"dest": "/scratch/to", "src": "/scratch/from", "remote_src": true}),
    );
    assert_eq!(harness.read("to/from/x/y").as_deref(), Some("1"));
    let blob = harness.add_blob(b"2");
    let tree = json!([{"path": "p", "kind": "directory"}, {"path": "p/q", "blob": blob, "mode": "0600"}, {"path": "l", "kind": "link", "target": "p"}]);
    harness.assert_converges(
        &MODULE,
        json!({"dest": "/scratch/tree", "_tree": tree, "mode": "preserve"}),
    );
    assert_eq!(harness.read("tree/l/q").as_deref(), Some("2"));
    let out = json!([{"path": "../p", "kind": "directory"}]);
    assert!(
        harness
            .expect_failure(&MODULE, json!({"dest": "/scratch/tree", "_tree": out}))
            .contains("escapes the directory being copied")
    );
}

#[test]
fn large_trees_are_mostly_shown_by_digest() {
    let (mut harness, mut listing) = (ModuleHarness::new(), ListingBuilder::default());
    listing.add(&ListingEntry { path: "d".into(), mode: 0o755, kind: ListingEntryKind::Directory });
    harness.write("to/d/01500", "old\n");
    for at in 0..2500 {
        let text = format!("{at}\n");
        let kind = ListingEntryKind::File {
            hash: &harness.add_blob(text.as_bytes()),
            size: text.len() as u64,
        };
        listing.add(&ListingEntry { path: format!("d/{at:05}").into(), mode: 0o640, kind });
    }
    let listing = Value::from(listing.finish());
    let (_, changes) = harness.assert_converges(
        &MODULE,
        json!({"dest": "/scratch/to", "_listing": listing.as_str(), "mode": "preserve"}),
    );
    let content = |name: &str| {
        let change = changes.iter().find(|change| change.name.ends_with(name)).unwrap();
        change.fields.iter().find(|field| field.name == "content").unwrap().after.to_string()
    };
    assert_eq!((changes.len(), content("/00999")), (2500, "999\n".into()));
    assert!(
        content("/01000").starts_with("blake3:") && content("/01000").ends_with("(5 bytes)"),
        "{}",
        content("/01000")
    );
    assert_eq!(harness.read("to/d/02499").as_deref(), Some("2499\n"));
    // Later tasks in the plan can still read the files.
    harness.host.clear_overlay();
    harness
        .run(false, &MODULE, json!({"dest": "/scratch/new", "_listing": listing.as_str()}))
        .result
        .unwrap();
    let path = harness.path("new/d/02499");
    assert_eq!(harness.host.files().read(&path).unwrap().as_deref(), Some(&b"2499\n"[..]));
    // A single differing file still gets a full diff.
    harness.write("to/d/02000", "mine\n");
    let ran =
        harness.run(false, &MODULE, json!({"dest": "/scratch/to", "_listing": listing.as_str()}));
    assert_eq!(
        (ran.changes.len(), ran.changes[0].fields[0].before.to_string()),
        (1, "mine\n".into())
    );
}

#[test]
fn keeps_links_of_the_host_unless_following() {
    let mut harness = ModuleHarness::new();
    harness.write("from/f", "x");
    std::os::unix::fs::symlink("f", harness.path("from/l")).unwrap();
    harness.assert_converges(
        &MODULE,
        json!({"dest": "/scratch/a", "src": "/scratch/from/", "remote_src": true}),
    );
    harness.assert_converges(&MODULE, json!({"dest": "/scratch/b", "src": "/scratch/from/", "remote_src": true, "local_follow": true}));
    assert!(harness.path("a/l").is_symlink() && !harness.path("b/l").is_symlink());
}

#[test]
#[ignore = "needs root"]
fn links_of_the_host_get_the_owner() {
    let mut harness = ModuleHarness::new();
    harness.write("from/f", "x");
    std::os::unix::fs::symlink("f", harness.path("from/l")).unwrap();
    let nobody = json!({"dest": "/scratch/c", "src": "/scratch/from/", "remote_src": true, "owner": "65534", "follow": true});
    harness.assert_converges(&MODULE, nobody);
    let owner = |name: &str| {
        std::os::unix::fs::MetadataExt::uid(&std::fs::symlink_metadata(harness.path(name)).unwrap())
    };
    assert_eq!((owner("c/l"), owner("c/f")), (65534, 65534));
}

#[test]
fn returns_the_path_of_an_unchanged_file() {
    let mut harness = ModuleHarness::new();
    let given = json!({"dest": "/scratch/a", "content": "x"});
    assert!(!harness.apply(&MODULE, given.clone()).0.returns.contains_key("path"));
    assert!(return_value_text(&harness.apply(&MODULE, given).0, "path").ends_with("/a"));
}

#[test]
fn replaces_links_unless_following() {
    let mut harness = ModuleHarness::new();
    harness.write("target", "old");
    std::os::unix::fs::symlink("target", harness.path("l")).unwrap();
    harness
        .assert_converges(&MODULE, json!({"dest": "/scratch/l", "content": "new", "follow": true}));
    std::os::unix::fs::symlink("gone", harness.path("dangling")).unwrap();
    harness.assert_converges(
        &MODULE,
        json!({"dest": "/scratch/dangling", "content": "here", "follow": true}),
    );
    assert_eq!(
        (harness.read("dangling").as_deref(), harness.read("gone")),
        (Some("here"), None),
        "what leads nowhere is replaced"
    );
    assert_eq!(harness.read("target").as_deref(), Some("new"));
    harness.assert_converges(&MODULE, json!({"dest": "/scratch/l", "content": "newer"}));
    assert_eq!(
        (harness.read("target").as_deref(), harness.read("l").as_deref()),
        (Some("new"), Some("newer"))
    );
}
