//! The `lineinfile` module: ensures that a line is present in or absent from a text file.

use formats::python_regex::{Flags, Pattern};
use host::Host;
use host::files::edit::lines::{detect_line_ending, strip_line_ending};
use host::files::encoding;
use host::files::{Content, FileKind};
use host::ledger::FilePart;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::borrow::Cow;
use std::path::{Path, PathBuf};

protocol::choices! {
    pub enum State { Present = "present", Absent = "absent" }
}

contract::arguments! {
    pub struct Args {
        /// The file to edit.
        path ["dest", "destfile", "name"]: PathBuf,
        /// A regular expression for the line to find. `state: present` replaces the last matching
        /// line; `state: absent` removes all matching lines.
        regexp ["regex"]: Option<String>,
        /// A literal string that the line to find contains.
        search_string: Option<String>,
        /// Whether the line should exist.
        state: State = State::Present,
        /// The line. A multi-line value is matched and written as consecutive lines. It gets the
        /// file's line endings.
        line ["value"]: Option<String>,
        /// If true, replace `\1` and `\g<name>` in `line` with the groups of `regexp`. If `regexp`
        /// does not match, the file is left unchanged.
        backrefs: bool = false,
        /// Insert a new line after the last line that matches this regular expression, at the end
        /// of the file (`EOF`) or at its start (`BOF`).
        insertafter: Option<String>,
        /// Insert a new line before the last line that matches this regular expression, or at the
        /// start of the file (`BOF`).
        insertbefore: Option<String>,
        /// If true, create the file if it does not exist.
        create: bool = false,
        /// If true, back up the file before changing it.
        backup: bool = false,
        /// If true, use the first matching line instead of the last.
        firstmatch: bool = false,
        /// A command that validates the new content before it is installed. `%s` is replaced with
        /// the path of the file to check.
        validate: Option<String>,
        /// The file's character encoding.
        encoding: String = "utf-8".to_string(),
    } with file attributes
}

