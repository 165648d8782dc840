//! The `binary` module: installs a single program from the controller, the host or a URL.

mod format;
mod new_program;
mod provenance;
mod version;

use crate::files::archives::archive::{Archive, Kind, Member, Unpacked, unpack};
use crate::web::get_url::Checksum;
use host::Host;
use host::clients::http::{Request, without_credentials};
use host::files::Mode;
use host::files::content::large_content::LargeContent;
use host::ledger::undo::note_version;
use new_program::NewProgram;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use protocol::wildcard;
use std::path::{Path, PathBuf};
use std::time::Duration;
use version::{Reported, VersionCheck};

contract::arguments! {
    pub struct Args {
        /// The program's name. It is installed under this name in `/usr/local/bin`.
        name: Option<String>,
        /// The path to install the program to, instead of `/usr/local/bin`.
        path ["dest"]: Option<PathBuf>,
        /// The program, or an archive that contains it, on the controller or, with `remote_src`, on
        /// the host.
        src: Option<String>,
        /// If true, `src` is on the host.
        remote_src: bool = false,
        /// The URL of the program, or of an archive that contains it. Plain HTTP needs `checksum`.
        url: Option<String>,
        /// The path or glob pattern of the program inside the archive. Defaults to the file with
        /// the program's name.
        member: Option<String>,
        /// The expected checksum of the copied or downloaded file, as `ALGORITHM:HEX`, or as
        /// `ALGORITHM:URL` of a checksum file.
        checksum: Option<String>,
        /// The exact version, with any suffix such as `-rc1`. The new program must report it. If
        /// the installed program reports it, is unchanged since the last apply, and is known to come
        /// from a file with the `checksum`, if any, nothing is copied or downloaded.
        version: Option<String>,
        /// The arguments that make the program print its version.
        version_command: Vec<String> = vec!["--version".to_string()],
        /// A regular expression that extracts the version from the program's output. The first
        /// group is used, or the whole match if there is none. Defaults to the first dotted number.
        version_regex: Option<String>,
        /// If true, back up the old program before replacing it.
        backup: bool = false,
        /// HTTP headers to send.
        headers: Option<Map>,
        /// If false, do not verify the server's TLS certificate (insecure).
        validate_certs: bool = true,
        /// The download timeout in seconds.
        timeout: u64 = 1800,
        /// The SHA-256 of the source file. Set by `engine`.
        blob as "_blob": Option<String>,
        /// The name of the source file. Set by `engine`.
        source_name as "_source_name": Option<String>,
        /// The mode of the source file. Set by `engine`.
        source_mode as "_mode": Option<Mode>,
    } with file attributes
}

contract::module! {
    name: "binary", collection: "engine", aliases: [], effects: World,
    foresight: Declares,
    inspect: warn_about_unquoted_version,
    traits: [
        writes_file_content,
        completed_on_controller,
        downloads_content,
        keeps_large_predecessor,
        owns_files,
        reads_controller_files,
        runs_partly_on_controller,
    ],
    resources: |task| {
        task.resources(Kind::File, "{path}").or(task.resources(Kind::File, "/usr/local/bin/{name}"))
    },
    doc: "Installs a single program from a file or URL, extracting it from an archive if \
          necessary. The old program is replaced atomically, so running processes keep using the \
          old file. A symlink at `path` is replaced too, unless it leads to the wanted program. The \
          mode defaults to 0755. An undo restores the previous program, whatever its size.\n\n\
          Unless its mode is not executable, the file must be a program for the host's operating \
          system and processor, or a script that starts with `#!`. Before it replaces anything, an apply checks its `version`, and that \
          it finds its shared libraries if the old program does. A plan never runs the new program.",
    examples: [
        r#"{"name": "shop", "version": "2.1.0", "url": "https://example.org/shop-2.1.0-linux-amd64.tar.gz", "checksum": "sha256:https://example.org/SHA256SUMS"}"#,
        r#"{"path": "/scratch/bin/true", "src": "/bin/true", "remote_src": true}"#,
    ],
}

