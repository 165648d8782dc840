//! Jinja's and Ansible's tests, as used after `is`.

mod networks;

use super::before_2_19;
use super::filters::network::address::Address;
use super::filters::text::patterns::regex_test;
use super::filters::text::urls::Url;
use super::filters::text::versions::version_test;
use super::rendering::plugins;
use super::values::call_arguments::{Call, is_missing_else, to_float};
use super::values::convert::{list_of, text_of, to_plain_data};
use super::values::errors::{plugin_error, template_error};
use super::values::keys::Keys;
use super::values::undefined::first_placeholder;
use super::values::{comparison, frame, integers, sequences, taint, unicode};
use crate::plugins::Kind;
use minijinja::value::{Rest, ValueKind, ValueOrKwargs};
use minijinja::{Environment, Error, ErrorKind, Value as JinjaValue};
use num_bigint::BigInt;
use num_integer::Integer;
use protocol::value::Value;
use std::cmp::Ordering;
use std::path::PathBuf;

type Test = fn(&Call) -> Result<bool, Error>;

const TESTS: &[(&str, Test)] = &[
    ("none", |c| Ok(c.value.is_none())),
    ("string", |c| Ok(c.value.kind() == ValueKind::String)),
    ("mapping", |c| Ok(c.value.kind() == ValueKind::Map)),
    ("sequence", |c| Ok(is_iterable(&c.value))),
    ("iterable", |c| Ok(is_iterable(&c.value))),
    ("number", |c| Ok(integers::is_number(&c.value))),
    ("integer", |c| Ok(integers::is_integer(&c.value))),
    ("float", |c| Ok(c.value.kind() == ValueKind::Number && !c.value.is_integer())),
    ("boolean", |c| Ok(c.value.kind() == ValueKind::Bool)),
    ("callable", |c| Ok(c.value.kind() == ValueKind::Plain && !integers::is_integer(&c.value))),
    ("true", |c| Ok(c.value.kind() == ValueKind::Bool && c.value.is_true())),
    ("false", |c| Ok(c.value.kind() == ValueKind::Bool && !c.value.is_true())),
    ("truthy", |c| truthy(c)),
    ("falsy", |c| truthy(c).map(|t| !t)),
    ("odd", |c| has_remainder(c, &Value::Int(2), 1)),
    ("even", |c| has_remainder(c, &Value::Int(2), 0)),
    ("divisibleby", |c| has_remainder(c, &c.required_data(0, "num")?, 0)),
    ("lower", |c| text_of(&c.value).map(|t| unicode::is_lower(&t))),
    ("upper", |c| text_of(&c.value).map(|t| unicode::is_upper(&t))),
    ("sameas", |c| {
        Ok(c.arg(0, "other").is_some_and(|o| o.kind() == c.value.kind() && *o == c.value))
    }),
    ("escaped", |_| Ok(false)),
    ("eq", |c| equal(c)),
    ("equalto", |c| equal(c)),
    ("==", |c| equal(c)),
    ("ne", |c| equal(c).map(|e| !e)),
    ("!=", |c| equal(c).map(|e| !e)),
    ("lt", |c| is_ordered(c, Ordering::is_lt)),
    ("lessthan", |c| is_ordered(c, Ordering::is_lt)),
    ("<", |c| is_ordered(c, Ordering::is_lt)),
    ("le", |c| is_ordered(c, Ordering::is_le)),
    ("<=", |c| is_ordered(c, Ordering::is_le)),
    ("gt", |c| is_ordered(c, Ordering::is_gt)),
    ("greaterthan", |c| is_ordered(c, Ordering::is_gt)),
    (">", |c| is_ordered(c, Ordering::is_gt)),
    ("ge", |c| is_ordered(c, Ordering::is_ge)),
    (">=", |c| is_ordered(c, Ordering::is_ge)),
    ("in", |c| contains_item(c.required(0, "seq")?, &c.value)),
    ("contains", |c| contains_item(&c.value, c.required(0, "value")?)),
    ("subset", |c| subset(&to_plain_data(&c.value)?, &c.required_data(0, "b")?)),
    ("issubset", |c| subset(&to_plain_data(&c.value)?, &c.required_data(0, "b")?)),
    ("superset", |c| subset(&c.required_data(0, "b")?, &to_plain_data(&c.value)?)),
    ("issuperset", |c| subset(&c.required_data(0, "b")?, &to_plain_data(&c.value)?)),
    ("any", |c| Ok(list_of(&to_plain_data(&c.value)?)?.iter().any(Value::truthy))),
    ("all", |c| Ok(list_of(&to_plain_data(&c.value)?)?.iter().all(Value::truthy))),
    ("nan", |c| Ok(matches!(to_plain_data(&c.value)?, Value::Float(float) if float.is_nan()))),
    ("isnan", |c| Ok(matches!(to_plain_data(&c.value)?, Value::Float(float) if float.is_nan()))),
    ("version", version_test),
    ("version_compare", version_test),
    ("search", |c| regex_test(c, "search")),
    ("match", |c| regex_test(c, "match")),
    ("regex", |c| regex_test(c, "search")),
    ("failed", |c| result_flag(c, "failed")),
    ("failure", |c| result_flag(c, "failed")),
    ("succeeded", |c| result_flag(c, "failed").map(|f| !f)),
    ("success", |c| result_flag(c, "failed").map(|f| !f)),
    ("successful", |c| result_flag(c, "failed").map(|f| !f)),
    ("changed", |c| result_flag(c, "changed")),
    ("change", |c| result_flag(c, "changed")),
    ("skipped", |c| result_flag(c, "skipped")),
    ("skip", |c| result_flag(c, "skipped")),
    ("unreachable", |c| result_flag(c, "unreachable")),
    ("reachable", |c| result_flag(c, "unreachable").map(|u| !u)),
    ("timedout", |c| result_flag(c, "timedout")),
    ("started", |c| async_flag(c, "started")),
    ("finished", |c| async_flag(c, "finished")),
    ("file", |c| path_exists(c, true)),
    ("is_file", |c| path_exists(c, true)),
    ("directory", |c| path(c).map(|p| p.is_dir())),
    ("is_dir", |c| path(c).map(|p| p.is_dir())),
    ("exists", |c| path_exists(c, false)),
    ("link", |c| path(c).map(|p| p.is_symlink())),
    ("is_link", |c| path(c).map(|p| p.is_symlink())),
    ("link_exists", |c| path(c).map(|p| p.symlink_metadata().is_ok())),
    ("abs", |c| path(c).map(|p| p.is_absolute())),
    ("is_abs", |c| path(c).map(|p| p.is_absolute())),
    ("mount", |c| path(c).map(|p| is_mount(&p))),
    ("is_mount", |c| path(c).map(|p| is_mount(&p))),
    ("same_file", same_file),
    ("is_same_file", same_file),
    ("vault_encrypted", |c| text(c).map(|t| t.starts_with("$ANSIBLE_VAULT;"))),
    ("vaulted_file", |c| {
        let path = path(c)?;
        let mut start = Vec::new();
        let read = std::fs::File::open(&path)
            .and_then(|f| std::io::Read::read_to_end(&mut std::io::Read::take(f, 32), &mut start));
        read.map_err(|e| template_error(format!("cannot read {}: {e}", path.display())))?;
        Ok(crate::vault::is_encrypted(&start))
    }),
    ("tagged_with", tagged_with),
    ("uri", uri),
    ("url", url),
    ("urn", |c| text(c).map(|t| Url::split(&t).scheme == "urn")),
    ("ipv4_address", |c| text(c).map(|t| t.parse::<std::net::Ipv4Addr>().is_ok())),
    ("ipv6_address", |c| text(c).map(|t| t.parse::<std::net::Ipv6Addr>().is_ok())),
    ("ipv4", |c| text(c).map(|t| Address::parse_strict(&t).is_some_and(|a| !a.is_v6))),
    ("ipv6", |c| text(c).map(|t| Address::parse_strict(&t).is_some_and(|a| a.is_v6))),
    ("ip", |c| text(c).map(|t| Address::parse_strict(&t).is_some())),
    ("ip_address", |c| text(c).map(|t| t.parse::<std::net::IpAddr>().is_ok())),
];

