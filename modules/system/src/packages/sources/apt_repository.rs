//! The `apt_repository` module: manages one-line apt sources.

use contract::{arguments, module};
use formats::openpgp;
use host::files::edit::lines::{require_single_line, require_single_word};
use host::files::{Content, DesiredPath, Entry, Mode};
use host::ledger::FilePart;
use host::packages::sources::{SOURCES_DIR, SOURCES_LIST};
use host::packages::{AptOptions, RetryPolicy};
use host::{Host, read_note, write_note};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

choices! { pub enum State { Present = "present", Absent = "absent" } }

arguments! {
    pub struct Args {
        /// The source, as `deb http://… SUITE COMPONENT…` or `ppa:OWNER/NAME`.
        repo: String,
        /// Whether the source should exist.
        state: State = State::Present,
        /// The name of the file in `sources.list.d`, without `.list`. Defaults to a name derived
        /// from the URL.
        filename: Option<String>,
        /// The permissions of a new file.
        mode: Option<Mode>,
        /// The release codename to use for a PPA.
        codename: Option<String>,
        /// If true, update the package lists after a change.
        update_cache ["update-cache"]: bool = true,
        /// How many times to retry updating the package lists.
        update_cache_retries: u64 = 5,
        /// The maximum delay between retries, in seconds.
        update_cache_retry_max_delay: u64 = 12,
        /// Accepted but ignored: certificates are always verified when a PPA's key is downloaded.
        validate_certs: bool = true => Ignored,
        /// Accepted but ignored: no Python libraries are needed.
        install_python_apt: bool = true => NoEffect,
    }
}

module! {
    name: "apt_repository", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Declares,
    values: Lines,
    traits: [writes_file_content, writes_companion_files, removal_argument = Some(("state", "absent"))],
    resources: |task| {
        let in_directory = |name: &str| format!("{SOURCES_DIR}/{}.list", safe_file_name(name));
        task.resources(Kind::File, "{filename}")
            .renamed(|name| in_directory(name.trim_end_matches(".list")))
            .or(task.resources(Kind::File, "{repo}").renamed(|repo| {
                in_directory(&file_name_from_url(repo))
            }))
            .entry("line", "{repo}")
    },
    doc: "Manages a one-line apt source in a file in `/etc/apt/sources.list.d`. A source that \
          already exists in any file is left there. The task fails if apt could no longer read its sources.\n\n\
          `state: absent` also removes the source if its line has further options, such as `signed-by`, unless \
          another task adds that line.",
    examples: [
        r#"{"repo": "deb http://archive.canonical.com/ubuntu hardy partner", "state": "present"}"#,
        r#"{"repo": "ppa:nginx/stable", "codename": "jammy"}"#,
    ],
}

/// Replaces the characters that apt does not accept in the name of a source file.
fn safe_file_name(name: &str) -> String {
    name.chars()
        .map(|c| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '_' })
        .collect()
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.repo.trim().is_empty() {
        return Err(ModuleError::failed("Please set argument 'repo' to a non-empty value"));
    }
    let repo = require_single_line(&args.repo)?;
    let (line, default_file_name) = match repo.strip_prefix("ppa:") {
        Some(ppa) => resolve_ppa(args, ppa, host)?,
        None => (repo.to_string(), file_name_from_url(repo)),
    };
    // Only validate a line that will be written.
    let Some(source) =
        Source::parse(&line).filter(|source| args.state == State::Absent || source.is_complete())
    else {
        return Err(ModuleError::failed(format!("Invalid repository string: {}", args.repo)));
    };
    let files = source_files(host)?;
    let before = read_source_files(host, &files)?;
    let (added, removed) = match args.state {
        State::Present => {
            let name = args
                .filename
                .clone()
                .map(|n| n.trim_end_matches(".list").to_string())
                .unwrap_or(default_file_name);
            let name = safe_file_name(&name);
            (
                add_source(
                    args,
                    host,
                    &source,
                    &files,
                    &Path::new(SOURCES_DIR).join(format!("{name}.list")),
                )?,
                Vec::new(),
            )
        }
        State::Absent => (Vec::new(), remove_source(host, &source, &files)?),
    };
    let (has_edited, unfetched) = (host.has_changes(), unfetched_subject(&source));
    if args.update_cache && (has_edited || read_note(host, &unfetched).is_some()) {
        let retries = RetryPolicy {
            times: args.update_cache_retries,
            longest: args.update_cache_retry_max_delay,
        };
        let options = AptOptions { lock_timeout: 60, ..AptOptions::default() };
        let update = host.packages().update_apt_cache(0, retries, &options, !has_edited);
        if update.is_err() {
            // Roll back, because an unreachable source would break every later update.
            restore_source_files(host, &before, &added)?;
        }
        if update.is_ok() || has_edited {
            write_note(host, &unfetched, None);
        }
        update?;
    }
    let outcome = Outcome::new().with("repo", args.repo.as_str()).with("state", args.state.word());
    Ok(outcome.with("sources_added", added).with("sources_removed", removed))
}

