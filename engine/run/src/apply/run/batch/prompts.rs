//! `vars_prompt`: prompts the user for variable values.

use crate::apply::run::{PlayOccurrence, Run};
use crate::graph::Context;
use crate::vars::HostScope;
use language::diagnostic::{Diagnostic, Result};
use language::locks::lock;
use language::yaml::{Data, Node};
use plan::event::Notice;
use playbook::Vars;
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};

/// Prompts for one value. If the flag is true, the input is not echoed.
pub type PromptFn = fn(&str, bool) -> Result<String>;

/// Prompts the user and caches the answers, so that a play prompts only once however often it is
/// loaded.
#[derive(Clone)]
pub struct Prompts {
    /// `None` if the run is not interactive, in which case the defaults are used.
    pub ask: Option<PromptFn>,
    /// If true, warn when the run is not interactive.
    pub warns: bool,
    /// If true, answers to private prompts are redacted in results.
    pub covers: bool,
    answers: Arc<Mutex<HashMap<String, Value>>>,
}

impl Prompts {
    /// Creates prompts without cached answers. `ask` is `None` if the run is not interactive.
    pub fn new(ask: Option<PromptFn>) -> Prompts {
        Prompts { ask, warns: true, covers: true, answers: Arc::default() }
    }

    /// Returns true if the user has answered a prompt.
    pub(crate) fn were_answered(&self) -> bool {
        self.ask.is_some() && !lock(&self.answers).is_empty()
    }
}

impl std::fmt::Debug for Prompts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Prompts({})", self.ask.is_some())
    }
}

/// Resolves a play's `vars_prompt`, except for names that extra variables set. Returns the answers
/// that are plain data, and those that are still to be rendered as templates.
pub(crate) fn resolve_vars_prompt(
    run: &Run,
    occurrence: &PlayOccurrence,
    vars: &Vars,
) -> Result<(Map, Vars)> {
    let (mut data, mut templates) = (Map::default(), Vars::new());
    for prompt in &occurrence.play.vars_prompt {
        let Some(name) = prompt.get("name").map(|n| n.raw_value().to_string()) else { continue };
        if run.fleet.extra.contains_key(&name) {
            continue;
        }
        let value = resolve_prompt(run, prompt, &name, vars)?;
        let is_private = bool_option(prompt, "private", true) && run.options.prompts.covers;
        let is_template = value.as_str().is_some_and(|text| text.contains("{{"))
            && !bool_option(prompt, "unsafe", false);
        match value {
            // As in Ansible, an answer may be a template unless the prompt is marked `unsafe`.
            Value::Str(text) if is_template && !is_private => {
                templates.push((name, Node::new(prompt.place().clone(), Data::Str(text.to_arc()))))
            }
            value => {
                data.insert(Value::str(name), if is_private { value.into_secret() } else { value });
            }
        }
    }
    Ok((data, templates))
}

/// Returns a boolean option of a prompt, or `default` if it is missing or not a boolean.
fn bool_option(prompt: &Node, key: &str, default: bool) -> bool {
    prompt.get(key).map_or(default, |v| bool::from_value(&v.raw_value()).unwrap_or(default))
}

/// Returns the value of one prompt: cached, typed in, or its default if the run is not interactive.
/// With `encrypt` the value is hashed.
fn resolve_prompt(run: &Run, prompt: &Node, name: &str, vars: &Vars) -> Result<Value> {
    let prompts = &run.options.prompts;
    let key = format!("{} {name}", prompt.place());
    if let Some(cached) = lock(&prompts.answers).get(&key) {
        return Ok(cached.clone());
    }
    let context = Context { vars: vec![Arc::new(vars.clone())], ..Context::default() };
    let scope = HostScope::of_run(&run.fleet).in_context(Arc::new(context));
    let rendered = |key: &str| {
        let node = prompt.get(key).filter(|n| !n.is_null());
        node.map(|node| run.templates.render_value(node, &scope.template_scope())).transpose()
    };
    let default = rendered("default")?;
    let text = rendered("prompt")?.map_or_else(|| name.to_owned(), |t| t.reveal().to_string());
    let private = bool_option(prompt, "private", true);
    run.observer.notice(&Notice::Asked {
        variable: name.to_owned(),
        question: text.clone(),
        private,
    });
    let value = match prompts.ask {
        Some(ask) => {
            let text =
                default.as_ref().map_or(text.clone(), |d| format!("{text} [{}]", d.reveal()));
            read_answer(ask, &text, private, bool_option(prompt, "confirm", false), default)?
        }
        None => {
            if prompts.warns && lock(&prompts.answers).is_empty() {
                run.warn(Diagnostic::input("Not prompting as we are not in interactive mode"));
            }
            default.unwrap_or_default()
        }
    };
    let value = match rendered("encrypt")? {
        Some(scheme) if !matches!(value, Value::Null) => hash_answer(
            run,
            prompt,
            &scope,
            value,
            scheme,
            rendered("salt")?,
            rendered("salt_size")?,
        )?,
        _ => value,
    };
    language::outside::record_variable(name, value.clone());
    lock(&prompts.answers).insert(key, value.clone());
    Ok(value)
}

/// Prompts for a value. If `confirm` is true, prompts twice and repeats until both entries match.
/// An empty answer yields `default`, if there is one.
fn read_answer(
    ask: PromptFn,
    text: &str,
    hidden: bool,
    confirm: bool,
    default: Option<Value>,
) -> Result<Value> {
    loop {
        let answer = ask(&format!("{}: ", terminal::escape::escape_multiline(text)), hidden)?;
        if confirm && ask(&format!("confirm {text}: "), hidden)? != answer {
            terminal::output::eprint("***** VALUES ENTERED DO NOT MATCH ****\n");
            continue;
        }
        return Ok(default.filter(|_| answer.is_empty()).unwrap_or_else(|| answer.into()));
    }
}

/// Hashes an answer with the `password_hash` filter.
fn hash_answer(
    run: &Run,
    prompt: &Node,
    scope: &HostScope,
    value: Value,
    scheme: Value,
    salt: Option<Value>,
    salt_size: Option<Value>,
) -> Result<Value> {
    let mut locals = Map::default();
    let salted = salt.is_some() || salt_size.is_some();
    for (name, value) in [
        ("answer", Some(value)),
        ("scheme", Some(scheme)),
        ("salt", salt.clone()),
        ("size", salt_size),
    ] {
        locals.insert(Value::str(name), value.unwrap_or_default());
    }
    let salt = match salt {
        Some(_) => "salt",
        None => "lookup('password', '/dev/null chars=ascii_letters,digits length=' ~ size)",
    };
    let salt = if salted { salt } else { "none" };
    let text = format!("{{{{ answer | password_hash(scheme, {salt}) }}}}");
    let node = Node::new(prompt.place().clone(), Data::Str(text.into()));
    run.templates.render_value(&node, &scope.with_locals(locals).template_scope())
}
