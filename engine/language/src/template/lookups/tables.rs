//! Lookups in INI, properties and CSV files.

use super::files::read_bytes;
use super::inline::InlineTerm;
use super::{Lookup, LookupRequest};
use crate::template::filters::text::charset::decode_bytes;
use crate::template::filters::text::patterns;
use crate::template::values::errors::template_error;
use minijinja::Error;
use protocol::value::Value;

pub(crate) const LOOKUPS: &[(&str, Lookup)] = &[("ini", ini), ("csvfile", csvfile)];

const INI_OPTIONS: [&str; 10] = [
    "type",
    "file",
    "section",
    "re",
    "encoding",
    "default",
    "case_sensitive",
    "allow_no_value",
    "allow_none",
    "interpolation",
];

/// The entries of a section, in order. Keys without `=` have no value.
type Entries = Vec<(String, Option<String>)>;

/// Options for reading an INI file.
struct IniOptions {
    file: String,
    section: String,
    properties: bool,
    case_sensitive: bool,
    allow_no_value: bool,
    interpolation: bool,
}

impl IniOptions {
    /// Normalises a key: lowercases it unless the lookup is `case_sensitive`.
    fn normalize_key(&self, key: &str) -> String {
        if self.case_sensitive { key.to_owned() } else { key.to_lowercase() }
    }

    /// Parses INI or properties text, and returns the entries of the requested section and those of
    /// `DEFAULT`.
    fn parse_entries(&self, text: &str) -> Result<(Entries, Entries), Error> {
        let (mut section_entries, mut defaults, mut has_section) =
            (Entries::new(), Entries::new(), self.properties);
        let mut section = if self.properties { self.section.clone() } else { String::new() };
        for line in formats::ini::lines(text) {
            let trimmed = line.text;
            if let Some(name) = line.section().filter(|_| !self.properties) {
                section = name.to_owned();
                has_section |= section == self.section;
                continue;
            }
            let target = match section.as_str() {
                "DEFAULT" => &mut defaults,
                name if name == self.section => &mut section_entries,
                _ => continue,
            };
            if line.is_indented
                && let Some((_, Some(last))) = target.last_mut()
            {
                *last = format!("{last}{}{trimmed}", "\n".repeat(1 + line.blank_lines_before));
                continue;
            }
            let (key, value) = match line.entry(&['=', ':'], &[]) {
                Some((key, value)) => (self.normalize_key(key), Some(value.to_owned())),
                None if self.allow_no_value || self.properties => {
                    (self.normalize_key(trimmed), None)
                }
                None => {
                    return Err(template_error(format!(
                        "Source contains parsing errors: {} has a line without a value: {trimmed}",
                        self.file
                    )));
                }
            };
            if target.iter().any(|(k, _)| *k == key) {
                return Err(template_error(format!(
                    "Duplicate option in '{}': {key} of section {section}",
                    self.file
                )));
            }
            target.push((key, value));
        }
        match has_section {
            true => Ok((section_entries, defaults)),
            false => Err(template_error(format!("No section: '{}'", self.section))),
        }
    }

    /// Replaces `%(other)s` in a value with the value of another entry.
    fn interpolate(&self, value: &str, entries: &Entries, depth: usize) -> Result<String, Error> {
        if !self.interpolation || self.properties || !value.contains('%') {
            return Ok(value.to_owned());
        }
        if depth > 10 {
            return Err(template_error("Value interpolation too deeply recursive"));
        }
        let (mut out, mut rest) = (String::new(), value);
        while let Some(at) = rest.find('%') {
            out.push_str(&rest[..at]);
            let after = &rest[at + 1..];
            if let Some(tail) = after.strip_prefix('%') {
                out.push('%');
                rest = tail;
            } else if let Some((name, tail)) =
                after.strip_prefix('(').and_then(|a| a.split_once(")s"))
            {
                let key = self.normalize_key(name);
                let found = entries.iter().find(|(k, _)| *k == key).and_then(|(_, v)| v.clone());
                let found = found.ok_or_else(|| {
                    template_error(format!(
                        "Bad value substitution: there is no option '{name}' for '{value}'"
                    ))
                })?;
                out.push_str(&self.interpolate(&found, entries, depth + 1)?);
                rest = tail;
            } else {
                return Err(template_error(format!(
                    "'%' must be followed by '%' or '(', found: '%{after}'"
                )));
            }
        }
        out.push_str(rest);
        Ok(out)
    }
}

