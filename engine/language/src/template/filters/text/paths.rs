//! Path filters and globbing.

use super::windows_paths;
use crate::environment;
use crate::template::values::call_arguments::{Call, DataFilter, ValueFilter};
use crate::template::values::convert::{list_of, to_plain_data};
use crate::template::values::errors::{from_diagnostic, template_error};
use crate::template::values::{frame, sequences};
use minijinja::{Error, Value as JinjaValue};
use protocol::value::Value;
use std::path::{Component, Path, PathBuf};

pub(crate) const FILTERS: &[(&str, DataFilter)] = &[
    ("basename", |v, _| {
        let path = v.to_string();
        Ok(Value::str(path.rsplit('/').next().unwrap_or_default()))
    }),
    ("dirname", |v, _| Ok(Value::from(dirname(&v.to_string())))),
    ("path_join", |v, _| {
        let parts = match v {
            Value::List(_) => list_of(v)?,
            Value::Str(_) => vec![v.clone()],
            other => {
                return Err(template_error(format!(
                    "|path_join expects string or sequence, got {} instead",
                    other.python_type()
                )));
            }
        };
        Ok(Value::from(
            parts.iter().fold(String::new(), |at, part| join_paths(&at, &part.to_string())),
        ))
    }),
    ("realpath", |v, _| {
        require_file_access()?;
        let path = absolute(&v.to_string());
        Ok(Value::from(std::fs::canonicalize(&path).unwrap_or(path).display().to_string()))
    }),
    ("abspath", |v, _| Ok(Value::from(absolute(&v.to_string()).display().to_string()))),
    ("normpath", |v, _| Ok(Value::from(normalise(&v.to_string())))),
    ("commonpath", commonpath),
    ("relpath", relpath),
    ("expanduser", |v, _| Ok(Value::from(expand_user(&v.to_string())))),
    ("expandvars", |v, _| {
        let text = v.to_string();
        environment::record_references(&text).map_err(|error| from_diagnostic(*error))?;
        Ok(Value::from(expand_variables(&text)))
    }),
    ("fileglob", |v, _| {
        require_file_access()?;
        Ok(Value::list(
            glob(Path::new(&v.to_string()))
                .into_iter()
                .map(|p| Value::from(p.display().to_string())),
        ))
    }),
    ("win_basename", |v, _| Ok(Value::str(windows_paths::basename(&v.to_string())))),
    ("win_dirname", |v, _| Ok(Value::str(windows_paths::dirname(&v.to_string())))),
];

pub(crate) const VALUE_FILTERS: &[(&str, ValueFilter)] = &[
    ("splitext", |_, c| split_path(c, split_extension)),
    ("win_splitdrive", |_, c| split_path(c, windows_paths::split_drive)),
];

/// Splits the input path into a tuple of two strings.
fn split_path(call: &Call, split: fn(&str) -> (&str, &str)) -> Result<JinjaValue, Error> {
    let path = to_plain_data(&call.value)?.to_string();
    Ok(sequences::tuple(<[&str; 2]>::from(split(&path)).map(JinjaValue::from)))
}

fn split_extension(path: &str) -> (&str, &str) {
    let name = path.rfind('/').map_or(0, |i| i + 1);
    let start = name + path[name..].chars().take_while(|c| *c == '.').count();
    path.split_at(path[start..].rfind('.').map_or(path.len(), |i| start + i))
}

fn dirname(path: &str) -> String {
    let Some(last_slash) = path.rfind('/') else { return String::new() };
    let head = &path[..=last_slash];
    match head.trim_end_matches('/') {
        "" => head.to_owned(),
        trimmed => trimmed.to_owned(),
    }
}

/// Joins two paths as Python's `os.path.join` does.
fn join_paths(left: &str, right: &str) -> String {
    match right {
        r if r.starts_with('/') || left.is_empty() => r.to_owned(),
        r if left.ends_with('/') => format!("{left}{r}"),
        r => format!("{left}/{r}"),
    }
}

/// Normalises a path without touching the file system, removing `.`, `..` and repeated slashes.
fn normalise(path: &str) -> String {
    let mut parts: Vec<&str> = Vec::new();
    let is_absolute = path.starts_with('/');
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().is_some_and(|p| *p != "..") => {
                parts.pop();
            }
            ".." if is_absolute => {}
            part => parts.push(part),
        }
    }
    match (is_absolute, parts.join("/")) {
        // In POSIX, exactly two leading slashes have an implementation-defined meaning.
        (true, rest) if path.starts_with("//") && !path.starts_with("///") => format!("//{rest}"),
        (true, rest) => format!("/{rest}"),
        (false, rest) if rest.is_empty() => ".".into(),
        (false, rest) => rest,
    }
}

