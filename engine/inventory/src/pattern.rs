//! Host patterns: <https://docs.ansible.com/ansible/latest/inventory_guide/intro_patterns.html>.

use super::{Inventory, LOCALHOST_NAMES, host_names};
use formats::python_regex::{Flags, Pattern};
use indexmap::IndexSet;
use language::diagnostic::{Diagnostic, Result};
use language::source::Source;
use protocol::arguments::is_single_typo;
use std::collections::HashSet;

/// One part of a pattern.
struct Part {
    operator: Operator,
    /// The expression without its operator and slice.
    expression: String,
    slice: Option<Slice>,
}

#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Operator {
    Add,
    Intersect,
    Exclude,
}

#[derive(Clone, Copy)]
enum Slice {
    /// `[1]`, `[-1]`
    At(i64),
    /// `[0:2]`, both ends included; `[1:]`
    Range(usize, Option<usize>),
}

impl Inventory {
    /// Returns the hosts that a pattern selects, in inventory order. Supports `web:&prod:!db[0]`,
    /// `~regex`, `all`, comma- or colon-separated lists, and `@file`. A localhost name selects the
    /// implicit `localhost` if no host has such a name.
    ///
    /// # Errors
    /// Fails if the pattern is malformed. A pattern that matches nothing returns an empty list; see
    /// [`Inventory::unmatched_pattern_warnings`].
    pub fn select(&self, pattern: &str) -> Result<Vec<String>> {
        let mut parts = parse_parts(pattern)?;
        // As in Ansible, unions are applied first, then intersections, then exclusions, regardless
        // of their order in the pattern.
        parts.sort_by(|a, b| {
            a.operator.partial_cmp(&b.operator).unwrap_or(std::cmp::Ordering::Equal)
        });
        if parts.first().is_none_or(|p| p.operator != Operator::Add) {
            parts
                .insert(0, Part { operator: Operator::Add, expression: "all".into(), slice: None });
        }
        let mut selected: IndexSet<String> = IndexSet::new();
        for part in &parts {
            let hosts = self.matching_hosts(part)?;
            match part.operator {
                Operator::Add => selected.extend(hosts),
                Operator::Intersect => {
                    let hosts: HashSet<String> = hosts.into_iter().collect();
                    selected.retain(|h| hosts.contains(h));
                }
                Operator::Exclude => {
                    let hosts: HashSet<String> = hosts.into_iter().collect();
                    selected.retain(|h| !hosts.contains(h));
                }
            }
        }
        Ok(selected.into_iter().collect())
    }

    /// Returns a warning, with a spelling suggestion, for each part of a pattern that matches
    /// nothing.
    pub fn unmatched_pattern_warnings(&self, pattern: &str) -> Vec<Diagnostic> {
        let warn = |Part { expression: name, .. }: &Part| {
            Diagnostic::input(format!("no host or group matches `{name}`"))
                .suggest_similar(name, self.names())
        };
        self.unmatched_parts(pattern).iter().map(warn).collect()
    }

