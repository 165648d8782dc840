//! Steps that validate variables against the `argument_specs` of a role or of a playbook
//! (`validate_argspec`).

use super::{PlayExpander, implicit_task};
use crate::graph::{Context, StepKind};
use crate::vars::RoleInstance;
use language::diagnostic::{Diagnostic, Result};
use language::source::SourceLocation;
use language::yaml::{Data, Node};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The extensions tried for a playbook's `.meta` file, in order.
const META_EXTENSIONS: [&str; 4] = [".yml", ".yaml", ".json", ""];

/// Ansible's error message for an unnamed play.
const UNNAMED_PLAY_MESSAGE: &str = "A play name is required when validate_argspec is True. Alternatively, set validate_argspec to the name of an argument spec.";

/// Returns the absolute form of a path, for messages.
fn absolute_text(path: &Path) -> String {
    std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf()).display().to_string()
}

/// Formats paths as a bulleted list of absolute paths, one per line.
fn bulleted_paths(paths: &[PathBuf]) -> String {
    paths.iter().map(|path| format!("\n  - {}", absolute_text(path))).collect()
}

/// The role or play whose arguments are validated.
struct ValidationTarget<'a> {
    /// `role` or `play`.
    kind: &'a str,
    name: &'a str,
    /// The entry in `argument_specs`.
    entry: &'a str,
    /// The directory or file that contains the specs.
    path: &'a Path,
    /// The source location that requested the validation.
    location: &'a SourceLocation,
}

