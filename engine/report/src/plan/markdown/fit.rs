//! Fits rendered Markdown into a size limit. File contents are shortened first, all to the same
//! length. Resources are left out only if their names alone do not fit.
//!
//! This works on rendered text, after hosts were grouped, so that changes that differ only in their
//! omitted parts are never shown as one.

use std::fmt::Write;

/// The maximum size of a note about omitted entries.
const MAX_OMISSION_NOTE_BYTES: usize = 60;
/// The first line of a script or an error identifies it, so this much of it always stays.
const MIN_FIRST_LINE_BYTES: usize = 160;
/// If there is not enough room for all sections, the first ones get at least this much.
const MIN_SECTION_BYTES: usize = 1000;
/// The start of the line that opens a collapsed diff in a list item. A blank line follows that line.
pub(super) const FOLD_START: &str = "  <details><summary>";
/// The line that closes a collapsed diff.
pub(super) const FOLD_END: &str = "  </details>\n";
const SHORTENED_NOTE: &str =
    "\nShortened to fit the size limit. The HTML and JSON formats are complete.\n";

/// A collapsed section with the changes that some hosts share, or just a heading.
#[derive(Default)]
pub(super) struct Section {
    /// The text before the collapsed part.
    pub(super) heading: String,
    pub(super) title: String,
    /// Empty if there is only a heading.
    pub(super) body: String,
    /// The paragraph that names all hosts, if the title does not. It is dropped before any
    /// resource.
    pub(super) hosts: String,
}

impl Section {
    fn render(&self, body: &str) -> String {
        if self.body.is_empty() {
            return self.heading.clone();
        }
        let Section { heading, title, .. } = self;
        format!(
            "{heading}\n<details><summary>{title}</summary>\n\n{}\n\n</details>\n",
            body.trim_end()
        )
    }
}

/// Renders the sections in at most `max_bytes`.
pub(super) fn render_sections(sections: &[Section], max_bytes: usize) -> String {
    let render = |content_bytes: usize| -> String {
        sections
            .iter()
            .map(|section| {
                section.render(&(shorten_contents(&section.body, content_bytes) + &section.hosts))
            })
            .collect()
    };
    let complete = render(usize::MAX);
    if complete.len() <= max_bytes {
        return complete;
    }
    let Some(budget) = max_bytes.checked_sub(SHORTENED_NOTE.len()) else { return String::new() };
    let mut best = render(0);
    if best.len() > budget {
        return render_truncated(sections, budget) + SHORTENED_NOTE;
    }
    let (mut largest_fitting, mut too_long) = (0, budget);
    while too_long - largest_fitting > 1 {
        let middle = largest_fitting + (too_long - largest_fitting) / 2;
        let text = render(middle);
        if text.len() <= budget {
            (largest_fitting, best) = (middle, text);
        } else {
            too_long = middle;
        }
    }
    best + SHORTENED_NOTE
}

/// Renders the sections without contents, and with as many resources as fit.
fn render_truncated(sections: &[Section], max_bytes: usize) -> String {
    let bodies: Vec<String> =
        sections.iter().map(|section| shorten_contents(&section.body, 0)).collect();
    let sizes: Vec<usize> =
        sections.iter().zip(&bodies).map(|(section, body)| section.render(body).len()).collect();
    let mut out = String::new();
    for (index, (section, body)) in sections.iter().zip(&bodies).enumerate() {
        let remaining_bytes = max_bytes.saturating_sub(out.len() + MAX_OMISSION_NOTE_BYTES);
        // Reserve space for the later sections, so that a large one cannot crowd them out.
        let fair_share = remaining_bytes / (sections.len() - index);
        let reserved: usize = sizes[index + 1..].iter().map(|size| fair_share.min(*size)).sum();
        let allowed_bytes =
            (remaining_bytes - reserved).max(MIN_SECTION_BYTES).min(remaining_bytes);
        let markup = section.render("").len();
        if sizes[index] > allowed_bytes && markup + MAX_OMISSION_NOTE_BYTES > allowed_bytes {
            let count = sections[index..].iter().filter(|section| !section.body.is_empty()).count();
            let note = format!("\n… and {count} more sets of hosts, left out here\n");
            if out.len() + note.len() <= max_bytes {
                out.push_str(&note);
            }
            break;
        }
        out.push_str(
            &section.render(&join_items(&split_into_resources(body), allowed_bytes - markup)),
        );
    }
    out
}

