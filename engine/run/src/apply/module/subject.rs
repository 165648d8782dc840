//! What a task acts on: a path, a name or a command line. A plan names a task by it if the task's
//! changes are known only after apply.

use crate::apply::context::TaskContext;
use crate::apply::run::argument_roles::SUBJECT_ARGUMENTS;
use crate::vars::HostScope;
use language::yaml::Node;
use playbook::controller_actions::{self, Trait};
use protocol::model::text::{Gap, Text};
use protocol::url_passwords;
use protocol::value::Map;

/// Returns only the argument that names the task's subject: the path, name or command line that it
/// acts on.
pub(crate) fn only_subject_argument(args: &Map) -> Map {
    SUBJECT_ARGUMENTS
        .iter()
        .find_map(|name| args.get_key_value(*name))
        .map(|(name, value)| (name.clone(), value.clone()))
        .into_iter()
        .collect()
}

/// Returns the subject of a task with these arguments, with placeholders for its unknown and secret
/// parts. It is empty if no argument names one.
pub(crate) fn of(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> String {
    url_passwords::redact(&with_gaps(ctx, scope, args).to_string()).into_owned()
}

/// Like [`of`], but with gaps for the unknown parts. It may contain the password of a URL.
pub(super) fn with_gaps(ctx: &TaskContext<'_>, scope: &HostScope, args: &Map) -> Text {
    let Some((name, value)) =
        SUBJECT_ARGUMENTS.iter().find_map(|name| Some((*name, args.get(*name)?)))
    else {
        return Text::default();
    };
    if value.first_unknown().is_none() {
        return Text::literal(value.redacted().to_string());
    }
    let partly_known = unrendered_argument(ctx, name)
        .and_then(|node| ctx.run.templates.render_with_gaps(node, &scope.template_scope()));
    partly_known.unwrap_or_else(|| Text::gap(Gap::Unknown))
}

/// Returns an argument as it is written in the playbook.
pub(crate) fn unrendered_argument<'a>(ctx: &'a TaskContext<'_>, name: &str) -> Option<&'a Node> {
    let action = &ctx.task.action;
    let free_form = action.free_form.as_ref().filter(|_| name == "_raw_params");
    free_form.or_else(|| action.args.iter().find(|(key, _)| key == name).map(|(_, node)| node))
}

/// Returns true if tasks that use this module may change a host.
pub(crate) fn module_may_change_host(module: &str) -> bool {
    !modules::registry::is_read_only(module)
        && !controller_actions::has_trait(module, Trait::ChangesNoHost)
}

/// Returns true if tasks that use this module may change a host or, with a request, anything else.
pub(crate) fn module_may_have_effects(module: &str) -> bool {
    module_may_change_host(module) || modules::registry::traits(module).sends_http_request
}
