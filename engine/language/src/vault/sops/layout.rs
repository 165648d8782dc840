//! Prints a decrypted YAML file as SOPS does. SOPS writes the encrypted file in the same layout, so
//! each value and comment is replaced where it is.

use crate::source::Source;
use libyaml_safer::{EventData, Parser};
use protocol::value::Value;
use services::sops::decrypted_file::DecryptedFile;
use std::collections::BTreeMap;

const ENCRYPTED_PREFIX: &str = "ENC[AES256_GCM,";
const INDENT: usize = 4;

/// Returns `None` if the text would not have the verified data, as can happen if another program
/// has reformatted the file.
pub(super) fn decrypt_in_place(source: &Source, file: &DecryptedFile) -> Option<String> {
    let paths = key_paths(source.text())?;
    let (mut text, mut is_metadata) = (String::new(), false);
    for (number, line) in (0..).zip(source.text().lines()) {
        is_metadata = line == "sops:" || is_metadata && (line.is_empty() || line.starts_with(' '));
        if is_metadata {
            continue;
        }
        // A value or comment belongs to a neighbouring key, or to one of that key's parents.
        let decrypt = |encrypted: &str| {
            let neighbours =
                paths.range(..=number).next_back().into_iter().chain(paths.range(number..).next());
            neighbours
                .flat_map(|(_, path)| (0..=path.len()).rev().map(move |length| &path[..length]))
                .find_map(|path| file.decrypt_at(encrypted, path))
        };
        text += &decrypt_line(line, decrypt)?;
        text.push('\n');
    }
    let documents = super::yaml::documents(&Source::secret(source.path(), text.clone())).ok()?;
    (documents == file.documents).then_some(text)
}

/// Returns the path of the key on each line, by the line's index.
fn key_paths(text: &str) -> Option<BTreeMap<u64, Vec<String>>> {
    enum Position {
        InList,
        BeforeKey,
        InValue,
    }
    let text = format!("{text}\n");
    let mut bytes = text.as_bytes();
    let mut parser = Parser::new();
    parser.set_input_string(&mut bytes);
    let (mut paths, mut path, mut open) = (BTreeMap::new(), Vec::new(), Vec::new());
    loop {
        let event = parser.parse().ok()?;
        match (event.data, open.last_mut()) {
            (EventData::StreamEnd, _) => return Some(paths),
            (EventData::SequenceStart { .. }, _) => open.push(Position::InList),
            (EventData::MappingStart { .. }, _) => open.push(Position::BeforeKey),
            (EventData::SequenceEnd | EventData::MappingEnd, _) => open.truncate(open.len() - 1),
            (EventData::Scalar { value, .. }, Some(position @ Position::BeforeKey)) => {
                *position = Position::InValue;
                path.push(value);
                paths.insert(event.start_mark.line, path.clone());
                continue;
            }
            _ => {}
        }
        if let Some(position @ Position::InValue) = open.last_mut() {
            *position = Position::BeforeKey;
            path.pop();
        }
    }
}

fn decrypt_line(mut rest: &str, decrypt: impl Fn(&str) -> Option<Value>) -> Option<String> {
    let (mut line, mut block) = (String::new(), String::new());
    while let Some(start) = rest.find(ENCRYPTED_PREFIX) {
        let end = start + rest[start..].find(']')? + 1;
        let (before, encrypted) = (&rest[..start], &rest[start..end]);
        rest = &rest[end..];
        let value = decrypt(encrypted)?;
        // A comment in a list is stored as an item.
        let is_comment = encrypted.ends_with(",type:comment]");
        match before.strip_suffix("- ").filter(|_| is_comment) {
            Some(indent) => line.extend([indent, "#"]),
            None => line += before,
        }
        match &value {
            Value::Str(text) if !encrypted.ends_with(",type:str]") => line += text,
            Value::Str(text) if fits_block(text) => {
                line += &block_header(text);
                block = block_lines(text, before);
            }
            Value::Str(text) => line += &format_string(text),
            other => line += &other.to_json().to_string(),
        }
    }
    Some(line + rest + &block)
}

fn fits_block(text: &str) -> bool {
    text.contains('\n')
        && text.split('\n').all(|line| {
            !line.ends_with(' ') && !line.contains(|c: char| c.is_control() && c != '\t')
        })
}

fn block_header(text: &str) -> String {
    let indent = if text.starts_with([' ', '\n']) { INDENT.to_string() } else { String::new() };
    let chomping = match text.len() - text.trim_end_matches('\n').len() {
        0 => "-",
        1 if text != "\n" => "",
        _ => "+",
    };
    format!("|{indent}{chomping}")
}

/// Indents the lines of a block scalar that follows `before`, which is a key or a list's dash.
fn block_lines(text: &str, before: &str) -> String {
    let key = before.trim_start().trim_start_matches("- ");
    let column = before.len() - key.len();
    let indent =
        " ".repeat(if key.is_empty() { column } else { (column + 1).next_multiple_of(INDENT) });
    text.lines().flat_map(|line| ["\n", if line.is_empty() { "" } else { &indent }, line]).collect()
}

/// Formats a string on one line: in double quotes if it looks like another type or needs escapes,
/// and in single quotes if it contains YAML syntax.
fn format_string(text: &str) -> String {
    let is_syntax = text.starts_with(|c| " #,[]{}&*!|>'\"%@`".contains(c))
        || text.ends_with([' ', ':'])
        || ["-", "?"].contains(&text)
        || ["- ", "? ", "---", "..."].iter().any(|prefix| text.starts_with(prefix))
        || [": ", " #"].iter().any(|part| text.contains(part));
    let is_other_type = || {
        let parsed = crate::yaml::parse(&Source::secret("", text.to_owned())).ok();
        let node = parsed.as_ref().and_then(|parsed| parsed.nodes.first());
        node.is_none_or(|node| {
            matches!(node.data(), crate::yaml::Data::Exact(_))
                || node.raw_value().reveal().as_str() != Some(text)
        }) || ["y", "Y", "n", "N"].contains(&text)
            || text.parse::<f64>().is_ok_and(f64::is_finite)
    };
    if text.contains(char::is_control) || !is_syntax && is_other_type() {
        serde_json::Value::from(text).to_string()
    } else if is_syntax {
        format!("'{}'", text.replace('\'', "''"))
    } else {
        text.to_owned()
    }
}