fn ini(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let mut out = Vec::new();
    for term in request.term_strings() {
        let inline = InlineTerm::parse(&term, &INI_OPTIONS)?;
        if inline.key.is_empty() {
            return Err(template_error(format!(
                "No key to look up was provided as first term within string inline options: {term}"
            )));
        }
        let text = |name: &str, default: &str| {
            Ok::<_, Error>(
                inline.string_option(request, name)?.unwrap_or_else(|| default.to_owned()),
            )
        };
        let flag = |name: &str, default: bool| {
            Ok::<_, Error>(inline.flag(request, name)?.unwrap_or(default))
        };
        let ini = IniOptions {
            file: text("file", "ansible.ini")?,
            section: text("section", "global")?,
            properties: text("type", "ini")? == "properties",
            case_sensitive: flag("case_sensitive", false)?,
            allow_no_value: flag("allow_no_value", false)? || flag("allow_none", false)?,
            interpolation: flag("interpolation", true)?,
        };
        let (_, content) = read_bytes(request, &ini.file, "files")?;
        let content = decode_bytes(&content, &text("encoding", "utf-8")?)?;
        let content = content.replace("\r\n", "\n").replace('\r', "\n");
        let (section_entries, defaults) = ini.parse_entries(&content)?;
        let merged: Entries = section_entries
            .iter()
            .chain(defaults.iter().filter(|(k, _)| !section_entries.iter().any(|(o, _)| o == k)))
            .cloned()
            .collect();
        if flag("re", false)? {
            let pattern = patterns::compile_pattern(&inline.key, !ini.case_sensitive, false)?;
            for (_, value) in merged.iter().filter(|(k, _)| pattern.is_match(k).unwrap_or(false)) {
                out.push(Value::from(ini.interpolate(
                    value.as_deref().unwrap_or_default(),
                    &merged,
                    0,
                )?));
            }
            continue;
        }
        let key = ini.normalize_key(&inline.key);
        match merged.iter().find(|(k, _)| *k == key) {
            Some((_, Some(value))) => out.push(Value::from(ini.interpolate(value, &merged, 0)?)),
            Some((_, None)) => {}
            None => out.push(Value::from(text("default", "")?)),
        }
    }
    Ok(out)
}

/// Parses CSV into rows, which may differ in length.
fn parse_csv(text: &str, delimiter: u8, quote: u8) -> Result<Vec<Vec<String>>, String> {
    let mut builder = csv::ReaderBuilder::new();
    builder.has_headers(false).flexible(true).delimiter(delimiter).quote(quote);
    let rows = builder.from_reader(text.as_bytes()).into_records();
    let rows = rows.map(|row| Ok(row?.iter().map(str::to_owned).collect()));
    rows.collect::<csv::Result<_>>().map_err(|error| error.to_string())
}

/// What a term of `csvfile` looks for.
struct CsvQuery<'a> {
    key: &'a str,
    key_column: usize,
    value_column: usize,
    delimiter: u8,
    quote: u8,
}

