//! `engine diff`: compares what two revisions of a project declare, without contacting any host.
//!
//! The revisions are untrusted, so this process never parses them. It copies each to a temporary
//! directory, has it evaluated by a sandboxed child process, and compares the results.

mod access;
mod accounting;
mod attribution;
mod base;
mod checkout;
mod comparison;
mod decrypted;
mod evaluation;
mod fallback;
mod git;
mod membership;
mod mistakes;
mod outcome;
mod request;
mod role_placeholders;
pub(super) mod sandbox;
mod scope;
mod survey;
mod systems;
mod tree;
mod workspace;

use super::exit::CommandResult;
use super::plan::{Format, OutputOptions};
use super::rules::{EXIT_REJECTED, RuleOptions};
use super::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
pub(super) use checkout::Checkout;
use clap::ValueEnum;
use comparison::Purpose;
pub(super) use comparison::Revisions;
pub(super) use evaluation::evaluate;
use host::ledger::Commit;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_FAILED, EXIT_INPUT, EXIT_PENDING, Kind};
use language::vault::{PasswordSource, VaultPassword};
use outcome::Outcome;
use plan::document::{PlanDocument, PlanOptions};
use protocol::home::expand_home;
use report::plan::text::Style;
pub(super) use request::EvaluationRequest;
use run::declarations::Snapshot;
use std::collections::HashSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use survey::Discovery;
pub(super) use systems::System;
use terminal::escape;
use terminal::output::eprint;
use terminal::paint::Paint;

/// The value of the `format` field in JSON output. A diff is not a plan that can be applied.
const FORMAT: &str = "engine-diff";

/// Examples that `--help` prints after the options.
const EXAMPLES: &str = "\
Examples:
  engine diff                                      Show what this branch changes
  engine diff -i hosts.yaml --base v2 web.yaml     Compare one playbook with a revision
  engine plan -i hosts.yaml --record facts.json    Record facts, in a job that may reach the hosts
  engine diff --snapshot facts.json --report markdown=diff.md --report html=diff.html";

/// Show what a branch changes, without contacting any host.
///
/// Without arguments, finds the base revision, the inventories and the affected playbooks. What
/// cannot be evaluated without facts, hosts or tags is evaluated under a stated assumption.
///
/// Safe to run on an untrusted branch: nothing that the project names is executed or fetched, and it
/// cannot read environment variables or files outside the repository. What depends on those, on
/// secrets or on hosts is shown as unknown if it may have changed. As with `git diff`, only files that
/// git tracks are compared.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Diff {
    /// Git revision to compare the work tree with [default: where the branch left the default branch]
    #[arg(long, value_name = "REVISION")]
    base: Option<String>,
    /// Find the inventories and the affected playbooks, even if there is a `site.yaml` (the default without `--base`)
    #[arg(long, conflicts_with = "playbooks")]
    affected: bool,
    /// Also write the report to a file, such as `markdown=diff.md` (repeatable)
    #[arg(long, value_name = "FORMAT=FILE", value_parser = parse_report)]
    report: Vec<(Format, PathBuf)>,
    /// Take facts and the results of read-only tasks from a file that `engine plan --record` or `engine snapshot` wrote
    #[arg(long, value_name = "FILE")]
    snapshot: Option<PathBuf>,
    /// Continue if this system has no sandbox, as on macOS. This is dangerous on a branch that you do not trust
    #[arg(long)]
    trusted: bool,
    /// Exit with code 2 if the revisions differ, and 0 if they do not
    #[arg(long)]
    detailed_exitcode: bool,
    /// Also show context lines in diffs, and all lines of long new files
    #[arg(short = 'D', long)]
    diff: bool,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Playbook options")]
    playbook: PlaybookOptions,
    #[command(flatten, next_help_heading = "Output options")]
    show: OutputOptions,
    #[command(flatten, next_help_heading = "Rule options")]
    rules: RuleOptions,
}

fn parse_report(text: &str) -> Result<(Format, PathBuf), &'static str> {
    let (format, path) = text
        .split_once('=')
        .filter(|(_, path)| !path.is_empty())
        .ok_or("expected `FORMAT=FILE`")?;
    let format = Format::from_str(format, false)
        .map_err(|_| "the format must be text, json, markdown, junit or html")?;
    Ok((format, path.into()))
}

/// Writes a report. Refuses to follow a link in the repository, which could lead anywhere.
fn write_report(path: &Path, repository: &Path, text: &str) -> std::io::Result<()> {
    let absolute = std::path::absolute(path)?;
    let is_branch_link = |path: &Path| {
        path.is_symlink()
            && path
                .parent()
                .and_then(|parent| parent.canonicalize().ok())
                .is_some_and(|parent| parent.starts_with(repository))
    };
    if absolute.ancestors().any(is_branch_link) {
        return Err(std::io::Error::other("its path has a link that the branch may have changed"));
    }
    std::fs::write(path, text)
}

