//! Redacts the secrets that a task was given from its result.

use crate::apply::outcome::action_result::ActionResult;
use crate::apply::outcome::hidden_names;
use crate::apply::outcome::no_log::{declared_argument, is_public_argument};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use language::diagnostic::Result;
use language::vault::{REDACTED, Redaction, Vault};
use playbook::{SECRET_NAME_PARTS, is_secret_argument};
use protocol::arguments::FromValue;
use protocol::change::Change;
use protocol::messages::{Response, Status};
use protocol::model::kind::Kind;
use protocol::value::{Map, Value};
use std::path::PathBuf;
use std::sync::Arc;

/// Arguments that form a program's command line or input. Its output may contain anything derived
/// from them.
const PROGRAM_ARGUMENTS: [&str; 4] = ["_raw_params", "cmd", "argv", "stdin"];
/// Return values that contain a program's output.
const OUTPUT_KEYS: [&str; 6] = ["cmd", "stdout", "stderr", "stdout_lines", "stderr_lines", "msg"];

/// Further parts of keys, such as variable, header and parameter names, that suggest a secret value.
const SECRET_KEY_PARTS: [&str; 5] = ["auth", "cookie", "cred", "key", "pass"];

/// Returns true if the key of a dictionary entry or URL parameter suggests a secret value.
pub(crate) fn has_secret_key(key: &str) -> bool {
    let key = key.to_lowercase();
    SECRET_NAME_PARTS.iter().chain(&SECRET_KEY_PARTS).any(|part| key.contains(part))
}

/// These are no secrets in any argument of a `no_log` task, and the names of accounts contain them.
const LOOPBACK_HOSTS: [&str; 2] = ["localhost", "127.0.0.1"];
/// Shorter arguments of a `no_log` task are common words such as `root`, and stay visible.
const MIN_SECRET_BYTES: usize = 8;

/// Marks password arguments, and arguments hidden by `no_log`, as secret.
pub(crate) fn with_secrets_marked(module: &str, mut args: Map, is_hidden: bool) -> Map {
    let has_secret_name = |name: &str| is_secret_argument(module, name);
    let definition = modules::registry::find(module);
    // The other controller actions handle variables, which are left unchanged.
    if definition.is_none() && module != "raw" {
        return args;
    }
    for (name, value) in &mut args {
        let Some(name) = name.as_str().filter(|name| is_hidden || has_secret_name(name)) else {
            continue;
        };
        let argument = declared_argument(module, name);
        let is_secret = match value {
            Value::Null | Value::Unknown(_) => false,
            // Arguments of other types are only options for handling passwords.
            _ if has_secret_name(name)
                && argument.is_some_and(|argument| {
                    argument.kind == String::KIND && argument.choices.is_empty()
                }) =>
            {
                true
            }
            Value::Str(text) if text.len() < MIN_SECRET_BYTES => false,
            Value::Str(text) if LOOPBACK_HOSTS.contains(&&**text) => false,
            Value::Str(_) | Value::List(_) | Value::Map(_) => {
                is_hidden
                    && !is_public_argument(module, name, value)
                    && argument.is_none_or(|argument| argument.kind != PathBuf::KIND)
            }
            _ => false,
        };
        if is_secret {
            *value = std::mem::take(value).into_secret();
        }
    }
    with_kubernetes_secrets_marked(module, args)
}

/// Marks secrets in Kubernetes object definitions.
pub(crate) fn with_kubernetes_secrets_marked(module: &str, args: Map) -> Map {
    let is_kubernetes =
        module.starts_with("k8s") || module.starts_with("helm") || module == "kubernetes";
    if is_kubernetes { modules::containers::kubernetes::secrets::mark_secrets(args) } else { args }
}

/// Holds the secrets that a task was given, and redacts them in its result.
#[derive(Debug, Default)]
pub(crate) struct Redactor {
    secrets: Redaction,
    /// True if a program's command line or input is secret, which makes all its output secret.
    has_secret_command: bool,
}