contract::module! {
    name: "lineinfile", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Edits,
    traits: [
        writes_file_content,
        diff_is_list,
        only_touches_files,
        writes_companion_files,
        removal_argument = Some(("state", "absent")),
        replacing_arguments = &["regexp", "search_string", "regex"],
    ],
    resources: |task| {
        task.resources(Kind::File, "{path}")
            .part("line", "{line}")
            .part("line", "matching {regexp}")
            .part("line", "containing {search_string}")
    },
    doc: "Ensures that a line is present in or absent from a text file.",
    examples: [
        r#"{"path": "/scratch/sshd_config", "regexp": "^#?PermitRootLogin", "line": "PermitRootLogin no", "create": true}"#,
        r#"{"path": "/scratch/hosts", "line": "127.0.0.1 localhost", "insertbefore": "BOF", "create": true, "mode": "0644"}"#,
        r#"{"path": "/scratch/none", "regexp": "^x", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    validate_args(args)?;
    let caret_advice =
        " If this is desired, use '^' to match every line in the file and avoid this warning.";
    for (value, name, advice) in [
        (&args.regexp, "regular expression", caret_advice),
        (&args.search_string, "search string", ""),
    ] {
        if value.as_deref() == Some("") {
            host.warn(format!(
                "The {name} is an empty string, which will match every line in the file. This may have unintended consequences, \
                 such as replacing the last line in the file rather than appending.{advice}"
            ));
        }
    }
    let path = host.follow_symlink(&args.path)?;
    let original = EncodedText::read(host, &path, &args.path, &args.encoding)?;
    let before = original.text.clone();
    let lines = split_lines(before.as_deref().unwrap_or_default());
    let (after, message, removed_count) = match (args.state, &before) {
        (State::Absent, None) => {
            return Ok(Outcome::new().with("msg", "file not present").with("found", 0));
        }
        (State::Present, None) if !args.create => {
            return Err(Failure::new(format!(
                "Destination {} does not exist !",
                args.path.display()
            ))
            .hint("to create the file, set `create: true`")
            .with("rc", 257)
            .into());
        }
        (State::Present, _) => {
            if args.backrefs {
                host.describe_edit(|| {
                    format!(
                        "{} becomes {:?}",
                        args.describe_search(),
                        args.line.as_deref().unwrap_or_default()
                    )
                });
            }
            if let Some(part) = declared_part(args, &lines)? {
                host.declare_part(&path, before.as_deref().unwrap_or_default(), &part)?;
            }
            let (after, message) = ensure_line(args, lines)?;
            (after, message.to_string(), None)
        }
        (State::Absent, _) => {
            host.describe_edit(|| format!("without {}", args.describe_search()));
            let (after, removed_count) = remove_lines(args, &lines)?;
            (
                after,
                if removed_count > 0 {
                    format!("{removed_count} line(s) removed")
                } else {
                    String::new()
                },
                Some(removed_count),
            )
        }
    };
    if args.create && before.is_none() {
        create_parents(host, &path)?;
    }
    let content = original.encode(&after.concat(), host)?;
    let backup_path = host.write_file(
        &path,
        Content::of(content),
        args.desired(),
        args.backup,
        args.validate.as_deref(),
    )?;
    let backup_path = backup_path.map(|path| path.display().to_string()).unwrap_or_default();
    let outcome = Outcome::new()
        .with("msg", host.append_attributes_message(message))
        .with("backup", backup_path);
    Ok(match removed_count {
        Some(found) => outcome.with("found", found),
        None => outcome,
    })
}

/// Returns the part of the file (the task's line) that the ledger records as managed by this task.
/// Returns `None` if `backrefs` matches nothing, or if the file is not UTF-8, because the ledger
/// could not decode it.
fn declared_part(args: &Args, lines: &[String]) -> Result<Option<FilePart>, ModuleError> {
    let text = args.line.as_deref().unwrap_or_default();
    let has_search = args.regexp.is_some() || args.search_string.is_some();
    let (position, expanded_line) =
        if has_search { find_position(args, lines, text)? } else { (Position::NotFound, None) };
    let replaced =
        if let Position::Replace(at) = position { Some(lines[at].as_str()) } else { None };
    let has_line = encoding::is_utf8(&args.encoding) && (replaced.is_some() || !args.backrefs);
    Ok(has_line
        .then(|| FilePart::lines(expanded_line.as_deref().unwrap_or(text)).replacing(replaced)))
}

impl Args {
    /// Describes the lines that the task searches for.
    fn describe_search(&self) -> String {
        match (&self.regexp, &self.search_string, &self.line) {
            (Some(regexp), ..) => format!("lines that match `{regexp}`"),
            (_, Some(text), _) => format!("lines that hold {text:?}"),
            (_, _, line) => format!("the line {:?}", line.as_deref().unwrap_or_default()),
        }
    }
}

fn validate_args(args: &Args) -> Result<(), ModuleError> {
    let reject_both = |a: bool, b: bool, names: &str| match a && b {
        true => Err(ModuleError::failed(format!("parameters are mutually exclusive: {names}"))),
        false => Ok(()),
    };
    reject_both(
        args.insertbefore.is_some(),
        args.insertafter.is_some(),
        "insertbefore|insertafter",
    )?;
    reject_both(args.regexp.is_some(), args.search_string.is_some(), "regexp|search_string")?;
    reject_both(args.backrefs, args.search_string.is_some(), "backrefs|search_string")?;
    match args.state {
        State::Present if args.backrefs && args.regexp.is_none() => {
            Err(ModuleError::failed("regexp is required with backrefs=true"))
        }
        State::Present if args.line.is_none() => {
            Err(ModuleError::failed("line is required with state=present"))
        }
        State::Absent
            if args.regexp.is_none() && args.search_string.is_none() && args.line.is_none() =>
        {
            Err(ModuleError::failed(
                "one of line, search_string, or regexp is required with state=absent",
            ))
        }
        _ => Ok(()),
    }
}

/// A file's text, in the encoding that the task specifies.
pub(crate) struct EncodedText<'a> {
    /// The file's raw bytes, as a lossless string.
    raw: Option<String>,
    /// The decoded text, or `None` if the file does not exist.
    pub(crate) text: Option<String>,
    display_path: &'a Path,
    encoding: &'a str,
}

