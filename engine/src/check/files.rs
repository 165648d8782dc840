//! Finds missing controller files that are referenced through lookups, loops and variables. A
//! finding is an error only if the task is certain to fail.

use super::known_values::{absolute, loop_variable, string_nodes};
use super::search::{missing_file_error, record_if_private, search_directories};
use super::walk::{Checker, PlayScope, TaskScope};
use language::diagnostic::Diagnostic;
use language::yaml::{Data, Node};
use playbook::walk::argument;
use playbook::{Keywords, Task, short_name};
use std::path::{Path, PathBuf};

/// Lookups that fail if their file is missing, and the directory that each searches.
const FILE_LOOKUPS: [(&str, &str); 3] =
    [("file", "files"), ("unvault", "files"), ("template", "templates")];

/// Arguments that name what a task writes, or a command that may write it.
const OUTPUT_ARGUMENTS: [&str; 5] = ["dest", "path", "cmd", "creates", "chdir"];

/// A file that a task needs.
pub(super) struct FileUse<'a> {
    /// The noun used for the file in messages.
    pub(super) noun: &'a str,
    /// The directory in which such files are searched: `files`, `templates`, `vars` or `tasks`.
    pub(super) search_subdir: &'a str,
    /// The file name as written, possibly a template.
    pub(super) name_node: &'a Node,
    pub(super) task: Option<&'a Task>,
}

impl Checker<'_> {
    /// Resolves a file name and reports the files that are missing. Returns the existing files if
    /// every possible value of the name is known.
    pub(super) fn find_files(
        &mut self,
        file_use: &FileUse<'_>,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) -> Option<Vec<PathBuf>> {
        let resolved =
            self.resolve_names(file_use.name_node, file_use.task, task_scope, play_scope);
        let found = resolved
            .names
            .iter()
            .filter_map(|name| self.find_file(name.trim(), file_use, task_scope, play_scope))
            .collect();
        resolved.is_complete.then_some(found)
    }

    /// Searches for a controller file. Reports it as missing if it belongs in the project and no
    /// earlier task may create it.
    pub(super) fn find_file(
        &mut self,
        name: &str,
        file_use: &FileUse<'_>,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) -> Option<PathBuf> {
        if name.is_empty() || name.contains("://") {
            return None;
        }
        let dirs = search_directories(task_scope, play_scope, file_use.search_subdir);
        let found = dirs
            .iter()
            .map(|dir| language::offline::relocate(dir.join(name)))
            .find(|path| path.exists());
        if found.is_none()
            && is_in_project(name, task_scope, play_scope)
            && !self.may_be_created(name, play_scope)
            && !record_if_private(name, &dirs)
        {
            let name_node = Node::new(file_use.name_node.place().clone(), Data::Str(name.into()));
            self.report_missing(
                missing_file_error(file_use.noun, &name_node, &dirs),
                file_use.name_node,
                file_use.task,
                task_scope,
                play_scope,
            );
        }
        found
    }

    /// Reports that the file or role `name_node` does not exist, unless the playbook expects that.
    pub(super) fn report_missing(
        &mut self,
        problem: Diagnostic,
        name_node: &Node,
        task: Option<&Task>,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) {
        let mut name_variables = self.variables_read(name_node, false);
        name_variables
            .extend(self.definitions_used_by(name_node, task_scope, play_scope).into_keys());
        let is_condition_on_name = |condition: &Node| {
            let tests_file = string_nodes(condition)
                .iter()
                .filter_map(|text| text.as_str())
                .any(|text| text.contains("exists") || text.contains("is file"));
            let variables = self.variables_read(condition, true);
            tests_file
                || !variables.is_disjoint(&name_variables)
                || task.is_some_and(|task| variables.contains(loop_variable(task)))
        };
        if task_scope.tolerates_failure
            || task.is_some_and(|task| task.failed_when.is_some())
            || task_scope.conditions.iter().any(is_condition_on_name)
        {
            return;
        }
        if task_scope.conditional {
            self.warning(problem.note("it is needed only under a condition"));
        } else if play_scope.is_standalone_role {
            self.warning(problem.note("unless the playbook that uses this role provides it"));
        } else if self.has_unknown_effects {
            self.warning(problem.note("unless an earlier task creates it or changes its name"));
        } else {
            self.error(problem);
        }
    }

    /// Checks the files that a task reads through lookups, including lookups in the known variables
    /// that it uses.
    pub(super) fn check_lookups(
        &mut self,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) {
        if let Some(task_loop) = &task.looped
            && let Some(search_subdir) = task_loop.lookup.as_deref().and_then(lookup_directory)
        {
            for name_node in
                task_loop.items.as_list().unwrap_or(std::slice::from_ref(&task_loop.items))
            {
                self.find_files(
                    &FileUse { noun: "file", search_subdir, name_node, task: None },
                    task_scope,
                    play_scope,
                );
            }
        }
        let arguments = task.action.args.iter().map(|(_, node)| node).chain(&task.action.free_form);
        let mut nodes: Vec<Node> = arguments
            .chain(task.looped.iter().map(|task_loop| &task_loop.items))
            .cloned()
            .collect();
        // Variables are rendered lazily, so a lookup is only certain to run if a string variable is
        // used unconditionally.
        let mut next = 0;
        while let Some(node) = nodes.get(next).cloned() {
            next += 1;
            for text in string_nodes(&node)
                .into_iter()
                .filter(|text| text.as_str().is_some_and(is_unconditional))
            {
                let definitions = self.definitions_used_by(text, task_scope, play_scope);
                for definition in
                    self.variables_read(text, false).iter().filter_map(|name| definitions.get(name))
                {
                    if definition.as_str().is_some()
                        && !nodes.iter().any(|seen| seen.ptr_eq(definition))
                    {
                        nodes.push(definition.clone());
                    }
                }
                for (search_subdir, term) in file_lookups(text.as_str().unwrap_or_default()) {
                    let name_node = Node::new(
                        text.place().clone(),
                        Data::Str(format!("{{{{ {term} }}}}").into()),
                    );
                    self.find_files(
                        &FileUse {
                            noun: "file",
                            search_subdir,
                            name_node: &name_node,
                            task: Some(task),
                        },
                        task_scope,
                        play_scope,
                    );
                }
            }
        }
    }

    /// Records which controller files a task may create for later tasks, in any play.
    pub(super) fn record_controller_outputs(
        &mut self,
        task: &Task,
        task_scope: &TaskScope,
        play_scope: &PlayScope,
    ) {
        let traits = playbook::controller_actions::traits(short_name(&task.action.module));
        if !(task_scope.is_on_controller || task.action.local || traits.writes_controller_files) {
            return;
        }
        self.has_unknown_effects |= traits.writes_unnamed_files;
        for node in OUTPUT_ARGUMENTS.iter().filter_map(|name| argument(task, name)) {
            let resolved = self.resolve_names(node, Some(task), task_scope, play_scope);
            self.has_unknown_effects |= !resolved.is_complete;
            self.controller_outputs.extend(resolved.names);
        }
    }

    /// Returns true if an earlier task mentions the file's name, and so may create it.
    fn may_be_created(&self, name: &str, play_scope: &PlayScope) -> bool {
        let file_name = name.rsplit('/').find(|part| !part.is_empty()).unwrap_or(name);
        play_scope
            .earlier_arguments
            .iter()
            .chain(&self.controller_outputs)
            .any(|text| text.contains(file_name))
    }
}

