//! Reads and edits the keys of a TOML or JSON document, and keeps the rest of its text as far as possible.
//! Values of both formats are given as JSON, with the numbers of [`json_numbers`].

mod toml;

use crate::json_numbers;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use std::fmt;

/// The syntax of a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names are self-explanatory")]
pub enum Format {
    Toml,
    Json,
}

/// The names that lead to a value. A number selects an item of a list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyPath(Vec<String>);

impl KeyPath {
    /// Parses names that are joined by dots. A name in double quotes may contain dots.
    ///
    /// # Errors
    /// A name is empty, or a quote is not closed.
    pub fn parse(text: &str) -> Result<KeyPath, String> {
        let (mut names, mut name, mut is_quoted) = (Vec::new(), String::new(), false);
        for character in text.chars() {
            match character {
                '"' => is_quoted = !is_quoted,
                '.' if !is_quoted => names.push(std::mem::take(&mut name)),
                _ => name.push(character),
            }
        }
        names.push(name);
        if is_quoted || names.iter().any(String::is_empty) {
            return Err(format!(
                "`{text}` is not a path such as `p2p.laddr` or `hosts.\"a.example\".port`"
            ));
        }
        Ok(KeyPath(names))
    }

    /// Returns the path of an entry of this one.
    #[must_use]
    pub fn join(&self, name: &str) -> KeyPath {
        KeyPath(self.0.iter().cloned().chain([name.to_owned()]).collect())
    }
}

impl fmt::Display for KeyPath {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name =
            |name: &String| if name.contains('.') { format!("\"{name}\"") } else { name.clone() };
        formatter.write_str(&self.0.iter().map(name).collect::<Vec<_>>().join("."))
    }
}

/// A parsed document.
#[derive(Debug, Clone)]
pub struct Document {
    format: Format,
    /// Without a byte order mark, and with Unix line endings.
    text: String,
    values: Json,
    has_bom: bool,
    has_crlf: bool,
}

impl Document {
    /// Parses a file's text.
    ///
    /// # Errors
    /// Returns the syntax error, without any of the text, which may be secret.
    pub fn parse(format: Format, text: &str) -> Result<Document, String> {
        let (has_bom, has_crlf) = (text.starts_with('\u{feff}'), text.contains("\r\n"));
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        let values = match format {
            Format::Toml => toml::values(&text)?,
            Format::Json => {
                json_numbers::parse(text.as_bytes()).map_err(|error| error.to_string())?
            }
        };
        Ok(Document { format, text, values, has_bom, has_crlf })
    }

    /// Returns the text of the file.
    pub fn to_text(&self) -> String {
        let text = if self.has_crlf { self.text.replace('\n', "\r\n") } else { self.text.clone() };
        format!("{}{text}", if self.has_bom { "\u{feff}" } else { "" })
    }

    /// Returns the value at a path. A TOML date is a string.
    pub fn get(&self, path: &KeyPath) -> Option<&Json> {
        path.0.iter().try_fold(&self.values, |json, name| match json {
            Json::Array(items) => items.get(name.parse::<usize>().ok()?),
            json => json.get(name),
        })
    }

    /// Returns the paths of all values, at any depth.
    pub fn paths(&self) -> Vec<KeyPath> {
        let (mut found, mut pending) = (Vec::new(), vec![(KeyPath::default(), &self.values)]);
        while let Some((path, json)) = pending.pop() {
            let items = json.as_array().into_iter().flatten().enumerate();
            pending.extend(items.map(|(index, item)| (path.join(&index.to_string()), item)));
            pending.extend(
                json.as_object().into_iter().flatten().map(|(name, item)| (path.join(name), item)),
            );
            found.push(path);
        }
        found
    }

    /// Sets the value at a path, or removes it if `value` is `None`. Missing tables are created.
    ///
    /// # Errors
    /// The path leads through a plain value or a missing list item, or the format cannot hold the value.
    pub fn put(&mut self, path: &KeyPath, value: Option<&Json>) -> Result<(), String> {
        let Some((name, parents)) = path.0.split_last().filter(|_| self.get(path) != value) else {
            return Ok(());
        };
        let mut values = self.values.clone();
        put_json(&mut values, parents, name, value)?;
        let text = match (self.format, value) {
            (Format::Json, _) => self.render_json(&values),
            (Format::Toml, Some(value)) => toml::set(&self.text, parents, name, value)?,
            (Format::Toml, None) => toml::remove(&self.text, parents, name)?,
        };
        self.values = if self.format == Format::Toml { toml::values(&text)? } else { values };
        self.text = text;
        Ok(())
    }

