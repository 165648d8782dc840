//! Reads the controller's files of a task that a plan shows only by its arguments. They become inputs of
//! the plan, like those of a task that it simulates.

use super::arguments::content;
use super::external;
use super::subject::unrendered_argument;
use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use crate::vars::prediction::without_executing;
use language::diagnostic::Result;
use language::files::planned::{self, PathLookup};
use language::files::{file_read_error, inputs};
use language::template::Scope;
use playbook::library;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};

/// Reads the sources, as far as their names are known.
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
        super::synchronized_files::read_source(ctx, scope, args.clone())?;
    } else if content::may_send_content(module) {
        read_possible_sources(ctx, scope, module, args)?;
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

/// Reads each file that a partly unknown `src` may name, unless an earlier task may create the real one.
fn read_possible_sources(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    module: &str,
    args: &Map,
) -> Result<()> {
    let is_remote = args.get("remote_src").is_some_and(|flag| bool::from_value(flag) != Ok(false));
    let is_unknown = args.get("src").is_some_and(|source| source.first_unknown().is_some());
    let node = unrendered_argument(ctx, "src").filter(|_| is_unknown && !is_remote);
    let pattern =
        node.and_then(|node| ctx.run.templates.render_with_gaps(node, &scope.template_scope()));
    let Some(pattern) = pattern.filter(|text| text.literals().any(|part| !part.is_empty())) else {
        return Ok(());
    };
    let prefix = pattern.literal_prefix();
    let parent = &prefix[..prefix.rfind('/').map_or(0, |at| at + 1)];
    for root in scope.search_path(if module == "template" { "templates" } else { "files" }) {
        if matches!(
            planned::first_existing([root.join(pattern.to_string())], true),
            PathLookup::Open(_)
        ) {
            return Ok(());
        }
        // Most directories of a search path do not exist.
        for entry in std::fs::read_dir(root.join(parent).join(".")).into_iter().flatten().flatten()
        {
            let name = format!("{parent}{}", entry.file_name().to_string_lossy());
            if pattern.matches(&name) && root.join(&name).is_file() {
                ctx.run.remotes.contents().store_file(&root.join(&name))?;
            }
        }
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
