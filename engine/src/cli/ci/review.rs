//! The jobs that report what a commit would change: with a diff, or with a plan on the real hosts.

use super::deployment::Deployment;
use super::{JobOptions, Result, run_engine, system_error, undeployed, write_error};
use crate::cli::exit::CommandResult;
use crate::cli::plan::{Format, OutputOptions};
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_UNREACHABLE};
use plan::Totals;
use plan::document::PlanDocument;
use plan::review::{Entry, FileStatus, Review};
use report::plan::markdown::MARKER;
use report::plan::text::Style;
use std::process::Stdio;
use terminal::output::eprint;
use terminal::paint::Paint;

const LIVE_PLAN: &str = "**Live plan** of the approved commit, merged into the default branch. A new push needs a new approval.";
const UNKNOWN_REMAINDER: &str = "**The change may affect more than is deployed:** `engine diff --affected` failed. Run it to see why.";
/// The part of a comment's size for the diff that is folded below its report.
const FOLD_SHARE: usize = 3;

pub(super) fn diff(job: &JobOptions, deployment: &Deployment) -> CommandResult {
    // `--affected` would exclude the deployed playbooks.
    let others = job.arguments.iter().filter(|word| !deployment.is_stated || *word != "--affected");
    let arguments: Vec<&str> =
        deployment.arguments.iter().chain(others).map(String::as_str).collect();
    let (code, document) = run_diff(job, &arguments, true)?;
    job.output("exit-code", code)?;
    let Some(document) = document else { return report_failure(job, "diff", code) };
    let mut remainder = Remainder::default();
    if deployment.is_stated && !is_unrelated(&document) {
        remainder = Remainder::find(job, deployment, &document)?;
    }
    if code == EXIT_DONE && is_unrelated(&document) {
        job.write_file("unrelated", "true\n")?;
    }
    report(job, document, remainder)?;
    Ok(code)
}

pub(super) fn plan(job: &JobOptions, deployment: &Deployment) -> CommandResult {
    // An existing file must not pass for the result of a run that fails early.
    if job.plan.exists() {
        std::fs::remove_file(&job.plan).map_err(|error| write_error(&job.plan, &error))?;
    }
    let mut remainder = Remainder { is_unknown: job.live, ..Remainder::default() };
    let arguments: Vec<&str> = deployment.arguments.iter().map(String::as_str).collect();
    if job.live
        && let (code, Some(deployed)) = run_diff(job, &arguments, false)?
    {
        if code == EXIT_DONE && is_unrelated(&deployed) {
            eprint("No Ansible content changed, so there is nothing to plan.\n");
            job.write_file("unrelated", "true\n")?;
            job.output("changes", false)?;
            return job.output("exit-code", code).map(|()| code);
        }
        remainder = Remainder::find(job, deployment, &deployed)?;
        remainder.diff.get_or_insert(deployed);
    }
    let base = job.base.iter().map(|base| format!("--base={base}"));
    let code = run_engine(|engine| {
        engine
            .args(["plan", "--out"])
            .arg(&job.plan)
            .args(arguments)
            .args(base)
            .args(&job.arguments)
    })?;
    job.output("exit-code", code)?;
    if !job.plan.exists() {
        return report_failure(job, "plan", code);
    }
    let document = PlanDocument::load(&job.plan)?;
    let has_reached_a_host = document.totals.unreachable < document.plan.hosts().len();
    report(job, document, remainder)?;
    if code == EXIT_UNREACHABLE && !has_reached_a_host {
        // Jobs may tolerate that exit code, which would hide a runner without a network.
        return Err(vec![Diagnostic::input("no host is reachable from this runner")]);
    } else if code == EXIT_UNREACHABLE && job.allow_unreachable {
        let warning = Diagnostic::input("applying this plan skips the unreachable hosts");
        eprint(&warning.render_warning(Paint::stderr().colour));
        return Ok(EXIT_DONE);
    }
    Ok(code)
}

/// What a pull request changes besides the deployment.
#[derive(Default)]
struct Remainder {
    undeployed: Vec<Entry>,
    /// The diff to fold below the report.
    diff: Option<PlanDocument>,
    /// True if a diff has failed, so that `undeployed` may be incomplete.
    is_unknown: bool,
}

