//! Redacts the secrets in what a host returns: results, changes, messages and live output.
//!
//! The controller knows which of its own values derive from a secret. A host returns only text, so
//! that text is searched. Whatever merely repeats the task's public arguments is left alone.

mod public_text;

use super::argument_roles::{CONTENT_ARGUMENTS, SUBJECT_ARGUMENTS};
use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::hidden_names;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use language::diagnostic::Result;
use language::locks::lock;
use language::vault::{REDACTED, Redaction, Vault};
use playbook::SECRET_NAME_PARTS;
use protocol::caseless;
use protocol::change::{Change, Field};
use protocol::kind::Kind;
use protocol::url_passwords;
use protocol::value::{Map, Value};
use protocol::wire::{Response, Status};
use public_text::PublicText;
use std::collections::HashSet;
use std::ops::Range;
use std::sync::{Arc, Mutex};

/// Arguments that form a program's command line or input. Its output may contain anything derived
/// from them.
const PROGRAM_ARGUMENTS: [&str; 4] = ["_raw_params", "cmd", "argv", "stdin"];
/// Return values that contain a program's output.
const OUTPUT_KEYS: [&str; 4] = ["stdout", "stderr", "stdout_lines", "stderr_lines"];
/// Return values with text that a program or a server has written.
const PRINTED_KEYS: [&str; 8] =
    ["stdout", "stderr", "module_stdout", "module_stderr", "msg", "content", "json", "status"];
/// Return values that may repeat a program's command line.
const COMMAND_KEYS: [&str; 2] = ["cmd", "msg"];
/// Internal arguments that stand for content of the controller.
const UPLOAD_ARGUMENTS: [&str; 2] = ["_blob", "_listing"];
/// A shorter string is often valid Base64, or part of a name, by chance.
const MIN_DISTINCTIVE_BYTES: usize = 8;

/// A growing set of secrets that a host may return. Clones share the set, because a task is
/// prepared before the results of earlier tasks have arrived.
#[derive(Debug, Clone, Default)]
pub(crate) struct KnownSecrets(Arc<Mutex<Arc<Redaction>>>);

impl KnownSecrets {
    pub(super) fn current(&self) -> Arc<Redaction> {
        lock(&self.0).clone()
    }

    /// Adds the secrets of a redactor that are too long to occur by chance.
    pub(super) fn add_long(&self, redactor: &Redactor) {
        self.extend(|known| known.with_long_secrets(&redactor.secrets));
    }

    pub(super) fn add_all(&self, redactor: &Redactor) {
        self.extend(|known| known.with_all(&redactor.secrets));
    }

    fn extend(&self, extend: impl FnOnce(&Redaction) -> Option<Redaction>) {
        let mut known = lock(&self.0);
        if let Some(extended) = extend(&known) {
            *known = Arc::new(extended);
        }
    }
}

/// What a piece of returned text is.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// A program's output or a message, in which any word may be a secret.
    Output,
    /// A value, which may be one of the task's arguments.
    Value,
}

/// Redacts the secrets of a task, and those that earlier tasks have sent to its host.
#[derive(Debug, Default)]
pub(crate) struct Redactor {
    secrets: Redaction,
    /// The part of `secrets` from which a module may derive a name.
    in_names: Redaction,
    known: Option<KnownSecrets>,
    public: Arc<PublicText>,
    /// True if a program's command line or input is secret, which makes all its output secret.
    has_secret_command: bool,
    /// True if the controller has chosen the names of the resources, and their new content.
    has_own_resources: bool,
}

