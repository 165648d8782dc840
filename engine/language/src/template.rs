//! Renders Ansible templates and expressions to values that are known, secret, or unknown until
//! apply.
//!
//! `syntax` parses templates, `values` defines their runtime values, and `rendering` evaluates
//! them. `filters`, `jinja_tests`, `lookups` and `functions` provide the built-ins, and
//! `environment` assembles everything. Each module imports only those listed before it, and
//! `before_2_19`, which has the rules of older versions of ansible-core.

pub(crate) mod before_2_19;
mod datetime;
mod environment;
mod filters;
mod functions;
#[cfg(test)]
mod golden_tests;
mod jinja_tests;
mod lookups;
mod plugins;
mod rendering;
pub(crate) mod scope;
mod syntax;
pub(crate) mod values;

use crate::confinement::Identity;
use crate::diagnostic::Result;
use crate::plugins::PluginRequest;
use crate::source::{Source, SourceLocation};
use crate::vault::Vault;
use crate::yaml::Node;
pub use crate::yaml::{to_folded_yaml, to_yaml};
pub use before_2_19::fact_value;
use environment::Environments;
pub use plugins::missing_plugin_error;
use protocol::model::text::Text;
use protocol::value::Value;
pub use rendering::allocator::Allocator;
pub use rendering::condition::{Condition, reads_variables, sole_expression};
use rendering::{condition, evaluate, files, partial, plugins as user_plugins, variables};
use scope::cache::{FileKey, NodeKey, RenderCache};
pub use scope::omit::OMIT;
pub use scope::settings::{TemplateSettings, ansible_managed, configure, user_name};
pub use scope::speculation::speculatively;
pub use scope::volatile::{are_volatile_values_constant, with_constant_volatile_values};
pub use scope::{Binding, FixedScope, Scope, Scopes};
use std::path::PathBuf;
use std::sync::Arc;
pub use syntax::free_variables::TemplateReferences;
pub use syntax::non_boolean::{NonBooleanCondition, NonBooleanType};
use values::frame::{Engine, Frame, RootFrame};
pub use values::identify::files::doubt_files_below;
pub use values::unreadable::{UnreadableSource, unreadable_sources_in};
use values::{convert, errors, identify, node_values, unreadable};

/// The template renderer. One instance serves the whole run and caches parsed templates.
#[derive(Default)]
pub struct Templates {
    environments: Arc<Environments>,
    file_cache: RenderCache<FileKey, Value>,
    value_cache: RenderCache<NodeKey, Value>,
    condition_cache: RenderCache<NodeKey, Condition>,
}

impl Templates {
    /// Creates a renderer with Ansible's filters, tests, lookups and global functions.
    pub fn new() -> Templates {
        Templates::default()
    }

    /// Creates a renderer that also decrypts values with this vault's passwords.
    pub fn with_vault(vault: Arc<Vault>) -> Templates {
        Templates { environments: Arc::new(Environments::new(vault)), ..Templates::default() }
    }

    /// Returns the vault that decrypts encrypted values.
    pub fn vault(&self) -> &Arc<Vault> {
        self.environments.vault()
    }

    /// Returns the warnings that templates have caused since the last call. Each is returned once
    /// per run.
    pub fn take_warnings(&self) -> Vec<crate::diagnostic::Diagnostic> {
        self.environments.take_warnings()
    }

    /// Starts a rendering: clears the recorded undefined names and returns a new frame over this
    /// scope.
    fn new_frame(&self, scope: &Arc<dyn Scope>) -> RootFrame {
        errors::clear_failed_lookups();
        RootFrame::new(scope.clone(), self.environments.clone())
    }

    /// Calls `render` with a new frame. If it fails on an undefined variable that an undecryptable
    /// file may define, calls it again with such variables treated as unknown.
    fn render_in_frame<T>(
        &self,
        scope: &Arc<dyn Scope>,
        render: impl Fn(&Arc<Frame>) -> Result<T>,
    ) -> Result<T> {
        match render(&self.new_frame(scope)) {
            Err(error) if error.kind == crate::diagnostic::Kind::Undefined => {
                unreadable::with_all_defined(|| render(&self.new_frame(scope)))
                    .unwrap_or(Err(error))
            }
            result => result,
        }
    }

    /// Returns a digest of files and directories, and of the variables that they may read, so that
    /// `engine diff` can compare them between revisions.
    pub fn identify_paths(&self, paths: &[PathBuf], scope: &Arc<dyn Scope>) -> Identity {
        identify::identify_paths(paths, &self.new_frame(scope))
    }