impl<'a> EncodedText<'a> {
    /// Reads a file and decodes it from `encoding`; a missing file has no `text`. Error messages
    /// use `display_path`.
    pub(crate) fn read(
        host: &mut Host,
        path: &Path,
        display_path: &'a Path,
        encoding: &'a str,
    ) -> Result<EncodedText<'a>, ModuleError> {
        let raw = read_text(host, path, display_path, encoding)?;
        let text =
            match &raw {
                Some(stored) if !encoding::is_utf8(encoding) => {
                    let decoded = encoding::decode(&encoding::to_raw_bytes(stored), encoding, host);
                    Some(decoded.map_err(|reason| {
                        encoding::encoding_failure(display_path, encoding, reason)
                    })?)
                }
                stored => stored.clone(),
            };
        Ok(EncodedText { raw, text, display_path, encoding })
    }

    /// Encodes the edited text in the file's encoding; returns the original bytes if the text is
    /// unchanged.
    pub(crate) fn encode(&self, after: &str, host: &mut Host) -> Result<Vec<u8>, ModuleError> {
        match &self.raw {
            // Encoding the text again might change the byte order.
            Some(stored) if self.text.as_deref() == Some(after) => {
                Ok(encoding::to_raw_bytes(stored))
            }
            _ if encoding::is_utf8(self.encoding) => Ok(encoding::to_raw_bytes(after)),
            _ => encoding::encode(after, self.encoding, host).map_err(|reason| {
                encoding::encoding_failure(self.display_path, self.encoding, reason)
            }),
        }
    }
}

/// Reads a file's text, or returns `None` if it does not exist. Error messages use `display_path`.
pub(crate) fn read_text(
    host: &mut Host,
    path: &Path,
    display_path: &Path,
    encoding: &str,
) -> Result<Option<String>, ModuleError> {
    let Some(stat) = host.files().stat_followed(path)? else {
        return Ok(None);
    };
    if stat.kind == FileKind::Directory {
        return Err(Failure::new(format!("Path {} is a directory !", display_path.display()))
            .with("rc", 256)
            .into());
    }
    if stat.kind == FileKind::CharDevice {
        // A character device contains no text and cannot store any.
        return Ok(Some(String::new()));
    }
    let bytes = host.files().read(path)?.unwrap_or_default();
    if encoding::is_utf8(encoding) {
        host::files::edit::lines::refuse_utf16(display_path, &bytes)?;
    }
    Ok(Some(encoding::decode_lossless(&bytes)))
}

/// Creates the missing parent directories of a new file.
pub(crate) fn create_parents(host: &mut Host, path: &Path) -> Result<(), ModuleError> {
    let parent = path.parent().filter(|p| !p.as_os_str().is_empty());
    let Some(parent) = parent else { return Ok(()) };
    if host.files().stat_followed(parent)?.is_none() {
        create_parents(host, parent)?;
        let directory = host::files::DesiredPath {
            entry: Some(host::files::Entry::Directory),
            ..Default::default()
        };
        host.without_declared_context(|host| host.files().converge(parent, &directory))?;
    }
    Ok(())
}

/// Splits text into lines, keeping their line endings.
pub(crate) fn split_lines(text: &str) -> Vec<String> {
    text.split_inclusive('\n').map(str::to_string).collect()
}

/// Normalises a line's CR LF ending to LF, so that `$` in a pattern matches at its end.
pub(crate) fn normalize_crlf(line: &str) -> Cow<'_, str> {
    if line.ends_with("\r\n") {
        format!("{}\n", strip_line_ending(line)).into()
    } else {
        line.into()
    }
}

fn compile_regex(source: &str) -> Result<Pattern, ModuleError> {
    Pattern::new(source, Flags::default()).map_err(ModuleError::failed)
}

/// Splits the `line` argument into lines, most often one; a trailing newline adds no empty line.
fn wanted_lines(text: &str) -> Vec<&str> {
    text.strip_suffix('\n').unwrap_or(text).split('\n').collect()
}

