//! The `blockinfile` module: manages a block of lines between marker lines.

use crate::files::edit::lineinfile::{EncodedText, create_parents, normalize_crlf, split_lines};
use formats::python_regex::{Flags, Pattern};
use host::Host;
use host::files::Content;
use host::files::edit::lines::{detect_line_ending, require_single_line, strip_line_ending};
use host::ledger::FilePart;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::PathBuf;

protocol::choices! {
    pub enum State { Present = "present", Absent = "absent" }
}

contract::arguments! {
    pub struct Args {
        /// The file to edit.
        path ["dest", "destfile", "name"]: PathBuf,
        /// Whether the block should exist.
        state: State = State::Present,
        /// The marker line. `{mark}` is replaced with `marker_begin` above the block and with
        /// `marker_end` below it.
        marker: String = "# {mark} ANSIBLE MANAGED BLOCK".to_string(),
        /// The content of the block. If empty, the block is removed.
        block ["content"]: String = String::new(),
        /// Insert a new block after the last line that matches this regular expression, or at the
        /// end of the file (`EOF`).
        insertafter: Option<String>,
        /// Insert a new block before the last line that matches this regular expression, or at the
        /// start of the file (`BOF`).
        insertbefore: Option<String>,
        /// If true, create the file if it does not exist.
        create: bool = false,
        /// If true, back up the file before changing it.
        backup: bool = false,
        /// The value of `{mark}` in the opening marker.
        marker_begin: String = "BEGIN".to_string(),
        /// The value of `{mark}` in the closing marker.
        marker_end: String = "END".to_string(),
        /// If true, ensure a blank line after the block, unless it is at the end of the file.
        append_newline: bool = false,
        /// If true, ensure a blank line before the block, unless it is at the start of the file.
        prepend_newline: bool = false,
        /// The file's character encoding.
        encoding: String = "utf-8".to_string(),
        /// A command that validates the new content before it is installed. `%s` is replaced with
        /// the path of the file to check.
        validate: Option<String>,
    } with file attributes
}

contract::module! {
    name: "blockinfile", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Edits,
    traits: [
        writes_file_content,
        only_touches_files,
        writes_companion_files,
        removal_argument = Some(("state", "absent")),
    ],
    resources: |task| {
        task.resources(Kind::File, "{path}")
            .part("block", "{marker=# BEGIN ANSIBLE MANAGED BLOCK}")
            .part_renamed(|marker| Some(marker.replace("{mark}", "BEGIN")))
    },
    doc: "Inserts, updates or removes a block of lines between marker lines in a text file.",
    examples: [
        r#"{"path": "/scratch/hosts", "block": "10.0.0.1 a\n10.0.0.2 b", "create": true}"#,
        r##"{"path": "/scratch/conf/app", "marker": "; {mark} app", "block": "x = 1", "insertbefore": "BOF", "create": true, "mode": "0640"}"##,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    if args.insertbefore.is_some() && args.insertafter.is_some() {
        return Err(ModuleError::failed(
            "parameters are mutually exclusive: insertbefore|insertafter",
        ));
    }
    let path = host.follow_symlink(&args.path)?;
    // Decode the whole file, because line endings and markers have different bytes in UTF-16 and
    // EBCDIC.
    let original = EncodedText::read(host, &path, &args.path, &args.encoding)?;
    let before = original.text.clone();
    if before.is_none() {
        if args.state == State::Absent {
            return Ok(
                Outcome::new().with("msg", format!("File {} not present", args.path.display()))
            );
        }
        if !args.create {
            return Err(Failure::new(format!("Path {} does not exist !", args.path.display()))
                .hint("to create the file, set `create: true`")
                .with("rc", 257)
                .into());
        }
        create_parents(host, &path)?;
    }
    if args.state == State::Absent || args.block.is_empty() {
        host.describe_edit(|| {
            format!(
                "without the block between {:?} and its end",
                args.marker.replace("{mark}", &args.marker_begin)
            )
        });
    }
    let after = apply_block(args, before.as_deref().unwrap_or_default())?;
    if args.state == State::Present
        && !args.block.is_empty()
        && host::files::encoding::is_utf8(&args.encoding)
    {
        let marker =
            |mark: &str| strip_line_ending(&args.marker).replace("{mark}", strip_line_ending(mark));
        host.declare_part(
            &path,
            before.as_deref().unwrap_or_default(),
            &FilePart::block(&marker(&args.marker_begin), &marker(&args.marker_end)),
        )?;
    }
    let message = match &before {
        Some(before) if *before == after => "",
        None => "File created",
        _ if args.block.is_empty() || args.state == State::Absent => "Block removed",
        _ => "Block inserted",
    };
    let content = original.encode(&after, host)?;
    let backup_path = host.write_file(
        &path,
        Content::of(content),
        args.desired(),
        args.backup,
        args.validate.as_deref(),
    )?;
    let outcome = Outcome::new().with("msg", host.append_attributes_message(message.to_string()));
    Ok(host.with_backup_file(outcome, backup_path))
}

