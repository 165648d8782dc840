//! Finds variable uses whose meaning changed in ansible-core 2.19. Conditions are checked in
//! `conditions`.

use language::core_version::{OLDER_VERSION_HINT, is_before_2_19};
use language::diagnostic::Diagnostic;
use language::source::SourceLocation;
use language::yaml::Node;
use playbook::composed_templates::{
    DIFF_ON_REQUEST, DIFF_ON_REQUEST_HINT, EMPTY_IS_NULL, EMPTY_IS_NULL_HINT, STRING_NOT_CONVERTED,
    STRING_NOT_CONVERTED_HINT, is_composed, lone_variable, variables_with_diff_read,
};
use playbook::{Task, Vars, short_name};
use std::collections::{BTreeMap, BTreeSet};

/// Filters that need a list or dictionary.
const COLLECTION_FILTERS: &str = "combine dict2items difference first flatten intersect items2dict join last list map reject rejectattr select selectattr sort union unique";

/// The variables and loops whose meaning may have changed in ansible-core 2.19.
#[derive(Default)]
pub(super) struct TemplatingChanges {
    /// Variables whose template renders a string that looks like a list or dictionary, with the
    /// template's location.
    collection_like_strings: BTreeMap<String, SourceLocation>,
    /// Variables whose template may produce no output.
    may_be_null: BTreeSet<String>,
    /// Results of `file` tasks that do not ask for a diff.
    results_without_diff: BTreeSet<String>,
    /// The values of `loop` and `with_*` that are strings.
    loops: Vec<Node>,
}

impl TemplatingChanges {
    /// Records the variables whose template renders a string that looks like a list or dictionary,
    /// or may render nothing.
    pub(super) fn add_variables(&mut self, vars: &Vars) {
        if is_before_2_19() {
            return;
        }
        for (name, node) in vars {
            let Some(template) = node.as_str().filter(|text| is_composed(text)) else { continue };
            if looks_like_collection(template) {
                self.collection_like_strings.insert(name.clone(), node.place().clone());
            } else if may_print_nothing(template) {
                self.may_be_null.insert(name.clone());
            }
        }
    }

    /// Records a task's `set_fact` variables, its loop if that is a string, and the registered
    /// result of a `file` task without `diff`.
    pub(super) fn add_task(&mut self, task: &Task) {
        match short_name(&task.action.module) {
            "set_fact" => self.add_variables(&task.action.args),
            "file" if task.keywords.get("diff").is_none() => {
                self.results_without_diff.extend(task.register.clone())
            }
            _ => {}
        }
        self.loops.extend(
            task.looped
                .iter()
                .map(|task_loop| task_loop.items.clone())
                .filter(|items| items.as_str().is_some() && !is_before_2_19()),
        );
    }

    /// Returns the warnings, given all templates and expressions of the project.
    pub(super) fn warnings(&self, texts: &[(String, SourceLocation)]) -> Vec<Diagnostic> {
        let string_use_warning = |subject: &str, location: &SourceLocation| {
            Diagnostic::input(format!("{subject} is a string, but is used as a list or dictionary"))
                .at(location)
                .note(STRING_NOT_CONVERTED)
                .hint(STRING_NOT_CONVERTED_HINT)
                .hint(OLDER_VERSION_HINT)
        };
        let mut warnings = Vec::new();
        for node in &self.loops {
            let template = node.as_str().unwrap_or_default();
            match lone_variable(template)
                .filter(|name| self.collection_like_strings.contains_key(*name))
            {
                Some(name) => warnings.push(string_use_warning(&format!("`{name}`"), node.place())),
                None if is_composed(template) && looks_like_collection(template) => {
                    warnings.push(string_use_warning("this", node.place()))
                }
                None => {}
            }
        }
        for (text, location) in texts {
            for (name, definition) in self.collection_like_strings.iter().filter(|(name, _)| {
                variable_uses(text, name).any(|(before, after)| needs_collection(before, after))
            }) {
                warnings.push(
                    string_use_warning(&format!("`{name}`"), location)
                        .note(format!("it is defined at {definition}")),
                );
            }
            for name in self.may_be_null.iter().filter(|name| {
                variable_uses(text, name)
                    .any(|(_, after)| matches!(next_filter(after), Some("length" | "count")))
            }) {
                let warning =
                    Diagnostic::input(format!("`{name}` may be null, which has no length"))
                        .at(location);
                warnings.push(
                    warning.note(EMPTY_IS_NULL).hint(EMPTY_IS_NULL_HINT).hint(OLDER_VERSION_HINT),
                );
            }
            for name in variables_with_diff_read(text)
                .filter(|name| self.results_without_diff.contains(*name))
            {
                let warning =
                    Diagnostic::input(format!("the result `{name}` has no `diff`")).at(location);
                warnings.push(warning.note(DIFF_ON_REQUEST).hint(DIFF_ON_REQUEST_HINT));
            }
        }
        warnings
    }
}

