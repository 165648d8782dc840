//! Decrypts SOPS-encrypted files, with the built-in decryption or an installed `sops`.

mod layout;
pub(crate) mod options;
mod program;
pub(super) mod vars_plugin;
mod yaml;

use crate::configuration;
use crate::diagnostic::{Diagnostic, Result};
use crate::source::{Source, SourceLocation};
use crate::yaml::writer::DumpOptions;
use options::Options;
use protocol::value::Value;
use serde::Serialize;
use serde_json::ser::{PrettyFormatter, Serializer};
use services::Failure;
use services::sops::decrypted_file::DecryptedFile;
use services::sops::metadata;
use std::path::Path;

/// A SOPS input or output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Yaml,
    Json,
    /// Arbitrary data, which is wrapped in JSON while encrypted.
    Binary,
    Dotenv,
    Ini,
}

impl Format {
    /// Parses the name that SOPS has for a format.
    pub(crate) fn from_name(name: &str) -> Option<Format> {
        let all = [Format::Yaml, Format::Json, Format::Binary, Format::Dotenv, Format::Ini];
        all.into_iter().find(|format| format.name() == name)
    }

    fn name(self) -> &'static str {
        match self {
            Format::Yaml => "yaml",
            Format::Json => "json",
            Format::Binary => "binary",
            Format::Dotenv => "dotenv",
            Format::Ini => "ini",
        }
    }

    fn of_file(path: &Path) -> Format {
        // Unlike `Path::extension`, this also recognises a file that is named `.env`.
        match path.to_string_lossy().rsplit('.').next() {
            Some("yaml" | "yml") => Format::Yaml,
            Some("json") => Format::Json,
            Some("env") => Format::Dotenv,
            Some("ini") => Format::Ini,
            _ => Format::Binary,
        }
    }

    fn unsupported_error(self) -> Box<Failure> {
        let failure =
            Failure::new(format!("the format `{}` needs the program `sops`", self.name()));
        Box::new(failure.hint("install `sops`"))
    }
}

/// What to return from a file.
#[derive(Debug)]
pub(crate) struct Selection {
    /// The file's format, if its extension should not decide it.
    pub(crate) input: Option<Format>,
    /// The result's format, if it differs from the file's.
    pub(crate) output: Option<Format>,
    /// The path of the part to return, such as `["key"][0]`.
    pub(crate) extract: Option<String>,
}

/// Quickly checks whether text looks SOPS-encrypted. Only parsing can confirm it.
pub(super) fn may_be_encrypted(text: &str) -> bool {
    text.contains("ENC[AES256_GCM,") && text.contains("sops")
}

/// Decrypts a SOPS variables file to a secret source; `None` if it has no SOPS metadata.
pub(super) fn decrypt_variables(source: &Source) -> Result<Option<Source>> {
    let nodes = crate::yaml::parse(source)?.nodes;
    if nodes.first().is_none_or(|root| metadata(&root.raw_value()).is_none()) {
        return Ok(None);
    }
    let options = Options::read(
        |origins| Ok(configuration::first_configured_value(origins).map(Value::from)),
        |message| Box::new(Diagnostic::input(message)),
    )?;
    let is_json = source.text().trim_start().starts_with('{');
    let format = if is_json { Format::Json } else { Format::Yaml };
    let built_in = || {
        let documents = decrypt_built_in(source, format, &options)?.documents;
        // JSON is valid YAML.
        let text = |document: &Value| {
            let data = if is_json { document.clone() } else { yaml::apply_merge_keys(document) };
            data.to_json().to_string()
        };
        Ok(documents.iter().map(text).collect::<Vec<_>>().join("\n---\n"))
    };
    let run_sops = || program::decrypt(source.text(), (format, format), None, &options);
    // The built-in decryption returns timestamps as strings.
    let prefers_program = source.text().contains(",type:time]");
    let text = first_success(built_in, run_sops, prefers_program, &options).map_err(|failure| {
        let location = SourceLocation { source: source.clone(), line: 1, column: 1, length: 0 };
        let error =
            Diagnostic::input(format!("cannot decrypt this SOPS file: {}", failure.summary))
                .at(&location);
        let error = failure.notes.into_iter().fold(error, Diagnostic::note);
        Box::new(failure.hint.into_iter().fold(error, Diagnostic::hint))
    })?;
    Ok(Some(Source::secret(source.path(), text)))
}

