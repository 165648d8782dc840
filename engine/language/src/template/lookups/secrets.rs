//! Lookups of secrets that others keep: vaults, clouds, password managers, files of SOPS. Each is asked once a run, whoever wants its answer,
//! and what it says is secret everywhere.

mod aws;
mod azure;
mod google;
mod hashi_vault;
mod programs;
mod sops;

use super::{Lookup, Request};
use crate::diagnostic::{Diagnostic, Kind};
use crate::template::rendering::plugins;
use crate::template::values::convert::argument;
use crate::template::values::errors::{from_diagnostic, refuse};
use crate::template::values::frame;
use crate::template::values::lazy_value::LazyValue;
use crate::template::values::taint;
use minijinja::Error;
use modules::value::Value;
use services::{Environment, Failure};
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// By the names of now, and those that they had.
pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[
    ("hashi_vault", hashi_vault::any),
    ("vault_list", hashi_vault::list),
    ("vault_read", hashi_vault::read),
    ("vault_kv1_get", hashi_vault::first_version),
    ("vault_kv2_get", hashi_vault::second_version),
    ("ssm_parameter", aws::parameters),
    ("aws_ssm", aws::parameters),
    ("secretsmanager_secret", aws::secrets),
    ("aws_secret", aws::secrets),
    ("gcp_secret_manager", google::secrets),
    ("azure_keyvault_secret", azure::secrets),
    ("sops", sops::files),
    ("passwordstore", programs::pass),
    ("onepassword", programs::onepassword),
    ("bitwarden", programs::bitwarden),
];

/// Answers by what was asked, of this run.
static KNOWN: LazyLock<Mutex<HashMap<String, Slot>>> = LazyLock::new(Mutex::default);

/// One question: who asks it keeps the others waiting.
type Slot = Arc<Mutex<Option<Known>>>;

struct Known {
    answer: Answer,
    since: Instant,
    lasts: Option<Duration>,
}

impl Known {
    /// Returns true if the cached answer is valid for a request made at `asked`: a value until its lease ends, a failure only for requests
    /// that were already waiting.
    fn counts(&self, asked: Instant) -> bool {
        match &self.answer {
            Ok(_) => self.lasts.is_none_or(|lasts| self.since.elapsed() < lasts),
            // Who has waited for it would only be told the same. Who asks later may have mended it.
            Err(_) => asked < self.since,
        }
    }
}

/// What came of a question: the service's answer, or its refusal.
type Answer = Result<Value, Failure>;

/// Returns the cached answer for the key `question`, calling `ask` if there is none while other callers wait. It is cached for the run, or
/// for the lease that `ask` returns; the inner error is the service's.
///
/// # Errors
/// If a task before this one is not over: it may put the secret there.
fn once(request: &Request<'_>, question: &str, ask: impl FnOnce() -> services::Result<(Value, Option<Duration>)>) -> Result<Answer, Error> {
    let asked = Instant::now();
    let slot = KNOWN.lock().unwrap_or_else(PoisonError::into_inner).entry(question.to_owned()).or_default().clone();
    let mut known = slot.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = known.as_ref().filter(|known| known.counts(asked)) {
        return Ok(guarded(&known.answer));
    }
    frame::in_time(Some(request.frame))?;
    let (answer, lasts) = match ask() {
        Ok((answer, lasts)) => (Ok(answer), lasts),
        Err(failure) => (Err(*failure), None),
    };
    let answer = guarded(&answer);
    *known = Some(Known { answer: answer.clone(), since: Instant::now(), lasts });
    Ok(answer)
}

/// Returns a copy of the answer, after marking the rendering as secret so that messages do not quote it.
fn guarded(answer: &Answer) -> Answer {
    if let Ok(value) = answer {
        taint::used_secret(&LazyValue::Data(value.clone()));
    }
    answer.clone()
}

/// Converts a secret store's failure to a template error; `said` is Ansible's wording of it, if there is one.
fn failed(failure: Failure, said: Option<String>) -> Error {
    let error = Diagnostic::new(Kind::Template, failure.summary.clone());
    let error = failure.notes.iter().fold(error, Diagnostic::note);
    let error = failure.hint.iter().fold(error, Diagnostic::hint);
    from_diagnostic(error.said(said.unwrap_or_else(|| failure.to_string())))
}

/// Delegates to the Python lookup `name` of an installed collection, for a feature (`what`) that the built-in one lacks. The result is
/// secret.
///
/// # Errors
/// There is none, or it fails.
fn by_collection(request: &Request<'_>, name: &str, what: &str) -> Result<Vec<Value>, Error> {
    let plugin = plugins::installed_lookup(name)?.ok_or_else(|| {
        let failure = Failure::new(format!("{what} is not supported by this program's own lookup `{name}`"));
        failed(failure.hint("it works where the collection is installed for an ansible-core"), None)
    })?;
    frame::in_time(Some(request.frame))?;
    taint::mark_secret();
    let found = plugins::run(&plugin, name, &request.terms, request.options)?;
    Ok(found.as_list().unwrap_or_default().to_vec())
}

/// Where options come from besides the call itself.
struct Settings<'a> {
    request: &'a Request<'a>,
    around: Environment,
    /// What the term says: `secret/hello token=…`.
    term: HashMap<String, String>,
}

impl<'a> Settings<'a> {
    fn new(request: &'a Request<'a>) -> Settings<'a> {
        Settings { request, around: Environment::of_process(), term: HashMap::new() }
    }

    /// Returns a setting from the first source that has it: the term or the call's options (`names`), Ansible `variables`, then the
    /// `environment`.
    fn value(&self, names: &[&str], variables: &[&str], environment: &[&str]) -> Result<Option<Value>, Error> {
        let says = |value: &Value| !matches!(value.reveal(), Value::Null) && value.as_str() != Some("");
        if let Some(text) = names.iter().find_map(|name| self.term.get(*name)) {
            return Ok(Some(Value::str(text)));
        }
        for name in names {
            if let Some(value) = self.request.option(name)?.filter(says) {
                return Ok(Some(value));
            }
        }
        for name in variables {
            if let Some(value) = self.request.frame.lookup(name).map(|value| argument(&value)).transpose()?.filter(says) {
                return Ok(Some(value));
            }
        }
        Ok(self.around.first(environment).map(Value::str))
    }

    /// Returns a setting as a string, searched as `value` does.
    fn text(&self, names: &[&str], variables: &[&str], environment: &[&str]) -> Result<Option<String>, Error> {
        Ok(self.value(names, variables, environment)?.map(|value| value.to_string()))
    }

    fn flag(&self, name: &str, usual: bool) -> Result<bool, Error> {
        let Some(value) = self.value(&[name], &[], &[])? else { return Ok(usual) };
        modules::args::FromValue::from_value(&value)
            .map_err(|_| refuse(format!("the option `{name}` is yes or no, not {}", value.redacted())))
    }
}
