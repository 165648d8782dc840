//! The tasks that gather facts at the start of a play.

use super::{PlayExpander, implicit_task};
use crate::graph::{Context, StepKind};
use crate::vars::Gathering;
use language::diagnostic::Result;
use language::template::Binding;
use language::yaml::{Data, Node};
use std::sync::Arc;

impl PlayExpander<'_> {
    /// Adds the fact-gathering tasks, if the play enables them.
    pub(super) fn add_fact_gathering(&mut self, context: &Context) -> Result<()> {
        let play = &self.play.play;
        let should_gather = match &play.gather_facts {
            Some(node) => {
                self.compiler.templates.render_value(node, &self.scope(context))?.truthy()
            }
            None => self.fleet.options.gathering != Gathering::Explicit,
        };
        if !should_gather {
            return Ok(());
        }
        let location = play.gather_facts.as_ref().map_or(&play.place, Node::place).clone();
        let args = [
            ("gather_subset", &play.gather_subset),
            ("gather_timeout", &play.gather_timeout),
            ("fact_path", &play.fact_path),
        ];
        let args = args
            .into_iter()
            .filter_map(|(name, node)| Some((name.to_string(), node.clone()?)))
            .collect();
        let name = Node::new(location.clone(), Data::Str("Gathering Facts".into()));
        let modules = self.facts_modules(context)?;
        let is_setup = |module: &&String| matches!(playbook::short_name(module), "smart" | "setup");
        let mut tasks = Vec::new();
        if modules.is_empty() || modules.iter().any(|module| is_setup(&module)) {
            tasks.push(implicit_task(
                "ansible.builtin.setup",
                location.clone(),
                &play.path,
                name.clone(),
                args,
            ));
        }
        let other_modules = modules.iter().filter(|module| !is_setup(module));
        tasks.extend(other_modules.map(|module| {
            implicit_task(module, location.clone(), &play.path, name.clone(), Vec::new())
        }));
        let mut step_context = context.clone();
        if !step_context.tags.iter().any(|t| t == "always") {
            step_context.tags.push("always".into());
        }
        if self.compiler.selection.selects(&step_context.tags) {
            // An import's condition applies to tasks, not to fact gathering.
            tasks.into_iter().for_each(|task| {
                self.push_step(StepKind::Task(Arc::new(task)), step_context.clone(), context)
            });
        }
        Ok(())
    }

    /// Returns the modules that gather facts: the variable `ansible_facts_modules`, or else the
    /// setting `facts_modules`.
    fn facts_modules(&self, context: &Context) -> Result<Vec<String>> {
        let scope = self.scope(context);
        let value = match scope.lookup("ansible_facts_modules") {
            Some(Binding::Source(node)) => self.compiler.templates.render_value(&node, &scope)?,
            Some(Binding::Value(value)) => value,
            _ => return Ok(self.compiler.facts_modules.clone()),
        };
        let listed_modules =
            value.as_list().map(|names| names.iter().map(ToString::to_string).collect());
        Ok(listed_modules.unwrap_or_else(|| {
            value.to_string().split(',').map(|name| name.trim().to_owned()).collect()
        }))
    }
}
