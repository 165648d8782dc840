//! Tests of file operations in a real directory: in an apply, in a plan, and in a plan followed by
//! an apply.

use super::*;
use crate::{BlobSource, Command, ModuleRun};
use protocol::change::{Action, Change};
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::Path;
use std::{fs, io};

struct HelloBlobs;
impl BlobSource for HelloBlobs {
    fn fetch(&mut self, hash: &str) -> Result<LargeContent, ModuleError> {
        if hash == HELLO_HASH {
            Ok("hello".into())
        } else {
            Err(ModuleError::failed(format!("no {hash}")))
        }
    }
}

const HELLO_HASH: &str = "ea8f163db38682925e4491c5e58d4bb3506ef8c14eb78a86e908c5624a67200f";

fn host(live: bool) -> Host {
    let mut host = Host::new(Box::new(HelloBlobs));
    host.begin_module_run(ModuleRun::new(live, Vec::new()));
    host
}

fn scratch() -> tempfile::TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

fn file(content: &str) -> DesiredPath {
    DesiredPath {
        entry: Some(Entry::File(Content::of(content))),
        follow: true,
        ..DesiredPath::default()
    }
}

fn entry(entry: Entry) -> DesiredPath {
    DesiredPath { entry: Some(entry), follow: true, ..DesiredPath::default() }
}

fn failure_message<T: std::fmt::Debug>(result: Result<T, ModuleError>) -> String {
    match result {
        Err(ModuleError::Failed(failure)) => failure.message,
        other => panic!("no failure: {other:?}"),
    }
}

fn changed_fields(change: &Change) -> Vec<&str> {
    change.fields.iter().map(|f| f.name.as_str()).collect()
}

/// Plans and then applies, asserts that both agree and are idempotent, and returns the changes.
fn plan_and_apply(path: &Path, desired: &DesiredPath) -> Vec<Change> {
    let mut plan = host(false);
    let before = snapshot_tree(path.parent().expect("in a directory"));
    let planned = plan.files().converge(path, desired).expect("plans");
    assert_eq!(
        snapshot_tree(path.parent().expect("in a directory")),
        before,
        "a plan changes nothing"
    );
    let changes = plan.finish_module_run();
    assert!(
        !plan.files().converge(path, desired).expect("plans again"),
        "what is planned is seen: {:?}",
        plan.finish_module_run()
    );
    let mut live = host(true);
    assert_eq!(live.files().converge(path, desired).expect("applies"), planned);
    assert_eq!(live.finish_module_run(), changes, "plan and apply agree");
    assert!(
        !live.files().converge(path, desired).expect("applies again"),
        "nothing is left: {:?}",
        live.finish_module_run()
    );
    changes
}

fn snapshot_tree(dir: &Path) -> Vec<String> {
    let mut all = Vec::new();
    for entry in fs::read_dir(dir).expect("a directory").map(|e| e.expect("an entry").path()) {
        let meta = fs::symlink_metadata(&entry).expect("there");
        // Listing a directory or following a link updates its access time.
        let accessed = if meta.is_file() { meta.accessed().ok() } else { None };
        all.push(format!(
            "{} {:o} {:?} {accessed:?}",
            entry.display(),
            meta.mode(),
            meta.modified()
        ));
        if meta.is_dir() {
            all.extend(snapshot_tree(&entry));
        }
    }
    all.sort();
    all
}

#[test]
fn file_is_created_changed_and_removed() {
    let dir = scratch();
    let path = dir.path().join("f");
    let made =
        plan_and_apply(&path, &DesiredPath { mode: Some(Mode::Bits(0o640)), ..file("one\n") });
    assert_eq!((made[0].action, made[0].kind.name()), (Action::Create, "file"));
    assert_eq!(changed_fields(&made[0]), ["state", "content", "mode", "owner", "group"]);
    assert_eq!(made[0].fields[1].after, Value::str("one\n"));
    assert_eq!(made[0].fields[2].after, Value::str("0640"));
    let changed = plan_and_apply(&path, &file("two\n"));
    assert_eq!(changed_fields(&changed[0]), ["content"]);
    assert_eq!(changed[0].fields[0].before, Value::str("one\n"));
    assert_eq!(
        fs::metadata(&path).expect("there").mode() & 0o7777,
        0o640,
        "what is not desired stays"
    );
    let attributes = plan_and_apply(
        &path,
        &DesiredPath {
            mode: Some(Mode::Symbolic("u+x,o=r".into())),
            follow: true,
            ..DesiredPath::default()
        },
    );
    assert_eq!(
        (changed_fields(&attributes[0]), &attributes[0].fields[0].after),
        (vec!["mode"], &Value::str("0744"))
    );
    let gone = plan_and_apply(&path, &entry(Entry::Absent));
    assert_eq!((gone[0].action, changed_fields(&gone[0])), (Action::Delete, vec!["state"]));
    assert!(!path.exists());
    assert_eq!(fs::read_dir(dir.path()).expect("there").count(), 0, "no temporary file stays");
}

