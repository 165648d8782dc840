//! The `unarchive` module: extracts an archive into a directory.

mod name_pattern;
mod options;
mod ownership;
mod selection;
mod special_files;
mod transform;

use crate::files::archives::archive::{
    Kind, Member, Unpacked, ends_in_zip, parse_zip, unpack_with_names,
};
use host::Host;
use host::clients::http::{Request, without_credentials};
use host::files::content::large_content::LargeContent;
use host::files::{Content, Creation, DesiredPath, Entry, FileKind, Mode};
use host::ledger::{Marker, Recovery};
use options::Options;
use ownership::OwnerRules;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;
use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

contract::arguments! {
    pub struct Args {
        @paths [src];
        /// The archive: a path on the controller or, with `remote_src`, a path on the host or a
        /// URL.
        src: Option<String>,
        /// The directory to extract into. It must exist.
        dest: PathBuf,
        /// The opposite of `remote_src`, accepted for compatibility.
        copy: bool = true,
        /// If true, `src` is a path on the host or a URL.
        remote_src: bool = false,
        /// If this file exists, the task is skipped.
        creates: Option<PathBuf>,
        /// If true, return the names of the members as `files`.
        list_files: bool = false,
        /// Names or patterns of members to skip.
        exclude: Vec<String> = Vec::new(),
        /// Names or patterns of the only members to extract.
        include: Vec<String> = Vec::new(),
        /// If true, keep existing files that are newer than those in the archive.
        keep_newer: bool = false,
        /// Options of tar or unzip, and names of members. Supported are `--strip-components`,
        /// `--transform`, `--one-top-level`, `--exclude`, `--add-file`, `--wildcards` and the other
        /// matching options, `--skip-old-files`, `--keep-newer-files`, `--keep-directory-symlink`,
        /// `--no-overwrite-dir`, `--same-owner`, `--no-same-owner`, `--no-same-permissions`,
        /// `--numeric-owner` and `--touch`; for zip, `-j`, `-n` and `-C`.
        extra_opts: Vec<String> = Vec::new(),
        /// If false, do not verify the server's TLS certificate (insecure).
        validate_certs: bool = true,
        /// Accepted but ignored: archives are read whole.
        io_buffer_size: u64 = 65536 => NoEffect,
        /// If true, decrypt a Vault-encrypted `src`.
        decrypt: bool = true,
        /// The SHA-256 of the archive. Set by `engine`.
        blob as "_blob": Option<String>,
        /// The archive's name. Set by `engine`.
        source_name as "_source_name": Option<String>,
    } with file attributes
}

