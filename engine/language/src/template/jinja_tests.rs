//! Jinja's and Ansible's tests: what stands behind `is`.

mod networks;

use super::filters::text::patterns::pattern;
use super::filters::text::versions::version;
use super::values::call_arguments::{Call, float};
use super::values::convert::argument;
use super::values::errors::{of_plugin, refuse};
use super::values::undefined::gap;
use super::values::{frame, integers, taint};
use crate::python::order::order;
use minijinja::value::{Rest, ValueKind, ValueOrKwargs};
use minijinja::{Environment, Error, ErrorKind, Value as JinjaValue};
use modules::value::Value;
use num_bigint::BigInt;
use num_integer::Integer;
use num_traits::Zero;
use std::cmp::Ordering;
use std::path::PathBuf;

type Test = fn(&Call) -> Result<bool, Error>;

const TESTS: &[(&str, Test)] = &[
    ("none", |c| Ok(c.value.is_none())),
    ("string", |c| Ok(c.value.kind() == ValueKind::String)),
    ("mapping", |c| Ok(c.value.kind() == ValueKind::Map)),
    ("sequence", |c| Ok(matches!(c.value.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::Map | ValueKind::String))),
    ("iterable", |c| Ok(matches!(c.value.kind(), ValueKind::Seq | ValueKind::Iterable | ValueKind::Map | ValueKind::String))),
    ("number", |c| Ok(integers::is_number(&c.value))),
    ("integer", |c| Ok(integers::is_integer(&c.value))),
    ("float", |c| Ok(c.value.kind() == ValueKind::Number && !c.value.is_integer())),
    ("boolean", |c| Ok(c.value.kind() == ValueKind::Bool)),
    ("callable", |c| Ok(c.value.kind() == ValueKind::Plain && !integers::is_integer(&c.value))),
    ("true", |c| Ok(c.value.kind() == ValueKind::Bool && c.value.is_true())),
    ("false", |c| Ok(c.value.kind() == ValueKind::Bool && !c.value.is_true())),
    ("truthy", |c| truthy(c)),
    ("falsy", |c| truthy(c).map(|t| !t)),
    ("odd", |c| whole(c).map(|i| i.is_odd())),
    ("even", |c| whole(c).map(|i| i.is_even())),
    ("divisibleby", |c| {
        let by = match integers::from_data(&c.needs(0, "num")?) {
            Some(by) => Some(by),
            None => c.int(0, "num")?.map(BigInt::from),
        };
        let by = by.filter(|by| !by.is_zero()).ok_or_else(|| refuse("division by zero"))?;
        whole(c).map(|i| i.is_multiple_of(&by))
    }),
    ("lower", |c| text(c).map(|t| t == t.to_lowercase() && t != t.to_uppercase())),
    ("upper", |c| text(c).map(|t| t == t.to_uppercase() && t != t.to_lowercase())),
    ("sameas", |c| Ok(c.arg(0, "other").is_some_and(|o| o.kind() == c.value.kind() && *o == c.value))),
    ("escaped", |_| Ok(false)),
    ("eq", |c| equal(c)),
    ("equalto", |c| equal(c)),
    ("==", |c| equal(c)),
    ("ne", |c| equal(c).map(|e| !e)),
    ("!=", |c| equal(c).map(|e| !e)),
    ("lt", |c| compared(c).map(Ordering::is_lt)),
    ("lessthan", |c| compared(c).map(Ordering::is_lt)),
    ("<", |c| compared(c).map(Ordering::is_lt)),
    ("le", |c| compared(c).map(Ordering::is_le)),
    ("<=", |c| compared(c).map(Ordering::is_le)),
    ("gt", |c| compared(c).map(Ordering::is_gt)),
    ("greaterthan", |c| compared(c).map(Ordering::is_gt)),
    (">", |c| compared(c).map(Ordering::is_gt)),
    ("ge", |c| compared(c).map(Ordering::is_ge)),
    (">=", |c| compared(c).map(Ordering::is_ge)),
    ("in", |c| holds(&c.needs(0, "seq")?, &argument(&c.value)?)),
    ("contains", |c| holds(&argument(&c.value)?, &c.needs(0, "value")?)),
    ("subset", |c| subset(&argument(&c.value)?, &c.needs(0, "b")?)),
    ("issubset", |c| subset(&argument(&c.value)?, &c.needs(0, "b")?)),
    ("superset", |c| subset(&c.needs(0, "b")?, &argument(&c.value)?)),
    ("issuperset", |c| subset(&c.needs(0, "b")?, &argument(&c.value)?)),
    ("any", |c| Ok(items(&argument(&c.value)?)?.iter().any(Value::truthy))),
    ("all", |c| Ok(items(&argument(&c.value)?)?.iter().all(Value::truthy))),
    ("nan", |c| Ok(float(&argument(&c.value)?).is_some_and(f64::is_nan))),
    ("isnan", |c| Ok(float(&argument(&c.value)?).is_some_and(f64::is_nan))),
    ("version", version),
    ("version_compare", version),
    ("search", |c| regex_test(c, "search")),
    ("match", |c| regex_test(c, "match")),
    ("regex", |c| regex_test(c, "search")),
    ("failed", |c| outcome(c, "failed")),
    ("failure", |c| outcome(c, "failed")),
    ("succeeded", |c| outcome(c, "failed").map(|f| !f)),
    ("success", |c| outcome(c, "failed").map(|f| !f)),
    ("successful", |c| outcome(c, "failed").map(|f| !f)),
    ("changed", |c| outcome(c, "changed")),
    ("change", |c| outcome(c, "changed")),
    ("skipped", |c| outcome(c, "skipped")),
    ("skip", |c| outcome(c, "skipped")),
    ("unreachable", |c| outcome(c, "unreachable")),
    ("reachable", |c| outcome(c, "unreachable").map(|u| !u)),
    ("timedout", |c| outcome(c, "timedout")),
    ("started", |c| of_job(c, "started")),
    ("finished", |c| of_job(c, "finished")),
    ("file", |c| is_there(c, true)),
    ("is_file", |c| is_there(c, true)),
    ("directory", |c| path(c).map(|p| p.is_dir())),
    ("is_dir", |c| path(c).map(|p| p.is_dir())),
    ("exists", |c| is_there(c, false)),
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
        let read = std::fs::File::open(&path).and_then(|f| std::io::Read::read_to_end(&mut std::io::Read::take(f, 32), &mut start));
        read.map_err(|e| refuse(format!("cannot read {}: {e}", path.display())))?;
        Ok(crate::vault::is_encrypted(&start))
    }),
    ("tagged_with", tagged_with),
    ("uri", uri),
    ("url", url),
    ("urn", |c| text(c).map(|t| t.to_lowercase().starts_with("urn:"))),
    ("ipv4_address", |c| text(c).map(|t| t.parse::<std::net::Ipv4Addr>().is_ok())),
    ("ipv6_address", |c| text(c).map(|t| t.parse::<std::net::Ipv6Addr>().is_ok())),
    ("ipv4", |c| text(c).map(|t| network(&t).is_some_and(|a| a.is_ipv4()))),
    ("ipv6", |c| text(c).map(|t| network(&t).is_some_and(|a| a.is_ipv6()))),
    ("ip", |c| text(c).map(|t| network(&t).is_some())),
    ("ip_address", |c| text(c).map(|t| t.parse::<std::net::IpAddr>().is_ok())),
];

