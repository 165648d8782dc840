//! What is deleted and what is kept when a directory tree is removed.

use contract::test_support::ModuleHarness;
use rustix::mount::{UnmountFlags, mount_bind, mount_change, unmount};
use serde_json::json;
use std::os::unix::ffi::OsStrExt;

#[test]
fn tree_is_removed_regardless_of_file_names() {
    let mut harness = ModuleHarness::new();
    harness.write("other/kept", "x");
    let kept = harness.tree();
    harness.write("d/a/b/c", "x");
    std::fs::write(harness.path("d/a").join(std::ffi::OsStr::from_bytes(b"caf\xe9")), "x")
        .expect("written");
    std::os::unix::fs::symlink("../other", harness.path("d/link")).expect("made");
    harness.assert_converges(
        &system::files::file::MODULE,
        json!({"path": "/scratch/d", "state": "absent"}),
    );
    assert_eq!(harness.tree(), kept);
}

/// Moves this thread into a private mount namespace.
fn enter_mount_namespace() {
    // SAFETY: only this test's thread gets its own mount table and file system context; nothing
    // else is unshared.
    let unshared = unsafe {
        rustix::thread::unshare_unsafe(
            rustix::thread::UnshareFlags::NEWNS | rustix::thread::UnshareFlags::FS,
        )
    };
    unshared.expect("a mount namespace");
    mount_change(
        "/",
        rustix::mount::MountPropagationFlags::PRIVATE | rustix::mount::MountPropagationFlags::REC,
    )
    .expect("private mounts");
}

#[test]
#[ignore = "needs root"]
fn nested_mounts_are_preserved() {
    enter_mount_namespace();
    let mut harness = ModuleHarness::new();
    harness.write("share/photo", "precious");
    harness.write("app/program", "x");
    std::fs::create_dir(harness.path("app/uploads")).expect("made");
    mount_bind(harness.path("share"), harness.path("app/uploads")).expect("mounted");
    let given = json!({"path": "/scratch/app", "state": "absent"});
    let planned = harness.run(false, &system::files::file::MODULE, given.clone());
    let message = harness.expect_failure(&system::files::file::MODULE, given.clone());
    assert!(message.contains("app/uploads is mounted below it"), "{message}");
    assert!(planned.result.is_err() && planned.changes.is_empty());
    assert_eq!(
        (harness.read("share/photo").as_deref(), harness.read("app/program").as_deref()),
        (Some("precious"), Some("x"))
    );
    // The low-level removal refuses too, even without the earlier check.
    let error = host::files::remove::remove(&harness.path("app")).expect_err("refused");
    assert_eq!(
        (error.kind(), harness.read("share/photo").as_deref()),
        (std::io::ErrorKind::ResourceBusy, Some("precious"))
    );
    unmount(harness.path("app/uploads"), UnmountFlags::empty()).expect("unmounted");
    harness.assert_converges(&system::files::file::MODULE, given);
    assert_eq!(harness.read("share/photo").as_deref(), Some("precious"));
}

#[test]
fn impossible_paths_are_absent() {
    let mut harness = contract::test_support::ModuleHarness::new();
    harness.write("file", "a=1\n");
    for (module, mut args) in [
        ("user", serde_json::json!({"name": ""})),
        ("group", serde_json::json!({"name": "a:b"})),
        ("htpasswd", serde_json::json!({"name": "a:b", "path": "/scratch/file"})),
        ("sysctl", serde_json::json!({"name": "none at all", "sysctl_file": "/scratch/file"})),
        ("blockinfile", serde_json::json!({"marker": "# old", "path": "/scratch/file"})),
    ] {
        args["state"] = "absent".into();
        assert_eq!(super::plan_with_agent(&mut harness, module, args), Ok(Vec::new()), "{module}");
    }
}