/// Joins the first items that fit into `max_bytes`, with a note on how many are left out.
pub(super) fn join_items<T: AsRef<str>>(items: &[T], max_bytes: usize) -> String {
    let texts = || items.iter().map(AsRef::<str>::as_ref);
    if texts().map(str::len).sum::<usize>() <= max_bytes {
        return texts().collect();
    }
    let (mut out, mut left_out) = (String::new(), items.len());
    for text in texts() {
        if out.len() + text.len() + MAX_OMISSION_NOTE_BYTES > max_bytes {
            break;
        }
        out.push_str(text);
        left_out -= 1;
    }
    let _ = writeln!(out, "\n… and {left_out} more, left out here");
    out
}

/// Shortens each code block and each long attribute value in a list to about `max_bytes`.
pub(super) fn shorten_contents(list: &str, max_bytes: usize) -> String {
    let mut out = String::new();
    let mut lines = list.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        if line.starts_with("  ```") {
            // The block's own lines have only shorter runs of backticks.
            let closing = format!("{}\n", line.trim_end_matches(|c: char| c != '`'));
            let block: Vec<&str> =
                lines.by_ref().take_while(|block_line| *block_line != closing).collect();
            write_block(&mut out, (line, closing.as_str()), &block, max_bytes);
        } else if max_bytes == 0 && (line.starts_with(FOLD_START) || line == FOLD_END) {
            // Nothing is left to collapse, and the blank line would look like the end of a resource.
            lines.next_if(|next| line != FOLD_END && *next == "\n");
        } else if !line.starts_with("  - ") || line.len() <= max_bytes {
            out.push_str(line);
        } else if max_bytes > 0 {
            out.push_str("  - … (a long value)\n");
        }
    }
    out
}

/// Appends the first lines of a code block that fit into `max_bytes`, and counts the others.
fn write_block(
    out: &mut String,
    (opening, closing): (&str, &str),
    lines: &[&str],
    max_bytes: usize,
) {
    let (mut kept, mut count) = (String::new(), 0);
    for line in lines {
        if kept.len() + line.len() > max_bytes {
            break;
        }
        kept.push_str(line);
        count += 1;
    }
    let is_diff = opening.ends_with("diff\n");
    if let Some(first) = lines.first().filter(|_| count == 0)
        && (!is_diff || max_bytes >= MIN_FIRST_LINE_BYTES)
    {
        let allowed_bytes = max_bytes.max(MIN_FIRST_LINE_BYTES);
        kept = match first.char_indices().find(|(at, c)| *at >= allowed_bytes && *c != '\n') {
            Some((end, _)) => format!("{}…\n", &first[..end]),
            None => (*first).to_owned(),
        };
        count = 1;
    }
    if count > 0 || lines.is_empty() {
        let _ = write!(out, "{opening}{kept}{closing}");
    }
    match lines.len() - count {
        0 => {}
        // At this point every byte is needed for names.
        _ if max_bytes == 0 && is_diff => {}
        1 => out.push_str("  … 1 line left out\n"),
        omitted_count => _ = writeln!(out, "  … {omitted_count} lines left out"),
    }
}

/// Splits a body into one part per resource. A heading stays with the resource that follows it.
fn split_into_resources(body: &str) -> Vec<&str> {
    let (mut parts, mut start, mut at) = (Vec::new(), 0, 0);
    let (mut has_item, mut after_blank_line) = (false, false);
    for line in body.split_inclusive('\n') {
        // An item's continuation lines are indented.
        let is_item = line.starts_with("- ");
        if at > start && (is_item && has_item || after_blank_line) {
            parts.push(&body[start..at]);
            (start, has_item) = (at, false);
        }
        has_item |= is_item;
        after_blank_line = line == "\n";
        at += line.len();
    }
    parts.push(&body[start..]);
    parts
}
