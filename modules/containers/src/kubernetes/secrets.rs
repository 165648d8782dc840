//! Marks the sensitive arguments of Kubernetes tasks: the content of Secrets, and credentials in a
//! kubeconfig.

use super::config::parse_yaml_documents;
use protocol::value::{Map, Value};

/// Returns a task's arguments with the data of Secrets and the credentials of an inline kubeconfig
/// marked secret.
#[must_use]
pub fn mark_secrets(mut args: Map) -> Map {
    let kind = args.get("kind").and_then(|kind| kind.as_str()).map(str::to_owned);
    for (name, value) in &mut args {
        match name.as_str() {
            Some("resource_definition" | "definition" | "inline") => {
                *value = mark_definition(value, kind.as_deref())
            }
            Some("kubeconfig" | "kubeconfig_path") if value.as_map().is_some() => {
                *value = mark_credentials(value)
            }
            _ => {}
        }
    }
    args
}

/// Marks `data` and `stringData` of the Secrets in one or several definitions as secret. `kind`
/// applies to a definition that names none.
fn mark_definition(definition: &Value, kind: Option<&str>) -> Value {
    match definition {
        Value::Str(text) if text.contains("Secret") => match parse_yaml_documents(text) {
            Ok(all) => {
                let all = Value::list(
                    all.iter().map(|item| mark_definition(&Value::from_json(item), kind)),
                );
                // Keep YAML that contains no Secret unchanged.
                if all.has_secret() { all } else { definition.clone() }
            }
            Err(_) => definition.clone().into_secret(),
        },
        Value::List(all) => Value::list(all.iter().map(|item| mark_definition(item, kind))),
        Value::Map(fields) => {
            let object_kind =
                fields.get("kind").and_then(|kind| kind.as_str()).or(kind).unwrap_or_default();
            let is_secret = ["secret", "secrets"].contains(&object_kind.to_lowercase().as_str());
            let mark = |(name, value): (&Value, &Value)| {
                let value = match name.as_str() {
                    Some("data" | "stringData")
                        if is_secret && !matches!(value, Value::Null | Value::Unknown(_)) =>
                    {
                        value.clone().into_secret()
                    }
                    Some("items") if object_kind.ends_with("List") => {
                        mark_definition(value, object_kind.strip_suffix("List"))
                    }
                    _ => value.clone(),
                };
                (name.clone(), value)
            };
            fields.iter().map(mark).collect::<Map>().into()
        }
        other => other.clone(),
    }
}

/// Marks the tokens, passwords and client keys in a kubeconfig as secret.
fn mark_credentials(config: &Value) -> Value {
    match config {
        Value::List(all) => Value::list(all.iter().map(mark_credentials)),
        Value::Map(fields) => {
            let is_credential = |name: &Value| {
                matches!(name.as_str(), Some("token" | "password" | "client-key-data"))
            };
            let mark = |(name, value): (&Value, &Value)| {
                (
                    name.clone(),
                    if is_credential(name) {
                        value.clone().into_secret()
                    } else {
                        mark_credentials(value)
                    },
                )
            };
            fields.iter().map(mark).collect::<Map>().into()
        }
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn secret_data_is_marked_secret() {
        let secret = json!({"kind": "Secret", "metadata": {"name": "s"}, "stringData": {"password": "hunter2"}});
        let text = "kind: ConfigMap\ndata: {a: open}\n---\nkind: Secret\nmetadata: {name: s}\ndata: {a: hunter2}\n";
        for given in [
            json!({"definition": secret}),
            json!({"resource_definition": [secret, {"kind": "ConfigMap", "data": {"a": "open"}}]}),
            json!({"definition": text}),
            json!({"inline": [text]}),
            json!({"kind": "secrets", "definition": {"data": {"a": "hunter2"}}}),
            json!({"definition": {"kind": "SecretList", "items": [{"data": {"a": "hunter2"}}]}}),
            json!({"definition": {"kind": "List", "items": [secret]}}),
            json!({"definition": "kind: Secret\ndata: {a: hunter2"}),
            json!({"kubeconfig": {"users": [{"name": "me", "user": {"token": "hunter2"}}]}}),
        ] {
            let args =
                Value::from(mark_secrets(Value::from_json(&given).as_map().unwrap().clone()));
            assert!(
                args.has_secret() && !args.redacted().to_json().to_string().contains("hunter2"),
                "{given}"
            );
            assert_eq!(
                args.redacted().to_json().to_string().contains("open"),
                given.to_string().contains("open"),
                "{given}"
            );
        }
        let open =
            json!({"definition": "kind: Deployment\nspec: {imagePullSecrets: [{name: a}]}\n"});
        assert_eq!(
            Value::from(mark_secrets(Value::from_json(&open).as_map().unwrap().clone())).to_json(),
            open
        );
    }
}
