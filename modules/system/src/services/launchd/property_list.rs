//! Reads and sets booleans in an XML property list, the format of launchd job definitions
//! (`man plist`, `man launchd.plist`).

use std::ops::Range;

/// Keys, each with the byte range of its value.
type Members<'a> = Vec<(&'a str, Range<usize>)>;

/// Returns the XML plist with the boolean `key` of its top-level dictionary set to `on` and
/// everything else unchanged. Returns `None` if the text is not such a plist.
pub(super) fn with_boolean(text: &str, key: &str, on: bool) -> Option<String> {
    let (members, end) = top_level_entries(text)?;
    let value = if on { "<true/>" } else { "<false/>" };
    if let Some((_, range)) = members.iter().find(|(name, _)| *name == key) {
        return Some([&text[..range.start], value, &text[range.end..]].concat());
    }
    let line_start = text[..end].rfind('\n').map_or(end, |line| line + 1);
    // Reuse the indentation only if the closing tag is on its own line.
    let (insert_at, indent) = if text[line_start..end].trim().is_empty() {
        (line_start, &text[line_start..end])
    } else {
        (end, "")
    };
    Some(format!(
        "{}{indent}\t<key>{key}</key>\n{indent}\t{value}\n{}",
        &text[..insert_at],
        &text[insert_at..]
    ))
}

/// Returns true if the plist's top-level dictionary has `key` with any value but `<false/>`.
pub(super) fn is_enabled(text: &str, key: &str) -> bool {
    let members = top_level_entries(text).unwrap_or_default().0;
    members.into_iter().any(|(name, range)| name == key && !text[range].starts_with("<false"))
}

/// Returns the keys of the top-level dictionary with the byte ranges of their values, and the
/// offset of its closing tag.
fn top_level_entries(text: &str) -> Option<(Members<'_>, usize)> {
    let mut members = Vec::new();
    let (mut depth, mut at, mut start, mut key) = (0_usize, 0, 0, None);
    while let Some(open) = text[at..].find('<').map(|found| at + found) {
        let terminator = if text[open..].starts_with("<!--") { "-->" } else { ">" };
        at = open + text[open..].find(terminator)? + terminator.len();
        let tag = &text[open + 1..at - 1];
        if tag.starts_with(['?', '!']) || tag.trim_start_matches('/').starts_with("plist") {
            continue;
        }
        let (closes, self_closing) = (tag.starts_with('/'), tag.ends_with('/'));
        if closes {
            depth = depth.checked_sub(1)?;
        } else {
            if depth == 1 {
                start = open;
            }
            depth += usize::from(!self_closing);
        }
        match depth {
            0 => return closes.then_some((members, open)),
            1 if tag == "/key" => key = Some(text[start..open].trim_start_matches("<key>").trim()),
            1 if closes || self_closing => members.extend(key.take().map(|key| (key, start..at))),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_top_level_dictionary_is_used() {
        let text = "<?xml version=\"1.0\"?>\n<!DOCTYPE plist>\n<plist version=\"1.0\">\n<dict>\n\t<!-- <key>RunAtLoad</key> -->\n\t<key>Env</key>\n\t\
                    <dict><key>RunAtLoad</key><true/></dict>\n\t<key>KeepAlive</key>\n\t<dict>\n\t\t<key>A</key><false/>\n\t</dict>\n</dict>\n</plist>\n";
        assert!(!is_enabled(text, "RunAtLoad") && is_enabled(text, "KeepAlive"));
        let set = with_boolean(text, "RunAtLoad", true).unwrap();
        assert_eq!(
            set,
            text.replace(
                "\n</dict>\n</plist>",
                "\n\t<key>RunAtLoad</key>\n\t<true/>\n</dict>\n</plist>"
            )
        );
        assert!(is_enabled(&set, "RunAtLoad"));
        let kept = with_boolean(&set, "KeepAlive", false).unwrap();
        assert!(
            kept.contains("<key>KeepAlive</key>\n\t<false/>\n\t<key>RunAtLoad</key>"),
            "{kept}"
        );
        assert_eq!(with_boolean(&kept, "KeepAlive", false), Some(kept.clone()));
        assert_eq!(
            with_boolean("<plist><dict></dict></plist>", "A", false).as_deref(),
            Some("<plist><dict>\t<key>A</key>\n\t<false/>\n</dict></plist>")
        );
        for wrong in [
            "",
            "bplist00",
            "<plist><dict>",
            "<plist></dict></plist>",
            "<plist><dict/></plist>",
            "<a",
            "<!--",
        ] {
            assert_eq!(with_boolean(wrong, "A", true), None, "{wrong}");
        }
    }
}