/// Returns the parts of a template outside its `{% … %}` statements.
pub(super) fn text_outside_statements(template: &str) -> impl Iterator<Item = &str> {
    template
        .split("{%")
        .map(|piece| piece.split_once("%}").map_or(piece, |(_, after)| after).trim())
        .filter(|piece| !piece.is_empty())
}

/// Returns true if a template's output is enclosed in `[…]` or `{…}`, like a list or dictionary.
fn looks_like_collection(template: &str) -> bool {
    let output_parts: Vec<&str> = text_outside_statements(template).collect();
    let (Some(first), Some(last)) = (output_parts.first(), output_parts.last()) else {
        return false;
    };
    let opens_dictionary =
        first.starts_with('{') && !first.starts_with("{{") && !first.starts_with("{#");
    first.starts_with('[') && last.ends_with(']') || opens_dictionary && last.ends_with('}')
}

/// Returns true if a template is one `for` or `if` statement without an `else`.
fn may_print_nothing(template: &str) -> bool {
    let keywords: Vec<&str> = template
        .split("{%")
        .skip(1)
        .filter_map(|statement| statement.trim_start_matches(['-', '+']).split_whitespace().next())
        .collect();
    let is_one_statement = template.starts_with("{%") && template.trim_end().ends_with("%}");
    is_one_statement
        && matches!(keywords[..], ["for", .., "endfor"] | ["if", .., "endif"])
        && !keywords.contains(&"else")
}

/// Returns the text before and after each use of the variable `name`.
fn variable_uses<'t>(text: &'t str, name: &'t str) -> impl Iterator<Item = (&'t str, &'t str)> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let surrounding_texts =
        text.match_indices(name).map(move |(at, _)| (&text[..at], &text[at + name.len()..]));
    surrounding_texts.filter(move |(before, after)| {
        !before.ends_with(|c| is_word(c) || "./'\"-".contains(c)) && !after.starts_with(is_word)
    })
}

/// Returns the first filter that is applied to a variable, given the text after the variable.
fn next_filter(after: &str) -> Option<&str> {
    after
        .trim_start()
        .strip_prefix('|')?
        .trim_start()
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .next()
}

/// Returns true if the text before and after a variable uses it as a list or dictionary.
fn needs_collection(before: &str, after: &str) -> bool {
    let is_iterated = before.trim_end().ends_with(" in")
        && after.trim_start().trim_start_matches('-').starts_with("%}");
    let member = after.strip_prefix('.').map(|rest| {
        rest.split_at(rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len()))
    });
    // Any other method is a string method.
    let is_member = member.is_some_and(|(name, rest)| {
        !name.is_empty()
            && (!rest.starts_with('(') || matches!(name, "items" | "keys" | "values" | "get"))
    });
    let is_filtered = next_filter(after)
        .is_some_and(|filter| COLLECTION_FILTERS.split_whitespace().any(|known| known == filter));
    is_iterated || is_member || is_filtered || after.starts_with("['") || after.starts_with("[\"")
}
