//! How plans show files that a pending package may install.

use contract::module::Module;
use contract::test_support::ModuleHarness;
use host::overlay::footprint::Footprint;
use protocol::change::Change;
use protocol::outcome::ModuleError;
use serde_json::json;

/// A host with a planned package that installs files under `/scratch/etc`.
fn harness() -> ModuleHarness {
    let mut harness = ModuleHarness::new();
    let made = harness.path("etc");
    harness
        .host
        .overlay()
        .add_step("the package shop", Footprint::Only { paths: [made].into(), has_objects: false });
    harness
}

/// Plans a task and summarizes each change: its action, the package that may provide the file, and
/// its fields.
fn plan_summary(
    harness: &mut ModuleHarness,
    module: &Module,
    args: serde_json::Value,
) -> Vec<String> {
    let ran = harness.plan(module, args);
    ran.result.expect("planned");
    let field = |field: &protocol::change::Field| {
        format!("{}: {} -> {}", field.name, field.before, field.after)
    };
    let describe_change = |change: &Change| {
        let mark = change.brought_by.as_deref().unwrap_or("sure");
        let fields: Vec<String> = change.fields.iter().map(field).collect();
        format!("{:?} {} ({mark}) {}", change.action, change.kind, fields.join(", "))
    };
    ran.changes.iter().map(describe_change).collect()
}

#[test]
fn declared_state_is_shown_regardless_of_package_files() {
    let mut harness = harness();
    let site = json!({"dest": "/scratch/etc/conf.d/site.conf", "content": "a\n", "mode": "0640", "owner": "0", "group": "0"});
    let [change] = plan_summary(&mut harness, &system::files::copy::MODULE, site.clone())
        .try_into()
        .expect("one change, and no folder");
    assert!(
        change.starts_with("Create file (the package shop) state: (known after apply) -> file"),
        "{change}"
    );
    assert!(change.contains("content: (known after apply) -> a\n"), "{change}");
    assert_eq!(
        plan_summary(&mut harness, &system::files::copy::MODULE, site),
        Vec::<String>::new(),
        "the plan remembers it"
    );
    let other = json!({"dest": "/scratch/other/site.conf", "content": "a\n"});
    assert!(
        harness.plan(&system::files::copy::MODULE, other).result.is_err(),
        "the package does not bring that folder"
    );
    let gone = plan_summary(
        &mut harness,
        &system::files::file::MODULE,
        json!({"path": "/scratch/etc/default", "state": "absent"}),
    );
    assert_eq!(gone, ["Delete file (the package shop) state: (known after apply) -> absent"]);
    assert_eq!(
        plan_summary(
            &mut harness,
            &system::files::file::MODULE,
            json!({"path": "/scratch/etc/default", "state": "absent"})
        ),
        Vec::<String>::new()
    );
}

#[test]
fn known_lines_of_a_future_file_are_shown() {
    let mut harness = harness();
    let mut edit = |more: serde_json::Value| {
        let args = contract::test_support::merge_arguments(
            json!({"path": "/scratch/etc/shop.conf"}),
            &more,
        );
        plan_summary(&mut harness, &system::files::edit::lineinfile::MODULE, args)
    };
    assert_eq!(
        edit(json!({"regexp": "^a=", "line": "a=1"})),
        ["Update file (the package shop) content: (known after apply) -> a=1\n"]
    );
    assert_eq!(
        edit(json!({"line": "b=2"})),
        ["Update file (sure) content: (known after apply) -> b=2\n"],
        "only what is new"
    );
    assert_eq!(edit(json!({"line": "b=2"})), Vec::<String>::new());
    let gone = edit(json!({"regexp": "^c=", "state": "absent"}));
    assert_eq!(
        gone,
        ["Update file (sure) content: (known after apply) -> without lines that match `^c=`"]
    );
    let mode = |mode: &str| json!({"path": "/scratch/etc/shop.conf", "mode": mode});
    assert_eq!(
        plan_summary(&mut harness, &system::files::file::MODULE, mode("0644")),
        ["Update file (sure) mode: (known after apply) -> 0644"]
    );
    assert_eq!(
        plan_summary(&mut harness, &system::files::file::MODULE, mode("0600")),
        ["Update file (sure) mode: 0644 -> 0600"]
    );
    let stat = harness
        .run(false, &system::files::stat::MODULE, json!({"path": "/scratch/etc/shop.conf"}))
        .result
        .expect("there");
    let stat = stat.returns.get("stat").cloned().expect("told");
    let reported = ["exists", "isreg", "mode", "size", "uid"]
        .map(|name| stat.get(name).expect("told").to_string());
    assert_eq!(reported, ["True", "True", "0600", "(known after apply)", "(known after apply)"]);
    assert!(matches!(
        harness
            .run(false, &system::files::slurp::MODULE, json!({"src": "/scratch/etc/shop.conf"}))
            .result,
        Err(ModuleError::Unknown(_))
    ));
}