/// Iterates over the built-in tests with their names.
fn all() -> impl Iterator<Item = &'static (&'static str, Test)> {
    TESTS.iter().chain(networks::TESTS)
}

/// Returns every test's name.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    all().map(|(n, _)| *n).chain(["defined", "undefined", "filter", "test"])
}

/// Registers the built-in tests in a Jinja environment.
pub(crate) fn add(environment: &mut Environment<'static>) {
    for (name, test) in all() {
        let test = *test;
        environment.add_test(*name, move |args: Rest<ValueOrKwargs>| -> Result<bool, Error> {
            let call = Call::filter(args)?;
            if call.is_undefined() {
                return Err(call.value.get_attr("_").err().unwrap_or_else(|| Error::from(ErrorKind::UndefinedError)));
            }
            if gap(&call).is_some() {
                // Whatever it says, what depends on it is left out.
                return Ok(false);
            }
            test(&call).map_err(|e| of_plugin("test", &format!("ansible.builtin.{name}"), e))
        });
    }
}

/// Returns the tested value as a string.
fn text(call: &Call) -> Result<String, Error> {
    argument(&call.value).map(|v| v.to_string())
}

/// Returns the tested value as an integer; fails if it is none.
fn whole(call: &Call) -> Result<BigInt, Error> {
    integers::from_jinja(&call.value)
        .or_else(|| call.value.as_i64().map(BigInt::from))
        .ok_or_else(|| refuse("a whole number is needed here"))
}

