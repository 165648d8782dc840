//! The `json_query` filter: JMESPath (jmespath.org/specification.html).
//!
//! The `jmespath` crate would give other results than Ansible: it sorts the keys of dictionaries, and
//! rejects the unquoted literals that Ansible's manual uses, as in ``[?name==`web`]``.

mod functions;
mod parser;
mod variables;

use crate::python::order::compare_values;
use crate::template::values::call_arguments::{DataFilter, to_float};
use crate::template::values::errors::template_error;
use minijinja::Error;
use parser::parse;
use protocol::value::{Map, Value};
pub(crate) use variables::query_variables;

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[("json_query", |v, c| {
    let text =
        c.text(0, "expr")?.ok_or_else(|| template_error("json_query needs an expression"))?;
    parse(&text)?.evaluate(v)
})];

/// A parsed JMESPath expression.
#[derive(Debug, Clone)]
pub(super) enum Query {
    Current,
    Field(String),
    Index(i64),
    Slice(Option<i64>, Option<i64>, i64),
    Literal(Value),
    /// Applies the second query to the result of the first.
    Pipe(Box<Query>, Box<Query>),
    /// A projection: applies the second query to each item that the first returns, dropping null
    /// results.
    Projection(Box<Query>, Box<Query>),
    Values(Box<Query>),
    Flatten(Box<Query>),
    Filter(Box<Query>, Box<Query>),
    Compare(&'static str, Box<Query>, Box<Query>),
    And(Box<Query>, Box<Query>),
    Or(Box<Query>, Box<Query>),
    Not(Box<Query>),
    List(Vec<Query>),
    Dict(Vec<(String, Query)>),
    Call(String, Vec<Query>),
    /// `&expression`, used as a function argument.
    Reference(Box<Query>),
}

/// Returns true if the value is truthy in JMESPath. Every number is, even zero.
fn is_truthy(value: &Value) -> bool {
    matches!(value, Value::Int(_) | Value::Float(_)) || value.truthy()
}

impl Query {
    /// Evaluates the JMESPath expression on a value.
    fn evaluate(&self, value: &Value) -> Result<Value, Error> {
        Ok(match self {
            Query::Current => value.clone(),
            Query::Field(name) => value.get(name).cloned().unwrap_or_default(),
            Query::Index(i) => item_at(value, *i),
            Query::Slice(start, stop, step) => slice(value, *start, *stop, *step),
            Query::Literal(v) => v.clone(),
            Query::Pipe(a, b) => b.evaluate(&a.evaluate(value)?)?,
            Query::Projection(a, b) => match a.evaluate(value)? {
                Value::List(l) => {
                    let all = l.iter().map(|v| b.evaluate(v)).collect::<Result<Vec<_>, _>>()?;
                    Value::list(all.into_iter().filter(|v| !matches!(v, Value::Null)))
                }
                _ => Value::Null,
            },
            Query::Values(a) => a
                .evaluate(value)?
                .as_map()
                .map_or(Value::Null, |m| Value::list(m.values().cloned())),
            Query::Flatten(a) => {
                match a.evaluate(value)? {
                    Value::List(l) => Value::list(l.iter().flat_map(|v| {
                        v.as_list().map_or_else(|| vec![v.clone()], <[Value]>::to_vec)
                    })),
                    _ => Value::Null,
                }
            }
            Query::Filter(a, test) => match a.evaluate(value)? {
                Value::List(l) => {
                    let mut selected = Vec::new();
                    for item in l.iter() {
                        if is_truthy(&test.evaluate(item)?) {
                            selected.push(item.clone());
                        }
                    }
                    Value::list(selected)
                }
                _ => Value::Null,
            },
            Query::Compare(operator, a, b) => {
                compare(operator, &a.evaluate(value)?, &b.evaluate(value)?)
            }
            Query::And(a, b) => {
                let left = a.evaluate(value)?;
                if is_truthy(&left) { b.evaluate(value)? } else { left }
            }
            Query::Or(a, b) => {
                let left = a.evaluate(value)?;
                if is_truthy(&left) { left } else { b.evaluate(value)? }
            }
            Query::Not(a) => Value::Bool(!is_truthy(&a.evaluate(value)?)),
            Query::List(items) if !matches!(value, Value::Null) => {
                Value::list(items.iter().map(|q| q.evaluate(value)).collect::<Result<Vec<_>, _>>()?)
            }
            Query::Dict(pairs) if !matches!(value, Value::Null) => {
                let mut map = Map::default();
                for (name, query) in pairs {
                    map.insert(Value::str(name), query.evaluate(value)?);
                }
                Value::from(map)
            }
            Query::List(_) | Query::Dict(_) | Query::Reference(_) => Value::Null,
            Query::Call(name, args) => functions::call(name, args, value)?,
        })
    }
}

/// Returns a list item, counting from the end for a negative index. Returns null if the index is
/// out of range or the value is not a list.
fn item_at(value: &Value, index: i64) -> Value {
    let Some(list) = value.as_list() else { return Value::Null };
    let index = if index < 0 { index + list.len() as i64 } else { index };
    usize::try_from(index).ok().and_then(|i| list.get(i).cloned()).unwrap_or_default()
}

fn slice(value: &Value, start: Option<i64>, stop: Option<i64>, step: i64) -> Value {
    let Some(list) = value.as_list() else { return Value::Null };
    let n = list.len() as i64;
    let clamp_index = |i: i64| {
        (if i < 0 { i + n } else { i })
            .clamp(if step < 0 { -1 } else { 0 }, if step < 0 { n - 1 } else { n })
    };
    let (mut i, end) = match step < 0 {
        true => (start.map_or(n - 1, clamp_index), stop.map_or(-1, clamp_index)),
        false => (start.map_or(0, clamp_index), stop.map_or(n, clamp_index)),
    };
    let mut out = Vec::new();
    while (step > 0 && i < end) || (step < 0 && i > end) {
        out.extend(usize::try_from(i).ok().and_then(|i| list.get(i).cloned()));
        i = i.saturating_add(step);
    }
    Value::list(out)
}

/// Compares two values. Only two numbers or two strings have an order; other pairs give null.
fn compare(operator: &str, a: &Value, b: &Value) -> Value {
    let have_order = match (number_as_f64(a), number_as_f64(b)) {
        (None, None) => a.as_str().is_some() && b.as_str().is_some(),
        (a, b) => a.is_some() && b.is_some(),
    };
    Value::Bool(match operator {
        "==" => is_equal(a, b),
        "!=" => !is_equal(a, b),
        _ if !have_order => return Value::Null,
        "<" => compare_values(a, b).is_lt(),
        "<=" => compare_values(a, b).is_le(),
        ">" => compare_values(a, b).is_gt(),
        _ => compare_values(a, b).is_ge(),
    })
}

/// Returns true if two values are equal. Unlike in Python, a boolean never equals a number.
fn is_equal(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Int(_), Value::Float(_)) | (Value::Float(_), Value::Int(_)) => {
            number_as_f64(a) == number_as_f64(b)
        }
        _ => a == b && a.type_name() == b.type_name(),
    }
}