#[test]
#[ignore = "needs root"]
fn a_device_is_not_replaced() {
    let dir = scratch();
    let path = dir.path().join("null");
    let mode = rustix::fs::Mode::from_raw_mode(0o666);
    let made = rustix::fs::mknodat(
        rustix::fs::CWD,
        &path,
        rustix::fs::FileType::CharacterDevice,
        mode,
        rustix::fs::makedev(1, 3),
    );
    made.expect("a device");
    for desired in [file("text"), entry(Entry::Link("elsewhere".into()))] {
        let why = failure_message(
            host(true).files().converge(&path, &DesiredPath { follow: false, ..desired }),
        );
        assert!(why.contains("device"), "{why}");
    }
    assert!(std::os::unix::fs::FileTypeExt::is_char_device(
        &fs::symlink_metadata(&path).expect("there").file_type()
    ));
}

#[test]
fn content_by_hash_is_fetched_only_when_it_differs() {
    let dir = scratch();
    let path = dir.path().join("f");
    assert_eq!(
        plan_and_apply(&path, &entry(Entry::File(Content::Blob(HELLO_HASH.into())))).len(),
        1
    );
    assert_eq!(fs::read_to_string(&path).expect("written"), "hello");
    let other = "0".repeat(64);
    assert!(
        failure_message(
            host(false).files().converge(&path, &entry(Entry::File(Content::Blob(other))))
        )
        .starts_with("no 000")
    );
}

#[test]
fn secret_and_binary_content_show_as_digests() {
    let dir = scratch();
    let path = dir.path().join("f");
    let reported_content = |changes: Vec<Change>| {
        changes[0].fields.iter().find(|f| f.name == "content").expect("content").after.clone()
    };
    let secret =
        reported_content(plan_and_apply(&path, &DesiredPath { secret: true, ..file("hello") }));
    assert!(secret.has_secret() && !format!("{secret:?}").contains("hello"));
    let binary =
        reported_content(plan_and_apply(&path, &entry(Entry::File(Content::of(vec![0xff, 0])))));
    assert!(
        binary.to_string().starts_with("blake3:") && binary.to_string().ends_with(" (2 bytes)"),
        "{binary}"
    );
    let large = reported_content(plan_and_apply(&path, &file(&"x".repeat(300 << 10))));
    assert!(large.to_string().ends_with(" (307200 bytes)"), "{large}");
}

#[test]
fn former_secret_content_stays_hidden() {
    let dir = scratch();
    let path = dir.path().join("f");
    for live in [false, true] {
        let mut host = host(live);
        host.files()
            .converge(&path, &DesiredPath { secret: true, ..file("old password") })
            .expect("written");
        host.finish_module_run();
        host.files().converge(&path, &file("plain")).expect("written");
        let shown = format!("{:?}", host.finish_module_run());
        assert!(
            shown.contains("blake3") && !shown.contains("password") && !shown.contains("plain"),
            "{shown}"
        );
    }
}

#[test]
fn directories_are_created_with_parents() {
    let dir = scratch();
    let path = dir.path().join("a/b/c");
    let desired = DesiredPath {
        mode: Some(Mode::Symbolic("u=rwx,g=rx,o=".into())),
        ..entry(Entry::Directory)
    };
    let mut plan = host(false);
    plan.files().converge(&path, &desired).expect("plans");
    let planned = plan.finish_module_run();
    let mut live = host(true);
    live.files().converge(&path, &desired).expect("applies");
    assert_eq!(live.finish_module_run(), planned);
    let paths: Vec<_> = planned.iter().map(|c| c.name.clone()).collect();
    let expected: Vec<_> =
        ["a", "a/b", "a/b/c"].iter().map(|p| dir.path().join(p).display().to_string()).collect();
    assert_eq!(paths, expected);
    assert_eq!(fs::metadata(dir.path().join("a")).expect("there").mode() & 0o7777, 0o750);
    fs::write(path.join("deep"), "x").expect("written");
    assert_eq!(plan_and_apply(&dir.path().join("a"), &entry(Entry::Absent)).len(), 1);
}

