//! The environment variables of a task.

use super::check_mode::may_change_host;
use crate::apply::context::{TaskContext, calls};
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Kind, Result};
use language::yaml::Node;
use playbook::controller_actions::Trait;
use playbook::{controller_actions, short_name};
use protocol::value::{UNKNOWN_PLACEHOLDER, Value};

/// In a plan, renders an `environment` dictionary with a placeholder for each value that is known
/// only after apply. Returns `None` if `node` is not a literal dictionary or a value fails to
/// render.
fn render_with_placeholders(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    node: &Node,
) -> Option<Value> {
    let pair = |(name, value): &(Node, Node)| {
        let value = ctx.run.templates.render_value(value, &scope.template_scope()).ok()?;
        Some((
            name.raw_value().to_string(),
            if value.first_unknown().is_some() { UNKNOWN_PLACEHOLDER.into() } else { value },
        ))
    };
    Some(Value::map(node.as_map()?.iter().map(pair).collect::<Option<Vec<_>>>()?))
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
            Err(error) if error.kind == Kind::Unknown && !may_change_host(ctx, scope)? => {
                render_with_placeholders(ctx, scope, node).ok_or(error)?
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
