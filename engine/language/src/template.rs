//! Renders Ansible's templates and expressions to values that are known, secret, or unknown until apply.
//!
//! `syntax` reads templates, `values` holds what they compute with, `rendering` runs them, `filters`, `jinja_tests`, `lookups` and
//! `functions` are what they can use, and `environment` puts these together. Each of these imports only what stands before it.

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
mod scope;
mod syntax;
mod values;

use crate::diagnostic::Result;
use crate::plugins::Question;
use crate::source::{Place, Source};
use crate::vault::Vault;
use crate::yaml::Node;
pub use crate::yaml::{to_folded_yaml, to_indented_yaml, to_yaml};
use environment::Environments;
use modules::value::Value;
pub use plugins::missing;
pub use rendering::condition::{Condition, lone, reads_variables};
pub use rendering::memory::Allocator;
use rendering::{condition, evaluate, files, gaps, plugins as user_plugins, variables};
use scope::cache::{FileKey, NodeKey, RenderCache};
pub use scope::configured::{Configured, configure, managed};
pub use scope::guess::guessing;
pub use scope::omit::OMIT;
pub use scope::{Binding, Scope, Scopes};
use std::path::PathBuf;
use std::sync::Arc;
pub use syntax::free_variables::Names;
pub use syntax::truth_values::{Kind, NoTruthValue};
use values::frame::{Engine, Frame};
use values::{convert, errors, node_values};

/// Renders templates. One for the whole run; it caches what it has parsed.
#[derive(Default)]
pub struct Templates {
    environments: Arc<Environments>,
    files: RenderCache<FileKey, Value>,
    values: RenderCache<NodeKey, Value>,
    conditions: RenderCache<NodeKey, Condition>,
}

impl Templates {
    /// Returns a renderer that has Ansible's filters, tests, lookups and global functions.
    pub fn new() -> Templates {
        Templates::default()
    }

    /// Returns a renderer that also decrypts values with these passwords.
    pub fn decrypting(vault: Arc<Vault>) -> Templates {
        Templates { environments: Arc::new(Environments::new(vault)), ..Templates::default() }
    }

    /// Returns the vault that decrypts encrypted values.
    pub fn vault(&self) -> &Arc<Vault> {
        self.environments.vault()
    }

    /// Returns the warnings that templates have caused since the last call. Each is returned once per run.
    pub fn take_warnings(&self) -> Vec<crate::diagnostic::Diagnostic> {
        self.environments.take_warnings()
    }

    /// Starts a rendering: clears the recorded undefined names and returns a new frame over this scope.
    fn frame(&self, scope: &Arc<dyn Scope>) -> Arc<Frame> {
        errors::forget_misses();
        Frame::new(scope.clone(), self.environments.clone())
    }

    /// Marks registered secrets in the result, and reports it to the scope if it contains any secret.
    fn report_secrets(&self, value: Result<Value>, scope: &Arc<dyn Scope>) -> Result<Value> {
        let value = self.vault().mark_registered(value?);
        if value.has_secret() {
            scope.hear(&value);
        }
        Ok(value)
    }

    /// Renders every template in `node`, recursively; dictionary entries and list items that are `omit` are left out.
    /// A lone `{{ expression }}` keeps its type. What depends on an unknown value is unknown, as deep down as possible.
    ///
    /// # Errors
    /// Undefined names (kind `Undefined`, with the nearest defined name) and template errors, at their place in `node`.
    pub fn value(&self, node: &Node, scope: &Arc<dyn Scope>) -> Result<Value> {
        // Most that tasks say is no template.
        match node_values::constant(node) {
            Some(value) => self.report_secrets(Ok(value), scope),
            None => {
                let render = || evaluate::node_value(node, &self.frame(scope));
                self.report_secrets(self.values.of(NodeKey(node.clone()), scope, render), scope)
            }
        }
    }

    /// Evaluates a bare expression (`when`, `that`, `until`, `changed_when`): booleans, or text with an expression.
    ///
    /// # Errors
    /// As for [`Templates::value`], and results that are neither true nor false.
    pub fn condition(&self, node: &Node, scope: &Arc<dyn Scope>) -> Result<Condition> {
        let judge = || condition::condition(node, &self.frame(scope));
        if node.as_str().is_some() { self.conditions.of(NodeKey(node.clone()), scope, judge) } else { judge() }
    }

    /// Checks the syntax of every template in a node, without rendering.
    ///
    /// # Errors
    /// The first syntax error.
    pub fn readable(&self, node: &Node) -> Result<()> {
        self.environments.check(node)
    }

    /// Checks that a node can be a condition and that its expression parses.
    ///
    /// # Errors
    /// It is a list or dictionary, or has a syntax error.
    pub fn readable_condition(&self, node: &Node) -> Result<()> {
        self.environments.check_condition(node)
    }

