//! The `replace` module: replaces every match of a regular expression in a file.

use crate::files::edit::lineinfile::read_text;
use formats::python_regex::{Flags, Pattern};
use host::Host;
use host::files::Content;
use host::files::encoding;
use protocol::outcome::{Failure, ModuleError, Outcome};
use std::path::PathBuf;

contract::arguments! {
    pub struct Args {
        /// The file to edit.
        path ["dest", "destfile", "name"]: PathBuf,
        /// The regular expression to search for. `^` and `$` match at the start and end of every
        /// line.
        regexp: String,
        /// The replacement. `\1` and `\g<name>` refer to capture groups.
        replace: String = String::new(),
        /// Only search after the first match of this regular expression, in which `.` also matches
        /// newlines.
        after: Option<String>,
        /// Only search before a match of this regular expression, in which `.` also matches
        /// newlines. The last match is used or, with `after`, the first one that follows it.
        before: Option<String>,
        /// If true, back up the file before changing it.
        backup: bool = false,
        /// A command that validates the new content before it is installed. `%s` is replaced with
        /// the path of the file to check.
        validate: Option<String>,
        /// The file's character encoding.
        encoding: String = "utf-8".to_string(),
    } with file attributes
}

contract::module! {
    name: "replace", collection: "ansible.builtin", aliases: [], effects: Local,
    foresight: Edits,
    traits: [writes_file_content, only_touches_files],
    resources: |task| {
        task.resources(Kind::File, "{path}").part("text", "matching {regexp}")
    },
    doc: "Replaces every match of a regular expression in a file.",
    examples: [r#"{"path": "/etc/passwd", "regexp": "^(no-such-user:.*)/bin/sh$", "replace": "\\1/usr/sbin/nologin"}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let path = host.follow_symlink(&args.path)?;
    let Some(text) = read_text(host, &path, &args.path, &args.encoding)? else {
        return Err(Failure::new(format!("Path {} does not exist !", args.path.display()))
            .with("rc", 257)
            .into());
    };
    host.describe_edit(|| format!("each match of `{}` becomes {:?}", args.regexp, args.replace));
    // Bytes that are not valid UTF-8 do not match as letters and are preserved.
    let utf8 = encoding::is_utf8(&args.encoding);
    let text = match utf8 {
        true => text,
        false => encoding::decode(&encoding::to_raw_bytes(&text), &args.encoding, host)
            .map_err(|reason| encoding::encoding_failure(&args.path, &args.encoding, reason))?,
    };
    // If all lines end in CR LF, convert them so that `$` matches at their ends.
    let uses_crlf =
        text.contains('\n') && text.matches('\n').count() == text.matches("\r\n").count();
    let uses_crlf = uses_crlf && !args.regexp.contains("\\r") && !args.regexp.contains('\r');
    let text = if uses_crlf { text.replace("\r\n", "\n") } else { text };
    let Some((start, end)) = search_range(args, &text)? else {
        let pattern = section_pattern(args).unwrap_or_default();
        let message =
            format!("Pattern for before/after params did not match the given file: {pattern}");
        if host.allows_assumptions() {
            // The text between `after` and `before` may exist by the time of the apply.
            host.write_file(
                &path,
                Content::of(encoding::to_raw_bytes(&text)),
                args.desired(),
                false,
                None,
            )?;
        }
        return Ok(Outcome::new().with("msg", message).with("rc", 0));
    };
    let pattern = Pattern::new(&args.regexp, Flags { multiline: true, ..Flags::default() })
        .map_err(ModuleError::failed)?;
    let (replaced, count) =
        pattern.replace_all(&text[start..end], &args.replace).map_err(|reason| {
            ModuleError::failed(format!("Unable to process replace due to error: {reason}"))
        })?;
    let message = if replaced == text[start..end] {
        String::new()
    } else {
        format!("{count} replacements made")
    };
    let content = [&text[..start], replaced.as_str(), &text[end..]].concat();
    let content =
        if uses_crlf { content.replace("\r\n", "\n").replace('\n', "\r\n") } else { content };
    let content = match utf8 {
        true => encoding::to_raw_bytes(&content),
        false => encoding::encode(&content, &args.encoding, host)
            .map_err(|reason| encoding::encoding_failure(&args.path, &args.encoding, reason))?,
    };
    let backup_path = host.write_file(
        &path,
        Content::of(content),
        args.desired(),
        args.backup,
        args.validate.as_deref(),
    )?;
    let outcome = Outcome::new().with("msg", host.append_attributes_message(message)).with("rc", 0);
    Ok(host.with_backup_file(outcome, backup_path))
}

/// Returns the pattern whose group `subsection` is the part of the file to search, or `None` to
/// search the whole file.
fn section_pattern(args: &Args) -> Option<String> {
    match (&args.after, &args.before) {
        (Some(after), Some(before)) => Some(format!("{after}(?P<subsection>.*?){before}")),
        (Some(after), None) => Some(format!("{after}(?P<subsection>.*)")),
        (None, Some(before)) => Some(format!("(?P<subsection>.*){before}")),
        (None, None) => None,
    }
}

/// Returns the byte range between `after` and `before`, or the whole text if neither is given;
/// `None` if they do not match.
fn search_range(args: &Args, text: &str) -> Result<Option<(usize, usize)>, ModuleError> {
    let Some(source) = section_pattern(args) else {
        return Ok(Some((0, text.len())));
    };
    let pattern = Pattern::new(&source, Flags { dotall: true, ..Flags::default() })
        .map_err(ModuleError::failed)?;
    let found = pattern.matches(text).next().transpose().map_err(ModuleError::failed)?;
    Ok(found.and_then(|captures| captures.name("subsection")).map(|m| (m.start(), m.end())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::{ModuleHarness, return_value_text};
    use serde_json::json;

    #[test]
    fn replaces_within_bounds() {
        for (before, args, after, message) in [
            (
                "a b\na\n",
                json!({"regexp": "^a", "replace": "x"}),
                "x b\nx\n",
                "2 replacements made",
            ),
            (
                "a b\n",
                json!({"regexp": "(a) (b)", "replace": r"\2 \1"}),
                "b a\n",
                "1 replacements made",
            ),
            (
                "a\n#\na\n",
                json!({"regexp": "a", "replace": "x", "after": "#"}),
                "a\n#\nx\n",
                "1 replacements made",
            ),
            (
                "a\n#\na\n",
                json!({"regexp": "a", "replace": "x", "before": "#"}),
                "x\n#\na\n",
                "1 replacements made",
            ),
            (
                "a[a]a",
                json!({"regexp": "a", "after": r"\[", "before": r"\]"}),
                "a[]a",
                "1 replacements made",
            ),
            ("a\n", json!({"regexp": "q"}), "a\n", ""),
            (
                "a\n",
                json!({"regexp": "a", "after": "q"}),
                "a\n",
                "Pattern for before/after params did not match the given file: q(?P<subsection>.*)",
            ),
        ] {
            let mut harness = ModuleHarness::new();
            harness.write("f", before);
            let mut given = args.clone();
            given["path"] = "/scratch/f".into();
            let (outcome, _) = harness.apply(&MODULE, given);
            assert_eq!(
                (harness.read("f").unwrap(), return_value_text(&outcome, "msg")),
                (after.to_string(), message.to_string()),
                "{before:?} {args}"
            );
        }
        let mut harness = ModuleHarness::new();
        assert!(
            harness
                .expect_failure(&MODULE, json!({"path": "/scratch/f", "regexp": "x"}))
                .ends_with("does not exist !")
        );
        let escape = json!({"path": "/dev/null", "after": "^", "before": "$", "regexp": r"\.", "replace": r"\D"});
        assert!(
            harness
                .expect_failure(&MODULE, escape)
                .starts_with("Unable to process replace due to error")
        );
        harness.write("f", b"\xe9 two\n");
        harness.apply(&MODULE, json!({"path": "/scratch/f", "regexp": "\u{e9} two", "replace": "\u{e8}", "encoding": "latin-1"}));
        assert_eq!(std::fs::read(harness.path("f")).unwrap(), b"\xe8\n");
        let reason = harness.expect_failure(
            &MODULE,
            json!({"path": "/scratch/f", "regexp": "x", "replace": "y", "encoding": "ascii"}),
        );
        assert!(reason.ends_with("the text is not valid in the encoding ascii"), "{reason}");
        harness.write("f", b"\xe9=1\r\nx=1\r\n");
        harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/f", "regexp": "^x=1$", "replace": "x=2\ny=1"}),
        );
        assert_eq!(std::fs::read(harness.path("f")).unwrap(), b"\xe9=1\r\nx=2\r\ny=1\r\n");
        harness.write("f", "old\n");
        let (outcome, _) = harness.assert_converges(
            &MODULE,
            json!({"path": "/scratch/f", "regexp": "^old$", "replace": "new", "mode": "0600"}),
        );
        assert_eq!(
            return_value_text(&outcome, "msg"),
            "1 replacements made and ownership, perms or SE linux context changed"
        );
    }
}
