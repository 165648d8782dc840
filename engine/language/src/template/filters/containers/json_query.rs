//! The `json_query` filter: JMESPath (jmespath.org/specification.html).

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
            Query::Call(name, args) => call_function(name, args, value)?,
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
        i += step;
    }
    Value::list(out)
}

fn compare(operator: &str, a: &Value, b: &Value) -> Value {
    let numbers = number_as_f64(a).zip(number_as_f64(b));
    Value::Bool(match operator {
        "==" => a == b && a.type_name() == b.type_name() || numbers.is_some_and(|(x, y)| x == y),
        "!=" => a != b,
        _ => match (numbers, operator) {
            (Some((x, y)), "<") => x < y,
            (Some((x, y)), "<=") => x <= y,
            (Some((x, y)), ">") => x > y,
            (Some((x, y)), _) => x >= y,
            (None, _) => return Value::Null,
        },
    })
}

/// Converts an integer or float to `f64`. Returns `None` for anything else, including numeric
/// strings and booleans.
fn number_as_f64(value: &Value) -> Option<f64> {
    matches!(value, Value::Int(_) | Value::Float(_)).then(|| to_float(value)).flatten()
}

/// Evaluates the JMESPath function `name`, with its arguments evaluated on `value`.
fn call_function(name: &str, args: &[Query], value: &Value) -> Result<Value, Error> {
    let arg = |i: usize| {
        args.get(i)
            .ok_or_else(|| template_error(format!("json_query: {name}() is missing an argument")))?
            .evaluate(value)
    };
    let items = |v: Value| {
        v.as_list().map(<[Value]>::to_vec).ok_or_else(|| {
            template_error(format!("json_query: {name}() needs a list, not {}", v.type_name()))
        })
    };
    let evaluate_key = |i: usize, item: &Value| match args.get(i) {
        Some(Query::Reference(q)) => q.evaluate(item),
        _ => Err(template_error(format!("json_query: {name}() needs an expression with &"))),
    };
    let keyed = |items: Vec<Value>| {
        items.into_iter().map(|v| Ok((evaluate_key(1, &v)?, v))).collect::<Result<Vec<_>, Error>>()
    };
    Ok(match name {
        "length" => match arg(0)? {
            Value::Str(s) => Value::from(s.chars().count()),
            Value::List(l) => Value::from(l.len()),
            Value::Map(m) => Value::from(m.len()),
            v => {
                return Err(template_error(format!(
                    "json_query: a value of type {} has no length",
                    v.type_name()
                )));
            }
        },
        "contains" => match (arg(0)?, arg(1)?) {
            (Value::Str(s), part) => Value::Bool(part.as_str().is_some_and(|p| s.contains(p))),
            (Value::List(l), item) => Value::Bool(l.contains(&item)),
            (v, _) => {
                return Err(template_error(format!(
                    "json_query: a value of type {} cannot be searched with contains()",
                    v.type_name()
                )));
            }
        },
        "starts_with" => Value::Bool(arg(0)?.to_string().starts_with(arg(1)?.to_string().as_str())),
        "ends_with" => Value::Bool(arg(0)?.to_string().ends_with(arg(1)?.to_string().as_str())),
        "keys" => Value::list(
            arg(0)?.as_map().into_iter().flat_map(|m| m.keys().cloned()).collect::<Vec<_>>(),
        ),
        "values" => Value::list(
            arg(0)?.as_map().into_iter().flat_map(|m| m.values().cloned()).collect::<Vec<_>>(),
        ),
        "join" => {
            let separator = arg(0)?.to_string();
            Value::from(
                items(arg(1)?)?
                    .iter()
                    .map(ToString::to_string)
                    .collect::<Vec<_>>()
                    .join(&separator),
            )
        }
        "sort" => {
            let mut all = items(arg(0)?)?;
            all.sort_by(compare_values);
            Value::list(all)
        }
        "sort_by" => {
            let mut all = keyed(items(arg(0)?)?)?;
            all.sort_by(|a, b| compare_values(&a.0, &b.0));
            Value::list(all.into_iter().map(|(_, v)| v))
        }
        "max" => items(arg(0)?)?.into_iter().max_by(compare_values).unwrap_or_default(),
        "min" => items(arg(0)?)?.into_iter().min_by(compare_values).unwrap_or_default(),
        "max_by" => keyed(items(arg(0)?)?)?
            .into_iter()
            .max_by(|a, b| compare_values(&a.0, &b.0))
            .map(|(_, v)| v)
            .unwrap_or_default(),
        "min_by" => keyed(items(arg(0)?)?)?
            .into_iter()
            .min_by(|a, b| compare_values(&a.0, &b.0))
            .map(|(_, v)| v)
            .unwrap_or_default(),
        "map" => match args.first() {
            Some(Query::Reference(q)) => Value::list(
                items(arg(1)?)?.iter().map(|v| q.evaluate(v)).collect::<Result<Vec<_>, _>>()?,
            ),
            _ => return Err(template_error("json_query: map() needs an expression with &")),
        },
        "reverse" => match arg(0)? {
            Value::Str(s) => Value::from(s.chars().rev().collect::<String>()),
            v => Value::list(items(v)?.into_iter().rev()),
        },
        "sum" => Value::Float(items(arg(0)?)?.iter().filter_map(to_float).sum()),
        "avg" => {
            let all = items(arg(0)?)?;
            Value::Float(all.iter().filter_map(to_float).sum::<f64>() / all.len() as f64)
        }
        "abs" => to_float(&arg(0)?).map_or(Value::Null, |f| Value::Float(f.abs())),
        "to_string" => match arg(0)? {
            s @ Value::Str(_) => s,
            v => Value::from(v.to_json().to_string()),
        },
        "to_number" => match arg(0)? {
            Value::Str(s) => s
                .parse()
                .map(Value::Int)
                .or_else(|_| s.parse().map(Value::Float))
                .unwrap_or_default(),
            v @ (Value::Int(_) | Value::Float(_)) => v,
            _ => Value::Null,
        },
        "to_array" => match arg(0)? {
            l @ Value::List(_) => l,
            v => Value::list([v]),
        },
        "type" => Value::str(match arg(0)?.type_name() {
            "list" => "array",
            "dictionary" => "object",
            "integer" => "number",
            other => other,
        }),
        "not_null" => {
            for query in args {
                let found = query.evaluate(value)?;
                if !matches!(found, Value::Null) {
                    return Ok(found);
                }
            }
            Value::Null
        }
        "merge" => {
            let mut map = Map::default();
            for query in args {
                map.extend(query.evaluate(value)?.as_map().cloned().unwrap_or_default());
            }
            Value::from(map)
        }
        other => return Err(template_error(format!("json_query has no function `{other}`"))),
    })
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
            ("a[?b==`2`].c | [0]", "y"),
            ("a[?c=='x' && b > `0`].b", "[1]"),
            ("a[?contains(t, 'q')].c", "['x']"),
            ("a[*].{x: b, y: c}", "[{'x': 1, 'y': 'x'}, {'x': 2, 'y': 'y'}]"),
            ("a[*].[b, c]", "[[1, 'x'], [2, 'y']]"),
            ("m.*.v", "[1, 2]"),
            ("n[]", "[1, 2, 3]"),
            ("a[*].t[]", "['q']"),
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
    }
}
