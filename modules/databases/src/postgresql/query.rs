//! The `postgresql_query` module: runs SQL statements.

use super::{Client, quote_literal};
use crate::arguments;
use crate::normalised_sql_words;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::time::Instant;

/// Separates the results in `psql`'s output. No server prints this string.
const RESULT_SEPARATOR: &str = "\u{1}engine\u{1}";
/// The string that `psql` prints for NULL.
const NULL_MARKER: &str = "\u{2}";

arguments! {
    pub struct Args {
        /// An SQL statement, or a list of statements.
        query: Value,
        /// Values for the `%s` placeholders. Lists become arrays.
        positional_args: Option<Vec<Value>>,
        /// Values for the `%(name)s` placeholders.
        named_args: Option<Map>,
        /// The database to run the statements in.
        login_db ["db"]: String = "postgres".to_string(),
        /// The schemas to search for unqualified names.
        search_path: Option<Vec<String>>,
        /// The client encoding. The server validates it, but the session then uses UTF-8, which
        /// gives the same results.
        encoding: Option<String>,
        /// If true, run each statement on its own, outside a transaction.
        autocommit: bool = false,
    } with postgresql login
}

module! {
    name: "postgresql_query", collection: "community.postgresql", aliases: [], effects: World,
    traits: [declares_nothing],
    doc: "Runs SQL statements in a PostgreSQL database. Read-only statements also run during a \
          plan, in a read-only transaction; for all others, the plan shows that they will run.",
    examples: [r#"{"login_db": "app", "query": "SELECT * FROM users WHERE id = %s", "positional_args": [1]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    args.reject_sql_injection(&[&args.login_db])?;
    if args.positional_args.is_some() && args.named_args.is_some() {
        return Err(ModuleError::failed(
            "parameters are mutually exclusive: positional_args|named_args",
        ));
    }
    let raw_queries: Vec<String> = match args.query.reveal() {
        Value::List(list) => list.iter().map(ToString::to_string).collect(),
        other => vec![other.to_string()],
    };
    let queries = raw_queries
        .iter()
        .map(|query| substitute_arguments(query, args))
        .collect::<Result<Vec<_>, _>>()?;
    for query in &queries {
        reject_meta_commands(query)?;
    }
    let client = args.login().connect(&args.login_db, host)?;
    let mut read_only = queries.iter().all(|query| is_read_only(query));
    let started = Instant::now();
    let change = || Change::new(Action::Run, "query", raw_queries.join("; "));
    let mut output = None;
    if read_only {
        let read_only_output = host.query(&client.command(&build_script(args, &queries, true)))?;
        // The query may call a function that writes. If so, run it as a write.
        read_only = read_only_output.success()
            || !read_only_output.stderr_text().contains("read-only transaction");
        output = Some(read_only_output).filter(|_| read_only);
    }
    if !read_only {
        output = host.run_mutating(&client.command(&build_script(args, &queries, false)))?;
    }
    let outcome = Outcome::new()
        .with("query", queries.last().cloned())
        .with("query_list", raw_queries.clone());
    let Some(output) = output else {
        host.record_unpredictable(change());
        let names =
            ["query_result", "query_all_results", "rowcount", "statusmessage", "execution_time_ms"];
        return Ok(names.into_iter().fold(outcome, |outcome, name| outcome.with_unknown(name)));
    };
    if !output.success() {
        let message = format!(
            "Cannot execute SQL '{}': {}",
            raw_queries.join("; "),
            super::psql_error_text(&output)
        );
        return Err(if read_only {
            host.defer_failure(Failure::new(message))
        } else {
            Failure::new(message).into()
        });
    }
    let query_results: Vec<StatementResult> =
        StatementResult::parse_all(&output.stdout_text(), &queries);
    let count: i64 = query_results.iter().map(|a| a.count).sum();
    if query_results.iter().any(StatementResult::is_change) {
        host.record_unpredictable(change());
    }
    let time = started.elapsed().as_secs_f64() * 1000.0 / query_results.len().max(1) as f64;
    let last = query_results.last();
    Ok(outcome
        .with("query_result", last.map_or(Value::list([]), StatementResult::rows_value))
        .with(
            "query_all_results",
            Value::list(query_results.iter().map(StatementResult::rows_value)),
        )
        .with("rowcount", count)
        .with("statusmessage", last.map(|a| a.status.clone()).unwrap_or_default())
        .with("execution_time_ms", Value::list(query_results.iter().map(|_| time.into()))))
}

/// Builds the `psql` script that runs the queries with CSV output, markers between the results and
/// the column types of each. `read_only` makes the transaction read-only.
fn build_script(args: &Args, queries: &[String], read_only: bool) -> String {
    let mut out = String::from(
        "\\set QUIET off\n\\pset format csv\n\\pset tuples_only off\n\\pset footer off\n",
    );
    out += &format!("\\pset null '{NULL_MARKER}'\n");
    // Output before the first marker is not part of any result.
    if let Some(encoding) = &args.encoding {
        // The script is always UTF-8, so switch back; otherwise the server would misread it.
        out += &format!(
            "SET client_encoding = {};\nSET client_encoding = 'UTF8';\n",
            quote_literal(encoding)
        );
    }
    if let Some(path) = &args.search_path {
        out += &format!(
            "SET search_path TO {};\n",
            path.iter().map(|s| super::quote_identifier(s)).collect::<Vec<_>>().join(", ")
        );
    }
    if read_only {
        out += "BEGIN READ ONLY;\n";
    } else if !args.autocommit {
        out += "BEGIN;\n";
    }
    for query in queries {
        let query = query.trim().trim_end_matches(';');
        // `\gdesc` reports the column types without running the query. Skip it for SHOW, which
        // returns text, and whose Pgpool variants cannot be described.
        out += &format!("\\echo {RESULT_SEPARATOR}\n");
        let upper = query.trim_start().to_uppercase();
        if !upper.starts_with("SHOW") && (is_read_only(query) || upper.contains("RETURNING")) {
            out += &format!("{query}\n\\gdesc\n");
        }
        out += &format!("\\echo {RESULT_SEPARATOR}\n{query}\n;\n");
    }
    out += &format!("\\echo {RESULT_SEPARATOR}\n");
    out + if read_only || !args.autocommit { "COMMIT;\n" } else { "" }
}

/// The result of one statement.
struct StatementResult {
    /// `None` if the statement has no result set.
    rows: Option<Vec<Value>>,
    count: i64,
    status: String,
}

impl StatementResult {
    /// Splits the output of the `psql` script into one result for each query.
    fn parse_all(text: &str, queries: &[String]) -> Vec<StatementResult> {
        let parts: Vec<&str> = text.split(&format!("{RESULT_SEPARATOR}\n")).collect();
        // The parts are a preamble, two for each query, and a trailer.
        let body = parts.get(1..parts.len().saturating_sub(1)).unwrap_or_default();
        let pairs = body.chunks(2).filter(|pair| pair.len() == 2);
        pairs
            .zip(queries)
            .map(|(pair, query)| StatementResult::parse(pair[0], pair[1], is_read_only(query)))
            .collect()
    }

    /// Parses one statement's CSV output, typing its values by `types`, the output of `\gdesc`.
    /// `read_only` marks a read-only query, whose output has no command tag.
    fn parse(types: &str, text: &str, read_only: bool) -> StatementResult {
        let types: Vec<String> = parse_csv(types)
            .into_iter()
            .skip(1)
            .filter_map(|row| row.into_iter().nth(1).flatten())
            .collect();
        let text = text.strip_suffix('\n').unwrap_or(text);
        // A command that changes rows prints a tag, after its rows if it returns any.
        let (table, tag) = match text.rsplit_once('\n') {
            _ if read_only => (text, None),
            Some((table, tag)) if is_command_tag(tag) => (table, Some(tag)),
            None if is_command_tag(text) => ("", Some(text)),
            _ => (text, None),
        };
        let mut rows = parse_csv(table).into_iter();
        let names: Vec<String> = rows.next().unwrap_or_default().into_iter().flatten().collect();
        let has_rows = tag.is_none() || !table.is_empty();
        let rows: Vec<Value> = rows
            .map(|row| {
                let pairs = names.iter().zip(row).enumerate();
                Value::map(pairs.map(|(n, (name, value))| {
                    (
                        name,
                        value.map_or(Value::Null, |v| {
                            typed_value(&v, types.get(n).map_or("text", String::as_str))
                        }),
                    )
                }))
            })
            .collect();
        let tag_row_count = tag.and_then(|tag| tag.rsplit(' ').next()?.parse().ok());
        let count = tag_row_count.unwrap_or(rows.len() as i64);
        let status = tag.map_or_else(|| format!("SELECT {}", rows.len()), str::to_string);
        StatementResult { rows: has_rows.then_some(rows), count, status }
    }

    /// Returns the rows as a list, or an empty dictionary for a statement that returns no result
    /// set.
    fn rows_value(&self) -> Value {
        self.rows
            .as_ref()
            .map_or_else(|| Value::from(Map::default()), |rows| Value::list(rows.clone()))
    }

    /// Returns true if the command may have changed something.
    fn is_change(&self) -> bool {
        let word = self.status.split(' ').next().unwrap_or_default();
        match word {
            "SELECT" | "SHOW" | "EXPLAIN" | "VALUES" | "TABLE" => false,
            "INSERT" | "UPDATE" | "DELETE" | "MERGE" | "COPY" => self.count > 0,
            _ => true,
        }
    }
}

/// Returns true if a line of output is a command tag, such as `INSERT 0 1`.
fn is_command_tag(line: &str) -> bool {
    let mut words = line.split(' ');
    let first = words.next().unwrap_or_default();
    let upper = first.len() > 1 && first.chars().all(|c| c.is_ascii_uppercase());
    upper
        && words.all(|w| {
            w.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit()) && !w.is_empty()
        })
        && COMMAND_TAGS.contains(&first)
}

