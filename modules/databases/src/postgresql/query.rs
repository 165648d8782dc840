//! The `postgresql_query` module: runs SQL statements.

mod lexer;
mod script;
mod values;

use super::{Client, quote_identifier, quote_literal};
use crate::user_sql::{self, Access, Queries, QueryError, READ_ONLY_SQLSTATE};
use crate::{arguments, normalised_sql_words};
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use script::{Script, StatementResult};
use std::time::Instant;

arguments! {
    pub struct Args {
        /// An SQL statement, or a list of statements. Each string is sent as written, so it cannot
        /// contain `psql` commands. If it has several statements, the last one gives the result.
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
    traits: [client_programs = &["psql"], declares_nothing, withheld_arguments = &["positional_args", "named_args"]],
    resources: |task| task.resources(Kind::Query, "{query}"),
    doc: "Runs SQL statements in a PostgreSQL database. Read-only statements also run during a \
          plan, in a read-only transaction; for all others, the plan shows that they will run.",
    examples: [r#"{"login_db": "app", "query": "SELECT * FROM users WHERE id = %s", "positional_args": [1]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    args.reject_sql_injection(&[&args.login_db])?;
    let queries =
        Queries::new(&args.query, args.positional_args.as_deref(), args.named_args.as_ref())?;
    let sql = queries.substitute(&sql_literal)?;
    // `psql` would take the rest of its script for the data.
    if sql
        .iter()
        .flat_map(|query| lexer::statements(query))
        .any(|statement| statement.copies_through_client())
    {
        return Err(Failure::new("a query cannot copy from STDIN or to STDOUT")
            .hint("to run a dump, use `postgresql_db` with `state: restore`")
            .into());
    }
    let client = args.login().connect(&args.login_db, host)?;
    let started = Instant::now();
    let change = Change::new(Action::Run, Kind::Query, queries.raw.join("; "));
    let looks_read_only = sql.iter().all(|query| is_read_only(query));
    let results = user_sql::run(&change, looks_read_only, host, |access, host| {
        let begin = match access {
            Access::ReadOnly => Some("BEGIN READ ONLY"),
            Access::ReadWrite => (!args.autocommit).then_some("BEGIN"),
        };
        run_script(args, &queries, &Script::new(&sql, begin), &client, host)
    })?;
    let outcome = Outcome::new()
        .with("query", queries.return_value(sql.last().cloned(), host))
        .with("query_list", queries.raw.clone());
    let Some(query_results) = results else {
        host.record_unpredictable(change);
        let names =
            ["query_result", "query_all_results", "rowcount", "statusmessage", "execution_time_ms"];
        return Ok(names.into_iter().fold(outcome, |outcome, name| outcome.with_unknown(name)));
    };
    if query_results.iter().any(|result| result.lacks_types) {
        host.warn(
            "the server could not describe a result's columns, so their values are strings".into(),
        );
    }
    let count: i64 = query_results.iter().map(|a| a.count).sum();
    if query_results.iter().any(StatementResult::is_change) {
        host.record_unpredictable(change);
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

/// Runs the script in a session with the task's settings.
fn run_script(
    args: &Args,
    queries: &Queries<'_>,
    script: &Script<'_>,
    client: &Client,
    host: &mut Host,
) -> Result<Vec<StatementResult>, QueryError> {
    // Verbose errors include the SQLSTATE, which is the same in every language.
    let mut input = String::from("\\set VERBOSITY verbose\n");
    if let Some(encoding) = &args.encoding {
        // The script is always UTF-8, so switch back; otherwise the server would misread it.
        input += &format!(
            "SET client_encoding = {};\nSET client_encoding = 'UTF8';\n",
            quote_literal(encoding)
        );
    }
    if let Some(path) = &args.search_path {
        let schemas: Vec<String> = path.iter().map(|name| quote_identifier(name)).collect();
        input += &format!("SET search_path TO {};\n", schemas.join(", "));
    }
    let output = host.query(&client.command(&(input + &script.text())))?;
    if let Some(results) = script.results(&output.stdout_text()).filter(|_| output.success()) {
        return Ok(results);
    }
    let stderr = super::psql_error_text(&output);
    // These lines quote truncated values, which cannot be recognised as arguments.
    let may_quote_arguments = |line: &str| {
        queries.has_arguments()
            && (line.trim() == "^"
                || ["LINE ", "DETAIL:", "CONTEXT:"].iter().any(|label| line.starts_with(label)))
    };
    let redacted = queries.redact(&stderr);
    let lines: Vec<String> = redacted
        .lines()
        .filter(|line| !line.starts_with("LOCATION:") && !may_quote_arguments(line))
        .map(without_sqlstate)
        .collect();
    let reason =
        if lines.is_empty() { "psql returned incomplete results".into() } else { lines.join("\n") };
    Err(QueryError::Rejected {
        message: format!("Cannot execute SQL '{}': {reason}", queries.raw.join("; ")),
        needs_write_access: stderr.contains(&format!(":  {READ_ONLY_SQLSTATE}: ")),
    })
}

/// Removes the code from a line such as `ERROR:  42P01: text`, because playbooks match the usual form.
fn without_sqlstate(line: &str) -> String {
    let stripped = line.split_once(":  ").and_then(|(severity, rest)| {
        let (code, text) = rest.split_once(": ")?;
        (code.len() == READ_ONLY_SQLSTATE.len() && !code.contains(char::is_lowercase))
            .then(|| format!("{severity}:  {text}"))
    });
    stripped.unwrap_or_else(|| line.to_owned())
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
        // After a minus sign, a second one would start a comment.
        number @ (Value::Int(_) | Value::BigInt(_) | Value::Float(_))
            if number.to_string().starts_with('-') =>
        {
            format!(" {number}")
        }
        Value::Int(_) | Value::BigInt(_) | Value::Float(_) => value.reveal().to_string(),
        // Use a literal, because `ARRAY[…]` would fix the element type.
        list @ Value::List(_) => quote_literal(&array_text(list)),
        Value::Map(_) => quote_literal(&value.to_json_text()),
        other => quote_literal(&other.to_string()),
    }
}

#[cfg(test)]
mod tests;
