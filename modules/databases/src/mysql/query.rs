//! The `mysql_query` module: runs SQL statements.

use super::{Table, parse_tables, quote_literal};
use crate::arguments;
use crate::normalised_sql_words;
use contract::module;
use host::Host;
use protocol::change::{Action, Change};
use protocol::outcome::{Failure, ModuleError, Outcome};
use protocol::value::{Map, Value};
use std::time::Instant;

/// Runs after each statement to delimit its output and fetch its row count.
const ROW_COUNT_QUERY: &str = "SELECT ROW_COUNT() AS engine_rows";

arguments! {
    pub struct Args {
        /// An SQL statement, or a list of statements.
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
    traits: [declares_nothing],
    doc: "Runs SQL statements on a MySQL or MariaDB server. Read-only statements also run during \
          a plan, in a read-only transaction; for all others, the plan shows that they will run. \
          Integers are returned as numbers and all other values as strings.",
    examples: [r#"{"login_db": "app", "query": "SELECT * FROM users WHERE id = %s", "positional_args": [1]}"#],
}

fn converge(args: &Args, host: &mut Host) -> Result<Outcome, ModuleError> {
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
    let mut session_setup = String::new();
    for (name, value) in args.session_vars.iter().flatten() {
        session_setup += &format!(
            "SET SESSION {}={};\n",
            super::quote_identifier(&name.to_string()),
            sql_literal(value)
        );
    }
    let client = args.login(session_setup, false).connect(host)?;
    let mut read_only = queries.iter().all(|query| is_read_only(query));
    let started = Instant::now();
    let database = args.login_db.as_deref();
    let change = || Change::new(Action::Run, "query", queries.join("; "));
    let mut output = None;
    if read_only {
        let read_only_output = client.query(&build_script(args, &queries, true), database, host)?;
        // The query may call a function that writes. If so, run it as a write.
        read_only = read_only_output.success()
            || !read_only_output.stderr_text().contains("READ ONLY transaction");
        output = Some(read_only_output).filter(|_| read_only);
    }
    if !read_only {
        output = client.execute(&build_script(args, &queries, false), database, host)?;
    }
    let outcome = Outcome::new().with("executed_queries", queries.clone());
    let Some(output) = output else {
        host.record_unpredictable(change());
        return Ok(outcome
            .with_unknown("query_result")
            .with_unknown("rowcount")
            .with_unknown("execution_time_ms"));
    };
    if !output.success() {
        let message = format!(
            "Cannot execute SQL '{}' args [{}]: {}",
            queries.join("; "),
            redacted_arguments(args),
            output.stderr_text().trim()
        );
        // In a plan, an earlier task may still create what the query reads.
        return Err(if read_only {
            host.defer_failure(Failure::new(message))
        } else {
            Failure::new(message).into()
        });
    }
    let query_results = statement_results(&parse_tables(&output.stdout_text()));
    let changed = queries
        .iter()
        .zip(&query_results)
        .any(|(query, (_, rows))| !is_read_only(query) && (is_ddl(query) || *rows > 0));
    if changed {
        host.record_unpredictable(change());
    }
    let time = started.elapsed().as_secs_f64() * 1000.0 / query_results.len().max(1) as f64;
    let results =
        query_results.iter().map(|(table, _)| Value::list(table.iter().map(|r| row_to_map(r))));
    Ok(outcome
        .with("query_result", Value::list(results))
        .with("rowcount", Value::list(query_results.iter().map(|(_, rows)| (*rows).into())))
        .with("execution_time_ms", Value::list(query_results.iter().map(|_| time.into()))))
}

/// Joins the queries into one script, each followed by a query for its row count. `read_only` puts
/// them in a read-only transaction.
fn build_script(args: &Args, queries: &[String], read_only: bool) -> String {
    let (begin, end) = match (read_only, args.single_transaction) {
        (true, _) => ("START TRANSACTION READ ONLY;\n", ""),
        (false, true) => ("START TRANSACTION;\n", "COMMIT;\n"),
        (false, false) => ("", ""),
    };
    let body: String = queries
        .iter()
        .map(|query| format!("{};\n{ROW_COUNT_QUERY};\n", query.trim().trim_end_matches(';')))
        .collect();
    format!("{begin}{body}{end}")
}

/// Lists the query's arguments for an error message, without their values.
fn redacted_arguments(args: &Args) -> String {
    let list = args.positional_args.iter().flatten().map(|_| "…".to_string());
    list.chain(args.named_args.iter().flatten().map(|(name, _)| name.to_string()))
        .collect::<Vec<_>>()
        .join(", ")
}

type Rows = Vec<Vec<(String, Option<String>)>>;

/// Returns each statement's rows, and its count of rows returned or affected.
fn statement_results(tables: &[Table]) -> Vec<(Rows, i64)> {
    let mut out = Vec::new();
    let mut rows: Option<Rows> = None;
    for table in tables {
        if table.statement.trim() == ROW_COUNT_QUERY {
            let count = table.first_value().and_then(|n| n.parse().ok()).unwrap_or(0);
            let count = rows.as_ref().map_or(std::cmp::max(count, 0), |rows| rows.len() as i64);
            out.push((rows.take().unwrap_or_default(), count));
        } else {
            rows = Some(table.rows.clone());
        }
    }
    out
}

/// Converts a result row to a map from column name to value.
fn row_to_map(row: &[(String, Option<String>)]) -> Value {
    Value::map(
        row.iter().map(|(name, value)| (name, value.as_deref().map_or(Value::Null, typed_value))),
    )
}

/// Converts a column's text to an integer if it is exactly one, otherwise to a string.
fn typed_value(text: &str) -> Value {
    match text.parse::<i64>() {
        Ok(number) if number.to_string() == text => Value::Int(number),
        _ => Value::str(text),
    }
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

/// Returns true if the statement begins with CREATE, DROP, ALTER, RENAME or TRUNCATE.
fn is_ddl(query: &str) -> bool {
    let word = query
        .trim_start()
        .split(|c: char| !c.is_ascii_alphabetic())
        .next()
        .unwrap_or_default()
        .to_uppercase();
    matches!(word.as_str(), "CREATE" | "DROP" | "ALTER" | "RENAME" | "TRUNCATE")
}

/// Replaces the placeholders `%s` and `%(name)s` in a query with the task's quoted arguments.
fn substitute_arguments(query: &str, args: &Args) -> Result<String, ModuleError> {
    if args.positional_args.is_none() && args.named_args.is_none() {
        return Ok(query.to_string());
    }
    let sql_error = |why: &str| ModuleError::failed(format!("Cannot execute SQL '{query}': {why}"));
    let mut values = args.positional_args.iter().flatten();
    let mut out = String::new();
    let mut rest = query;
    while let Some(at) = rest.find('%') {
        out.push_str(&rest[..at]);
        let after = &rest[at + 1..];
        if let Some(tail) = after.strip_prefix('%') {
            out.push('%');
            rest = tail;
        } else if let Some(tail) = after.strip_prefix('s') {
            out += &sql_literal(
                values.next().ok_or_else(|| sql_error("not enough arguments for format string"))?,
            );
            rest = tail;
        } else if let Some((name, tail)) =
            after.strip_prefix('(').and_then(|inner| inner.split_once(")s"))
        {
            let value = args
                .named_args
                .as_ref()
                .and_then(|map| map.get(name))
                .ok_or_else(|| sql_error(&format!("no argument {name}")))?;
            out += &sql_literal(value);
            rest = tail;
        } else {
            return Err(sql_error("unsupported format character; a literal % is written %%"));
        }
    }
    Ok(out + rest)
}

/// Formats a value as an SQL literal; a list becomes `(a,b)`.
fn sql_literal(value: &Value) -> String {
    match value.reveal() {
        Value::Null => "NULL".into(),
        Value::Bool(truth) => if *truth { "1" } else { "0" }.to_string(),
        Value::Int(_) | Value::Float(_) => value.reveal().to_string(),
        Value::List(items) => {
            format!("({})", items.iter().map(sql_literal).collect::<Vec<_>>().join(","))
        }
        other => quote_literal(&other.to_string()),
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
            substitute_arguments(&args.query.to_string(), &args).map_err(|_| ())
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
        assert!(is_ddl("create table x (a int)") && !is_ddl("insert into x values (1)"));
        assert_eq!(
            (typed_value("12"), typed_value("012"), typed_value("x")),
            (Value::Int(12), Value::str("012"), Value::str("x"))
        );
    }
}