impl PlayExpander<'_> {
    /// Adds the step that checks the arguments of a role, if its `argument_specs` have the entry
    /// point `entry`. As in Ansible, `tasks_from: install.yml` does not select the entry `install`.
    pub(super) fn add_role_validation(
        &mut self,
        instance: &Arc<RoleInstance>,
        entry: &str,
        context: &Context,
        location: &SourceLocation,
    ) {
        let role = &instance.role;
        let Some(spec) = role.argument_specs.as_ref().and_then(|specs| specs.get(entry)) else {
            return;
        };
        let Some(options) =
            spec.get("options").filter(|o| o.as_map().is_some_and(|pairs| !pairs.is_empty()))
        else {
            return;
        };
        let path = std::path::absolute(&role.path).unwrap_or_else(|_| role.path.clone());
        let name = role.name.rsplit('.').next().unwrap_or(&role.name);
        let description = spec
            .get("short_description")
            .map(|d| format!(" - {}", d.raw_value()))
            .unwrap_or_default();
        let title = format!("Validating arguments against arg spec '{entry}'{description}");
        let subject = ValidationTarget { kind: "role", name, entry, path: &path, location };
        self.add_validation_step(&subject, options, &title, context, true);
    }

    /// Adds the step that validates a play's variables, if it has `validate_argspec`.
    ///
    /// # Errors
    /// If the play needs a name and has none, or if the spec does not exist.
    pub(super) fn add_play_validation(&mut self, context: &Context) -> Result<()> {
        let checked = self.add_validation_from_meta_file(context);
        checked.map_err(|error| {
            Box::new(error.with_ansible_context("Error processing keyword 'validate_argspec'"))
        })
    }

    /// Reads the play's argument spec from the `.meta` file next to the playbook and adds the
    /// validation step. Does nothing without `validate_argspec`.
    fn add_validation_from_meta_file(&mut self, context: &Context) -> Result<()> {
        let play = self.play.play.clone();
        let Some(keyword_node) = &play.validate_argspec else { return Ok(()) };
        let scope = self.scope(context);
        let value = self.compiler.templates.render_value(keyword_node, &scope)?;
        let stem = play.path.with_extension("");
        let meta_files: Vec<PathBuf> = META_EXTENSIONS
            .iter()
            .map(|extension| PathBuf::from(format!("{}.meta{extension}", stem.display())))
            .collect();
        let file = meta_files.iter().find(|path| path.is_file());
        let no_file_message = || {
            format!("A playbook meta file is required. Considered:{}", bulleted_paths(&meta_files))
        };
        let entry = match (value.as_bool(), value.as_str()) {
            (Some(false), _) => return Ok(()),
            (_, Some(name)) if name == language::template::OMIT => return Ok(()),
            (None, Some(name)) if !name.is_empty() => name.to_owned(),
            _ => {
                let name = play
                    .name
                    .as_ref()
                    .map(|name| self.compiler.templates.render_value(name, &scope))
                    .transpose();
                let name = name.map_err(|error| {
                    Box::new(error.with_ansible_context("Error processing keyword 'name'"))
                })?;
                let error = Diagnostic::input(
                    "`validate_argspec: true` uses the play's name as the spec name, but the play has no name",
                );
                let error = error
                    .at(keyword_node.place())
                    .hint("name the play, or write the name of a spec in place of `true`");
                let message = if file.is_some() {
                    UNNAMED_PLAY_MESSAGE.to_owned()
                } else {
                    format!("{UNNAMED_PLAY_MESSAGE} {}", no_file_message())
                };
                let name = name
                    .filter(|name| !matches!(name.as_str(), Some("" | language::template::OMIT)));
                name.ok_or_else(|| error.with_ansible_message(message))?.to_string()
            }
        };
        let Some(path) = file else {
            let error = Diagnostic::input(
                "`validate_argspec` needs a file with `argument_specs` beside the playbook",
            )
            .at(keyword_node.place());
            let error = error
                .note(format!("looked for {}", language::files::format_path_list(&meta_files)));
            return Err(Box::new(error.with_ansible_message(no_file_message())));
        };
        let document = self.compiler.loader.document(path)?;
        let specs = document.as_ref().and_then(|document| document.get("argument_specs"));
        let Some(spec) = specs.and_then(|specs| specs.get(&entry)) else {
            let spec_names: Vec<&str> = specs
                .and_then(Node::as_map)
                .unwrap_or_default()
                .iter()
                .filter_map(|(name, _)| name.as_str())
                .collect();
            let error =
                Diagnostic::input(format!("`{}` has no argument spec `{entry}`", path.display()))
                    .at(keyword_node.place());
            let error = error
                .with_ansible_message(format!(
                    "No argument spec named '{entry}' in {}.",
                    absolute_text(path)
                ))
                .suggest_similar(&entry, spec_names);
            return Err(Box::new(error.hint(format!(
                "write at least `argument_specs: {{{entry}: {{options: {{}}}}}}`"
            ))));
        };
        let empty_options = Node::new(spec.place().clone(), Data::Map(Vec::new()));
        let path = std::path::absolute(path).unwrap_or_else(|_| path.clone());
        let subject = ValidationTarget {
            kind: "play",
            name: &entry,
            entry: &entry,
            path: &path,
            location: keyword_node.place(),
        };
        let title = format!("Validating arguments against arg spec {entry}");
        let is_tagged = !play.keywords.tags.is_empty();
        self.add_validation_step(
            &subject,
            spec.get("options").unwrap_or(&empty_options),
            &title,
            context,
            !is_tagged,
        );
        Ok(())
    }

    /// Adds a `validate_argument_spec` step that checks variables against `options`. If `always` is
    /// true, the step is tagged `always`.
    fn add_validation_step(
        &mut self,
        subject: &ValidationTarget<'_>,
        options: &Node,
        title: &str,
        context: &Context,
        always: bool,
    ) {
        let text = |text: &str| Node::new(subject.location.clone(), Data::Str(text.into()));
        let literal = |node: Node| Node::new(node.place().clone(), Data::Unsafe(node));
        let path = subject.path.display().to_string();
        let validation_context = [
            ("type", subject.kind),
            ("name", subject.name),
            ("argument_spec_name", subject.entry),
            ("path", &path),
        ];
        let validation_context =
            validation_context.map(|(key, value)| (text(key), text(value))).to_vec();
        let args = vec![
            ("argument_spec".to_string(), literal(options.clone())),
            (
                "validate_args_context".to_string(),
                literal(Node::new(subject.location.clone(), Data::Map(validation_context))),
            ),
        ];
        let title = literal(text(title));
        let task = implicit_task(
            "ansible.builtin.validate_argument_spec",
            subject.location.clone(),
            subject.path,
            title,
            args,
        );
        let mut step_context = context.clone();
        if always && !step_context.tags.iter().any(|t| t == "always") {
            step_context.tags.push("always".into());
        }
        if self.compiler.selection.selects(&step_context.tags) {
            self.push_step(StepKind::Task(Arc::new(task)), step_context, context);
        }
    }
}