impl Redactor {
    /// A redactor for the secrets in these values.
    pub(crate) fn of<'a>(values: impl IntoIterator<Item = &'a Value>, vault: &Vault) -> Redactor {
        Redactor { secrets: Redaction::of(values, vault), has_secret_command: false }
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
            .map(|part| Value::Str(part.clone()).into_secret())
            .collect();
        Redactor::of(&parts, &Vault::default())
    }

    /// A redactor for the secret parts of names that a ledger has reported.
    pub(crate) fn for_names<'a>(names: impl IntoIterator<Item = &'a String>) -> Redactor {
        let names: Vec<Value> =
            names.into_iter().map(|name| Value::str(name).into_secret()).collect();
        Redactor::of(&names, &Vault::default())
    }

    /// Returns this redactor extended with the long secrets of `other`, or `None` if it already has
    /// them.
    pub(super) fn with_long_secrets_of(&self, other: &Redactor) -> Option<Redactor> {
        self.secrets
            .with_long_secrets(&other.secrets)
            .map(|secrets| Redactor { secrets, has_secret_command: false })
    }

    /// Like [`Redactor::with_long_secrets_of`], with secrets of any length.
    pub(super) fn with_all_secrets_of(&self, other: &Redactor) -> Option<Redactor> {
        self.secrets
            .with_all(&other.secrets)
            .map(|secrets| Redactor { secrets, has_secret_command: false })
    }

    pub(crate) fn secret_strings(&self) -> impl Iterator<Item = &str> {
        self.secrets.secrets()
    }

    /// A redactor for the secrets in the arguments of a task, and in `other_values`.
    pub(crate) fn for_task(args: &Map, other_values: &[Value], vault: &Vault) -> Redactor {
        let has_secret_command = args.iter().any(|(name, value)| {
            value.has_secret() && name.as_str().is_some_and(|n| PROGRAM_ARGUMENTS.contains(&n))
        });
        Redactor { has_secret_command, ..Redactor::of(args.values().chain(other_values), vault) }
    }

    /// Redacts the secrets in an agent's response. Return values that contain a secret stay usable
    /// but are marked as secret.
    pub(crate) fn redact_response(&self, response: &mut Response) {
        if self.secrets.is_empty() {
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

    /// Redacts the secrets in an action's result or error.
    pub(crate) fn redact_result(&self, result: Result<ActionResult>) -> Result<ActionResult> {
        if self.secrets.is_empty() {
            return result;
        }
        let mut result =
            result.map_err(|error| Box::new(self.secrets.redact_diagnostic(*error)))?;
        self.mark_secrets_in_map(&mut result.returns);
        result.changes.iter_mut().for_each(|c| self.redact_change(c));
        result.warnings.iter_mut().for_each(|w| *w = self.redact_text(w));
        result.message = result.message.map(|message| self.redact_text(&message));
        result.hint = result.hint.map(|hint| self.redact_text(&hint));
        result.problem = result
            .problem
            .map(|problem| Arc::new(self.secrets.redact_diagnostic(problem.as_ref().clone())));
        Ok(result)
    }

    /// Returns true if anything that the task's program prints is secret.
    pub(crate) fn hides_output(&self) -> bool {
        self.has_secret_command
    }

    /// Returns true if a line of output contains a secret, or a line of one, however short.
    pub(crate) fn reveals_secret(&self, line: &str) -> bool {
        let multiline = self.secret_strings().filter(|secret| secret.contains(['\n', '\r']));
        let mut parts = multiline.flat_map(|secret| secret.split(['\n', '\r'])).map(str::trim);
        self.secrets.contains_secret(line.trim())
            || self.has_base64_secret(line)
            || parts.any(|part| !part.is_empty() && line.contains(part))
    }

    /// Returns the text with the secrets redacted.
    pub(crate) fn redact_text(&self, text: &str) -> String {
        self.secrets.redact(text)
    }

    /// Redacts the secrets in a change's name and fields. If one side of a field is secret, both
    /// become so.
    pub(crate) fn redact_change(&self, change: &mut Change) {
        let name = if self.has_secret_command && Kind::of(&change.kind) == Kind::Command {
            REDACTED.into()
        } else {
            self.redact_text(&change.name)
        };
        if name != change.name {
            hidden_names::redact_in_later_messages(change);
        }
        change.name = name;
        for field in &mut change.fields {
            field.name = self.redact_text(&field.name);
            (field.before, field.after) =
                (self.mark_secrets(&field.before), self.mark_secrets(&field.after));
            // A value that is replaced by a secret is probably the previous secret.
            if field.before.disclosed().has_secret() || field.after.disclosed().has_secret() {
                let hide = |value: &Value| {
                    if matches!(value, Value::Null) {
                        Value::Null
                    } else {
                        value.clone().into_secret()
                    }
                };
                (field.before, field.after) = (hide(&field.before), hide(&field.after));
            }
        }
    }

    /// Marks the keys and values that contain a secret as secret, and all of a program's output if
    /// its command line or input is secret.
    pub(crate) fn mark_secrets_in_map(&self, map: &mut Map) {
        let redact_entry = |(name, value): (Value, Value)| {
            let is_program_output =
                self.has_secret_command && name.as_str().is_some_and(|n| OUTPUT_KEYS.contains(&n));
            (
                self.mark_secrets(&name),
                if is_program_output { value.into_secret() } else { self.mark_secrets(&value) },
            )
        };
        *map = std::mem::take(map).into_iter().map(redact_entry).collect();
    }

    /// Returns true if a string is Base64, as returned by `slurp`, and its decoded form contains a
    /// secret.
    fn has_base64_secret(&self, text: &str) -> bool {
        // Shorter words are often valid Base64 by chance.
        text.len() >= MIN_SECRET_BYTES
            && STANDARD
                .decode(text.trim_end())
                .is_ok_and(|bytes| self.secrets.contains_secret(&String::from_utf8_lossy(&bytes)))
    }

    /// Returns the value with every string that contains a secret marked as secret, at any depth.
    fn mark_secrets(&self, value: &Value) -> Value {
        match value {
            _ if value.is_withheld() && self.mark_secrets(value.disclosed()).has_secret() => {
                value.clone().into_secret()
            }
            Value::Str(text)
                if self.secrets.contains_secret(text) || self.has_base64_secret(text) =>
            {
                value.clone().into_secret()
            }
            Value::List(items) => Value::list(items.iter().map(|v| self.mark_secrets(v))),
            Value::Map(map) => map
                .iter()
                .map(|(k, v)| (self.mark_secrets(k), self.mark_secrets(v)))
                .collect::<Map>()
                .into(),
            other => other.clone(),
        }
    }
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
        let change = Change::new(Action::Run, "command", "mysql -pS3cret! db").field(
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
    fn no_log_marks_only_arguments_that_may_be_secret() {
        let secret_names = |module: &str, args: serde_json::Value| -> Vec<String> {
            let args = Value::from_json(&args).as_map().unwrap().clone();
            let marked = with_secrets_marked(module, args, true).into_iter();
            marked
                .filter(|(_, value)| value.has_secret())
                .map(|(name, _)| name.to_string())
                .collect()
        };
        let account = serde_json::json!({
            "user": "wordpress", "host": "web.example.org", "login_host": "localhost", "password": "localhost",
        });
        assert_eq!(secret_names("mysql_user", account), ["host", "password"]);
        let file = serde_json::json!({
            "dest": "/x", "owner": "www-data", "mode": "u=rw,g=r,o=", "content": "a long secret",
        });
        assert_eq!(secret_names("copy", file), ["content"]);
        let user = serde_json::json!({"name": "ann", "groups": ["sudo"], "comment": "Ann Example"});
        assert_eq!(secret_names("user", user), ["comment"]);
        let checkout = serde_json::json!({"repo": "https://token@example.org/x", "dest": "/x"});
        assert_eq!(secret_names("git", checkout), ["repo"]);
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
}