/// Returns the text with the marked block inserted or replaced, or removed if it is empty or
/// `state` is `absent`.
fn apply_block(args: &Args, before: &str) -> Result<String, ModuleError> {
    let mut lines = split_lines(before);
    let marker = require_single_line(&args.marker)?;
    let marker =
        |mark: &str| Ok::<_, ModuleError>(marker.replace("{mark}", require_single_line(mark)?));
    let (begin, end) = (marker(&args.marker_begin)?, marker(&args.marker_end)?);
    let block_lines: Vec<&str> = args.block.split_inclusive('\n').map(strip_line_ending).collect();
    if args.state == State::Absent
        && !before
            .split_inclusive('\n')
            .map(strip_line_ending)
            .any(|line| line == begin || line == end)
    {
        return Ok(before.to_owned());
    }
    if begin == end || block_lines.iter().any(|line| *line == begin || *line == end) {
        let failure = Failure::new(
            "a later run could not find the block: its markers are identical, or appear inside it",
        );
        return Err(failure
            .hint("`marker` needs `{mark}` in it, and no line of `block` may be a marker")
            .into());
    }
    let line_ending = detect_line_ending(if before.contains('\n') { before } else { &args.block });
    let present = args.state == State::Present;
    let block: Vec<String> = match present && !args.block.is_empty() {
        true => {
            // Preserve CR LF endings that the task's own block has.
            let raw_lines = args.block.split_inclusive('\n');
            let terminated_lines = raw_lines.map(|line| {
                format!(
                    "{}{}",
                    strip_line_ending(line),
                    if line.ends_with("\r\n") { "\r\n" } else { line_ending }
                )
            });
            let marker = |text: &str| format!("{text}{line_ending}");
            std::iter::once(marker(&begin)).chain(terminated_lines).chain([marker(&end)]).collect()
        }
        false => Vec::new(),
    };
    let mut at = match find_block(&lines, &begin, &end) {
        Some((first, last)) => {
            lines.drain(first..=last);
            first
        }
        None if block.is_empty() => return Ok(before.to_string()),
        None => insertion_index(args, before, &lines)?,
    };
    let is_blank = |line: &String| strip_line_ending(line).is_empty();
    if at > 0 && !block.is_empty() && !lines[at - 1].ends_with('\n') {
        lines[at - 1].push_str(line_ending);
    }
    if args.prepend_newline && present && at != 0 && !is_blank(&lines[at - 1]) {
        lines.insert(at, line_ending.to_string());
        at += 1;
    }
    let after_block = at + block.len();
    lines.splice(at..at, block);
    if args.append_newline && present && lines.get(after_block).is_some_and(|line| !is_blank(line))
    {
        lines.insert(after_block, line_ending.to_string());
    }
    Ok(lines.concat())
}

