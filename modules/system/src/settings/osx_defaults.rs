//! The `osx_defaults` module: manages the user defaults of macOS and its applications.

use contract::{arguments, module};
use host::system::settings::Setting;
use host::{Command, Host};
use protocol::choices;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::Value;

choices! { pub enum State { Present = "present", Absent = "absent", List = "list" } }
choices! {
    pub enum Type {
        String = "string", Int = "int", Integer = "integer", Float = "float", Bool = "bool", Boolean = "boolean", Date = "date",
        Array = "array",
    }
}

arguments! {
    pub struct Args {
        /// Domain of the setting, such as `com.apple.dock`. The default domain applies to all
        /// applications.
        domain: String = "NSGlobalDomain".to_string(),
        /// Host that the setting applies to. `currentHost` means only this one.
        host: Option<String>,
        /// Key of the setting.
        key: Option<String>,
        /// Type of the value.
        kind as "type": Type = Type::String,
        /// Fail if the existing value has another type. If false, it is replaced.
        check_type: bool = true,
        /// Append the values to an existing array instead of replacing it.
        array_add: bool = false,
        /// Value to set. Use a list for an array.
        value: Option<Value>,
        /// Whether the key should be set. `list` returns its value and changes nothing.
        state: State = State::Present,
        /// Colon-separated directories to search for `defaults`.
        path: String = "/usr/bin:/usr/local/bin".to_string(),
    }
}

module! {
    name: "osx_defaults", collection: "community.general", aliases: [], effects: World,
    resources: |task| task.resources(Kind::MacosDefault, "{domain=NSGlobalDomain} {key}"),
    doc: "Manages the settings of macOS and its applications with `defaults`. The module is \
          tested against sample `defaults` output, not on a Mac.",
    examples: [
        r#"{"domain": "com.apple.dock", "key": "autohide", "type": "bool", "value": true}"#,
        r#"{"key": "AppleMeasurementUnits", "state": "absent"}"#,
    ],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let candidates = args
        .path
        .split(':')
        .filter(|dir| !dir.is_empty())
        .map(|dir| format!("{}/defaults", dir.trim_end_matches('/')));
    let Some(program) = candidates.into_iter().find(|program| host.has_program(program)) else {
        return Err(host.missing_program_error("defaults", "it is only available on macOS"));
    };
    let Some(key) = args.key.as_deref() else {
        return Err(ModuleError::failed("`key` is missing"));
    };
    let defaults = Defaults { program, args, key };
    if args.state == State::List {
        let (kind, value) = defaults.read(host)?.unwrap_or((String::new(), Value::Null));
        return Ok(Outcome::new().with("key", key).with("value", value).with("type", kind));
    }
    let wanted = match (&args.value, args.state) {
        (_, State::Absent) => Value::Null,
        (Some(value), _) => convert_to_type(args.kind, value)?,
        (None, _) => return Err(ModuleError::failed("`value` is missing")),
    };
    let before = defaults.read(host)?;
    if let Some((kind, _)) = &before
        && args.state == State::Present
        && args.check_type
        && *kind != type_name(args.kind)
    {
        let failure =
            Failure::new(format!("{key} is of type {kind}, not {}", type_name(args.kind)));
        return Err(failure.hint("`check_type: false` replaces it").into());
    }
    let current = before.map_or(Value::Null, |(_, value)| value);
    // Do not append values that the array already contains.
    let (wanted, write_value) =
        match (args.array_add && args.kind == Type::Array, current.as_list(), wanted.as_list()) {
            (true, Some(existing_items), Some(new_items)) => {
                let missing: Vec<Value> = new_items
                    .iter()
                    .filter(|value| !existing_items.contains(value))
                    .cloned()
                    .collect();
                (
                    Value::list(existing_items.iter().cloned().chain(missing.iter().cloned())),
                    Value::list(missing),
                )
            }
            _ => (wanted.clone(), wanted),
        };
    let name = format!("{} {key}", args.domain);
    let observe =
        |host: &mut Host| Ok(defaults.read(host)?.map_or(Value::Null, |(_, value)| value));
    let setting = Setting { kind: "default", name: &name, field: "value" };
    host.converge_setting(setting, &wanted, observe, |_| {
        vec![defaults.write_command(&write_value)]
    })?;
    Ok(Outcome::new())
}