#[test]
#[ignore = "needs root"]
fn a_directory_with_the_setgid_bit_gives_its_group() {
    let dir = scratch();
    let parent = dir.path().join("shared");
    fs::create_dir(&parent).expect("made");
    std::os::unix::fs::chown(&parent, None, Some(4711)).expect("a new group");
    fs::set_permissions(&parent, fs::Permissions::from_mode(0o2775)).expect("set");
    plan_and_apply(&parent.join("f"), &file("x"));
    plan_and_apply(&parent.join("d"), &entry(Entry::Directory));
    let group = fs::metadata(&parent).expect("there").gid();
    assert_eq!(fs::metadata(parent.join("f")).expect("there").gid(), group);
    assert_eq!(fs::metadata(parent.join("d")).expect("there").mode() & 0o7777, 0o2755);
}

#[test]
fn links_are_created_retargeted_and_followed() {
    let dir = scratch();
    let (real, link) = (dir.path().join("real"), dir.path().join("link"));
    fs::write(&real, "x").expect("written");
    let made = plan_and_apply(&link, &entry(Entry::Link("real".into())));
    assert_eq!(
        (made[0].kind.name(), changed_fields(&made[0])[..2].to_vec()),
        ("link", vec!["state", "target"])
    );
    plan_and_apply(&link, &file("through"));
    assert_eq!(fs::read_to_string(&real).expect("there"), "through");
    assert!(link.is_symlink());
    let retargeted = plan_and_apply(&link, &entry(Entry::Link("gone".into())));
    assert_eq!(
        (changed_fields(&retargeted[0]), &retargeted[0].fields[0].before),
        (vec!["target"], &Value::str("real"))
    );
    plan_and_apply(&link, &file("where it leads"));
    assert_eq!(fs::read_to_string(dir.path().join("gone")).expect("there"), "where it leads");
    plan_and_apply(&link, &DesiredPath { follow: false, ..file("in its place") });
    assert!(!link.is_symlink());
    let hard = dir.path().join("hard");
    let made = plan_and_apply(&hard, &entry(Entry::Hard(real.clone())));
    assert_eq!(changed_fields(&made[0]), ["state", "target"]);
    assert_eq!(
        fs::metadata(&hard).expect("there").ino(),
        fs::metadata(&real).expect("there").ino()
    );
    symlink("loop", dir.path().join("loop")).expect("made");
    assert!(
        failure_message(host(true).files().stat_followed(&dir.path().join("loop")))
            .contains("too many links")
    );
    fs::create_dir(dir.path().join("full")).expect("made");
    fs::write(dir.path().join("full/x"), "x").expect("written");
    let refused = failure_message(
        host(true).files().converge(&dir.path().join("full"), &entry(Entry::Link("real".into()))),
    );
    assert!(refused.contains("not empty"), "{refused}");
}

#[test]
fn times_are_set_once() {
    let dir = scratch();
    let path = dir.path().join("f");
    let changes =
        plan_and_apply(&path, &DesiredPath { times: (None, Some(1_000_000_000.5)), ..file("x") });
    assert!(changed_fields(&changes[0]).contains(&"modified"));
    let stat = host(true).files().stat(&path).expect("there").expect("there");
    assert!((stat.times.1 - 1_000_000_000.5).abs() < 1e-6);
    let attributes =
        DesiredPath { times: (Some(5.0), Some(6.0)), follow: true, ..DesiredPath::default() };
    assert_eq!(changed_fields(&plan_and_apply(&path, &attributes)[0]), ["accessed", "modified"]);
}