/// Returns the line indices of the begin and end markers of the last block. Markers in reverse
/// order form no block.
fn find_block(lines: &[String], begin: &str, end: &str) -> Option<(usize, usize)> {
    let last = lines.iter().rposition(|line| strip_line_ending(line) == end)?;
    let first = lines[..last].iter().rposition(|line| strip_line_ending(line) == begin)?;
    let next = lines[first..].iter().position(|line| strip_line_ending(line) == end)?;
    Some((first, first + next))
}

/// Returns the line index at which a new block goes, by `insertafter` or `insertbefore`; the end if
/// nothing matches.
fn insertion_index(args: &Args, text: &str, lines: &[String]) -> Result<usize, ModuleError> {
    let (source, after) = match (&args.insertafter, &args.insertbefore) {
        (Some(after), _) if after != "EOF" => (after, true),
        (None, Some(before)) if before != "BOF" => (before, false),
        (None, Some(_)) => return Ok(0),
        _ => return Ok(lines.len()),
    };
    let pattern = Pattern::new(source, Flags::default()).map_err(ModuleError::failed)?;
    let is_multiline = source.strip_prefix("(?").and_then(|rest| rest.split_once(')')).is_some_and(
        |(flags, _)| flags.contains('m') && flags.chars().all(|c| c.is_ascii_alphabetic()),
    );
    let matched = if is_multiline {
        // A pattern with the flag `m` may span lines, so it is matched against the whole text.
        let range = pattern.search(text).and_then(|captures| captures.get(0)).map(|m| m.range());
        range.map(|range| text[..if after { range.end } else { range.start }].matches('\n').count())
    } else {
        lines.iter().rposition(|line| pattern.is_found_in(&normalize_crlf(line)))
    };
    Ok(matched.map_or(lines.len(), |line| line + usize::from(after)).min(lines.len()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn puts_blocks_where_ansible_does() {
        let block = "# BEGIN ANSIBLE MANAGED BLOCK\nx\n# END ANSIBLE MANAGED BLOCK\n";
        for (before, args, after, message) in [
            ("a\n", json!({"block": "x"}), format!("a\n{block}"), "Block inserted"),
            ("a", json!({"block": "x\n"}), format!("a\n{block}"), "Block inserted"),
            (
                "a\nb\n",
                json!({"block": "x", "insertafter": "a"}),
                format!("a\n{block}b\n"),
                "Block inserted",
            ),
            (
                "a\nb\na\n",
                json!({"block": "x", "insertbefore": "a"}),
                format!("a\nb\n{block}a\n"),
                "Block inserted",
            ),
            (
                "a\n",
                json!({"block": "x", "insertbefore": "BOF"}),
                format!("{block}a\n"),
                "Block inserted",
            ),
            (&format!("a\n{block}b\n"), json!({"block": ""}), "a\nb\n".into(), "Block removed"),
            (
                &format!("a\n{block}b\n"),
                json!({"state": "absent", "block": "x"}),
                "a\nb\n".into(),
                "Block removed",
            ),
            (&format!("{block}b\n"), json!({"block": "x"}), format!("{block}b\n"), ""),
            (&block.replace('x', "y"), json!({"block": "x"}), block.to_string(), "Block inserted"),
            (
                "a\nb\n",
                json!({"block": "x", "insertafter": "a", "append_newline": true, "prepend_newline": true}),
                format!("a\n\n{block}\nb\n"),
                "Block inserted",
            ),
            (
                &block.replace('\n', "\r\n"),
                json!({"block": "y\nz"}),
                block.replace('x', "y\nz").replace('\n', "\r\n"),
                "Block inserted",
            ),
            (&block.replace('\n', "\r\n"), json!({"block": "x"}), block.replace('\n', "\r\n"), ""),
            (
                &block.replace('x', "y"),
                json!({"block": "x\r\n"}),
                block.replace("x\n", "x\r\n"),
                "Block inserted",
            ),
            (
                &format!("a\n{}", block.trim_end()),
                json!({"block": "y"}),
                format!("a\n{}", block.replace('x', "y")),
                "Block inserted",
            ),
            (
                &format!("a\n{}", block.trim_end()),
                json!({"state": "absent"}),
                "a\n".into(),
                "Block removed",
            ),
            ("a", json!({"state": "absent"}), "a".into(), ""),
            (
                "# END ANSIBLE MANAGED BLOCK\nb\n# BEGIN ANSIBLE MANAGED BLOCK\n",
                json!({"block": "x"}),
                format!("# END ANSIBLE MANAGED BLOCK\nb\n# BEGIN ANSIBLE MANAGED BLOCK\n{block}"),
                "Block inserted",
            ),
            (
                &format!("{block}b\n# END ANSIBLE MANAGED BLOCK\n"),
                json!({"block": ""}),
                "b\n# END ANSIBLE MANAGED BLOCK\n".into(),
                "Block removed",
            ),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("f", before);
            let mut given = args.clone();
            given["path"] = "/scratch/f".into();
            let (outcome, _) = harness.assert_converges(&MODULE, given);
            assert_eq!(
                (harness.read("f").unwrap(), return_value_text(&outcome, "msg")),
                (after, message.to_string()),
                "{before:?} {args}"
            );
        }
    }

    #[test]
    fn keeps_the_encoding_of_a_file() {
        let mut harness = ModuleHarness::new();
        harness.write("f", b"caf\xe9\n");
        harness.assert_converges(&MODULE, json!({"path": "/scratch/f", "block": "th\u{e9}", "encoding": "latin-1", "marker": "# {mark}"}));
        assert_eq!(std::fs::read(harness.path("f")).unwrap(), b"caf\xe9\n# BEGIN\nth\xe9\n# END\n");
        // Both raw bytes and the private-use characters that represent them are preserved.
        let block = protocol::byte_text::decode_lossless(b"\xe9 \xf4\x8f\xbf\xa9");
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/h", "create": true, "block": block, "marker": "# {mark}"}),
        );
        assert_eq!(
            std::fs::read(harness.path("h")).unwrap(),
            b"# BEGIN\n\xe9 \xf4\x8f\xbf\xa9\n# END\n"
        );
        for (encoding, expected) in [
            ("cp273", &b"\x7b\x40\xc2\xc5\xc7\xc9\xd5\x25\x81\x25\x7b\x40\xc5\xd5\xc4\x25"[..]),
            ("utf-16-be", b"\0#"),
        ] {
            let args = json!({"path": "/scratch/g", "create": true, "block": "a", "encoding": encoding, "marker": "# {mark}"});
            harness.assert_converges(&MODULE, args);
            assert!(std::fs::read(harness.path("g")).unwrap().starts_with(expected), "{encoding}");
            std::fs::remove_file(harness.path("g")).unwrap();
        }
    }

    #[test]
    fn blocks_that_could_not_be_found_again_are_refused() {
        let mut harness = ModuleHarness::new();
        harness.write("f", "a\n");
        for more in [
            json!({"marker": "# mine"}),
            json!({"marker_end": "BEGIN"}),
            json!({"block": "x\n# END ANSIBLE MANAGED BLOCK\ny"}),
            json!({"marker": "# {mark}\n#"}),
        ] {
            harness.expect_failure(
                &MODULE,
                contract::test_support::merge_arguments(
                    json!({"path": "/scratch/f", "block": "x"}),
                    &more,
                ),
            );
            assert_eq!(harness.read("f").as_deref(), Some("a\n"), "{more}");
        }
    }

    #[test]
    fn creates_files_only_on_request() {
        let mut harness = ModuleHarness::new();
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/f", "block": "x"}))
                .ends_with("does not exist !")
        );
        let (outcome, _) = harness
            .assert_converges(&MODULE, json!({"path": "/scratch/f", "block": "x", "create": true}));
        assert_eq!(return_value_text(&outcome, "msg"), "File created");
        let (outcome, changes) =
            harness.assert_converges(&MODULE, json!({"path": "/scratch/no", "state": "absent"}));
        assert!(return_value_text(&outcome, "msg").ends_with("not present") && changes.is_empty());
    }
}