/// The first words of command tags.
const COMMAND_TAGS: &[&str] = &[
    "ALTER",
    "ANALYZE",
    "CALL",
    "CHECKPOINT",
    "CLUSTER",
    "COMMENT",
    "COPY",
    "CREATE",
    "DELETE",
    "DISCARD",
    "DO",
    "DROP",
    "EXECUTE",
    "GRANT",
    "IMPORT",
    "INSERT",
    "LISTEN",
    "LOAD",
    "LOCK",
    "MERGE",
    "NOTIFY",
    "PREPARE",
    "REASSIGN",
    "REFRESH",
    "REINDEX",
    "RESET",
    "REVOKE",
    "SECURITY",
    "SELECT",
    "SET",
    "TRUNCATE",
    "UNLISTEN",
    "UPDATE",
    "VACUUM",
];

/// Converts a column's text to a value according to its PostgreSQL type `kind`. Text that cannot be
/// converted stays a string.
fn typed_value(text: &str, kind: &str) -> Value {
    let number = || text.parse().ok().map(Value::Int);
    let float = || text.parse().ok().map(Value::Float);
    let json = || serde_json::from_str(text).ok().map(|json| Value::from_json(&json));
    if let Some(element) = kind.strip_suffix("[]") {
        return parse_array(text, element);
    }
    let kind = kind.split('(').next().unwrap_or(kind);
    let converted = match kind {
        "smallint" | "integer" | "bigint" | "oid" => number(),
        "real" | "double precision" | "numeric" => float(),
        "interval" => Some(Value::from(python_interval(text))),
        kind if kind.starts_with("timestamp") => Some(Value::from(iso_timestamp(text))),
        "boolean" => Some(Value::Bool(text == "t")),
        "json" | "jsonb" => json(),
        _ => None,
    };
    converted.unwrap_or_else(|| Value::str(text))
}

