//! `engine project adopt` and `settle`: list resources, and record the user's decision about them.

use super::options::RecordOptions;
use crate::cli::confirm::ask_confirmation;
use crate::cli::exit::CommandResult;
use crate::cli::rules::{EXIT_REJECTED, InventoryRules, unconfirmed_change_violation};
use crate::cli::setup::options::PlaybookOptions;
use crate::cli::setup::runtime::runtime;
use crate::cli::setup::session::Session;
use host::ledger::{Verdict, matches_label};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INTERRUPTED};
use protocol::change::ResourcePattern;
use report::live::ProgressDisplay;
use report::plan::text::format_hosts;
use run::apply::Adoptable;
use std::path::PathBuf;
use std::sync::Arc;
use terminal::escape::escape_single_line;
use terminal::output::{eprint, print};
use terminal::plural::pluralize;
use terminal::prompt::Terminal;

/// Let `--prune` and `engine destroy` remove resources that existed before the first apply
///
/// Lists the matching resources that the project's tasks manage but did not create, and asks for
/// confirmation. From then on, they count as created by the project.
#[derive(Debug, clap::Args)]
pub(super) struct Adopt {
    #[command(flatten)]
    selection: ResourceSelection,
}

/// Decide about the resources that `engine drift` lists as work left
///
/// A prune keeps what it cannot remove, what the project did not create, and what a skipped task may
/// still declare. This command lists the matching resources, and asks for confirmation.
/// It changes only the records.
#[derive(Debug, clap::Args)]
pub(super) struct Settle {
    /// Keep the resources, and stop reporting them
    #[arg(long, conflicts_with = "drop", required_unless_present = "drop")]
    keep: bool,
    /// Let the next `--prune` delete the resources
    #[arg(long)]
    drop: bool,
    #[command(flatten)]
    selection: ResourceSelection,
}

#[derive(Debug, clap::Args)]
struct ResourceSelection {
    /// The project's playbooks, as passed to `engine apply` [default: site.yaml]
    #[arg(value_name = "PLAYBOOK")]
    playbooks: Vec<PathBuf>,
    /// Resources to select, such as `SSH key *`; `*` and `?` are wildcards (repeatable)
    #[arg(long, value_name = "KIND NAME", required = true)]
    resource: Vec<ResourcePattern>,
    /// Project name, as shown by `engine history`; no playbook is then needed
    #[arg(long, value_name = "NAME", env = "ENGINE_PROJECT")]
    project: Option<String>,
    /// Only list the resources
    #[arg(short = 'C', long)]
    check: bool,
    /// Skip the confirmation prompt (required if there is no terminal)
    #[arg(short = 'y', long)]
    yes: bool,
    #[command(flatten)]
    records: RecordOptions,
}

type ResourcesByHost = IndexMap<String, Adoptable>;

/// What a command records, and its messages.
struct Decision {
    settlement: Option<Verdict>,
    command: &'static str,
    if_empty: &'static str,
    consequence: &'static str,
    question: &'static str,
    done: &'static str,
}

impl Adopt {
    pub(super) fn run(&self) -> CommandResult {
        self.selection.decide(&Decision {
            settlement: None,
            command: "adopt",
            if_empty: "A resource can be adopted once its task has been applied.",
            consequence: "Once adopted, these are deleted by `engine destroy`, and by `--prune` \
                          if their task is removed.",
            question: "Adopt these resources?",
            done: "Adopted",
        })
    }
}

impl Settle {
    pub(super) fn run(&self) -> CommandResult {
        let (verdict, consequence) = if self.drop && !self.keep {
            (Verdict::Dropped, "The next `--prune` deletes these.")
        } else {
            (Verdict::Skipped, "These stay, and are no longer reported.")
        };
        self.selection.decide(&Decision {
            settlement: Some(verdict),
            command: "settle",
            if_empty: "`engine drift` lists what waits for a decision.",
            consequence,
            question: "Record this decision?",
            done: "Settled",
        })
    }
}