fn warn_about_unquoted_version(given: &Map, host: &mut Host) -> Result<(), ModuleError> {
    if let Some(version @ Value::Float(_)) = given.get("version") {
        host.warn(format!(
            "`version` is the number {version}: quote it, because YAML reads 1.10 as 1.1"
        ));
    }
    Ok(())
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = match (&args.path, &args.name) {
        (Some(path), _) => path.clone(),
        (None, Some(name)) => Path::new("/usr/local/bin").join(name),
        (None, None) => return Err(ModuleError::failed("`binary` needs `name` or `path`")),
    };
    let checksum = args.checksum.as_deref().unwrap_or_default();
    let checksum_list = Checksum::split_list_url(checksum);
    let mut checksum = if checksum_list.is_some() { None } else { Checksum::parse(checksum)? };
    let mut desired = args.desired();
    desired.mode = Some(desired.mode.unwrap_or(Mode::Bits(0o755)));
    let version = VersionCheck::of(args)?;
    let installed = match &version {
        Some(version) if host.files().stat_followed(&path)?.is_some() => {
            Some(version.run(host, &path))
        }
        _ => None,
    };
    let previous_version = match &installed {
        Some(Reported::Wanted) => args.version.clone(),
        Some(Reported::Ambiguous(other) | Reported::Other(other)) => Some(other.clone()),
        Some(Reported::Nothing(_)) | None => None,
    };
    let outcome = Outcome::new()
        .with("path", path.display().to_string())
        .with("previous_version", previous_version.clone());
    let has_version =
        installed == Some(Reported::Wanted) && !provenance::is_edited(args, host, &path)?;
    let has_checksum = checksum.is_some() || checksum_list.is_some();
    let mut is_current = has_version && (!has_checksum || provenance::is_noted(args, host, &path)?);
    if !is_current && let Some((algorithm, url)) = checksum_list {
        let list = download(args, host, url)?;
        checksum = Checksum::from_list(algorithm, url, &list, source_label(args))?;
    }
    if has_version
        && !is_current
        && let Some(checksum) = &checksum
    {
        let program = host.files().read_large(&path)?;
        is_current = program.is_some_and(|program| checksum.verify(&program, "").is_ok());
    }
    if is_current {
        host.files().converge(&path, &desired)?;
        provenance::write_version(args, host, &path, true)?;
        return final_outcome(args, host, &path, outcome);
    }
    let bytes = read_source(args, host)?;
    if let Some(checksum) = &checksum {
        checksum
            .verify(&bytes, source_label(args))
            .map_err(|failure| host.defer_failure(failure))?;
    }
    let content = extract_program(args, host, bytes, &path)?;
    let is_extracted = version.is_some()
        && checksum.is_some_and(|checksum| checksum.verify(&content, "").is_err());
    let mut program = NewProgram { args, path: &path, content, desired };
    program.spare_link_target(host)?;
    program.check(host, version.as_ref(), installed)?;
    if let Some(version) = &previous_version {
        note_version(host, &path, version)?;
    }
    let backup_path = program.install(host)?;
    if let Some(version) = &args.version {
        note_version(host, &path, version)?;
        host.show_versions(previous_version, version);
    }
    provenance::write_version(args, host, &path, false)?;
    if is_extracted {
        provenance::write(args, host, &path)?;
    }
    let outcome = host.with_backup_file(outcome, backup_path);
    final_outcome(args, host, &path, outcome)
}

/// Completes the result with the installed file's SHA-256, the wanted `version` and the file's
/// attributes.
fn final_outcome(
    args: &Args,
    host: &mut Host,
    path: &Path,
    outcome: Outcome,
) -> Result<Outcome, ModuleError> {
    // Hashing a large program is slow, so skip it if the result is unused.
    let digest =
        if host.is_result_unused() { None } else { host.files().digest(path, "sha256")? };
    host.with_path_info(
        path,
        outcome.with("checksum", digest).with("version", args.version.clone()),
    )
}

/// Returns the source's URL or file name for messages. A password in it is not yet redacted.
fn source_label(args: &Args) -> &str {
    args.url
        .as_deref()
        .or(args.src.as_deref())
        .or(args.source_name.as_deref())
        .unwrap_or("the program")
}