/// Parses an array literal such as `{1,"a b",NULL,{2,3}}` into a list of values of the type `kind`.
fn parse_array(text: &str, kind: &str) -> Value {
    let Some(inner) = text.strip_prefix('{').and_then(|text| text.strip_suffix('}')) else {
        return Value::str(text);
    };
    let (mut all, mut word, mut depth, mut quoted, mut was_quoted) =
        (Vec::new(), String::new(), 0, false, false);
    let parse_element = |word: &str, was_quoted: bool| match word {
        "NULL" if !was_quoted => Value::Null,
        nested if !was_quoted && nested.starts_with('{') => parse_array(nested, kind),
        word => typed_value(word, kind),
    };
    let mut chars = inner.chars();
    while let Some(c) = chars.next() {
        match c {
            // Keep escapes inside a nested array for the recursive call.
            '\\' if depth > 0 => word.extend([Some(c), chars.next()].into_iter().flatten()),
            '\\' => word.extend(chars.next()),
            '"' => {
                quoted = !quoted;
                if depth > 0 { word.push(c) } else { was_quoted = true }
            }
            ',' if depth == 0 && !quoted => {
                all.push(parse_element(&std::mem::take(&mut word), std::mem::take(&mut was_quoted)))
            }
            c => {
                depth += if quoted { 0 } else { i32::from(c == '{') - i32::from(c == '}') };
                word.push(c);
            }
        }
    }
    if !inner.is_empty() {
        all.push(parse_element(&word, was_quoted));
    }
    Value::list(all)
}

