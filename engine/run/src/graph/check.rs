//! Static checks of a task that need no host: template syntax, argument names and literal values.

use contract::module::Module;
use language::diagnostic::Diagnostic;
use language::source::SourceLocation;
use language::template::Templates;
use language::yaml::{Data, Node};
use playbook::controller_actions::{Action, META_ACTIONS, RAW_PARAMS};
use playbook::library::originals::{BuiltinCall, Choice};
use playbook::{
    Loop, Task, Vars, controller_actions, is_builtin_module, is_task_keyword, short_name,
};
use protocol::arguments::{Argument, ArgumentError, check_choices, reject_unknown};
use protocol::value::{Map, Value};

/// Arguments that a task may set although their names start with `_`.
const ALLOWED_UNDERSCORE_ARGUMENTS: [&str; 2] = [RAW_PARAMS, "_diff_peek"];

/// Returns the errors in a task that can be found without a host. `has_defaults` is true if
/// `module_defaults` may supply missing arguments.
pub fn static_errors(task: &Task, templates: &Templates, has_defaults: bool) -> Vec<Diagnostic> {
    let mut errors: Vec<Diagnostic> = syntax_error(task, templates).into_iter().collect();
    errors.extend(invalid_boolean_keyword(task));
    errors.extend(argument_error(task, has_defaults).map(|error| located_error(task, error)));
    errors
}

/// Returns true if a task's arguments definitely contain words that are not `name=value`.
pub(crate) fn has_stray_text(task: &Task) -> bool {
    task.action.stray && !task.action.free_form.as_ref().is_some_and(has_template)
}

/// Builds the error for argument words that are not `name=value`.
pub(crate) fn stray_text_error(task: &Task) -> Diagnostic {
    let action = &task.action;
    let location = action.free_form.as_ref().map_or(&action.place, Node::place);
    let error = Diagnostic::input(format!("`{}` takes no free text", action.module))
        .at(location)
        .label("not `name=value`");
    let error = error.hint("write the arguments as a dictionary, or quote the value");
    let module = if action.module.contains('.') {
        action.module.clone()
    } else {
        format!("ansible.builtin.{}", action.module)
    };
    error.with_ansible_message(format!("Action '{module}' does not support raw params."))
}

/// Returns an error for the task's first boolean keyword whose string value is not a valid boolean.
pub(crate) fn invalid_boolean_keyword(task: &Task) -> Option<Diagnostic> {
    task.keywords.others.iter().find_map(|(name, node)| {
        let text = node.as_str().filter(|text| playbook::is_invalid_boolean(name, text))?;
        let error =
            Diagnostic::input(format!("`{name}` must be a boolean, not `{text}`")).at(node.place());
        Some(
            error.with_ansible_message(format!(
                "The value '{text}' could not be converted to 'bool'."
            )),
        )
    })
}

/// Returns the first syntax error in the templates and conditions of a task.
fn syntax_error(task: &Task, templates: &Templates) -> Option<Diagnostic> {
    let is_assert = short_name(&task.action.module) == "assert";
    let task_loop = task.looped.as_ref().map(|Loop { items, .. }| items);
    let values = task
        .action
        .args
        .iter()
        .filter(|(name, _)| !(is_assert && name == "that"))
        .map(|(_, node)| node);
    let values =
        values.chain(&task.action.free_form).chain(&task.action.templates).chain(task_loop);
    let values = values.chain(task.keywords.vars.iter().map(|(_, node)| node));
    let asserted = task
        .action
        .args
        .iter()
        .filter(|(name, _)| is_assert && name == "that")
        .map(|(_, node)| node);
    let conditions = task
        .keywords
        .when
        .iter()
        .chain(&task.until)
        .chain(&task.changed_when)
        .chain(&task.failed_when)
        .chain(asserted);
    let conditions = conditions
        .flat_map(|node| node.as_list().map_or_else(|| vec![node.clone()], <[Node]>::to_vec));
    let error = values.map(|node| templates.check_syntax(node)).find_map(Result::err);
    let error = error.or_else(|| {
        conditions.map(|node| templates.check_condition_syntax(&node)).find_map(Result::err)
    })?;
    Some(error.at(&task.place))
}