/// A plan must not fail on paths under a directory that an earlier task fills with unknown content.
#[test]
#[ignore = "needs root and openssl"]
fn paths_below_a_future_directory_do_not_fail_the_plan() {
    let repository = std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("the repository")
        .display()
        .to_string();
    let creators = [
        (
            "mount",
            json!({"path": "/scratch/new", "src": "store:/x", "fstype": "nfs", "state": "mounted", "fstab": "/scratch/fstab"}),
        ),
        (
            "mount",
            json!({"path": "/scratch/new", "src": "/etc", "fstype": "none", "opts": "bind", "state": "ephemeral"}),
        ),
        ("git", json!({"repo": repository, "dest": "/scratch/new"})),
        ("git", json!({"repo": "/scratch/to-come", "dest": "/scratch/new"})),
        (
            "unarchive",
            json!({"src": "/scratch/to-come", "dest": "/scratch/new", "remote_src": true}),
        ),
        ("unarchive", json!({"src": "/scratch/to-come", "dest": "/scratch", "remote_src": true})),
        ("command", json!({"_raw_params": "tar -xf /x.tar -C /scratch/new"})),
        ("shell", json!({"_raw_params": "make install"})),
        (
            "zfs",
            json!({"name": "tank/x", "origin": "tank/y@1", "state": "present", "extra_zfs_properties": {"mountpoint": "/scratch/new"}}),
        ),
    ];
    let file = "/scratch/new/sub/file";
    let followers = [
        ("copy", json!({"dest": file, "content": "x\n"})),
        (
            "copy",
            json!({"dest": "/scratch/new/sub/", "_blob": "", "_source_name": "file", "content": "x\n"}),
        ),
        ("copy", json!({"dest": "/scratch/copy", "src": file, "remote_src": true})),
        ("file", json!({"path": file, "state": "touch"})),
        ("file", json!({"path": file, "mode": "0600"})),
        ("file", json!({"path": file, "state": "file"})),
        ("file", json!({"path": "/scratch/new/sub/folder", "state": "directory"})),
        ("file", json!({"path": "/scratch/new/sub/link", "src": file, "state": "link"})),
        ("file", json!({"path": "/scratch/new/sub/hard", "src": file, "state": "hard"})),
        ("file", json!({"path": file, "state": "absent"})),
        ("lineinfile", json!({"path": file, "line": "x"})),
        ("blockinfile", json!({"path": file, "block": "x"})),
        ("replace", json!({"path": file, "regexp": "a", "replace": "b"})),
        (
            "ini_file",
            json!({"path": file, "section": "a", "option": "b", "value": "c", "create": false}),
        ),
        ("xml", json!({"path": file, "xpath": "/a", "value": "b"})),
        ("stat", json!({"path": file})),
        ("slurp", json!({"src": file})),
        ("find", json!({"paths": "/scratch/new/sub"})),
        ("assemble", json!({"src": "/scratch/new/sub", "dest": "/scratch/all"})),
        ("archive", json!({"path": "/scratch/new/sub", "dest": "/scratch/a.tgz"})),
        ("unarchive", json!({"src": file, "dest": "/scratch/new/sub", "remote_src": true})),
        ("git", json!({"repo": repository, "dest": "/scratch/new/sub/repo"})),
        ("command", json!({"_raw_params": "./run", "chdir": "/scratch/new/sub"})),
        ("command", json!({"_raw_params": file})),
        ("script", json!({"_blob": "", "_raw_params": "x.sh", "chdir": "/scratch/new/sub"})),
        (
            "cron",
            json!({"name": "x", "cron_file": "/scratch/new/sub/cron", "job": "x", "user": "root"}),
        ),
        (
            "acl",
            json!({"path": file, "entity": "root", "etype": "user", "permissions": "r", "state": "present"}),
        ),
        ("pip", json!({"requirements": file, "virtualenv": "/scratch/new/sub/venv"})),
        ("make", json!({"chdir": "/scratch/new/sub"})),
        ("tempfile", json!({"path": "/scratch/new/sub"})),
        ("openssl_privatekey", json!({"path": file})),
        (
            "mount",
            json!({"path": "/scratch/new/sub/m", "src": "/scratch/new/sub", "fstype": "none", "opts": "bind", "state": "ephemeral"}),
        ),
    ];
    let mut failed = Vec::new();
    for (creator, creator_args) in &creators {
        for (follower, follower_args) in &followers {
            let mut harness = ModuleHarness::new();
            harness.install_program(
                "bin/zfs",
                "#!/bin/sh\necho 'dataset does not exist' >&2; exit 1\n",
            );
            harness.write("new/.keep", "");
            std::fs::remove_file(harness.path("new/.keep")).expect("there");
            if creator_args.to_string().contains("to-come") {
                super::plan_with_agent(
                    &mut harness,
                    "shell",
                    json!({"_raw_params": "curl -o /scratch/to-come https://files.example.org/x"}),
                )
                .expect("planned");
            }
            if let Err(why) = super::plan_with_agent(&mut harness, creator, creator_args.clone()) {
                failed.push(format!("{creator} {creator_args}: {why}"));
                break;
            }
            if let Err(why) = super::plan_with_agent(&mut harness, follower, follower_args.clone())
            {
                failed.push(format!(
                    "{follower} {follower_args} after {creator} {creator_args}: {why}"
                ));
            }
        }
    }
    assert!(failed.is_empty(), "{} fail:\n{}", failed.len(), failed.join("\n"));
}

/// Mounting over a directory hides its previous content.
#[test]
#[ignore = "needs root"]
fn mount_hides_existing_content() {
    let mut harness = ModuleHarness::new();
    harness.write("new/old.conf", "a\n");
    let copy = |name: &str| json!({"dest": format!("/scratch/new/{name}"), "content": "a\n"});
    assert_eq!(
        plan_summary(&mut harness, &system::files::copy::MODULE, copy("old.conf")),
        Vec::<String>::new()
    );
    let mount =
        json!({"path": "/scratch/new", "src": "none", "fstype": "tmpfs", "state": "ephemeral"});
    super::plan_with_agent(&mut harness, "mount", mount.clone()).expect("planned");
    let [change] = plan_summary(&mut harness, &system::files::copy::MODULE, copy("old.conf"))
        .try_into()
        .expect("it is rewritten");
    assert!(change.starts_with("Create file (sure)"), "nothing else can be in it: {change}");
    assert!(
        harness.plan(&system::files::copy::MODULE, copy("sub/x")).result.is_err(),
        "its folder is certain to be missing"
    );
}
