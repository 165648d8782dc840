//! Writes the end of a text plan: its summary, and what a reviewer must not miss.

use super::{Style, format_hosts_abbreviated, write_prose};
use crate::plan::destructive::{self, DestructiveChange};
use crate::plan::leftovers;
use crate::plan::outline::{Outline, format_machines};
use crate::plan::overview::Overview;
use crate::plan::rolling_update::{self, Rollout};
use crate::plan::wrapping::WrappedLine;
use terminal::escape::escape_single_line;

/// The number of waves, and of a task's destroyed resources, that are named without `-v`.
const MAX_NAMED: usize = 6;

pub(super) fn write<'a>(
    out: &mut String,
    overview: &Overview<'a>,
    outline: &Outline<'a>,
    style: Style,
    unlisted: Option<String>,
) {
    let (plan, paint, is_diff) = (overview.plan, style.paint, overview.document.is_diff);
    for rollout in rolling_update::find_rollouts(plan) {
        write_rollout(out, &rollout, style);
    }
    if let Some(message) = leftovers::undeclared_message(&plan.left).filter(|_| !is_diff) {
        write_prose(out, &escape_single_line(&message));
    }
    let mut title = WrappedLine::new(0, "", str::to_owned, "Plan: ".len(), style.width);
    title.add_list(&escape_single_line(&overview.title()));
    let (beside_title, below_title) =
        if plan.totals().has_work() { (None, unlisted) } else { (unlisted, None) };
    if let Some(sentence) = beside_title {
        title.add_sentence(" ", &sentence, |text| paint.dim(text));
    }
    out.push_str(&title.finish());
    if let Some(reboots) = overview.describe_reboots() {
        write_indented(out, &reboots, |text| paint.yellow(text), style);
    }
    for change in destructive::collect(overview, outline) {
        let text = describe_destruction(&change, if style.all { usize::MAX } else { MAX_NAMED });
        write_indented(out, &text, |text| paint.red(text), style);
    }
    for restart in &overview.document.simultaneous_restarts {
        write_indented(out, &restart.to_string(), |text| paint.yellow(text), style);
    }
    if let Some(sentence) = below_title {
        write_indented(out, &sentence, |text| paint.dim(text), style);
    }
    if style.all && !is_diff {
        write_explanations(out, overview, outline, style);
    }
}

fn write_indented(out: &mut String, text: &str, colour: impl Fn(&str) -> String, style: Style) {
    let mut line = WrappedLine::new(2, "", str::to_owned, 4, style.width);
    line.add_item("", &escape_single_line(text), colour);
    out.push_str(&line.finish());
}

fn write_rollout(out: &mut String, rollout: &Rollout, style: Style) {
    let (title, waves) = (rollout.title(), &rollout.waves);
    if !style.all {
        let mut named = waves[..waves.len().min(MAX_NAMED)].join("; ");
        named.extend((waves.len() > MAX_NAMED).then_some("; …"));
        return write_prose(out, &escape_single_line(&format!("{title}: {named}")));
    }
    write_prose(out, &style.paint.bold(&escape_single_line(&title)));
    for (number, hosts) in waves.iter().enumerate() {
        write_prose(out, &format!("  {}  {}", number + 1, escape_single_line(hosts)));
    }
    write_prose(out, &format!("  {}\n", style.paint.dim(&escape_single_line(&rollout.stop_rule))));
}

/// Returns a line such as `removes directory /srv/node with 3 files on node-1`.
fn describe_destruction(change: &DestructiveChange<'_>, max_names: usize) -> String {
    let DestructiveChange { action, home, size, hosts, .. } = change;
    let (directory, names) = change.relative_names();
    let mut text = format!("{} {} ", action.third_person_verb(), change.counted_kind());
    text.extend((!directory.is_empty()).then(|| format!("in {directory}: ")));
    text += &names[..names.len().min(max_names)].join(", ");
    text.extend(
        (names.len() > max_names).then(|| format!(" and {} more", names.len() - max_names)),
    );
    text.extend(home.as_ref().map(|home| format!(" and home directory {home}")));
    text.extend(size.as_ref().map(|size| format!(" {size}")));
    format!("{text} on {}", format_machines(format_hosts_abbreviated(hosts), action.delegate))
}

/// Appends the causes of unknown results, the commits, and what an apply may do besides.
fn write_explanations<'a>(
    out: &mut String,
    overview: &Overview<'a>,
    outline: &Outline<'a>,
    style: Style,
) {
    let certainty =
        outline.certainty.summarize(|task| format!("`{}` ({})", task.name, task.location));
    if let Some((share, causes)) = certainty {
        write_prose(out, &share);
        causes.iter().for_each(|cause| write_indented(out, cause, str::to_owned, style));
    }
    if let Some(commits) = overview.document.commits.describe() {
        write_prose(out, &escape_single_line(&commits));
    }
    if let Some(lines) = overview.document.allowance().filter(|_| overview.plan.totals().has_work())
    {
        write_prose(out, &lines.join("\n"));
    }
}