/// Returns the first template syntax error in the values of `vars`; `None` if all parse.
pub fn variable_syntax_error(vars: &Vars, templates: &Templates) -> Option<Diagnostic> {
    vars.iter()
        .map(|(_, node)| templates.check_syntax(node))
        .find_map(Result::err)
        .map(|error| *error)
}

/// Returns the first error in a task's arguments. Also returns `None` if they cannot be checked
/// before rendering. With `has_defaults`, required arguments may be missing, because
/// `module_defaults` may supply them.
fn argument_error(task: &Task, has_defaults: bool) -> Option<ArgumentError> {
    let name = short_name(&task.action.module);
    if !task.action.templates.is_empty() || task.action.stray {
        return None;
    }
    if name == "set_fact" && task.action.args.is_empty() {
        let hint = Some("write them as a dictionary, or as `name=value`".to_string());
        return Some(ArgumentError {
            argument: None,
            message: "`set_fact` sets no variable".into(),
            hint,
            ansible_message: None,
        });
    }
    if let Some(action) = controller_actions::find(name) {
        return action_argument_error(task, action, has_defaults);
    }
    let module = modules::registry::find(name)?;
    let mut args: Map = module_arguments(task)
        .filter(|(k, v)| has_argument(module, k) || !may_be_omitted(v))
        .map(|(k, v)| (Value::str(k), v.raw_value()))
        .collect();
    if let Some(free_form) = &task.action.free_form {
        args.insert("_raw_params".into(), free_form.raw_value());
    }
    module_argument_error(module, &args, task, has_defaults).filter(|_| {
        let mut known = literal_arguments(task);
        known.retain(|name, _| args.contains_key(name));
        !is_left_to_original(task, &known)
    })
}

/// Returns the arguments that a task passes to its module. `gather_facts` runs `setup`, and has one
/// argument of its own.
fn module_arguments(task: &Task) -> impl Iterator<Item = &(String, Node)> {
    let is_gather_facts = short_name(&task.action.module) == "gather_facts";
    task.action.args.iter().filter(move |(name, _)| !(is_gather_facts && name == "parallel"))
}

/// Returns a task's arguments, with templates as unknown values.
fn literal_arguments(task: &Task) -> Map {
    fn literal(node: &Node) -> Value {
        match node.data() {
            Data::List(items) => Value::list(items.iter().map(literal)),
            Data::Map(pairs) => {
                pairs.iter().map(|(k, v)| (k.raw_value(), literal(v))).collect::<Map>().into()
            }
            _ if has_template(node) => Value::unknown("a template"),
            _ => node.raw_value(),
        }
    }
    module_arguments(task).map(|(name, node)| (Value::str(name), literal(node))).collect()
}

/// Returns true if the original of the task's module has to judge these arguments.
fn is_left_to_original(task: &Task, args: &Map) -> bool {
    BuiltinCall::new(&task.action.module, args, &task.path)
        .is_some_and(|call| !matches!(call.choose(), Choice::BuiltIn(_)))
}

/// Returns warnings if the built-in module ignores an argument, or an original that the project
/// asks for cannot run.
pub fn implementation_warnings(task: &Task) -> Vec<Diagnostic> {
    let mut args = literal_arguments(task);
    args.retain(|_, value| !matches!(value, Value::Unknown(_)));
    let Some(call) = BuiltinCall::new(&task.action.module, &args, &task.path) else {
        return Vec::new();
    };
    let locate = |warning: Diagnostic| warning.at(&task.action.place);
    match call.choose() {
        Choice::Original(_) => Vec::new(),
        Choice::Unavailable(error) => vec![locate(*error)],
        Choice::BuiltIn(warning) => {
            let ignored = call.ignored_argument_warnings().into_iter().map(locate);
            ignored.chain(warning.map(Diagnostic::input)).collect()
        }
    }
}

/// Returns the error for an unknown argument that is accepted only while its template yields
/// `omit`.
pub fn omittable_unknown_argument_error(task: &Task) -> Option<Diagnostic> {
    let module = modules::registry::find(short_name(&task.action.module))?;
    let args = module_arguments(task).filter(|(_, value)| may_be_omitted(value));
    let omittable_args: Map =
        args.map(|(name, value)| (Value::str(name), value.raw_value())).collect();
    let error = reject_unknown(module.name, &omittable_args, (module.arguments)()).err()?;
    if is_left_to_original(task, &literal_arguments(task)) {
        return None;
    }
    Some(located_error(task, error).note("the task fails unless this argument evaluates to `omit`"))
}

