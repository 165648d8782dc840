//! Finds broken Jinja in a changed file, which an evaluation reports only if it renders that text.

use super::{Revision, layout, references};
use language::diagnostic::Diagnostic;
use language::source::{Source, SourceLocation};
use language::template::Templates;
use language::yaml::Node;
use plan::review::Problem;
use std::path::Path;

/// Returns the first syntax error in a template or YAML file, unless the base revision has the same.
pub(super) fn new_error([base, head]: &[Revision; 2], path: &Path) -> Option<Problem> {
    let new = first_error(head, path)?;
    first_error(base, path).is_none_or(|old| old.source_line != new.source_line).then_some(new)
}

fn first_error(revision: &Revision, path: &Path) -> Option<Problem> {
    let error = find(revision, path)?;
    let place = error.place.as_ref()?;
    Some(Problem {
        summary: error.summary.clone(),
        place: format!("{}:{}", path.display(), place.line),
        source_line: place.source.line(place.line).unwrap_or_default().trim().to_owned(),
        hints: error.hints.clone(),
    })
}

fn find(revision: &Revision, path: &Path) -> Option<Box<Diagnostic>> {
    let text = revision.read(path).filter(|_| !layout::is_auxiliary(path))?;
    let templates = Templates::new();
    if layout::extension(path) == "j2" {
        let start =
            SourceLocation { source: Source::new(path, &*text), line: 1, column: 1, length: 0 };
        let error = templates.variables_read(&text, &start, false).err();
        return error.filter(|_| !may_use_other_delimiters(revision));
    }
    // Other YAML files may belong to other tools.
    let is_rendered = layout::holds_variables(path)
        || layout::is_yaml(path) && layout::is_below(path, &["tasks", "handlers"]);
    let root = references::parse(path, &text).filter(|_| is_rendered)?;
    find_in_node(&templates, &root)
}

/// Skips `name`, because a task runs even if its name cannot be rendered.
fn find_in_node(templates: &Templates, node: &Node) -> Option<Box<Diagnostic>> {
    if node.as_str().is_some() {
        return templates.check_syntax(node).err();
    }
    let values =
        references::entries(node).filter(|(key, _)| *key != "name").map(|(_, value)| value);
    node.as_list().into_iter().flatten().chain(values).find_map(|it| find_in_node(templates, it))
}

fn may_use_other_delimiters(revision: &Revision) -> bool {
    let files = revision.files.iter().filter(|path| layout::is_yaml(path));
    files.filter_map(|path| revision.read(path)).any(|text| text.contains("_start_string"))
}