impl Diff {
    pub(super) fn run(&self) -> CommandResult {
        let revisions = Revisions::find_or_discover(self.base.as_deref())?;
        let snapshot = self.snapshot.as_deref().map(Snapshot::read).transpose()?;
        if let Some(snapshot) = &snapshot {
            eprint(&format!(
                "The snapshot has {}.\n",
                escape::escape_single_line(&snapshot.summary())
            ));
        }
        let secrets = self.read_passwords(revisions.root())?;
        let mut request = EvaluationRequest::new(
            &self.hosts,
            &self.playbook,
            &ConnectionOptions::default(),
            &secrets,
        );
        request.is_trusted = self.trusted;
        request.discovery = if self.affected || self.base.is_none() {
            Discovery::Always
        } else {
            Discovery::WithoutDefaults
        };
        let Outcome {
            comparison,
            base,
            project,
            review,
            has_differences,
            is_unusable,
            assumed,
            ..
        } = revisions.compare(request, snapshot.as_ref(), Purpose::Report)?;
        let has_new_mistakes = !review.new_problems.is_empty();
        let command = PlanOptions {
            inventory: project.sources,
            playbooks: project.playbooks,
            limit: self.hosts.limit.clone(),
            tags: self.playbook.tags.clone(),
            skip_tags: self.playbook.skip_tags.clone(),
            ..PlanOptions::default()
        };
        let mut document = PlanDocument::new(comparison.plan);
        (document.format, document.command) = (FORMAT.into(), command);
        // `git status` may run filters, so the work tree is known to be dirty only if it differs from
        // its own commit.
        let commit = revisions.head().map(|id| {
            let is_dirty = !review.files.is_empty() && id == base.commit;
            Commit::new(id, is_dirty.then_some(true))
        });
        document.commits.commit = commit;
        document.is_diff = true;
        document.base = Some(base);
        document.placeholder_hosts = project.placeholders;
        document.role_platforms = project.role_platforms;
        document.review = Some(review);
        document.snapshot = snapshot.map(|snapshot| {
            plan::document::Snapshot::new(snapshot.recorded_at().to_owned(), snapshot.age_seconds())
        });
        let evaluated: HashSet<&str> =
            document.plan.hosts().into_iter().chain(document.plan.delegates()).collect();
        for (group, mut hosts) in project.groups {
            hosts.retain(|host| evaluated.contains(host.as_str()));
            if !hosts.is_empty() {
                document.groups.insert(group, hosts);
            }
        }
        let protection_of = |host: &str| {
            let found = project.protections.get(host).cloned().transpose();
            found.map(Option::unwrap_or_default).map_err(|why| vec![Diagnostic::input(why)])
        };
        self.rules.check_with(protection_of, &mut document)?;
        // Rules judge only what needs no assumption.
        assumed.into_iter().for_each(|found| found.add_to(&mut document));
        document.totals = document.plan.totals();
        hide_extra_vars(&self.playbook.extra_vars, &mut document.plan);
        // The other formats include the warnings.
        if self.show.is_text() {
            for warning in &document.plan.warnings {
                eprint(&Diagnostic::input(warning.clone()).render_warning(Paint::stderr().colour));
            }
        }
        self.show.print(&document, self.diff, || None)?;
        let mut style = Style::stdout(self.diff);
        style.paint.colour = false;
        for (format, path) in &self.report {
            let text = self.show.with_format(*format).render(&document, style, || None)?;
            write_report(path, revisions.root(), &text).map_err(|error| {
                let summary = format!("cannot write the report `{}`", path.display());
                vec![Diagnostic::new(Kind::System, summary).note(error.to_string())]
            })?;
        }
        Ok(if is_unusable {
            EXIT_INPUT
        } else if document.is_rejected() {
            EXIT_REJECTED
        } else if document.totals.failed > 0 || has_new_mistakes {
            EXIT_FAILED
        } else if self.detailed_exitcode && has_differences {
            EXIT_PENDING
        } else {
            EXIT_DONE
        })
    }

    /// Reads the vault passwords specified on the command line. Password sources in `ansible.cfg`
    /// or the environment are ignored, so that an untrusted branch never gets a password by
    /// default.
    fn read_passwords(&self, repository: &Path) -> Result<Vec<VaultPassword>, Vec<Diagnostic>> {
        let vault = &self.hosts.vault;
        let mut password_sources: Vec<PasswordSource> =
            vault.ids.iter().map(|id| PasswordSource::parse(id)).collect();
        password_sources.extend(vault.password_files.iter().map(PasswordSource::with_default_id));
        if let Some(script) = password_sources
            .iter()
            .find(|candidate| may_run_code_from(repository, &candidate.source))
        {
            let error = Diagnostic::input(format!(
                "`engine diff` does not run `{}`, because the branch may have changed it",
                script.source
            ));
            return Err(vec![
                error.hint("pass a password file or script from outside the repository"),
            ]);
        }
        password_sources.extend(vault.ask.then(|| PasswordSource::with_default_id("prompt")));
        let (secrets, missing) = language::vault::read_passwords(
            &password_sources,
            &super::setup::passwords::prompt_password,
        )?;
        if missing.is_empty() { Ok(secrets) } else { Err(missing) }
    }
}

/// Returns true if a password source is an executable file that the repository contains or links to.
fn may_run_code_from(repository: &Path, source: &str) -> bool {
    let path = expand_home(source);
    let is_executable = path.metadata().is_ok_and(|found| found.permissions().mode() & 0o111 != 0);
    let is_inside =
        |path: &Path| path.canonicalize().is_ok_and(|canonical| canonical.starts_with(repository));
    let directory = Path::new(".").join(path.parent().unwrap_or(Path::new("")));
    // `../password.sh` leaves the repository, but a link in the repository is under its control.
    let crosses_symlink = path.ancestors().any(|part| {
        part.is_symlink() && is_inside(&Path::new(".").join(part.parent().unwrap_or(Path::new(""))))
    });
    is_executable && (is_inside(&path) || is_inside(&directory) || crosses_symlink)
}

/// Hides the values of `-e` that may be secret. Nothing else from outside the repository enters a diff.
fn hide_extra_vars(options: &[String], plan: &mut plan::Plan) {
    for option in options {
        // Parsing records the values. The evaluation has reported any error.
        let _ = run::vars::parse_extra_vars(option, &language::vault::Vault::default());
    }
    if !options.is_empty() {
        plan::hidden_values::HiddenValues::collect(plan).hide_in_plan(plan);
    }
}
