//! The unknown conditions under which a task runs.

use crate::apply::context::TaskContext;
use crate::apply::loop_items::LoopItems;
use crate::apply::module::arguments::render_arguments;
use crate::apply::run::batch::includes::IncludeRequest;
use crate::declarations::{Declaration, describe_unknown_inputs};
use crate::graph::SectionKind;
use crate::vars::HostScope;
use language::confinement::{Identity, IdentityBuilder};
use language::offline::{Cause, CauseKind};
use language::template::Condition;
use protocol::value::Value;
use std::path::Path;

/// A set of unknown conditions, sorted by digest. It makes no difference whether they are written on
/// the task, on a block or on an include.
pub(super) struct UnknownConditions(Vec<Identity>);

impl UnknownConditions {
    /// Collects the conditions of a task for one loop item. `is_when_true` says that `when` is known
    /// to be true.
    pub(super) fn of(
        ctx: &TaskContext<'_>,
        scope: &HostScope,
        is_when_true: bool,
    ) -> UnknownConditions {
        let mut conditions: Vec<Identity> =
            ctx.uncertain_include.iter().flat_map(|include| include.conditions.clone()).collect();
        if ctx.inherited.sections.iter().any(|section| section.part == SectionKind::Rescue) {
            conditions.push(Identity::of_input("a failure in its block", b"rescue"));
        }
        if let Some(pattern) = ctx.run.fleet.assumed_pattern(ctx.host) {
            let identity = Identity::of_input(
                &format!("whether the host is in `{pattern}`"),
                pattern.as_bytes(),
            );
            Cause::new(CauseKind::Groups, "a task or a dynamic inventory")
                .record_for(identity.digest());
            conditions.push(identity);
        }
        for node in ctx.inherited.when.iter().filter(|_| !is_when_true) {
            match ctx.run.templates.evaluate_condition(node, &scope.template_scope()) {
                Ok(Condition::True | Condition::False) => {}
                Ok(Condition::Unknown(label)) => conditions.push(Identity::of_label(&label)),
                // An apply may never evaluate a condition that follows an unknown one.
                Err(_) if !conditions.is_empty() => {
                    conditions.push(Identity::of_input(
                        "an error",
                        node.raw_value().to_string().as_bytes(),
                    ));
                }
                Err(_) => {}
            }
        }
        // The scope of an unknown item lacks this variable.
        if !scope.locals.contains_key("ansible_loop_var") {
            conditions.extend(unknown_items_identity(ctx));
        }
        conditions.sort_by(|a, b| a.digest().cmp(b.digest()));
        conditions.dedup_by(|a, b| a.digest() == b.digest());
        UnknownConditions(conditions)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add_to(&self, builder: &mut IdentityBuilder) {
        self.0.iter().for_each(|condition| builder.add_identity(condition));
    }

    /// If the only unknown condition is that one of some tasks reports a change, returns their locations.
    pub(super) fn triggers(&self, ctx: &TaskContext<'_>) -> Vec<String> {
        let Some(collector) = ctx.run.mode.collector().filter(|_| self.0.len() == 1) else {
            return Vec::new();
        };
        let task_of = |term: &str| {
            let name = [".changed", " is changed", "['changed']"]
                .iter()
                .find_map(|test| term.trim().strip_suffix(test))?;
            collector.registering_task(ctx.host, name)
        };
        let tasks = ctx.inherited.when.iter().find_map(|node| {
            let tasks: Vec<String> =
                node.as_str()?.split(" or ").map(task_of).collect::<Option<_>>()?;
            let result = ctx.run.templates.evaluate_condition(node, &ctx.scope.template_scope());
            matches!(result, Ok(Condition::Unknown(_))).then_some(tasks)
        });
        tasks.unwrap_or_default()
    }

    /// Marks a declaration as depending on these unknown conditions.
    pub(super) fn apply_to(&self, declaration: &mut Declaration) {
        if self.is_empty() {
            return;
        }
        let causes = || self.0.iter().flat_map(Identity::causes);
        declaration.conditions.extend(self.0.iter().map(|condition| condition.digest().to_owned()));
        declaration
            .unknown_inputs
            .extend(causes().map(|(digest, text)| (digest.clone(), text.clone())));
        declaration.unknown_reason.get_or_insert_with(|| {
            format!("may run, depending on {}", describe_unknown_inputs(causes()))
        });
    }
}

/// Returns the identity (a comparable digest) of the loop's items if they are unknown, or `None` if
/// they are known or there is no loop.
fn unknown_items_identity(ctx: &TaskContext<'_>) -> Option<Identity> {
    let task_loop = ctx.task.looped.as_ref()?;
    match ctx.loop_items(task_loop) {
        Ok(LoopItems::Known(_)) => None,
        Ok(LoopItems::Unknown(label)) => Some(Identity::of_label(&label)),
        Err(_) => {
            Some(Identity::of_input("its loop", task_loop.items.raw_value().to_string().as_bytes()))
        }
    }
}

/// In an offline run, returns the conditions under which an include task makes this request.
pub(crate) fn possible_include_conditions(
    ctx: &TaskContext<'_>,
    request: &IncludeRequest,
) -> Vec<Identity> {
    if !ctx.run.mode.is_offline() {
        return Vec::new();
    }
    let scope = ctx.scope.with_locals(request.context.locals.clone());
    let UnknownConditions(mut conditions) = UnknownConditions::of(ctx, &scope, false);
    conditions.extend(unknown_items_identity(ctx));
    let args = render_arguments(ctx, &scope).ok().map(Value::from);
    if let Some(label) = args.as_ref().and_then(Value::first_unknown) {
        // The request is for one of several files that the name may resolve to.
        let mut builder = IdentityBuilder::default();
        builder.add_identity(&Identity::of_label(label));
        builder
            .add_text(&Path::new(&request.key).file_name().unwrap_or_default().to_string_lossy());
        conditions.push(builder.finish());
    }
    conditions
}