    /// Returns why a condition cannot evaluate to a boolean, by static analysis; `None` if it may, or if broken conditionals are allowed.
    /// `variable` gives the types of variables, as far as they are known.
    pub fn no_truth_value(&self, condition: &str, variable: &dyn Fn(&str) -> Option<Kind>) -> Option<NoTruthValue> {
        syntax::truth_values::missing(condition, variable).filter(|_| !scope::configured::allows_broken_conditions())
    }

    /// Returns the variables that a template reads (`condition`: a bare expression).
    ///
    /// # Errors
    /// Why it cannot be read.
    pub fn names(&self, text: &str, place: &Place, condition: bool) -> Result<Names> {
        match condition {
            true => condition::names(text, place),
            false => variables::names(text, place),
        }
    }

    /// Renders a template file's text; the result is text, unknown, or secret text.
    ///
    /// # Errors
    /// As for [`Templates::value`], at the place in the file; `place` is the file's start.
    pub fn text(&self, text: &str, place: &Place, scope: &Arc<dyn Scope>) -> Result<Value> {
        self.report_secrets(files::render_file(text, &[], place, &self.frame(scope)), scope)
    }

    /// Renders a template file, with Jinja's options (`trim_blocks`, `block_start_string`, …) where its header has none. The result is
    /// cached for scopes that agree on every variable that it reads.
    ///
    /// # Errors
    /// As for [`Templates::text`].
    pub fn file(&self, file: &Source, options: &[(&'static str, String)], scope: &Arc<dyn Scope>) -> Result<Value> {
        let place = Place { source: file.clone(), line: 1, column: 1, length: 0 };
        let render = || files::render_file(file.text(), options, &place, &self.frame(scope));
        self.report_secrets(self.files.of(FileKey(file.clone(), options.to_vec()), scope, render), scope)
    }

    /// Renders an argument partially, for a plan: [`modules::value::GAP`] stands for each value known only after apply and for parts that
    /// depend on one, [`crate::vault::REDACTED`] for secrets. Returns `None` if the rest cannot be rendered either.
    pub fn sketch(&self, node: &Node, scope: &Arc<dyn Scope>) -> Option<String> {
        gaps::text_with_gaps(node, &self.frame(scope))
    }

    /// Renders a template file partially, as `sketch` does, with placeholders for unknown values and secrets.
    pub fn sketch_file(&self, file: &Source, options: &[(&'static str, String)], scope: &Arc<dyn Scope>) -> Option<String> {
        let place = Place { source: file.clone(), line: 1, column: 1, length: 0 };
        gaps::file_with_gaps(file.text(), options, &place, &self.frame(scope))
    }

    /// Answers a question of a Python plugin that runs outside a template, such as a variable's value; `None` if what it asks for does not
    /// exist.
    ///
    /// # Errors
    /// As for [`Templates::value`].
    pub fn answer(&self, question: Question, scope: &Arc<dyn Scope>) -> Result<Option<Value>> {
        let (frame, place) = (self.frame(scope), Place::nowhere("a plugin"));
        let mut missing = false;
        let answer = || {
            let answer = user_plugins::answer(question, &frame).map_err(|e| Box::new(errors::diagnose(&e, &place, None, &frame)))?;
            missing = answer.is_none();
            Ok(convert::to_jinja(answer.unwrap_or(Value::Null)))
        };
        let value = self.report_secrets(evaluate::as_data(&place, &frame, || frame.run(answer)), scope)?;
        Ok(Some(value).filter(|_| !missing))
    }

    /// Runs a lookup as `with_NAME:` does on a task of this module; the answer is a list.
    ///
    /// # Errors
    /// Those of rendering `terms`, and what the lookup cannot find.
    pub fn lookup(&self, name: &str, terms: &Node, module: &str, scope: &Arc<dyn Scope>) -> Result<Value> {
        self.report_secrets(lookups::with(name, terms, module, &self.frame(scope)), scope)
    }
}

/// Returns the files that a pattern with `*`, `?` and `[…]` stands for.
pub fn glob(pattern: &std::path::Path) -> Vec<PathBuf> {
    filters::text::paths::glob(pattern)
}

/// Returns the bytes of a text in an encoding; without a name in UTF-8.
///
/// # Errors
/// Unknown encodings, and characters that one does not have.
pub fn encoded(text: &str, encoding: &str) -> Result<Vec<u8>> {
    let wrong = |e: minijinja::Error| Box::new(crate::diagnostic::Diagnostic::input(e.detail().unwrap_or("unknown encoding")));
    filters::text::charset::encoded(text, encoding).map_err(wrong)
}

/// Returns the time by the clock of this machine, in the form that `strftime` takes.
pub fn local_time(pattern: &str) -> String {
    filters::dates::clock(pattern)
}