    /// Renders JSON with the document's indentation, or on one line if it has none.
    fn render_json(&self, values: &Json) -> String {
        let body = match self.text.trim().lines().nth(1) {
            Some(line) => json_numbers::to_indented_text(
                values,
                &line[..line.len() - line.trim_start().len()],
            ),
            None => json_numbers::restore(&values.to_string()),
        };
        body + &self.text[self.text.trim_end().len()..]
    }
}

fn put_json(
    root: &mut Json,
    parents: &[String],
    name: &str,
    value: Option<&Json>,
) -> Result<(), String> {
    let mut current = root;
    for parent in parents {
        current = entry(current, parent)?;
    }
    match (current, value) {
        (current, Some(value)) => *entry(current, name)? = value.clone(),
        (Json::Object(entries), None) => drop(entries.shift_remove(name)),
        // The next item would take its number, and be removed by the next apply.
        (_, None) => {
            return Err("an item of a list cannot be removed; set the whole list".to_owned());
        }
    }
    Ok(())
}

/// Returns an entry of a dictionary, which is added if it is missing, or an existing item of a list.
fn entry<'a>(json: &'a mut Json, name: &str) -> Result<&'a mut Json, String> {
    if json.is_null() {
        *json = Json::Object(serde_json::Map::new());
    }
    match json {
        Json::Object(entries) => Ok(entries.entry(name).or_insert(Json::Null)),
        Json::Array(items) => {
            let item = name.parse::<usize>().ok().and_then(|index| items.get_mut(index));
            item.ok_or_else(|| format!("the list has no item `{name}`"))
        }
        _ => Err(format!("`{name}` would be inside a plain value")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn edit(format: Format, text: &str, path: &str, value: Option<Json>) -> Result<String, String> {
        let mut document = Document::parse(format, text)?;
        document.put(&KeyPath::parse(path)?, value.as_ref())?;
        Ok(document.to_text())
    }

    const TOML: &str = "# Top\nname = 'a' # why\nrate = 0.5\nat = 2024-01-01T00:00:00Z\n\n[rpc]\n# Who may ask\norigins = [\n  \"x\",\n]\nport = 1_000\nlimits = { a = 1, b = 2 }\n\n[[peer]]\nid = 1\n";

    #[test]
    fn a_toml_edit_changes_only_its_key() {
        for (path, value, old, new) in [
            ("name", Some(json!("b\"")), "'a' #", "'b\"' #"),
            ("rate", Some(json!(2)), "0.5", "2.0"),
            ("at", Some(json!("2025-01-01T00:00:00Z")), "2024", "2025"),
            ("rpc.origins", Some(json!(["*"])), "[\n  \"x\",\n]", "[\"*\"]"),
            ("rpc.origins.0", Some(json!("y")), "\"x\"", "\"y\""),
            ("rpc.origins", None, "origins = [\n  \"x\",\n]\n", ""),
            ("rpc.port", Some(json!(1000)), "", ""),
            ("rpc.limits.a", None, "a = 1, ", ""),
            ("rpc.\"a.b\"", Some(json!(true)), "2 }\n", "2 }\n\"a.b\" = true\n"),
            ("peer.0.id", Some(json!(2)), "id = 1", "id = 2"),
            ("new.deep.key", Some(json!(1)), "id = 1\n", "id = 1\n\n[new.deep]\nkey = 1\n"),
            ("missing.key", None, "", ""),
        ] {
            assert_eq!(
                edit(Format::Toml, TOML, path, value),
                Ok(TOML.replacen(old, new, 1)),
                "{path}"
            );
        }
        for (path, value) in [
            ("name", json!(null)),
            ("name.x", json!(1)),
            ("peer.1.id", json!(1)),
            ("at", json!("soon")),
            ("rpc.port", json!(1.5)),
        ] {
            assert!(edit(Format::Toml, TOML, path, Some(value)).is_err(), "{path}");
        }
    }

    #[test]
    fn a_document_keeps_its_encoding_layout_and_digits() {
        let text = "\u{feff}{\r\n\t\"z\": 1000000000000000000000001,\r\n\t\"a\": 1\r\n}\r\n";
        assert_eq!(
            edit(Format::Json, text, "a", Some(json!(2))),
            Ok(text.replace(": 1\r", ": 2\r"))
        );
        assert_eq!(
            edit(Format::Json, r#"{"b":1,"a":2,"c":3}"#, "b", None).unwrap(),
            r#"{"a":2,"c":3}"#
        );
        assert_eq!(
            edit(Format::Toml, "\u{feff}a = 1\r\n", "b", Some(json!(2))).unwrap(),
            "\u{feff}a = 1\r\nb = 2\r\n"
        );
    }
}