struct Defaults<'a> {
    program: String,
    args: &'a Args,
    key: &'a str,
}

impl Defaults<'_> {
    fn argv(&self, verb: &str) -> Vec<String> {
        let host = match self.args.host.as_deref() {
            None => Vec::new(),
            Some("currentHost") => vec!["-currentHost"],
            Some(host) => vec!["-host", host],
        };
        let argv = [self.program.as_str()].into_iter().chain(host).chain([
            verb,
            &self.args.domain,
            self.key,
        ]);
        argv.map(str::to_owned).collect()
    }

    /// Returns the setting's type and value, or `None` if it is not set.
    fn read(&self, host: &mut Host) -> Result<Option<(String, Value)>, ModuleError> {
        let output = host.query(&Command::new(self.argv("read-type")))?;
        if !output.success() {
            // `defaults` prints "does not exist" for a missing domain or key.
            let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
            return if stderr.contains("does not exist") {
                Ok(None)
            } else {
                output.require_success("`defaults` cannot read the setting").map(|_| None)
            };
        }
        let kind = output.stdout_text().trim().trim_start_matches("Type is ").to_owned();
        let text = host
            .query(&Command::new(self.argv("read")))?
            .require_success("`defaults` cannot read the setting")?
            .stdout_text();
        let text = text.trim_end_matches('\n');
        let value = match kind.as_str() {
            "boolean" => Value::Bool(text.trim() == "1"),
            "integer" => text.trim().parse().map_or_else(|_| Value::str(text), Value::Int),
            "float" => text.trim().parse().map_or_else(|_| Value::str(text), Value::Float),
            "array" => Value::list(parse_array(text)),
            _ => Value::str(text),
        };
        Ok(Some((kind, value)))
    }

    /// Builds the `defaults write` command for the value, or `defaults delete` for `state: absent`.
    fn write_command(&self, value: &Value) -> Command {
        if self.args.state == State::Absent {
            return Command::new(self.argv("delete"));
        }
        let mut argv = self.argv("write");
        let flag = match self.args.kind {
            Type::Array if self.args.array_add => "-array-add",
            Type::Array => "-array",
            Type::String => "-string",
            Type::Int | Type::Integer => "-int",
            Type::Float => "-float",
            Type::Bool | Type::Boolean => "-bool",
            Type::Date => "-date",
        };
        argv.push(flag.to_owned());
        match value.as_list() {
            Some(list) => argv.extend(list.iter().map(ToString::to_string)),
            None => argv.push(match value {
                Value::Bool(on) => if *on { "TRUE" } else { "FALSE" }.to_owned(),
                other => other.to_string(),
            }),
        }
        Command::new(argv)
    }
}

/// Returns the name that `defaults read-type` prints for a type.
fn type_name(kind: Type) -> &'static str {
    match kind {
        Type::String => "string",
        Type::Int | Type::Integer => "integer",
        Type::Float => "float",
        Type::Bool | Type::Boolean => "boolean",
        Type::Date => "date",
        Type::Array => "array",
    }
}

/// Converts the task's value to the declared type; fails if it does not fit.
fn convert_to_type(kind: Type, value: &Value) -> Result<Value, ModuleError> {
    let type_error =
        || ModuleError::failed(format!("`value` is not of type {}: {value}", type_name(kind)));
    let text = value.to_string();
    Ok(match type_name(kind) {
        "boolean" => Value::Bool(match text.to_lowercase().as_str() {
            "true" | "yes" | "on" | "1" => true,
            "false" | "no" | "off" | "0" => false,
            _ => return Err(type_error()),
        }),
        "integer" => Value::Int(text.trim().parse().map_err(|_| type_error())?),
        "float" => Value::Float(text.trim().parse().map_err(|_| type_error())?),
        "array" => Value::list(
            value
                .as_list()
                .ok_or_else(type_error)?
                .iter()
                .map(|item| Value::from(item.to_string())),
        ),
        _ => Value::from(text),
    })
}

