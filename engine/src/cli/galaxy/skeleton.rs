//! Custom skeletons for `init`: a directory that is copied, with its `*.j2` files rendered.

use crate::cli::setup::config::Config;
use formats::python_regex::{Flags, Pattern};
use language::diagnostic::{Diagnostic, Result};
use language::source::Source;
use language::template::{Binding, Scope, Templates};
use language::vault::Vault;
use protocol::value::{Map, Value};
use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The default patterns for skeleton files to ignore.
const DEFAULT_IGNORE_PATTERNS: [&str; 2] = ["^.git$", "^.*/.git_keep$"];

/// The variables of a skeleton's templates.
pub(super) struct Variables(HashMap<String, Binding>);

impl Variables {
    /// Combines the default variables `defaults` with those of the `-e` options, which override
    /// them.
    pub(super) fn new(defaults: &[(&str, Value)], extra_vars: &[String]) -> Result<Variables> {
        let mut all: HashMap<String, Binding> = defaults
            .iter()
            .map(|(name, value)| ((*name).to_owned(), Binding::Value(value.clone())))
            .collect();
        for option in extra_vars {
            all.extend(run::vars::parse_extra_vars(option, &Vault::default())?);
        }
        Ok(Variables(all))
    }
}

impl Scope for Variables {
    fn lookup(&self, name: &str) -> Option<Binding> {
        self.0.get(name).cloned()
    }

    fn names(&self) -> Vec<String> {
        self.0.keys().cloned().collect()
    }

    fn search_path(&self, _: &str) -> Vec<PathBuf> {
        Vec::new()
    }
}

/// A template directory for new roles or collections.
pub(super) struct Skeleton {
    directory: PathBuf,
    ignored: Vec<Pattern>,
}

impl Skeleton {
    /// Returns the skeleton for `kind` (`role` or `collection`) from the option or the
    /// configuration, or `None` if neither sets one.
    pub(super) fn find(kind: &str, explicit_path: Option<&Path>) -> Result<Option<Skeleton>> {
        let config = Config::read();
        let (variable, key) = (
            format!("ANSIBLE_GALAXY_{}_SKELETON", kind.to_uppercase()),
            format!("{kind}_skeleton"),
        );
        let configured = || config.paths(&variable, "galaxy", &key).into_iter().next();
        let Some(directory) = explicit_path.map(Path::to_path_buf).or_else(configured) else {
            return Ok(None);
        };
        if !directory.is_dir() {
            let error = Diagnostic::input(format!(
                "the skeleton directory `{}` does not exist",
                directory.display()
            ));
            return Err(Box::new(error.with_ansible_message(format!(
                "- the skeleton path '{}' does not exist, cannot init {kind}",
                directory.display()
            ))));
        }
        let mut patterns =
            config.list(&format!("{variable}_IGNORE"), "galaxy", &format!("{key}_ignore"));
        if patterns.is_empty() {
            patterns = DEFAULT_IGNORE_PATTERNS.map(str::to_owned).to_vec();
        }
        let compiled = patterns.iter().map(|pattern| {
            Pattern::anchored_at_start(pattern, Flags::default()).map_err(|error| {
                let invalid = Diagnostic::input(format!(
                    "`{key}_ignore` contains `{pattern}`, which is not a valid regular expression"
                ));
                Box::new(invalid.note(error))
            })
        });
        Ok(Some(Skeleton { ignored: compiled.collect::<Result<_>>()?, directory }))
    }

    /// Copies the skeleton to a directory, rendering its `*.j2` files with these variables.
    ///
    /// # Errors
    /// Fails if a template cannot be rendered, or a file cannot be read or written.
    pub(super) fn copy(&self, to: &Path, variables: Variables) -> Result<()> {
        let scope: Arc<dyn Scope> = Arc::new(variables);
        self.copy_directory(Path::new(""), to, &Templates::new(), &scope)
    }

