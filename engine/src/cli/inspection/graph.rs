//! `engine graph`: draws a playbook's task graph.

use crate::cli::exit::CommandResult;
use crate::cli::setup::options::{ConnectionOptions, InventoryOptions, PlaybookOptions};
use crate::cli::setup::session::Session;
use language::diagnostic::{Diagnostic, EXIT_DONE};
use plan::event::Observers;
use run::graph::draw;
use std::path::PathBuf;
use std::sync::Arc;
use terminal::output::print;

/// Draw a playbook's task graph.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Graph {
    /// Output format [default: inferred from the output file's extension, otherwise dot]
    #[arg(long, value_enum)]
    format: Option<Format>,
    /// Write to this file instead of stdout
    #[arg(short = 'o', long = "out", value_name = "FILE")]
    output: Option<PathBuf>,
    #[command(flatten, next_help_heading = "Inventory and vault options")]
    hosts: InventoryOptions,
    #[command(flatten, next_help_heading = "Playbook options")]
    playbook: PlaybookOptions,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Format {
    Dot,
    Mermaid,
    Svg,
}

/// The maximum number of nodes in a graph embedded in an HTML page.
const MAX_EMBEDDED_NODES: usize = 600;

/// Returns the graph of a session's playbooks as SVG, if it is small enough to be readable.
pub(in crate::cli) fn svg_if_small(session: &Session) -> Option<String> {
    let run = session.new_run(false, Arc::new(Observers(Vec::new()))).ok()?;
    let plays = run.build_graphs(&session.playbooks).ok()?;
    let nodes: usize = plays.iter().map(|(_, dag)| dag.node_count()).sum();
    (nodes <= MAX_EMBEDDED_NODES).then(|| draw::svg(&plays))
}

impl Graph {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let session =
            Session::open(&self.hosts, &self.playbook, &ConnectionOptions::default(), false)?;
        let run = session.new_run(false, Arc::new(Observers(Vec::new())))?;
        let plays = run.build_graphs(&session.playbooks)?;
        let text = match self.format() {
            Format::Dot => draw::dot(&plays),
            Format::Mermaid => draw::mermaid(&plays),
            Format::Svg => draw::svg(&plays),
        };
        match &self.output {
            None => print(&text),
            Some(path) => {
                language::files::write::write_public(path, text.as_bytes()).map_err(|e| {
                    vec![
                        Diagnostic::input(format!("cannot write `{}`", path.display()))
                            .note(e.to_string()),
                    ]
                })?
            }
        }
        Ok(EXIT_DONE)
    }

    /// Returns the format from `--format`, then from the output file's extension, defaulting to
    /// DOT.
    fn format(&self) -> Format {
        let extension = self.output.as_ref().and_then(|p| p.extension()).and_then(|e| e.to_str());
        self.format.unwrap_or(match extension {
            Some("svg") => Format::Svg,
            Some("mmd" | "md" | "mermaid") => Format::Mermaid,
            _ => Format::Dot,
        })
    }
}
