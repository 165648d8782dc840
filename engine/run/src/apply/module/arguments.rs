//! Renders the arguments of a task: `module_defaults`, then `args`, then the task's own.

pub(crate) mod before_2_19;
pub(crate) mod content;
pub(crate) mod defaults;
mod directory;
pub(crate) mod invocation;
pub(crate) mod packages;
pub(crate) mod source_file;
pub(crate) mod template;

use crate::apply::context::TaskContext;
use crate::vars::HostScope;
use defaults::module_defaults;
use language::diagnostic::{Diagnostic, Result};
use language::source::SourceLocation;
use language::template::OMIT;
use language::yaml::Node;
use playbook::{library, short_name};
use protocol::arguments::ArgumentError;
use protocol::value::{Map, Value};

/// Returns the module name, which may be a template: `action: "{{ … }}"`.
pub(crate) fn render_module_name(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<String> {
    let raw_name = &ctx.task.action.module;
    if !raw_name.contains("{{") {
        return Ok(raw_name.clone());
    }
    let node = Node::new(
        ctx.task.action.place.clone(),
        language::yaml::Data::Str(raw_name.as_str().into()),
    );
    let value = ctx.run.templates.render_value(&node, &scope.template_scope())?;
    Ok(value.to_string())
}

/// The rendered arguments of the task.
pub(crate) fn render_arguments(ctx: &TaskContext<'_>, scope: &HostScope) -> Result<Map> {
    render_with(ctx, scope, |_, error| Err(error))
}

/// The arguments of a task that may not run. Whatever cannot be rendered now is unknown, because it
/// may be defined if the task does run.
pub(crate) fn render_known_arguments(ctx: &TaskContext<'_>, scope: &HostScope) -> Map {
    render_with(ctx, scope, |name, _| Ok(Value::unknown(name)))
        .unwrap_or_else(|_| Map::from_iter([("_raw_params".into(), Value::unknown("args"))]))
}

/// Renders the arguments. `on_error` gets the name of one that cannot be rendered.
fn render_with(
    ctx: &TaskContext<'_>,
    scope: &HostScope,
    on_error: fn(&str, Box<Diagnostic>) -> Result<Value>,
) -> Result<Map> {
    let (run, action, template_scope) = (ctx.run, &ctx.task.action, scope.template_scope());
    let module_name = render_module_name(ctx, scope)?;
    let module = short_name(&module_name);
    let mut args = module_defaults(ctx, scope, &module_name)?;
    for template in &action.templates {
        let value = run.templates.render_value(template, &template_scope)?;
        match (value.as_map(), value.first_unknown()) {
            (Some(map), _) => args.extend(map.clone()),
            (None, Some(cause)) => {
                args.insert("_raw_params".into(), Value::unknown(cause));
            }
            (None, None) if value.as_str() == Some(language::template::OMIT) => {}
            (None, None)
                if library::supports_raw_params(&module_name, &ctx.inherited.collections()) =>
            {
                args.insert("_raw_params".into(), value);
            }
            (None, None) => return Err(not_a_dictionary(&value, template.place(), &action.module)),
        }
    }
    let render = |name: &str, node: &Node| {
        let with_context = |error| {
            Box::new(with_argument_context(
                before_2_19::add_migration_hints(ctx, scope, node, error),
                &action.module,
                name,
            ))
        };
        let rendered = run.templates.render_value(node, &template_scope);
        rendered.or_else(|error| on_error(name, with_context(*error)))
    };
    for (name, node) in &action.args {
        let value = render(name, node)?;
        let name = match name.contains("{{") {
            true => run.templates.render_value(
                &Node::new(node.place().clone(), language::yaml::Data::Str(name.as_str().into())),
                &template_scope,
            )?,
            false => Value::str(name),
        };
        args.insert(name, value);
    }
    if let Some(free_form) = &action.free_form {
        args.insert("_raw_params".into(), render("_raw_params", free_form)?);
    }
    before_2_19::convert_arguments(ctx, scope, module, &mut args);
    let mut args = defaults::complete_arguments(ctx, scope, module, without_omitted(args))?;
    // In a plan, the validation program may not be installed yet. The content can be planned
    // without it.
    if !run.mode.is_apply()
        && args.get("validate").is_some_and(|line| line.first_unknown().is_some())
    {
        args.shift_remove("validate");
    }
    Ok(args)
}

/// Builds the error for an arguments template that does not yield a dictionary.
pub(crate) fn not_a_dictionary(
    value: &Value,
    location: &SourceLocation,
    module: &str,
) -> Box<Diagnostic> {
    let summary = format!(
        "the arguments must be a dictionary, not {}",
        language::diagnostic::with_article(value.type_name())
    );
    let message = format!("Task args must resolve to a 'dict' not '{}'.", value.python_type());
    Box::new(with_task_args_context(
        Diagnostic::input(summary).at(location).with_ansible_message(message),
        module,
    ))
}

/// Adds Ansible's wording to an error in a task's arguments.
fn with_task_args_context(error: Diagnostic, module: &str) -> Diagnostic {
    let module =
        if module.contains('.') { module.to_owned() } else { format!("ansible.builtin.{module}") };
    error.with_ansible_context(&format!("Finalization of task args for '{module}' failed"))
}

/// Adds Ansible's wording to an error in one argument.
fn with_argument_context(error: Diagnostic, module: &str, argument: &str) -> Diagnostic {
    with_task_args_context(
        error.with_ansible_context(&format!("Error while resolving value for '{argument}'")),
        module,
    )
}

/// Converts an argument error to a diagnostic that points at that argument in the playbook, or else
/// at the action. Ansible's wording of the error (`ansible_message`) is carried over.
pub(crate) fn argument_diagnostic(ctx: &TaskContext<'_>, error: ArgumentError) -> Box<Diagnostic> {
    let node = error
        .argument
        .as_ref()
        .and_then(|name| ctx.task.action.args.iter().find(|(k, _)| k == name));
    let location = node.map_or(&ctx.task.action.place, |(_, node)| node.place());
    let mut diagnostic = Diagnostic::input(error.message).at(location);
    diagnostic.hints.extend(error.hint);
    diagnostic.ansible_message = error.ansible_message;
    Box::new(diagnostic)
}

/// Removes arguments whose value is `omit`.
pub(crate) fn without_omitted(mut map: Map) -> Map {
    map.retain(|_, value| value.as_str() != Some(OMIT));
    map
}

fn string_argument(args: &Map, name: &str) -> String {
    args.get(name).map(|v| v.reveal().to_string()).unwrap_or_default()
}