impl Redactor {
    /// A redactor for the secrets in these values.
    pub(crate) fn of<'a>(values: impl IntoIterator<Item = &'a Value>, vault: &Vault) -> Redactor {
        let secrets = Redaction::of(values, vault);
        Redactor {
            in_names: Redaction::of_strings(secrets.secrets()),
            secrets,
            ..Redactor::default()
        }
    }

    /// A redactor for only the secret values that `values` were rendered from, without the
    /// surrounding text.
    pub(crate) fn for_secret_parts<'a>(
        values: impl IntoIterator<Item = &'a Value>,
        vault: &Vault,
    ) -> Redactor {
        let secret_values = values.into_iter().filter(|value| value.has_secret());
        let parts: Vec<Arc<str>> = secret_values
            .flat_map(|value| vault.secrets_in(&value.reveal_deep().to_string()))
            .collect();
        // A variable may itself be a whole file with a secret in it.
        let is_document = |part: &&Arc<str>| {
            part.contains('\n')
                && parts.iter().any(|other| other != *part && part.contains(&**other))
        };
        let parts: Vec<Value> = parts
            .iter()
            .filter(|part| !is_document(part))
            .map(|part| Value::Str(part.clone().into()).into_secret())
            .collect();
        Redactor::of(&parts, &Vault::default())
    }

    /// A redactor for the secret parts of names that a ledger has reported. The ledger's other names
    /// were public when they were declared.
    pub(crate) fn for_names<'a>(names: impl IntoIterator<Item = &'a String>) -> Redactor {
        let names: Vec<Value> =
            names.into_iter().map(|name| Value::str(name).into_secret()).collect();
        Redactor { has_own_resources: true, ..Redactor::of(&names, &Vault::default()) }
    }

    /// A redactor for the secrets in the arguments of a task, and in `other_values`.
    pub(crate) fn for_task(args: &Map, other_values: &[Value], vault: &Vault) -> Redactor {
        let named = || args.iter().map(|(name, value)| (name.as_str().unwrap_or_default(), value));
        // An internal argument may derive from a secret one without being marked.
        let written = named().filter(|(name, _)| !name.starts_with('_') || *name == "_raw_params");
        let mut redactor = Redactor {
            secrets: Redaction::of(args.values().chain(other_values), vault),
            public: Arc::new(PublicText::new(written.map(|(_, value)| value.clone()).collect())),
            has_secret_command: named()
                .any(|(name, value)| PROGRAM_ARGUMENTS.contains(&name) && value.has_secret()),
            has_own_resources: UPLOAD_ARGUMENTS.iter().any(|name| args.contains_key(*name)),
            ..Redactor::default()
        };
        if !redactor.secrets.is_empty() {
            redactor.in_names = redactor.secrets_for_names(args, vault);
        }
        redactor
    }

    /// Returns the secrets from which a module may derive a name.
    fn secrets_for_names(&self, args: &Map, vault: &Vault) -> Redaction {
        let is_payload = |name: &str, value: &Value| {
            CONTENT_ARGUMENTS.contains(&name)
                || SECRET_NAME_PARTS.iter().any(|part| name.contains(part))
                || value.as_map().is_some()
        };
        let options = || {
            let named = args.iter().filter_map(|(name, value)| Some((name.as_str()?, value)));
            named.filter(|(name, value)| !is_payload(name, value)).map(|(_, value)| value)
        };
        // A name may repeat any part of the subject, and any other option as a whole.
        let subject =
            Redaction::of(SUBJECT_ARGUMENTS.iter().find_map(|name| args.get(*name)), vault);
        let whole_options = Redaction::of(options(), &Vault::default());
        // Any other match has a better explanation if the task also has it in clear.
        let option_parts = Redaction::of(options(), vault);
        let distinctive = self.secrets.secrets().filter(|it| it.len() >= MIN_DISTINCTIVE_BYTES);
        let others = (option_parts.secrets().chain(distinctive))
            .filter(|secret| !self.public.contains_folded(&caseless::fold(secret)));
        Redaction::of_strings(subject.secrets().chain(whole_options.secrets()).chain(others))
    }

    /// Also searches for the secrets of a host.
    pub(crate) fn with_known(self, known: KnownSecrets) -> Redactor {
        Redactor { known: Some(known), ..self }
    }

    /// Leaves alone whatever repeats the public arguments of another redactor's task.
    pub(crate) fn with_public_text_of(self, task: &Redactor) -> Redactor {
        Redactor { public: task.public.clone(), ..self }
    }

    pub(crate) fn secret_strings(&self) -> impl Iterator<Item = &str> {
        self.secrets.secrets()
    }

    pub(crate) fn secret_strings_in_names(&self) -> impl Iterator<Item = &str> {
        self.in_names.secrets()
    }

    fn known_secrets(&self) -> Option<Arc<Redaction>> {
        self.known.as_ref().map(KnownSecrets::current).filter(|known| !known.is_empty())
    }

    fn is_empty(&self) -> bool {
        self.secrets.is_empty() && self.known_secrets().is_none()
    }

    /// Redacts the secrets in an agent's response. Return values that contain a secret stay usable
    /// but are marked as secret.
    pub(crate) fn redact_response(&self, response: &mut Response) {
        if self.is_empty() {
            return;
        }
        self.mark_secrets_in_map(&mut response.returns);
        response.changes.iter_mut().for_each(|c| self.redact_change(c));
        response.warnings.iter_mut().for_each(|w| *w = self.redact_text(w));
        match &mut response.status {
            Status::Failed(failure) => {
                failure.message = if self.has_secret_command {
                    REDACTED.into()
                } else {
                    self.redact_text(&failure.message)
                };
                failure.hint = failure.hint.as_deref().map(|h| self.redact_text(h).into());
                self.mark_secrets_in_map(&mut failure.returns);
            }
            Status::Unknown(cause) => *cause = self.redact_text(cause),
            Status::Done | Status::Skipped | Status::Refused => {}
        }
    }

    /// Finds the values of the run's vaults in what a host has printed, so that results can mask them.
    pub(crate) fn record_printed_values(&self, response: &Response, vault: &Vault) {
        let is_public = |value: &str| self.public.contains_folded(&caseless::fold(value));
        let record = |text: &str| vault.record_printed_values(text, &is_public);
        let record_returns = |returns: &Map| {
            let outputs = PRINTED_KEYS.iter().filter_map(|key| returns.get(*key));
            outputs.for_each(|output| for_each_string(output, &record));
        };
        record_returns(&response.returns);
        response.warnings.iter().for_each(|warning| record(warning));
        if let Status::Failed(failure) = &response.status {
            record(&failure.message);
            failure.hint.iter().for_each(|hint| record(hint));
            record_returns(&failure.returns);
        }
    }

    /// Redacts the secrets in an action's result or error.
    pub(crate) fn redact_result(&self, result: Result<ActionResult>) -> Result<ActionResult> {
        if self.is_empty() {
            return result;
        }
        let mut result =
            result.map_err(|error| Box::new(error.map_messages(|text| self.redact_text(text))))?;
        self.mark_secrets_in_map(&mut result.returns);
        result.changes.iter_mut().for_each(|c| self.redact_change(c));
        result.warnings.iter_mut().for_each(|w| *w = self.redact_text(w));
        result.message = result.message.map(|message| self.redact_text(&message));
        result.hint = result.hint.map(|hint| self.redact_text(&hint));
        result.problem = result.problem.map(|problem| {
            Arc::new(problem.as_ref().clone().map_messages(|text| self.redact_text(text)))
        });
        Ok(result)
    }

    /// Returns true if anything that the task's program prints is secret.
    pub(crate) fn hides_output(&self) -> bool {
        self.has_secret_command
    }

    /// Returns what may be shown of a line of a running program: no more than its result will show.
    pub(crate) fn shown_line(&self, line: &str) -> String {
        // The result is searched as a whole, but a line may be one of the short lines of a secret.
        let known = self.known_secrets();
        let secrets = self.secret_strings().chain(known.iter().flat_map(|known| known.secrets()));
        let multiline = secrets.filter(|secret| secret.contains(['\n', '\r']));
        let mut parts = multiline.flat_map(|secret| secret.split(['\n', '\r'])).map(str::trim);
        let is_part = parts.any(|part| !part.is_empty() && line.contains(part));
        if is_part || self.reveals_secret(line.trim(), Origin::Output, &self.public) {
            return REDACTED.into();
        }
        url_passwords::redact(&Value::str(line).redacted().to_string()).into_owned()
    }

    /// Returns a message with the secrets redacted.
    pub(crate) fn redact_text(&self, text: &str) -> String {
        redact_words(text, self.find(text, Origin::Output, &self.public))
    }

    /// Returns the ranges of the secrets in a text, in order.
    fn find(&self, text: &str, origin: Origin, public: &PublicText) -> Vec<Range<usize>> {
        let mut found = self.secrets.find(text, |_| true);
        found.extend(self.known_secrets().iter().flat_map(|known| known.find(text, |_| true)));
        found.sort_by_key(|range| range.start);
        public.remove_quoted(text, &mut found, origin == Origin::Value);
        found
    }

    /// Returns true if a string contains a secret, in plain text or in Base64 as `slurp` returns it.
    fn reveals_secret(&self, text: &str, origin: Origin, public: &PublicText) -> bool {
        let is_in_decoded = |bytes: Vec<u8>| {
            !self.find(&String::from_utf8_lossy(&bytes), Origin::Output, public).is_empty()
        };
        !self.find(text, origin, public).is_empty()
            || text.len() >= MIN_DISTINCTIVE_BYTES
                && STANDARD.decode(text.trim_end()).is_ok_and(is_in_decoded)
    }

    fn redact_name(&self, name: &str) -> String {
        let mut found = self.in_names.find(name, |_| true);
        if let Some(known) = self.known_secrets().filter(|_| !self.has_own_resources) {
            found.extend(known.find(name, |secret| !self.public.contains_folded(secret)));
            found.sort_by_key(|range| range.start);
        }
        redact_words(name, found)
    }

    /// Redacts the secrets in a change's name and fields.
    pub(crate) fn redact_change(&self, change: &mut Change) {
        let name = if self.has_secret_command && change.kind.get() == Kind::Command {
            REDACTED.into()
        } else {
            self.redact_name(&change.name)
        };
        if name != change.name {
            hidden_names::redact_in_later_messages(change);
        }
        change.name = name;
        change.fields.iter_mut().for_each(|field| self.redact_field(field));
    }

    fn redact_field(&self, field: &mut Field) {
        let is_own_content = self.has_own_resources && field.name == "content";
        field.name = self.redact_name(&field.name);
        let with_content =
            is_own_content.then(|| self.public.with(field.after.disclosed().clone()));
        let public = with_content.as_ref().unwrap_or(&self.public);
        let mark = |value: &Value| self.mark_secrets(value, Origin::Value, public);
        let before = mark(&field.before);
        let after = if is_own_content { field.after.clone() } else { mark(&field.after) };
        if !before.disclosed().has_secret() && !after.disclosed().has_secret() {
            return;
        }
        // A value that is replaced by a secret is probably the previous secret.
        let hide = |value: Value| if value == Value::Null { value } else { value.into_secret() };
        (field.before, field.after) =
            self.with_redacted_words(field, public).unwrap_or_else(|| (hide(before), hide(after)));
    }

    /// Returns both sides of a text with only the secret words hidden, if the task has no secret and
    /// writes none.
    fn with_redacted_words(&self, field: &Field, public: &PublicText) -> Option<(Value, Value)> {
        let (Value::Str(before), Value::Str(after)) =
            (field.before.disclosed(), field.after.disclosed())
        else {
            return None;
        };
        let redact = |text: &str| redact_words(text, self.find(text, Origin::Value, public));
        let old_lines: HashSet<&str> = before.lines().collect();
        let writes_secret = (after.lines().zip(redact(after).lines()))
            .any(|(line, redacted)| line != redacted && !old_lines.contains(line));
        let shown_before = redact(field.before.displayable_text()?);
        let shown_after = redact(field.after.displayable_text()?);
        // A secret in Base64 is not one of the words.
        let is_complete = |shown: &str| !self.reveals_secret(shown, Origin::Value, public);
        (self.secrets.is_empty()
            && !writes_secret
            && is_complete(&shown_before)
            && is_complete(&shown_after))
        .then(|| {
            (
                field.before.clone().into_secret_shown_as(shown_before),
                field.after.clone().into_secret_shown_as(shown_after),
            )
        })
    }

    /// Marks the keys and values that contain a secret as secret, and all of a program's output if
    /// its command line or input is secret.
    pub(crate) fn mark_secrets_in_map(&self, map: &mut Map) {
        let redact_entry = |(name, value): (Value, Value)| {
            let is_one_of = |keys: &[&str]| name.as_str().is_some_and(|name| keys.contains(&name));
            let is_output = is_one_of(&OUTPUT_KEYS);
            let value = if self.has_secret_command && (is_output || is_one_of(&COMMAND_KEYS)) {
                value.into_secret()
            } else {
                let origin = if is_output { Origin::Output } else { Origin::Value };
                self.mark_secrets(&value, origin, &self.public)
            };
            (self.mark_secrets(&name, Origin::Value, &self.public), value)
        };
        *map = std::mem::take(map).into_iter().map(redact_entry).collect();
    }

    /// Returns the value with every string that contains a secret marked as secret, at any depth.
    fn mark_secrets(&self, value: &Value, origin: Origin, public: &PublicText) -> Value {
        let mark = |value: &Value| self.mark_secrets(value, origin, public);
        match value {
            _ if value.is_withheld() && mark(value.disclosed()).has_secret() => {
                value.clone().into_secret()
            }
            _ if let Some(text) = value.scalar_text()
                && self.reveals_secret(text, origin, public) =>
            {
                value.clone().into_secret()
            }
            Value::List(items) => Value::list(items.iter().map(mark)),
            Value::Map(map) => map.iter().map(|(k, v)| (mark(k), mark(v))).collect::<Map>().into(),
            other => other.clone(),
        }
    }
}

