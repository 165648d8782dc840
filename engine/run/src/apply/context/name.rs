//! Builds the task descriptions used in events.

use crate::apply::run::Run;
use crate::graph::Step;
use crate::vars::HostScope;
use language::yaml::Node;
use plan::event::TaskInfo;
use playbook::Task;
use protocol::value::Value;
use std::sync::Arc;

/// Returns the description of a step's task on a host, for events. It is cached if it is the same
/// on all hosts.
pub(crate) fn task_info(
    run: &Run,
    step: &Step,
    task: &Arc<Task>,
    scope: &HostScope,
) -> Arc<TaskInfo> {
    let is_literal =
        |name: &Node| name.as_str().is_some_and(|text| !text.is_empty() && !text.contains('{'));
    // The name, `check_mode` and the module may be templates, which can differ between hosts.
    let is_same_for_all = task.name.as_ref().is_some_and(is_literal)
        && step.context.innermost_keyword("check_mode").is_none()
        && step.task().is_some_and(|step_task| Arc::ptr_eq(step_task, task));
    match is_same_for_all {
        true => step.name.get_or_init(|| build_task_info(run, step, task, scope)).clone(),
        false => build_task_info(run, step, task, scope),
    }
}

/// Builds the task description for events: the rendered name (or the module name if there is none)
/// prefixed with the role name, the source location and the check mode.
fn build_task_info(run: &Run, step: &Step, task: &Arc<Task>, scope: &HostScope) -> Arc<TaskInfo> {
    let rendered_name = task.name.as_ref().map(|node| {
        let rendered = run
            .templates
            .render_value(node, &scope.template_scope())
            .ok()
            .filter(|v| v.first_unknown().is_none());
        let rendered = rendered
            .map(|v| if v.as_str() == Some(language::template::OMIT) { Value::str("") } else { v });
        rendered.map_or_else(
            || node.as_str().unwrap_or_default().to_string(),
            |v| v.redacted().to_string(),
        )
    });
    let included_role_name = || match step.module() {
        "include_role" => {
            let role = task
                .action
                .args
                .iter()
                .find(|(k, _)| matches!(k.as_str(), "name" | "role"))
                .map(|(_, node)| node);
            let role = role
                .and_then(|node| run.templates.render_value(node, &scope.template_scope()).ok())
                .filter(|v| v.first_unknown().is_none());
            role.map(|role| format!("{} : {}", task.action.module, role.redacted()))
        }
        _ => None,
    };
    let explicit_name = rendered_name.filter(|n| !n.is_empty());
    let included_role_name = explicit_name.is_none().then(included_role_name).flatten();
    // Ansible names an unnamed `include_role` only after the role that it includes.
    let role = step
        .context
        .role
        .as_ref()
        .filter(|_| included_role_name.is_none())
        .map(|role| role.name.clone());
    let own_name =
        included_role_name.or(explicit_name).unwrap_or_else(|| task.action.module.clone());
    let name = match &role {
        Some(role) => format!("{role} : {own_name}"),
        None => own_name,
    };
    run.observer.prepare_task(step.id, &step.context.tags);
    Arc::new(TaskInfo {
        id: step.id,
        name,
        role,
        module: task.action.module.clone(),
        place: format!("{}:{}", task.place.source.path().display(), task.place.line),
        path: step.path.clone(),
        at: Some(task.place.clone()),
        handler: step.context.handler,
        is_check_mode: step
            .context
            .innermost_keyword("check_mode")
            .map_or(!run.mode.is_apply(), |node| run.is_known_true(node, &scope.template_scope())),
        register: task.register.clone(),
        task: is_loggable(run, step).then(|| task.clone()),
    })
}

/// Returns true if `no_log` is definitely off for a step.
fn is_loggable(run: &Run, step: &Step) -> bool {
    match step.context.innermost_keyword("no_log") {
        Some(node) => matches!(node.data(), language::yaml::Data::Bool(false)),
        None => !run.options.no_log,
    }
}
