//! Tests for `query.rs`.

use super::*;
use protocol::arguments::Arguments;
use serde_json::json;

#[test]
fn results() {
    let text = format!(
        "x\n{RESULT_SEPARATOR}\nColumn,Type\na,integer\nb,text\n{RESULT_SEPARATOR}\na,b\n1,\"x,\"\"y\"\"\nz\"\n2,{NULL_MARKER}\n{RESULT_SEPARATOR}\n{RESULT_SEPARATOR}\nINSERT 0 3\n{RESULT_SEPARATOR}\nCOMMIT\n"
    );
    let all = StatementResult::parse_all(&text, &["SELECT a, b".into(), "INSERT".into()]);
    assert_eq!(all.len(), 2);
    assert_eq!(
        all[0].rows_value().to_string(),
        "[{'a': 1, 'b': 'x,\"y\"\\nz'}, {'a': 2, 'b': None}]"
    );
    assert_eq!((all[0].count, all[0].status.as_str(), all[0].is_change()), (2, "SELECT 2", false));
    assert_eq!((all[1].count, all[1].status.as_str(), all[1].is_change()), (3, "INSERT 0 3", true));
    assert_eq!(
        (
            all[1].rows_value().to_string(),
            StatementResult::parse("", "a\n", true).rows_value().to_string()
        ),
        ("{}".into(), "[]".into())
    );
    assert_eq!(
        StatementResult::parse("", "privilege\nINSERT\n", true).rows_value().to_string(),
        "[{'privilege': 'INSERT'}]"
    );
    for (text, kind, shown) in [
        ("{work_mem=16MB,\"a, \\\"b\\\"\",NULL}", "text[]", "['work_mem=16MB', 'a, \"b\"', None]"),
        ("{{1,2},{3,4}}", "integer[]", "[[1, 2], [3, 4]]"),
        ("{}", "text[]", "[]"),
        ("3.000", "numeric", "3.0"),
        ("00:00:03", "interval", "0:00:03"),
        ("2 days 10:00:00", "interval", "2 days, 10:00:00"),
        ("1 day", "interval", "1 day, 0:00:00"),
        ("1 mon", "interval", "1 mon"),
        ("2024-02-03 04:05:06.7", "timestamp without time zone", "2024-02-03T04:05:06.7"),
        ("2024-02-03 04:05:06-05", "timestamp with time zone", "2024-02-03T04:05:06-05:00"),
    ] {
        assert_eq!(typed_value(text, kind).to_string(), shown, "{text}");
    }
    assert!(
        !StatementResult::parse("", "UPDATE 0\n", false).is_change()
            && StatementResult::parse("", "CREATE TABLE\n", false).is_change()
    );
}

#[test]
fn commands_of_the_client_are_refused() {
    for query in [
        r"SELECT 1 \! rm",
        "SELECT 1\n\\gexec",
        r"SELECT 'a\' \g",
        r#"SELECT "a" \q"#,
        "SELECT $$a$$ \\q",
    ] {
        assert!(reject_meta_commands(query).is_err(), "{query}");
    }
    for query in [
        r"SELECT 'a\b'",
        r"SELECT E'it\'s \\'",
        r"SELECT $x$ \q $x$",
        "-- a \\ b\nSELECT 1",
        "/* \\ */ SELECT $1",
        r#"SELECT "a\b""#,
    ] {
        assert!(reject_meta_commands(query).is_ok(), "{query}");
    }
}

#[test]
fn statements() {
    let args = |json: serde_json::Value| {
        Args::parse("postgresql_query", Value::from_json(&json).as_map().unwrap()).unwrap()
    };
    let given =
        args(json!({"query": "x = %s and y = any(%s)", "positional_args": ["it's", [1, 2]]}));
    assert_eq!(
        substitute_arguments(&given.query.to_string(), &given).unwrap(),
        "x = 'it''s' and y = any('{1, 2}')"
    );
    for (query, read_only) in [
        ("select 1", true),
        ("SELECT * FROM pg_database;", true),
        ("SELECT pg_reload_conf()", false),
        ("select nextval('x')", false),
        ("INSERT INTO x VALUES (1)", false),
        ("SELECT 1; DROP TABLE x", false),
        ("SELECT 1\nINTO\tx", false),
    ] {
        assert_eq!(is_read_only(query), read_only, "{query}");
    }
    let client_input = |query: &str| {
        let stdin = Client::none().command(&build_script(&given, &[query.into()], true)).stdin;
        String::from_utf8_lossy(&stdin.unwrap_or_default()).into_owned()
    };
    assert!(
        client_input("SELECT 1").contains("READ ONLY")
            && client_input("SELECT 1").contains("\\gdesc")
    );
    assert!(
        !client_input("show pool_nodes").contains("\\gdesc"),
        "Pgpool fails where its own statements are to be described"
    );
}
