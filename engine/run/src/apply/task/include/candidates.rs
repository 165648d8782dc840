//! Finds the files and roles that an include may name, if its name is known only after apply.

use crate::apply::context::TaskContext;
use crate::apply::module::subject::unrendered_argument;
use crate::vars::HostScope;
use indexmap::IndexSet;
use language::yaml::{Data, Node};
use playbook::{search, short_name};
use protocol::value::Map;
use std::path::{Path, PathBuf};

/// What an include may resolve to.
pub(super) struct Candidates {
    /// The include's arguments, once for each file or role. Some may not exist.
    pub(super) arguments: Vec<Map>,
    /// False if the name may also be any other.
    pub(super) are_all: bool,
}

/// Returns the candidates for an include with these arguments, or `None` if there is no telling.
pub(super) fn find(ctx: &TaskContext<'_>, scope: &HostScope, args: Map) -> Option<Candidates> {
    let is_unknown =
        |name: &&str| args.get(*name).is_some_and(|value| value.first_unknown().is_some());
    let Some(name) =
        ["file", "_raw_params", "name", "role", "tasks_from"].into_iter().find(is_unknown)
    else {
        return Some(Candidates { arguments: vec![args], are_all: true });
    };
    let node = unrendered_argument(ctx, name).or(ctx.task.action.free_form.as_ref())?;
    let includes_role = short_name(&ctx.task.action.module) == "include_role";
    let (names, are_all) = match name_glob(ctx, scope, node) {
        Some(pattern) if !includes_role => (task_files(ctx, &pattern), true),
        _ if !ctx.run.mode.is_plan() => return None,
        Some(pattern) if name == "tasks_from" => (entry_points(ctx, &args, &pattern)?, true),
        // Roles are found in more places than these.
        Some(pattern) => (nearby_roles(ctx, &pattern), false),
        None => (quoted_strings(node.as_str()?), false),
    };
    let with_name = |candidate: String| {
        let mut args = args.clone();
        args.insert(name.into(), candidate.into());
        args
    };
    (!names.is_empty())
        .then(|| Candidates { arguments: names.into_iter().map(with_name).collect(), are_all })
}

fn current_role<'c>(ctx: &'c TaskContext<'_>) -> Option<&'c Path> {
    ctx.inherited.role.as_ref().map(|role| role.role.path.as_path())
}

/// Returns the matching files in the first directory that has any besides the including file.
fn task_files(ctx: &TaskContext<'_>, pattern: &str) -> IndexSet<String> {
    let directories =
        search::task_search_path(current_role(ctx), &ctx.inherited.dirs, &ctx.batch.instance.dir);
    let own_file = ctx.task.place.source.path().canonicalize().ok();
    let mut matches = directories.iter().map(|directory| {
        let files = language::template::glob(&directory.join(pattern)).into_iter();
        let others = files.filter(|file| file.canonicalize().ok() != own_file);
        others.map(|file| file.display().to_string()).collect::<IndexSet<_>>()
    });
    matches.find(|files| !files.is_empty()).unwrap_or_default()
}

/// Returns the matching task files of the role that `args` name.
fn entry_points(ctx: &TaskContext<'_>, args: &Map, pattern: &str) -> Option<IndexSet<String>> {
    let name = args.get("name").or_else(|| args.get("role"))?.reveal().to_string();
    let (loader, siblings) = (&ctx.run.compiler.loader, current_role(ctx).and_then(Path::parent));
    let role = loader
        .load_role_among(&name, &ctx.batch.instance.dir, siblings, &ctx.inherited.collections())
        .ok()?;
    let patterns = ["", ".yml", ".yaml"].map(|extension| format!("{pattern}{extension}"));
    Some(
        patterns
            .iter()
            .flat_map(|pattern| matching_names(&role.path.join("tasks"), pattern))
            .collect(),
    )
}

fn nearby_roles(ctx: &TaskContext<'_>, pattern: &str) -> IndexSet<String> {
    let beside_playbook = ctx.batch.instance.dir.join("roles");
    let directories =
        current_role(ctx).and_then(Path::parent).into_iter().chain([&*beside_playbook]);
    let files =
        directories.flat_map(|directory| matching_names(directory, &format!("{pattern}/tasks/*")));
    files.filter_map(|file| Some(file.rsplit_once("/tasks/")?.0.to_owned())).collect()
}

/// Returns the paths that match a glob in a directory, relative to it.
fn matching_names(directory: &Path, pattern: &str) -> Vec<String> {
    let relative = |path: PathBuf| Some(path.strip_prefix(directory).ok()?.display().to_string());
    language::template::glob(&directory.join(pattern)).into_iter().filter_map(relative).collect()
}

/// Returns the strings in a template such as `{{ 'new.yml' if fresh else 'upgrade.yml' }}`.
fn quoted_strings(template: &str) -> IndexSet<String> {
    let strings = template.split(['\'', '"']).skip(1).step_by(2);
    strings.filter(|text| text.starts_with(char::is_alphanumeric)).map(str::to_owned).collect()
}

/// Returns a glob for a name, with `*` for its unknown parts, or `None` if no part is known.
fn name_glob(ctx: &TaskContext<'_>, scope: &HostScope, name_node: &Node) -> Option<String> {
    let (mut pattern, mut rest) = (String::new(), name_node.as_str()?);
    while let Some((before, (expression, after))) =
        rest.split_once("{{").and_then(|(before, after)| Some((before, after.split_once("}}")?)))
    {
        pattern.push_str(before);
        let part =
            Node::new(name_node.place().clone(), Data::Str(format!("{{{{{expression}}}}}").into()));
        let value = ctx.run.templates.render_value(&part, &scope.template_scope()).ok()?;
        match value.first_unknown() {
            Some(_) => pattern.push('*'),
            None => pattern.push_str(&value.reveal().to_string()),
        }
        rest = after;
    }
    pattern.push_str(rest);
    (pattern != "*" && !pattern.contains("{%")).then_some(pattern)
}