/// Returns true if a value is a template that mentions `omit`.
fn may_be_omitted(value: &Node) -> bool {
    value.as_str().is_some_and(|text| text.contains("{{") && text.contains("omit"))
}

/// Returns true if a module has an argument with this name or alias.
fn has_argument(module: &Module, name: &str) -> bool {
    (module.arguments)()
        .iter()
        .any(|argument| argument.name == name || argument.aliases.contains(&name))
}

/// Returns the first error in a controller action's arguments: an unknown argument, an unknown
/// `meta` action or, unless `has_defaults` is true, a missing argument.
fn action_argument_error(
    task: &Task,
    action: &Action,
    has_defaults: bool,
) -> Option<ArgumentError> {
    let is_set = |name: &str| {
        if name == RAW_PARAMS {
            task.action.free_form.is_some()
        } else {
            task.action.args.iter().any(|(k, _)| k == name)
        }
    };
    let (name, supported) = (action.name, action.arguments);
    let unknown = task
        .action
        .args
        .iter()
        .find(|(k, _)| !supported.is_empty() && !supported.contains(&k.as_str()));
    if let Some((invalid, _)) = unknown {
        let suggestion = protocol::arguments::closest_match(invalid, supported.iter().copied())
            .map(|suggestion| format!("did you mean `{suggestion}`?"));
        let hint = suggestion.or_else(|| Some(format!("it takes: {}", supported.join(", "))));
        return Some(ArgumentError {
            argument: Some(invalid.clone()),
            message: format!("`{name}` has no argument `{invalid}`"),
            hint,
            ansible_message: None,
        });
    }
    let meta_action = task
        .action
        .free_form
        .as_ref()
        .filter(|node| name == "meta" && !has_template(node))
        .map(|node| node.raw_value().to_string());
    if let Some(invalid) =
        meta_action.as_deref().map(str::trim).filter(|text| !META_ACTIONS.contains(text))
    {
        let suggestion = protocol::arguments::closest_match(invalid, META_ACTIONS)
            .map(|suggestion| format!("did you mean `{suggestion}`?"));
        return Some(ArgumentError {
            argument: None,
            message: format!("unknown `meta` action `{invalid}`"),
            hint: suggestion.or_else(|| Some(format!("it takes: {}", META_ACTIONS.join(", ")))),
            ansible_message: Some(format!("invalid meta action requested: {invalid}")),
        });
    }
    let missing = action
        .required
        .iter()
        .find(|names| !names.iter().any(|name| is_set(name)))
        .filter(|_| !has_defaults)?;
    let message = match missing.first() {
        Some(argument) if *argument != RAW_PARAMS => {
            format!("`{name}` needs the argument `{argument}`")
        }
        _ => format!("`{name}` is empty"),
    };
    let ansible_message =
        (name == "include_tasks").then(|| format!("No file specified for {}", task.action.module));
    Some(ArgumentError { argument: None, message, hint: None, ansible_message })
}

/// Returns the first error in a module's `args`. With `has_defaults`, only unknown names are
/// reported. Templated values are not checked.
fn module_argument_error(
    module: &Module,
    args: &Map,
    task: &Task,
    has_defaults: bool,
) -> Option<ArgumentError> {
    let declared = (module.arguments)();
    let internal_name = args
        .keys()
        .filter_map(Value::as_str)
        .find(|k| k.starts_with('_') && !ALLOWED_UNDERSCORE_ARGUMENTS.contains(k));
    if let Some(name) = internal_name {
        let message = format!("`{}` has no argument `{name}`", module.name);
        return Some(ArgumentError {
            argument: Some(name.to_string()),
            message,
            hint: None,
            ansible_message: None,
        });
    }
    if let Err(error) = reject_unknown(module.name, args, declared) {
        return Some(error);
    }
    if has_defaults {
        return None;
    }
    let is_given = |argument: &Argument| {
        std::iter::once(argument.name)
            .chain(argument.aliases.iter().copied())
            .any(|n| args.contains_key(n))
    };
    let missing = declared.iter().find(|argument| argument.required && !is_given(argument));
    let has_templates = task.action.args.iter().any(|(_, node)| has_template(node))
        || task.action.free_form.as_ref().is_some_and(has_template);
    let is_completed_later = modules::registry::traits(module.name).completed_on_controller;
    match missing {
        Some(argument) if has_templates || is_completed_later => {
            let message = format!("`{}` needs the argument `{}`", module.name, argument.name);
            Some(ArgumentError { argument: None, message, hint: None, ansible_message: None })
        }
        _ if has_templates || is_completed_later => {
            let literal_args = task.action.args.iter().filter(|(_, node)| !has_template(node));
            check_choices(
                module.name,
                &literal_args.map(|(name, node)| (Value::str(name), node.raw_value())).collect(),
                declared,
            )
            .err()
        }
        _ => (module.check)(args).err(),
    }
}

