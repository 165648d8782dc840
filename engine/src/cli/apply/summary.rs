//! Reports what an apply has done.

use crate::cli::saved;
use crate::cli::setup::session::Session;
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, Kind};
use language::files::checkout;
use plan::compare::{AllowanceUse, Deviation, Guard};
use plan::hidden_values::HiddenValues;
use report::live::ProgressDisplay;
use report::plan::html;
use report::plan::html::TaskTimings;
use report::resume_hint;
use run::apply::{Run, has_abandoned_wave};
use std::path::Path;
use terminal::output::{eprint, print};
use terminal::paint::Paint;

/// Prints each change that the plan allowed without listing it.
pub(super) fn report_allowance_uses(guard: &Guard) {
    let uses = guard.allowance_uses();
    if !uses.is_empty() {
        eprint(
            "Not in the plan, but needed after an earlier command, package, service or module:\n",
        );
    }
    for AllowanceUse { host, task, change, .. } in uses {
        let line = format!("  {host}  {change}  # {task}");
        eprint(&format!("{}\n", terminal::escape::escape_single_line(&line)));
    }
}

/// Prints, for each host that was stopped, how it deviated from the plan.
pub(super) fn report_deviations(guard: &Guard) {
    let mut by_host: IndexMap<String, Vec<Deviation>> = IndexMap::new();
    guard
        .deviations()
        .into_iter()
        .for_each(|deviation| by_host.entry(deviation.host.clone()).or_default().push(deviation));
    for (host, deviations) in by_host {
        let summary = if guard.has_foreign_change(&host) {
            "no longer matches the plan; nothing more is changed there"
        } else {
            "was stopped before a change that is not in the plan"
        };
        saved::print_deviations(&host, &deviations, summary);
    }
}

/// Prints the errors of tasks, and then the summary: what was done, what remains, and how to resume.
pub(super) fn print_summary(run: &Run, progress: &ProgressDisplay) {
    eprint(&progress.failure_report());
    let counts: Vec<_> =
        run.progress.counts().into_iter().map(|(host, counts, _)| (host, counts)).collect();
    // With `--target`, the tasks that were not selected are not unfinished work.
    let unfinished =
        if run.options.targets.is_empty() { run.progress.unfinished_hosts() } else { Vec::new() };
    let unfinished = resume_hint::render(&unfinished, Paint::stdout());
    let hint_text = match counts.iter().any(|(_, counts)| counts.failed > 0) {
        _ if unfinished.is_empty() => "",
        _ if has_abandoned_wave(run) => {
            "This run cannot be resumed. A new apply repeats its completed commands.\n"
        }
        true => {
            "The same command with `--resume` retries the failed tasks and continues from there.\n"
        }
        false => "The same command with `--resume` continues from there.\n",
    };
    let undeclared = report::plan::leftovers::undeclared_message(&run.undeclared_resources())
        .map(|undeclared| format!("{}\n", terminal::escape::escape_single_line(&undeclared)))
        .unwrap_or_default();
    let summary = format!("{}{undeclared}{unfinished}{hint_text}", progress.totals(&counts));
    print(&terminal::wrap::for_stdout(&summary));
}

/// Writes the HTML report of an apply, readable only by its owner.
pub(super) fn write_html_report(
    path: &Path,
    session: &Session,
    plan: &plan::Plan,
    mut timeline: TaskTimings,
) -> Result<(), Vec<Diagnostic>> {
    let playbooks: Vec<String> =
        session.playbooks.iter().map(|path| path.display().to_string()).collect();
    let subtitle = format!(
        "{} on {}; engine {}, {}",
        playbooks.join(", "),
        session.inventory_sources.join(", "),
        env!("CARGO_PKG_VERSION"),
        plan::document::now()
    );
    let mut plan = plan.clone();
    let secrets = HiddenValues::collect(&mut plan);
    secrets.hide_in_plan(&mut plan);
    timeline.task_names().for_each(|name| secrets.hide_in_text(name));
    let page = html::Page {
        plan: &plan,
        about: subtitle,
        graph: crate::cli::inspection::graph::svg_if_small(session),
        timeline: Some(timeline),
    }
    .render();
    language::files::write::write_private(&checkout::resolve_cli_path(path), page.as_bytes())
        .map_err(|e| {
            vec![
                Diagnostic::new(
                    Kind::System,
                    format!("cannot write the report `{}`", path.display()),
                )
                .note(e.to_string()),
            ]
        })
}
