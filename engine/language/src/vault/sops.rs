//! Decrypts SOPS-encrypted files.

use crate::diagnostic::{Diagnostic, Result};
use crate::source::{Place, Source};
use protocol::value::Value;
use services::sops::{decrypt_document, metadata};
use services::{Environment, Failure};
use std::path::Path;

/// A SOPS input or output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    /// YAML.
    Yaml,
    /// JSON.
    Json,
    /// Arbitrary data, which is wrapped in JSON while encrypted.
    Binary,
}

impl Format {
    /// Parses a SOPS format name: `yaml`, `json` or `binary`.
    pub(crate) fn from_name(name: &str) -> Option<Format> {
        match name {
            "yaml" => Some(Format::Yaml),
            "json" => Some(Format::Json),
            "binary" => Some(Format::Binary),
            _ => None,
        }
    }

    fn of_file(path: &Path) -> services::Result<Format> {
        match path.extension().unwrap_or_default().to_string_lossy().to_lowercase().as_str() {
            "yaml" | "yml" => Ok(Format::Yaml),
            "json" => Ok(Format::Json),
            kind @ ("env" | "ini") => Err(Box::new(Failure::new(format!(
                "SOPS files that end with `.{kind}` are not supported"
            )))),
            _ => Ok(Format::Binary),
        }
    }
}

/// Quickly checks whether text looks SOPS-encrypted. Only parsing can confirm it.
pub(super) fn may_be_encrypted(text: &str) -> bool {
    text.contains("ENC[AES256_GCM,") && text.contains("sops")
}

/// Decrypts a SOPS variables file to a secret source in JSON; `None` if it has no SOPS metadata.
pub(super) fn decrypt_variables(source: &Source) -> Result<Option<Source>> {
    let Some(file) = crate::yaml::parse(source)?
        .nodes
        .first()
        .map(crate::yaml::Node::raw)
        .filter(|file| metadata(file).is_some())
    else {
        return Ok(None);
    };
    let plain = decrypt_document(&file, &Environment::of_process()).map_err(|failure| {
        let place = Place { source: source.clone(), line: 1, column: 1, length: 0 };
        let error =
            Diagnostic::input(format!("SOPS has encrypted this file, and {}", failure.summary))
                .at(&place);
        let error = failure.notes.into_iter().fold(error, Diagnostic::note);
        Box::new(failure.hint.into_iter().fold(error, Diagnostic::hint))
    })?;
    // JSON is valid YAML.
    Ok(Some(Source::secret(source.path(), plain.revealed().to_json().to_string())))
}

/// Decrypts a SOPS file and returns its text in the `output` format, or only the part at the path
/// `extract`, such as `["key"][0]`.
///
/// # Errors
/// The file is not encrypted by SOPS, or no available key decrypts it.
pub(crate) fn decrypt_file(
    path: &Path,
    input: Option<Format>,
    output: Option<Format>,
    extract: Option<&str>,
    around: &Environment,
) -> services::Result<String> {
    let named = |failure: Box<Failure>| {
        Box::new(Failure {
            summary: format!("{}: {}", path.display(), failure.summary),
            ..*failure
        })
    };
    let wrong = |why: String| named(Box::new(Failure::new(why)));
    let source = Source::read(path).map_err(|error| wrong(error.summary.clone()))?;
    let input = input.map_or_else(|| Format::of_file(path), Ok)?;
    let file = match input {
        Format::Yaml => crate::yaml::parse(&source)
            .map_err(|error| wrong(error.summary.clone()))?
            .nodes
            .first()
            .map(crate::yaml::Node::raw),
        Format::Json | Format::Binary => Some(
            Value::parse_json(source.text())
                .map_err(|e| wrong(format!("it is not valid JSON: {e}")))?,
        ),
    };
    let plain = decrypt_document(&file.unwrap_or_default(), around).map_err(named)?.revealed();
    let found = match extract {
        Some(key_path) => value_at(&plain, key_path)
            .ok_or_else(|| wrong(format!("there is nothing at {key_path}")))?,
        None => plain,
    };
    match (&found, output.unwrap_or(input)) {
        (Value::Map(_), Format::Binary) => {
            Ok(found.get("data").map(ToString::to_string).unwrap_or_default())
        }
        (Value::Map(_) | Value::List(_), Format::Yaml) => Ok(crate::yaml::to_yaml(&found)),
        (Value::Map(_) | Value::List(_), _) => {
            serde_json::to_string_pretty(&found.to_json()).map_err(|e| wrong(e.to_string()))
        }
        (text, _) => Ok(text.to_string()),
    }
}

/// Returns the value at a path such as `["key"][0]`.
fn value_at(value: &Value, key_path: &str) -> Option<Value> {
    key_path.split(']').map(str::trim).filter(|step| !step.is_empty()).try_fold(
        value.clone(),
        |at, step| {
            let step = step.trim_start_matches('[').trim();
            match step.parse::<usize>() {
                Ok(number) => at.as_list()?.get(number).cloned(),
                Err(_) => at.get(step.trim_matches(['"', '\''])).cloned(),
            }
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::value::Map;

    #[test]
    fn paths_into_a_file() {
        let file = Value::map([("a", Value::list([Value::Int(1), Value::str("x")]))]);
        assert_eq!(value_at(&file, "[\"a\"][1]"), Some(Value::str("x")));
        assert_eq!(
            value_at(&file, "['a']").map(|list| list.as_list().map(<[Value]>::len)),
            Some(Some(2))
        );
        assert_eq!(value_at(&file, "[\"b\"]"), None);
        assert_eq!(value_at(&Map::default().into(), ""), Some(Map::default().into()));
    }
}