    /// Recursively copies the skeleton's subdirectory `subdirectory` to the same path below `to`,
    /// rendering templates and skipping ignored names.
    fn copy_directory(
        &self,
        subdirectory: &Path,
        to: &Path,
        templates: &Templates,
        scope: &Arc<dyn Scope>,
    ) -> Result<()> {
        let from = self.directory.join(subdirectory);
        let copy_error = |error: std::io::Error| {
            Box::new(Diagnostic::input(format!(
                "`{}` cannot be copied to `{}`: {error}",
                from.display(),
                to.display()
            )))
        };
        fs::create_dir_all(to.join(subdirectory)).map_err(copy_error)?;
        let mut names: Vec<_> = fs::read_dir(&from)
            .map_err(copy_error)?
            .flatten()
            .map(|entry| entry.file_name())
            .collect();
        names.sort();
        for name in names {
            let path = subdirectory.join(&name);
            let text = path.to_string_lossy();
            if self.ignored.iter().any(|pattern| pattern.is_found_in(&text)) {
                continue;
            }
            let (source, target) = (self.directory.join(&path), to.join(&path));
            if source.is_symlink() {
                drop(fs::remove_file(&target));
                let link = || std::os::unix::fs::symlink(fs::read_link(&source)?, &target);
                link().map_err(copy_error)?;
            } else if source.is_dir() {
                self.copy_directory(&path, to, templates, scope)?;
            } else if let Some(target) =
                rendered_path(&path).map(|rendered_name| to.join(rendered_name))
            {
                let text = templates.render_file(
                    &Source::read(&source)?,
                    &[("keep_trailing_newline", "true".into())],
                    scope,
                );
                let text = text.map_err(|error| {
                    error.note(format!("in the skeleton template `{}`", source.display()))
                })?;
                fs::write(target, text.to_string()).map_err(copy_error)?;
            } else {
                fs::copy(&source, &target).map_err(copy_error)?;
            }
        }
        Ok(())
    }
}

/// Returns the path without `.j2` if the file should be rendered, or else `None`. Files in a role's
/// `templates` directory are the role's own templates and are copied unchanged.
fn rendered_path(path: &Path) -> Option<PathBuf> {
    let parts: Vec<_> = path.iter().collect();
    let is_role_template = parts.first().is_some_and(|part| *part == "templates")
        || parts.first().is_some_and(|part| *part == "roles")
            && parts.get(2).is_some_and(|part| *part == "templates");
    path.extension()
        .filter(|extension| *extension == "j2" && !is_role_template)
        .map(|_| path.with_extension(""))
}

/// Returns the default variables for a role skeleton, as Ansible documents them.
pub(super) fn role_variables(name: &str, kind: &str) -> Vec<(&'static str, Value)> {
    let text = |text: &str| Value::str(text);
    vec![
        ("role_name", text(name)),
        ("role_type", text(kind)),
        ("author", text("your name")),
        ("description", text("your role description")),
        ("company", text("your company (optional)")),
        ("license", text("license (GPL-2.0-or-later, MIT, etc)")),
        ("issue_tracker_url", text("http://example.com/issue/tracker")),
        ("repository_url", text("http://example.com/repository")),
        ("documentation_url", text("http://docs.example.com")),
        ("homepage_url", text("http://example.com")),
        ("min_ansible_version", text("2.2")),
        ("dependencies", Value::list([])),
    ]
}

/// Returns the default variables for a collection skeleton.
pub(super) fn collection_variables(namespace: &str, name: &str) -> Vec<(&'static str, Value)> {
    let text = |text: &str| Value::str(text);
    vec![
        ("namespace", text(namespace)),
        ("collection_name", text(name)),
        ("version", text("1.0.0")),
        ("readme", text("README.md")),
        ("authors", Value::list([text("your name <example@domain.com>")])),
        ("description", text("your collection description")),
        ("license", Value::list([text("GPL-2.0-or-later")])),
        ("tags", Value::list([])),
        ("dependencies", Value::from(Map::default())),
        ("repository", text("http://example.com/repository")),
        ("documentation", text("http://docs.example.com")),
        ("homepage", text("http://example.com")),
        ("issues", text("http://example.com/issue/tracker")),
        ("build_ignore", Value::list([])),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn templates_of_a_role_stay_templates() {
        let of = |path: &str| rendered_path(Path::new(path)).map(|path| path.display().to_string());
        assert_eq!(of("README.md.j2").as_deref(), Some("README.md"));
        assert_eq!(of("tests/templates/x.j2").as_deref(), Some("tests/templates/x"));
        assert_eq!(
            [of("templates/a.conf.j2"), of("roles/web/templates/a.j2"), of("files/x")],
            [None, None, None]
        );
    }
}