/// The subject of the note that a source is added, but its package lists are not yet fetched. A
/// retry would otherwise find nothing to do, and apt would install from the other sources.
fn unfetched_subject(source: &Source) -> String {
    format!("apt source without lists {}", source.line)
}

/// A parsed source line. `line` has normalised whitespace and no comment, for comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Source {
    enabled: bool,
    line: String,
    comment: String,
}

impl Source {
    /// Parses a `deb` or `deb-src` line of sources.list, also if commented out; `None` for any
    /// other line.
    fn parse(text: &str) -> Option<Source> {
        let text = text.trim();
        let (enabled, text) = match text.strip_prefix('#') {
            Some(rest) => (false, rest.trim_start_matches(['#', ' ', '\t'])),
            None => (true, text),
        };
        let (text, comment) = split_comment(text).unwrap_or((text, ""));
        let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let is_source = matches!(line.split(' ').next(), Some("deb" | "deb-src"));
        is_source.then(|| Source { enabled, line, comment: comment.trim().to_string() })
    }

    /// Returns true if the source has a URI, and a suite with components or an exact path.
    fn is_complete(&self) -> bool {
        let rest = self.line.split_once(' ').map_or("", |(_, rest)| rest);
        let rest = match rest.strip_prefix('[') {
            Some(options) => options.split_once(']').map_or("", |(_, rest)| rest.trim()),
            None => rest,
        };
        let fields: Vec<&str> = rest.split(' ').collect();
        let is_exact_path = fields.get(1).is_some_and(|suite| suite.ends_with('/'));
        let has_all_fields = fields.len() >= 3 || (fields.len() == 2 && is_exact_path);
        has_all_fields && fields[0].contains(':')
    }

    /// Formats the source as an enabled line of sources.list, with its comment.
    fn to_line(&self) -> String {
        if self.comment.is_empty() {
            self.line.clone()
        } else {
            format!("{} # {}", self.line, self.comment)
        }
    }
}

/// Splits a line at the `#` that starts its comment. As for apt, one between brackets does not.
fn split_comment(text: &str) -> Option<(&str, &str)> {
    let is_outside = |before: &str| before.matches('[').count() <= before.matches(']').count();
    let (at, _) = text.match_indices('#').find(|(at, _)| is_outside(&text[..*at]))?;
    Some((&text[..at], &text[at + 1..]))
}

/// The fields of a source's line, without the differences that mean nothing to apt.
#[derive(Debug, PartialEq, Eq)]
struct Fields<'a> {
    /// The type, the URI and the suite.
    repository: [&'a str; 3],
    options: BTreeSet<&'a str>,
    components: BTreeSet<&'a str>,
}

