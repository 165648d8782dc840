//! Formats the output of running programs.

use protocol::wire::OutputLines;
use terminal::escape::escape_multiline;
use terminal::plural::pluralize;

/// Returns the lines, each labelled with its host.
pub(crate) fn labelled_lines(host: &str, output: &OutputLines) -> String {
    let gap =
        (output.skipped > 0).then(|| format!("… {} left out", pluralize(output.skipped, "line")));
    let lines = gap.iter().chain(&output.lines).map(|line| format!("{host} | {line}\n"));
    escape_multiline(&lines.collect::<String>()).into_owned()
}

/// Like [`labelled_lines`], for a whole text, and without a final newline.
pub(crate) fn labelled_text(label: &str, text: &str) -> String {
    let output = OutputLines { skipped: 0, lines: text.lines().map(str::to_owned).collect() };
    labelled_lines(label, &output).trim_end_matches('\n').to_owned()
}