fn items(value: &Value) -> Result<Vec<Value>, Error> {
    value.as_list().map(<[Value]>::to_vec).ok_or_else(|| refuse("a list is needed here"))
}

fn truthy(call: &Call) -> Result<bool, Error> {
    let value = argument(&call.value)?;
    if !call.flag(0, "convert_bool")? {
        return Ok(value.truthy());
    }
    Ok(match &value {
        Value::Str(s) => match s.to_lowercase().as_str() {
            "yes" | "on" | "1" | "true" | "t" | "y" => true,
            "no" | "off" | "0" | "false" | "f" | "n" => false,
            other => !other.is_empty(),
        },
        other => other.truthy(),
    })
}

fn equal(call: &Call) -> Result<bool, Error> {
    Ok(argument(&call.value)? == call.needs(0, "other")?)
}

/// Compares the tested value with the argument; fails unless both are strings or both are numbers.
fn compared(call: &Call) -> Result<Ordering, Error> {
    let (a, b) = (argument(&call.value)?, call.needs(0, "other")?);
    let is_number = |value: &Value| matches!(value.python_type(), "int" | "float" | "bool");
    let is_string = |value: &Value| value.python_type() == "str";
    if is_number(&a) && is_number(&b) || is_string(&a) && is_string(&b) {
        Ok(order(&a, &b))
    } else {
        Err(refuse(format!("a {} and a {} cannot be ordered", a.type_name(), b.type_name())))
    }
}

/// Returns true if the item is in a list, a key of a dictionary, or a substring of a string, as Python's `in` does.
fn holds(container: &Value, item: &Value) -> Result<bool, Error> {
    Ok(match container {
        Value::List(l) => l.contains(item),
        Value::Map(m) => m.contains_key(item),
        Value::Str(s) => s.contains(item.to_string().as_str()),
        other => return Err(refuse(format!("a value of type {} holds nothing", other.type_name()))),
    })
}

fn subset(small: &Value, large: &Value) -> Result<bool, Error> {
    let large = items(large)?;
    Ok(items(small)?.iter().all(|x| large.contains(x)))
}

/// Implements the tests `match`, `search` and `regex`; `default` is the `match_type` if the call gives none.
fn regex_test(call: &Call, default: &str) -> Result<bool, Error> {
    let how = call.text(3, "match_type")?.unwrap_or_else(|| default.to_owned());
    let given = call.text(0, "pattern")?.unwrap_or_default();
    let given = match how.as_str() {
        "match" => format!(r"\A(?:{given})"),
        "fullmatch" => format!(r"\A(?:{given})\z"),
        "search" => given,
        other => return Err(refuse(format!("Invalid match_type specified. Expected one of: match, fullmatch, search, not '{other}'."))),
    };
    let regex = pattern(&given, call.flag(1, "ignorecase")?, call.flag(2, "multiline")?)?;
    regex.is_match(&text(call)?).map_err(|e| refuse(format!("this regular expression went wrong: {e}")))
}

/// Returns a flag such as `failed` or `changed` of a task result, false if it is absent; `changed` then falls back on the loop's `results`.
/// Also takes the flags of older engines: text, `finished: 1`.
fn outcome(call: &Call, flag: &str) -> Result<bool, Error> {
    let value = &call.value;
    if value.kind() != ValueKind::Map {
        let kind = argument(value)?.python_type();
        return Err(refuse(format!("The '{flag}' test expects a dictionary, the result of a task, not {kind}")));
    }
    let found = value.get_item(&JinjaValue::from(flag))?;
    if found.is_undefined() {
        if flag == "changed" {
            let results = value.get_item(&JinjaValue::from("results"))?;
            if !results.is_undefined() {
                let results = argument(&results)?;
                return Ok(results.as_list().unwrap_or_default().iter().any(|r| r.get("changed").is_some_and(Value::truthy)));
            }
        }
        return Ok(false);
    }
    Ok(argument(&found)?.truthy())
}

