//! `engine project adopt`: makes a project the owner of resources that it did not create.

use super::options::RecordOptions;
use crate::cli::confirm::ask_confirmation;
use crate::cli::exit::CommandResult;
use crate::cli::rules::{EXIT_REJECTED, InventoryRules, unconfirmed_change_violation};
use crate::cli::setup::options::PlaybookOptions;
use crate::cli::setup::session::{Session, runtime};
use indexmap::IndexMap;
use language::diagnostic::{Diagnostic, EXIT_DONE, EXIT_INTERRUPTED};
use protocol::change::ResourcePattern;
use report::live::ProgressDisplay;
use report::plan::text::format_hosts;
use run::unstable::Adoptable;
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
    /// The project's playbooks, as passed to `engine apply` [default: site.yaml]
    #[arg(value_name = "PLAYBOOK")]
    playbooks: Vec<PathBuf>,
    /// Resources to adopt, such as `SSH key *`; `*` and `?` are wildcards (repeatable)
    #[arg(long, value_name = "KIND NAME", required = true)]
    resource: Vec<ResourcePattern>,
    /// Project name, as shown by `engine history`; no playbook is then needed
    #[arg(long, value_name = "NAME", env = "ENGINE_PROJECT")]
    project: Option<String>,
    /// List the resources without adopting them
    #[arg(short = 'C', long)]
    check: bool,
    /// Skip the confirmation prompt (required if there is no terminal)
    #[arg(short = 'y', long)]
    yes: bool,
    #[command(flatten)]
    records: RecordOptions,
}

type ResourcesByHost = IndexMap<String, Adoptable>;

impl Adopt {
    pub(super) fn run(&self) -> CommandResult {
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
        let candidates = self.query(&session, &session.require_selected_hosts("all")?, None)?;
        if candidates.is_empty() {
            print("Nothing to adopt. A resource can be adopted once its task has been applied.\n");
            return Ok(EXIT_DONE);
        }
        print(&format_candidates(&candidates));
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
            let error = Diagnostic::input("`engine project adopt` needs confirmation")
                .note("there is no terminal to prompt on; nothing was changed");
            return Err(vec![error.hint("to adopt what is listed, add `--yes`")]);
        } else if !ask_confirmation("Adopt these resources?") {
            eprint("Nothing was changed.\n");
            return Ok(EXIT_INTERRUPTED);
        }
        let adopted = self.query(&session, &hosts, Some(&candidates))?;
        print(&format!(
            "Adopted {}.\n",
            pluralize(adopted.values().map(Adoptable::len).sum(), "resource")
        ));
        Ok(EXIT_DONE)
    }

    /// Lists the candidates on these hosts, or adopts the `reviewed` ones.
    fn query(
        &self,
        session: &Session,
        hosts: &[String],
        reviewed: Option<&ResourcesByHost>,
    ) -> Result<ResourcesByHost, Vec<Diagnostic>> {
        let run =
            session.new_run(false, Arc::new(ProgressDisplay::new(session.verbosity, true)))?;
        run.note_playbooks(&session.playbooks);
        let results = runtime()?.block_on(async {
            let results = run.adopt(hosts, &self.resource, reviewed).await;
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
        + "Once adopted, these are deleted by `engine destroy`, and by `--prune` if their task is removed.\n"
}