impl CsvQuery<'_> {
    /// Returns the field, or `None` if no row has the key. Fails if the file lacks a column or has
    /// another delimiter, which would otherwise look like a missing key.
    fn find(&self, text: &str) -> Result<Option<String>, String> {
        let CsvQuery { key, key_column, value_column, .. } = *self;
        let has_key = |row: &&Vec<String>| row.get(key_column).is_some_and(|field| field == key);
        let rows = parse_csv(text, self.delimiter, self.quote)?;
        if let Some(row) = rows.iter().find(has_key) {
            let missing =
                || format!("the row `{key}` has no column {value_column}; columns count from 0");
            return row.get(value_column).cloned().map(Some).ok_or_else(missing);
        }
        let split_rows = |rows: &[Vec<String>]| rows.iter().filter(|row| row.len() > 1).count();
        for (delimiter, name) in [(b';', ";"), (b',', ","), (b'\t', "TAB")] {
            let other = parse_csv(text, delimiter, self.quote)?;
            if other.iter().any(|row| has_key(&row) && row.len() > 1)
                && split_rows(&other) >= split_rows(&rows)
            {
                return Err(format!(
                    "the columns are separated by `{name}`; set `delimiter='{name}'`"
                ));
            }
        }
        if key_column > 0 && !rows.is_empty() && rows.iter().all(|row| row.len() <= key_column) {
            return Err(format!(
                "no row has the column {key_column} of `keycol`; columns count from 0"
            ));
        }
        Ok(None)
    }
}

const CSV_OPTIONS: [&str; 7] =
    ["file", "delimiter", "encoding", "col", "keycol", "default", "quotechar"];

fn csvfile(request: &LookupRequest<'_>) -> Result<Vec<Value>, Error> {
    let missing_key_error = || template_error("Search key is required but was not found");
    if request.terms.is_empty() {
        return Err(missing_key_error());
    }
    let mut out = Vec::new();
    for term in request.term_strings() {
        let inline = InlineTerm::parse(&term, &CSV_OPTIONS)?;
        if inline.key.is_empty() {
            return Err(missing_key_error());
        }
        let column = |name: &str, default: usize| match inline.string_option(request, name)? {
            None => Ok(default),
            Some(text) => text.trim().parse().map_err(|_| {
                template_error(format!(
                    "Option '{name}' has an invalid value: '{text}' is not an integer"
                ))
            }),
        };
        let (value_column, key_column) = (column("col", 1)?, column("keycol", 0)?);
        let char_option = |name: &str, default: u8| match inline
            .string_option(request, name)?
            .unwrap_or_default()
            .as_bytes()
        {
            [] => Ok(default),
            b"TAB" | b"t" | b"\\t" => Ok(b'\t'),
            [first, ..] if first.is_ascii() => Ok(*first),
            _ => Err(template_error(format!("Option '{name}' must be an ASCII character"))),
        };
        let (delimiter, quote) =
            (char_option("delimiter", b'\t')?, char_option("quotechar", b'"')?);
        let file = inline.string_option(request, "file")?.unwrap_or_else(|| "ansible.csv".into());
        let (_, bytes) = read_bytes(request, &file, "files")?;
        let text = match inline.string_option(request, "encoding")? {
            Some(encoding) => decode_bytes(&bytes, &encoding)?,
            None => protocol::byte_text::decode_lossless(&bytes),
        };
        let query = CsvQuery { key: &inline.key, key_column, value_column, delimiter, quote };
        match query.find(&text).map_err(|problem| template_error(format!("{file}: {problem}")))? {
            Some(field) => out.push(Value::from(field)),
            None => match (inline.string_option(request, "default")?, request.option("default")?) {
                (_, Some(Value::List(items))) => out.extend(items.iter().cloned()),
                (Some(default), _) => out.push(Value::from(default)),
                (None, _) => {}
            },
        }
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misread_file_is_not_a_missing_key() {
        let find = |text: &str, value_column| {
            CsvQuery { key: "db", key_column: 0, value_column, delimiter: b',', quote: b'"' }
                .find(text)
        };
        assert_eq!(find("web,1\ndb,2\n", 1), Ok(Some("2".into())));
        assert_eq!(find("web,1\ndb;old,2\n", 1), Ok(None));
        assert!(find("db,2\n", 2).unwrap_err().contains("no column 2"));
        assert!(find("web;1,5\ndb;2,5\n", 1).unwrap_err().contains("delimiter=';'"));
        assert!(find("db\t2\n", 1).unwrap_err().contains("delimiter='TAB'"));
    }
}