#[test]
fn a_plan_sees_what_it_wrote() {
    let dir = scratch();
    let (conf_directory, mut plan) = (dir.path().join("conf"), host(false));
    fs::create_dir(&conf_directory).expect("made");
    fs::write(conf_directory.join("old"), "old").expect("written");
    let mut files = plan.files();
    files.converge(&conf_directory.join("sub/deep"), &entry(Entry::Directory)).expect("plans");
    files.converge(&conf_directory.join("sub/deep/f"), &file("new")).expect("plans");
    files
        .converge(&conf_directory.join("link"), &entry(Entry::Link("sub/deep".into())))
        .expect("plans");
    files.converge(&conf_directory.join("old"), &entry(Entry::Absent)).expect("plans");
    assert_eq!(files.read(&conf_directory.join("link/f")).expect("read"), Some(b"new".to_vec()));
    assert_eq!(
        files.read(&conf_directory.join("sub/deep/../deep/f")).expect("read"),
        Some(b"new".to_vec())
    );
    assert_eq!(
        files.list(&conf_directory).expect("listed"),
        Some(vec!["link".to_string(), "sub".to_string()])
    );
    assert_eq!(files.stat(&conf_directory.join("old")).expect("looked"), None);
    assert_eq!(
        files.digest(&conf_directory.join("link/f"), "md5").expect("read").as_deref(),
        Some("22af645d1859cb5ca6da0c484f1f37ea")
    );
    files.converge(&conf_directory, &entry(Entry::Absent)).expect("plans");
    assert_eq!(files.stat(&conf_directory.join("sub/deep/f")).expect("looked"), None);
    files.converge(&conf_directory, &entry(Entry::Directory)).expect("plans");
    assert_eq!(
        files.list(&conf_directory).expect("listed"),
        Some(vec![]),
        "a recreated directory is empty"
    );
    let bytes = plan.export_overlay();
    let mut other = host(false);
    other.import_overlay(&bytes).expect("travels");
    assert_eq!(other.files().list(&conf_directory).expect("listed"), Some(vec![]));
    assert_eq!(fs::read_to_string(conf_directory.join("old")).expect("untouched"), "old");
}

#[test]
fn missing_paths_are_unknown_after_a_command() {
    let dir = scratch();
    let (existing, missing) = (dir.path().join("there"), dir.path().join("missing"));
    fs::write(&existing, "x").expect("written");
    let mut plan = host(false);
    assert_eq!(plan.files().stat(&missing).expect("known"), None);
    assert!(plan.run_and_record(&Command::new(["sh", "build"])).expect("planned").is_none());
    let Err(ModuleError::Unknown(why)) = plan.files().stat(&missing) else { panic!("known") };
    assert!(why.contains("may be created by `sh build`"), "{why}");
    assert!(matches!(plan.files().converge(&missing, &file("x")), Err(ModuleError::Unknown(_))));
    assert!(plan.files().stat(&existing).expect("known").is_some());
    plan.files().converge(&existing, &entry(Entry::Absent)).expect("planned");
    assert_eq!(plan.files().stat(&existing).expect("removed since"), None);
}

#[test]
fn errors_state_the_cause() {
    let dir = scratch();
    fs::create_dir(dir.path().join("d")).expect("made");
    fs::write(dir.path().join("f"), "x").expect("written");
    for live in [false, true] {
        let mut host = host(live);
        let mut files = host.files();
        for (name, desired, expected) in [
            ("d", file("x"), "it is a directory"),
            ("no/f", file("x"), "/no does not exist"),
            ("f/g", file("x"), "/f is a file"),
            ("f", entry(Entry::Directory), "it exists as a file"),
            ("f/g", entry(Entry::Directory), "/f is a file"),
            (
                "no",
                DesiredPath { mode: Some(Mode::Bits(0o600)), ..DesiredPath::default() },
                "it does not exist",
            ),
            (
                "f",
                DesiredPath { owner: Some("no-such-user".into()), ..DesiredPath::default() },
                "there is no user `no-such-user`",
            ),
            ("h", entry(Entry::Hard("/no/such".into())), "that file does not exist"),
        ] {
            let found = failure_message(files.converge(&dir.path().join(name), &desired));
            assert!(found.contains(expected), "{found}");
        }
        assert!(host.finish_module_run().is_empty(), "what failed is no change");
    }
}

#[test]
#[ignore = "needs root"]
fn a_full_disk_keeps_the_old_file() {
    let dir = scratch();
    let mounted = std::process::Command::new("mount")
        .args(["-t", "tmpfs", "-o", "size=64k", "none"])
        .arg(dir.path())
        .output();
    assert!(mounted.as_ref().is_ok_and(|output| output.status.success()), "{mounted:?}");
    let path = dir.path().join("f");
    fs::write(&path, "old").expect("written");
    let found = failure_message(host(true).files().converge(&path, &file(&"x".repeat(1 << 20))));
    let (kept, left) =
        (fs::read_to_string(&path), fs::read_dir(dir.path()).map(|entries| entries.count()));
    let unmounted = std::process::Command::new("umount").arg(dir.path()).status();
    assert!(found.ends_with("No space left on device"), "{found}");
    assert_eq!((kept.expect("there"), left.expect("listed")), ("old".to_string(), 1));
    assert!(unmounted.is_ok_and(|status| status.success()));
}