/// Returns true if the `wanted` lines occur consecutively from index `at`, ignoring line endings.
fn lines_match_at(lines: &[String], at: usize, wanted: &[&str]) -> bool {
    lines.get(at..at + wanted.len()).is_some_and(|existing| {
        existing
            .iter()
            .zip(wanted)
            .all(|(line, text)| strip_line_ending(line) == strip_trailing_cr(text))
    })
}

/// Strips the trailing CR from a line of the `line` argument, which may itself end in CR LF.
fn strip_trailing_cr(text: &str) -> &str {
    text.strip_suffix('\r').unwrap_or(text)
}

/// Appends `line_ending` to each line; one that already ends in CR gets only LF.
fn with_line_endings(wanted: &[&str], line_ending: &str) -> Vec<String> {
    wanted
        .iter()
        .map(|text| {
            if text.ends_with('\r') { format!("{text}\n") } else { format!("{text}{line_ending}") }
        })
        .collect()
}

/// Where the wanted line is, or where to insert it.
enum Position {
    /// Replace this line.
    Replace(usize),
    /// Insert before this line.
    InsertBefore(usize),
    /// No pattern matched.
    NotFound,
}

/// Replaces or inserts the line for `state: present`. Returns the new lines and the result's `msg`,
/// empty if nothing changed.
fn ensure_line(
    args: &Args,
    mut lines: Vec<String>,
) -> Result<(Vec<String>, &'static str), ModuleError> {
    let text = args.line.clone().unwrap_or_default();
    let task_lines = wanted_lines(&text);
    let line_ending = detect_line_ending(&lines.concat());
    let (position, expanded_line) = find_position(args, &lines, &text)?;
    let at = match position {
        Position::Replace(at) => {
            let expanded_line = expanded_line.as_deref().map(wanted_lines);
            let wanted = expanded_line.as_ref().unwrap_or(&task_lines);
            let existing_ending = &lines[at][strip_line_ending(&lines[at]).len()..];
            let new = with_line_endings(
                wanted,
                if existing_ending.is_empty() { line_ending } else { existing_ending },
            );
            // For a multi-line value, the match may be on any of its lines.
            let is_present_at = |from: usize| lines.get(from..from + new.len()) == Some(&new);
            if (at.saturating_sub(new.len() - 1)..=at).any(is_present_at) {
                return Ok((lines, ""));
            }
            lines.splice(at..=at, new);
            return Ok((lines, "line replaced"));
        }
        _ if args.backrefs => return Ok((lines, "")),
        Position::InsertBefore(at) => {
            // Do not repeat a line that is already at the insertion point.
            let neighbour = if args.insertafter.is_some() && at < lines.len() {
                at
            } else {
                at.saturating_sub(task_lines.len())
            };
            let has_search = args.regexp.is_some() || args.search_string.is_some();
            if lines_match_at(&lines, neighbour, &task_lines)
                && (args.insertafter.is_some() || !has_search)
            {
                return Ok((lines, ""));
            }
            at
        }
        Position::NotFound
            if args.insertbefore.as_deref() == Some("BOF")
                || args.insertafter.as_deref() == Some("BOF") =>
        {
            0
        }
        Position::NotFound => lines.len(),
    };
    if at == lines.len()
        && let Some(last) = lines.last_mut().filter(|last| !last.ends_with('\n'))
    {
        last.push_str(line_ending);
    }
    lines.splice(at..at, with_line_endings(&task_lines, line_ending));
    Ok((lines, "line added"))
}

