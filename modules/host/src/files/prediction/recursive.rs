//! Plans the permissions of a directory's contents as one change. What is reviewed is that everything
//! below the directory gets them, whichever files exist during the apply.

use crate::Host;
use crate::files::display_path;
use crate::overlay::footprint::Read;
use protocol::change::{Action, Change};
use protocol::kind::DIRECTORY_CONTENTS_FIELD;
use protocol::kind::Kind;
use protocol::model::permit::is_set_recursively;
use protocol::outcome::ModuleError;
use protocol::value::Value;
use std::path::Path;

const MAX_EXAMPLES: usize = 3;

impl Host {
    /// Replaces the planned changes of permissions below a directory with one change, which has their
    /// number and examples. Returns false if there are none. `description` is their end state.
    pub fn summarise_recursive_change(&mut self, directory: &Path, description: &str) -> bool {
        if !self.run.summarises_trees {
            return false;
        }
        let (mut count, mut examples) = (0, Vec::new());
        self.changes.pending.retain(|change| {
            let sets_permissions = change.action == Action::Update
                && change.fields.iter().all(|field| is_set_recursively(&field.name));
            let relative = Path::new(&change.name).strip_prefix(directory).ok();
            let Some(relative) = relative.filter(|it| sets_permissions && *it != Path::new(""))
            else {
                return true;
            };
            count += 1;
            if examples.len() < MAX_EXAMPLES {
                examples.push(display_path(relative));
            }
            false
        });
        let entries = match count {
            0 => return false,
            1 => format!("1 entry ({})", examples[0]),
            2..=MAX_EXAMPLES => format!("{count} entries ({})", examples.join(", ")),
            _ => format!("{count} entries ({}, …)", examples.join(", ")),
        };
        self.changes.pending.push(contents_change(directory, entries.into(), description));
        true
    }

    /// In a plan, records that the change in `description` is applied to the unknown contents of a
    /// directory, if an earlier task may populate it and the module is running on assumptions
    /// ([`Host::with_assumption`]).
    ///
    /// # Errors
    /// Fails on an I/O error.
    pub fn plan_recursive_change(
        &mut self,
        path: &Path,
        description: &str,
    ) -> Result<(), ModuleError> {
        let resolved = self.files().resolve_symlinks(path)?;
        let creator = self.overlay.may_affect(Read::NewPath(&resolved.join("*")));
        // A directory that this task seems to create may come with a package, and be full.
        let package =
            || self.overlay.may_affect(Read::Entries(&resolved)).filter(|it| it.is_package);
        let creator = creator.or_else(package).map(|cause| cause.description);
        if let Some(creator) = creator.filter(|_| self.allows_assumptions()) {
            let before = Value::unknown(format!("the files that {creator} creates"));
            self.record_change(contents_change(path, before, description));
        }
        Ok(())
    }
}

fn contents_change(directory: &Path, before: Value, description: &str) -> Change {
    let change = Change::new(Action::Update, Kind::Directory, display_path(directory));
    change.field(DIRECTORY_CONTENTS_FIELD, before, description)
}
