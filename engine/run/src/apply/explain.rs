//! Evaluates playbooks for `engine explain`. The run must be offline and have the inspector.

use crate::apply::action::argument_spec;
use crate::apply::offline;
use crate::apply::play;
use crate::apply::run::Run;
use crate::explain::{Explanation, Inspector, MISSING_FACT};
use crate::graph::Step;
use crate::vars::UncertainNames;
use futures::future::BoxFuture;
use language::diagnostic::Diagnostic;
use std::path::{Path, PathBuf};
use std::sync::Arc;

impl Run {
    /// Evaluates all tasks, and returns the inspector's answer.
    ///
    /// # Errors
    /// The same as [`Run::run_playbooks`].
    pub fn explain_tasks<'a>(
        self: &'a Arc<Run>,
        inspector: &'a Inspector,
        paths: &'a [PathBuf],
    ) -> BoxFuture<'a, Result<Explanation, Vec<Diagnostic>>> {
        Box::pin(async move {
            self.run_playbooks(paths).await?;
            Ok(inspector.finish(&self.templates, &self.fleet))
        })
    }

    /// Evaluates only the start of each play, and returns the inspector's answer.
    ///
    /// # Errors
    /// The same as [`Run::run_playbooks`].
    pub fn explain_plays(
        self: &Arc<Run>,
        inspector: &Inspector,
        paths: &[PathBuf],
    ) -> Result<Explanation, Vec<Diagnostic>> {
        for path in paths {
            for occurrence in self.load_plays(path, &[], 0)? {
                let dir =
                    occurrence.play.path.parent().map_or_else(PathBuf::new, Path::to_path_buf);
                self.fleet.enter_playbook_dir(&dir, self.templates.vault())?;
                inspector.enter_playbook_dir(&dir);
                self.fleet.reset_guesses();
                let (play, steps) = match play::prepare_without_running(self, &occurrence, &dir) {
                    Ok(prepared) => prepared,
                    Err(errors) => {
                        self.tolerate(errors, &occurrence.play.path)?;
                        continue;
                    }
                };
                for step in &steps {
                    offline::record_secret_arguments(inspector, step);
                    inspector.add_secret_names(self.secrets_of_included_role(step, &dir));
                }
                let gathers_facts = steps.iter().any(|step| step.module() == "setup");
                for host in play.batch.iter().filter(|host| inspector.includes_host(host)) {
                    if gathers_facts && !self.fleet.host_variables(host).has_gathered_facts() {
                        self.fleet.add_uncertain_variables(
                            host,
                            UncertainNames::Facts,
                            MISSING_FACT.into(),
                        );
                    }
                    offline::end_play(self, inspector, &play, host);
                }
            }
        }
        Ok(inspector.finish(&self.templates, &self.fleet))
    }

    /// Returns the `no_log` arguments of the role that a step includes, if its name is a literal.
    fn secrets_of_included_role(&self, step: &Step, dir: &Path) -> Vec<String> {
        let specs = || {
            let task = step.task().filter(|_| step.module() == "include_role")?;
            let (_, name) =
                task.action.args.iter().find(|(key, _)| key == "name" || key == "role")?;
            let sibling_roles_dir =
                step.context.role.as_ref().and_then(|role| role.role.path.parent());
            let collections = step.context.collections();
            let role = self
                .compiler
                .loader
                .load_role_among(name.as_str()?, dir, sibling_roles_dir, &collections)
                .ok()?;
            role.argument_specs.clone()
        };
        let specs = specs();
        let entries = specs.iter().flat_map(|specs| specs.as_map().unwrap_or_default());
        let options = entries.filter_map(|(_, spec)| spec.get("options"));
        options.flat_map(|options| argument_spec::secret_names(&options.raw_value())).collect()
    }
}