/// Finds the line's position. With `backrefs`, also returns the line with its back-references
/// expanded.
fn find_position(
    args: &Args,
    lines: &[String],
    line: &str,
) -> Result<(Position, Option<String>), ModuleError> {
    let pick = |matches: &mut dyn Iterator<Item = usize>| {
        if args.firstmatch { matches.next() } else { matches.last() }
    };
    let numbered = || lines.iter().enumerate();
    if let Some(regexp) = &args.regexp {
        let pattern = compile_regex(regexp)?;
        if let Some(at) = pick(
            &mut numbered()
                .filter(|(_, l)| pattern.is_found_in(&normalize_crlf(l)))
                .map(|(i, _)| i),
        ) {
            let expanded_line = match (args.backrefs, pattern.search(&normalize_crlf(&lines[at]))) {
                (true, Some(captures)) => {
                    Some(pattern.expand(&captures, line).map_err(ModuleError::failed)?)
                }
                _ => None,
            };
            return Ok((Position::Replace(at), expanded_line));
        }
    }
    if let Some(text) = &args.search_string
        && let Some(at) =
            pick(&mut numbered().filter(|(_, l)| l.contains(text.as_str())).map(|(i, _)| i))
    {
        return Ok((Position::Replace(at), None));
    }
    let (anchor, offset) = match (&args.insertafter, &args.insertbefore) {
        (Some(after), _) if after != "EOF" && after != "BOF" => (Some(compile_regex(after)?), 1),
        (None, Some(before)) if before != "BOF" => (Some(compile_regex(before)?), 0),
        _ => (None, 0),
    };
    let task_lines = wanted_lines(line);
    let (mut exact_match, mut insert_at) = (None, None);
    for (at, current) in numbered() {
        if lines_match_at(lines, at, &task_lines) {
            exact_match = Some(at);
        } else if anchor.as_ref().is_some_and(|anchor| anchor.is_found_in(&normalize_crlf(current)))
        {
            insert_at = Some(at + offset);
            if args.firstmatch {
                break;
            }
        }
    }
    Ok((
        exact_match
            .map(Position::Replace)
            .or(insert_at.map(Position::InsertBefore))
            .unwrap_or(Position::NotFound),
        None,
    ))
}