/// Converts an integer or float to `f64`. Returns `None` for anything else, including numeric
/// strings and booleans.
fn number_as_f64(value: &Value) -> Option<f64> {
    let is_number = matches!(value, Value::Int(_) | Value::Float(_) | Value::BigInt(_));
    is_number.then(|| to_float(value)).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries() {
        let data = Value::from_json(&serde_json::json!({
            "a": [{"b": 1, "c": "x", "t": ["q"]}, {"b": 2, "c": "y", "t": []}], "m": {"k": {"v": 1}, "l": {"v": 2}}, "n": [[1, 2], [3]]
        }));
        for (query, wanted) in [
            ("a[0].b", "1"),
            ("a[-1].c", "y"),
            ("a[*].b", "[1, 2]"),
            ("a[].b", "[1, 2]"),
            ("a[?b==`2`].c", "['y']"),
            ("a[?c==`y`].{z: b, a: c}", "[{'z': 2, 'a': 'y'}]"),
            ("a[?b==`2`].c | [0]", "y"),
            ("a[?c=='x' && b > `0`].b", "[1]"),
            ("a[?contains(t, 'q')].c", "['x']"),
            ("a[*].{x: b, y: c}", "[{'x': 1, 'y': 'x'}, {'x': 2, 'y': 'y'}]"),
            ("a[*].[b, c]", "[[1, 'x'], [2, 'y']]"),
            ("m.*.v", "[1, 2]"),
            ("n[]", "[1, 2, 3]"),
            ("a[*].t[]", "['q']"),
            ("[@.m.*][0][?v==`2`].v", "[2]"),
            ("[{x: a[0].b}, [n[1]]]", "[{'x': 1}, [[3]]]"),
            ("m | [*.v]", "[[1, 2]]"),
            ("a[?c > 'x'].b", "[2]"),
            ("sum(a[].b)", "3"),
            ("[ceil(`1.2`), floor(`1.8`), abs(`-1`), avg(`[]`)]", "[2, 1, 1, None]"),
            ("max_by(a, &length(c)).b", "1"),
            (r#"['it\'s', `"\`"`, m."\u006b".v]"#, "[\"it's\", '`', 1]"),
            ("length(a)", "2"),
            ("sort_by(a, &c)[-1].b", "2"),
            ("keys(m)", "['k', 'l']"),
            ("nope.x", "None"),
            ("a[:1].b", "[1]"),
            ("join(',', a[*].c)", "x,y"),
        ] {
            assert_eq!(
                parse(query)
                    .and_then(|q| q.evaluate(&data))
                    .map(|v| v.to_string())
                    .map_err(|e| e.to_string()),
                Ok(wanted.to_owned()),
                "{query}"
            );
        }
        for query in ["[a b]", "[a,]", "a.", "a.1", "a[::0]", "keys(a)", "sort(a)", "length(a, a)"]
        {
            assert!(parse(query).and_then(|q| q.evaluate(&data)).is_err(), "{query}");
        }
    }
}
