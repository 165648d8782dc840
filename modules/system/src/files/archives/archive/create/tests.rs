//! Tests for `create.rs`.

use super::*;
use contract::test_support::{ModuleHarness, return_value_text};
use serde_json::json;
use std::io::Write;

fn bench() -> ModuleHarness {
    let bench = ModuleHarness::new();
    bench.write("d/a", "a\n");
    bench.write("d/sub/b", "b\n");
    bench.write("x.txt", "x\n");
    std::os::unix::fs::symlink("a", bench.path("d/l")).unwrap();
    bench
}

fn describe_archive(bench: &mut ModuleHarness, file: &str) -> String {
    let bytes = std::fs::read(bench.path(file)).unwrap();
    match unpack(bytes.into(), "x", &mut bench.host).unwrap() {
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
        let mut bench = bench();
        let (outcome, changes) = bench.assert_converges(&MODULE, args.clone());
        assert_eq!(
            (
                describe_archive(&mut bench, file).as_str(),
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
    let mut bench = bench();
    let given = json!({"path": "/scratch/d", "dest": "/scratch/o.tgz", "mode": "0600"});
    bench.assert_converges(&MODULE, given.clone());
    bench.write("d/a", "longer\n");
    assert_eq!(bench.assert_converges(&MODULE, given.clone()).1.len(), 1);
    // The same contents, compressed differently, are not a change.
    let bytes = std::fs::read(bench.path("o.tgz")).unwrap();
    let Unpacked::Archive(_) = unpack(bytes.clone().into(), "x", &mut bench.host).unwrap() else {
        panic!("no archive")
    };
    let mut plain = Vec::new();
    std::io::Read::read_to_end(&mut flate2::read::GzDecoder::new(bytes.as_slice()), &mut plain)
        .unwrap();
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
    encoder.write_all(&plain).unwrap();
    std::fs::write(bench.path("o.tgz"), encoder.finish().unwrap()).unwrap();
    assert_eq!(bench.apply(&MODULE, given.clone()).1, []);
    let mut other = given;
    other["mode"] = "0640".into();
    assert_eq!(bench.assert_converges(&MODULE, other).1.len(), 1);
}

#[test]
fn removes_what_it_packed() {
    let mut bench = bench();
    let given = json!({"path": "/scratch/d", "dest": "/scratch/o.tgz", "remove": true});
    bench.assert_converges(&MODULE, given.clone());
    assert!(!bench.path("d").exists());
    let (outcome, changes) = bench.apply(&MODULE, given);
    assert_eq!((return_value_text(&outcome, "dest_state").as_str(), changes.len()), ("archive", 0));
}

#[test]
fn earlier_archive_is_not_included_in_the_next() {
    let mut bench = bench();
    let given = json!({"path": "/scratch/d/*", "dest": "/scratch/d/o.zip", "format": "zip", "remove": true});
    bench.assert_converges(&MODULE, given.clone());
    assert_eq!(
        (describe_archive(&mut bench, "d/o.zip"), bench.tree().len()),
        ("ZipArchive a l sub/b".into(), 3)
    );
    assert_eq!(bench.apply(&MODULE, given).1, []);
}

#[test]
fn directory_is_packed_through_any_link() {
    let mut bench = bench();
    std::os::unix::fs::symlink("d", bench.path("current")).unwrap();
    std::os::unix::fs::symlink("sub", bench.path("d/way")).unwrap();
    for (path, format, expected_contents) in [
        ("current", "gz", "TgzArchive current/a current/l current/sub current/sub/b current/way"),
        ("current/", "gz", "TgzArchive a l sub sub/b way"),
        ("current", "zip", "ZipArchive current/a current/l current/sub current/sub/b current/way"),
    ] {
        let given =
            json!({"path": format!("/scratch/{path}"), "dest": "/scratch/o", "format": format});
        bench.assert_converges(&MODULE, given.clone());
        assert_eq!(describe_archive(&mut bench, "o"), expected_contents, "{path}");
        // `remove` would only delete the symlink.
        let mut removes = given;
        removes["remove"] = true.into();
        assert!(
            bench.expect_failure(&MODULE, removes).contains("is a symlink to a directory")
                && bench.path("current").exists()
        );
    }
    let bytes = std::fs::read(bench.path("o")).unwrap();
    let Unpacked::Archive(archive) = unpack(bytes.into(), "x", &mut bench.host).unwrap() else {
        panic!("no archive")
    };
    assert!(archive.members.iter().any(|member| member.kind == Kind::Link("sub".into())));
}

#[test]
fn removes_nothing_that_is_not_in_the_archive() {
    let mut bench = bench();
    std::os::unix::fs::symlink("d/sub", bench.path("way")).unwrap();
    for (format, dest) in
        [("gz", "d/o.tgz"), ("zip", "d/sub/o.zip"), ("tar", "way/../o.tar"), ("xz", "d")]
    {
        let given = json!({"path": "/scratch/d/", "dest": format!("/scratch/{dest}"), "format": format, "remove": true});
        let before = bench.tree();
        let planned = bench.run(false, &MODULE, given.clone()).result;
        let message = bench.expect_failure(&MODULE, given);
        assert!(
            planned.is_err() && message.contains("which `remove` deletes") || dest == "d",
            "{dest}: {message}"
        );
        assert_eq!(bench.tree(), before);
    }
    let given = json!({"path": "/scratch/d", "dest": "/scratch/o.tgz", "exclusion_patterns": ["*/b"], "remove": true});
    bench.assert_converges(&MODULE, given);
    assert_eq!(describe_archive(&mut bench, "o.tgz"), "TgzArchive d/a d/l d/sub");
    assert_eq!((bench.read("d/sub/b").as_deref(), bench.read("d/a")), (Some("b\n"), None));
}

#[test]
fn names_are_bytes() {
    let mut bench = bench();
    let name = |name: &[u8]| OsStr::from_bytes(name).to_os_string();
    std::fs::create_dir(bench.path("old").join("")).unwrap();
    std::fs::create_dir(bench.path("old").join(name(b"caf\xe9"))).unwrap();
    std::fs::write(bench.path("old").join(name(b"caf\xe9/\xff")), "precious").unwrap();
    let failure = bench.expect_failure(
        &MODULE,
        json!({"path": "/scratch/old", "dest": "/scratch/o.zip", "format": "zip", "remove": true}),
    );
    assert!(failure.contains("caf\\xe9") && bench.path("old").exists(), "{failure}");
    bench.assert_converges(
        &MODULE,
        json!({"path": "/scratch/old", "dest": "/scratch/o.tar", "format": "tar", "remove": true}),
    );
    assert!(!bench.path("old").exists());
    let bytes = std::fs::read(bench.path("o.tar")).unwrap();
    bench.assert_converges(
        &crate::files::archives::unarchive::MODULE,
        json!({"src": "/scratch/o.tar", "remote_src": true, "dest": "/scratch"}),
    );
    assert_eq!(std::fs::read(bench.path("old").join(name(b"caf\xe9/\xff"))).unwrap(), b"precious");
    assert!(bytes.windows(5).any(|part| part == b"caf\xe9/"));
}

#[test]
fn refuses_invalid_arguments() {
    let mut bench = bench();
    for (args, message) in [
        (json!({"path": "/scratch/d"}), "must specify \"dest\""),
        (json!({"path": "/scratch/x.txt", "force_archive": true}), "must specify \"dest\""),
        (json!({"path": "/scratch/no*", "dest": "/scratch/o"}), "no source paths were found"),
        (json!({"path": "/scratch/d", "dest": "/scratch/none/o"}), "none"),
    ] {
        let error_message = bench.expect_failure(&MODULE, args.clone());
        assert!(error_message.contains(message), "{args}: {error_message}");
    }
    let (outcome, changes) =
        bench.assert_converges(&MODULE, json!({"path": "/scratch/none", "dest": "/scratch/o"}));
    assert_eq!((return_value_text(&outcome, "dest_state").as_str(), changes.len()), ("absent", 0));
}
