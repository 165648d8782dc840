//! `engine schema`: JSON Schemas for editors.

use crate::cli::exit::CommandResult;
use language::diagnostic::EXIT_DONE;
use playbook::schema;
use terminal::output::print;

/// Print a JSON Schema for YAML completion and validation in editors.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Schema {
    /// Kind of file that the schema describes
    #[arg(value_enum, default_value = "playbook")]
    of: SchemaKind,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum SchemaKind {
    /// Playbooks
    Playbook,
    /// Task and handler files
    Tasks,
    /// YAML inventories
    Inventory,
}

impl Schema {
    pub(in crate::cli) fn run(&self) -> CommandResult {
        let schema = match self.of {
            SchemaKind::Playbook => schema::playbook(),
            SchemaKind::Tasks => schema::tasks(),
            SchemaKind::Inventory => schema::inventory(),
        };
        print(&format!("{schema:#}\n"));
        Ok(EXIT_DONE)
    }
}