/// Returns the source's content: sent by the controller, downloaded from `url`, or read from `src`
/// on the host.
fn read_source(args: &Args, host: &mut Host) -> Result<LargeContent, ModuleError> {
    match (&args.blob, &args.url, &args.src) {
        (_, Some(_), Some(_)) => Err(ModuleError::failed("`src` and `url` are mutually exclusive")),
        (Some(hash), ..) => host.fetch_content(hash),
        (None, Some(url), None) => {
            let is_plain = url
                .trim_start()
                .get(..7)
                .is_some_and(|scheme| scheme.eq_ignore_ascii_case("http://"));
            if is_plain && args.checksum.as_deref().is_none_or(str::is_empty) {
                let failure = Failure::new(
                    "a download over plain HTTP needs a `checksum`, because anybody on the way can replace it",
                );
                return Err(failure
                    .hint("set `checksum` to `sha256:HEX`, or use an https:// URL")
                    .into());
            }
            download(args, host, url)
        }
        (None, None, Some(src)) if args.remote_src => {
            let missing = || ModuleError::failed(format!("{src} does not exist on the host"));
            host.inherit_privacy(Path::new(src));
            host.files().read_large(Path::new(src))?.ok_or_else(missing)
        }
        (None, None, Some(src)) => {
            Err(ModuleError::failed(format!("{src} was not sent to the host")))
        }
        (None, None, None) => Err(ModuleError::failed("`binary` needs `src` or `url`")),
    }
}

/// Downloads `url` with the task's options.
fn download(args: &Args, host: &mut Host, url: &str) -> Result<LargeContent, ModuleError> {
    let headers = args
        .headers
        .iter()
        .flatten()
        .map(|(name, value)| (name.to_string(), value.to_string()))
        .collect();
    let timeout = Duration::from_secs(args.timeout);
    let response = host.fetch(&Request {
        validate_certs: args.validate_certs,
        timeout,
        headers,
        ..Request::get(url)
    })?;
    match response.status {
        None | Some(200..300) => Ok(response.body),
        Some(status) => {
            let message = format!(
                "{} cannot be downloaded: {status} {}",
                without_credentials(url),
                response.reason
            );
            Err(host.defer_failure(Failure::new(message).with("status_code", i64::from(status))))
        }
    }
}

/// Returns the program's content, extracted from its archive or decompressed.
fn extract_program(
    args: &Args,
    host: &mut Host,
    bytes: LargeContent,
    path: &Path,
) -> Result<LargeContent, ModuleError> {
    let source_name = without_credentials(source_label(args));
    match unpack(bytes, &source_name, host)? {
        Unpacked::File(_) if args.member.is_some() => {
            Err(Failure::new(format!("{source_name} is not an archive, so it has no members"))
                .hint("leave out `member`")
                .into())
        }
        Unpacked::File(program) => Ok(program),
        Unpacked::Archive(archive) => select_member(args, archive, path, &source_name),
    }
}