    /// Returns true if a part of a pattern matches nothing, and is a typo away from a host or group.
    pub fn has_mistyped_part(&self, pattern: &str) -> bool {
        let without_digits = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "");
        let is_near = |Part { operator, expression, .. }: &Part| {
            // `web2` beside `web1` may be a host that a task adds.
            let may_be_new = |name: &&str| {
                *operator == Operator::Add && without_digits(name) == without_digits(expression)
            };
            let mut names = self.names().filter(|name| !may_be_new(name));
            names.any(|name| {
                name.eq_ignore_ascii_case(expression) || is_single_typo(expression, name)
            })
        };
        self.unmatched_parts(pattern).iter().any(is_near)
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.groups.keys().chain(self.hosts.keys()).map(String::as_str)
    }

    fn unmatched_parts(&self, pattern: &str) -> Vec<Part> {
        let is_unmatched = |part: &Part| {
            let is_group = self.groups.contains_key(&part.expression);
            let unsliced =
                Part { operator: part.operator, expression: part.expression.clone(), slice: None };
            !is_group && self.matching_hosts(&unsliced).is_ok_and(|hosts| hosts.is_empty())
        };
        let parts = parse_parts(pattern).unwrap_or_default();
        parts.into_iter().filter(is_unmatched).collect()
    }

    /// Returns the hosts that one part of a pattern names by group, host name, glob or regular
    /// expression, with its slice applied.
    fn matching_hosts(&self, part: &Part) -> Result<Vec<String>> {
        let expression = part.expression.as_str();
        let mut hosts: IndexSet<String> = IndexSet::new();
        let may_match_many =
            expression.starts_with('~') || expression.contains(['.', '?', '*', '[']);
        if let Some(matcher) = matcher(expression)? {
            let is_match = |name: &&String| matcher(name);
            for group in self.groups.keys().filter(is_match) {
                hosts.extend(self.hosts_of(group));
            }
            hosts.extend(self.hosts.keys().filter(is_match).cloned());
        } else {
            let is_group = self.groups.contains_key(expression);
            hosts.extend(self.hosts_of(expression));
            if (may_match_many || !is_group) && self.hosts.contains_key(expression) {
                hosts.insert(expression.to_owned());
            }
        }
        if hosts.is_empty() && LOCALHOST_NAMES.contains(&expression) {
            let declared_localhost =
                self.hosts.keys().find(|name| LOCALHOST_NAMES.contains(&name.as_str()));
            hosts.insert(declared_localhost.map_or(expression, String::as_str).to_owned());
        }
        let hosts: Vec<String> = hosts.into_iter().collect();
        Ok(part.slice.map_or_else(|| hosts.clone(), |slice| slice.apply(&hosts)))
    }
}

impl Slice {
    /// Returns the hosts at this index or in this range.
    fn apply(self, hosts: &[String]) -> Vec<String> {
        match self {
            Slice::At(index) => {
                let index = if index < 0 { index + hosts.len() as i64 } else { index };
                usize::try_from(index)
                    .ok()
                    .and_then(|i| hosts.get(i))
                    .cloned()
                    .into_iter()
                    .collect()
            }
            Slice::Range(from, to) => {
                let end = to.map_or(hosts.len(), |t| t.saturating_add(1)).min(hosts.len());
                hosts.get(from..end).unwrap_or_default().to_vec()
            }
        }
    }
}

/// A test for the names of hosts and groups.
type Matcher<'a> = Box<dyn Fn(&str) -> bool + 'a>;

/// Compiles a `~regex` or a glob, or returns `None` for a plain name.
fn matcher(expression: &str) -> Result<Option<Matcher<'_>>> {
    let Some(source) = expression.strip_prefix('~') else {
        let glob: Matcher<'_> = Box::new(|name| protocol::wildcard::matches(expression, name));
        return Ok(expression.contains(['?', '*', '[']).then_some(glob));
    };
    let regex = Pattern::anchored_at_start(source, Flags::default()).map_err(|error| {
        Diagnostic::input(format!("the host pattern `{expression}` is not a valid expression"))
            .note(error)
    })?;
    Ok(Some(Box::new(move |name| regex.is_found_in(name))))
}

/// Parses a host pattern into its parts, reading `@file` parts from their files.
fn parse_parts(pattern: &str) -> Result<Vec<Part>> {
    let mut out = Vec::new();
    for piece in split(pattern).into_iter().map(str::trim).filter(|p| !p.is_empty()) {
        match piece.strip_prefix('@') {
            Some(path) if std::path::Path::new(path).is_dir() => {
                return Err(Box::new(Diagnostic::input(format!(
                    "`{piece}` names a directory: the path after `@` must be a file"
                ))));
            }
            Some(path) => {
                for line in Source::read(path)?
                    .text()
                    .lines()
                    .map(str::trim)
                    .filter(|l| !l.is_empty() && !l.starts_with('#'))
                {
                    for piece in split(line).into_iter().map(str::trim).filter(|p| !p.is_empty()) {
                        out.push(parse_part(piece)?);
                    }
                }
            }
            None => out.push(parse_part(piece)?),
        }
    }
    Ok(out)
}

