//! The `invocation` key that results have with `-vvv`. It lists the module's arguments.

use contract::module::Module;
use playbook::SECRET_NAME_PARTS;
use protocol::value::{Map, Value};

/// The placeholder for secret values in results.
const NO_LOG_PLACEHOLDER: &str = "VALUE_SPECIFIED_IN_NO_LOG_PARAMETER";

/// Returns `invocation` for a result: each argument of the module as given or by default, with
/// passwords and file content redacted.
pub(crate) fn invocation(module: &Module, args: &Map) -> Value {
    // The command line is an unnamed argument.
    let mut reported: Map = args
        .get_key_value("_raw_params")
        .map(|(name, line)| (name.clone(), line.clone()))
        .into_iter()
        .collect();
    for argument in (module.arguments)().iter().filter(|argument| !argument.name.starts_with('_')) {
        let given = std::iter::once(&argument.name)
            .chain(argument.aliases)
            .find_map(|name| args.get(*name));
        let value = match given {
            Some(_) if SECRET_NAME_PARTS.iter().any(|part| argument.name.contains(part)) => {
                NO_LOG_PLACEHOLDER.into()
            }
            Some(_)
                if modules::registry::traits(module.name)
                    .file_content_arguments
                    .contains(&argument.name) =>
            {
                NO_LOG_PLACEHOLDER.into()
            }
            Some(value) => value.clone(),
            None => argument.default.map_or(Value::Null, parse_declared_default),
        };
        reported.insert(argument.name.into(), value);
    }
    Value::map([("module_args", Value::from(reported))])
}

/// Parses the Rust source of a default in a module's declaration. Returns null unless it is a
/// boolean, integer or string literal.
fn parse_declared_default(default: &str) -> Value {
    let text = default.strip_suffix(".to_string()").unwrap_or(default);
    match (text, text.parse::<i64>()) {
        ("true", _) => Value::Bool(true),
        ("false", _) => Value::Bool(false),
        (_, Ok(number)) => Value::Int(number),
        (text, _) => {
            text.strip_prefix('"').and_then(|t| t.strip_suffix('"')).map_or(Value::Null, Value::str)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_given_and_default_arguments() {
        let reported = |module: &str, args: &[(&str, &str)]| {
            let args: Map = args.iter().map(|(k, v)| (Value::str(k), Value::str(v))).collect();
            invocation(modules::registry::find(module).unwrap(), &args)
                .get("module_args")
                .cloned()
                .unwrap()
        };
        assert_eq!(reported("ping", &[]).to_string(), "{'data': 'pong'}");
        assert_eq!(reported("ping", &[("data", "reachable")]).to_string(), "{'data': 'reachable'}");
        let user = reported("user", &[("user", "joe"), ("password", "$6$x")]);
        assert_eq!(user.get("name").unwrap().to_string(), "joe");
        assert_eq!(user.get("password").unwrap().to_string(), NO_LOG_PLACEHOLDER);
        let copy = reported("copy", &[("dest", "/x"), ("_blob", "abc"), ("content", "x")]);
        assert!(copy.get("_blob").is_none());
        assert_eq!(copy.get("content").unwrap().to_string(), NO_LOG_PLACEHOLDER);
    }
}
