//! Runs queries through `psql` without letting it interpret them.
//!
//! `psql` supports every way to log in, but splits and expands its input. A query is therefore
//! passed as a hex constant to `\gexec`, which sends the decoded text unchanged, as one request.
//! Afterwards `\gdesc`, which executes nothing, returns the types of the result's columns.

use super::lexer::{Statement, statements};
use super::values::typed_value;
use crate::user_sql::random_separator;
use protocol::value::{Map, Value};

/// Builds the input of `psql` and parses its output.
pub(super) struct Script<'a> {
    /// Each query with its last statement, which produces the result.
    queries: Vec<(&'a str, Statement)>,
    /// The statement that starts the transaction, if there is one.
    begin: Option<&'static str>,
    section_separator: String,
    row_separator: String,
    field_separator: String,
    null: String,
}

impl<'a> Script<'a> {
    pub(super) fn new(queries: &'a [String], begin: Option<&'static str>) -> Script<'a> {
        let with_last =
            |query: &'a String| (query.as_str(), statements(query).pop().unwrap_or_default());
        Script {
            queries: queries.iter().map(with_last).collect(),
            begin,
            section_separator: random_separator(),
            row_separator: random_separator(),
            field_separator: random_separator(),
            null: random_separator(),
        }
    }

    pub(super) fn text(&self) -> String {
        let Script { section_separator, row_separator, field_separator, null, .. } = self;
        let next_section = format!("\\echo {section_separator}\n");
        let mut out = format!(
            "\\pset tuples_only off\n\\pset recordsep {row_separator}\n\\pset fieldsep {field_separator}\n\
             \\pset null {null}\n\\set SHOW_ALL_RESULTS off\n\\set QUIET off\n{next_section}"
        );
        let mut begin = self.begin;
        for (query, last) in &self.queries {
            out += &execute(begin.take(), query);
            out += &next_section;
            if last.may_have_typed_columns() {
                // A failure to describe must not fail the query or its transaction.
                out += &format!(
                    "\\set QUIET on\n\\set ON_ERROR_STOP off\n\\set ON_ERROR_ROLLBACK on\n{}\n\\gdesc\n\\reset\n\
                     \\set ON_ERROR_ROLLBACK off\n\\set ON_ERROR_STOP on\n\\set QUIET off\n",
                    last.inert_text
                );
            }
            out += &next_section;
        }
        out + if self.begin.is_some() { "COMMIT;\n" } else { "" }
    }

    /// Returns each query's result, or `None` unless the output shows that the script completed.
    pub(super) fn results(&self, output: &str) -> Option<Vec<StatementResult>> {
        let mut sections: Vec<&str> =
            output.split(&format!("{}\n", self.section_separator)).skip(1).collect();
        let is_committed = sections.pop()?.starts_with("COMMIT") || self.begin.is_none();
        if !is_committed || sections.len() != 2 * self.queries.len() {
            return None;
        }
        if let Some(first) = sections.first_mut().filter(|_| self.begin.is_some()) {
            *first = first.strip_prefix("BEGIN\n")?;
        }
        let pairs = sections.chunks(2).zip(&self.queries);
        Some(pairs.map(|(pair, (_, last))| self.result(pair[0], pair[1], last)).collect())
    }

    /// Splits a section into a table's rows, starting with the header, and the command tag.
    fn split<'t>(&self, section: &'t str) -> (Vec<Vec<&'t str>>, Option<&'t str>) {
        let mut rows: Vec<&str> = section.split(&self.row_separator).collect();
        let trailer = rows.pop().unwrap_or_default();
        let footer_lines = usize::from(!rows.is_empty());
        // A notification may follow in place of a tag.
        let is_tag = |line: &&str| !line.contains(char::is_lowercase);
        let tag = trailer.lines().nth(footer_lines).filter(is_tag);
        (rows.into_iter().map(|row| row.split(&self.field_separator).collect()).collect(), tag)
    }

    fn result(&self, output: &str, description: &str, statement: &Statement) -> StatementResult {
        let (table, tag) = self.split(output);
        let Some((names, rows)) = table.split_first() else {
            let status = tag.unwrap_or_default().to_owned();
            let count = status.rsplit(' ').next().and_then(|word| word.parse().ok()).unwrap_or(0);
            return StatementResult { rows: None, count, status, lacks_types: false };
        };
        let (columns, _) = self.split(description);
        let types: Vec<&str> =
            columns.iter().skip(1).filter_map(|row| row.get(1).copied()).collect();
        let value = |index: usize, text: &str| {
            if text == self.null {
                Value::Null
            } else {
                typed_value(text, types.get(index).unwrap_or(&"text"))
            }
        };
        let row_value = |row: &Vec<&str>| {
            let cells = names.iter().zip(row).enumerate();
            Value::map(cells.map(|(index, (name, text))| (*name, value(index, text))))
        };
        // After rows, `psql` prints the tag only for commands with RETURNING.
        let status = match (tag, statement.command()) {
            (Some(tag), _) | (None, tag @ ("SHOW" | "EXPLAIN" | "CALL")) => tag.to_owned(),
            (None, command @ ("FETCH" | "MERGE")) => format!("{command} {}", rows.len()),
            (None, _) => format!("SELECT {}", rows.len()),
        };
        StatementResult {
            rows: Some(rows.iter().map(row_value).collect()),
            count: rows.len() as i64,
            status,
            lacks_types: !rows.is_empty()
                && types.len() != names.len()
                && statement.command() != "SHOW",
        }
    }
}

/// Returns the input that executes `begin`, if any, and then `query`.
///
/// The decoding SELECT must not precede SET TRANSACTION or LOCK in a transaction, because it takes
/// a snapshot. It therefore runs before BEGIN, and is omitted for a query of plain words.
fn execute(begin: Option<&str>, query: &str) -> String {
    let words = query.strip_suffix(';').unwrap_or(query);
    if words.starts_with(|c: char| c.is_ascii_alphabetic())
        && words.chars().all(|c| c.is_ascii_alphanumeric() || " _,.=".contains(c))
    {
        let begin = begin.map(|sql| format!("{sql};\n")).unwrap_or_default();
        return format!("{begin}{}\\g\n", query.replace(';', "\\;"));
    }
    let begin = begin.map(|sql| format!("'{sql}', ")).unwrap_or_default();
    let digits = query.bytes().flat_map(|byte| [byte >> 4, byte & 15]);
    let hex: String = digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect();
    format!(
        "SELECT {begin}pg_catalog.convert_from(pg_catalog.decode('{hex}', 'hex'), 'UTF8') \\gexec\n"
    )
}

/// The result of a query's last statement.
pub(super) struct StatementResult {
    /// `None` if the statement has no result set.
    rows: Option<Vec<Value>>,
    pub(super) count: i64,
    pub(super) status: String,
    /// True if the server could not describe the columns, so that all values are strings.
    pub(super) lacks_types: bool,
}

impl StatementResult {
    /// Returns the rows as a list, or an empty dictionary if there is no result set.
    pub(super) fn rows_value(&self) -> Value {
        self.rows
            .as_ref()
            .map_or_else(|| Value::from(Map::default()), |rows| Value::list(rows.clone()))
    }

    /// Returns true if the command may have changed something.
    pub(super) fn is_change(&self) -> bool {
        match self.status.split(' ').next().unwrap_or_default() {
            "" | "SELECT" | "SHOW" | "EXPLAIN" | "FETCH" => false,
            "INSERT" | "UPDATE" | "DELETE" | "MERGE" | "COPY" => self.count > 0,
            _ => true,
        }
    }
}
