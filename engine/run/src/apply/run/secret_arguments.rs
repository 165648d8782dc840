//! Marks the arguments that are secret because of their names, or because of `no_log`.

use crate::apply::outcome::no_log::{declared_argument, is_public_argument};
use playbook::{SECRET_NAME_PARTS, is_secret_argument};
use protocol::arguments::FromValue;
use protocol::value::{Map, Value};
use std::path::PathBuf;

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
            Value::Str(_)
            | Value::BigInt(_)
            | Value::Temporal(_)
            | Value::List(_)
            | Value::Map(_) => {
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
    if is_kubernetes { containers::kubernetes::secrets::mark_secrets(args) } else { args }
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