/// Returns the content of the archive's file that matches `member`, or else has the program's name.
/// Fails unless there is exactly one.
fn select_member(
    args: &Args,
    archive: Archive,
    path: &Path,
    source_name: &str,
) -> Result<LargeContent, ModuleError> {
    let name = args
        .name
        .clone()
        .or_else(|| path.file_name().map(|name| name.to_string_lossy().into_owned()))
        .unwrap_or_default();
    let is_candidate = |member: &Member| match &args.member {
        Some(pattern) => {
            wildcard::matches(pattern.trim_start_matches("./"), &member.path.display().to_string())
        }
        None => member.path.file_name().is_some_and(|file| file.to_string_lossy() == name),
    };
    let is_file = |member: &&Member| matches!(member.kind, Kind::File(_));
    let found: Vec<&Member> =
        archive.members.iter().filter(is_file).filter(|member| is_candidate(member)).collect();
    match found.as_slice() {
        [Member { kind: Kind::File(content), .. }] => Ok(content.clone()),
        candidates => {
            let members_to_list = if candidates.is_empty() {
                archive.members.iter().filter(is_file).collect()
            } else {
                candidates.to_vec()
            };
            let names: Vec<String> = members_to_list
                .iter()
                .take(8)
                .map(|member| member.path.display().to_string())
                .collect();
            let member_name = args.member.clone().unwrap_or(name);
            let message = match candidates.len() {
                0 => format!("{source_name} contains no file matching {member_name}"),
                n => format!("{source_name} contains {n} files matching {member_name}"),
            };
            Err(Failure::new(message)
                .hint(format!("name one with `member`: {}", names.join(", ")))
                .into())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, Server, return_value_text, tarball};
    use serde_json::json;

    #[test]
    fn installs_out_of_archives() {
        let mut harness = ModuleHarness::new();
        let tar = tarball(&[
            ("x-1.0/", "", 0o755),
            ("x-1.0/x", "#!/bin/sh\nx", 0o644),
            ("x-1.0/doc/y", "#!/bin/sh\ny", 0o644),
        ]);
        let blob = harness.add_blob(&tar);
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/bin/x", "_blob": blob, "src": "x.tar"}),
        );
        assert_eq!(
            (harness.read("bin/x").as_deref(), return_value_text(&outcome, "mode")),
            (Some("#!/bin/sh\nx"), "0755".into())
        );
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/bin/z", "_blob": blob, "member": "*/doc/*", "mode": "0700"}),
        );
        assert_eq!(harness.read("bin/z").as_deref(), Some("#!/bin/sh\ny"));
        std::os::unix::fs::symlink("bin/z", harness.path("tool")).expect("made");
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/tool", "_blob": blob, "member": "*/x"}),
        );
        assert_eq!(harness.read("bin/z").as_deref(), Some("#!/bin/sh\ny"));
        assert_eq!(harness.read("tool").as_deref(), Some("#!/bin/sh\nx"));
        std::os::unix::fs::symlink("bin/x", harness.path("alias")).expect("made");
        harness.apply(&MODULE, json!({"path": "/scratch/alias", "_blob": blob, "member": "*/x"}));
        assert!(harness.path("alias").is_symlink() && !harness.path("tool").is_symlink());
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/q", "_blob": blob}))
                .ends_with("contains no file matching q")
        );
        assert!(
            harness
                .expect_failure(
                    &MODULE,
                    json!({"path": "/scratch/q", "_blob": blob, "member": "*"})
                )
                .contains("contains 2 files")
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/q", "_blob": blob, "checksum": format!("sha256:{}", "0".repeat(64))}))
                .contains("did not match")
        );
        assert!(
            harness.expect_failure(&MODULE, json!({"src": "x"})).contains("needs `name` or `path`")
        );
    }

    #[test]
    fn checks_the_installed_version_first() {
        let script =
            |version: &str| format!("#!/bin/sh\necho tool version v{version} built today\n");
        let new = script("1.10.0");
        let checksum =
            format!("sha256:{}", formats::digest::hex("sha256", new.as_bytes()).unwrap());
        let server = Server::start(&[("/tool", "200 OK", &new)]);
        let mut harness = ModuleHarness::new();
        let args = json!({"path": "/scratch/tool", "url": format!("{}/tool", server.url), "version": "1.10.0", "checksum": checksum});
        harness.assert_converges(&MODULE, args.clone());
        // The plan and the first apply download, the second apply does not.
        assert_eq!(server.requests().len(), 2);
        harness.write("tool", script("1.1"));
        let (outcome, _) = harness.apply(&MODULE, args);
        assert_eq!(
            (
                return_value_text(&outcome, "previous_version"),
                return_value_text(&outcome, "version")
            ),
            ("1.1".into(), "1.10.0".into())
        );
        assert_eq!(harness.read("tool"), Some(new.clone()));
        let odd = json!({"path": "/scratch/tool", "url": format!("{}/tool", server.url), "version": "3", "checksum": checksum});
        assert!(harness.expect_failure(&MODULE, odd).ends_with("reports version 1.10.0, not 3"));
    }

    #[test]
    fn the_right_version_does_not_excuse_a_wrong_checksum() {
        let (genuine, altered) = ("#!/bin/sh\necho 1.2\n", "#!/bin/sh\necho 1.2 # altered\n");
        let server = Server::start(&[("/tool", "200 OK", genuine)]);
        let args = |digest: &str| json!({"path": "/scratch/tool", "url": format!("{}/tool", server.url), "version": "1.2", "checksum": format!("sha256:{digest}")});
        let mut harness = ModuleHarness::new();
        harness.install_program("tool", altered);
        let digest = formats::digest::hex("sha256", genuine.as_bytes()).unwrap();
        harness.assert_converges(&MODULE, args(&digest));
        assert_eq!(harness.read("tool").as_deref(), Some(genuine));
        // The plan and the first apply download, the second apply does not.
        assert_eq!(server.requests().len(), 2);
        assert!(harness.expect_failure(&MODULE, args(&"0".repeat(64))).contains("did not match"));
    }

    #[test]
    fn an_unsuitable_file_replaces_nothing() {
        let mut harness = ModuleHarness::new();
        let working = "#!/bin/sh\necho tool 2.0.0-rc1\n";
        harness.install_program("tool", working);
        for (source, expected) in [
            (&b"\xcf\xfa\xed\xfe"[..], "new is a macOS program"),
            (b"<html>Sign in</html>", "new is neither a program nor a script"),
            (b"#!/no/such/shell\n", "new needs /no/such/shell, which the host lacks"),
            (b"#!/bin/sh\necho tool 2.0.0-rc2\n", "new reports version 2.0.0-rc2, not 2.0.0"),
            (b"#!/bin/sh\necho 2.0.0; exit 127\n", "does not report version 2.0.0: exit code 127"),
        ] {
            let blob = harness.add_blob(source);
            let args =
                json!({"path": "/scratch/tool", "_blob": blob, "src": "new", "version": "2.0.0"});
            let message = harness.expect_failure(&MODULE, args);
            assert!(message.contains(expected), "{message}");
            assert_eq!(harness.read("tool").as_deref(), Some(working));
        }
    }

    #[test]
    fn a_version_that_yaml_reads_as_a_number_causes_a_warning() {
        let mut harness = ModuleHarness::new();
        harness.install_program("tool", "#!/bin/sh\necho 1.1\n");
        harness.apply(&MODULE, json!({"path": "/scratch/tool", "src": "new", "version": 1.10}));
        assert!(harness.host.take_warnings().concat().contains("quote it"));
    }

    #[test]
    fn a_file_that_is_not_executable_may_have_any_format() {
        let mut harness = ModuleHarness::new();
        let blob = harness.add_blob(b"bytecode");
        let args = json!({"path": "/scratch/plugin", "_blob": blob, "mode": "0644"});
        harness.assert_converges(&MODULE, args);
        assert_eq!(harness.read("plugin").as_deref(), Some("bytecode"));
    }

    #[test]
    fn only_an_apply_runs_the_new_program_which_finds_its_neighbours() {
        let mut harness = ModuleHarness::new();
        harness.write("version", "2.0.0");
        let runs = harness.path("runs");
        let script =
            format!("#!/bin/sh\necho >>{}\ncat \"${{0%/tool}}/../version\"\n", runs.display());
        let blob = harness.add_blob(script.as_bytes());
        // The contract includes that the plan writes no file.
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/bin/tool", "_blob": blob, "version": "2.0.0"}),
        );
        assert_eq!(harness.read("bin/tool"), Some(script));
    }

    #[test]
    fn a_checksum_file_is_downloaded() {
        let script = "#!/bin/sh\n";
        let digest = formats::digest::hex("sha256", script.as_bytes()).unwrap();
        let sums = format!("{}  other\n{digest}  tool\n", "0".repeat(64));
        let server = Server::start(&[
            ("/tool", "200 OK", script),
            ("/other", "200 OK", script),
            ("/sums", "200 OK", &sums),
        ]);
        let mut harness = ModuleHarness::new();
        let args = |source: &str, list: &str| {
            let url = &server.url;
            json!({"path": "/scratch/x", "url": format!("{url}/{source}"), "checksum": format!("sha256:{url}/{list}")})
        };
        for (args, expected) in [
            (args("other", "sums"), "did not match"),
            (args("unlisted", "sums"), "contains no checksum for"),
            (args("tool", "missing"), "404"),
        ] {
            assert!(harness.expect_failure(&MODULE, args).contains(expected), "{expected}");
        }
        harness.assert_converges(&MODULE, args("tool", "sums"));
        let blob = harness.add_blob(script.as_bytes());
        let checksum = format!("sha256:{}/sums", server.url);
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/y", "_blob": blob, "src": "tool", "checksum": checksum}),
        );
    }

    #[test]
    fn parses_version_output() {
        let script = |version: &str| {
            format!("#!/bin/sh\n[ \"$1\" = about ] && echo release {version} of 2020.1\n")
        };
        let new = script("7");
        let checksum =
            format!("sha256:{}", formats::digest::hex("sha256", new.as_bytes()).unwrap());
        let server = Server::start(&[("/tool", "200 OK", &new)]);
        let mut harness = ModuleHarness::new();
        harness.install_program("tool", script("6"));
        let args = json!({
            "path": "/scratch/tool", "url": format!("{}/tool", server.url), "version": "7", "version_command": ["about"],
            "checksum": checksum, "version_regex": r"release (\d+)", "backup": true, "timeout": 30,
        });
        let (outcome, _) = harness.assert_converges(&MODULE, args);
        assert_eq!(return_value_text(&outcome, "previous_version"), "6");
        let kept = return_value_text(&outcome, "backup_file");
        assert_eq!(harness.read(kept.rsplit('/').next().unwrap_or_default()), Some(script("6")));
    }
}
