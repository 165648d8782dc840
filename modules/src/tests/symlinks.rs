//! How modules handle symlinks created by other users.

use contract::test_support::ModuleHarness;
use serde_json::json;
use std::os::unix::fs::{PermissionsExt, lchown, symlink};

const ANN: u32 = 4711;

/// Creates root's file `secret`, and Ann's symlink to it in a directory with this mode and owner.
fn bench_with_symlink(mode: u32, owner: u32) -> ModuleHarness {
    let harness = ModuleHarness::new();
    std::fs::create_dir(harness.path("d")).expect("made");
    std::fs::set_permissions(harness.path("d"), PermissionsExt::from_mode(mode)).expect("set");
    harness.write("secret", "one\n");
    symlink("../secret", harness.path("d/l")).expect("made");
    lchown(harness.path("d/l"), Some(ANN), None).expect("given");
    lchown(harness.path("d"), Some(owner), None).expect("given");
    harness
}

#[test]
#[ignore = "needs root"]
fn only_own_links_are_followed_in_world_writable_directories() {
    let line = json!({"path": "/scratch/d/l", "line": "two"});
    let mut shared = bench_with_symlink(0o1777, 0);
    let message = shared.expect_failure(&system::files::edit::lineinfile::MODULE, line.clone());
    assert!(message.starts_with("cannot follow") && message.contains("another user"), "{message}");
    lchown(shared.path("d/l"), Some(0), None).expect("given");
    shared.assert_converges(&system::files::edit::lineinfile::MODULE, line.clone());
    assert_eq!(shared.read("secret").as_deref(), Some("one\ntwo\n"));
    // As in the kernel, a symlink is followed if it belongs to the directory's owner, or if the
    // directory is not both sticky and world-writable.
    for (mode, owner) in [(0o1777, ANN), (0o777, 0), (0o1775, 0)] {
        bench_with_symlink(mode, owner)
            .assert_converges(&system::files::edit::lineinfile::MODULE, line.clone());
    }
}

#[test]
#[ignore = "needs root"]
fn unsafe_links_are_reported_or_refused() {
    let mut home = bench_with_symlink(0o755, ANN);
    home.apply(
        &system::files::edit::lineinfile::MODULE,
        json!({"path": "/scratch/d/l", "line": "two"}),
    );
    let warnings = home.host.take_warnings();
    assert!(warnings[0].contains("which that user does not own"), "{warnings:?}");
    let keys = json!({"user": "root", "path": "/scratch/d/l", "manage_dir": false, "key": "ssh-ed25519 AAAA x"});
    assert!(
        home.expect_failure(&system::accounts::authorized_key::MODULE, keys)
            .starts_with("will not follow")
    );
    // A recursive change affects everything in the directory, but not the targets of symlinks.
    home.assert_converges(
        &system::files::file::MODULE,
        json!({"path": "/scratch/d", "state": "directory", "recurse": true, "mode": "0700"}),
    );
    assert!(home.tree().contains(&"secret 644 one\ntwo\n".to_string()));
    lchown(home.path("secret"), Some(ANN), None).expect("given");
    home.apply(
        &system::files::edit::lineinfile::MODULE,
        json!({"path": "/scratch/d/l", "line": "three"}),
    );
    assert_eq!(home.host.take_warnings(), Vec::<String>::new());
}

#[test]
#[ignore = "needs root"]
fn link_targets_are_not_given_to_the_link_owner() {
    let mut home = bench_with_symlink(0o755, ANN);
    std::fs::create_dir(home.path("root")).expect("made");
    symlink("../root", home.path("d/f")).expect("made");
    lchown(home.path("d/f"), Some(ANN), None).expect("given");
    let before = home.tree();
    let owned_by_ann = |json: serde_json::Value| {
        contract::test_support::merge_arguments(json, &json!({"owner": ANN.to_string()}))
    };
    for (module, args) in [
        (
            &system::files::edit::lineinfile::MODULE,
            owned_by_ann(json!({"path": "/scratch/d/l", "line": "two"})),
        ),
        (
            &system::files::edit::blockinfile::MODULE,
            owned_by_ann(json!({"path": "/scratch/d/l", "block": "two"})),
        ),
        (
            &system::files::edit::replace::MODULE,
            owned_by_ann(json!({"path": "/scratch/d/l", "regexp": "one", "replace": "two"})),
        ),
        (
            &system::files::file::MODULE,
            owned_by_ann(json!({"path": "/scratch/d/l", "state": "file"})),
        ),
        (&system::files::file::MODULE, json!({"path": "/scratch/d/l", "mode": "0666"})),
        (
            &system::files::file::MODULE,
            owned_by_ann(json!({"path": "/scratch/d/f/new", "state": "touch"})),
        ),
        (&system::files::file::MODULE, json!({"path": "/scratch/d/f/new", "state": "directory"})),
        (&system::files::copy::MODULE, json!({"dest": "/scratch/d/f/new", "content": "x"})),
    ] {
        let message = home.expect_failure(module, args.clone());
        assert!(
            message.starts_with("will not follow") && message.contains("the link is owned by"),
            "{args}: {message}"
        );
    }
    assert_eq!(home.tree(), before);
    // The symlink is followed if its owner also owns the target.
    lchown(home.path("root"), Some(ANN), None).expect("given");
    home.assert_converges(
        &system::files::copy::MODULE,
        owned_by_ann(json!({"dest": "/scratch/d/f/new", "content": "x"})),
    );
}