    /// Like `identify_paths`, for the files that a partly unknown name may refer to. `kind` is `files`
    /// or `templates`, and `pattern` has `*` for the unknown parts.
    pub fn identify_matches(&self, kind: &str, pattern: &str, scope: &Arc<dyn Scope>) -> Identity {
        identify::identify_matches(kind, pattern, &self.new_frame(scope))
    }

    /// Marks strings that contain a `register_secret` value as secret. If the result contains any
    /// secret, passes it to the scope (`Scope::hear`) for redaction in messages.
    fn report_secrets(&self, value: Result<Value>, scope: &Arc<dyn Scope>) -> Result<Value> {
        let value = self.vault().mark_registered(value?);
        if value.has_secret() {
            scope.hear(&value);
        }
        Ok(value)
    }

    /// Renders every template in `node`, recursively. Dictionary entries and list items that
    /// evaluate to `omit` are dropped. A lone `{{ expression }}` keeps its type. Only the innermost
    /// values that depend on an unknown value become unknown.
    ///
    /// # Errors
    /// An undefined name (kind `Undefined`, with the most similar defined name) or a template
    /// error, located in `node`.
    pub fn render_value(&self, node: &Node, scope: &Arc<dyn Scope>) -> Result<Value> {
        // Most task values contain no template.
        match node_values::constant_value(node) {
            Some(value) => self.report_secrets(Ok(value), scope),
            None => {
                let render =
                    || self.render_in_frame(scope, |frame| evaluate::render_node(node, frame));
                self.report_secrets(
                    self.value_cache.get_or_render(NodeKey(node.clone()), scope, render),
                    scope,
                )
            }
        }
    }

    /// Renders the value of `loop`.
    ///
    /// # Errors
    /// The same as [`Templates::render_value`].
    pub fn render_loop_items(&self, node: &Node, scope: &Arc<dyn Scope>) -> Result<Value> {
        if !before_2_19::loops_keep_omit() {
            return self.render_value(node, scope);
        }
        let items = self.render_in_frame(scope, |frame| evaluate::render_loop_node(node, frame));
        self.report_secrets(items, scope)
    }

    /// Evaluates a condition (`when`, `that`, `until`, `changed_when`): a boolean, or a string with
    /// a bare expression.
    ///
    /// # Errors
    /// The same as [`Templates::render_value`]. Also fails if the result is not a boolean.
    pub fn evaluate_condition(&self, node: &Node, scope: &Arc<dyn Scope>) -> Result<Condition> {
        let evaluate_condition =
            || self.render_in_frame(scope, |frame| condition::evaluate_condition(node, frame));
        if node.as_str().is_some() {
            self.condition_cache.get_or_render(NodeKey(node.clone()), scope, evaluate_condition)
        } else {
            evaluate_condition()
        }
    }

    /// Checks the syntax of every template in a node, without rendering.
    ///
    /// # Errors
    /// The first syntax error.
    pub fn check_syntax(&self, node: &Node) -> Result<()> {
        self.environments.check_syntax(node)
    }

    /// Checks that a node can be a condition and that its expression parses.
    ///
    /// # Errors
    /// It is a list or dictionary, or has a syntax error.
    pub fn check_condition_syntax(&self, node: &Node) -> Result<()> {
        self.environments.check_condition_syntax(node)
    }

    /// Uses static analysis to find why a condition cannot evaluate to a boolean. Returns `None` if
    /// it can, or if broken conditionals are allowed. `variable` returns a variable's type, if
    /// known.
    pub fn non_boolean_reason(
        &self,
        condition: &str,
        variable: &dyn Fn(&str) -> Option<NonBooleanType>,
    ) -> Option<NonBooleanCondition> {
        syntax::non_boolean::find_non_boolean(condition, variable)
            .filter(|_| !scope::settings::allows_broken_conditions())
    }

    /// Returns the variables that a template reads. If `is_condition` is true, the text is a bare
    /// expression.
    ///
    /// # Errors
    /// The text has a syntax error.
    pub fn variables_read(
        &self,
        text: &str,
        location: &SourceLocation,
        is_condition: bool,
    ) -> Result<TemplateReferences> {
        match is_condition {
            true => condition::variables_read(text, location),
            false => variables::variables_read(text, location),
        }
    }