/// Iterates over the built-in tests with their names.
fn all() -> impl Iterator<Item = &'static (&'static str, Test)> {
    TESTS.iter().chain(networks::TESTS)
}

/// Returns the names of all tests.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    all().map(|(n, _)| *n).chain(["defined", "undefined", "filter", "test"])
}

/// Registers the built-in tests in a Jinja environment.
pub(crate) fn add(environment: &mut Environment<'static>) {
    environment.add_test("filter", |name: JinjaValue| is_plugin(Kind::Filter, &name));
    environment.add_test("test", |name: JinjaValue| is_plugin(Kind::Test, &name));
    for (name, test) in all() {
        let test = *test;
        environment.add_test(*name, move |args: Rest<ValueOrKwargs>| -> Result<bool, Error> {
            let call = Call::filter(args)?;
            if call.is_undefined() && before_2_19::is_false_for_undefined(name) {
                return Ok(false);
            }
            if call.is_undefined() && !is_missing_else(&call.value) {
                return Err(call
                    .value
                    .get_attr("_")
                    .err()
                    .unwrap_or_else(|| Error::from(ErrorKind::UndefinedError)));
            }
            if first_placeholder(&call).is_some() {
                // The result does not matter, because anything that depends on it becomes a
                // placeholder.
                return Ok(false);
            }
            test(&call).map_err(|e| plugin_error("test", &format!("ansible.builtin.{name}"), e))
        });
    }
}