/// Returns true if any of these `module_defaults` may apply to a task's module.
pub fn may_have_defaults<'a>(
    task: &Task,
    mut module_defaults: impl Iterator<Item = &'a Node>,
) -> bool {
    let short = short_name(&task.action.module);
    let applies_to_module = |name: &str| {
        name.starts_with("group/") || short_name(name) == short || !is_builtin_module(name)
    };
    module_defaults.any(|node| {
        let dictionaries = node.as_list().unwrap_or(std::slice::from_ref(node));
        dictionaries.iter().any(|dictionary| {
            dictionary.as_map().is_none_or(|map| {
                map.iter().any(|(name, _)| name.as_str().is_none_or(applies_to_module))
            })
        })
    })
}

/// Returns true if the task's module or controller action has an argument with this name.
fn accepts_argument(task: &Task, argument: &str) -> bool {
    let name = short_name(&task.action.module);
    match controller_actions::find(name) {
        Some(action) => action.arguments.is_empty() || action.arguments.contains(&argument),
        None => modules::registry::find(name).is_some_and(|module| has_argument(module, argument)),
    }
}

/// Turns an argument error into a diagnostic that points at the argument concerned, or else at the
/// task.
fn located_error(task: &Task, error: ArgumentError) -> Diagnostic {
    let is_unknown = error.argument.as_deref().is_some_and(|name| !accepts_argument(task, name));
    let argument =
        error.argument.as_ref().and_then(|name| task.action.args.iter().find(|(k, _)| k == name));
    let location = match argument {
        Some((name, node)) if is_unknown => argument_name_location(node.place(), name),
        Some((_, node)) => node.place().clone(),
        // A missing argument has no location, so point at the whole task.
        None if short_name(&task.action.module) == "include_tasks" => task.place.clone(),
        None => task.action.place.clone(),
    };
    let mut diagnostic = Diagnostic::input(error.message).at(&location);
    diagnostic.hints = match error.argument.filter(|name| is_unknown && is_task_keyword(name)) {
        Some(name) => vec![format!(
            "`{name}` is a task keyword: indent it to the same level as `{}`",
            task.action.module
        )],
        None => error.hint.into_iter().collect(),
    };
    // Keep Ansible's wording of the error, which playbooks may match on.
    diagnostic.ansible_message = error.ansible_message;
    diagnostic
}

/// Returns the source position of an argument's name if it is on the same line as its value, and
/// otherwise that of the value.
fn argument_name_location(value: &SourceLocation, name: &str) -> SourceLocation {
    let line = value.source.line(value.line).unwrap_or_default();
    let line_prefix: String = line
        .chars()
        .take((value.column as usize).saturating_sub(1) + name.chars().count() + 1)
        .collect();
    match line_prefix.rmatch_indices(name).map(|(offset, _)| offset).find(|offset| {
        line_prefix[offset + name.len()..].trim_start_matches(['"', '\'']).starts_with([':', '='])
    }) {
        Some(offset) => {
            let count = |text: &str| u32::try_from(text.chars().count()).unwrap_or(0);
            SourceLocation {
                column: count(&line_prefix[..offset]) + 1,
                length: count(name),
                ..value.clone()
            }
        }
        None => value.clone(),
    }
}

/// Returns true if a value contains templates.
pub fn has_template(node: &Node) -> bool {
    match node.data() {
        Data::Str(text) => text.contains("{{") || text.contains("{%"),
        Data::List(items) => items.iter().any(has_template),
        Data::Map(pairs) => pairs.iter().any(|(k, v)| has_template(k) || has_template(v)),
        _ => false,
    }
}