/// Converts a PostgreSQL timestamp to ISO 8601, e.g. `2024-02-03T04:05:06+00:00`.
fn iso_timestamp(text: &str) -> String {
    let Some((date, time)) = text.split_once(' ').filter(|(_, time)| !time.contains(' ')) else {
        return text.to_string();
    };
    let zone = time.rfind(['+', '-']).map_or("", |at| &time[at..]);
    format!("{date}T{time}{}", if zone.len() == 3 { ":00" } else { "" })
}

/// Formats an interval as Python's `timedelta` does: `1 day, 2:03:04`. One with months stays as the
/// server wrote it.
fn python_interval(text: &str) -> String {
    let (days, time) = match text.split_once(" day") {
        Some((days, rest)) => (Some(days), rest.trim_start_matches('s').trim()),
        None => (None, text),
    };
    let is_time =
        time.len() >= 8 && time.bytes().all(|b| b.is_ascii_digit() || matches!(b, b':' | b'.'));
    let time = if time.is_empty() { "0:00:00" } else { time.strip_prefix('0').unwrap_or(time) };
    match days {
        _ if !is_time && !text.ends_with(" day") && !text.ends_with(" days") => text.to_string(),
        Some(days) if days.parse::<i64>().is_err() => text.to_string(),
        Some(days) => {
            format!("{days} day{}, {time}", if matches!(days, "1" | "-1") { "" } else { "s" })
        }
        None => time.to_string(),
    }
}

/// Parses CSV (RFC 4180) into rows of cells, with `None` for NULL.
fn parse_csv(text: &str) -> Vec<Vec<Option<String>>> {
    let mut rows = Vec::new();
    let (mut row, mut cell, mut quoted) = (Vec::new(), String::new(), false);
    let mut chars = text.chars().peekable();
    let nullable = |cell: String| if cell == NULL_MARKER { None } else { Some(cell) };
    while let Some(c) = chars.next() {
        match c {
            '"' if quoted && chars.peek() == Some(&'"') => {
                chars.next();
                cell.push('"');
            }
            '"' => quoted = !quoted,
            ',' if !quoted => row.push(nullable(std::mem::take(&mut cell))),
            '\n' if !quoted => {
                row.push(nullable(std::mem::take(&mut cell)));
                rows.push(std::mem::take(&mut row));
            }
            c => cell.push(c),
        }
    }
    if !cell.is_empty() || !row.is_empty() {
        row.push(nullable(cell));
        rows.push(row);
    }
    rows
}

/// Functions and clauses that give a query side effects. The server itself rejects writes to
/// tables.
const SIDE_EFFECT_KEYWORDS: &[&str] = &[
    "PG_RELOAD_CONF",
    "PG_TERMINATE_",
    "PG_CANCEL_",
    "PG_ROTATE_",
    "PG_SWITCH_",
    "PG_CREATE_",
    "PG_DROP_",
    "PG_PROMOTE",
    "PG_WAL_REPLAY_",
    "PG_BACKUP_",
    "PG_START_",
    "PG_STOP_",
    "PG_ADVISORY_",
    "PG_TRY_ADVISORY_",
    "PG_LOGICAL_",
    "PG_REPLICATION_",
    "PG_NOTIFY",
    "PG_FILE_",
    "PG_STAT_RESET",
    "DBLINK",
    "LO_",
    "SETVAL",
    "NEXTVAL",
    "SET_CONFIG",
    "FOR UPDATE",
    "FOR SHARE",
    "FOR NO KEY",
    " INTO ",
];

/// Returns true if the statement's text shows it to be read-only.
fn is_read_only(query: &str) -> bool {
    let (upper, words) = (
        query.trim_start_matches(['(', ' ', '\n', '\t']).to_uppercase(),
        normalised_sql_words(query),
    );
    let word = upper.split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
    let is_single_statement = !query.trim().trim_end_matches(';').contains(';');
    is_single_statement
        && matches!(word, "SELECT" | "SHOW" | "VALUES" | "TABLE")
        && !SIDE_EFFECT_KEYWORDS
            .iter()
            .any(|keyword| upper.contains(keyword) || words.contains(keyword))
}