/// Implements the tests `filter` and `test`.
fn is_plugin(kind: Kind, name: &JinjaValue) -> bool {
    let native = plugins::native_names(kind);
    let exists = |name: &str| {
        !plugins::is_user_plugin(kind, name, native)
            || matches!(plugins::find(kind, name, native), Ok(Some(_)))
    };
    name.as_str().is_some_and(exists)
}

/// Returns the tested value as a string.
fn text(call: &Call) -> Result<String, Error> {
    to_plain_data(&call.value).map(|v| v.to_string())
}

fn is_iterable(value: &JinjaValue) -> bool {
    matches!(
        value.kind(),
        ValueKind::Seq
            | ValueKind::Iterable
            | ValueKind::Map
            | ValueKind::String
            | ValueKind::Bytes
    )
}

/// Returns true if dividing the tested number leaves this remainder.
fn has_remainder(call: &Call, divisor: &Value, remainder: u8) -> Result<bool, Error> {
    let number = to_plain_data(&call.value)?;
    let (true, Some(x), Some(y)) =
        (integers::is_number(&call.value), to_float(&number), to_float(divisor))
    else {
        return Err(template_error("expected a number"));
    };
    match (integers::from_data(&number), integers::from_data(divisor)) {
        _ if y == 0.0 => Err(template_error("division by zero")),
        (Some(number), Some(divisor)) => Ok(number.mod_floor(&divisor) == BigInt::from(remainder)),
        _ => Ok((x % y).abs() == f64::from(remainder)),
    }
}

fn truthy(call: &Call) -> Result<bool, Error> {
    let value = to_plain_data(&call.value)?;
    if !call.flag(0, "convert_bool")? {
        return Ok(value.truthy());
    }
    Ok(match &value {
        Value::Str(s) => match s.trim().to_lowercase().as_str() {
            "yes" | "on" | "1" | "true" | "t" | "y" => true,
            "no" | "off" | "0" | "false" | "f" | "n" => false,
            _ => !s.is_empty(),
        },
        other => other.truthy(),
    })
}

fn equal(call: &Call) -> Result<bool, Error> {
    call.required_data(0, "other")?;
    to_plain_data(&call.value)?;
    comparison::equal(&call.value, call.required(0, "other")?)
}

fn is_ordered(call: &Call, predicate: fn(Ordering) -> bool) -> Result<bool, Error> {
    Ok(comparison::order(&call.value, call.required(0, "other")?)?.is_some_and(predicate))
}

/// Returns true if the item is in a list, a key of a dictionary, or a substring of a string, as
/// Python's `in` does.
fn contains_item(container: &JinjaValue, item: &JinjaValue) -> Result<bool, Error> {
    let needle = to_plain_data(item)?;
    if matches!(container.kind(), ValueKind::Seq | ValueKind::Iterable) {
        return Ok(comparison::position(&sequences::items(container)?, item)?.is_some());
    }
    if let Some(keys) = Keys::of(container) {
        return Ok(keys.contains(item));
    }
    Ok(match to_plain_data(container)? {
        Value::Map(m) => m.contains_key(&needle),
        Value::Str(s) => s.contains(needle.to_string().as_str()),
        other => {
            return Err(template_error(format!(
                "a value of type {} is not a container",
                other.type_name()
            )));
        }
    })
}

