//! Tests for `query.rs`.

use super::values::typed_value;
use super::*;

#[test]
fn values_have_the_types_of_their_columns() {
    for (text, kind, shown) in [
        ("{work_mem=16MB,\"a, \\\"b\\\"\",NULL}", "text[]", "['work_mem=16MB', 'a, \"b\"', None]"),
        ("{{1,2},{3,4}}", "integer[]", "[[1, 2], [3, 4]]"),
        ("{}", "text[]", "[]"),
        ("3.000", "numeric", "3.0"),
        ("00:00:03", "interval", "0:00:03"),
        ("2 days 10:00:00", "interval", "2 days, 10:00:00"),
        ("1 day", "interval", "1 day, 0:00:00"),
        ("1 mon", "interval", "30 days, 0:00:00"),
        ("-25:00:00.5", "interval", "-2 days, 22:59:59.500000"),
        ("2024-02-03 04:05:06.7", "timestamp without time zone", "2024-02-03T04:05:06.700000"),
        ("2024-02-03 04:05:06-05", "timestamp with time zone", "2024-02-03T04:05:06-05:00"),
    ] {
        assert_eq!(typed_value(text, kind).to_string(), shown, "{text}");
    }
}

#[test]
fn described_text_has_nothing_that_psql_interprets() {
    for (query, expected) in [
        ("delete from t;select 1; -- a;b", "select 1"),
        ("select/* ; /* ' */ ; */a$b$, é", "select a$b$, é"),
        (r"select E'\';', 'a'';', $x$;$$ $x$", "select  NULL , 'a'',', $x$,$$ $x$"),
        (r#"select a[1:PORT]::text "\;" \g"#, r#"select a[1: PORT]::text ",," ,g"#),
        ("select 'unclosed", ""),
    ] {
        assert_eq!(lexer::statements(query).pop().unwrap_or_default().inert_text, expected);
    }
}

#[test]
fn statements() {
    let arguments = ["it's".into(), Value::list([Value::Int(1), Value::Int(2)]), Value::Int(-1)];
    let queries = Queries::new(&"%s, any(%s), 1-%s".into(), Some(&arguments), None).unwrap();
    assert_eq!(queries.substitute(&sql_literal).unwrap(), ["'it''s', any('{1, 2}'), 1- -1"]);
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
}
