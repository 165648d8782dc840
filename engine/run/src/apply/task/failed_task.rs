//! Builds `ansible_failed_task`: a task's keywords, with Ansible's defaults for those that it does
//! not set.

use crate::apply::context::TaskContext;
use crate::apply::context::keywords::condition_list;
use language::locks::lock;
use language::yaml::Node;
use protocol::value::{Map, Value};

/// Inheritable keywords that default to null.
const NULL_DEFAULT_KEYWORDS: [&str; 9] = [
    "become_exe",
    "become_flags",
    "become_user",
    "debugger",
    "delegate_facts",
    "delegate_to",
    "port",
    "remote_user",
    "run_once",
];
/// Inheritable keywords that default to false.
const FALSE_DEFAULT_KEYWORDS: [&str; 7] = [
    "any_errors_fatal",
    "become",
    "check_mode",
    "diff",
    "ignore_errors",
    "ignore_unreachable",
    "no_log",
];

/// Builds the value of `ansible_failed_task` for a `rescue` section.
pub(super) fn failed_task(ctx: &TaskContext<'_>) -> Value {
    let (task, inherited) = (ctx.task, ctx.inherited);
    // The task may have failed because a template cannot be rendered, and its `rescue` must still
    // work.
    let rendered = |node: &Node| {
        ctx.run
            .templates
            .render_value(node, &ctx.scope.template_scope())
            .unwrap_or_else(|_| node.raw_value())
    };
    let keyword =
        |name: &str, default: Value| inherited.innermost_keyword(name).map_or(default, rendered);
    let task_keyword =
        |node: &Option<Node>, default: Value| node.as_ref().map_or(default, rendered);
    let conditions = |node: &Option<Node>| {
        Value::list(node.iter().flat_map(condition_list).map(|condition| condition.raw_value()))
    };
    let all_levels = |name: &str| {
        Value::list(inherited.others.get(name).into_iter().flatten().map(Node::raw_value))
    };

    let role_prefix =
        inherited.role.as_ref().map(|role| format!("{} : ", role.name)).unwrap_or_default();
    let name = if task.name.is_some() {
        ctx.task_info.name.strip_prefix(&role_prefix).unwrap_or(&ctx.task_info.name)
    } else {
        ""
    };
    let raw_arguments = || {
        let free_form =
            task.action.free_form.iter().map(|node| (Value::str("_raw_params"), node.raw_value()));
        task.action
            .args
            .iter()
            .map(|(name, node)| (Value::str(name), node.raw_value()))
            .chain(free_form)
            .collect::<Map>()
    };
    let arguments = Value::from(lock(&ctx.rendered_arguments).take().unwrap_or_else(raw_arguments));
    let notify = task
        .notify
        .as_ref()
        .map(rendered)
        .map(|names| if names.as_list().is_some() { names } else { Value::list([names]) });
    let entries = [
        ("name", Value::str(name)),
        ("action", Value::str(&ctx.task_info.module)),
        ("args", if ctx.evaluate_no_log(&ctx.scope) { arguments.into_secret() } else { arguments }),
        ("async", task_keyword(&task.background, Value::Int(0))),
        ("become_method", keyword("become_method", Value::str("sudo"))),
        ("changed_when", conditions(&task.changed_when)),
        ("collections", Value::list(inherited.collections().iter().map(Value::str))),
        (
            "connection",
            keyword(
                "connection",
                Value::str(ctx.run.options.connection.as_deref().unwrap_or("ssh")),
            ),
        ),
        ("delay", task_keyword(&task.delay, Value::Int(5))),
        ("environment", all_levels("environment")),
        ("failed_when", conditions(&task.failed_when)),
        ("loop", task.looped.as_ref().map_or(Value::Null, |task_loop| task_loop.items.raw_value())),
        (
            "loop_control",
            task.loop_control
                .as_ref()
                .map_or_else(|| Value::map([("loop_var", Value::str("item"))]), Node::raw_value),
        ),
        (
            "loop_with",
            task.looped
                .as_ref()
                .and_then(|task_loop| task_loop.lookup.as_deref())
                .map_or(Value::Null, Value::str),
        ),
        ("module_defaults", all_levels("module_defaults")),
        ("notify", notify.unwrap_or_default()),
        ("poll", task_keyword(&task.poll, Value::Int(15))),
        ("register", task.register.as_deref().map_or(Value::Null, Value::str)),
        ("retries", task_keyword(&task.retries, Value::Null)),
        ("tags", Value::list(inherited.tags.iter().map(Value::str))),
        ("throttle", keyword("throttle", Value::Int(0))),
        ("timeout", keyword("timeout", Value::Int(0))),
        ("until", conditions(&task.until)),
        (
            "vars",
            Value::map(task.keywords.vars.iter().map(|(name, node)| (name, node.raw_value()))),
        ),
        ("when", Value::list(inherited.when.iter().map(Node::raw_value))),
    ];
    let optional = NULL_DEFAULT_KEYWORDS.map(|name| (name, keyword(name, Value::Null)));
    let flags = FALSE_DEFAULT_KEYWORDS.map(|name| (name, keyword(name, Value::Bool(false))));
    Value::map(entries.into_iter().chain(optional).chain(flags))
}
