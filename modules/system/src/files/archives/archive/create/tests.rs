//! Tests for `create.rs`.

use super::*;
use contract::test_support::{ModuleHarness, return_value_text};
use serde_json::json;
use std::io::Write;

fn harness() -> ModuleHarness {
    let harness = ModuleHarness::new();
    harness.write("d/a", "a\n");
    harness.write("d/sub/b", "b\n");
    harness.write("x.txt", "x\n");
    std::os::unix::fs::symlink("a", harness.path("d/l")).unwrap();
    harness
}

fn describe_archive(harness: &mut ModuleHarness, file: &str) -> String {
    let bytes = std::fs::read(harness.path(file)).unwrap();
    match unpack(bytes.into(), "x", &mut harness.host).unwrap() {
        Unpacked::Archive(archive) => {
            let names: Vec<String> =
                archive.members.iter().map(|member| member.path.display().to_string()).collect();
            format!("{} {}", archive.handler, names.join(" "))
        }
        Unpacked::File(content) => format!("file {}", String::from_utf8_lossy(&content)),
    }
}

#[test]
fn packs_the_requested_files() {
    for (args, file, expected_contents, state) in [
        (
            json!({"path": "/scratch/d", "dest": "/scratch/o.tgz"}),
            "o.tgz",
            "TgzArchive d/a d/l d/sub d/sub/b",
            "archive",
        ),
        (
            json!({"path": "/scratch/d", "dest": "/scratch/o", "format": "zstd"}),
            "o",
            "TarZstdArchive d/a d/l d/sub d/sub/b",
            "archive",
        ),
        (json!({"path": "/scratch/x.txt", "format": "zstd"}), "x.txt.zstd", "file x\n", "compress"),
        (
            json!({"path": "/scratch/d/", "dest": "/scratch/o", "format": "zip"}),
            "o",
            "ZipArchive a l sub sub/b",
            "archive",
        ),
        (
            json!({"path": "/scratch/d", "dest": "/scratch/o", "format": "xz"}),
            "o",
            "TarXzArchive d/a d/l d/sub d/sub/b",
            "archive",
        ),
        (json!({"path": "/scratch/x.txt"}), "x.txt.gz", "file x\n", "compress"),
        (json!({"path": "/scratch/x.txt", "format": "xz"}), "x.txt.xz", "file x\n", "compress"),
        (json!({"path": "/scratch/d/l", "dest": "/scratch/o"}), "o", "file a\n", "compress"),
        (
            json!({"path": "/scratch/x.txt", "format": "zip"}),
            "x.txt.zip",
            "ZipArchive x.txt",
            "archive",
        ),
        (
            json!({"path": "/scratch/x.txt", "format": "tar"}),
            "x.txt.tar",
            "TarArchive x.txt",
            "archive",
        ),
        (
            json!({"path": "/scratch/x.txt", "dest": "/scratch/o", "force_archive": true}),
            "o",
            "TgzArchive x.txt",
            "archive",
        ),
        (
            json!({"path": ["/scratch/d/a", "/scratch/x.txt", "/scratch/none"], "dest": "/scratch/o", "format": "tar"}),
            "o",
            "TarArchive d/a x.txt",
            "incomplete",
        ),
        (
            json!({"path": "/scratch/d/*", "dest": "/scratch/o", "exclude_path": "/scratch/d/sub"}),
            "o",
            "TgzArchive a l",
            "archive",
        ),
        (
            json!({"path": "/scratch/d", "dest": "/scratch/o", "exclusion_patterns": "*/b"}),
            "o",
            "TgzArchive d/a d/l d/sub",
            "archive",
        ),
        (
            json!({"path": "/scratch/d", "dest": "/scratch/d/o"}),
            "d/o",
            "TgzArchive d/a d/l d/sub d/sub/b",
            "archive",
        ),
    ] {
        let mut harness = harness();
        let (outcome, changes) = harness.assert_converges(&MODULE, args.clone());
        assert_eq!(
            (
                describe_archive(&mut harness, file).as_str(),
                return_value_text(&outcome, "dest_state").as_str()
            ),
            (expected_contents, state),
            "{args}"
        );
        assert_eq!(changes.len(), 1, "{args}");
    }
}

#[test]
fn repacks_changed_files_and_keeps_the_rest() {
    let mut harness = harness();
    let given = json!({"path": "/scratch/d", "dest": "/scratch/o.tgz", "mode": "0600"});
    harness.assert_converges(&MODULE, given.clone());
    harness.write("d/a", "longer\n");
    assert_eq!(harness.assert_converges(&MODULE, given.clone()).1.len(), 1);
    // The same contents, compressed differently, are not a change.
    let bytes = std::fs::read(harness.path("o.tgz")).unwrap();
    let Unpacked::Archive(_) = unpack(bytes.clone().into(), "x", &mut harness.host).unwrap() else {
        panic!("no archive")
    };
    let mut plain = Vec::new();
    std::io::Read::read_to_end(&mut flate2::read::GzDecoder::new(bytes.as_slice()), &mut plain)
        .unwrap();
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
    encoder.write_all(&plain).unwrap();
    std::fs::write(harness.path("o.tgz"), encoder.finish().unwrap()).unwrap();
    assert_eq!(harness.apply(&MODULE, given.clone()).1, []);
    let mut other = given;
    other["mode"] = "0640".into();
    assert_eq!(harness.assert_converges(&MODULE, other).1.len(), 1);
}

#[test]
fn removes_what_it_packed() {
    let mut harness = harness();
    let given = json!({"path": "/scratch/d", "dest": "/scratch/o.tgz", "remove": true});
    harness.assert_converges(&MODULE, given.clone());
    assert!(!harness.path("d").exists());
    let (outcome, changes) = harness.apply(&MODULE, given);
    assert_eq!((return_value_text(&outcome, "dest_state").as_str(), changes.len()), ("archive", 0));
}