fn subset(small: &Value, large: &Value) -> Result<bool, Error> {
    let large = list_of(large)?;
    Ok(list_of(small)?.iter().all(|x| large.contains(x)))
}

/// Returns a flag such as `failed` or `changed` from a task result, or false if it is absent. An
/// absent `changed` falls back to the loop's `results`. Also accepts the non-boolean flags of older
/// engines, such as strings and `finished: 1`.
fn result_flag(call: &Call, flag: &str) -> Result<bool, Error> {
    let value = &call.value;
    if value.kind() != ValueKind::Map {
        let kind = to_plain_data(value)?.python_type();
        return Err(template_error(format!(
            "The '{flag}' test expects a dictionary, the result of a task, not {kind}"
        )));
    }
    let found = value.get_item(&JinjaValue::from(flag))?;
    if found.is_undefined() {
        if flag == "changed" {
            let results = value.get_item(&JinjaValue::from("results"))?;
            if !results.is_undefined() {
                let results = to_plain_data(&results)?;
                return Ok(results
                    .as_list()
                    .unwrap_or_default()
                    .iter()
                    .any(|r| r.get("changed").is_some_and(Value::truthy)));
            }
        }
        return Ok(false);
    }
    Ok(to_plain_data(&found)?.truthy())
}

/// Returns the `started` or `finished` flag of an async task's result; true if the result has no
/// such flag.
fn async_flag(call: &Call, flag: &str) -> Result<bool, Error> {
    let has_flag = call.value.kind() != ValueKind::Map
        || !call.value.get_item(&JinjaValue::from(flag))?.is_undefined();
    if has_flag { result_flag(call, flag) } else { Ok(true) }
}

/// Implements `ansible._protomatter.tagged_with`, which Ansible's test suites use to check whether
/// a string is trusted as a template.
fn tagged_with(call: &Call) -> Result<bool, Error> {
    match call.required_data(0, "tag_name")?.as_str() {
        Some("TrustedAsTemplate") => Ok(call.value.as_str().is_some_and(|text| {
            frame::Frame::current().is_some_and(|frame| frame.is_user_written(text))
        })),
        other => Err(template_error(format!(
            "only the tag TrustedAsTemplate is supported, not {}",
            other.unwrap_or("a non-string value")
        ))),
    }
}

/// Returns the tested value as a local path. Fails if it is unknown until apply, or if earlier
/// tasks have not finished.
fn path(call: &Call) -> Result<PathBuf, Error> {
    taint::require_known("the path")?;
    frame::require_task_started(frame::Frame::current().as_deref())?;
    text(call).map(PathBuf::from)
}

/// Returns true if a controller path exists once the planned changes are made.
fn path_exists(call: &Call, files_only: bool) -> Result<bool, Error> {
    use crate::files::planned::{PathLookup, lookup};
    match lookup(&path(call)?, files_only) {
        PathLookup::There(_) => Ok(true),
        PathLookup::Missing => Ok(false),
        PathLookup::Open(reason) => Err(taint::unknown_error(&reason)),
    }
}

fn same_file(call: &Call) -> Result<bool, Error> {
    let other = call.required_data(0, "b")?.to_string();
    let (a, b) = (std::fs::canonicalize(path(call)?), std::fs::canonicalize(other));
    Ok(matches!((a, b), (Ok(a), Ok(b)) if a == b))
}

/// Implements the `uri` test: true unless `schemes` is given and does not include the value's
/// scheme.
fn uri(call: &Call) -> Result<bool, Error> {
    let scheme = Url::split(&text(call)?).scheme;
    if call.value.as_str().is_none() && call.value.is_true() {
        return Ok(false);
    }
    Ok(match call.data(0, "schemes")? {
        Some(Value::List(schemes)) if !schemes.is_empty() => {
            schemes.iter().any(|s| s.to_string() == scheme)
        }
        _ => true,
    })
}

fn url(call: &Call) -> Result<bool, Error> {
    let url = Url::split(&text(call)?);
    Ok(uri(call)? && (!url.netloc.is_empty() || url.scheme == "file"))
}

/// Returns true if a path is a mount point.
fn is_mount(path: &std::path::Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    let Ok(metadata) = path.symlink_metadata() else { return false };
    let Ok(parent) = path.join("..").symlink_metadata() else { return false };
    !metadata.is_symlink() && (metadata.dev() != parent.dev() || metadata.ino() == parent.ino())
}
