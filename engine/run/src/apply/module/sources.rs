//! Reads the controller's files of a task that a plan shows only by its arguments. They become inputs of
//! the plan, like those of a task that it simulates.

use super::arguments::content;
use super::external;
use super::subject::unrendered_argument;
use crate::apply::action::synchronize;
use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::diagnostic::Result;
use language::files::{file_read_error, inputs};
use playbook::library;
use protocol::value::{Map, Value};

/// Reads the sources whose names are known.
pub(super) fn record(ctx: &TaskContext<'_>, scope: &HostScope, module: &str, args: &Map) {
    if !ctx.run.mode.will_be_applied() {
        return;
    }
    // The task may not run, and reports the error if it does. If a missing file appears, the apply of a
    // saved plan finds an additional input.
    if let Err(error) = without_executing(|| read(ctx, scope, module, args)) {
        tracing::debug!(task = %ctx.task.place, kind = ?error.kind, "the task's source cannot be read");
    }
}

fn read(ctx: &TaskContext<'_>, scope: &HostScope, module: &str, args: &Map) -> Result<()> {
    let name = &ctx.task.action.module;
    if module == "synchronize" {
        synchronize::read_source(ctx, scope, args.clone())?;
    } else if content::may_send_content(module) {
        let script = script_name(ctx, scope, module, args);
        let args =
            script.map_or_else(|| args.clone(), |name| Map::from_iter([("cmd".into(), name)]));
        content::prepare(ctx, scope, module, args)?;
    } else if playbook::controller_actions::is_built_in(module) {
        // It reads no file.
    } else if let Some(plugin) =
        library::find_action_plugin_among(name, &ctx.inherited.collections())
    {
        inputs::read(&plugin.path).map_err(|error| file_read_error(&plugin.path, &error))?;
    } else if let Some(path) = external::find(ctx, scope, name) {
        external::build_call(ctx, scope, module, &path, Map::default())?;
    }
    Ok(())
}

/// Returns the first word of a `script` line of which only a later part is unknown.
fn script_name(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
) -> Option<Value> {
    let is_unknown =
        |name: &&str| args.get(*name).is_some_and(|line| line.first_unknown().is_some());
    let argument =
        ["_raw_params", "cmd"].into_iter().find(is_unknown).filter(|_| module == "script")?;
    let node = unrendered_argument(ctx, argument)?;
    let line = ctx.run.templates.render_with_gaps(node, &scope.template_scope())?;
    let (whole_words, _) = line.literal_prefix().rsplit_once(char::is_whitespace)?;
    // The last of these words may open a quotation.
    let mut ends =
        whole_words.match_indices(char::is_whitespace).map(|(at, _)| at).chain([whole_words.len()]);
    let is_complete = |end: &usize| {
        transport::split_args(&whole_words[..*end]).is_ok_and(|words| !words.is_empty())
    };
    ends.find(is_complete).map(|end| Value::str(&whole_words[..end]))
}