impl Remainder {
    fn find(job: &JobOptions, deployment: &Deployment, deployed: &PlanDocument) -> Result<Self> {
        let mut arguments = [vec!["--affected"], deployment.extra_vars()].concat();
        // With other facts, the same change could have another name.
        let snapshot = job.arguments.iter().skip_while(|word| *word != "--snapshot").take(2);
        arguments.extend(snapshot.map(String::as_str));
        let mut diffs = vec![run_diff(job, &arguments, false)?.1];
        let inventories = deployment.inventories();
        let is_covered = diffs.iter().flatten().any(|it| undeployed::covers(it, deployed));
        if !inventories.is_empty() && !is_covered {
            diffs.push(run_diff(job, &[arguments, inventories].concat(), false)?.1);
        }
        let mut remainder =
            Remainder { is_unknown: diffs.iter().any(Option::is_none), ..Remainder::default() };
        for diff in diffs.into_iter().flatten() {
            let entries = undeployed::find(&diff, deployed);
            if !entries.is_empty() {
                remainder.undeployed.extend(entries);
                remainder.diff = Some(diff);
            }
        }
        Ok(remainder)
    }
}

/// Runs `engine diff`, and returns its exit code and its report. Its output is in the log if `is_logged`.
fn run_diff(
    job: &JobOptions,
    arguments: &[&str],
    is_logged: bool,
) -> Result<(u8, Option<PlanDocument>)> {
    let file = tempfile::NamedTempFile::new()
        .map_err(|error| system_error("cannot create a temporary file", &error))?;
    let log = || if is_logged { Stdio::inherit() } else { Stdio::null() };
    let code = run_engine(|engine| {
        engine.arg("diff").arg(format!("--report=json={}", file.path().display()));
        engine.args(job.base.iter().map(|base| format!("--base={base}")));
        engine.args(arguments).stdout(log()).stderr(log())
    })?;
    Ok((code, serde_json::from_reader(std::io::BufReader::new(file)).ok()))
}

fn is_unrelated(diff: &PlanDocument) -> bool {
    diff.review.as_ref().is_some_and(Review::is_unrelated)
}

/// The error stays in the log, where the forge masks the job's secrets.
fn report_failure(job: &JobOptions, command: &str, code: u8) -> CommandResult {
    job.write_comment(&format!(
        "{MARKER}\n### No report for this commit\n\n`engine {command}` failed with exit code {code}. \
         The job's log shows the error.\n"
    ))?;
    Ok(code)
}

fn render(document: &PlanDocument, format: Format, max_bytes: usize) -> Result<String> {
    let text =
        OutputOptions { format, max_bytes }.render(document, Style::stdout(false), || None)?;
    Ok(text.strip_prefix(MARKER).map_or(text.clone(), |rest| rest.trim_start().to_owned()))
}

/// Writes the reports and the outputs.
fn report(job: &JobOptions, mut document: PlanDocument, remainder: Remainder) -> Result<()> {
    let Totals { create, update, delete, run, unknown, failed, unreachable } = document.totals;
    let names = ["create", "update", "delete", "run", "unknown", "failed", "unreachable"];
    for (name, count) in
        names.iter().zip([create, update, delete, run, unknown, failed, unreachable])
    {
        job.output(name, count)?;
    }
    let mut files = document.review.iter().flat_map(|review| &review.files);
    let has_effects = files.any(|file| file.status != FileStatus::NoEffects);
    job.output("changes", document.totals.has_work() || has_effects)?;

    if !remainder.undeployed.is_empty() {
        let review = document.review.get_or_insert_default();
        review.undeployed = remainder.undeployed;
        // The files of another inventory or playbook were evaluated with the remainder.
        let reviews = remainder.diff.iter().flat_map(|diff| &diff.review);
        let unknown: Vec<&String> =
            reviews.flat_map(Review::unevaluated_files).map(|file| &file.path).collect();
        review.files.retain(|file| !file.is_incomplete() || unknown.contains(&&file.path));
    }
    let mut fold = String::new();
    if let Some(diff) = &remainder.diff {
        let text = render(diff, Format::Markdown, job.max_bytes / FOLD_SHARE)?;
        fold = format!(
            "\n<details><summary>What the request itself changes</summary>\n\n{text}\n</details>\n"
        );
    }
    let mut heading = format!("{MARKER}\n");
    for (applies, line) in [(job.live, LIVE_PLAN), (remainder.is_unknown, UNKNOWN_REMAINDER)] {
        if applies {
            heading += &format!("{line}\n\n");
        }
    }
    let room = job.max_bytes.saturating_sub(heading.len() + fold.len());
    job.write_file("plan.html", &render(&document, Format::Html, room)?)?;
    job.write_comment(&(heading + &render(&document, Format::Markdown, room)? + &fold))
}
