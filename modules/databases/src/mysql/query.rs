//! The `mysql_query` module: runs SQL statements.

mod direct;
mod option_file;
mod session;
mod values;
mod wire;

use super::quote_literal;
use crate::user_sql::{self, Access, Queries, QueryError};
use crate::{arguments, normalised_sql_words};
use contract::module;
use direct::ClientSession;
use host::Host;
use protocol::change::{Action, Change};
use protocol::kind::Kind;
use protocol::outcome::{ModuleError, Outcome};
use protocol::value::{Map, Value};
use session::Session;
use std::time::Instant;
use values::QueryResult;

/// The attribute that a plan stores only as a fingerprint, and does not display.
const ARGUMENTS_FIELD: &str = "module arguments";

arguments! {
    pub struct Args {
        /// An SQL statement, or a list of statements. Each string is sent as written, so it cannot
        /// contain client commands such as `DELIMITER`.
        query: Value,
        /// Values for the `%s` placeholders.
        positional_args: Option<Vec<Value>>,
        /// Values for the `%(name)s` placeholders.
        named_args: Option<Map>,
        /// The database to run the statements in.
        login_db: Option<String>,
        /// If true, run all statements in a single transaction.
        single_transaction: bool = false,
        /// Session variables to set.
        session_vars: Option<Map>,
    } with mysql login
}