/// Returns true if these keywords, or the `hosts` of a play, may make tasks run on the controller.
pub(super) fn runs_on_controller(keywords: &Keywords, hosts: Option<&Node>) -> bool {
    let is_local = |node: &Node| {
        ["local", "127.0.0.1"].iter().any(|name| node.raw_value().to_string().contains(name))
    };
    ["delegate_to", "connection"]
        .iter()
        .filter_map(|name| keywords.get(name))
        .chain(hosts)
        .any(is_local)
}

/// Returns true if a path is relative, or inside the role or the playbook's directory. Other files
/// may exist only on the machine that runs the playbook.
fn is_in_project(name: &str, task_scope: &TaskScope, play_scope: &PlayScope) -> bool {
    let path = Path::new(name);
    let mut roots = task_scope.role.iter().map(|role| &role.path).chain([&play_scope.dir]);
    !name.starts_with('~')
        && (path.is_relative() || roots.any(|root| path.starts_with(absolute(root))))
}

/// Returns the directory that a file lookup searches, or `None` for any other lookup.
fn lookup_directory(lookup: &str) -> Option<&'static str> {
    FILE_LOOKUPS
        .iter()
        .find(|(name, _)| *name == lookup.trim_start_matches("ansible.builtin."))
        .map(|(_, kind)| *kind)
}

/// Returns true if a template always evaluates all of its parts and propagates their errors.
fn is_unconditional(template: &str) -> bool {
    let mut words = template.split(|c: char| !c.is_alphanumeric() && !"_./-".contains(c));
    !template.contains("{%")
        && !template.contains("{#")
        && !words.any(|word| matches!(word, "if" | "or" | "and" | "errors" | "default" | "ternary"))
}

/// Returns the search directory and the expression of each file name that a template passes to a
/// lookup.
fn file_lookups(template: &str) -> Vec<(&'static str, &str)> {
    let mut found = Vec::new();
    for (at, call) in
        ["lookup(", "query(", "q("].into_iter().flat_map(|call| template.match_indices(call))
    {
        let before = &template[..at];
        let is_call = before.rfind("{{") > before.rfind("}}")
            && !before.ends_with(|c: char| c.is_alphanumeric() || "_.'\"".contains(c));
        let arguments = call_arguments(&template[at + call.len()..]);
        let Some((name, terms)) = arguments.split_first().filter(|_| is_call) else { continue };
        if let Some(kind) = name
            .strip_prefix(['\'', '"'])
            .and_then(|name| lookup_directory(name.trim_end_matches(['\'', '"'])))
        {
            found.extend(
                terms
                    .iter()
                    .filter(|term| !term.is_empty() && !term.contains('=') && !term.contains("{{"))
                    .map(|term| (kind, *term)),
            );
        }
    }
    found
}

/// Splits the text after a call's `(` into arguments. Returns an empty list if the call is not
/// closed.
fn call_arguments(text: &str) -> Vec<&str> {
    let (mut arguments, mut start, mut depth, mut quote) = (Vec::new(), 0, 0usize, None);
    for (at, c) in text.char_indices() {
        match (quote, c) {
            (Some(opening_quote), _) => {
                quote = Some(opening_quote).filter(|opening_quote| *opening_quote != c)
            }
            (None, '\'' | '"') => quote = Some(c),
            (None, '(' | '[' | '{') => depth += 1,
            (None, ',' | ')') if depth == 0 => {
                arguments.push(text[start..at].trim());
                if c == ')' {
                    return arguments;
                }
                start = at + 1;
            }
            (None, ')' | ']' | '}') => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    Vec::new()
}
