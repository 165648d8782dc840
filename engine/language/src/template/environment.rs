//! The Jinja environments with all of Ansible's built-ins. There is one environment per syntax, and
//! each compiles a template only once.

use super::functions::{globals, loops, macros, methods, operators};
use super::rendering::{self, condition, evaluate, files, partial, printed};
use super::scope::settings::allows_broken_conditions;
use super::syntax::delimiters::Syntax;
use super::syntax::rewrite::{self, OutputMode, rewrite};
use super::syntax::{is_template, template_name};
use super::values::errors::syntax_diagnostic;
use super::values::frame::{Engine, Frame};
use super::values::undefined::{ChainableUndefined, ForeignNames, MissingElse, Placeholder};
use super::values::{comparison, containers, limits, sequences, taint};
use super::{filters, jinja_tests, plugins};
use crate::diagnostic::Diagnostic;
use crate::locks;
use crate::plugins::Kind;
use crate::source::SourceLocation;
use crate::vault::Vault;
use crate::yaml::{Data, Node};
use indexmap::IndexMap;
use minijinja::{AutoEscape, Environment, Error, UndefinedBehavior, Value as JinjaValue};
use std::borrow::Cow;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, RwLock};

/// Maximum number of compiled templates in an environment before it is replaced with a new one.
const MAX_CACHED_TEMPLATES: usize = 20_000;

/// Maximum number of distinct warnings in a run. Further warnings are dropped.
const MAX_WARNINGS: usize = 20;

/// The environments of a run, one per syntax.
#[derive(Default)]
pub(super) struct Environments {
    /// This list is short, because nearly all templates use the default syntax.
    by_syntax: RwLock<Vec<(Syntax, Arc<LoadedEnvironment>)>>,
    vault: Arc<Vault>,
    /// Each warning, and whether `take_warnings` has already returned it.
    warnings: Mutex<IndexMap<String, bool>>,
}

/// An environment and its compiled templates.
struct LoadedEnvironment {
    environment: Environment<'static>,
    /// The number of compiled templates.
    template_count: Arc<AtomicUsize>,
    /// The plugin generation when the environment was created. Users' plugins can override its
    /// filters.
    plugin_generation: usize,
}

impl Environments {
    /// Creates environments that decrypt values with this vault.
    pub(super) fn new(vault: Arc<Vault>) -> Environments {
        Environments { vault, ..Environments::default() }
    }

    /// Returns the warnings that were recorded since the last call.
    pub(super) fn take_warnings(&self) -> Vec<Diagnostic> {
        let mut warnings = locks::lock(&self.warnings);
        let new = warnings.iter_mut().filter_map(|(summary, is_taken)| {
            (!std::mem::replace(is_taken, true)).then_some(summary)
        });
        new.map(|summary| Diagnostic::new(crate::diagnostic::Kind::Template, summary.clone()))
            .collect()
    }

    /// Checks the syntax of every template in a node, without rendering.
    ///
    /// # Errors
    /// The first syntax error.
    pub(super) fn check_syntax(&self, node: &Node) -> crate::diagnostic::Result<()> {
        match node.data() {
            Data::Str(text) if is_template(text) => self.check_text(text, node.place()),
            Data::List(items) => items.iter().try_for_each(|item| self.check_syntax(item)),
            Data::Map(pairs) => pairs.iter().try_for_each(|(key, value)| {
                self.check_syntax(key).and_then(|()| self.check_syntax(value))
            }),
            _ => Ok(()),
        }
    }

    /// Checks that a node can be a condition and that its expression parses.
    ///
    /// # Errors
    /// It is a list or dictionary, or has a syntax error.
    pub(super) fn check_condition_syntax(&self, node: &Node) -> crate::diagnostic::Result<()> {
        match node.data() {
            Data::Str(text) if condition::is_rendered_first(text) => {
                self.check_text(text, node.place())
            }
            Data::Str(text) => condition::expression_to_template(text)
                .map_or(Ok(()), |template| self.check_text(&template, node.place()))
                .map_err(|error| Box::new(condition::with_embedded_template_hint(*error, text))),
            Data::Map(_) | Data::List(_) if !allows_broken_conditions() => {
                Err(Box::new(condition::not_a_string_error(node)))
            }
            _ => Ok(()),
        }
    }

    fn check_text(&self, text: &str, location: &SourceLocation) -> crate::diagnostic::Result<()> {
        let compiled = Syntax::from_header(text).and_then(|(syntax, body, _)| {
            self.for_syntax(&syntax)?
                .environment
                .get_template(&template_name::for_text(body))
                .map(|_| ())
        });
        compiled.map_err(|error| Box::new(syntax_diagnostic(&error, location, None)))
    }