const WRITER_PATH_VARIABLE: &str = "ENGINE_TEST_KILLED_WRITER";

#[test]
#[ignore = "not a test: `a_write_killed_at_any_moment_leaves_old_or_new` runs and kills it"]
fn writes_for_ever() {
    let path =
        PathBuf::from(std::env::var_os(WRITER_PATH_VARIABLE).expect("started by the other test"));
    for letter in ["a", "b"].into_iter().cycle() {
        let desired =
            DesiredPath { mode: Some(Mode::Bits(0o640)), ..file(&letter.repeat(300_000)) };
        host(true).files().converge(&path, &desired).expect("written");
    }
}

#[test]
fn a_write_killed_at_any_moment_leaves_old_or_new() {
    let dir = scratch();
    let path = dir.path().join("f");
    let this = std::env::current_exe().expect("this program");
    for round in 0..12 {
        let mut writer = std::process::Command::new(&this)
            .args(["--exact", "files::tests::writes_for_ever", "--ignored"])
            .env(WRITER_PATH_VARIABLE, &path)
            .stdout(std::process::Stdio::null())
            .spawn()
            .expect("started");
        for _ in 0..2000 {
            if path.exists() {
                break;
            }
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        std::thread::sleep(std::time::Duration::from_micros(15_000 + 1_700 * round));
        writer.kill().expect("killed");
        writer.wait().expect("gone");
        let found = fs::read(&path).expect("there");
        assert_eq!(
            (found.len(), found.iter().all(|byte| *byte == found[0])),
            (300_000, true),
            "old or new, never a mixture"
        );
        assert_eq!(fs::metadata(&path).expect("there").mode() & 0o7777, 0o640);
    }
}

#[test]
fn leftovers_of_a_killed_write_do_not_interfere() {
    let dir = scratch();
    let path = dir.path().join("f");
    fs::write(&path, "old").expect("written");
    let left = system::TemporaryFile::create_in(dir.path(), "f").expect("made");
    assert_eq!(fs::metadata(&left.path).expect("there").mode() & 0o7777, 0o600);
    std::mem::forget(left);
    assert_eq!(fs::read_to_string(&path).expect("there"), "old");
    plan_and_apply(&path, &file("new"));
}

#[test]
fn consecutive_backups_keep_every_version() {
    for live in [false, true] {
        let dir = scratch();
        let path = dir.path().join("f");
        let mut host = host(live);
        let backups = ["one", "two", "three", "four"].map(|version| {
            host.files().converge(&path, &file(version)).expect("written");
            (host.files().backup(&path).expect("copied"), version)
        });
        for (backup, version) in backups {
            let content = host.files().read(&backup).expect("readable").expect("exists");
            assert_eq!(String::from_utf8_lossy(&content), version, "live: {live}");
        }
    }
}

#[test]
fn backs_up_and_validates() -> io::Result<()> {
    let dir = scratch();
    let path = dir.path().join("f");
    fs::write(&path, "old")?;
    let mut live = host(true);
    let copy = live.files().backup(&path).expect("copied");
    assert_eq!(fs::read_to_string(&copy)?, "old");
    assert!(copy.display().to_string().ends_with('~'));
    assert!(live.finish_module_run().is_empty());
    for live in [false, true] {
        let mut host = host(live);
        host.files().validate(b"good\n", "grep -q good %s").expect("valid");
        let refused =
            failure_message(host.files().validate(b"bad\n", "sh -c 'echo wrong: $0; exit 4' %s"));
        assert!(refused.contains("rejected the new content: exit code 4: wrong: "), "{refused}");
        assert!(failure_message(host.files().validate(b"", "true")).contains("must contain %s"));
    }
    let mut plan = host(false);
    plan.files().converge(&path, &entry(Entry::Absent)).expect("planned");
    plan.files().validate(b"bad", "no-such-program %s").expect("a plan cannot tell any more");
    Ok(())
}

#[test]
fn replacement_file_is_newer() {
    let dir = scratch();
    let path = dir.path().join("f");
    let mut host = host(true);
    let mut times = Vec::new();
    for number in 0..20 {
        host.files().converge(&path, &file(&number.to_string())).expect("writes");
        times.push(fs::metadata(&path).expect("is there").modified().expect("a time"));
    }
    assert!(times.windows(2).all(|pair| pair[0] < pair[1]), "{times:?}");
}