impl<'a> Fields<'a> {
    fn of(line: &'a str) -> Fields<'a> {
        let (kind, rest) = line.split_once(' ').unwrap_or((line, ""));
        let (options, rest) =
            rest.strip_prefix('[').and_then(|rest| rest.split_once(']')).unwrap_or(("", rest));
        let mut words = rest.split_whitespace();
        let uri = words.next().unwrap_or_default().trim_end_matches('/');
        Fields {
            repository: [kind, uri, words.next().unwrap_or_default()],
            options: options.split_whitespace().collect(),
            components: words.collect(),
        }
    }

    /// Returns true if `other` is this source, possibly with more options.
    fn covers(&self, other: &Fields<'_>) -> bool {
        self.repository == other.repository
            && self.components == other.components
            && self.options.is_subset(&other.options)
    }
}

/// Returns `/etc/apt/sources.list` and the `.list` files in sources.list.d.
fn source_files(host: &mut Host) -> Result<Vec<PathBuf>, ModuleError> {
    let names = host.files().list(Path::new(SOURCES_DIR))?.unwrap_or_default();
    let lists =
        names.into_iter().filter(|n| n.ends_with(".list")).map(|n| Path::new(SOURCES_DIR).join(n));
    Ok(std::iter::once(PathBuf::from(SOURCES_LIST)).chain(lists).collect())
}

/// Reads a file as lossy UTF-8; empty if it is missing.
fn read_text(host: &mut Host, file: &Path) -> Result<String, ModuleError> {
    let bytes = host.files().read(file)?.unwrap_or_default();
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the content of each sources file that exists.
fn read_source_files(
    host: &mut Host,
    files: &[PathBuf],
) -> Result<Vec<(PathBuf, Vec<u8>)>, ModuleError> {
    let mut all = Vec::new();
    for file in files {
        all.extend(host.files().read(file)?.map(|content| (file.clone(), content)));
    }
    Ok(all)
}

/// Restores the sources files to their content in `before`, and deletes newly created ones.
fn restore_source_files(
    host: &mut Host,
    before: &[(PathBuf, Vec<u8>)],
    created: &[String],
) -> Result<(), ModuleError> {
    for path in
        created.iter().map(Path::new).filter(|path| !before.iter().any(|(file, _)| file == path))
    {
        host.files().converge(
            path,
            &DesiredPath { entry: Some(Entry::Absent), ..DesiredPath::default() },
        )?;
    }
    for (path, content) in before {
        let entry = Some(Entry::File(Content::of(content.clone())));
        host.files()
            .converge(path, &DesiredPath { entry, follow: true, ..DesiredPath::default() })?;
    }
    Ok(())
}

/// Enables the source: uncomments it if it is commented out, otherwise appends it to the file
/// `default_file`. Returns the file written, or nothing if the source was already enabled.
fn add_source(
    args: &Args,
    host: &mut Host,
    source: &Source,
    files: &[PathBuf],
    default_file: &Path,
) -> Result<Vec<String>, ModuleError> {
    let fields = Fields::of(&source.line);
    host.packages().declare_source(&source.line, |removal| Fields::of(removal).covers(&fields));
    let mut disabled = None;
    for file in files {
        let lines = host.read_lines(file)?;
        for (at, line) in lines.texts().enumerate() {
            match Source::parse(line).filter(|found| Fields::of(&found.line) == fields) {
                Some(found) if found.enabled => {
                    return host
                        .declare_part(file, &lines.to_text(), &FilePart::lines(line))
                        .map(|()| Vec::new());
                }
                Some(_) => disabled = disabled.or(Some((file.clone(), at))),
                None => {}
            }
        }
    }
    let (file, lines) = match disabled {
        Some((file, at)) => {
            let mut lines = host.read_lines(&file)?;
            host.declare_part(
                &file,
                &lines.to_text(),
                &FilePart::lines(&source.to_line()).replacing(lines.text(at)),
            )?;
            lines.set(at, &source.to_line())?;
            (file, lines)
        }
        None => {
            let mut lines = host.read_lines(default_file)?;
            host.declare_part(default_file, &lines.to_text(), &FilePart::lines(&source.to_line()))?;
            lines.push(&source.to_line())?;
            (default_file.to_path_buf(), lines)
        }
    };
    host.packages().require_readable_sources(&file, &lines.to_bytes())?;
    if args.update_cache {
        write_note(host, &unfetched_subject(source), Some(String::new()));
    }
    let existed = host.files().stat_followed(&file)?.is_some();
    let mode = args.mode.clone().filter(|_| !existed).or((!existed).then_some(Mode::Bits(0o644)));
    let entry = Some(Entry::File(Content::of(lines.to_bytes())));
    host.files()
        .converge(&file, &DesiredPath { entry, mode, follow: true, ..DesiredPath::default() })?;
    Ok(vec![file.display().to_string()])
}

/// Removes the source's enabled lines from all files, and deletes a file left empty, except
/// sources.list. Returns the files deleted.
fn remove_source(
    host: &mut Host,
    source: &Source,
    files: &[PathBuf],
) -> Result<Vec<String>, ModuleError> {
    host.packages().declare_absent_source(&source.line);
    let fields = Fields::of(&source.line);
    let mut removed = Vec::new();
    for file in files {
        let old = host.read_lines(file)?;
        let mut remaining = old.clone();
        remaining.retain(|line| {
            let Some(existing) = Source::parse(line).filter(|it| it.enabled) else { return true };
            existing.line != source.line
                && (!fields.covers(&Fields::of(&existing.line))
                    || host.packages().is_source_wanted(&source.line, &existing.line))
        });
        if remaining == old {
            continue;
        }
        let delete_file =
            remaining.texts().all(|line| line.trim().is_empty()) && file != Path::new(SOURCES_LIST);
        let entry = if delete_file {
            Entry::Absent
        } else {
            Entry::File(Content::of(remaining.to_bytes()))
        };
        host.files().converge(
            file,
            &DesiredPath { entry: Some(entry), follow: !delete_file, ..DesiredPath::default() },
        )?;
        if delete_file {
            removed.push(file.display().to_string());
        }
    }
    Ok(removed)
}

/// Derives a file name from a source's URL, replacing every non-alphanumeric character with `_`.
fn file_name_from_url(line: &str) -> String {
    let url = line.split_whitespace().find(|w| w.contains("://")).unwrap_or(line);
    let host_and_path = url.split("://").last().unwrap_or(url);
    let host_and_path =
        host_and_path.split_once('@').map_or(host_and_path, |(_, host)| host).trim_end_matches('/');
    host_and_path.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect()
}

/// Returns a PPA's source line and default file name. For `state: present`, downloads and installs
/// its signing key if that is missing.
fn resolve_ppa(args: &Args, ppa: &str, host: &mut Host) -> Result<(String, String), ModuleError> {
    let (owner, name) = ppa.split_once('/').unwrap_or((ppa, "ppa"));
    let codename = match &args.codename {
        Some(codename) => require_single_word(codename)?.to_string(),
        None => {
            let release = read_text(host, Path::new("/etc/os-release"))?;
            let field = release
                .lines()
                .find_map(|l| l.strip_prefix("VERSION_CODENAME="))
                .map(|v| v.trim_matches('"').to_string());
            field.ok_or_else(|| {
                Failure::new("cannot determine this host's release codename").hint("set `codename`")
            })?
        }
    };
    let line =
        format!("deb https://ppa.launchpadcontent.net/{owner}/{name}/ubuntu {codename} main");
    let sanitize = |s: &str| {
        s.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect::<String>()
    };
    let file = format!("ppa_{}_{}_{codename}", sanitize(owner), sanitize(name));
    let keyring_path =
        PathBuf::from(format!("/etc/apt/trusted.gpg.d/{}_{}.gpg", sanitize(owner), sanitize(name)));
    if args.state == State::Present && host.files().read(&keyring_path)?.is_none() {
        let ppa_info =
            host.download(&format!("https://launchpad.net/api/1.0/~{owner}/+archive/{name}"));
        let ppa_info = ppa_info.map_err(|error| match error {
            ModuleError::Failed(f) => ModuleError::failed(format!(
                "failed to fetch PPA information, error was: {}",
                f.message
            )),
            other => other,
        })?;
        let ppa_info: serde_json::Value = serde_json::from_slice(&ppa_info).unwrap_or_default();
        let Some(fingerprint) =
            ppa_info.get("signing_key_fingerprint").and_then(serde_json::Value::as_str)
        else {
            return Err(ModuleError::failed(format!(
                "failed to fetch PPA information: {ppa} has no key"
            )));
        };
        let key_data = host.download(&crate::packages::sources::apt_key::keyserver_url(
            "keyserver.ubuntu.com",
            fingerprint,
        ))?;
        let keys = openpgp::parse_keyring(&key_data).unwrap_or_default();
        let Some(key) = keys.into_iter().find(|k| k.matches_id(fingerprint)) else {
            return Err(ModuleError::failed(format!(
                "the key server does not have the key {fingerprint} of {ppa}"
            )));
        };
        let entry = Some(Entry::File(Content::of(key.packets)));
        host.files().converge(
            &keyring_path,
            &DesiredPath { entry, mode: Some(Mode::Bits(0o644)), ..DesiredPath::default() },
        )?;
    }
    Ok((line, file))
}

#[cfg(test)]
mod tests {
    use super::*;
    use host::ModuleRun;

    #[test]
    fn sources_are_restored() {
        let mut harness = contract::test_support::ModuleHarness::new();
        harness.write("a.list", "old\n");
        let files = [harness.path("a.list")];
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        let before = read_source_files(&mut harness.host, &files).unwrap();
        harness.write("a.list", "new\n");
        harness.write("b.list", "new\n");
        let created =
            [harness.path("b.list").display().to_string(), files[0].display().to_string()];
        restore_source_files(&mut harness.host, &before, &created).unwrap();
        assert_eq!(
            (harness.read("a.list").as_deref(), harness.read("b.list")),
            (Some("old\n"), None)
        );
    }

    #[test]
    fn lines_of_sources() {
        for (line, known) in [
            ("deb http://x.example/debian bookworm main", true),
            (
                "deb-src [arch=amd64 signed-by=/k] http://x.example/debian bookworm main contrib",
                true,
            ),
            ("deb http://x.example/deb ./", true),
            ("deb http://x.example/deb stable", false),
            ("xx yy", false),
            ("# a comment", false),
        ] {
            assert_eq!(
                Source::parse(line).is_some_and(|source| source.is_complete()),
                known,
                "{line}"
            );
        }
        let off = Source::parse("#  deb   http://x.example/a b c # why").unwrap();
        assert_eq!(
            (off.enabled, off.to_line().as_str()),
            (false, "deb http://x.example/a b c # why")
        );
    }

    #[test]
    fn names_of_files() {
        for (line, name) in [
            ("deb http://example.com/debian bookworm main", "example_com_debian"),
            (
                "deb [arch=amd64] https://artifacts.elastic.co/packages/6.x/apt stable main",
                "artifacts_elastic_co_packages_6_x_apt",
            ),
            ("deb https://user:pass@x.example/deb/ ./", "x_example_deb"),
        ] {
            assert_eq!(file_name_from_url(line), name);
        }
    }

    #[test]
    fn an_incomplete_line_can_be_absent_but_not_present() {
        let mut harness = contract::test_support::ModuleHarness::new();
        let args = |state: &str| serde_json::json!({"repo": "deb none", "state": state, "update_cache": false});
        assert!(harness.run(false, &MODULE, args("absent")).result.is_ok());
        assert!(harness.run(false, &MODULE, args("present")).result.is_err());
        harness.write("a.list", "deb none\ndeb http://x.example/a b c\n");
        let files = [harness.path("a.list")];
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        remove_source(&mut harness.host, &Source::parse("deb none").unwrap(), &files).unwrap();
        assert_eq!(harness.read("a.list").as_deref(), Some("deb http://x.example/a b c\n"));
    }

    #[test]
    fn a_source_is_removed_in_every_spelling() {
        let mut harness = contract::test_support::ModuleHarness::new();
        let others = "deb-src http://x/a s b c\n# deb http://x/a s b c\ndeb http://x/a s b\ndeb http://x/a t b c\n";
        let spellings = "deb [ arch=amd64 signed-by=/k#1 ] http://x/a s b c\ndeb http://x/a s b c#old\n\
            deb\thttp://x/a/ s c b\t# old\n";
        harness.write("a.list", format!("{spellings}{others}"));
        let files = [harness.path("a.list")];
        harness.host.begin_module_run(ModuleRun::new(true, Vec::new()));
        let mut remove =
            |line| remove_source(&mut harness.host, &Source::parse(line).unwrap(), &files).unwrap();
        remove("deb [signed-by=/k] http://x/a t b c");
        remove("deb http://x/a s b c");
        assert_eq!(harness.read("a.list").as_deref(), Some(others));
    }
}