/// Rejects a backslash outside quotes, which `psql` would treat as a meta-command.
fn reject_meta_commands(query: &str) -> Result<(), ModuleError> {
    let chars: Vec<char> = query.chars().collect();
    let mut n = 0;
    while n < chars.len() {
        let skip_past = |from: usize, end: &[char]| {
            (from..chars.len())
                .find(|at| chars[*at..].starts_with(end))
                .map_or(chars.len(), |at| at + end.len())
        };
        n = match chars[n] {
            '\\' => {
                return Err(Failure::new("a statement cannot contain a backslash outside quotes")
                    .hint("psql meta-commands are not supported")
                    .into());
            }
            quote @ ('\'' | '"') => {
                let escapes = quote == '\'' && n > 0 && matches!(chars[n - 1], 'e' | 'E');
                let mut at = n + 1;
                while at < chars.len() && chars[at] != quote {
                    at += if escapes && chars[at] == '\\' { 2 } else { 1 };
                }
                at + 1
            }
            '-' if chars.get(n + 1) == Some(&'-') => skip_past(n, &['\n']),
            '/' if chars.get(n + 1) == Some(&'*') => skip_past(n + 2, &['*', '/']),
            '$' => {
                let end = (n + 1..chars.len())
                    .find(|at| !(chars[*at].is_alphanumeric() || chars[*at] == '_'));
                match end.filter(|at| chars[*at] == '$') {
                    Some(end) => skip_past(end + 1, &chars[n..=end]),
                    None => n + 1,
                }
            }
            _ => n + 1,
        };
    }
    Ok(())
}

/// Replaces the placeholders `%s` and `%(name)s` in a query with the task's quoted arguments.
fn substitute_arguments(query: &str, args: &Args) -> Result<String, ModuleError> {
    if args.positional_args.is_none() && args.named_args.is_none() {
        return Ok(query.to_string());
    }
    let sql_error = |why: &str| ModuleError::failed(format!("Cannot execute SQL '{query}': {why}"));
    let mut values = args.positional_args.iter().flatten();
    let (mut out, mut rest) = (String::new(), query);
    while let Some(at) = rest.find('%') {
        out.push_str(&rest[..at]);
        let after = &rest[at + 1..];
        if let Some(tail) = after.strip_prefix('%') {
            out.push('%');
            rest = tail;
        } else if let Some(tail) = after.strip_prefix('s') {
            out += &sql_literal(values.next().ok_or_else(|| sql_error("not enough arguments"))?);
            rest = tail;
        } else if let Some((name, tail)) =
            after.strip_prefix('(').and_then(|inner| inner.split_once(")s"))
        {
            out += &sql_literal(
                args.named_args
                    .as_ref()
                    .and_then(|map| map.get(name))
                    .ok_or_else(|| sql_error(&format!("no argument {name}")))?,
            );
            rest = tail;
        } else {
            return Err(sql_error("a literal % is written %%"));
        }
    }
    Ok(out + rest)
}

/// Formats a list as the text of a PostgreSQL array, e.g. `{1, "a b"}`, without SQL quotes around
/// it.
fn array_text(value: &Value) -> String {
    match value.reveal() {
        Value::List(items) => {
            format!("{{{}}}", items.iter().map(array_text).collect::<Vec<_>>().join(", "))
        }
        Value::Null => "NULL".into(),
        text @ Value::Str(_) => {
            format!("\"{}\"", text.to_string().replace('\\', "\\\\").replace('"', "\\\""))
        }
        other => other.to_string().to_lowercase(),
    }
}

/// Formats a value as an SQL literal; lists become array literals, dictionaries JSON.
fn sql_literal(value: &Value) -> String {
    match value.reveal() {
        Value::Null => "NULL".into(),
        Value::Bool(truth) => truth.to_string(),
        Value::Int(_) | Value::Float(_) => value.reveal().to_string(),
        // Use a literal, because `ARRAY[…]` would fix the element type.
        list @ Value::List(_) => quote_literal(&array_text(list)),
        Value::Map(_) => quote_literal(&value.to_json().to_string()),
        other => quote_literal(&other.to_string()),
    }
}

impl Client {
    #[cfg(test)]
    fn none() -> Client {
        Client {
            environment: Vec::new(),
            session_setup: String::new(),
            version: 0,
            is_pending: false,
        }
    }
}

#[cfg(test)]
mod tests;