/// Decrypts a SOPS file and returns the selected text.
///
/// # Errors
/// The file is not encrypted by SOPS, or no available key decrypts it.
pub(crate) fn decrypt_file(
    path: &Path,
    selection: &Selection,
    options: &Options,
) -> services::Result<String> {
    let add_path = |failure: Box<Failure>| {
        Box::new(Failure {
            summary: format!("{}: {}", path.display(), failure.summary),
            ..*failure
        })
    };
    let source = Source::read(path)
        .map_err(|error| add_path(Box::new(Failure::new(error.summary.clone()))))?;
    let input = selection.input.unwrap_or_else(|| Format::of_file(path));
    let output = selection.output.unwrap_or(input);
    let extract = selection.extract.as_deref();
    let built_in = || {
        let file = decrypt_built_in(&source, input, options)?;
        let keeps_layout = (input, output, extract) == (Format::Yaml, Format::Yaml, None);
        let text = if keeps_layout { layout::decrypt_in_place(&source, &file) } else { None };
        text.map_or_else(|| format_documents(&file.documents, output, extract), Ok)
    };
    let run_sops = || program::decrypt(source.text(), (input, output), extract, options);
    // The text may be copied to a host, and the layout of YAML depends on the settings of `sops`.
    first_success(built_in, run_sops, output == Format::Yaml, options).map_err(add_path)
}

/// Tries the built-in decryption and an installed `sops`, and returns the first result. If both
/// fail, the error has the reasons of both.
fn first_success(
    built_in: impl Fn() -> services::Result<String>,
    run_sops: impl Fn() -> Option<services::Result<String>>,
    prefers_program: bool,
    options: &Options,
) -> services::Result<String> {
    let is_required = options.needs_program.is_some();
    let early_failure = match (prefers_program || is_required).then(&run_sops) {
        Some(Some(result)) if result.is_ok() || is_required => return result,
        early_result => early_result,
    };
    built_in().or_else(|built_in_failure| match early_failure.unwrap_or_else(run_sops) {
        Some(result) => result.map_err(|program_failure| {
            Box::new(built_in_failure.note(program_failure.to_string()))
        }),
        None => Err(built_in_failure),
    })
}

/// Decrypts a file and verifies its MAC.
fn decrypt_built_in(
    source: &Source,
    format: Format,
    options: &Options,
) -> services::Result<DecryptedFile> {
    let documents = match format {
        Format::Yaml => yaml::documents(source).map_err(Failure::new)?,
        Format::Json | Format::Binary => vec![
            Value::parse_json(source.text())
                .map_err(|e| Failure::new(format!("it is not valid JSON: {e}")))?,
        ],
        Format::Dotenv | Format::Ini => return Err(format.unsupported_error()),
    };
    DecryptedFile::new(&documents, &options.environment)
}

/// Formats decrypted documents, or the part of the first at the path `extract`, as SOPS prints
/// them.
fn format_documents(
    documents: &[Value],
    format: Format,
    extract: Option<&str>,
) -> services::Result<String> {
    let mut first = documents.first().cloned().unwrap_or_default();
    if let Some(key_path) = extract {
        first = value_at(&first, key_path)
            .ok_or_else(|| Failure::new(format!("there is nothing at {key_path}")))?;
    }
    match (&first, format) {
        (Value::Str(text), _) => Ok(text.to_string()),
        (_, Format::Dotenv | Format::Ini) => Err(format.unsupported_error()),
        (Value::Map(_), Format::Binary) => {
            let data = first.get("data").and_then(Value::as_str).map(str::to_owned);
            data.ok_or_else(|| {
                Box::new(Failure::new("it has no binary data").hint("set `output_type`"))
            })
        }
        (Value::Map(_) | Value::List(_), Format::Yaml) => {
            let layout =
                DumpOptions { indent: 4, width: -1, sort_keys: false, ..DumpOptions::default() };
            let all = if extract.is_some() { std::slice::from_ref(&first) } else { documents };
            let text = |document: &Value| layout.dump(&yaml::apply_merge_keys(document));
            Ok(all.iter().map(text).collect::<Vec<_>>().join("---\n"))
        }
        _ => json_text(&first),
    }
}

/// Formats JSON as SOPS does: indented with tabs, and with the escapes of Go's encoder.
fn json_text(value: &Value) -> services::Result<String> {
    let mut bytes = Vec::new();
    let mut writer = Serializer::with_formatter(&mut bytes, PrettyFormatter::with_indent(b"\t"));
    value.to_json().serialize(&mut writer).map_err(|e| Failure::new(e.to_string()))?;
    let text = format!("{}\n", String::from_utf8_lossy(&bytes));
    let escape = |text: String, c: char| text.replace(c, &format!("\\u{:04x}", u32::from(c)));
    Ok(['<', '>', '&', '\u{2028}', '\u{2029}'].into_iter().fold(text, escape))
}

/// Returns the value at a path such as `["key"][0]`.
fn value_at(value: &Value, key_path: &str) -> Option<Value> {
    key_path.split(']').map(str::trim).filter(|step| !step.is_empty()).try_fold(
        value.clone(),
        |parent, step| {
            let step = step.trim_start_matches('[').trim();
            match step.parse::<usize>() {
                Ok(number) => parent.as_list()?.get(number).cloned(),
                Err(_) => parent.get(step.trim_matches(['"', '\''])).cloned(),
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