#[test]
fn earlier_archive_is_not_included_in_the_next() {
    let mut harness = harness();
    let given = json!({"path": "/scratch/d/*", "dest": "/scratch/d/o.zip", "format": "zip", "remove": true});
    harness.assert_converges(&MODULE, given.clone());
    assert_eq!(
        (describe_archive(&mut harness, "d/o.zip"), harness.tree().len()),
        ("ZipArchive a l sub/b".into(), 3)
    );
    assert_eq!(harness.apply(&MODULE, given).1, []);
}

#[test]
fn directory_is_packed_through_any_link() {
    let mut harness = harness();
    std::os::unix::fs::symlink("d", harness.path("current")).unwrap();
    std::os::unix::fs::symlink("sub", harness.path("d/way")).unwrap();
    for (path, format, expected_contents) in [
        ("current", "gz", "TgzArchive current/a current/l current/sub current/sub/b current/way"),
        ("current/", "gz", "TgzArchive a l sub sub/b way"),
        ("current", "zip", "ZipArchive current/a current/l current/sub current/sub/b current/way"),
    ] {
        let given =
            json!({"path": format!("/scratch/{path}"), "dest": "/scratch/o", "format": format});
        harness.assert_converges(&MODULE, given.clone());
        assert_eq!(describe_archive(&mut harness, "o"), expected_contents, "{path}");
        // `remove` would only delete the symlink.
        let mut removes = given;
        removes["remove"] = true.into();
        assert!(
            harness.expect_failure(&MODULE, removes).contains("is a symlink to a directory")
                && harness.path("current").exists()
        );
    }
    let bytes = std::fs::read(harness.path("o")).unwrap();
    let Unpacked::Archive(archive) = unpack(bytes.into(), "x", &mut harness.host).unwrap() else {
        panic!("no archive")
    };
    assert!(archive.members.iter().any(|member| member.kind == Kind::Link("sub".into())));
}

#[test]
fn removes_nothing_that_is_not_in_the_archive() {
    let mut harness = harness();
    std::os::unix::fs::symlink("d/sub", harness.path("way")).unwrap();
    for (format, dest) in
        [("gz", "d/o.tgz"), ("zip", "d/sub/o.zip"), ("tar", "way/../o.tar"), ("xz", "d")]
    {
        let given = json!({"path": "/scratch/d/", "dest": format!("/scratch/{dest}"), "format": format, "remove": true});
        let before = harness.tree();
        let planned = harness.run(false, &MODULE, given.clone()).result;
        let message = harness.expect_failure(&MODULE, given);
        assert!(
            planned.is_err() && message.contains("which `remove` deletes") || dest == "d",
            "{dest}: {message}"
        );
        assert_eq!(harness.tree(), before);
    }
    let given = json!({"path": "/scratch/d", "dest": "/scratch/o.tgz", "exclusion_patterns": ["*/b"], "remove": true});
    harness.assert_converges(&MODULE, given);
    assert_eq!(describe_archive(&mut harness, "o.tgz"), "TgzArchive d/a d/l d/sub");
    assert_eq!((harness.read("d/sub/b").as_deref(), harness.read("d/a")), (Some("b\n"), None));
}

#[test]
fn names_are_bytes() {
    let mut harness = harness();
    let name = |name: &[u8]| OsStr::from_bytes(name).to_os_string();
    std::fs::create_dir(harness.path("old").join("")).unwrap();
    std::fs::create_dir(harness.path("old").join(name(b"caf\xe9"))).unwrap();
    std::fs::write(harness.path("old").join(name(b"caf\xe9/\xff")), "precious").unwrap();
    let failure = harness.expect_failure(
        &MODULE,
        json!({"path": "/scratch/old", "dest": "/scratch/o.zip", "format": "zip", "remove": true}),
    );
    assert!(failure.contains("caf\\xe9") && harness.path("old").exists(), "{failure}");
    harness.assert_converges(
        &MODULE,
        json!({"path": "/scratch/old", "dest": "/scratch/o.tar", "format": "tar", "remove": true}),
    );
    assert!(!harness.path("old").exists());
    let bytes = std::fs::read(harness.path("o.tar")).unwrap();
    harness.assert_converges(
        &crate::files::archives::unarchive::MODULE,
        json!({"src": "/scratch/o.tar", "remote_src": true, "dest": "/scratch"}),
    );
    assert_eq!(
        std::fs::read(harness.path("old").join(name(b"caf\xe9/\xff"))).unwrap(),
        b"precious"
    );
    assert!(bytes.windows(5).any(|part| part == b"caf\xe9/"));
}

#[test]
fn refuses_invalid_arguments() {
    let mut harness = harness();
    for (args, message) in [
        (json!({"path": "/scratch/d"}), "must specify \"dest\""),
        (json!({"path": "/scratch/x.txt", "force_archive": true}), "must specify \"dest\""),
        (json!({"path": "/scratch/no*", "dest": "/scratch/o"}), "no source paths were found"),
        (json!({"path": "/scratch/d", "dest": "/scratch/none/o"}), "none"),
    ] {
        let error_message = harness.expect_failure(&MODULE, args.clone());
        assert!(error_message.contains(message), "{args}: {error_message}");
    }
    let (outcome, changes) =
        harness.assert_converges(&MODULE, json!({"path": "/scratch/none", "dest": "/scratch/o"}));
    assert_eq!((return_value_text(&outcome, "dest_state").as_str(), changes.len()), ("absent", 0));
}