/// Returns the `started` or `finished` flag of an async task's result; true if the result has no such flag.
fn of_job(call: &Call, flag: &str) -> Result<bool, Error> {
    let known = call.value.kind() != ValueKind::Map || !call.value.get_item(&JinjaValue::from(flag))?.is_undefined();
    if known { outcome(call, flag) } else { Ok(true) }
}

/// `ansible._protomatter.tagged_with`, by which the test suites of Ansible ask whether a text may be evaluated as a template.
fn tagged_with(call: &Call) -> Result<bool, Error> {
    match call.needs(0, "tag_name")?.as_str() {
        Some("TrustedAsTemplate") => {
            Ok(call.value.as_str().is_some_and(|text| frame::Frame::running().is_some_and(|frame| frame.is_written(text))))
        }
        other => Err(refuse(format!("only the tag TrustedAsTemplate is known, not {}", other.unwrap_or("one that is no text")))),
    }
}

/// Returns the tested value as a local path. Fails if it is unknown until apply, or if earlier tasks have not finished.
fn path(call: &Call) -> Result<PathBuf, Error> {
    taint::known_only("the path")?;
    frame::in_time(frame::Frame::running().as_deref())?;
    text(call).map(PathBuf::from)
}

/// Returns true if something is at a path of this machine, as a plan leaves it.
fn is_there(call: &Call, file: bool) -> Result<bool, Error> {
    use crate::files::planned::{Found, at};
    match at(&path(call)?, file) {
        Found::There(_) => Ok(true),
        Found::Missing => Ok(false),
        Found::Open(why) => Err(taint::unknown(&why)),
    }
}

fn same_file(call: &Call) -> Result<bool, Error> {
    let other = call.needs(0, "b")?.to_string();
    let (a, b) = (std::fs::canonicalize(path(call)?), std::fs::canonicalize(other));
    Ok(matches!((a, b), (Ok(a), Ok(b)) if a == b))
}

/// Returns the scheme and the host of a URI, each empty where it has none (RFC 3986, appendix B).
fn uri_parts(text: &str) -> (String, String) {
    let named =
        |s: &str| s.starts_with(|c: char| c.is_ascii_alphabetic()) && s.chars().all(|c| c.is_ascii_alphanumeric() || "+-.".contains(c));
    let (scheme, rest) = text.split_once(':').filter(|(s, _)| named(s)).unwrap_or(("", text));
    let host = rest.strip_prefix("//").map_or("", |r| r.split(['/', '?', '#']).next().unwrap_or_default());
    (scheme.to_lowercase(), host.to_owned())
}

/// Implements the `uri` test: true unless a list of `schemes` is given that lacks the value's scheme.
fn uri(call: &Call) -> Result<bool, Error> {
    let (scheme, _) = uri_parts(&text(call)?);
    Ok(match call.data(0, "schemes")? {
        Some(Value::List(schemes)) if !schemes.is_empty() => schemes.iter().any(|s| s.to_string() == scheme),
        _ => true,
    })
}

fn url(call: &Call) -> Result<bool, Error> {
    let (scheme, host) = uri_parts(&text(call)?);
    Ok(uri(call)? && !scheme.is_empty() && !host.is_empty())
}

/// Returns true if another file system starts at a path.
fn is_mount(path: &std::path::Path) -> bool {
    use std::os::unix::fs::MetadataExt;
    let Ok(own) = path.symlink_metadata() else { return false };
    let Ok(above) = path.join("..").symlink_metadata() else { return false };
    !own.is_symlink() && (own.dev() != above.dev() || own.ino() == above.ino())
}

/// Parses an IP address with an optional prefix length and returns the address; `None` if either is invalid.
fn network(text: &str) -> Option<std::net::IpAddr> {
    let (address, length) = text.split_once('/').map_or((text, None), |(a, l)| (a, Some(l)));
    let address: std::net::IpAddr = address.parse().ok()?;
    let most = if address.is_ipv4() { 32 } else { 128 };
    length.is_none_or(|l| l.parse::<u8>().is_ok_and(|l| l <= most)).then_some(address)
}