/// Splits a host pattern at commas and colons, and at whitespace if it has no comma. Keeps IPv6
/// addresses, brackets and `@file` intact.
fn split(pattern: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    for piece in pattern.split(',') {
        let without_operator = piece.trim().trim_start_matches(['!', '&']);
        let is_address = without_operator.parse::<std::net::Ipv6Addr>().is_ok()
            || (without_operator.starts_with('[')
                && host_names::split_port(without_operator).is_ok());
        if is_address || piece.trim_start().starts_with('@') {
            pieces.push(piece);
        } else {
            pieces.extend(split_outside_brackets(piece, |c| {
                c == ':' || c.is_whitespace() && !pattern.contains(',')
            }));
        }
    }
    pieces
}

fn split_outside_brackets(piece: &str, is_separator: impl Fn(char) -> bool) -> Vec<&str> {
    let (mut pieces, mut start, mut depth) = (Vec::new(), 0, 0usize);
    for (index, c) in piece.char_indices() {
        match c {
            '[' => depth += 1,
            ']' => depth = depth.saturating_sub(1),
            _ if depth == 0 && is_separator(c) => {
                pieces.push(&piece[start..index]);
                start = index + c.len_utf8();
            }
            _ => {}
        }
    }
    pieces.push(&piece[start..]);
    pieces
}

/// Parses one part of a host pattern: its operator `!` or `&`, its expression and its slice.
fn parse_part(piece: &str) -> Result<Part> {
    let (operator, rest) = match piece.chars().next() {
        Some('!') => (Operator::Exclude, &piece[1..]),
        Some('&') => (Operator::Intersect, &piece[1..]),
        _ => (Operator::Add, piece),
    };
    let rest = rest.trim();
    if let Some((name, from, to)) = split_obsolete_range(rest).filter(|_| !rest.starts_with('~')) {
        let error =
            Diagnostic::input(format!("`[{from}-{to}]` in a host pattern is not a range any more"));
        return Err(Box::new(
            error.hint(format!("write `{name}[{from}:{to}]`; both ends are included")),
        ));
    }
    Ok(match split_slice(rest).filter(|_| !rest.starts_with('~')) {
        Some((expression, slice)) => {
            Part { operator, expression: expression.to_owned(), slice: Some(slice) }
        }
        None => Part { operator, expression: rest.to_owned(), slice: None },
    })
}

/// Splits the obsolete range syntax `name[1-2]`, which Ansible also rejects, into name, start and
/// end.
fn split_obsolete_range(text: &str) -> Option<(&str, &str, &str)> {
    let (name, subscript) = text.strip_suffix(']')?.rsplit_once('[')?;
    let (from, to) = subscript.split_once('-')?;
    let digits = |t: &str| !t.is_empty() && t.bytes().all(|b| b.is_ascii_digit());
    (digits(from) && digits(to)).then_some((name, from, to))
}

/// Splits `name[1]`, `name[-1]`, `name[0:2]` or `name[1:]` into the name and the slice.
fn split_slice(text: &str) -> Option<(&str, Slice)> {
    let (expression, subscript) = text.strip_suffix(']')?.rsplit_once('[')?;
    let digits = |t: &str| {
        if t.is_empty() || !t.bytes().all(|b| b.is_ascii_digit()) {
            None
        } else {
            t.parse::<usize>().ok()
        }
    };
    if expression.is_empty() {
        return None;
    }
    if let Some((from, to)) = subscript.split_once(':') {
        let to = if to.is_empty() { None } else { Some(digits(to)?) };
        return Some((expression, Slice::Range(digits(from)?, to)));
    }
    let index = subscript
        .strip_prefix('-')
        .map_or_else(|| digits(subscript).map(|i| i as i64), |d| digits(d).map(|i| -(i as i64)));
    Some((expression, Slice::At(index?)))
}