fn for_each_string(value: &Value, visit: &dyn Fn(&str)) {
    match value {
        Value::Str(text) if !text.is_empty() => visit(text),
        Value::List(items) => items.iter().for_each(|item| for_each_string(item, visit)),
        Value::Map(map) => map.values().for_each(|item| for_each_string(item, visit)),
        _ => {}
    }
}

/// Keeps the number of lines, so that a diff of the redacted texts has the right line numbers.
fn redact_words(text: &str, secrets: Vec<Range<usize>>) -> String {
    caseless::replace_words(text, secrets, |words| {
        vec![REDACTED; words.split('\n').count()].join("\n")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::change::Action;
    use protocol::outcome::Failure;

    #[test]
    fn task_secrets_are_redacted_in_its_result() {
        let vault = Vault::default();
        vault.record_secret("S3cret!".into());
        let line = Value::str("mysql -pS3cret! db").into_secret();
        let mut returns = Map::default();
        returns.insert(
            "cmd".into(),
            Value::list([Value::str("mysql"), Value::str("-pS3cret!"), Value::str("db")]),
        );
        returns.insert("stdout".into(), "using S3cret!\n".into());
        returns.insert("rc".into(), Value::Int(1));
        let failure =
            Failure { returns, ..Failure::new("mysql -pS3cret! db: refused").hint("S3cret!?") };
        let change = Change::new(Action::Run, Kind::Command, "mysql -pS3cret! db").field(
            "x",
            Value::Null,
            "S3cret!",
        );
        let mut response = Response {
            id: 1,
            status: Status::Failed(failure),
            returns: Map::default(),
            changes: vec![change],
            warnings: vec!["S3cret!".into()],
            ..Response::default()
        };
        Redactor::of([&line, &Value::str("mysql")], &vault).redact_response(&mut response);
        let Status::Failed(failure) = &response.status else { panic!("no failure") };
        assert_eq!(
            (failure.message.as_str(), failure.hint.as_deref()),
            ("(sensitive): refused", Some("(sensitive)?"))
        );
        let shown = Value::from(failure.returns.clone()).redacted().to_string();
        assert_eq!(
            shown,
            "{'cmd': ['mysql', '(sensitive)', 'db'], 'stdout': '(sensitive)', 'rc': 1}"
        );
        assert_eq!(
            failure.returns["stdout"].as_str(),
            Some("using S3cret!\n"),
            "later tasks can use it"
        );
        assert_eq!(
            (response.changes[0].name.as_str(), response.warnings[0].as_str()),
            ("(sensitive)", "(sensitive)")
        );
        assert_eq!(response.changes[0].fields[0].after.redacted().to_string(), "(sensitive)");
    }

    #[test]
    fn output_of_a_secret_command_is_secret() {
        let args: Map = [("_raw_params".into(), Value::str("tr a-z A-Z <<< abc").into_secret())]
            .into_iter()
            .collect();
        let mut returns: Map = [("stdout".into(), Value::str("ABC")), ("rc".into(), Value::Int(0))]
            .into_iter()
            .collect();
        Redactor::for_task(&args, &[], &Vault::default()).mark_secrets_in_map(&mut returns);
        assert_eq!(
            Value::from(returns).redacted().to_string(),
            "{'stdout': '(sensitive)', 'rc': 0}"
        );
    }

    fn redactor_for(args: &serde_json::Value, secret_names: &[&str]) -> Redactor {
        let vault = Vault::default();
        vault.record_secret("postgres".into());
        let mut args = Value::from_json(args).as_map().unwrap().clone();
        for name in secret_names {
            args[*name] = args[*name].clone().into_secret();
        }
        let known = KnownSecrets::default();
        known.add_long(&Redactor::for_names([&"production".to_owned()]));
        Redactor::for_task(&args, &[], &vault).with_known(known)
    }

    #[test]
    fn a_name_is_secret_only_if_it_may_derive_from_a_secret() {
        use serde_json::json;
        for (args, secret, name, shown) in [
            (
                json!({"dest": "/postgresql/a", "content": "postgres"}),
                "content",
                "/postgresql/a",
                "",
            ),
            (json!({"name": "postgres", "password": "postgres"}), "password", "postgres@%", ""),
            (json!({"name": "postgres job", "job": "x postgres"}), "job", "postgres job", ""),
            (json!({"name": "production", "password": "x"}), "password", "production-1", ""),
            (json!({"name": "postgres", "db": "postgres"}), "name", "POSTGRES", REDACTED),
            (
                json!({"path": "/postgres/a", "owner": "postgres"}),
                "path",
                "/postgres",
                "/(sensitive)",
            ),
            (
                json!({"path": "/a", "password": "x"}),
                "password",
                "/a/production2",
                "/a/(sensitive)",
            ),
        ] {
            let mut change = Change::new(Action::Create, "thing", name);
            redactor_for(&args, &[secret]).redact_change(&mut change);
            assert_eq!(change.name, if shown.is_empty() { name } else { shown }, "{args}");
        }
    }

    #[test]
    fn a_message_may_quote_the_task_but_not_the_secret() {
        let args = serde_json::json!({"dest": "/srv/postgres/a", "content": "postgres"});
        assert_eq!(
            redactor_for(&args, &["content"])
                .redact_text("no `/srv/postgres`, /srv/postgres/a.new or PostgreSQL: postgres."),
            "no `/srv/postgres`, /srv/postgres/a.new or (sensitive): (sensitive)."
        );
    }

    #[test]
    fn an_edit_stays_visible_beside_a_known_secret() {
        let shown = |before: &str, after: &str| {
            let mut change =
                Change::new(Action::Update, Kind::File, "/a").field("content", before, after);
            redactor_for(&serde_json::json!({"line": "b=production"}), &[])
                .redact_change(&mut change);
            change.fields[0].after.displayable_text().map(str::to_owned)
        };
        assert_eq!(
            shown("a = production\n", "a = production\nb=production\n").as_deref(),
            Some("a = (sensitive)\nb=production\n")
        );
        assert_eq!(shown("a = previous\n", "a = production\n"), None);
    }
}