    /// Returns the cached environment for a syntax. Creates a new one if there is none, if it has
    /// `MAX_CACHED_TEMPLATES` templates, or if plugins were added.
    fn for_syntax(&self, syntax: &Syntax) -> Result<Arc<LoadedEnvironment>, Error> {
        let is_usable = |(cached_syntax, loaded): &&(Syntax, Arc<LoadedEnvironment>)| {
            loaded.template_count.load(Ordering::Relaxed) < MAX_CACHED_TEMPLATES
                && loaded.plugin_generation == crate::plugins::search_path_generation()
                && cached_syntax == syntax
        };
        if let Some((_, loaded)) = locks::read(&self.by_syntax).iter().find(is_usable) {
            return Ok(loaded.clone());
        }
        let mut environments = locks::write(&self.by_syntax);
        // Another thread may have created it in the meantime.
        if let Some((_, loaded)) = environments.iter().find(is_usable) {
            return Ok(loaded.clone());
        }
        let loaded = Arc::new(LoadedEnvironment::new(syntax)?);
        environments.retain(|(cached_syntax, _)| cached_syntax != syntax);
        environments.push((syntax.clone(), loaded.clone()));
        Ok(loaded)
    }
}

impl Engine for Environments {
    fn render(&self, syntax: &Syntax, name: &str, names: JinjaValue) -> Result<String, Error> {
        let loaded = self.for_syntax(syntax)?;
        let template = loaded.environment.get_template(name)?;
        // Only a loop or macro can repeat literal text enough to need an output limit.
        if name.contains("{%") {
            limits::render_bounded(&template, names)
        } else {
            template.render(names)
        }
    }

    fn evaluate(
        &self,
        text: &str,
        location: &SourceLocation,
        frame: &Arc<Frame>,
    ) -> crate::diagnostic::Result<JinjaValue> {
        evaluate::evaluate(text, location, frame)
    }

    fn native_names(&self, kind: Kind) -> &'static [&'static str] {
        plugins::native_names(kind)
    }

    fn vault(&self) -> &Arc<Vault> {
        &self.vault
    }

    fn warn(&self, summary: String) {
        let mut warnings = locks::lock(&self.warnings);
        if warnings.len() < MAX_WARNINGS {
            warnings.entry(summary).or_insert(false);
        }
    }
}

impl LoadedEnvironment {
    fn new(syntax: &Syntax) -> Result<LoadedEnvironment, Error> {
        let config = syntax.config()?;
        let plugin_generation = crate::plugins::search_path_generation();
        let template_count = Arc::new(AtomicUsize::new(0));
        let mut environment = Environment::new();
        environment.set_syntax(config.clone());
        environment.set_debug(true);
        environment.set_fuel(Some(limits::MAX_STEPS));
        environment.set_auto_escape_callback(|_| AutoEscape::None);
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_unknown_method_callback(methods::call);
        environment.set_formatter(printed::print);
        let outer_syntax = syntax.clone();
        environment.set_path_join_callback(move |name, parent| {
            let (is_without_context, name) = template_name::strip_no_context_prefix(name)
                .map_or((false, name), |name| (true, name));
            match files::find_included(name, parent, &outer_syntax)
                .map(|(path, text)| template_name::for_file(&path, &text))
            {
                Some(file) => {
                    let file = if template_name::is_partial_render(parent) {
                        template_name::for_partial_render(&file)
                    } else {
                        file
                    };
                    Cow::Owned(if is_without_context {
                        template_name::without_context(&file)
                    } else {
                        file
                    })
                }
                None => Cow::Borrowed(name),
            }
        });
        let counter = template_count.clone();
        environment.set_loader(move |name| {
            let Some(source) = template_name::source_of(name) else { return Ok(None) };
            counter.fetch_add(1, Ordering::Relaxed);
            let printing = match name {
                _ if template_name::is_partial_render(name) => OutputMode::Partial,
                _ if template_name::is_file(name) => OutputMode::Text,
                _ => OutputMode::Value,
            };
            let with_context = template_name::strip_no_context_prefix(name).is_none();
            rewrite(&source, &config, printing, with_context, &plugins::Resolver).map(Some)
        });
        add_functions(&mut environment);
        Ok(LoadedEnvironment { environment, template_count, plugin_generation })
    }
}

/// Marks the names of files that are imported without context.
fn mark_without_context(names: JinjaValue) -> JinjaValue {
    let mark = |name: &JinjaValue| {
        name.as_str().map(|name| JinjaValue::from(template_name::without_context(name)))
    };
    match names.as_object().and_then(|_| names.try_iter().ok()) {
        Some(all) => all.map(|name| mark(&name).unwrap_or(name)).collect(),
        None => mark(&names).unwrap_or(names),
    }
}