/// Parses an array from `defaults read`, which prints one item per line, quoted if needed.
fn parse_array(text: &str) -> Vec<Value> {
    let lines = text
        .lines()
        .map(|line| line.trim().trim_end_matches(','))
        .filter(|line| !matches!(*line, "(" | ")" | ""));
    let unquote = |line: &str| match line.strip_prefix('"').and_then(|line| line.strip_suffix('"'))
    {
        Some(quoted) => Value::from(quoted.replace("\\\"", "\"").replace("\\\\", "\\")),
        None => Value::str(line),
    };
    lines.map(unquote).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use contract::test_support::ModuleHarness;
    use serde_json::json;

    /// A fake `defaults` that stores each setting in a file, with its type on the first line.
    const DEFAULTS: &str = r#"#!/bin/sh
here=$(dirname "$0")
case "$1" in -currentHost) shift ;; -host) shift 2 ;; esac
verb=$1 file="$here/$2.$3"
[ "$verb" = write ] || [ -e "$file" ] || { echo "The domain/default pair of ($2, $3) does not exist" >&2; exit 1; }
case "$verb" in
  read-type) echo "Type is $(head -n 1 "$file")" ;;
  read) tail -n +2 "$file" ;;
  delete) rm "$file" ;;
  write) shift 3; kind=$1; shift
    case "$kind" in
      -bool) [ "$1" = TRUE ] && set -- 1 || set -- 0; printf 'boolean\n%s\n' "$1" >"$file" ;;
      -int) printf 'integer\n%s\n' "$1" >"$file" ;;
      -string) printf 'string\n%s\n' "$1" >"$file" ;;
      -array) { printf 'array\n(\n'; printf '    "%s",\n' "$@"; echo ')'; } >"$file" ;;
      -array-add) sed -i '$d' "$file"; { printf '    %s,\n' "$@"; echo ')'; } >>"$file" ;;
    esac ;;
esac
"#;

    #[test]
    fn settings_have_their_type() {
        let mut harness = ModuleHarness::new();
        harness.install_program("defaults", DEFAULTS);
        let with = |mut args: serde_json::Value| {
            args["path"] = json!("/scratch");
            args["domain"] = json!("dock");
            args
        };
        for args in [
            json!({"key": "autohide", "type": "bool", "value": true}),
            json!({"key": "size", "type": "int", "value": 40, "host": "currentHost"}),
            json!({"key": "name", "value": "a b"}),
            json!({"key": "apps", "type": "array", "value": ["Mail", "a \"b\""]}),
            json!({"key": "name", "state": "absent"}),
        ] {
            harness.assert_converges(&MODULE, with(args));
        }
        let more =
            json!({"key": "apps", "type": "array", "array_add": true, "value": ["Mail", "Notes"]});
        harness.assert_converges(&MODULE, with(more));
        assert!(
            harness.read("dock.apps").unwrap().matches("Mail").count() == 1
                && harness.read("dock.apps").unwrap().contains("Notes")
        );
        assert_eq!(harness.read("dock.autohide").as_deref(), Some("boolean\n1\n"));
        assert!(
            harness
                .expect_failure(&MODULE, with(json!({"key": "size", "value": "x"})))
                .contains("is of type integer")
        );
        assert!(
            harness
                .expect_failure(&MODULE, with(json!({"key": "size", "type": "int", "value": "x"})))
                .contains("not of type integer")
        );
        harness.assert_converges(
            &MODULE,
            with(json!({"key": "size", "value": "wide", "check_type": false})),
        );
        assert_eq!(harness.read("dock.size").as_deref(), Some("string\nwide\n"));
    }
}