impl ResourceSelection {
    fn decide(&self, decision: &Decision) -> CommandResult {
        let Decision { settlement, command, if_empty, consequence, question, done } = *decision;
        let RecordOptions { extra_vars, hosts, connection } = &self.records;
        let options = PlaybookOptions {
            playbooks: self.playbooks.clone(),
            extra_vars: extra_vars.clone(),
            project: self.project.clone(),
            ..PlaybookOptions::default()
        };
        let (session, missing_playbook) =
            Session::for_playbook_or_project(hosts, &options, connection)?;
        missing_playbook.map_or(Ok(()), Err)?;
        let candidates =
            self.query(&session, &session.require_selected_hosts("all")?, settlement, None)?;
        if candidates.is_empty() {
            print(&format!("Nothing to {command}. {if_empty}\n"));
            return Ok(EXIT_DONE);
        }
        print(&format_candidates(&candidates));
        for pattern in &self.resource {
            let mut labels = candidates.values().flat_map(Adoptable::values);
            if !labels.any(|label| matches_label(pattern, label)) {
                let pattern = format!("{} {}", pattern.kind, pattern.name);
                let pattern = escape_single_line(&pattern);
                print(&format!("Nothing to {command} matches `{pattern}`. {if_empty}\n"));
            }
        }
        print(&format!("{consequence}\n"));
        if self.check {
            return Ok(EXIT_DONE);
        }
        let hosts: Vec<String> = candidates.keys().cloned().collect();
        if self.yes {
            if InventoryRules::for_session(&session)
                .report_first_violation(&hosts, unconfirmed_change_violation)?
            {
                return Ok(EXIT_REJECTED);
            }
        } else if Terminal::open().is_none() {
            let error = Diagnostic::input(format!("`engine project {command}` needs confirmation"))
                .note("there is no terminal to prompt on; nothing was changed");
            return Err(vec![error.hint(format!("to {command} what is listed, add `--yes`"))]);
        } else if !ask_confirmation(question) {
            eprint("Nothing was changed.\n");
            return Ok(EXIT_INTERRUPTED);
        }
        let adopted = self.query(&session, &hosts, settlement, Some(&candidates))?;
        print(&format!(
            "{done} {}.\n",
            pluralize(adopted.values().map(Adoptable::len).sum(), "resource")
        ));
        Ok(EXIT_DONE)
    }

    /// Lists the candidates on these hosts, or updates the `reviewed` ones.
    fn query(
        &self,
        session: &Session,
        hosts: &[String],
        settlement: Option<Verdict>,
        reviewed: Option<&ResourcesByHost>,
    ) -> Result<ResourcesByHost, Vec<Diagnostic>> {
        let run =
            session.new_run(false, Arc::new(ProgressDisplay::new(session.verbosity, true)))?;
        run.note_playbooks(&session.playbooks);
        let results = runtime()?.block_on(async {
            let results = run.adopt(hosts, &self.resource, settlement, reviewed).await;
            run.remotes.close().await;
            results
        });
        let (mut found, mut errors) = (ResourcesByHost::new(), Vec::new());
        for (host, result) in hosts.iter().zip(results) {
            match result {
                Ok(resources) => {
                    found.extend((!resources.is_empty()).then(|| (host.clone(), resources)))
                }
                Err(error) => errors.push(*error),
            }
        }
        if errors.is_empty() { Ok(found) } else { Err(errors) }
    }
}

/// Lists the resources, grouping the hosts that have the same ones.
fn format_candidates(candidates: &ResourcesByHost) -> String {
    let mut groups: IndexMap<String, Vec<&str>> = IndexMap::new();
    for (host, resources) in candidates {
        let mut lines: Vec<String> =
            resources.values().map(|label| format!("  {}\n", escape_single_line(label))).collect();
        lines.sort();
        groups.entry(lines.concat()).or_default().push(host);
    }
    let sections: Vec<String> =
        groups.iter().map(|(lines, hosts)| format!("{}\n{lines}\n", format_hosts(hosts))).collect();
    sections.concat()
}