/// Wraps a binary operator so that it returns a `Placeholder` operand (a placeholder in partial
/// rendering) instead of computing.
fn placeholder_aware_operator(
    compute: fn(JinjaValue, JinjaValue) -> Result<JinjaValue, Error>,
) -> impl Fn(JinjaValue, JinjaValue) -> Result<JinjaValue, Error> + Send + Sync + 'static {
    let is_gap = |value: &JinjaValue| value.downcast_object_ref::<Placeholder>().is_some();
    move |left, right| match (is_gap(&left), is_gap(&right)) {
        (true, _) => Ok(left),
        (_, true) => Ok(right),
        _ => compute(left, right),
    }
}

/// Registers all filters, tests and globals, and the internal functions that rewritten templates
/// call.
fn add_functions(environment: &mut Environment<'static>) {
    environment.add_function(rewrite::MAKE_MUTABLE, containers::into_mutable);
    environment.add_function(rewrite::ADD, placeholder_aware_operator(operators::add));
    environment.add_function(rewrite::SUBTRACT, placeholder_aware_operator(operators::subtract));
    environment.add_function(rewrite::MULTIPLY, placeholder_aware_operator(operators::multiply));
    environment.add_function(rewrite::DIVIDE, placeholder_aware_operator(operators::divide));
    environment.add_function(
        rewrite::DIVIDE_FLOORED,
        placeholder_aware_operator(operators::divide_floored),
    );
    environment.add_function(rewrite::POWER, placeholder_aware_operator(operators::power));
    environment.add_function(rewrite::MODULO, placeholder_aware_operator(operators::modulo));
    environment
        .add_function(rewrite::CONCATENATE, placeholder_aware_operator(operators::concatenate));
    environment.add_function(rewrite::NEGATE, operators::negate);
    environment.add_function(rewrite::COMPARE, operators::compare_in_chain);
    environment.add_function(rewrite::PREVIOUS_OPERAND, operators::previous_operand);
    environment.add_function(rewrite::SEARCHABLE, sequences::searchable);
    let ordering = |predicate: fn(std::cmp::Ordering) -> bool| {
        move |left: JinjaValue, right: JinjaValue| {
            comparison::order(&left, &right).map(|order| order.is_some_and(predicate))
        }
    };
    environment.add_function(rewrite::LESS, ordering(std::cmp::Ordering::is_lt));
    environment.add_function(rewrite::LESS_OR_EQUAL, ordering(std::cmp::Ordering::is_le));
    environment.add_function(rewrite::GREATER, ordering(std::cmp::Ordering::is_gt));
    environment.add_function(rewrite::GREATER_OR_EQUAL, ordering(std::cmp::Ordering::is_ge));
    environment.add_function(rewrite::ITEMS, loops::iterable);
    environment.add_function(rewrite::FILTERED_LOOP, loops::new_filtered_loop);
    environment.add_function(rewrite::MACRO, macros::wrap);
    environment.add_function(rewrite::BEGIN_CAPTURE, printed::begin_capture);
    environment.add_filter(rewrite::END_CAPTURE, printed::end_capture);
    environment.add_filter(rewrite::NONE_AS_EMPTY, |value: JinjaValue| {
        if value.is_none() { JinjaValue::from("") } else { value }
    });
    environment.add_function(rewrite::MARK_IMPORTED, mark_without_context);
    environment.add_global(rewrite::FOREIGN_NAMES, JinjaValue::from_object(ForeignNames));
    environment.add_global(rewrite::MISSING_ELSE, JinjaValue::from_object(MissingElse));
    environment.add_function(rewrite::CHAIN, ChainableUndefined::begin);
    environment.add_function(rewrite::UNCHAIN, ChainableUndefined::end);
    environment.add_function(rewrite::BEGIN_DEFINED_TEST, rendering::begin_defined_test);
    environment.add_function(rewrite::END_DEFINED_TEST, rendering::end_defined_test);
    environment.add_function(rewrite::END_BRANCH, rendering::end_branch);
    environment.add_function(rewrite::BEGIN_ENCRYPTED, || {
        taint::keep_encrypted(true);
        true
    });
    environment.add_function(rewrite::END_ENCRYPTED, |_: bool, value: JinjaValue| {
        taint::keep_encrypted(false);
        value
    });
    environment.add_function(rewrite::SINGLE_EXPRESSION, printed::record_single_expression);
    environment.add_function(rewrite::RENDER_NESTED, evaluate::render_nested);
    filters::register_filters(environment);
    jinja_tests::add(environment);
    plugins::register_dispatchers(environment);
    globals::register_globals(environment);
    partial::register_functions(environment);
}