/// Removes the matching lines for `state: absent`. Returns the remaining lines and how many were
/// removed.
fn remove_lines(args: &Args, lines: &[String]) -> Result<(Vec<String>, usize), ModuleError> {
    let pattern = args.regexp.as_deref().map(compile_regex).transpose()?;
    let task_lines = args.line.as_deref().map(wanted_lines).unwrap_or_default();
    let (mut kept, mut at) = (Vec::new(), 0);
    while let Some(current) = lines.get(at) {
        let remove_count = match (&pattern, &args.search_string) {
            (Some(pattern), _) => usize::from(pattern.is_found_in(&normalize_crlf(current))),
            (None, Some(text)) => usize::from(current.contains(text.as_str())),
            (None, None) if lines_match_at(lines, at, &task_lines) => task_lines.len(),
            (None, None) => 0,
        };
        kept.extend((remove_count == 0).then(|| current.clone()));
        at += remove_count.max(1);
    }
    let removed_count = lines.len() - kept.len();
    Ok((kept, removed_count))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, merge_arguments, return_value_text};
    use serde_json::json;

    fn edited(before: &str, args: serde_json::Value) -> (String, String) {
        let mut harness = ModuleHarness::new();
        harness.write("f", before);
        let given = merge_arguments(json!({"path": "/scratch/f"}), &args);
        let (outcome, _) = harness.apply(&MODULE, given.clone());
        (harness.read("f").unwrap(), return_value_text(&outcome, "msg"))
    }

    #[test]
    fn keeps_the_encoding_of_a_file() {
        let mut harness = ModuleHarness::new();
        harness.write("f", b"caf\xe9\n");
        harness.assert_converges(&MODULE, json!({"path": "/scratch/f", "regexp": "^caf\u{e9}", "line": "th\u{e9}", "encoding": "latin-1"}));
        assert_eq!(std::fs::read(harness.path("f")).unwrap(), b"th\xe9\n");
        harness.expect_failure(
            &MODULE,
            json!({"path": "/scratch/f", "line": "\u{20ac}", "encoding": "latin-1"}),
        );
        harness.expect_failure(
            &MODULE,
            json!({"path": "/scratch/f", "line": "x", "encoding": "no such"}),
        );
    }

    #[test]
    fn puts_lines_where_ansible_does() {
        for (before, args, after, message) in [
            ("", json!({"line": "x"}), "x\n", "line added"),
            ("a", json!({"line": "x"}), "a\nx\n", "line added"),
            ("a\nx\n", json!({"line": "x"}), "a\nx\n", ""),
            ("a\nx", json!({"line": "x"}), "a\nx\n", "line replaced"),
            ("a\nb\n", json!({"line": "x", "insertbefore": "BOF"}), "x\na\nb\n", "line added"),
            ("a\nb\na\n", json!({"line": "x", "insertafter": "^a"}), "a\nb\na\nx\n", "line added"),
            (
                "a\nb\na\n",
                json!({"line": "x", "insertafter": "^a", "firstmatch": true}),
                "a\nx\nb\na\n",
                "line added",
            ),
            ("a\nb\na\n", json!({"line": "x", "insertbefore": "^a"}), "a\nb\nx\na\n", "line added"),
            ("a\nb\n", json!({"line": "x", "insertbefore": "^q"}), "a\nb\nx\n", "line added"),
            ("a=1\na=2\n", json!({"line": "a=3", "regexp": "^a="}), "a=1\na=3\n", "line replaced"),
            (
                "a=1\na=2\n",
                json!({"line": "a=3", "regexp": "^a=", "firstmatch": true}),
                "a=3\na=2\n",
                "line replaced",
            ),
            (
                "a=1\n",
                json!({"line": r"\1=2", "regexp": "^(a)=", "backrefs": true}),
                "a=2\n",
                "line replaced",
            ),
            ("a=1\n", json!({"line": r"\1=2", "regexp": "^(b)=", "backrefs": true}), "a=1\n", ""),
            ("a=1\n", json!({"line": "b", "search_string": "a="}), "b\n", "line replaced"),
            ("a\nb\na\n", json!({"state": "absent", "regexp": "^a$"}), "b\n", "2 line(s) removed"),
            ("a\nab\n", json!({"state": "absent", "line": "a"}), "ab\n", "1 line(s) removed"),
            (
                "a=1\r\nb\r\n",
                json!({"line": "a=2", "regexp": "^a=1$"}),
                "a=2\r\nb\r\n",
                "line replaced",
            ),
            ("a\r\nb", json!({"line": "c"}), "a\r\nb\r\nc\r\n", "line added"),
            ("a\r\nb\r\n", json!({"line": "a"}), "a\r\nb\r\n", ""),
            (
                "a=1\r\n",
                json!({"line": r"b\1", "regexp": "^a(.*)", "backrefs": true}),
                "b=1\r\n",
                "line replaced",
            ),
            ("a\n", json!({"line": "b\n"}), "a\nb\n", "line added"),
            ("a\n", json!({"line": "b\nc\n"}), "a\nb\nc\n", "line added"),
            ("b\nc\na\n", json!({"line": "b\nc"}), "b\nc\na\n", ""),
            ("b=1\nc=1\na\n", json!({"line": "b=1\nc=1", "regexp": "^[bc]="}), "b=1\nc=1\na\n", ""),
            (
                "b=0\na\n",
                json!({"line": "b=1\nc=1", "regexp": "^b="}),
                "b=1\nc=1\na\n",
                "line replaced",
            ),
            (
                "b\nb\nc\na\n",
                json!({"state": "absent", "line": "b\nc"}),
                "b\na\n",
                "2 line(s) removed",
            ),
        ] {
            assert_eq!(
                edited(before, args.clone()),
                (after.to_string(), message.to_string()),
                "{before:?} {args}"
            );
        }
    }

    #[test]
    fn non_utf8_bytes_are_preserved() {
        let mut harness = ModuleHarness::new();
        harness.write("f", b"caf\xe9\n");
        harness.assert_converges(&MODULE, json!({"path": "/scratch/f", "line": "tea"}));
        assert_eq!(std::fs::read(harness.path("f")).unwrap(), b"caf\xe9\ntea\n");
    }

    #[test]
    fn creates_files_only_on_request() {
        let mut harness = ModuleHarness::new();
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/f", "line": "x"}))
                .ends_with("does not exist !")
        );
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/d/f", "line": "x", "create": true, "mode": "0600"}),
        );
        assert_eq!(harness.read("d/f").as_deref(), Some("x\n"));
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/d", "line": "x"}))
                .ends_with("is a directory !")
        );
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/d/f"}))
                .contains("line is required")
        );
    }
}