fn absolute(path: &str) -> PathBuf {
    let current_dir = std::env::current_dir().unwrap_or_else(|_| PathBuf::from("/"));
    PathBuf::from(normalise(&current_dir.join(path).display().to_string()))
}

fn relpath(value: &Value, call: &Call) -> Result<Value, Error> {
    let path = absolute(&value.to_string());
    let start = absolute(&call.text(0, "start")?.unwrap_or_else(|| ".".into()));
    let parts = |p: &Path| {
        p.components()
            .filter(|c| matches!(c, Component::Normal(_)))
            .map(|c| c.as_os_str().to_owned())
            .collect::<Vec<_>>()
    };
    let (path, start) = (parts(&path), parts(&start));
    let common_len = path.iter().zip(&start).take_while(|(a, b)| a == b).count();
    let parent_steps = (common_len..start.len()).map(|_| "..".into());
    let relative: PathBuf = parent_steps.chain(path[common_len..].iter().cloned()).collect();
    let text = relative.display().to_string();
    Ok(Value::from(if text.is_empty() { ".".into() } else { text }))
}

fn commonpath(value: &Value, _: &Call) -> Result<Value, Error> {
    let Value::List(paths) = value else {
        return Err(template_error(format!(
            "|commonpath expects sequence, got {} instead",
            value.python_type()
        )));
    };
    let paths: Vec<String> = paths.iter().map(ToString::to_string).collect();
    let mut common: Option<Vec<&str>> = None;
    for path in &paths {
        let parts: Vec<&str> = path.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
        common = Some(match common {
            None => parts,
            Some(c) => c.iter().zip(&parts).take_while(|(a, b)| a == b).map(|(a, _)| *a).collect(),
        });
    }
    let text = common.unwrap_or_default().join("/");
    Ok(Value::from(if paths.iter().all(|p| p.starts_with('/')) {
        format!("/{text}")
    } else {
        text
    }))
}

/// Call this before reading controller files. It disables caching of the current render, and fails
/// if earlier tasks have not finished.
fn require_file_access() -> Result<(), Error> {
    frame::require_task_started(frame::Frame::current().as_deref())
}

fn home_dir(user: &str) -> Option<String> {
    if user.is_empty() {
        return std::env::var("HOME").ok();
    }
    // Tasks may create users.
    require_file_access().ok()?;
    protocol::arguments::home_of(user)
}

/// Expands a leading `~` or `~user` to the home directory.
pub(crate) fn expand_user(path: &str) -> String {
    protocol::home::expand_home_with(path, home_dir).into_owned()
}

fn expand_variables(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some(at) = rest.find('$') {
        out.push_str(&rest[..at]);
        let after = &rest[at + 1..];
        let (name, tail, reference_len) =
            match after.strip_prefix('{').and_then(|a| a.split_once('}')) {
                Some((name, tail)) => (name, tail, rest.len() - at - tail.len()),
                None => {
                    let end = after
                        .find(|c: char| !c.is_ascii_alphanumeric() && c != '_')
                        .unwrap_or(after.len());
                    (&after[..end], &after[end..], end + 1)
                }
            };
        match std::env::var(name) {
            Ok(value) if !name.is_empty() => out.push_str(&value),
            _ => out.push_str(&rest[at..at + reference_len]),
        }
        rest = tail;
    }
    out.push_str(rest);
    out
}

/// Returns the sorted regular files that match a pattern with `*`, `?` and `[…]`.
pub(crate) fn glob(pattern: &Path) -> Vec<PathBuf> {
    let mut found = vec![PathBuf::new()];
    for part in pattern.components() {
        let part = part.as_os_str().to_string_lossy().into_owned();
        if !part.contains(['*', '?', '[']) {
            found.iter_mut().for_each(|p| p.push(&part));
            continue;
        }
        let mut next = Vec::new();
        for directory in found {
            let current_dir =
                if directory.as_os_str().is_empty() { Path::new(".") } else { &directory };
            let Ok(entries) = std::fs::read_dir(current_dir) else { continue };
            let names = entries.flatten().map(|e| e.file_name().to_string_lossy().into_owned());
            next.extend(
                names
                    .filter(|n| protocol::wildcard::matches_path(&part, n))
                    .map(|n| directory.join(n)),
            );
        }
        found = next;
    }
    found.retain(|p| p.is_file());
    found.sort();
    found
}
