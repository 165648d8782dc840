//! The environment variables of a task.

use super::check_mode::may_change_host;
use super::request::only_reads_own_host;
use crate::apply::context::{TaskContext, calls};
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::yaml::Node;
use playbook::controller_actions::Trait;
use playbook::{controller_actions, short_name};
use protocol::value::Value;

/// Returns true if a plan of the task is right whatever its environment: the module starts no program,
/// or the plan does not run it.
fn ignores_environment(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<bool> {
    let module = short_name(&ctx.task.action.module);
    let traits = controller_actions::traits(module);
    let is_independent = traits.only_touches_files
        || traits.only_runs_program
        || module == "template"
        || only_reads_own_host(module);
    Ok(is_independent && !may_change_host(ctx, scope)?)
}

/// Renders the known entries of an `environment` dictionary. Returns `None` if `node` is not a literal
/// dictionary or a value fails to render.
fn render_known_entries(ctx: &TaskContext<'_>, scope: &HostScope, node: &Node) -> Option<Value> {
    let render = |(name, value): &(Node, Node)| {
        let value = ctx.run.templates.render_value(value, &scope.template_scope()).ok()?;
        Some((name.raw_value().to_string(), value))
    };
    let mut entries = node.as_map()?.iter().map(render).collect::<Option<Vec<_>>>()?;
    entries.retain(|(_, value)| value.first_unknown().is_none());
    Some(Value::map(entries))
}

/// Returns what the task's environment waits for, if the module cannot be planned without it.
pub(crate) fn unknown_cause(ctx: &TaskContext<'_>, scope: &HostScope) -> Option<String> {
    if !calls::has_unknown_environment() {
        return None;
    }
    let error = render_environment(ctx, scope).err()?;
    (error.kind == Kind::Unknown).then_some(error.summary)
}

/// Environment variables with their values.
pub(crate) type EnvironmentVariables = Vec<(String, String)>;

/// Merges the `environment` of the play, the enclosing blocks and the task. Each is a dictionary or
/// a list of dictionaries, and the innermost value wins. Also returns the secret values.
pub(crate) fn render_environment(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
) -> Result<(EnvironmentVariables, Vec<Value>)> {
    let (mut variables, mut secrets) = (indexmap::IndexMap::new(), Vec::new());
    // The environment may refer to facts, so undefined entries are skipped while gathering facts.
    let gathers_facts =
        controller_actions::has_trait(short_name(&ctx.task.action.module), Trait::GathersFacts);
    for (index, node) in ctx.inherited.others.get("environment").into_iter().flatten().enumerate() {
        if gathers_facts && let Some(pairs) = node.as_map() {
            for (key, value) in pairs {
                match ctx.run.templates.render_value(value, &scope.template_scope()) {
                    Err(error) if error.kind == Kind::Undefined => {}
                    Ok(value) if value.first_unknown().is_some() => {}
                    value => {
                        let value = value?;
                        variables.insert(key.raw_value().to_string(), value.reveal().to_string());
                        secrets.extend(Some(value).filter(Value::has_secret));
                    }
                }
            }
            continue;
        }
        let render = || ctx.render_keyword(node, "environment", scope);
        let value = match calls::environment_layer(index).map_or_else(render, Ok) {
            Err(error) if error.kind == Kind::Unknown && ignores_environment(ctx, scope)? => {
                render_known_entries(ctx, scope, node).ok_or(error)?
            }
            value => value?,
        };
        let value = super::arguments::before_2_19::convert_string_to_collection(
            ctx,
            "environment",
            &value,
            node.place(),
        )
        .unwrap_or(value);
        if value.has_secret() {
            secrets.push(value.clone());
        }
        let dictionaries: Vec<Value> =
            value.as_list().map_or_else(|| vec![value.clone()], <[Value]>::to_vec);
        for dictionary in dictionaries {
            match dictionary.as_map() {
                Some(map) => variables
                    .extend(map.iter().map(|(k, v)| (k.to_string(), v.reveal().to_string()))),
                None if matches!(dictionary, Value::Null)
                    || dictionary
                        .as_str()
                        .is_some_and(|s| s.is_empty() || s == language::template::OMIT) => {}
                None => {
                    let summary = format!(
                        "`environment` must be a dictionary, not {}",
                        language::diagnostic::with_article(dictionary.type_name())
                    );
                    return Err(Box::new(Diagnostic::input(summary).at(node.place())));
                }
            }
        }
    }
    Ok((variables.into_iter().collect(), secrets))
}