module! {
    name: "mysql_query", collection: "community.mysql", aliases: [], effects: World,
    traits: [client_programs = &["mysql", "mariadb"], declares_nothing, withheld_arguments = &["positional_args", "named_args"]],
    resources: |task| task.resources(Kind::Query, "{query}"),
    doc: "Runs SQL statements on a MySQL or MariaDB server. Read-only statements also run during \
          a plan, in a read-only transaction; for all others, the plan shows that they will run. \
          Values have the types of their columns, but decimals with a fraction are strings. With a \
          login that only the command-line client supports, such as ed25519 or PAM, the types are \
          unknown and the task warns.",
    examples: [r#"{"login_db": "app", "query": "SELECT * FROM users WHERE id = %s", "positional_args": [1]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
    let queries =
        Queries::new(&args.query, args.positional_args.as_deref(), args.named_args.as_ref())?;
    let mut session_setup = String::new();
    for (name, value) in args.session_vars.iter().flatten() {
        session_setup += &format!(
            "SET SESSION {}={};\n",
            super::quote_identifier(&name.to_string()),
            sql_literal(value, true)
        );
    }
    let client = args.login(session_setup, false).connect(host)?;
    let login = match ClientSession::read(&client, host) {
        // Proxies may lack the server's variables. Any other failure recurs with the queries.
        Err(ModuleError::Failed(_)) => None,
        login => Some(login?),
    };
    let has_backslash_escapes = login.as_ref().is_none_or(|login| login.has_backslash_escapes);
    let sql = queries.substitute(&|value| sql_literal(value, has_backslash_escapes))?;
    let mut change = Change::new(Action::Run, Kind::Query, queries.raw.join("; "));
    if sql != queries.raw {
        change =
            change.field(ARGUMENTS_FIELD, Value::Null, Value::from(sql.join("; ")).into_secret());
    }
    let started = Instant::now();
    let looks_read_only = sql.iter().all(|query| is_read_only(query));
    let results = user_sql::run(&change, looks_read_only, host, |access, host| {
        let (begin, end) = match access {
            Access::ReadOnly => ("START TRANSACTION READ ONLY", None),
            Access::ReadWrite if args.single_transaction => ("START TRANSACTION", Some("COMMIT")),
            // If the server's default is off, the changes would be discarded.
            Access::ReadWrite => ("SET autocommit=1", None),
        };
        Session { client: &client, database: args.login_db.as_deref(), begin, queries: &sql, end }
            .run(login.as_ref(), host)
            .map_err(|error| describe_error(error, args, &queries))
    })?;
    let outcome = Outcome::new().with("executed_queries", queries.return_value(sql.clone(), host));
    let Some(results) = results else {
        host.record_unpredictable(change);
        return Ok(outcome
            .with_unknown("query_result")
            .with_unknown("rowcount")
            .with_unknown("execution_time_ms"));
    };
    if sql.iter().zip(&results).any(|(query, result)| is_change(query, result)) {
        host.record_unpredictable(change);
    }
    let time = started.elapsed().as_secs_f64() * 1000.0 / results.len().max(1) as f64;
    let (mut tables, mut counts) = (Vec::new(), Vec::new());
    for (query, result) in sql.iter().zip(results) {
        let mut all = result.tables.into_iter();
        let rows = if first_keyword(query) == "CALL" { all.next() } else { all.next_back() };
        let affected = result.affected_rows.last().copied().unwrap_or(0);
        counts.push(Value::Int(rows.as_ref().map_or(affected, |rows| rows.len() as i64)));
        tables.push(Value::list(rows.unwrap_or_default()));
    }
    Ok(outcome
        .with("query_result", Value::list(tables))
        .with("rowcount", Value::list(counts))
        .with("execution_time_ms", Value::list(sql.iter().map(|_| time.into()))))
}

/// Adds the queries to a server's error, and removes their arguments from it.
fn describe_error(mut error: QueryError, args: &Args, queries: &Queries<'_>) -> QueryError {
    if let QueryError::Rejected { message, .. } = &mut error {
        // A syntax error quotes a truncated part of the query.
        if let Some(at) = message.find(" near '").filter(|_| queries.has_arguments()) {
            message.truncate(at);
        }
        *message = format!(
            "Cannot execute SQL '{}' args [{}]: {}",
            queries.raw.join("; "),
            redacted_arguments(args),
            queries.redact(message)
        );
    }
    error
}

/// Lists the query's arguments for an error message, without their values.
fn redacted_arguments(args: &Args) -> String {
    let list = args.positional_args.iter().flatten().map(|_| "…".to_string());
    list.chain(args.named_args.iter().flatten().map(|(name, _)| name.to_string()))
        .collect::<Vec<_>>()
        .join(", ")
}

/// Returns true if the statement cannot change anything.
fn is_read_only(query: &str) -> bool {
    let (upper, words) = (
        query.trim_start_matches(['(', ' ', '\n', '\t']).to_uppercase(),
        normalised_sql_words(query),
    );
    let word = upper.split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default();
    let is_single_statement = !query.trim().trim_end_matches(';').contains(';');
    is_single_statement
        && matches!(word, "SELECT" | "SHOW" | "DESCRIBE" | "DESC" | "EXPLAIN" | "TABLE" | "VALUES")
        && !words.contains(" INTO ")
        && !words.contains(" FOR UPDATE ")
}

/// Returns true if a query that has run changed rows or the schema.
fn is_change(query: &str, result: &QueryResult) -> bool {
    let has_rows = result.tables.iter().any(|rows| !rows.is_empty());
    match first_keyword(query).as_str() {
        "CREATE" | "DROP" | "ALTER" | "RENAME" | "TRUNCATE" => true,
        // With RETURNING, the server sends the rows instead of their count.
        "INSERT" | "REPLACE" | "UPDATE" | "DELETE" if has_rows => true,
        _ => result.affected_rows.iter().any(|count| *count > 0),
    }
}

/// Returns a query's first word after any comments, in upper case.
fn first_keyword(mut query: &str) -> String {
    loop {
        query = query.trim_start();
        let comment_end = match query.as_bytes() {
            [b'#', ..] | [b'-', b'-', ..] => "\n",
            [b'/', b'*', ..] => "*/",
            _ => break,
        };
        query = query.split_once(comment_end).map_or("", |(_, rest)| rest);
    }
    query.split(|c: char| !c.is_ascii_alphabetic()).next().unwrap_or_default().to_uppercase()
}

/// Formats a value as an SQL literal; a list becomes `(a,b)`.
fn sql_literal(value: &Value, has_backslash_escapes: bool) -> String {
    match value.reveal() {
        Value::Null => "NULL".into(),
        Value::Bool(truth) => if *truth { "1" } else { "0" }.to_string(),
        Value::Int(_) | Value::BigInt(_) | Value::Float(_) => value.reveal().to_string(),
        Value::List(items) => {
            let literals = items.iter().map(|item| sql_literal(item, has_backslash_escapes));
            format!("({})", literals.collect::<Vec<_>>().join(","))
        }
        other if has_backslash_escapes => quote_literal(&other.to_string()),
        other => format!("'{}'", other.to_string().replace('\'', "''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::arguments::Arguments;
    use serde_json::json;

    #[test]
    fn values_in_statements() {
        let of = |json: serde_json::Value| {
            let args =
                Args::parse("mysql_query", Value::from_json(&json).as_map().unwrap()).unwrap();
            Queries::new(&args.query, args.positional_args.as_deref(), args.named_args.as_ref())
                .unwrap()
                .substitute(&|value| sql_literal(value, true))
                .map(|sql| sql.concat())
                .map_err(|_| ())
        };
        assert_eq!(of(json!({"query": "a % b"})).unwrap(), "a % b");
        assert_eq!(
            of(json!({"query": "x=%s and y in %s 5%%", "positional_args": ["it's", [1, 2]]}))
                .unwrap(),
            "x='it''s' and y in (1,2) 5%"
        );
        assert_eq!(of(json!({"query": "x=%(a)s", "named_args": {"a": null}})).unwrap(), "x=NULL");
        assert_eq!(of(json!({"query": "x=%s", "positional_args": []})), Err(()));
    }

    #[test]
    fn read_only_statements() {
        for (query, asks) in [
            ("SELECT 1", true),
            ("  (select 1)", true),
            ("show tables;", true),
            ("SELECT 1 INTO OUTFILE '/x'", false),
            ("SELECT 1\nINTO\tOUTFILE '/x'", false),
            ("SELECT 'a'into@x", false),
            ("SELECT 1/**/INTO OUTFILE '/x'", false),
            ("SELECT * FROM x FOR\r\n  UPDATE", false),
            ("SELECT into_x FROM y", true),
            ("SELECT 1; DROP TABLE x", false),
            ("UPDATE x SET a=1", false),
            ("WITH x AS (SELECT 1) DELETE FROM y", false),
        ] {
            assert_eq!(is_read_only(query), asks, "{query}");
        }
        assert_eq!(first_keyword("-- a\n/* b */ create table x (a int)"), "CREATE");
    }
}