contract::module! {
    name: "unarchive", collection: "ansible.builtin", aliases: [], effects: World,
    foresight: Declares,
    traits: [
        completed_on_controller,
        fills_directory,
        ignores_home_variable,
        no_async,
        owns_files,
        reads_controller_files,
        reports_skipped,
        runs_partly_on_controller,
        uploads_src,
        writes_unnamed_files,
    ],
    resources: |task| task.resources(Kind::Directory, "{dest}").updated(),
    doc: "Extracts a tar or zip archive into a directory. Only files that differ are written, and sparse files stay sparse. \
          The usual compressions are built in. The host needs `lzop` for that format, and `gzip` for `.Z`.\n\n\
          For root, a member gets its owner and group from the archive if the host has accounts with those names, \
          and an existing directory keeps its own. To use the archive's IDs as tar does, add `--same-owner` or \
          `--numeric-owner` to `extra_opts`.",
    examples: [r#"{"src": "/nowhere.tar.gz", "dest": "/scratch", "remote_src": true, "creates": "/etc/passwd"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    host.desired_metadata().creation = Creation::Inherited;
    host.desired_metadata().is_tree = true;
    let exists = match &args.creates {
        Some(path) => host.files().stat_followed(path)?.is_some(),
        None => false,
    };
    let marker = Marker { creates: args.creates.clone(), removes: None };
    if let Some(path) = &args.creates
        && host.is_guarded_task_done(marker, exists, Recovery::Finish)?
    {
        let mut outcome =
            Outcome::new().with("msg", format!("skipped, since {} exists", path.display()));
        outcome.skipped = true;
        return Ok(outcome);
    }
    if !args.include.is_empty() && !args.exclude.is_empty() {
        return Err(ModuleError::failed("parameters are mutually exclusive: include|exclude"));
    }
    let archive_name = without_credentials(source_label(args));
    let bytes = read_archive(args, host)?;
    host.assume_directory(&args.dest);
    if host.files().stat_followed(&args.dest)?.is_none_or(|stat| stat.kind != FileKind::Directory) {
        return Err(Failure::new(format!(
            "dest '{}' must be an existing dir",
            args.dest.display()
        ))
        .hint("create it first with `file: state=directory`")
        .into());
    }
    let mut stored_names = Vec::new();
    let archive = match unpack_with_names(bytes, &archive_name, host, &mut stored_names)? {
        Unpacked::Archive(archive) => archive,
        Unpacked::File(bytes) if ends_in_zip(&bytes) => {
            parse_zip(bytes, &archive_name, &mut stored_names)?
        }
        Unpacked::File(_) => {
            let hint = "the supported formats are zip and tar (plain, gzip, xz, zstd, bzip2, lz4, lzip, lzma or lzop)";
            return Err(Failure::new(format!("{archive_name} is not an archive"))
                .hint(hint)
                .into());
        }
    };
    let is_zip = archive.handler == "ZipArchive";
    let options = Options::parse(&args.extra_opts, is_zip, &archive_name)?;
    let selection::Selection { members, includes_dest } = selection::select_and_rename(
        archive.members,
        &stored_names,
        args,
        &options,
        &archive_name,
    )?;
    let names: Vec<Value> =
        members.iter().map(|member| Value::str(listed_member_name(member))).collect();
    let mut existing_directories = HashSet::new();
    for member in members.iter().filter(|member| member.kind == Kind::Directory) {
        let path = args.dest.join(&member.path);
        let follows_links = is_zip || options.keep_directory_symlinks;
        let stat = if follows_links {
            host.files().stat_followed(&path)?
        } else {
            host.files().stat(&path)?
        };
        if stat.is_some_and(|stat| stat.kind == FileKind::Directory) {
            existing_directories.insert(member.path.clone());
        }
    }
    let owners = OwnerRules::new(&members, &options);
    let top_directories = unlisted_top_directories(&members);
    // Only tar with `--same-permissions`, or the task's mode, clears a directory's setgid bit.
    host.desired_metadata().keeps_setgid = (is_zip || options.apply_umask)
        && args.mode.as_ref().is_none_or(|mode| mode.apply(0o2000, true, 0o022) & 0o2000 != 0);
    for member in members {
        if member.kind == Kind::Directory
            && !is_zip
            && !options.keep_directory_symlinks
            && !options.skip_existing
        {
            remove_blocking_link(&args.dest.join(&member.path), host)?;
        }
        let is_existing_directory = existing_directories.contains(&member.path);
        extract_member(args, host, member, &options, &owners, is_existing_directory)?;
    }
    let has_attributes = args.owner.is_some()
        || args.group.is_some()
        || args.mode.is_some()
        || host.declares_context();
    for name in top_directories.iter().filter(|_| has_attributes) {
        let path = args.dest.join(name);
        if host.files().stat(&path)?.is_some_and(|stat| stat.kind == FileKind::Directory) {
            host.files().converge(&path, &args.desired())?;
        }
    }
    if includes_dest && has_attributes {
        host.files().converge(&args.dest, &args.desired())?;
    }
    let outcome = Outcome::new()
        .with("handler", archive.handler)
        .with("dest", args.dest.display().to_string())
        .with("src", archive_name);
    let outcome = if args.list_files { outcome.with("files", Value::list(names)) } else { outcome };
    host.with_path_info(&args.dest, outcome)
}

/// Returns the top-level directories that contain members without being members. As in Ansible,
/// they get the task's attributes too.
fn unlisted_top_directories(members: &[Member]) -> BTreeSet<PathBuf> {
    let mut directories: BTreeSet<PathBuf> =
        members.iter().filter_map(|member| member.path.iter().next()).map(PathBuf::from).collect();
    for member in members {
        directories.remove(&member.path);
    }
    directories
}

/// Returns the archive's name for messages and results.
fn source_label(args: &Args) -> &str {
    args.src.as_deref().or(args.source_name.as_deref()).unwrap_or("the archive")
}

/// Returns the archive's content: sent by the controller, downloaded from a URL, or read from a
/// path on the host.
fn read_archive(args: &Args, host: &mut Host) -> Result<LargeContent, ModuleError> {
    if let Some(hash) = &args.blob {
        return host.fetch_content(hash);
    }
    let Some(src) = &args.src else {
        return Err(ModuleError::failed("`unarchive` needs the argument `src`"));
    };
    if src.contains("://") {
        let request = Request {
            validate_certs: args.validate_certs,
            timeout: Duration::from_secs(1800),
            ..Request::get(src)
        };
        let response = host.fetch(&request)?;
        return match response.status {
            None | Some(200..300) => Ok(response.body),
            Some(status) => {
                let message = format!(
                    "Failure downloading {}: {status} {}",
                    without_credentials(src),
                    response.reason
                );
                Err(host
                    .defer_failure(Failure::new(message).with("status_code", i64::from(status))))
            }
        };
    }
    let missing = || {
        Failure::new(format!("Source '{src}' does not exist"))
            .hint("with `remote_src: true`, `src` is a path on the host")
            .into()
    };
    let path = host.expand_home(src);
    host.inherit_privacy(&path);
    host.files().require_lasting_content(&path)?;
    host.files().read_large(&path)?.ok_or_else(missing)
}

/// Returns a member's path as the result `files` lists it, with a trailing slash for a directory.
fn listed_member_name(member: &Member) -> String {
    let slash = if member.kind == Kind::Directory { "/" } else { "" };
    format!("{}{slash}", member.path.display())
}

/// Removes a symlink at the path of a directory member, as tar does; unzip extracts into the link's
/// target instead.
fn remove_blocking_link(path: &Path, host: &mut Host) -> Result<(), ModuleError> {
    if host.files().stat(path)?.is_some_and(|stat| stat.kind == FileKind::Link) {
        host.files().converge(
            path,
            &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
        )?;
    }
    Ok(())
}

/// Writes one member beneath `dest` with its mode and owner, creating missing parents. Skips it if
/// an option protects the existing file.
fn extract_member(
    args: &Args,
    host: &mut Host,
    member: Member,
    options: &Options,
    owners: &OwnerRules,
    is_existing_directory: bool,
) -> Result<(), ModuleError> {
    let path = args.dest.join(&member.path);
    let keeps_existing = options.skip_existing
        || options.keep_directory_attributes && member.kind == Kind::Directory;
    if keeps_existing && host.files().stat(&path)?.is_some() {
        return host.declare_path(&path);
    }
    if (args.keep_newer || options.keep_newer)
        && let (Some(stat), Some(modified)) = (host.files().stat(&path)?, member.modified)
        && stat.times.1 > modified
        && stat.kind == FileKind::File
    {
        return host.declare_path(&path);
    }
    // Only directories follow symlinks, as a zip archive's directories may.
    let mut desired =
        DesiredPath { follow: member.kind == Kind::Directory, packed: true, ..args.desired() };
    let cleared_bits = owners.apply(host, &path, &member, is_existing_directory, &mut desired)?;
    // Unlike tar, unzip does not apply the archive's mode to an existing directory.
    let ignores_archive_mode = is_existing_directory && options.is_zip;
    // A decimal mode depends on the file's current mode, not on the archive's.
    let is_decimal = matches!(desired.mode, Some(Mode::Decimal { .. }));
    if !ignores_archive_mode && !is_decimal && !matches!(member.kind, Kind::Link(_)) {
        // A symbolic mode is applied on top of the mode in the archive.
        let archive_mode = if options.apply_umask {
            member.mode & 0o777 & !host::files::umask()
        } else {
            member.mode & !cleared_bits
        };
        let bits = desired
            .mode
            .as_ref()
            .map(|mode| mode.apply(archive_mode, member.kind == Kind::Directory, 0o022));
        desired.mode = Some(Mode::Bits(bits.unwrap_or(archive_mode)));
    }
    let mut special_file = None;
    match member.kind {
        Kind::Directory => desired.entry = Some(Entry::Directory),
        Kind::File(content) => {
            desired.times.1 = member.modified.filter(|_| !options.ignore_times);
            desired.entry = Some(Entry::File(Content::of(content)));
        }
        Kind::Link(target) => (desired.entry, desired.mode) = (Some(Entry::Link(target)), None),
        Kind::Hard(target) => {
            let entry = Some(Entry::Hard(args.dest.join(target)));
            desired = DesiredPath { entry, ..DesiredPath::default() };
        }
        Kind::Special(kind, numbers) => special_file = Some((kind, numbers)),
    }
    // Many archives list files without their parent directories.
    if let Some(dir) = path.parent()
        && host.files().stat_followed(dir)?.is_none()
    {
        host.files().converge(
            dir,
            &DesiredPath { entry: Some(Entry::Directory), mode: None, ..args.desired() },
        )?;
    }
    match special_file {
        Some((kind, numbers)) => special_files::create(host, &path, kind, numbers, &desired),
        None => host.files().converge(&path, &desired).map(drop),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, return_value_text, tarball};
    use serde_json::json;

    fn archive() -> Vec<u8> {
        tarball(&[
            ("top/", "", 0o755),
            ("top/bin/", "", 0o755),
            ("top/bin/run", "#!", 0o755),
            ("top/README", "hi", 0o644),
        ])
    }

    #[test]
    fn a_symbolic_mode_changes_that_of_the_archive() {
        let mut harness = ModuleHarness::new();
        let blob = harness.add_blob(&archive());
        harness.assert_converges(
            &MODULE,
            json!({"src": "a.tar", "_blob": blob, "dest": "/scratch", "mode": "u+rwX,g-r,o="}),
        );
        assert_eq!(
            harness.tree(),
            ["top/ 710", "top/README 600 hi", "top/bin/ 710", "top/bin/run 710 #!"]
        );
    }

    #[test]
    fn sparse_files_stay_sparse() {
        use std::os::unix::fs::MetadataExt;
        for format in ["gnu", "pax", "pax --sparse-version=0.0", "pax --sparse-version=0.1"] {
            let mut harness = ModuleHarness::new();
            let script = "truncate -s 3M db; echo middle >>db; truncate -s 9M db; mkdir out; \
                          tar -S --format=$0 -cf db.tar db";
            let mut tar = std::process::Command::new("sh");
            tar.args(["-ec", script, format]).current_dir(harness.path(""));
            assert!(tar.status().unwrap().success());
            let args =
                json!({"src": "/scratch/db.tar", "dest": "/scratch/out", "remote_src": true});
            harness.assert_converges(&MODULE, args);
            assert!(harness.read("db") == harness.read("out/db"), "{format}");
            assert!(harness.path("out/db").metadata().unwrap().blocks() < 200, "{format}");
        }
    }

    #[test]
    fn pipes_padding_and_leading_scripts_are_extracted() {
        use std::os::unix::fs::FileTypeExt;
        let mut harness = ModuleHarness::new();
        let script = "mkdir out; mkfifo pipe; echo a >file; (tar -cz pipe; head -c 999 /dev/zero) >a; \
                      python3 -m zipfile -c plain file; (echo '#!/bin/sh'; cat plain) >b";
        let mut shell = std::process::Command::new("sh");
        assert!(
            shell.args(["-ec", script]).current_dir(harness.path("")).status().unwrap().success()
        );
        for src in ["/scratch/a", "/scratch/b"] {
            harness.assert_converges(
                &MODULE,
                json!({"src": src, "dest": "/scratch/out", "remote_src": true}),
            );
        }
        assert!(harness.path("out/pipe").metadata().unwrap().file_type().is_fifo());
        assert_eq!(harness.read("out/file").as_deref(), Some("a\n"));
    }

    #[test]
    fn unpacks_what_differs() {
        let mut harness = ModuleHarness::new();
        let blob = harness.add_blob(&archive());
        let args = json!({"src": "a.tar", "_blob": blob, "dest": "/scratch", "list_files": true});
        let (outcome, changes) = harness.assert_converges(&MODULE, args.clone());
        assert_eq!(
            harness.tree(),
            ["top/ 755", "top/README 644 hi", "top/bin/ 755", "top/bin/run 755 #!"]
        );
        assert_eq!(
            (changes.len(), return_value_text(&outcome, "handler")),
            (4, "TarArchive".into())
        );
        assert_eq!(
            return_value_text(&outcome, "files"),
            "['top/', 'top/bin/', 'top/bin/run', 'top/README']"
        );
        harness.write("top/README", "edited");
        let (_, changes) = harness.assert_converges(&MODULE, args);
        assert_eq!(changes.len(), 1, "{changes:#?}");
    }

    #[test]
    fn strips_and_chooses() {
        let mut harness = ModuleHarness::new();
        harness.write("a.tar", archive());
        let path = json!("/scratch/a.tar");
        harness.write("out/x", "");
        harness.assert_converges(
            &MODULE,
            json!({"src": path, "remote_src": true, "dest": "/scratch/out", "extra_opts": ["--strip-components=1"], "exclude": ["bin"]}),
        );
        assert_eq!(
            (harness.read("out/README").as_deref(), harness.read("out/bin/run")),
            (Some("hi"), None)
        );
        harness.assert_converges(&MODULE, json!({"src": path, "remote_src": true, "dest": "/scratch/out", "include": ["top/bin"], "mode": "0700"}));
        assert!(
            harness.read("out/top/bin/run").is_some() && harness.read("out/top/README").is_none()
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"src": path, "remote_src": true, "dest": "/scratch/out", "extra_opts": "--to-command=x"}))
                .contains("in `extra_opts` is not supported")
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"src": path, "remote_src": true, "dest": "/scratch/no"})
                )
                .ends_with("must be an existing dir")
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"src": "/scratch/no", "remote_src": true, "dest": "/scratch"})
                )
                .ends_with("does not exist")
        );
        let (outcome, _) = harness.assert_converges(&MODULE, json!({"src": "/no", "remote_src": true, "dest": "/scratch", "creates": "/scratch/out"}));
        assert!(outcome.skipped);
    }

    #[test]
    fn creates_unlisted_directories() {
        let mut harness = ModuleHarness::new();
        let blob = harness.add_blob(&tarball(&[("a/b/c", "hi", 0o640)]));
        harness
            .assert_converges(&MODULE, json!({"src": "a.tar", "_blob": blob, "dest": "/scratch"}));
        assert_eq!(harness.tree(), ["a/ 755", "a/b/ 755", "a/b/c 640 hi"]);
        let args = json!({"src": "a.tar", "_blob": blob, "dest": "/scratch", "mode": "go="});
        harness.assert_converges(&MODULE, args);
        assert_eq!(harness.tree(), ["a/ 700", "a/b/ 755", "a/b/c 600 hi"]);
    }

    #[test]
    fn directories_replace_links() {
        let mut harness = ModuleHarness::new();
        let blob = harness.add_blob(&archive());
        harness.write("elsewhere/x", "");
        std::os::unix::fs::symlink("elsewhere", harness.path("top")).expect("linked");
        harness
            .assert_converges(&MODULE, json!({"src": "a.tar", "_blob": blob, "dest": "/scratch"}));
        assert_eq!(
            (harness.read("top/README").as_deref(), harness.read("elsewhere/README")),
            (Some("hi"), None)
        );
    }

    #[test]
    fn downloads_archives() {
        let server = Server::start(&[("/plain", "200 OK", "not an archive")]);
        let mut harness = ModuleHarness::new();
        let args =
            json!({"src": format!("{}/plain", server.url), "dest": "/scratch", "remote_src": true});
        assert!(harness.expect_failure(&MODULE, args).ends_with("is not an archive"));
    }

    /// Lists paths and symlink targets below a directory.
    fn listing(harness: &mut ModuleHarness, directory: &str) -> Vec<String> {
        let find = host::Command::new([
            "find",
            &harness.path(directory).display().to_string(),
            "-printf",
            "%P %y %l\\n",
        ]);
        let mut lines: Vec<String> =
            harness.host.query(&find).unwrap().stdout_text().lines().map(String::from).collect();
        lines.sort();
        lines
    }

    #[test]
    fn extra_opts_extract_what_gnu_tar_does() {
        let mut harness = ModuleHarness::new();
        for name in [
            "app-1.2/bin/app",
            "app-1.2/doc/a.md",
            "app-1.2/doc/old/B.md",
            "app-1.2/.git/HEAD",
            "app-1.2/a b+c",
        ] {
            harness.write(&format!("tree/{name}"), name);
        }
        std::os::unix::fs::symlink("bin/app", harness.path("tree/app-1.2/link")).unwrap();
        let scratch = harness.path("").display().to_string();
        let tar = |harness: &mut ModuleHarness, words: &[&str]| {
            let words = ["tar"].iter().chain(words).map(|word| word.replace("/scratch/", &scratch));
            harness.host.query(&host::Command::new(words)).unwrap().success()
        };
        assert!(tar(
            &mut harness,
            &["-cf", "/scratch/plain.tar", "-C", "/scratch/tree", "app-1.2"]
        ));
        assert!(tar(&mut harness, &["-cf", "/scratch/dot.tar", "-C", "/scratch/tree", "."]));
        let cases: [(&str, &[&str]); 20] = [
            ("plain", &["--strip-components=2", "--wildcards", "*/bin/app"]),
            ("plain", &["app-1.2/doc"]),
            ("plain", &["--no-anchored", "app", "--strip-components", "1"]),
            ("plain", &["--add-file=app-1.2/a b+c"]),
            ("plain", &["--wildcards", "--no-wildcards-match-slash", "*/*/*.md"]),
            ("plain", &["--exclude=*.md", "--exclude=.git"]),
            ("plain", &["--ignore-case", "--exclude", "b.MD"]),
            ("plain", &["--anchored", "--exclude=doc"]),
            ("plain", &["--one-top-level"]),
            ("plain", &["--one-top-level=app-1.2"]),
            ("plain", &["--transform", "s/^app-1.2/app/"]),
            ("plain", &["--transform=s,^,opt/,S"]),
            ("plain", &["--xform", r"s|^\([^/]*\)-[[:digit:].]\+|\1_&|;s/A/x/ig"]),
            ("plain", &["--transform", r"s/(doc|bin)(\/|$)/\1s\2/x", "--strip-components=1"]),
            ("plain", &["--transform", "s/a b+c/d/", "--transform", "flags=r;s/p/q/g"]),
            ("dot", &["--strip-components=1"]),
            ("dot", &["--transform", r"s,^\./app-1.2,app,"]),
            ("dot", &["./app-1.2/bin"]),
            ("plain", &["missing"]),
            ("plain", &["*/bin/app"]),
        ];
        for (number, (archive, options)) in cases.into_iter().enumerate() {
            let (ours, theirs, src) = (
                format!("ours{number}"),
                format!("theirs{number}"),
                format!("/scratch/{archive}.tar"),
            );
            [&ours, &theirs]
                .iter()
                .for_each(|directory| harness.write(&format!("{directory}/kept"), ""));
            let args = json!({"src": src, "remote_src": true, "dest": format!("/scratch/{ours}"), "extra_opts": options});
            if tar(
                &mut harness,
                &[&["-xf", &src, "-C", &format!("/scratch/{theirs}")], options].concat(),
            ) {
                harness.assert_converges(&MODULE, args);
            } else {
                assert!(
                    harness.expect_failure(&MODULE, args).contains("Not found in archive"),
                    "{options:?}"
                );
            }
            assert_eq!(listing(&mut harness, &ours), listing(&mut harness, &theirs), "{options:?}");
        }
    }

    #[test]
    fn new_names_stay_inside_dest() {
        let mut harness = ModuleHarness::new();
        let blob = harness.add_blob(&archive());
        for option in ["--transform=s,^top,..,", "--one-top-level=../x"] {
            let args =
                json!({"src": "a.tar", "_blob": blob, "dest": "/scratch", "extra_opts": [option]});
            assert!(
                harness.expect_failure(&MODULE, args).contains("escapes the destination"),
                "{option}"
            );
        }
    }

    #[test]
    fn zip_archives_are_flattened_and_existing_files_kept() {
        let mut writer = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
        writer.add_directory("top", zip::write::SimpleFileOptions::default()).unwrap();
        for name in ["top/bin/new", "top/old"] {
            writer.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        }
        let mut harness = ModuleHarness::new();
        let blob = harness.add_blob(&writer.finish().unwrap().into_inner());
        harness.write("old", "mine");
        harness.assert_converges(
            &MODULE,
            json!({"src": "a.zip", "_blob": blob, "dest": "/scratch", "extra_opts": ["-j", "-n"]}),
        );
        assert_eq!(
            (harness.tree().len(), harness.read("new").as_deref(), harness.read("old").as_deref()),
            (2, Some(""), Some("mine"))
        );
    }
}