    /// Renders the content of a template file. The result is a string, a secret string or unknown.
    ///
    /// # Errors
    /// The same as [`Templates::render_value`], located in the file. `location` is the start of the
    /// file.
    pub fn render_text(
        &self,
        text: &str,
        location: &SourceLocation,
        scope: &Arc<dyn Scope>,
    ) -> Result<Value> {
        self.report_secrets(files::render_file(text, &[], location, &self.new_frame(scope)), scope)
    }

    /// Renders a template file. The Jinja `options` (`trim_blocks`, `block_start_string`, …) apply
    /// unless the file's header overrides them. The result is cached for scopes that agree on every
    /// variable that the template reads.
    ///
    /// # Errors
    /// The same as [`Templates::render_text`].
    pub fn render_file(
        &self,
        file: &Source,
        options: &[(&'static str, String)],
        scope: &Arc<dyn Scope>,
    ) -> Result<Value> {
        let location = SourceLocation { source: file.clone(), line: 1, column: 1, length: 0 };
        let render = || {
            self.render_in_frame(scope, |frame| {
                files::render_file(file.text(), options, &location, frame)
            })
        };
        self.report_secrets(
            self.file_cache.get_or_render(FileKey(file.clone(), options.to_vec()), scope, render),
            scope,
        )
    }

    /// Renders an argument for a plan, with gaps for secrets, for unknown values and for the parts that depend
    /// on them. Returns `None` if the rest cannot be rendered either.
    pub fn render_with_gaps(&self, node: &Node, scope: &Arc<dyn Scope>) -> Option<Text> {
        let try_render = || partial::render_string_partially(node, &self.new_frame(scope));
        try_render().or_else(|| unreadable::with_all_defined(try_render).flatten())
    }

    /// Like `render_with_gaps`, for a template file.
    pub fn render_file_with_gaps(
        &self,
        file: &Source,
        options: &[(&'static str, String)],
        scope: &Arc<dyn Scope>,
    ) -> Option<Text> {
        let location = SourceLocation { source: file.clone(), line: 1, column: 1, length: 0 };
        let try_render = || {
            partial::render_file_partially(file.text(), options, &location, &self.new_frame(scope))
        };
        try_render().or_else(|| unreadable::with_all_defined(try_render).flatten())
    }

    /// Handles a request from a Python plugin that runs outside a template, such as a variable
    /// lookup. Returns `None` if the requested item does not exist.
    ///
    /// # Errors
    /// The same as [`Templates::render_value`].
    pub fn handle_plugin_request(
        &self,
        request: PluginRequest,
        scope: &Arc<dyn Scope>,
    ) -> Result<Option<Value>> {
        let (frame, location) = (self.new_frame(scope), SourceLocation::synthetic("a plugin"));
        let mut missing = false;
        let compute_reply = || {
            let reply = user_plugins::handle_plugin_request(request, &frame)
                .map_err(|e| Box::new(errors::to_diagnostic(&e, &location, None, &frame)))?;
            missing = reply.is_none();
            Ok(convert::to_jinja(reply.unwrap_or(Value::Null)))
        };
        let value = self.report_secrets(
            evaluate::compute_as_data(&location, &frame, || frame.run_as_current(compute_reply)),
            scope,
        )?;
        Ok((!missing).then_some(value))
    }

    /// Runs a lookup as `with_NAME:` does on a task that uses `module`. The result is a list.
    ///
    /// # Errors
    /// Rendering `terms` fails, or the lookup does not find what it needs.
    pub fn lookup(
        &self,
        name: &str,
        terms: &Node,
        module: &str,
        scope: &Arc<dyn Scope>,
    ) -> Result<Value> {
        let found = self
            .render_in_frame(scope, |frame| lookups::run_loop_lookup(name, terms, module, frame));
        self.report_secrets(found, scope)
    }
}

/// Returns the files that match a glob pattern with `*`, `?` and `[…]`.
pub fn glob(pattern: &std::path::Path) -> Vec<PathBuf> {
    filters::text::paths::glob(pattern)
}

/// Encodes a string in the named encoding, or in UTF-8 if the name is empty.
///
/// # Errors
/// The encoding is unknown or cannot represent a character.
pub fn encode_string(text: &str, encoding: &str) -> Result<Vec<u8>> {
    let encoding_error = |e: minijinja::Error| {
        Box::new(crate::diagnostic::Diagnostic::input(e.detail().unwrap_or("unknown encoding")))
    };
    filters::text::charset::encode_string(text, encoding).map_err(encoding_error)
}

/// Formats the controller's current local time with a `strftime` pattern.
pub fn format_current_time(pattern: &str) -> String {
    filters::dates::format_current_time(pattern)
}
