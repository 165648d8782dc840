//! Evaluates playbooks offline in a tolerant process, in which an error ends only its own play.

use crate::apply::play;
use crate::apply::run::{PlayOccurrence, Run};
use language::diagnostic::Diagnostic;
use language::locks::lock;
use language::offline;
use std::path::{Path, PathBuf};
use std::sync::Arc;

impl Run {
    /// Returns true for the offline runs of `engine diff` and `engine explain`.
    pub(crate) fn is_tolerant(&self) -> bool {
        self.mode.is_offline() && offline::is_tolerant()
    }

    /// Records errors that keep a part of `file` from being evaluated, or returns them if the run is
    /// strict.
    pub(super) fn tolerate(
        &self,
        errors: Vec<Diagnostic>,
        file: &Path,
    ) -> Result<(), Vec<Diagnostic>> {
        if !self.is_tolerant() {
            return Err(errors);
        }
        for error in errors {
            let cause = offline::tolerate(error, file)?;
            if let Some(inspector) = self.mode.inspector() {
                inspector.notes.add_cause(&cause);
            }
        }
        Ok(())
    }

    /// Evaluates each play. Unlike a strict run, this does not compile all plays first, so the roles
    /// of a play that the limit excludes are not read.
    pub(super) async fn evaluate_playbooks(
        self: &Arc<Run>,
        paths: &[PathBuf],
    ) -> Result<(), Vec<Diagnostic>> {
        let mut plays = Vec::new();
        for path in paths {
            plays.extend(self.load_plays(path, &[], 0)?);
        }
        let mut current_dir = None;
        for (index, occurrence) in plays.into_iter().enumerate() {
            let occurrence = PlayOccurrence { number: index + 1, ..occurrence };
            let dir = occurrence.play.path.parent().map_or_else(PathBuf::new, Path::to_path_buf);
            if current_dir.replace(dir.clone()).as_ref() != Some(&dir) {
                self.fleet.enter_playbook_dir(
                    offline::variables_directory(&dir),
                    self.templates.vault(),
                )?;
                if let Err(error) = self.check_rule_variables() {
                    self.tolerate(vec![*error], &occurrence.play.path)?;
                }
                self.fleet
                    .playbook_vars_warnings()
                    .into_iter()
                    .for_each(|warning| self.warn(warning));
            }
            if let Err(errors) = play::run(self, &occurrence, &dir).await {
                self.tolerate(errors, &occurrence.play.path)?;
            }
            self.report_file_warnings();
            // An include that recurses without end has to stop the run.
            let errors = std::mem::take(&mut *lock(&self.termination.errors));
            if !errors.is_empty() {
                return Err(errors);
            }
        }
        self.compiler.check_tags()?.into_iter().for_each(|warning| self.warn(warning));
        Ok(())
    }
}
